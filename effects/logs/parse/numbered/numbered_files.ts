// Finds the files that have numbered lines, and keeps track of them while they are read.
//
// With `numbered: true`, `recordLog` begins each line with a marker: the field `raftfold`, which has the recorder's id,
// the line's number and a checksum. Elsewhere in this directory, a `line` is not that number. It is a position that
// counts through all files, in the order in which they are read, and `NumberedFiles` maps it back to its file.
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
  return (yield* mayHaveMarker(part, maxChars, maxLines)) && (yield* hasNumberedLine(part, maxChars));
}

/** A cheap search of the raw lines, because every log takes this pass. */
function* mayHaveMarker(part: LogPart, maxChars: number, maxLines: number): Passes<boolean> {
  let count = 0;
  let isFound = false;
  const take = (line: string): boolean => {
    isFound = line.includes("raftfold")
      ? MARKER_START.test(line) || ANY_MARKER.test(line)
      : line.includes(MARKER_BYTES);
    return !isFound && ++count < maxLines;
  };
  yield { file: part.file, decoding: { fatal: false, longest: maxChars, mayBeEmpty: true }, take };
  return isFound;
}

/**
 * An intact line is proof. A damaged one is not, because another program may have a field named `raftfold` too. But that
 * field would repeat its value, whereas a recorder gives each line another number.
 */
function* hasNumberedLine(part: LogPart, maxChars: number): Passes<boolean> {
  let isFound = false;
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
  /** Caches the transitive closure of `#next`. */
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
      // The loop also visits the files that it adds.
      for (const one of later) {
        for (const next of this.#next.get(one) ?? []) later.add(next);
      }
      return later;
    });
  }
}
