// Reads, checks and replays whole message logs in any supported format.
//
// Each line is parsed once, into events that are kept in memory in a packed form. The text is not kept: a last pass
// fetches the lines that the report quotes.
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { describeOtherCompression, gunzipped } from "../../runtime/input/gzip.ts";
import { decodeLines, splitLines } from "../../runtime/input/text_lines.ts";
import { attemptNow, type Problem, reasonOf } from "../../runtime/problem.ts";
import { isInstance } from "../../runtime/realm.ts";
import { RecordingError } from "../recording/record.ts";
import type { Reducer } from "../recording/run.ts";
import { LazyList } from "../common/lazy_list.ts";
import { groupBy } from "../../runtime/group_by.ts";
import { chooseReader, NoMessages, noMessagesError } from "./classify/choose_reader.ts";
import type { Findings } from "./report/findings.ts";
import type { Note } from "./events/notes.ts";
import { describeMissingVoters } from "./report/missing_voters.ts";
import { countsTermsFromZero, withoutDebugOutput } from "./formats/foreign/resolve_rpcs.ts";
import { joinLogs } from "./join/join_logs.ts";
import { EVENTS_PER_CALL, type JoinHooks, processLogsOf } from "./parse/process_log.ts";
import { type Events, NodeNames } from "./events/log_event.ts";
import { LogReader } from "./formats/native/log_reader.ts";
import type { Node } from "./formats/native/node.ts";
import { StatedLogs } from "./formats/native/stated_logs.ts";
import { type ParsedFile, parseForeign, parseNative } from "./parse/parse_log.ts";
import { type FileSet, type HooksFor, type ReplayedLog, replayFiles } from "./replay_files.ts";
import type { LogReport } from "./report/report.ts";
import { patternOf } from "./lines/file_names.ts";
import { findLogs, type FoundLogs } from "./runs/rotation.ts";
import {
  type FilePass,
  type LogSource,
  MAX_SAVED_LINE_CHARS,
  type Passes,
  runPasses,
  type SavedLog,
} from "./lines/saved_log.ts";
import { writersOf } from "./events/event_nodes.ts";
import { withSeparateRuns } from "./runs/separate_runs.ts";
import { withRecorders } from "./runs/mixed_runs.ts";
import { describeUnreadable, type NumberedLogs, readNumbered } from "./parse/numbered/read_numbered.ts";

export type { LineBatches, LogSource, OpenLines } from "./lines/saved_log.ts";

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

/** A report compares commands but rarely shows one, so it needs only the hashes of the later ones. */
export const MAX_PAYLOAD_BYTES: number = 2 ** 20;

/**
 * Runs every message of a log through the reducer and returns the final states. The log may be a string, the bytes of a
 * file, or lines. A `Left` names the first invalid line.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { foldLog } from "@raftfold/raftfold/log";
 *
 * const nodes = foldLog(`{"nodes":[1]}
 * {"type":"Campaign"}
 * {"type":"Propose","entries":["a","b"]}`);
 * assertEquals(E.isRight(nodes) && nodes.right.get(1)?.commit, 3); // including the leader's no-op entry
 * ```
 */
export function foldLog(log: string | Bytes | Iterable<string>): Either<Problem, ReadonlyMap<NodeId, Node>> {
  return attemptNow(() => replayText(log).nodes);
}

/**
 * Checks a message log of any supported format for violations of Raft's safety rules. The log may be a string, the
 * bytes of a file, or lines. Returns a `Left` if it is unreadable or has no messages.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { checkLog } from "@raftfold/raftfold/log";
 *
 * const report = checkLog(`msg_type:MsgHeartbeat to:2 from:1 term:4
 * msg_type:MsgHeartbeat to:2 from:3 term:4`);
 * assertEquals(E.isRight(report) && report.right.violations[0].rule, "two-leaders");
 * ```
 */
export function checkLog(log: string | Bytes | Iterable<string>): Either<Problem, LogReport> {
  return attemptNow(() => requireMessages(replayText(log, { maxPayloadBytes: MAX_PAYLOAD_BYTES })).report);
}

/** Like {@linkcode checkLog}, but returns the findings as data, and without the causes of violations. */
export function findingsIn(lines: readonly string[]): Either<Problem, Findings> {
  return attemptNow(() =>
    requireMessages(replayText(lines, { maxPayloadBytes: MAX_PAYLOAD_BYTES }, () => ({ defersCauses: true }))).findings
  );
}

/**
 * Checks and replays files. The logs of one cluster's nodes are merged into one, and any other file is a log of its own.
 * `hooksFor` is called once for each resulting log. Throws a `RecordingError`.
 */
export async function replayLogs(
  sources: readonly LogSource[],
  hooksFor: HooksFor = () => ({}),
  options: ReadLogOptions = {},
): Promise<readonly ReplayedLog[]> {
  const passes = passesOver(sources.map(({ name }) => name), hooksFor, options, sources.at(0)?.maxLineChars);
  return (await runPasses(passes, sources, () => options.onProgress?.(0))).map(requireMessages);
}

export function replayText(
  log: string | Bytes | Iterable<string>,
  options: ReadLogOptions = {},
  hooksFor: HooksFor = () => ({}),
): ReplayedLog {
  const source = typeof log === "string" ? splitLines(log) : isInstance(log, Uint8Array) ? decompressed(log) : [...log];
  const passes = passesOver(["log"], hooksFor, options);
  for (let next = passes.next();; next = passes.next()) {
    if (next.done) return next.value[0];
    (Array.isArray(source) ? source : linesOf(source, next.value)).every(next.value.take);
  }
}

function decompressed(bytes: Bytes): Bytes {
  try {
    const reason = describeOtherCompression(bytes);
    if (reason !== null) throw new Error(reason);
    return gunzipped(bytes);
  } catch (error) {
    throw new BadInput(`log: the bytes cannot be decompressed: ${reasonOf(error)}.`);
  }
}

function linesOf(bytes: Bytes, { decoding }: FilePass): readonly string[] {
  try {
    return decodeLines(bytes, decoding);
  } catch {
    throw new BadInput("log: the bytes are not valid text. Save the file as UTF-8.");
  }
}

function requireMessages(replayed: ReplayedLog): ReplayedLog {
  const { report: { file, isIllustration, messages, tests, violations }, story: { groups } } = replayed;
  const hasFailure = tests.some(({ assertions }) => assertions.length > 0);
  if (messages + violations.length > 0 || hasFailure || (isIllustration && groups.length > 0)) return replayed;
  // A log of nothing but swapped statements needs their note, not a list of formats.
  if (replayed.hasSwappedStatements) return replayed;
  throw noMessagesError(file);
}

function* passesOver(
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
  const joined = joinRecorded(files, numbered, { step, onMerged: onProgress });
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
    for (const { choice, log } of isFromZero ? set.files : []) parsed.push(yield* parseForeign(log, choice, names, 1));
    if (isFromZero) reviewStatements(parsed, names);
    const remarks = [
      ...set === sets[0] ? withoutMessages : [],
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

function isNative({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader;
}

function isRecorded({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader && reader.isRecorded && !reader.lacksHeader;
}

/** A file without messages joins no run, but its statements or its nodes' states may still contradict each other. */
function hasOnlyClaims({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader && reader.messages === 0 &&
    (reader.hasStatements || reader.headers.some(({ states }) => states.filter(({ term }) => term > 0).length > 1));
}

/** Whether `recordLog` wrote the file, but its header is gone. */
function isExcerpt({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader && reader.skipsText && reader.lacksHeader;
}

/** Groups the files of `recordLog` by run. */
function joinRecorded(
  files: readonly ParsedFile[],
  numbered: NumberedLogs | null,
  hooks: JoinHooks,
): readonly FileSet[] {
  const parts = files.flatMap((file) => {
    if (file.numbered !== undefined) return [file.numbered];
    const { events, log, reader } = file;
    if (!(reader instanceof LogReader) || !(isRecorded(file) || isExcerpt(file)) || reader.messages === 0) return [];
    const { excerpts, logs } = processLogsOf(log.index, events, reader);
    return [{ excerpts, logs: numbered === null ? logs : withRecorders(logs, file, numbered) }];
  });
  const byLog = groupBy(files, ({ log }) => log.index);
  return joinLogs(parts.flatMap(({ logs }) => logs), parts.flatMap(({ excerpts }) => excerpts), hooks).map((set) => ({
    ...set,
    files: set.files.flatMap((index) => byLog.get(index) ?? []),
  }));
}

interface EmptyFile {
  readonly log: SavedLog;
  readonly error: NoMessages;
}

interface ParsedFiles {
  readonly files: readonly ParsedFile[];
  readonly empty: readonly EmptyFile[];
  readonly names: NodeNames;
}

/**
 * A line in which another implementation lists its nodes looks like a native header with a remark, so one file alone does
 * not show its format. Such files count as another implementation's if they then form the logs of one cluster. As native
 * logs they would be checked separately, which would hide every violation that involves two of them.
 */
function* parseTogether(logs: readonly SavedLog[], maxPayloadBytes?: number): Passes<ParsedFiles> {
  const lenient = yield* parseFiles(logs, false, maxPayloadBytes);
  if (logs.length === 1 || !(yield* hasAmbiguousFile(lenient.files))) return lenient;
  const strict = yield* parseFiles(logs, true, maxPayloadBytes);
  const runs = runsOf(strict.files);
  const isCluster = strict.empty.length > 0 ? allowsEmptyFiles(strict.files, runs) : runs.some((run) => run.length > 1);
  return isCluster ? strict : lenient;
}

/** Whether a file counts as native only because remarks and quoted ids are allowed. */
function* hasAmbiguousFile(files: readonly ParsedFile[]): Passes<boolean> {
  for (const { log } of files.filter((file) => isNative(file) && !isRecorded(file) && !isExcerpt(file))) {
    try {
      if ((yield* chooseReader(log, true)).kind === "foreign") return true;
    } catch (error) {
      if (error instanceof NoMessages) return true;
      throw error;
    }
  }
  return false;
}

/** Among the logs of a cluster's nodes, that of a node that received nothing has no messages. */
function allowsEmptyFiles(files: readonly ParsedFile[], runs: readonly (readonly ParsedFile[])[]): boolean {
  return runs.some((run) => run.length > 1 || writersOf(run[0].events).size === 1) && !files.some(isNative);
}

function* parseFiles(logs: readonly SavedLog[], isStrict: boolean, maxPayloadBytes?: number): Passes<ParsedFiles> {
  const context = { names: new NodeNames(), statedLogs: new StatedLogs(), maxPayloadBytes };
  const { names } = context;
  const parsed: (readonly ParsedFile[])[] = [];
  const empty: EmptyFile[] = [];
  for (const log of logs) {
    try {
      const choice = yield* chooseReader(log, isStrict);
      parsed.push(
        choice.kind === "native" ? yield* parseNative(log, choice, context) : [yield* parseForeign(log, choice, names)],
      );
    } catch (error) {
      if (!(error instanceof NoMessages) || error.hasDamagedMessage) throw error;
      empty.push({ log, error });
    }
  }
  const files = parsed.flat();
  reviewStatements(files, names);
  return { files, empty, names };
}

function reviewStatements(files: readonly ParsedFile[], names: NodeNames): void {
  const all = LazyList.concat(files.map(({ events }) => events));
  for (const file of files) {
    const { sections, statements } = file.output;
    file.events = statements.finish(file.events, all, sections.map(({ line }) => line), names);
  }
}

/**
 * Groups the files of a cluster's nodes. Files in which the same node appears are separate runs, and so is a file with
 * the lines of all nodes beside theirs, such as Maelstrom's `jepsen.log`.
 */
function runsOf(files: readonly ParsedFile[]): readonly (readonly ParsedFile[])[] {
  if (files.length === 1) return [files];
  const kept = withoutDebugOutput(files.map(({ events }) => events));
  const writersByFile = new Map(files.map((file, i) => [file, [...writersOf(kept[i])]]));
  const writersIn = (file: ParsedFile): readonly NodeId[] => writersByFile.get(file) ?? [];
  const areDisjoint = (some: readonly ParsedFile[]): boolean => {
    const [writers, appliers] = [some.flatMap(writersIn), some.flatMap(({ events }) => [...appliersIn(events)])];
    return some.length > 0 && new Set(writers).size === writers.length && new Set(appliers).size === appliers.length &&
      (some.every(isExcerpt) ||
        some.every((file) => !isNative(file) && file.output.tests.every((test) => test.isMarked)));
  };
  const singles = files.filter((file) => writersIn(file).length <= 1);
  const merged = new Set([files, singles].find(areDisjoint));
  const alone = files.filter((file) => !merged.has(file)).map((file) => [file]);
  return merged.size === 0 ? alone : [[...merged], ...alone];
}

function appliersIn(events: Events): ReadonlySet<NodeId> {
  const nodes = new Set<NodeId>();
  for (const { happened } of events) if ("applied" in happened) nodes.add(happened.applied.node);
  return nodes;
}
