// Checks the parsed files of one run together, and builds their report with the lines that it quotes.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../runtime/group_by.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import type { TextLinesOptions } from "../../runtime/input/text_lines.ts";
import { many } from "../common/describe.ts";
import { previewJson } from "../../json/struct.ts";
import { lastUpTo } from "../common/binary_search.ts";
import { LazyList } from "../common/lazy_list.ts";
import type { ReplayHooks } from "./check_group.ts";
import { withCauses } from "./causes.ts";
import { checkEvents, type LogLines, type LogStory, type ParsedLog } from "./check_log.ts";
import { noMessagesError, type Pass } from "./choose_reader.ts";
import type { IndexBase } from "./foreign/index_base.ts";
import { type ResolvedRpcs, resolveRpcs } from "./foreign/resolve_rpcs.ts";
import { FORMATS, LINE_TO_ADD } from "./formats.ts";
import type { JoinedFiles, MergedFiles } from "./join/join_logs.ts";
import type { LoggedTest, TestReader } from "./test_output.ts";
import {
  type EventReader,
  type Events,
  isUnreadable,
  type LogEvent,
  MAX_LINE_CHARS,
  type NodeNames,
  peerMessageOf,
} from "./log_event.ts";
import { LogReader } from "./native/log_reader.ts";
import type { Node } from "./native/node.ts";
import { citedLines, collectFindings, type Findings } from "./findings.ts";
import { type LogReport, reportOf } from "./report.ts";
import { type FilledSection, fillSections } from "./sections.ts";

/** A pass over the file with this index. */
export interface FilePass {
  readonly file: number;
  readonly decoding: TextLinesOptions;
  readonly take: Pass["take"];
}

export const LENIENT: TextLinesOptions = { fatal: false, longest: MAX_LINE_CHARS };

export interface ParsedFile {
  readonly name: string;
  readonly index: number;
  readonly reader: EventReader;
  readonly output: TestReader;
  /** Emptied once the sections are filled, which frees the RPCs that were replaced by messages. */
  events: Events;
  readonly lines: number;
}

/** Files that get one report. */
export interface FileSet extends Partial<Omit<JoinedFiles, "files">> {
  readonly files: readonly ParsedFile[];
}

/** Called once for each log, before it is checked. */
export type HooksFor = (lines: LogLines) => ReplayHooks;

export interface ReplayedLog {
  readonly findings: Findings;
  readonly report: LogReport;
  readonly story: LogStory;
  /** Whether the log is a native one that a program wrote. */
  readonly isRecorded: boolean;
  /** Whether applied commands were ignored, because their index seems to come before their node. */
  readonly hasSwappedStatements: boolean;
  /** The reducer's states after the last line. */
  readonly nodes: ReadonlyMap<NodeId, Node>;
}

const MAX_LINES_LISTED = 5;

const TERMS_FROM_ZERO = "This log counts terms from 0. The report counts from 1, so its terms are one higher.";
const INDEXES_FROM_ZERO = "This log counts entries from 0. The report counts from 1, so its indexes are one higher.";

const CREATED_AGAIN = "Most nodes begin anew in these files, so the cluster was created again. " +
  "Each run is checked separately. If the nodes were only restarted, their host has lost what they stored.";

/** The events of the files that get one report, and where their lines are. */
interface CombinedFiles extends Omit<ResolvedRpcs, "runs"> {
  readonly sections: readonly FilledSection[];
  /** The index of the file, and the line within it. */
  readonly placeOf: MergedFiles["placeOf"];
}

/** Numbers the lines of the files one after the other, and merges their events. */
function combineFiles(files: readonly ParsedFile[], offsets: readonly number[]): CombinedFiles {
  const [{ events, index, reader }] = files;
  // A native log has neither tests nor RPCs.
  if (reader instanceof LogReader) {
    return combineRuns({ runs: [{ events, missing: [] }], placeOf: (line) => ({ file: index, line }) });
  }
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
    ...missing.length > 0 && { gap: { kind: "noLogOf", nodes: missing } },
  }));
  return { ...resolveRpcs([]), sections, placeOf };
}

export function* replayFiles(
  { files, isIncomplete = false, merged = null }: FileSet,
  names: NodeNames,
  hooksFor: HooksFor,
  fileNotes: readonly string[],
  countsTermsFromZero: boolean,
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
  const describePlace = (file: string, line: number, word = "line"): string =>
    hasSeveral ? `${file}:${line}` : `${word} ${line}`;
  const describeLine = (line: number, word?: string): string =>
    describePlace(locate(line).file, locate(line).line, word);
  const lines = { locate, describeLine, isJoined: merged !== null };
  const hooks = hooksFor(lines);
  for (const file of files) file.events = LazyList.of([]);
  const events = LazyList.concat(sections.map(({ events }) => events));
  const { format } = reader;
  const { native, notes } = reader instanceof LogReader
    ? describeNative(files.flatMap(({ reader }) => reader instanceof LogReader ? reader : []), events, merged !== null)
    : { native: null, notes: reader.notes ?? [] };
  const gaps = (withMessages.length > 0 ? withMessages : files).flatMap(({ reader }) =>
    FORMATS[reader.format].gap ?? reader.gap ?? []
  );
  const log: ParsedLog = {
    name: files.map(({ name }) => name).join(", "),
    format,
    gap: gaps.at(0) ?? (gap === null ? null : { kind: gap }),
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
  const joining = { files: files.map(({ name }) => name), isJoined: hasSeveral && merged !== null, isIncomplete };
  const story = { groups: checked.groups, names, joining, ...lines };
  const readingNotes = files.flatMap(({ name, output, reader }) => {
    const describe = (line: number): string => describePlace(name, line);
    return [
      ...reader instanceof LogReader ? describeIgnored(reader, describe) : [],
      ...output.statements.notes(describe),
    ];
  });
  const termNotes = countsTermsFromZero ? [TERMS_FROM_ZERO] : [];
  const collected = collectFindings(log, checked, story, {
    messages: files.reduce((sum, { output, reader }) => sum + reader.messages - output.sends, -ignored.messages),
    skippedLines: files.reduce((sum, { reader }) => sum + reader.skippedLines, ignored.lines),
    numbering: [...termNotes, ...base.prev === 0 ? [] : [INDEXES_FROM_ZERO]],
    notes: [
      ...fileNotes,
      ...termNotes,
      ...(merged?.runs.length ?? 0) > 1 ? [CREATED_AGAIN] : [],
      ...notes,
      ...readingNotes,
      ...describeIndexBase(base),
      ...native === null ? describeUnreadable(log) : [],
    ],
  });
  const findings = hooks.defersCauses ? collected : withCauses(collected);
  const excerpts = yield* readExcerpts(citedLines(findings), placeOf);
  const report = reportOf(findings, (line) => excerpts.get(line));
  const hasSwappedStatements = files.some(({ output }) => output.statements.isSwapped);
  return {
    findings,
    report,
    story,
    hasSwappedStatements,
    isRecorded: native?.isRecorded ?? false,
    nodes: checked.nodes,
  };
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
    ...prev === 0 ? [] : [INDEXES_FROM_ZERO],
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
  readers: readonly LogReader[],
  events: Events,
  isJoined: boolean,
): Pick<ParsedLog, "native"> & Pick<LogReport, "notes"> {
  const [reader] = readers;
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
  const hasStatements = readers.some(({ hasStatements }) => hasStatements);
  const nodes = readers.flatMap(({ nodes }) => [...nodes]);
  return { native: { disk, isRecorded, isStartAssumed, isJoined, hasStatements, nodes }, notes };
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
