// Restores the numbered lines that begin in one file and end in another, because the log was rotated by size or between
// the parts of a long line. The order of the files is unknown at this point. So the end of each file is tried with the
// starts of the likeliest others, and the line's checksum shows which one fits.
import { detached } from "../../events/log_event.ts";
import { LineRestorer } from "../../lines/restore_lines.ts";
import type { Passes } from "../../lines/saved_log.ts";
import { LineScanner } from "../../lines/line_scanner.ts";
import type { NumberedLine } from "../../../recorder/mod.ts";

/** The most text that is kept of each end of a file. */
const MAX_END_CHARS = 2 ** 22;

/** The number of files that are tried after each file, the most likely first. */
const MAX_CANDIDATES = 8;

/** The distance between the numbers around one split line. */
const SPLIT_LINE_DISTANCE = 2;

/** The saved lines before the first numbered line of a file, and after its last. */
export class FileEnds {
  head: readonly string[] = [];
  tail: string[] = [];
  /** By recorder, the first and the last number in the file. */
  readonly numbers = new Map<string, { readonly first: number; last: number }>();
  #tailChars = 0;

  /** Runs `passes`, and collects the raw lines that they read. */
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

  /** Call for each intact numbered line. It ends the head, and begins the tail anew. */
  addIntact(id: string, number: number): void {
    const known = this.numbers.get(id);
    // The last collected line is the intact one itself.
    if (this.numbers.size === 0) this.head = this.tail.slice(0, -1).map(detached);
    if (known === undefined) this.numbers.set(id, { first: number, last: number });
    else known.last = number;
    while (this.tail.length > 0) this.tail.pop();
    this.#tailChars = 0;
  }

  /** How far the numbers in `next` are from continuing those in this file. The likeliest successor is the nearest. */
  distanceTo(next: FileEnds): number {
    // A file without a whole line may be the middle of a long one. It ranks just after an exact continuation.
    if (next.numbers.size === 0) return SPLIT_LINE_DISTANCE + 1;
    let nearest = Number.MAX_SAFE_INTEGER;
    for (const [id, { first }] of next.numbers) {
      const last = this.numbers.get(id)?.last;
      // If the recorder is new, the split line may be its header, or the last line of the process before it.
      const distance = last === undefined ? first + SPLIT_LINE_DISTANCE : first - last;
      if (distance > 0) nearest = Math.min(nearest, distance);
    }
    return nearest;
  }
}

/** Yields each restored line with the file in which it begins. */
export function* linesAcrossFiles<File extends { readonly ends: FileEnds }>(
  files: readonly File[],
  maxChars: number,
): Generator<readonly [File, NumberedLine]> {
  const starts = files.map(({ ends }) => ends).filter(({ head }) => head.length > 0);
  for (const file of files.filter(({ ends }) => ends.tail.length > 0)) {
    const { ends } = file;
    const candidates = starts.filter((one) => one !== ends).sort((a, b) => ends.distanceTo(a) - ends.distanceTo(b));
    for (const { head } of candidates.slice(0, MAX_CANDIDATES)) {
      // The file may end with a line break, or within a line.
      const found = firstLineIn([...ends.tail, ...head], maxChars) ?? firstLineIn(glued(ends.tail, head), maxChars);
      if (found !== undefined) yield [file, found];
    }
  }
}

/** Concatenates two lists of lines without a line break between them. */
function glued(tail: readonly string[], head: readonly string[]): readonly string[] {
  return [...tail.slice(0, -1), tail[tail.length - 1] + head[0], ...head.slice(1)];
}

function firstLineIn(saved: readonly string[], maxChars: number): NumberedLine | undefined {
  const found: NumberedLine[] = [];
  const scanner = new LineScanner({ intact: (line) => found.push(line) }, maxChars);
  const restorer = new LineRestorer((line) => scanner.take(line), maxChars);
  for (const line of saved) restorer.push(line);
  restorer.finish();
  return found.at(0);
}
