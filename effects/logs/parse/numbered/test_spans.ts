// Divides the files of numbered lines into spans, at each line `raftfold: test NAME` that a program prints before a
// test. `runs/marked_runs.ts` decides which of those lines really begin a run.
//
// A test may write to several outputs (one per process), and each output may be rotated into several files. The spans
// of one test get the same key in all of them. A gap in the numbers also begins a span, because a test's line may have
// been lost in it.
import { lastUpTo } from "../../../base/collections/binary_search.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { groupBy } from "../../../base/group_by.ts";
import type { NumberedFile, NumberedFiles } from "./numbered_files.ts";

export interface TestLine {
  readonly name: string;
  readonly line: number;
}

/** The lines of a file from its start, from a test's line or from a gap, up to the next of these. */
export interface TestSpan {
  /** Its first line. */
  readonly line: number;
  /** Null unless a test's line begins it. */
  readonly name: string | null;
  /** Identifies its output, by the position of the first file of that rotation. */
  readonly output: number;
  /** The span that was written directly before it. */
  readonly previous: TestSpan | null;
  /** Spans with the same key belong to one test. */
  readonly key: string;
  /** The key that it has if no test's line is lost. */
  readonly testKey: string;
}

/** The key of the lines before the first test of each output. */
const NO_TEST = "";

export class TestSpans {
  /** In the order of their lines. Empty if no test's line counts. */
  readonly all: readonly TestSpan[];
  /** Stands for all files without numbered lines. */
  readonly outside: TestSpan = { line: 0, name: null, output: -1, previous: null, key: NO_TEST, testKey: NO_TEST };
  /** The tests' lines in files whose numbers are out of order, so that the place of a line means nothing. */
  readonly unordered: readonly TestLine[];

  /** `gapLines` are the lines that follow missing numbers. A test's line may have been lost with those. */
  constructor(files: NumberedFiles, tests: readonly TestLine[], gapLines: readonly number[]) {
    const fileOf = ({ line }: { readonly line: number }): NumberedFile => files.fileOf(line);
    const isOrdered = (one: { readonly line: number }): boolean => !files.isReordered(fileOf(one));
    this.unordered = tests.filter((one) => !isOrdered(one));
    const testsByFile = groupBy(tests.filter(isOrdered), fileOf);
    const gapsByFile = groupBy(gapLines.map((line) => ({ line, name: null })).filter(isOrdered), fileOf);

    // A file continues the last span of the file before it, so the spans are computed recursively, and cached.
    const cache = new Map<NumberedFile, readonly TestSpan[]>();
    const spansOf = (file: NumberedFile): readonly TestSpan[] =>
      entryOf(cache, file, () => {
        const earlierFile = files.fileBefore(file);
        const previous = earlierFile === null ? null : spansOf(earlierFile).at(-1) ?? null;
        const starts = [...testsByFile.get(file) ?? [], ...gapsByFile.get(file) ?? []];
        return spansFrom(openingSpan(file, previous), starts.sort((a, b) => a.line - b.line));
      });
    this.all = testsByFile.size === 0 ? [] : files.all.flatMap(spansOf);
  }

  at(line: number): TestSpan {
    return this.all[lastUpTo(this.all.length, (i) => this.all[i].line, line)] ?? this.outside;
  }
}

/** The span at the start of a file. `previous` is the last one of the file that was rotated before it. */
function openingSpan(file: NumberedFile, previous: TestSpan | null): TestSpan {
  return {
    line: file.offset + 1,
    name: null,
    output: previous?.output ?? file.file,
    previous,
    key: previous?.key ?? NO_TEST,
    testKey: previous?.testKey ?? NO_TEST,
  };
}

function spansFrom(opening: TestSpan, starts: readonly Pick<TestSpan, "line" | "name">[]): readonly TestSpan[] {
  const spans = [opening];
  // Tests in one file may have the same name.
  const counts = new Map<string, number>();
  for (const { line, name } of starts) {
    if (name !== null) counts.set(name, (counts.get(name) ?? 0) + 1);
    const key = name === null ? `gap ${line}` : `${counts.get(name)} ${name}`;
    const previous = spans[spans.length - 1];
    spans.push({ line, name, output: opening.output, previous, key, testKey: name === null ? previous.testKey : key });
  }
  return spans;
}
