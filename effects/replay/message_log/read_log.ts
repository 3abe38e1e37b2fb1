// Reads, checks and replays whole message logs in any supported format.
//
// Each line is parsed once, into events that are kept in memory in a packed form. The text is not kept: a last pass
// fetches the lines that the report quotes.
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../runtime/group_by.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { isBlank, splitLines, TextLines, type TextLinesOptions } from "../../runtime/input/text_lines.ts";
import { attemptNow, type Problem } from "../../runtime/problem.ts";
import { isInstance } from "../../runtime/realm.ts";
import { nodesInWords } from "../../runtime/words.ts";
import { many } from "../common/describe.ts";
import { previewJson } from "../recording/json_struct.ts";
import type { Reducer } from "../recording/run.ts";
import { lastUpTo } from "../common/binary_search.ts";
import { LazyList } from "../common/lazy_list.ts";
import type { ReplayHooks } from "./check_group.ts";
import { checkEvents, type LogLines, type LogStory, type ParsedLog } from "./check_log.ts";
import { chooseReader, NoMessages, noMessagesError, type Pass } from "./choose_reader.ts";
import type { IndexBase } from "./foreign/index_base.ts";
import { ForeignReader } from "./foreign/foreign_reader.ts";
import { countsTermsFromZero, type ResolvedRpcs, resolveRpcs, withoutDebugOutput } from "./foreign/resolve_rpcs.ts";
import { FORMATS, LINE_TO_ADD } from "./formats.ts";
import { GAPS } from "./gaps.ts";
import { type JoinedFiles, joinLogs, type MergedFiles } from "./join/join_logs.ts";
import { processLogsOf } from "./join/process_log.ts";
import { type LoggedTest, TestReader } from "./test_output.ts";
import {
  type EventReader,
  type Events,
  isUnreadable,
  type LogEvent,
  MAX_LINE_CHARS,
  NodeNames,
  peerMessageOf,
} from "./log_event.ts";
import { recordedHeaderStart } from "./native/log_line.ts";
import { LogReader } from "./native/log_reader.ts";
import type { Node } from "./native/node.ts";
import { EventPacker } from "./packed_events.ts";
import { buildReport, citedLines, type Joining, type LogReport } from "./report.ts";
import { type FilledSection, fillSections, writersOf } from "./sections.ts";
import { SWAPPED } from "./statement_review.ts";

/** The lines of a text, in batches. */
export type LineBatches = AsyncIterable<readonly string[]> | Iterable<readonly string[]>;

/** Opens a log from its start. Called once per pass. */
export type OpenLines = (options: TextLinesOptions) => LineBatches;

export interface LogSource {
  readonly name: string;
  readonly open: OpenLines;
}

/** Called once for each log, before it is checked. */
export type HooksFor = (lines: LogLines) => ReplayHooks;

export interface ReadLogOptions {
  /** The reducer to use. Default: the core's. */
  readonly step?: Reducer | undefined;
}

export interface ReplayedLog {
  readonly report: LogReport;
  readonly story: LogStory;
  readonly joining: Joining;
  /** Whether the log is a native one that a program wrote. */
  readonly isRecorded: boolean;
  /** The reducer's states after the last line. */
  readonly nodes: ReadonlyMap<NodeId, Node>;
}

const MAX_LINES_LISTED = 5;

const TERMS_FROM_ZERO = "This log counts terms from 0. The report counts from 1, so its terms are one higher.";

const CREATED_AGAIN = "Most nodes begin anew in these files, so the cluster was created again. " +
  "Each run is checked separately. If the nodes were only restarted, their host has lost what they stored.";

const REPLACEMENT_CHARACTER = "\ufffd";

/** A pass over the file with this index. */
interface FilePass {
  readonly file: number;
  readonly decoding: TextLinesOptions;
  readonly take: Pass["take"];
}

const STRICT: TextLinesOptions = {};
const LENIENT: TextLinesOptions = { fatal: false, longest: MAX_LINE_CHARS };

/** Files that get one report. */
interface FileSet extends Partial<Omit<JoinedFiles, "files">> {
  readonly files: readonly ParsedFile[];
}

interface ParsedFile {
  readonly name: string;
  readonly index: number;
  readonly reader: EventReader;
  readonly output: TestReader;
  /** Emptied once the sections are filled, which frees the RPCs that were replaced by messages. */
  events: Events;
  readonly lines: number;
}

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
  return attemptNow(() => requireMessages(replayText(log)).report);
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
    }
  }
}

function replayText(log: string | Bytes | Iterable<string>): ReplayedLog {
  const source = typeof log === "string"
    ? splitLines(log.replace(/^\ufeff/, ""))
    : isInstance(log, Uint8Array)
    ? log
    : [...log];
  const passes = passesOver(["log"], () => ({}), {});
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
  const { report: { file, isIllustration, messages, notes, tests, violations }, story: { groups } } = replayed;
  const hasFailure = tests.some(({ assertions }) => assertions.length > 0);
  if (messages + violations.length > 0 || hasFailure || (isIllustration && groups.length > 0)) return replayed;
  // A log of nothing but swapped statements needs their note, not a list of formats.
  if (notes.some((note) => note.endsWith(SWAPPED))) return replayed;
  throw noMessagesError(file);
}

function* passesOver(
  fileNames: readonly string[],
  hooksFor: HooksFor,
  { step }: ReadLogOptions,
): Generator<FilePass, readonly ReplayedLog[]> {
  const names = new NodeNames();
  const files: ParsedFile[] = [];
  const empty: { readonly name: string; readonly error: NoMessages }[] = [];
  for (const [index, name] of fileNames.entries()) {
    try {
      files.push(yield* parseFile(name, index, names));
    } catch (error) {
      if (!(error instanceof NoMessages) || error.hasDamagedMessage) throw error;
      empty.push({ name, error });
    }
  }
  reviewStatements(files, names);
  const joined = joinRecorded(files, step);
  const others = files.filter((file) => joined.length === 0 || !isRecorded(file));
  const runs = others.length === 0 ? [] : runsOf(others);
  // Among the logs of a cluster's nodes, that of a node that received nothing has no messages.
  const isPartOfCluster = (): boolean =>
    runs.some((run) => run.length > 1 || writersOf(run[0].events).size === 1) &&
    files.every(({ reader }) => !(reader instanceof LogReader));
  if (empty.length > 0 && !isPartOfCluster()) throw empty[0].error;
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
    const allNotes = isFromZero ? [...notes, TERMS_FROM_ZERO] : notes;
    replayed.push(
      yield* replayFiles({ ...set, files: parsed }, names, (lines) => ({ step, ...hooksFor(lines) }), allNotes),
    );
  }
  return replayed;
}

/** Merged files are reported first, and the others in the order in which they were given. */
function orderOf({ files }: FileSet): number {
  return files.length > 1 ? -1 : files[0].index;
}

function isRecorded({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader && reader.isRecorded;
}

/** Groups the files of `recordLog` by run. */
function joinRecorded(files: readonly ParsedFile[], step: Reducer | undefined): readonly FileSet[] {
  const logs = files.flatMap(({ events, index, reader }) =>
    reader instanceof LogReader && reader.isRecorded && reader.messages > 0
      ? processLogsOf(index, events, reader.headers)
      : []
  );
  return joinLogs(logs, step).map((set) => ({ ...set, files: files.filter(({ index }) => set.files.includes(index)) }));
}

function* parseFile(name: string, index: number, names: NodeNames): Generator<FilePass, ParsedFile> {
  const choice = chooseReader(name, names);
  let next = choice.next();
  for (; !next.done; next = choice.next()) {
    yield { file: index, decoding: next.value.isStrict ? STRICT : LENIENT, take: next.value.take };
  }
  return yield* parseWith(next.value, name, index, names);
}

function* parseWith(
  reader: EventReader,
  name: string,
  index: number,
  names: NodeNames,
): Generator<FilePass, ParsedFile> {
  const output = new TestReader(reader, names);
  const lineReader = reader instanceof LogReader ? reader : output;
  const packer = new EventPacker();
  let lines = 0;
  // Half a line can end within a character, so a recorded log is decoded strictly only if another line may be invalid.
  const mayBeCut = reader instanceof LogReader && (yield* startsAsRecorded(index));
  const suspect: number[] = [];
  yield {
    file: index,
    decoding: mayBeCut ? { fatal: false } : reader instanceof LogReader ? STRICT : LENIENT,
    take: (line) => {
      lines++;
      if (mayBeCut && line.includes(REPLACEMENT_CHARACTER)) suspect.push(lines);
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

/** The events of the files that get one report, and where their lines are. */
interface CombinedFiles extends Omit<ResolvedRpcs, "runs"> {
  readonly sections: readonly FilledSection[];
  /** The index of the file, and the line within it. */
  readonly placeOf: MergedFiles["placeOf"];
}

/** Numbers the lines of the files one after the other, and merges their events. */
function combineFiles(files: readonly ParsedFile[], offsets: readonly number[]): CombinedFiles {
  const filled = fillSections(files.map(({ events, output }, i) => ({
    events: i === 0 ? events : events.map((event) => shifted(event, offsets[i])),
    output,
    offset: offsets[i],
  })));
  const placeOf: CombinedFiles["placeOf"] = (line) => {
    const at = lastUpTo(files.length, (i) => offsets[i], line - 1);
    return { file: files[at].index, line: line - offsets[at] };
  };
  return { ...filled, placeOf };
}

function combineRuns({ placeOf, runs }: MergedFiles): CombinedFiles {
  const sections = runs.map(({ events, missing }): FilledSection => ({
    test: null,
    isMixed: false,
    events,
    ...missing.length > 0 && { gap: `${GAPS.noLogOf} ${nodesInWords(missing)}` },
  }));
  return { ...resolveRpcs([]), sections, placeOf };
}

function* replayFiles(
  { files, isIncomplete = false, merged = null }: FileSet,
  names: NodeNames,
  hooksFor: HooksFor,
  fileNotes: readonly string[],
): Generator<FilePass, ReplayedLog> {
  const withMessages = files.filter(({ reader }) => reader.messages > 0);
  const { output, reader } = withMessages.at(0) ?? files[0];
  const hasSeveral = files.length > 1;
  let total = 0;
  const offsets = files.map(({ lines }) => (total += lines) - lines);
  const { base, gap, hasInexactTerms, ignored, placeOf, sections } = merged === null
    ? combineFiles(files, offsets)
    : combineRuns(merged);
  const fileNames = new Map(files.map(({ index, name }) => [index, name]));
  const locate: LogStory["locate"] = (number) => {
    const { file, line } = placeOf(number);
    return { file: fileNames.get(file) ?? "", line };
  };
  const describePlace = (file: string, line: number): string => hasSeveral ? `${file}:${line}` : `line ${line}`;
  const describeLine = (line: number): string => describePlace(locate(line).file, locate(line).line);
  const lines = { locate, describeLine, isJoined: merged !== null };
  const hooks = hooksFor(lines);
  for (const file of files) file.events = LazyList.of([]);
  const events = LazyList.concat(sections.map(({ events }) => events));
  const { format } = reader;
  const { native, notes } = reader instanceof LogReader
    ? describeNative(reader, events, merged !== null)
    : { native: null, notes: reader.notes ?? [] };
  const gaps = (withMessages.length > 0 ? withMessages : files).flatMap(({ reader }) =>
    FORMATS[reader.format].gap ?? reader.gap ?? []
  );
  const log: ParsedLog = {
    name: files.map(({ name }) => name).join(", "),
    format,
    gap: gaps.at(0) ?? gap,
    exactTerms: !hasInexactTerms && !withMessages.some(({ reader }) => FORMATS[reader.format].hasInexactTerms),
    ...{ native, events, names, describeLine, sections },
    isMerged: hasSeveral || merged !== null,
    tests: selectTests(
      hasSeveral ? [...new Set(sections.flatMap(({ test }) => test ?? []))] : output.tests,
      hooks.test,
    ),
    causes: files.flatMap(({ output }, i) =>
      output.causes.map((hint) => ({
        ...hint,
        evidence: hint.evidence.map((one) => ({ ...one, line: one.line + offsets[i] })),
      }))
    ),
    isCommitAmbiguous: base.isCommitAmbiguous,
    isGo: output.isGo,
    indexOffset: base.prev,
    hasTestOutput: output.hasOutput,
  };
  const checked = checkEvents(log, hooks);
  if (checked.groups.length === 0 && native !== null) throw noMessagesError(log.name);
  const excerpts = yield* readExcerpts(citedLines(checked), placeOf);
  const story = { groups: checked.groups, names, ...lines };
  const readingNotes = files.flatMap(({ name, output, reader }) => {
    const describe = (line: number): string => describePlace(name, line);
    return [
      ...reader instanceof LogReader ? describeIgnored(reader, describe) : [],
      ...output.statements.notes(describe),
    ];
  });
  const report = buildReport(log, checked, story, excerpts, {
    messages: files.reduce((sum, { output, reader }) => sum + reader.messages - output.sends, -ignored.messages),
    skippedLines: files.reduce((sum, { reader }) => sum + reader.skippedLines, ignored.lines),
    notes: [
      ...fileNotes,
      ...(merged?.runs.length ?? 0) > 1 ? [CREATED_AGAIN] : [],
      ...notes,
      ...readingNotes,
      ...describeIndexBase(base),
      ...describeUnreadable(log),
    ],
  });
  const joining = { files: files.map(({ name }) => name), isJoined: hasSeveral && merged !== null, isIncomplete };
  return { report, story, joining, isRecorded: native?.isRecorded ?? false, nodes: checked.nodes };
}

/** Fetches the text of the lines that a report quotes. */
function* readExcerpts(
  lines: ReadonlySet<number>,
  placeOf: CombinedFiles["placeOf"],
): Generator<FilePass, ReadonlyMap<number, string>> {
  const excerpts = new Map<number, string>();
  const places = [...lines].filter((number) => number > 0).map((number) => ({ number, ...placeOf(number) }));
  for (const [file, own] of groupBy(places, ({ file }) => file)) {
    const wanted = new Map(groupBy(own, ({ line }) => line));
    let line = 0;
    yield {
      file,
      decoding: LENIENT,
      take: (text) => {
        for (const { number } of wanted.get(++line) ?? []) excerpts.set(number, text);
        wanted.delete(line);
        return wanted.size > 0;
      },
    };
  }
  return excerpts;
}

function describeIndexBase({ isCommitAmbiguous, prev }: IndexBase): readonly string[] {
  return [
    ...prev === 0 ? [] : ["This log counts entries from 0. The report counts from 1, so its indexes are one higher."],
    ...isCommitAmbiguous
      ? [
        "The commit index may be an index or a number of entries, so the lower reading was checked. " +
        "Print the line `raftfold: commit=index` or `raftfold: commit=count` to settle it.",
      ]
      : [],
  ];
}

function describeUnreadable({ describeLine, events, format, isMerged }: ParsedLog): readonly string[] {
  const lines = events.filter(isUnreadable).map(({ line }) => line);
  if (lines.length === 0) return [];
  const listed = [...lines.slice(0, MAX_LINES_LISTED)].map((line) => isMerged ? describeLine(line) : line).join(", ");
  const where = `${lines.length === 1 ? "line" : "lines"} ${listed}${lines.length > MAX_LINES_LISTED ? ", …" : ""}`;
  return [
    `${many(lines.length, "message")} could be read only in part (${where}), so no hint argues from a missing one.` +
    (FORMATS[format].hasWholeCalls ? ` ${LINE_TO_ADD}.` : ""),
  ];
}

function selectTests(tests: readonly LoggedTest[], wanted: string | undefined): readonly LoggedTest[] {
  if (wanted === undefined) return tests;
  const selected = tests.filter(({ name }) => name === wanted || name.startsWith(`${wanted}/`));
  if (selected.length > 0) return selected;
  throw new BadInput(`--run: the log has no test named ${wanted}. replay --json lists the names.`);
}

function shifted(event: LogEvent, offset: number): LogEvent {
  const shift = <A extends { readonly line: number }>(one: A): A => ({ ...one, line: one.line + offset });
  const { happened } = event;
  if ("violation" in happened) {
    const violation = { ...shift(happened.violation), evidence: happened.violation.evidence.map(shift) };
    return { ...shift(event), happened: { violation } };
  }
  if (!("step" in happened)) return shift(event);
  const { after, afterLine, before, line, message, node, sent } = happened.step;
  const step = { node, line, before, message, sent: sent.map(shift), after, afterLine: afterLine + offset };
  return { ...shift(event), happened: { step: shift(step) } };
}

/** How to replay a log in this library's format, and remarks on what its author may have forgotten. */
function describeNative(
  reader: LogReader,
  events: Events,
  isJoined: boolean,
): Pick<ParsedLog, "native"> & Pick<LogReport, "notes"> {
  if (reader.lacksHeader) {
    const note = 'The log has no header such as {"nodes":[1,2,3]}, so its nodes and their states are inferred. ' +
      "Add one to see the reducer's replies to each line.";
    return { native: null, notes: [note] };
  }
  const notes: string[] = [];
  const has = (...types: readonly string[]): boolean =>
    events.some(({ happened }) => "message" in happened && types.includes(happened.message.type));
  const disk = reader.disk ?? (has("Persisted") ? "logged" : "instant");
  const vote = has("Campaign", "Tick")
    ? undefined
    : events.map(peerMessageOf).find((message) => message?.type === "RequestVoteResponse");
  if (vote !== undefined) {
    notes.push(
      `No line starts an election, so the reducer elects no leader. Add {"node":${vote.to},"type":"Campaign"} before the votes for node ${vote.to}.`,
    );
  }
  if (disk === "logged" && reader.disk === null) {
    notes.push(
      'The log has Persisted messages, so it must also list each node\'s own votes and acknowledgements. Put "disk":"instant" in the header to have them added.',
    );
  }
  const { isRecorded, isStartAssumed } = reader;
  return { native: { disk, isRecorded, isStartAssumed, isJoined }, notes };
}

function describeIgnored({ halfLines, ignoredFields }: LogReader, describeLine: (line: number) => string): string[] {
  const notes = [...ignoredFields].map(([name, line]) =>
    `The unknown field ${previewJson(name)} is ignored, first on ${describeLine(line)}.`
  );
  if (halfLines.length === 0) return notes;
  const where = halfLines.slice(0, MAX_LINES_LISTED).map(describeLine).join(", ");
  const more = halfLines.length > MAX_LINES_LISTED ? ", …" : "";
  return [
    ...notes,
    `Ignored ${
      many(halfLines.length, "unfinished line")
    } (${where}${more}): a process was killed, or the file is truncated.`,
  ];
}
