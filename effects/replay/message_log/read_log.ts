// Reads, checks and replays whole message logs in any supported format.
//
// Each line is parsed once, into events that are kept in memory in a packed form. The text is not kept: a last pass
// fetches the lines that the report quotes.
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { isBlank, splitLines, TextLines, type TextLinesOptions } from "../../runtime/input/text_lines.ts";
import { attemptNow, type Problem } from "../../runtime/problem.ts";
import { isInstance } from "../../runtime/realm.ts";
import type { Reducer } from "../recording/run.ts";
import { LazyList } from "../common/lazy_list.ts";
import type { ReplayHooks } from "./check_group.ts";
import { chooseReader, NoMessages, noMessagesError } from "./choose_reader.ts";
import type { Findings } from "./findings.ts";
import { ForeignReader } from "./foreign/foreign_reader.ts";
import { countsTermsFromZero, withoutDebugOutput } from "./foreign/resolve_rpcs.ts";
import { joinLogs } from "./join/join_logs.ts";
import { type JoinHooks, processLogsOf } from "./join/process_log.ts";
import { TestReader } from "./test_output.ts";
import { type EventReader, type Events, NodeNames } from "./log_event.ts";
import { recordedHeaderStart } from "./native/log_line.ts";
import { MessageStore } from "./message_store.ts";
import { isRecordedLine, LogReader } from "./native/log_reader.ts";
import type { Node } from "./native/node.ts";
import { StatedLogs } from "./native/stated_logs.ts";
import { EventPacker } from "./packed_events.ts";
import {
  type FilePass,
  type FileSet,
  type HooksFor,
  LENIENT,
  type ParsedFile,
  type ReplayedLog,
  replayFiles,
} from "./replay_files.ts";
import type { LogReport } from "./report.ts";
import { writersOf } from "./sections.ts";

/** The lines of a text, in batches. */
export type LineBatches = AsyncIterable<readonly string[]> | Iterable<readonly string[]>;

/** Opens a log from its start. Called once per pass. */
export type OpenLines = (options: TextLinesOptions) => LineBatches;

export interface LogSource {
  readonly name: string;
  readonly open: OpenLines;
}

export interface ReadLogOptions {
  /** The reducer to use. Default: the core's. */
  readonly step?: Reducer | undefined;
  /**
   * Keeps the messages of native logs as bytes, and beyond this many bytes of commands in a file only their hashes.
   * Default: entries stay objects, with their data.
   */
  readonly maxPayloadBytes?: number;
  /** Called regularly until the check begins, with the number of events merged since the last call. It may throw. */
  readonly onProgress?: (events: number) => void;
}

/** A report compares commands but rarely shows one, so it needs only the hashes of the later ones. */
export const MAX_PAYLOAD_BYTES: number = 2 ** 20;

const REPLACEMENT_CHARACTER = "\ufffd";

const STRICT: TextLinesOptions = {};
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
    requireMessages(replayText(lines, { maxPayloadBytes: MAX_PAYLOAD_BYTES }, { defersCauses: true })).findings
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
  const passes = passesOver(sources.map(({ name }) => name), hooksFor, options);
  for (let next = passes.next();; next = passes.next()) {
    if (next.done) return next.value.map(requireMessages);
    for await (const lines of sources[next.value.file].open(next.value.decoding)) {
      if (!lines.every(next.value.take)) break;
      options.onProgress?.(0);
    }
  }
}

function replayText(
  log: string | Bytes | Iterable<string>,
  options: ReadLogOptions = {},
  hooks: ReplayHooks = {},
): ReplayedLog {
  const source = typeof log === "string"
    ? splitLines(log.replace(/^\ufeff/, ""))
    : isInstance(log, Uint8Array)
    ? log
    : [...log];
  const passes = passesOver(["log"], () => hooks, options);
  for (let next = passes.next();; next = passes.next()) {
    if (next.done) return next.value[0];
    (Array.isArray(source) ? source : decodeLines(source, next.value)).every(next.value.take);
  }
}

function decodeLines(bytes: Bytes, { decoding }: FilePass): readonly string[] {
  const text = new TextLines(decoding);
  try {
    return [...text.push(bytes), ...text.end()];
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
  { maxPayloadBytes, onProgress = () => {}, step }: ReadLogOptions,
): Generator<FilePass, readonly ReplayedLog[]> {
  const { empty, files, names } = yield* parseTogether(fileNames, maxPayloadBytes);
  const joined = joinRecorded(files, { step, onMerged: onProgress });
  const others = files.filter((file) => joined.length === 0 || !isRecorded(file) || hasOnlyClaims(file));
  const runs = others.length === 0 ? [] : runsOf(others);
  if (empty.length > 0 && !allowsEmptyFiles(files, runs)) throw empty[0].error;
  const notes = empty.map(({ name }) => `${name} has no Raft messages.`);
  // A process may be killed before it logs its first step.
  for (const file of files) {
    if (!others.includes(file) && !joined.some(({ files }) => files.includes(file))) {
      notes.push(`${file.name} has no Raft messages.`);
    }
  }
  const sets: readonly FileSet[] = [...runs.map((files) => ({ files })), ...joined];
  const replayed: ReplayedLog[] = [];
  for (const set of sets.toSorted((a, b) => orderOf(a) - orderOf(b))) {
    const run = set.files;
    // Term 0 means "no term" from the parser on, and only all files together show that it is a real one.
    const isFromZero = !isRecorded(run[0]) && countsTermsFromZero(run.map(({ events }) => events));
    const parsed = isFromZero ? [] : [...run];
    for (const { index, name } of isFromZero ? run : []) {
      parsed.push(yield* parseWith(new ForeignReader(names, 1), name, index, names));
    }
    if (isFromZero) reviewStatements(parsed, names);
    replayed.push(
      yield* replayFiles(
        { ...set, files: parsed },
        names,
        (lines) => ({ step, ...hooksFor(lines) }),
        notes,
        isFromZero,
      ),
    );
  }
  return replayed;
}

/** Merged files are reported first, and the others in the order in which they were given. */
function orderOf({ files }: FileSet): number {
  return files.length > 1 ? -1 : files[0].index;
}

function isNative({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader;
}

function isRecorded({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader && reader.isRecorded;
}

/** A file without messages joins no run, but its statements or its nodes' states may still contradict each other. */
function hasOnlyClaims({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader && reader.messages === 0 &&
    (reader.hasStatements || reader.headers.some(({ states }) => states.filter(({ term }) => term > 0).length > 1));
}

/** Groups the files of `recordLog` by run. */
function joinRecorded(files: readonly ParsedFile[], hooks: JoinHooks): readonly FileSet[] {
  const logs = files.flatMap(({ events, index, reader }) =>
    reader instanceof LogReader && reader.isRecorded && reader.messages > 0
      ? processLogsOf(index, events, reader.headers)
      : []
  );
  return joinLogs(logs, hooks).map((set) => ({
    ...set,
    files: files.filter(({ index }) => set.files.includes(index)),
  }));
}

interface EmptyFile {
  readonly name: string;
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
function* parseTogether(fileNames: readonly string[], maxPayloadBytes?: number): Generator<FilePass, ParsedFiles> {
  const lenient = yield* parseFiles(fileNames, false, maxPayloadBytes);
  if (fileNames.length === 1 || !(yield* hasAmbiguousFile(lenient.files))) return lenient;
  const strict = yield* parseFiles(fileNames, true, maxPayloadBytes);
  const runs = runsOf(strict.files);
  const isCluster = strict.empty.length > 0 ? allowsEmptyFiles(strict.files, runs) : runs.some((run) => run.length > 1);
  return isCluster ? strict : lenient;
}

/** Whether a file counts as native only because remarks and quoted ids are allowed. */
function* hasAmbiguousFile(files: readonly ParsedFile[]): Generator<FilePass, boolean> {
  for (const { index, name } of files.filter((file) => isNative(file) && !isRecorded(file))) {
    try {
      if ((yield* readerFor(name, index, new NodeNames(), new StatedLogs(), true)) instanceof ForeignReader) {
        return true;
      }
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

function* parseFiles(
  fileNames: readonly string[],
  isStrict: boolean,
  maxPayloadBytes?: number,
): Generator<FilePass, ParsedFiles> {
  const names = new NodeNames();
  const statedLogs = new StatedLogs();
  const files: ParsedFile[] = [];
  const empty: EmptyFile[] = [];
  for (const [index, name] of fileNames.entries()) {
    try {
      const reader = yield* readerFor(name, index, names, statedLogs, isStrict);
      files.push(yield* parseWith(reader, name, index, names, maxPayloadBytes));
    } catch (error) {
      if (!(error instanceof NoMessages) || error.hasDamagedMessage) throw error;
      empty.push({ name, error });
    }
  }
  reviewStatements(files, names);
  return { files, empty, names };
}

function* readerFor(
  name: string,
  index: number,
  names: NodeNames,
  statedLogs: StatedLogs,
  isStrict: boolean,
): Generator<FilePass, EventReader> {
  const choice = chooseReader(name, names, statedLogs, isStrict);
  let next = choice.next();
  for (; !next.done; next = choice.next()) {
    yield { file: index, decoding: next.value.isStrict ? STRICT : LENIENT, take: next.value.take };
  }
  return next.value;
}

function* parseWith(
  reader: EventReader,
  name: string,
  index: number,
  names: NodeNames,
  maxPayloadBytes?: number,
): Generator<FilePass, ParsedFile> {
  const output = new TestReader(reader, names);
  const lineReader = reader instanceof LogReader ? reader : output;
  const packer = new EventPacker(
    reader instanceof LogReader && maxPayloadBytes !== undefined ? new MessageStore(maxPayloadBytes) : null,
  );
  let lines = 0;
  // Half a line can end within a character, so a recorded log is decoded strictly only if another line may be invalid.
  const mayBeCut = reader instanceof LogReader && (reader.skipsText || (yield* startsAsRecorded(index)));
  const suspect: number[] = [];
  yield {
    file: index,
    decoding: mayBeCut ? { fatal: false } : reader instanceof LogReader ? STRICT : LENIENT,
    take: (line) => {
      lines++;
      if (mayBeCut && line.includes(REPLACEMENT_CHARACTER) && (!reader.skipsText || isRecordedLine(line))) {
        suspect.push(lines);
      }
      for (const event of lineReader.take(line)) {
        packer.push(event);
        if (lineReader === reader && "applied" in event.happened) output.statements.addNativeStatement();
      }
      return true;
    },
  };
  for (const event of reader.finish() ?? []) packer.push(event);
  output.finish();
  if (reader instanceof LogReader && suspect.length > 0 && !reader.halfLines.some((one) => suspect.includes(one))) {
    yield { file: index, decoding: STRICT, take: () => true };
  }
  return { name, index, reader, output, events: packer.events, lines };
}

function* startsAsRecorded(file: number): Generator<FilePass, boolean> {
  let first = "";
  yield { file, decoding: LENIENT, take: (line) => isBlank(first = line) };
  return recordedHeaderStart(first) >= 0;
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
  const writersByFile = withoutDebugOutput(files.map(({ events }) => events)).map(writersOf);
  const writersIn = (file: ParsedFile): readonly NodeId[] => [...writersByFile[files.indexOf(file)]];
  const areDisjoint = (some: readonly ParsedFile[]): boolean => {
    const [writers, appliers] = [some.flatMap(writersIn), some.flatMap(({ events }) => [...appliersIn(events)])];
    return some.length > 0 && new Set(writers).size === writers.length && new Set(appliers).size === appliers.length &&
      some.every(({ output, reader }) => !(reader instanceof LogReader) && output.tests.every((test) => test.isMarked));
  };
  const singles = files.filter((file) => writersIn(file).length <= 1);
  const merged = [files, singles].find(areDisjoint) ?? [];
  return [merged, ...files.filter((file) => !merged.includes(file)).map((file) => [file])].filter((run) =>
    run.length > 0
  );
}

function appliersIn(events: Events): ReadonlySet<NodeId> {
  const nodes = new Set<NodeId>();
  for (const { happened } of events) if ("applied" in happened) nodes.add(happened.applied.node);
  return nodes;
}
