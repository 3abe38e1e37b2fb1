// Checks the parsed files of one run together, and builds their report with the lines that it quotes.
import type { NodeId } from "../../../core/entry.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { LazyList } from "../common/lazy_list.ts";
import type { ReplayHooks } from "./check/group_options.ts";
import { withCauses } from "./report/causes.ts";
import { checkEvents } from "./check/check_log.ts";
import type { LogLines, LogStory, ParsedLog } from "./check/checked_log.ts";
import { noMessagesError } from "./classify/choose_reader.ts";
import type { IndexBase } from "./formats/foreign/index_base.ts";
import { FORMATS } from "./events/format_traits.ts";
import type { LoggedTest } from "./formats/test_output/test_reader.ts";
import { type Events, type NodeNames, peerMessageOf } from "./events/log_event.ts";
import { LogReader } from "./formats/native/log_reader.ts";
import type { Node } from "./formats/native/node.ts";
import { citedLines, collectFindings, type Findings } from "./report/findings.ts";
import type { Note } from "./events/notes.ts";
import { type LogReport, reportOf } from "./report/report.ts";
import { describeJointRestart, describeMarkedRuns } from "./report/test_notes.ts";
import { describeWrittenOrder } from "./report/written_order.ts";
import { describeLookalikes, describeLosses, describeReading } from "./report/reading_notes.ts";
import type { Passes, SavedLog } from "./lines/saved_log.ts";
import { combineFiles, combineRuns, type FileSet } from "./join/combine_files.ts";
import { readExcerpts } from "./report/excerpts.ts";

/** Called once for each log, before it is checked. */
export type HooksFor = (lines: LogLines) => ReplayHooks;

export interface ReplayedLog {
  readonly findings: Findings;
  readonly report: LogReport;
  readonly story: LogStory;
  /** The logs whose lines were checked. */
  readonly saved: readonly SavedLog[];
  /** Whether the log is a native one that a program wrote. */
  readonly isRecorded: boolean;
  /** Whether applied commands were ignored, because their index seems to come before their node. */
  readonly hasSwappedStatements: boolean;
  /** The reducer's states after the last line. */
  readonly nodes: ReadonlyMap<NodeId, Node>;
}

interface ReplayOptions {
  readonly names: NodeNames;
  /** What the report must say about the choice of its files. */
  readonly remarks: readonly Note[];
  readonly countsTermsFromZero: boolean;
  /** Whether other files that may belong to the same run get reports of their own. */
  readonly isOneOfSeveral: boolean;
}

const TERMS_FROM_ZERO = "This log counts terms from 0. The report counts from 1, so its terms are one higher.";
const INDEXES_FROM_ZERO = "This log counts entries from 0. The report counts from 1, so its indexes are one higher.";

const CREATED_AGAIN = "Most nodes begin anew in these files, so the cluster was created again. " +
  "Each run is checked separately. If the nodes were only restarted, their host has lost what they stored.";

const MAY_BE_CREATED_AGAIN = "These files seem to have several runs, or the missing lines hide that they have one. " +
  "Each part is checked separately.";

export function* replayFiles(
  set: FileSet,
  hooksFor: HooksFor,
  { countsTermsFromZero, isOneOfSeveral, names, remarks }: ReplayOptions,
): Passes<ReplayedLog> {
  const { files, merged = null } = set;
  const isIncomplete = isOneOfSeveral && set.isIncomplete === true;
  const withMessages = files.filter(({ reader }) => reader.messages > 0);
  const { output, reader } = withMessages.at(0) ?? files[0];
  const hasSeveral = files.length > 1;
  let total = 0;
  const offsets = files.map(({ lines }) => (total += lines) - lines);
  const { base, gap, hasInexactTerms, ignored, placeOf, sections } = merged === null
    ? combineFiles(files, offsets)
    : combineRuns(merged);
  const logs = new Map(files.map(({ log }) => [log.index, log]));
  const logOf = (index: number): SavedLog => logs.get(index) ?? files[0].log;
  const fileNames = [...new Map([...logs.values()].flatMap(({ parts }) => parts).map(({ file, name }) => [file, name]))]
    .sort(([a], [b]) => a - b).map(([, name]) => name);
  const locate: LogStory["locate"] = (number) => {
    const { file, line } = placeOf(number);
    return logOf(file).locate(line);
  };
  const describePlace = ({ file, line }: ReturnType<typeof locate>, word = "line"): string =>
    fileNames.length > 1 ? `${file}:${line}` : `${word} ${line}`;
  const describeLine = (line: number, word?: string): string => describePlace(locate(line), word);
  const isRotated = fileNames.length > logs.size;
  const isNumbered = files.some(({ numbered }) => numbered !== undefined);
  const isExcerpts = merged === null && reader instanceof LogReader &&
    (hasSeveral || (isNumbered && reader.lacksHeader));
  const isRenumbered = merged !== null || isExcerpts || isRotated || isNumbered;
  const lines = { locate, describeLine, isJoined: merged !== null, isRenumbered };
  const hooks = hooksFor(lines);
  for (const file of files) file.events = LazyList.of([]);
  const events = LazyList.concat(sections.map(({ events }) => events));
  const { format } = reader;
  const { native, notes } = reader instanceof LogReader
    ? describeNative(files.flatMap(({ reader }) => reader instanceof LogReader ? reader : []), events, merged !== null)
    : { native: null, notes: [] };
  const gaps = (withMessages.length > 0 ? withMessages : files).flatMap(({ reader }) =>
    FORMATS[reader.format].gap ?? reader.gap ?? []
  );
  const log: ParsedLog = {
    name: fileNames.join(", "),
    format,
    gap: isExcerpts
      ? { kind: isNumbered ? "noStepAfterHeader" : "noHeader" }
      : gaps.at(0) ?? (gap === null ? null : { kind: gap }),
    exactTerms: !hasInexactTerms && !withMessages.some(({ reader }) => FORMATS[reader.format].hasInexactTerms),
    ...{ native, events, names, describeLine, sections },
    hasLostNumbers: files.some(({ numbered }) => numbered?.losses.length) || (isNumbered && isIncomplete),
    isReordered: hasSeveral || merged !== null,
    hasSkippedMatches: ignored.matches > 0,
    isInterleaved: files[0].isInterleaved,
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
  const joining = { files: fileNames, isJoined: fileNames.length > 1 && isRenumbered, isIncomplete };
  const losses = describeLosses(files, set.holes ?? []);
  const story = { groups: checked.groups, names, joining, losses, ...lines };
  const termNotes = countsTermsFromZero ? [TERMS_FROM_ZERO] : [];
  const uncheckedMessages = ignored.messages + (set.uncheckedMessages ?? 0);
  const runs = merged?.runs ?? [];
  const hasUnmarkedRuns = runs.length > new Set(runs.map(({ marked }) => marked)).size;
  const collected = collectFindings(log, checked, story, {
    messages: files.reduce((sum, { output, reader }) => sum + reader.messages - output.sends, -uncheckedMessages),
    skippedLines: files.reduce((sum, { reader }) => sum + reader.skippedLines, ignored.lines),
    numbering: [...termNotes, ...base.prev === 0 ? [] : [INDEXES_FROM_ZERO]],
    isApart: isIncomplete,
    remarks: [
      ...describeJointRestart(checked.groups, isNumbered, describeLine),
      ...remarks,
      ...describeMarkedRuns(runs, checked.groups),
      ...[
        ...termNotes,
        ...hasUnmarkedRuns ? [log.hasLostNumbers ? MAY_BE_CREATED_AGAIN : CREATED_AGAIN] : [],
        ...notes,
      ].map((text) => ({ text })),
      ...losses.map((text) => ({ text, isOmission: true, namesFile: true })),
      ...files[0].mayBeOneProcess ? describeWrittenOrder(log, checked, hooks) : [],
      ...describeReading(files, log, describePlace),
      ...native?.isRecorded && files.some(({ numbered }) => numbered === undefined)
        ? describeLookalikes(checked.groups.map(({ result }) => result))
        : [],
      ...describeIndexBase(base).map((text) => ({ text })),
    ],
  });
  const findings = hooks.defersCauses ? collected : withCauses(collected);
  const excerpts = yield* readExcerpts(citedLines(findings), placeOf, logOf);
  const report = reportOf(findings, (line) => excerpts.get(line));
  const hasSwappedStatements = files.some(({ output }) => output.statements.isSwapped);
  return {
    findings,
    report,
    story,
    saved: [...logs.values()],
    hasSwappedStatements,
    isRecorded: native?.isRecorded ?? false,
    nodes: checked.nodes,
  };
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

function selectTests(tests: readonly LoggedTest[], wanted: string | undefined): readonly LoggedTest[] {
  if (wanted === undefined) return tests;
  const selected = tests.filter(({ name }) => name === wanted || name.startsWith(`${wanted}/`));
  if (selected.length > 0) return selected;
  throw new BadInput(`--run: the log has no test named ${wanted}. replay --json lists the names.`);
}

/** How to replay a log in this library's format, and remarks on what its author may have forgotten. */
function describeNative(
  readers: readonly LogReader[],
  events: Events,
  isJoined: boolean,
): Pick<ParsedLog, "native"> & Pick<LogReport, "notes"> {
  const reader = readers.find(({ isRecorded, lacksHeader }) => isRecorded && !lacksHeader) ?? readers[0];
  if (reader.lacksHeader) {
    const note = 'The log has no header such as {"nodes":[1,2,3]}, so its nodes and their states are inferred. ' +
      "Add one to see the reducer's replies to each line.";
    return { native: null, notes: reader.skipsText ? [] : [note] };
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
