// Reads the files that have numbered lines, as `recordLog` writes them with `numbered: true`. Each such line has the id
// of its recorder and a sequence number, so the names of the files and the order of their lines do not matter.
//
// Files that share a recorder become one log, which the join then treats like one file of a log without numbers.
import { BadInput } from "../../../base/input/bad_input.ts";
import { countUpTo } from "../../../base/collections/binary_search.ts";
import { DisjointSets } from "../../../base/collections/disjoint_sets.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { ParsedFile } from "../parse_log.ts";
import type { LogPart, Passes } from "../../lines/saved_log.ts";
import { hasMarker, type NumberedFiles } from "./numbered_files.ts";
import { NumberedLog } from "./numbered_log.ts";
import type { OrderedLines, RecorderLines } from "./recorder_lines.ts";
import { type FileScan, type ScanContext, scanFiles } from "./scan_files.ts";
import { TestSpans } from "./test_spans.ts";
import { parseNumberedLog } from "./parse_numbered_log.ts";
import type { Note } from "../../events/notes.ts";

export interface NumberedLogs {
  readonly parsed: readonly ParsedFile[];
  readonly files: NumberedFiles;
  readonly spans: TestSpans;
  /** About the files in which no step can be read. */
  readonly notes: readonly Note[];
  /** By the position of each file with a marker: the lines that are left for the other readers, or null if none are. */
  readonly rests: ReadonlyMap<number, NonNullable<LogPart["hasLine"]> | null>;
}

/** Reads those of the named files that have numbered lines. The others are left for the other readers. */
export function* readNumbered(names: readonly string[], context: ScanContext): Passes<NumberedLogs> {
  const parts: LogPart[] = [];
  for (const [file, name] of names.entries()) {
    if (yield* hasMarker({ file, name }, context.maxLineChars)) parts.push({ file, name });
  }
  const { files, recorders, scans } = yield* scanFiles(parts, context);
  for (const { after: { number, recorder }, applied, line } of scans.flatMap(({ statements }) => statements)) {
    recorder.addStatement(number, { node: 0, at: null, line, happened: { kind: "applied", applied } });
  }
  const ordered = new Map([...recorders].map(([id, lines]) => [id, inOrder(lines, files)]));
  const gapLines = [...ordered.values()].flatMap(({ gaps }) => gaps.map(({ line }) => line));
  const spans = new TestSpans(files, scans.flatMap(({ tests }) => tests), gapLines);

  const parsed = groupBySharedRecorders(scans).map((group) => {
    const parts = group.map(({ file, lastLines, lines }) => ({ ...file, lastLines, lines }));
    // The lines without numbers in the same file are another log, which has the file's position as its index.
    const log = new NumberedLog(parts, names.length + parts[0].file, files, context.maxLineChars);
    return parseNumberedLog(log, group, { ordered, files, spans, names: context.names });
  });
  return {
    parsed: parsed.filter(({ reader }) => reader.messages > 0),
    files,
    spans,
    notes: parsed.filter(({ reader }) => reader.messages === 0).map(noteAboutEmptyLog),
    rests: new Map(scans.map(({ changes, file }) => [file.file, linesBetween(changes)])),
  };
}

/** The error for files that have markers, but no step. */
export function describeUnreadable({ notes }: NumberedLogs): string {
  return `${notes[0].text} Give each line of recordLog to the logger as a string, and save it whole.`;
}

function noteAboutEmptyLog({ log, numbered }: ParsedFile): Note {
  const losses = numbered?.losses ?? [];
  return {
    text: [`${log.name} has no intact step.`, ...losses].join(" "),
    omission: losses.length > 0 ? "missing-lines" : undefined,
    namesFile: true,
  };
}

/** A test for the lines without numbers. `changes` has the lines at which a run of them begins or ends, in turn. */
function linesBetween(changes: readonly number[]): ((line: number) => boolean) | null {
  return changes.length === 0 ? null : (line) => countUpTo(changes.length, (i) => changes[i], line) % 2 === 1;
}

/** Sorts a recorder's lines by their numbers. Throws `BadInput` if two different lines have the same number. */
function inOrder(lines: RecorderLines, files: NumberedFiles): OrderedLines {
  return lines.inOrder((line) => files.fileOf(line), {
    follows: (previous, line) => {
      if (previous > 0) files.addSuccession(previous, line);
    },
    conflict(number, line, other) {
      const place = files.describe(other);
      throw new BadInput(
        `${files.describe(line)}: line ${number} of recorder ${lines.id} differs from ` +
          `the line with the same number at ${place}. Each call of recordLog needs its own id, also after a restart. ` +
          "With numbered: true, the id is random.",
      );
    },
  });
}

function groupBySharedRecorders(scans: readonly FileScan[]): readonly (readonly FileScan[])[] {
  const sets = new DisjointSets(scans.map((scan) => [scan]));
  const firstFiles = new Map<string, FileScan>();
  for (const scan of scans) {
    const mentioned = [...scan.recorders, ...scan.damage.flatMap(({ claimed }) => claimed ?? [])];
    for (const { id } of mentioned) sets.unite(entryOf(firstFiles, id, () => scan), scan);
  }
  return sets.all;
}
