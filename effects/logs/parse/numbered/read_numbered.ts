// Reads the files that have numbered lines. Their names, and the order of their lines, do not matter.
//
// Files that share a recorder become one log, which the join then treats like one file of a log without numbers.
import { groupBy } from "../../../base/group_by.ts";
import { BadInput } from "../../../base/input/bad_input.ts";
import { countUpTo } from "../../../base/collections/binary_search.ts";
import { DisjointSets } from "../../../base/collections/disjoint_sets.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { isEmpty, type ProcessLogs, type Recorder } from "../process_log.ts";
import { LogReader } from "../../native/log_reader.ts";
import type { ParsedFile } from "../parse_log.ts";
import type { LogPart, Passes } from "../../lines/saved_log.ts";
import { isStatement } from "../../events/statements.ts";
import { TestReader } from "../../foreign/test_output/test_reader.ts";
import { describeDamage, describeGaps, describeUnplaced, describeUnread } from "./describe_losses.ts";
import { hasMarker, type NumberedFiles } from "./numbered_files.ts";
import { NumberedLog } from "./numbered_log.ts";
import { logsOfStretches } from "./process_logs.ts";
import type { OrderedLines, RecorderLines } from "./recorder_lines.ts";
import { type Damage, type FileScan, type ScanContext, scanFiles } from "./scan_files.ts";
import { TestSpans } from "./test_spans.ts";
import type { Note } from "../../events/notes.ts";
import { type Events, type LogEvent, MIN_UNIX_MS } from "../../events/log_event.ts";

export interface NumberedLogs {
  readonly parsed: readonly ParsedFile[];
  readonly files: NumberedFiles;
  readonly spans: TestSpans;
  /** About the files in which no step can be read. */
  readonly notes: readonly Note[];
  /** By the position of each file with a marker: the lines that are left for the other readers, or null if none are. */
  readonly rests: ReadonlyMap<number, NonNullable<LogPart["hasLine"]> | null>;
}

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
  const parsed = bySharedRecorders(scans).map((own) => {
    const parts = own.map(({ file, lastLines, lines }) => ({ ...file, lastLines, lines }));
    // The lines without numbers in the same file are another log, which has the file's position as its index.
    const log = new NumberedLog(parts, names.length + parts[0].file, files, context.maxLineChars);
    return parsedFileOf(log, own, ordered, files, spans, context);
  });
  const notes = parsed.filter(({ reader }) => reader.messages === 0).map(({ log, numbered }): Note => {
    const losses = numbered?.losses ?? [];
    return {
      text: [`${log.name} has no intact step.`, ...losses].join(" "),
      omission: losses.length > 0 ? "missing-lines" : undefined,
      namesFile: true,
    };
  });
  return {
    parsed: parsed.filter(({ reader }) => reader.messages > 0),
    files,
    spans,
    notes,
    rests: new Map(scans.map(({ changes, file }) => [file.file, linesBetween(changes)])),
  };
}

/** The error for files that have markers, but no step. */
export function describeUnreadable({ notes }: NumberedLogs): string {
  return `${notes[0].text} Give each line of recordLog to the logger as a string, and save it whole.`;
}

function linesBetween(changes: readonly number[]): ((line: number) => boolean) | null {
  return changes.length === 0 ? null : (line) => countUpTo(changes.length, (i) => changes[i], line) % 2 === 1;
}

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

function bySharedRecorders(scans: readonly FileScan[]): readonly (readonly FileScan[])[] {
  const sets = new DisjointSets(scans.map((scan) => [scan]));
  const firstFiles = new Map<string, FileScan>();
  for (const scan of scans) {
    const mentioned = [...scan.recorders, ...scan.damage.flatMap(({ claimed }) => claimed ?? [])];
    for (const { id } of mentioned) sets.unite(entryOf(firstFiles, id, () => scan), scan);
  }
  return sets.all;
}

type Ordered = ReadonlyMap<string, OrderedLines>;

/** The lines of one recorder. */
interface Recording extends OrderedLines, ProcessLogs {
  readonly id: string;
  /** Its first and its last step or state. */
  readonly ends: readonly (LogEvent | undefined)[];
}

function recordingOf(id: string, lines: OrderedLines, packed: Events, file: number): Recording {
  const events = LazyList.concat(lines.stretches.map(({ rows }) => packed.select(rows)));
  const ends = [events.find((event) => !isStatement(event)), events.findLast((event) => !isStatement(event))];
  return { id, ends, ...lines, ...logsOfStretches(file, lines.stretches, packed) };
}

/** The same for all recorders that have no dates. */
function dateOf({ ends: [first] }: Recording): number {
  return Math.max(MIN_UNIX_MS, first?.at ?? 0);
}

function parsedFileOf(
  log: NumberedLog,
  scans: readonly FileScan[],
  ordered: Ordered,
  files: NumberedFiles,
  spans: TestSpans,
  { names }: ScanContext,
): ParsedFile {
  const all = [...new Set(scans.flatMap(({ recorders }) => [...recorders]))].flatMap(({ id, packer }) => {
    const lines = ordered.get(id);
    return lines === undefined ? [] : recordingOf(id, lines, packer.events, log.index);
  }).sort((a, b) => dateOf(a) - dateOf(b));
  const hasGaps = all.some(({ gaps }) => gaps.length > 0);
  const damage = scans.flatMap(({ damage }) => damage).filter((one) => isLost(one, ordered) ?? hasGaps);
  const mayBeSeveralRuns = hasSeveralBeginnings(all);
  // Without a state, nothing shows to which run a recorder belongs. Only its place shows that of an applied command.
  const folded = all.filter(({ logs }) => logs.length > 0);
  const kept = !mayBeSeveralRuns ? all : folded.length > 0 ? folded : all.slice(-1);
  const keptIds = new Set(kept.map(({ id }) => id));
  const unplaced = all.filter(({ id, messages }) => messages > 0 && !keptIds.has(id));
  const hasStatements = scans.some(({ statements }) => statements.length > 0);
  const dropsStatements = hasStatements && mayBeSeveralRuns &&
    (hasGaps || scans.some(({ file }) => files.isReordered(file)));
  const shared = { group: log.index, isInLossyLog: hasGaps || damage.length > 0, mayHaveRivals: mayBeSeveralRuns };
  const damageById = groupBy(damage, ({ claimed }) => claimed?.id);
  const logs = kept.flatMap((one) => {
    const recorder = recorderOf(one, damageById.get(one.id) ?? [], shared, files);
    return one.logs.map(({ events, ...rest }) => (
      { ...rest, recorder, events: dropsStatements ? events.filter((event) => !isStatement(event)) : events }
    ));
  });
  const excerpts = kept.flatMap(({ excerpts }) => excerpts);
  log.processes = { logs, excerpts };
  const losses = [
    ...describeDamage(damage, files.describe),
    ...all.flatMap((one) => describeGaps(one.id, one, files.describe)),
    ...scans.flatMap((scan) => describeUnread(scan, files.describe)),
    ...describeUnplaced(unplaced.map(({ id }) => id)),
    ...dropsStatements ? [`The applied commands in ${log.name} are ignored, ${UNPLACED_STATEMENTS}`] : [],
  ];

  const reader = new LogReader(log.name, { skipsText: true });
  reader.disk = logs.length > 0 ? "logged" : null;
  reader.hasStatements = hasStatements;
  for (const { messages } of kept) reader.messages += messages;
  for (const { skippedLines } of scans) reader.skippedLines += skippedLines;
  for (const { nodes } of scans) for (const id of nodes) reader.nodes.add(id);
  for (const { headerLine, implied, starts } of logs) {
    reader.headers.push({ line: headerLine, states: [], starts: new Map(starts) });
    for (const { node } of implied) reader.nodes.add(node);
  }
  const last = scans[scans.length - 1];
  return {
    log,
    reader,
    lines: last.file.offset + last.lines,
    losses: [],
    isInterleaved: false,
    choice: { kind: "native", isRecorded: true, skipsText: true },
    output: new TestReader(reader, names),
    events: LazyList.concat([
      LazyList.of(logs.at(0)?.implied ?? []),
      ...[...logs, ...excerpts].map(({ events }) => events),
    ]),
    numbered: { logs, excerpts, losses, testAt: (line) => spans.at(line).testKey },
  };
}

const UNPLACED_STATEMENTS = "because lines are missing or out of order, and the log may have several runs.";

/** Null if the damaged line is unknown. */
function isLost({ claimed }: Damage, ordered: Ordered): boolean | null {
  if (claimed === null) return null;
  const { gaps = [], lastNumber = 0 } = ordered.get(claimed.id) ?? {};
  const gap = gaps[countUpTo(gaps.length, (i) => gaps[i].first, claimed.number) - 1];
  return claimed.number > lastNumber || claimed.number <= (gap?.last ?? 0);
}

/** Whether some node has several recorders that are not known to begin with what an earlier one has stored. */
function hasSeveralBeginnings(all: readonly Recording[]): boolean {
  const nodes = all.flatMap(({ logs: [first], stretches }) => {
    const own = new Set(stretches.flatMap(({ firstRows }) => [...firstRows.keys()]));
    return [...own].filter((id) => {
      const start = first?.isResumed ? undefined : first?.starts.get(id);
      return start === undefined || isEmpty(start);
    });
  });
  return new Set(nodes).size < nodes.length;
}

function recorderOf(
  { ends: [start, end], lastNumber, stretches }: Recording,
  damage: readonly Damage[],
  shared: Omit<Recorder, "hasLostEnd" | "place">,
  files: NumberedFiles,
): Recorder {
  const last = stretches[stretches.length - 1];
  const hasLostEnd = last.header === null || last.rows.length === 0 ||
    damage.some(({ claimed }) => Number(claimed?.number) > lastNumber);
  return {
    ...shared,
    hasLostEnd,
    place: { files, first: start?.line ?? 0, last: end?.line ?? 0 },
    times: [start?.at ?? null, end?.at ?? null],
  };
}
