// The files that have numbered lines. Their lines are counted through all of them, in the order in which they are read.
import { lastUpTo } from "../../../base/collections/binary_search.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { type LogPart, MAX_SAVED_LINE_CHARS, type Passes, SavedLog } from "../../lines/saved_log.ts";
import { LineScanner } from "../../lines/line_scanner.ts";
import { ANY_MARKER, resemblesNumberedLine } from "../../../recorder/mod.ts";

/** `"raftfold` in a list of bytes, as which journald saves a line with colors. */
const MARKER_BYTES = "34,114,97,102,116,102,111,108,100";

/** A console or a collector may split each line after this, also within a JSON string. */
const MARKER_START = /"raftfold\\*":\\*"/;

/** Whether a file has a marker, within its first `maxLines` lines. */
export function* hasMarker(
  part: LogPart,
  maxChars: number = MAX_SAVED_LINE_CHARS,
  maxLines: number = Infinity,
): Passes<boolean> {
  // Every log takes this pass, so it only searches.
  let count = 0;
  let mayHaveMarker = false;
  let isFound = false;
  const take = (line: string): boolean => {
    mayHaveMarker = line.includes("raftfold")
      ? MARKER_START.test(line) || ANY_MARKER.test(line)
      : line.includes(MARKER_BYTES);
    return !mayHaveMarker && ++count < maxLines;
  };
  yield { file: part.file, decoding: { fatal: false, longest: maxChars, mayBeEmpty: true }, take };
  if (!mayHaveMarker) return false;
  // A program may have a field of that name too. A recorder gives each line another number.
  const claims = new Set<string>();
  let damagedLines = 0;
  const scanner = new LineScanner({
    intact: () => {
      isFound = true;
    },
    damaged({ id, number }, _saved, _cause, text): void {
      if (!resemblesNumberedLine(text)) return;
      damagedLines++;
      isFound ||= claims.add(`${id}:${number}`).size > 1;
    },
  }, maxChars);
  yield* new SavedLog([part], maxChars).read((line) => {
    scanner.take(line);
    return !isFound;
  });
  scanner.finish();
  return isFound || damagedLines === 1;
}

export interface NumberedFile extends LogPart {
  /** The number of lines in the files before it. */
  readonly offset: number;
}

/** Finds the file of a line, and learns from the numbers in which order the lines of the files were written. */
export class NumberedFiles {
  readonly all: NumberedFile[] = [];
  /** The files in which the numbers of some recorder do not ascend. */
  readonly #reordered = new Set<NumberedFile>();
  /** The files in which a recorder continues after each file. */
  readonly #next = new Map<NumberedFile, Set<NumberedFile>>();
  readonly #later = new Map<NumberedFile, ReadonlySet<NumberedFile>>();
  readonly #offsetAt = (i: number): number => this.all[i].offset;

  fileOf(line: number): NumberedFile {
    return this.all[lastUpTo(this.all.length, this.#offsetAt, line - 1)];
  }

  readonly locate = (line: number): { readonly file: string; readonly line: number } => {
    const { name, offset } = this.fileOf(line);
    return { file: name, line: line - offset };
  };

  /** Such as `node-1.log:12`. */
  readonly describe = (number: number): string => {
    const { file, line } = this.locate(number);
    return `${file}:${line}`;
  };

  /** Notes that a recorder has written `line` after `previous`. */
  addSuccession(previous: number, line: number): void {
    const before = this.fileOf(previous);
    const file = this.fileOf(line);
    if (before !== file) entryOf(this.#next, before, () => new Set()).add(file);
    else if (line < previous) this.#reordered.add(file);
  }

  isReordered(file: NumberedFile): boolean {
    return this.#reordered.has(file);
  }

  /** Whether the places of two lines show that `line` was written before `other`. Call after all successions. */
  precedes(line: number, other: number): boolean {
    const a = this.fileOf(line);
    const b = this.fileOf(other);
    if (this.isReordered(a) || this.isReordered(b)) return false;
    return a === b ? line < other : this.#filesAfter(a).has(b) && !this.#filesAfter(b).has(a);
  }

  /** The file that was rotated directly before `file`, if the numbers show one. */
  fileBefore(file: NumberedFile): NumberedFile | null {
    const isBefore = (a: NumberedFile, b: NumberedFile): boolean => this.precedes(a.offset + 1, b.offset + 1);
    const earlier = this.all.filter((one) => this.#next.get(one)?.has(file) && isBefore(one, file));
    return earlier.find((one) => !earlier.some((other) => isBefore(one, other))) ?? null;
  }

  #filesAfter(file: NumberedFile): ReadonlySet<NumberedFile> {
    return entryOf(this.#later, file, () => {
      const later = new Set(this.#next.get(file));
      for (const one of later) for (const next of this.#next.get(one) ?? []) later.add(next);
      return later;
    });
  }
}
