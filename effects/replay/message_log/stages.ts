// Takes the given files through the stages, up to the sets of files that `replay_files.ts` checks together.
import { groupBy } from "../../runtime/group_by.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { RecordingError } from "../recording/record.ts";
import type { Reducer } from "../recording/run.ts";
import { noMessagesError } from "./classify/choose_reader.ts";
import { NodeNames } from "./events/log_event.ts";
import type { Note } from "./events/notes.ts";
import { countsTermsFromZero } from "./formats/foreign/resolve_rpcs.ts";
import { LogReader } from "./formats/native/log_reader.ts";
import { StatedLogs } from "./formats/native/stated_logs.ts";
import type { FileSet } from "./join/combine_files.ts";
import { joinLogs } from "./join/join_logs.ts";
import { patternOf } from "./lines/file_names.ts";
import { MAX_SAVED_LINE_CHARS, type Passes, type SavedLog } from "./lines/saved_log.ts";
import { describeUnreadable, type NumberedLogs, readNumbered } from "./parse/numbered/read_numbered.ts";
import { hasOnlyClaims, isExcerpt, isNative, isRecorded, reviewStatements } from "./parse/parse_files.ts";
import { type ParsedFile, parseForeign } from "./parse/parse_log.ts";
import { EVENTS_PER_CALL, type JoinHooks, type ProcessLogs, processLogsOf } from "./parse/process_log.ts";
import { type HooksFor, type ReplayedLog, replayFiles } from "./replay_files.ts";
import { describeMissingVoters } from "./report/missing_voters.ts";
import type { LogReport } from "./report/report.ts";
import { describeIgnoredTests } from "./report/test_notes.ts";
import { markRuns } from "./runs/marked_runs.ts";
import { withRecorders } from "./runs/mixed_runs.ts";
import { allowsEmptyFiles, parseTogether, runsOf } from "./runs/node_files.ts";
import { findLogs, type FoundLogs } from "./runs/rotation.ts";
import { withSeparateRuns } from "./runs/separate_runs.ts";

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

export function* passesOver(
  fileNames: readonly string[],
  hooksFor: HooksFor,
  options: ReadLogOptions,
  maxLineChars: number = MAX_SAVED_LINE_CHARS,
): Passes<readonly ReplayedLog[]> {
  const context = { names: new NodeNames(), statedLogs: new StatedLogs(), maxPayloadBytes: options.maxPayloadBytes };
  const numbered = yield* readNumbered(fileNames, { ...context, maxLineChars });
  const found = yield* findLogs(fileNames, numbered.rests, maxLineChars);
  const chosen = yield* withSeparateRuns(found, fileNames, (logs) => violationsIn({ ...found, logs }, options));
  return yield* checkLogs(chosen, hooksFor, options, numbered.rests.size > 0 ? numbered : null);
}

/** Checks logs without the caller's hooks. Returns null if one of them cannot be read. */
function* violationsIn(found: FoundLogs, options: ReadLogOptions): Passes<LogReport["violations"] | null> {
  let events = 0;
  const onProgress = (): void => options.onProgress?.(0);
  const onEvent = (): void => void (++events % EVENTS_PER_CALL === 0 && onProgress());
  try {
    const replayed = yield* checkLogs(found, () => ({ defersCauses: true, onEvent }), { ...options, onProgress });
    return replayed.map(requireMessages).flatMap(({ report }) => report.violations);
  } catch (error) {
    if (error instanceof BadInput || error instanceof RecordingError) return null;
    throw error;
  }
}

function* checkLogs(
  { doubts, logs, unrelated }: FoundLogs,
  hooksFor: HooksFor,
  { emptyFiles = [], maxPayloadBytes, onProgress = () => {}, step }: ReadLogOptions,
  numbered: NumberedLogs | null = null,
): Passes<readonly ReplayedLog[]> {
  const { empty, files: unnumbered, names } = yield* parseTogether(logs, maxPayloadBytes);
  const files = [...unnumbered, ...numbered?.parsed ?? []];
  if (files.length === 0 && numbered !== null) throw new BadInput(describeUnreadable(numbered));
  const { joined, notes } = joinRecorded(files, numbered, { step, onMerged: onProgress });
  const inJoined = new Set(joined.flatMap(({ files }) => files));
  const others = files.filter((file) =>
    joined.length === 0 || hasOnlyClaims(file) || (!isRecorded(file) && !inJoined.has(file))
  );
  const runs = others.length === 0 ? [] : runsOf(others);
  if (empty.length > 0 && numbered === null && !allowsEmptyFiles(files, runs)) throw empty[0].error;
  const sets: readonly FileSet[] = [...runs.map((files) => ({ files })), ...joined]
    .toSorted((a, b) => orderOf(a) - orderOf(b));
  const checked = new Set(sets.flatMap(({ files }) => files.map(({ log }) => log)));
  const withoutMessages = [
    ...describeWithoutMessages(logs, checked, new Set(empty.map(({ log }) => log))),
    ...unrelated.map(noMessagesNote),
    ...numbered?.notes ?? [],
  ];
  const hasSeveralRuns = sets.filter(({ isIsolated }) => !isIsolated).length > 1;
  const replayed: ReplayedLog[] = [];
  for (const set of sets) {
    // Term 0 means "no term" from the parser on, and only all files together show that it is a real one.
    const isFromZero = !isNative(set.files[0]) && countsTermsFromZero(set.files.map(({ events }) => events));
    const parsed = isFromZero ? [] : [...set.files];
    if (isFromZero) {
      for (const { choice, log } of set.files) parsed.push(yield* parseForeign(log, choice, names, 1));
    }
    if (isFromZero) reviewStatements(parsed, names);
    const remarks = [
      ...set === sets[0] ? [...notes, ...withoutMessages] : [],
      ...describeMissingVoters(parsed, [...emptyFiles, ...unrelated, ...empty.map(({ log }) => log.name)]),
      ...parsed.flatMap(({ log }) => doubts.get(log.index) ?? []).map((text) => ({
        text,
        isOmission: true,
        namesFile: true,
      })),
    ];
    const options = {
      names,
      remarks,
      countsTermsFromZero: isFromZero,
      isOneOfSeveral: hasSeveralRuns && !set.isIsolated,
    };
    replayed.push(yield* replayFiles({ ...set, files: parsed }, (lines) => ({ step, ...hooksFor(lines) }), options));
  }
  return replayed;
}

/** Groups the files of `recordLog` by run. */
function joinRecorded(
  files: readonly ParsedFile[],
  numbered: NumberedLogs | null,
  hooks: JoinHooks,
): { readonly joined: readonly FileSet[]; readonly notes: readonly Note[] } {
  const unnumbered = combined(files.flatMap((file) => {
    if (file.numbered !== undefined) return [];
    const { events, log, reader } = file;
    if (!(reader instanceof LogReader) || !(isRecorded(file) || isExcerpt(file)) || reader.messages === 0) return [];
    const { excerpts, logs } = processLogsOf(log.index, events, reader);
    return [{ excerpts, logs: numbered === null ? logs : withRecorders(logs, file, numbered) }];
  }));
  const marked = numbered &&
    markRuns(combined(files.flatMap((file) => file.numbered ?? [])), unnumbered, numbered.spans, hooks);
  const { excerpts, logs } = marked ?? unnumbered;
  const byLog = groupBy(files, ({ log }) => log.index);
  const joined = joinLogs(logs, excerpts, hooks).map((set) => ({
    ...set,
    files: set.files.flatMap((index) => byLog.get(index) ?? []),
  }));
  return {
    joined,
    notes: numbered === null || marked === null ? [] : describeIgnoredTests(marked.ignored, numbered.files.describe),
  };
}

function combined(parts: readonly ProcessLogs[]): ProcessLogs {
  return { logs: parts.flatMap(({ logs }) => logs), excerpts: parts.flatMap(({ excerpts }) => excerpts) };
}

/** A process may be killed before it logs its first step. A file without even a header may have lost its lines. */
function describeWithoutMessages(
  logs: readonly SavedLog[],
  checked: ReadonlySet<SavedLog>,
  empty: ReadonlySet<SavedLog>,
): readonly Note[] {
  const patterns = new Set(logs.filter((log) => checked.has(log)).map(({ parts }) => patternOf(parts[0].name)));
  return logs.filter((log) => !checked.has(log)).map((log) => ({
    ...noMessagesNote(log.name),
    isOmission: empty.has(log) && patterns.has(patternOf(log.parts[0].name)),
  }));
}

function noMessagesNote(name: string): Note {
  return { text: `${name} has no Raft messages.`, namesFile: true };
}

/** Merged files are reported first, and the others in the order in which they were given. */
function orderOf({ files }: FileSet): number {
  return files.some(({ log }) => log !== files[0].log) ? -1 : files[0].log.index;
}

export function requireMessages(replayed: ReplayedLog): ReplayedLog {
  const { report: { file, isIllustration, messages, tests, violations }, story: { groups } } = replayed;
  const hasFailure = tests.some(({ assertions }) => assertions.length > 0);
  if (messages + violations.length > 0 || hasFailure || (isIllustration && groups.length > 0)) return replayed;
  // A log of nothing but swapped statements needs their note, not a list of formats.
  if (replayed.hasSwappedStatements) return replayed;
  throw noMessagesError(file);
}
