// The last step of `read_numbered.ts`: turns the sorted lines of some recorders into a `ParsedFile`, the form in which
// the join takes every log. It also decides what must be left out because lines are lost, and describes those losses.
import { groupBy } from "../../../base/group_by.ts";
import { countUpTo } from "../../../base/collections/binary_search.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { isEmpty, type ProcessLog, type ProcessLogs, type Recorder } from "../process_log.ts";
import { LogReader } from "../../native/log_reader.ts";
import type { ParsedFile } from "../parse_log.ts";
import { isStatement } from "../../events/statements.ts";
import { TestReader } from "../../foreign/test_output/test_reader.ts";
import { describeDamage, describeGaps, describeUnplaced, describeUnread } from "./describe_losses.ts";
import type { NumberedFiles } from "./numbered_files.ts";
import type { NumberedLog } from "./numbered_log.ts";
import { logsOfStretches } from "./process_logs.ts";
import type { OrderedLines } from "./recorder_lines.ts";
import type { Damage, FileScan, ScanContext } from "./scan_files.ts";
import type { TestSpans } from "./test_spans.ts";
import { type Events, type LogEvent, MIN_UNIX_MS } from "../../events/log_event.ts";

/** What is known about all numbered files together. */
export interface NumberedContext {
  /** The sorted lines, by the id of their recorder. */
  readonly ordered: ReadonlyMap<string, OrderedLines>;
  readonly files: NumberedFiles;
  readonly spans: TestSpans;
  readonly names: ScanContext["names"];
}

/** The lines of one recorder. */
interface Recording extends OrderedLines, ProcessLogs {
  readonly id: string;
  /** Its first step or state. */
  readonly firstEvent: LogEvent | undefined;
  readonly lastEvent: LogEvent | undefined;
}

const UNPLACED_STATEMENTS = "because lines are missing or out of order, and the log may have several runs.";

/** Parses the files that were scanned as `scans`, which share their recorders and form `log`. */
export function parseNumberedLog(log: NumberedLog, scans: readonly FileScan[], context: NumberedContext): ParsedFile {
  const { files, names, ordered, spans } = context;
  const recordings = recordingsIn(scans, ordered, log.index);
  const hasGaps = recordings.some(({ gaps }) => gaps.length > 0);
  const damage = scans.flatMap(({ damage }) => damage).filter((line) => isLost(line, ordered) ?? hasGaps);

  const mayBeSeveralRuns = hasSeveralBeginnings(recordings);
  const kept = mayBeSeveralRuns ? assignableToRuns(recordings) : recordings;
  // Only the place of its line shows to which run an applied command belongs.
  const arePlacesUnreliable = hasGaps || scans.some(({ file }) => files.isReordered(file));
  const dropsStatements = mayBeSeveralRuns && arePlacesUnreliable &&
    scans.some(({ statements }) => statements.length > 0);

  const shared = { group: log.index, isInLossyLog: hasGaps || damage.length > 0, mayHaveRivals: mayBeSeveralRuns };
  const allLogs = logsWithRecorders(kept, damage, shared, files);
  const logs = dropsStatements ? allLogs.map(withoutStatements) : allLogs;
  const excerpts = kept.flatMap(({ excerpts }) => excerpts);
  log.processes = { logs, excerpts };

  const unplaced = recordings.filter((recording) => recording.messages > 0 && !kept.includes(recording));
  const losses = [
    ...describeDamage(damage, files.describe),
    ...recordings.flatMap((recording) => describeGaps(recording.id, recording, files.describe)),
    ...scans.flatMap((scan) => describeUnread(scan, files.describe)),
    ...describeUnplaced(unplaced.map(({ id }) => id)),
  ];
  if (dropsStatements) losses.push(`The applied commands in ${log.name} are ignored, ${UNPLACED_STATEMENTS}`);

  const reader = summaryReaderOf(log.name, scans, kept);
  const lastScan = scans[scans.length - 1];
  return {
    log,
    reader,
    lines: lastScan.file.offset + lastScan.lines,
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

/** The recordings in the files, oldest first. */
function recordingsIn(scans: readonly FileScan[], ordered: NumberedContext["ordered"], file: number): Recording[] {
  const recorders = new Set(scans.flatMap(({ recorders }) => [...recorders]));
  return [...recorders].flatMap(({ id, packer }) => {
    const lines = ordered.get(id);
    return lines === undefined ? [] : recordingOf(id, lines, packer.events, file);
  }).sort((a, b) => dateOf(a) - dateOf(b));
}

function recordingOf(id: string, lines: OrderedLines, packed: Events, file: number): Recording {
  const events = LazyList.concat(lines.stretches.map(({ rows }) => packed.select(rows)));
  return {
    id,
    firstEvent: events.find((event) => !isStatement(event)),
    lastEvent: events.findLast((event) => !isStatement(event)),
    ...lines,
    ...logsOfStretches(file, lines.stretches, packed),
  };
}

/** When the recording began. All recordings without dates get the same value, and so keep their order. */
function dateOf({ firstEvent }: Recording): number {
  return Math.max(MIN_UNIX_MS, firstEvent?.at ?? 0);
}

/** Only a logged state shows to which run a recording belongs. If none has one, the latest recording is used alone. */
function assignableToRuns(recordings: readonly Recording[]): readonly Recording[] {
  const withState = recordings.filter(({ logs }) => logs.length > 0);
  return withState.length > 0 ? withState : recordings.slice(-1);
}

/** Whether no intact copy of a damaged line exists. Null if the line's recorder and number cannot be read. */
function isLost({ claimed }: Damage, ordered: NumberedContext["ordered"]): boolean | null {
  if (claimed === null) return null;
  const { gaps = [], lastNumber = 0 } = ordered.get(claimed.id) ?? {};
  const nearestGap = gaps[countUpTo(gaps.length, (i) => gaps[i].first, claimed.number) - 1];
  return claimed.number > lastNumber || claimed.number <= (nearestGap?.last ?? 0);
}

/** Whether some node has several recorders that are not known to begin with what an earlier one has stored. */
function hasSeveralBeginnings(recordings: readonly Recording[]): boolean {
  const nodes = recordings.flatMap(nodesThatMayBeginEmpty);
  return new Set(nodes).size < nodes.length;
}

function nodesThatMayBeginEmpty({ logs: [firstLog], stretches }: Recording): readonly number[] {
  const nodes = new Set(stretches.flatMap(({ firstRows }) => [...firstRows.keys()]));
  return [...nodes].filter((id) => {
    const start = firstLog?.isResumed ? undefined : firstLog?.starts.get(id);
    return start === undefined || isEmpty(start);
  });
}

/** The logs of the recordings, each with what is known about the recorder that wrote it. */
function logsWithRecorders(
  recordings: readonly Recording[],
  damage: readonly Damage[],
  shared: Omit<Recorder, "hasLostEnd" | "place">,
  files: NumberedFiles,
): readonly ProcessLog[] {
  const damageById = groupBy(damage, ({ claimed }) => claimed?.id);
  return recordings.flatMap((recording) => {
    const recorder = recorderOf(recording, damageById.get(recording.id) ?? [], shared, files);
    return recording.logs.map((log) => ({ ...log, recorder }));
  });
}

function withoutStatements(log: ProcessLog): ProcessLog {
  return { ...log, events: log.events.filter((event) => !isStatement(event)) };
}

function recorderOf(
  { firstEvent, lastEvent, lastNumber, stretches }: Recording,
  damage: readonly Damage[],
  shared: Omit<Recorder, "hasLostEnd" | "place">,
  files: NumberedFiles,
): Recorder {
  const lastStretch = stretches[stretches.length - 1];
  const hasDamagedEnd = damage.some(({ claimed }) => claimed !== null && claimed.number > lastNumber);
  return {
    ...shared,
    hasLostEnd: lastStretch.header === null || lastStretch.rows.length === 0 || hasDamagedEnd,
    place: { files, first: firstEvent?.line ?? 0, last: lastEvent?.line ?? 0 },
    times: [firstEvent?.at ?? null, lastEvent?.at ?? null],
  };
}

/** A reader that has the counts and headers of the recordings, as if it had read their lines itself. */
function summaryReaderOf(name: string, scans: readonly FileScan[], recordings: readonly Recording[]): LogReader {
  const logs = recordings.flatMap(({ logs }) => logs);
  const reader = new LogReader(name, { skipsText: true });
  reader.disk = logs.length > 0 ? "logged" : null;
  reader.hasStatements = scans.some(({ statements }) => statements.length > 0);
  reader.hasMalformed = scans.some(({ hasMalformed }) => hasMalformed);
  for (const { messages } of recordings) reader.messages += messages;
  for (const { nodes, skippedLines } of scans) {
    reader.skippedLines += skippedLines;
    for (const id of nodes) reader.nodes.add(id);
  }
  for (const { headerLine, implied, starts } of logs) {
    reader.headers.push({ line: headerLine, states: [], starts: new Map(starts) });
    for (const { node } of implied) reader.nodes.add(node);
  }
  return reader;
}
