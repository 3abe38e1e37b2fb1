// The top level of `raftfold replay`: reads the given files, divides them into sets that belong to one run, prepares
// each set, and passes it to `replay_files.ts` for checking.
//
// The functions are generators of type `Passes`, which yield whenever they need to read the files again. A check "on
// trial" is one whose result only decides how to read the files, and is never shown. README.md follows a numbered line
// through this file. What only other lines need is in `unnumbered_logs.ts`.
import { groupBy } from "../base/group_by.ts";
import { BadInput } from "../base/input/bad_input.ts";
import type { Reducer } from "../recording/mod.ts";
import { checkEvents } from "./check/check_log.ts";
import { noMessagesError } from "./classify/choose_reader.ts";
import { NodeNames } from "./events/log_event.ts";
import type { Note } from "./events/notes.ts";
import { StatedLogs } from "./native/stated_logs.ts";
import type { FileSet } from "./join/combine_files.ts";
import { joinLogs } from "./join/join_logs.ts";
import { MAX_SAVED_LINE_CHARS, type Passes } from "./lines/saved_log.ts";
import { describeUnreadable, type NumberedLogs, readNumbered } from "./parse/numbered/read_numbered.ts";
import { hasOnlyClaims, isNative, isRecorded } from "./parse/parse_files.ts";
import type { ParsedFile } from "./parse/parse_log.ts";
import { EVENTS_PER_CALL, type JoinHooks, type ProcessLogs } from "./parse/process_log.ts";
import { prepareForeign } from "./foreign/prepare.ts";
import { hasNumbers, prepareNumbered } from "./prepare/numbered.ts";
import type { PreparedLog } from "./prepare/prepared_log.ts";
import { prepareUnnumbered } from "./prepare/unnumbered.ts";
import { type HooksFor, type ReplayedLog, replayFiles } from "./replay_files.ts";
import type { LogReport } from "./report/report.ts";
import { describeIgnoredTests, describeInseparableTests, hasFinding } from "./report/test_notes.ts";
import { markRuns } from "./runs/marked_runs.ts";
import { runsOf } from "./foreign/node_files.ts";
import { findParallelTests } from "./runs/parallel_tests.ts";
import { SeparateRecorders } from "./runs/separate_recorders.ts";
import {
  describeMissingFiles,
  describeUnchecked,
  readUnnumbered,
  refuseEmptyFiles,
  type UnnumberedLogs,
  unnumberedProcesses,
} from "./unnumbered_logs.ts";

export interface ReadLogOptions {
  /** The reducer to use. Default: the core's. */
  readonly step?: Reducer | undefined;
  /**
   * Keeps the messages of native logs as bytes, and beyond this many bytes of commands in a file only their hashes.
   * Default: entries stay objects, with their data.
   */
  readonly maxPayloadBytes?: number;
  /** The files that were found beside the logs, and left out because they have no messages. */
  readonly emptyFiles?: readonly string[];
  /** Called regularly until the check begins, with the number of events merged since the last call. It may throw. */
  readonly onProgress?: (events: number) => void;
}

/** Reads and checks the named files, and returns one result for each set of files that belong together. */
export function* passesOver(
  fileNames: readonly string[],
  hooksFor: HooksFor,
  options: ReadLogOptions,
  maxLineChars: number = MAX_SAVED_LINE_CHARS,
): Passes<readonly ReplayedLog[]> {
  const limits = { maxLineChars, maxPayloadBytes: options.maxPayloadBytes };
  const context = { ...limits, names: new NodeNames(), statedLogs: new StatedLogs() };
  const numbered = yield* readNumbered(fileNames, context);
  const unnumbered = yield* readUnnumbered(fileNames, numbered, {
    ...limits,
    *violationsIn(logs) {
      return yield* checkOnTrial(yield* readNumbered([], context), logs, options);
    },
  });
  return yield* checkLogs(numbered, unnumbered, hooksFor, options);
}

/** Divides the files into sets, and gives each set a report. */
function* checkLogs(
  numbered: NumberedLogs,
  unnumbered: UnnumberedLogs,
  hooksFor: HooksFor,
  { emptyFiles = [], onProgress = () => {}, step }: ReadLogOptions,
): Passes<readonly ReplayedLog[]> {
  const { notes, sets } = findSets(numbered, unnumbered, { step, onMerged: onProgress });
  const hasSeveralRuns = sets.filter(({ isIsolated }) => !isIsolated).length > 1;
  const replayed: ReplayedLog[] = [];
  for (const set of sets) {
    // An incomplete set may really belong to another one, so checking it apart can hide a violation.
    const isApart = hasSeveralRuns && !set.isIsolated && set.isIncomplete === true;
    const prepared = yield* prepare(set, unnumbered.names, isApart);
    const generalNotes = set === sets[0] ? notes : [];
    const remarks = [...generalNotes, ...describeMissingFiles(unnumbered, prepared.files, emptyFiles)];
    replayed.push(yield* replayFiles(prepared, (lines) => ({ step, ...hooksFor(lines) }), { isApart, remarks }));
  }
  return replayed;
}

/** No set mixes native files with those of another Raft. */
function* prepare(set: FileSet, names: NodeNames, isApart: boolean): Passes<PreparedLog> {
  if (set.files.some(hasNumbers)) return prepareNumbered(set, names, isApart);
  if (isNative(set.files[0])) return prepareUnnumbered(set, names);
  return yield* prepareForeign(set.files, names);
}

interface FileSets {
  readonly sets: readonly FileSet[];
  /** They concern no particular set, so the first report has them. */
  readonly notes: readonly Note[];
}

/** The files of `recordLog` are joined by the messages that they exchange, and the others by their nodes. */
function findSets(numbered: NumberedLogs, unnumbered: UnnumberedLogs, hooks: JoinHooks): FileSets {
  const files = [...unnumbered.files, ...numbered.parsed];
  const hasMarkers = numbered.rests.size > 0;
  if (hasMarkers && files.length === 0) throw new BadInput(describeUnreadable(numbered));
  const joined = joinRecorded(files, numbered, unnumbered, hooks);
  const others = groupUnjoined(files, joined.sets);
  if (!hasMarkers) refuseEmptyFiles(unnumbered, others);
  const sets = [...others.map((files) => ({ files })), ...joined.sets].toSorted((a, b) => orderOf(a) - orderOf(b));
  return { sets, notes: [...joined.notes, ...describeUnchecked(unnumbered, sets), ...numbered.notes] };
}

/** Groups the files of `recordLog` by run. A run may mix processes with and without numbers. */
function joinRecorded(
  files: readonly ParsedFile[],
  numbered: NumberedLogs,
  unnumbered: UnnumberedLogs,
  hooks: JoinHooks,
): FileSets {
  const { files: { describe }, spans } = numbered;
  const processes = combined(numbered.parsed.flatMap((file) => file.numbered ?? []));
  const marked = markRuns(processes, combined(unnumberedProcesses(unnumbered, numbered)), spans, hooks);

  const byLog = groupBy(files, ({ log }) => log.index);
  const join = ({ excerpts, logs }: ProcessLogs, notes: readonly Note[]): FileSets => ({
    sets: joinLogs(logs, excerpts, hooks).map((set) => ({
      ...set,
      files: set.files.flatMap((index) => byLog.get(index) ?? []),
    })),
    notes,
  });
  const joinInSequence = (): FileSets => join(marked, describeIgnoredTests(marked.ignored, describe));
  const parallel = findParallelTests(processes.logs, marked, spans);
  if (parallel === null) return joinInSequence();

  // Tests have run in parallel, so their lines are mixed and must be separated by recorder.
  const separate = new SeparateRecorders(parallel, marked, spans, hooks);
  const withAllLines = parallel.areSeparable ? join(separate.withAllLines(), []) : joinInSequence();
  // If lines may be attributed to the wrong test, a pass still counts, but a finding must hold without those lines.
  const isExact = parallel.areSeparable && !parallel.hasStatements;
  if (isExact || !withAllLines.sets.some((set) => hasFindingOnTrial(set, unnumbered.names, hooks))) return withAllLines;
  return join(separate.withoutAmbiguousLines(), [describeInseparableTests(parallel, describe)]);
}

function hasFindingOnTrial(set: FileSet, names: NodeNames, { onMerged, step }: JoinHooks): boolean {
  if (!set.files.some(hasNumbers)) return false;
  const { log } = prepareNumbered(set, names, false);
  const hooks = { step, onEvent: everySoManyEvents(() => onMerged(0)) };
  return log.sections.some((section) =>
    checkEvents({ ...log, sections: [section] }, hooks).groups.some(({ result }) => hasFinding(result))
  );
}

/** Returns a function to call for each event, which calls `action` for some of them. */
function everySoManyEvents(action: () => void): () => void {
  let events = 0;
  return () => {
    if (++events % EVENTS_PER_CALL === 0) action();
  };
}

function combined(parts: readonly ProcessLogs[]): ProcessLogs {
  return { logs: parts.flatMap(({ logs }) => logs), excerpts: parts.flatMap(({ excerpts }) => excerpts) };
}

/** Groups the files that the join cannot place, because no header of `recordLog` precedes their steps. */
function groupUnjoined(files: readonly ParsedFile[], joined: readonly FileSet[]): readonly (readonly ParsedFile[])[] {
  const inJoined = new Set(joined.flatMap(({ files }) => files));
  const others = files.filter((file) =>
    joined.length === 0 || hasOnlyClaims(file) || (!isRecorded(file) && !inJoined.has(file))
  );
  return others.length === 0 ? [] : runsOf(others);
}

/** Merged files are reported first, and the others in the order in which they were given. */
function orderOf({ files }: FileSet): number {
  return files.some(({ log }) => log !== files[0].log) ? -1 : files[0].log.index;
}

/** Checks logs without the caller's hooks, and without looking for the causes of violations. */
function* checkOnTrial(
  numbered: NumberedLogs,
  unnumbered: UnnumberedLogs,
  options: ReadLogOptions,
): Passes<LogReport["violations"]> {
  const onProgress = (): void => options.onProgress?.(0);
  const onEvent = everySoManyEvents(onProgress);
  const hooksFor: HooksFor = () => ({ defersCauses: true, onEvent });
  const replayed = yield* checkLogs(numbered, unnumbered, hooksFor, { ...options, onProgress });
  return replayed.map(requireMessages).flatMap(({ report }) => report.violations);
}

/** Returns the log, or throws `BadInput` if nothing in it could be read. */
export function requireMessages(replayed: ReplayedLog): ReplayedLog {
  if (!hasContent(replayed)) throw noMessagesError(replayed.report.file);
  return replayed;
}

function hasContent({ hasSwappedStatements, report, story }: ReplayedLog): boolean {
  if (report.messages > 0 || report.violations.length > 0) return true;
  if (report.tests.some(({ assertions }) => assertions.length > 0)) return true;
  if (report.isIllustration && story.groups.length > 0) return true;
  // A test cluster can be saved before its first step.
  if (story.disruptions !== undefined) return true;
  // A log of nothing but swapped statements needs their note, not a list of formats.
  return hasSwappedStatements;
}
