// Restores the lines that begin in one file and end in another, because the log was rotated by size or between the
// parts of a long line. The end of each file is tried with the starts of the others, and the checksum shows which fits.
import { detached } from "../../events/log_event.ts";
import { LineRestorer } from "../../lines/restore_lines.ts";
import type { Passes } from "../../lines/saved_log.ts";
import { LineScanner } from "../../lines/line_scanner.ts";
import type { NumberedLine } from "../../../recorder/mod.ts";

/** The most text that is kept of each end of a file. */
const MAX_END_CHARS = 2 ** 22;

/** The number of files that are tried after each file, the most likely first. */
const MAX_CANDIDATES = 8;

/** The saved lines before the first numbered line of a file, and after its last. */
export class FileEnds {
  head: readonly string[] = [];
  tail: string[] = [];
  /** By recorder, the first and the last number in the file. */
  readonly numbers = new Map<string, { readonly first: number; last: number }>();
  #tailChars = 0;

  /** Sees the lines of `passes` before they are restored. */
  *watch<A>(passes: Passes<A>): Passes<A> {
    let next = passes.next();
    for (; !next.done; next = passes.next()) {
      const { take } = next.value;
      yield {
        ...next.value,
        take: (line) => {
          this.#tailChars += line.length + 1;
          if (this.#tailChars <= MAX_END_CHARS) this.tail.push(line);
          return take(line);
        },
      };
    }
    this.tail = this.tail.map(detached);
    if (this.numbers.size === 0) this.head = this.tail;
    return next.value;
  }

  addIntact(id: string, number: number): void {
    const known = this.numbers.get(id);
    if (this.numbers.size === 0) this.head = this.tail.slice(0, -1).map(detached);
    if (known === undefined) this.numbers.set(id, { first: number, last: number });
    else known.last = number;
    while (this.tail.length > 0) this.tail.pop();
    this.#tailChars = 0;
  }

  /** How far the numbers in `next` are from continuing those in this file. */
  distanceTo(next: FileEnds): number {
    let nearest = Number.MAX_SAFE_INTEGER;
    for (const [id, { first }] of next.numbers) {
      // The missing line may be a header, or the last line of its process.
      const distance = first - (this.numbers.get(id)?.last ?? -2);
      if (distance > 0) nearest = Math.min(nearest, distance);
    }
    return next.numbers.size === 0 ? 3 : nearest;
  }
}

/** Yields each such line with the file in which it begins. */
export function* linesAcrossFiles<File extends { readonly ends: FileEnds }>(
  files: readonly File[],
  maxChars: number,
): Generator<readonly [File, NumberedLine]> {
  const starts = files.map(({ ends }) => ends).filter(({ head }) => head.length > 0);
  for (const file of files.filter(({ ends }) => ends.tail.length > 0)) {
    const { ends, ends: { tail } } = file;
    const candidates = starts.filter((one) => one !== ends).sort((a, b) => ends.distanceTo(a) - ends.distanceTo(b));
    for (const { head } of candidates.slice(0, MAX_CANDIDATES)) {
      // The file may end with a line break, or within a line.
      const found = firstLineIn([...tail, ...head], maxChars) ??
        firstLineIn([...tail.slice(0, -1), tail[tail.length - 1] + head[0], ...head.slice(1)], maxChars);
      if (found !== undefined) yield [file, found];
    }
  }
}

function firstLineIn(saved: readonly string[], maxChars: number): NumberedLine | undefined {
  const found: NumberedLine[] = [];
  const scanner = new LineScanner({ intact: (line) => found.push(line) }, maxChars);
  const restorer = new LineRestorer((line) => scanner.take(line), maxChars);
  for (const line of saved) restorer.push(line);
  restorer.finish();
  return found.at(0);
}
