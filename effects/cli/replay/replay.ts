// The `replay` command: replays and checks recordings or message logs.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { inWords, many } from "../../replay/common/describe.ts";
import { linesOfSentences } from "../../replay/common/sentence.ts";
import {
  describeWrongStep,
  DetailedReplay,
  withExpected,
  withGuess,
  type WrongStep,
  wrongStepToJson,
} from "../../replay/edit/wrong_step.ts";
import type { StepFunction } from "../../replay/etcd/tracked_node.ts";
import { describeNode } from "../../replay/explain/step.ts";
import {
  type EventSample,
  LogSummary,
  MAX_FOLDED_LINES,
  type NotableEvent,
} from "../../replay/message_log/report/log_summary.ts";
import type { Joining } from "../../replay/message_log/check/check_log.ts";
import { MAX_PAYLOAD_BYTES } from "../../replay/message_log/read_log.ts";
import type { HooksFor } from "../../replay/message_log/replay_files.ts";
import {
  describeJoining,
  describeReport,
  describeSkippedRules,
  type LogReport,
} from "../../replay/message_log/report/report.ts";
import { findAll } from "../../replay/open/find_recordings.ts";
import { type OpenRecording, openRecordings } from "../../replay/open/open_recordings.ts";
import type { FoundRecording, SkippedFile } from "../../replay/open/read_recordings.ts";
import { describePlace } from "../../replay/recording/record.ts";
import type { CutEnd, Difference } from "../../replay/recording/replayed.ts";
import type { Reducer } from "../../replay/recording/run.ts";
import { addSummary, emptySummary, type RunSummary, summaryToJson } from "../../replay/recording/summary.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { escapeControls } from "../../runtime/logging/writers.ts";
import { attempt, orThrow, type Problem } from "../../runtime/problem.ts";
import { listInWords, nodesInWords } from "../../runtime/words.ts";
import type { ExitCode } from "../exit_code.ts";
import { type Output, type Progress, withProgress } from "../terminal/output.ts";
import { checkConformance, type ConformanceResult } from "./check_conformance.ts";
import { checkLogFiles } from "./check_log_files.ts";
import { remainingBytes } from "./input.ts";
import { loadReducer } from "./load_module.ts";
import type { ReplayOptions } from "./options.ts";
import { shippedRecordings } from "./recordings.ts";
import { conclude, type Conclusion, type Outcome } from "./verdict.ts";

const MAX_LISTED_NODES = 12;

/** The options, with the files that were found and those that are left out. */
type FoundInput = Omit<ReplayOptions, "strict"> & {
  readonly strict?: boolean;
  readonly skipped?: readonly SkippedFile[];
};

/** The replay function for one input format. */
type ReplayFiles = (options: FoundInput, output: Output, step?: Reducer) => TaskEither<Problem, ExitCode>;

const REPLAY_BY_FORMAT: { readonly [F in FoundRecording["format"]]: ReplayFiles } = {
  segments: replayNodes,
  lines: replayNodes,
  etcd: replayEtcd,
  log: replayLogs,
};

/**
 * Runs `replay`, by default on the repository's recordings. Exits with 1 for a divergence, a safety violation or an
 * unfinished run, with `--strict` also for an incomplete check or a host's mistake, and with 2 if the input is unreadable.
 */
export function replay(options: ReplayOptions, output: Output): TaskEither<Problem, ExitCode> {
  return pipe(
    TE.Do,
    TE.bindW("paths", () => options.files.length > 0 ? TE.right(options.files) : attempt(shippedRecordings)),
    TE.bindW("found", ({ paths }) => findAll(paths)),
    TE.bindW("replayFiles", ({ found }) => TE.fromEither(selectReplay(found))),
    TE.bindW("step", () => options.with === undefined ? TE.right(undefined) : loadReducer(options.with)),
    TE.flatMap(({ found, replayFiles, step }) => {
      const [files, skipped] = [found.flatMap(({ files }) => files), found.flatMap(({ skipped = [] }) => skipped)];
      for (const { file, reason } of skipped.filter(({ mayHoldMessages }) => mayHoldMessages)) {
        output.err(escapeControls(`warning: ${file} was not checked: ${reason}.`));
      }
      return replayFiles({ ...options, files, skipped }, output, step);
    }),
  );
}

function selectReplay(found: readonly FoundRecording[]): Either<Problem, ReplayFiles> {
  const [first, ...others] = new Set(found.map(({ format }) => REPLAY_BY_FORMAT[format]));
  if (others.length === 0) return E.right(first);
  return E.left(
    new BadInput(
      "Cannot replay node recordings, conformance recordings and message logs together: name files of one kind.",
    ),
  );
}

/** Replays node recordings. `step` defaults to the core's reducer. */
export function replayNodes(
  { files, json, skipped = [], strict = false, unfinished }: FoundInput,
  output: Output,
  step?: Reducer,
): TaskEither<Problem, ExitCode> {
  const say = (line: string): void => void (json || output.out(line));
  const began = performance.now();
  return pipe(
    openRecordings(files),
    TE.flatMap((recordings) =>
      withProgress(output, remainingBytes(recordings), (bar) => attempt(() => replayAll(recordings, step, bar, say)))
    ),
    TE.map(({ replayed, total }): ExitCode => {
      const seconds = (performance.now() - began) / 1000;
      const open = unfinished ? [] : unfinishedRuns(replayed);
      const end = conclude({ ...outcomeOfRecordings(replayed, open, total), skipped }, strict);
      if (json) {
        const result = replayResultToJson(replayed.map(withDetails), total, seconds);
        output.out(JSON.stringify({ ...result, violations: [], ...end.json }));
      }
      for (const line of describeSummary(total, seconds)) say(line);
      for (const cut of open) output.err(`error: ${describeUnfinished(cut)}`);
      end.lines.forEach(say);
      return end.code;
    }),
  );
}

const ONLY_STEPS_COMPARED = "Steps were compared with the recordings, and no safety rule was checked. " +
  "To check those, run export --to log and replay its output.";

function outcomeOfRecordings(
  replayed: readonly ReplayResult[],
  unfinished: readonly CutEnd[],
  total: RunSummary,
): Omit<Outcome, "skipped"> {
  const differences = replayed.reduce((sum, { differences }) => sum + differences.length, 0);
  return {
    failures: [
      ...differences > 0 ? [`the reducer differs in ${many(differences, "run")}`] : [],
      ...unfinished.length > 0 ? [`the end record is missing in ${many(unfinished.length, "run")}`] : [],
    ],
    omissions: replayed.flatMap(({ name, summary: { leftOut, unreachable } }) => [
      ...leftOut > 0 ? [`${name}: the recorder left out ${many(leftOut, "step")}.`] : [],
      ...unreachable > 0 ? [`${name}: no keyframe precedes ${many(unreachable, "step")}.`] : [],
    ]),
    hostHints: [],
    success: `Replayed ${many(total.steps, "step")} without a difference.`,
    scope: ONLY_STEPS_COMPARED,
  };
}

/** The result for one recording, with details of its diverging steps. */
interface DetailedReplayResult extends ReplayResult {
  readonly wrong: readonly WrongStep[];
}

async function replayAll(
  recordings: readonly OpenRecording[],
  step: Reducer | undefined,
  bar: Progress,
  say: (line: string) => void,
): Promise<{ readonly replayed: readonly DetailedReplayResult[]; readonly total: RunSummary }> {
  const total = emptySummary();
  const replayed: DetailedReplayResult[] = [];
  const count = { bytes: 0 };
  for (const { name, records } of recordings) {
    const replay = new DetailedReplay(step);
    for await (const some of records(count)) {
      for (const placed of some) replay.take(placed);
      await bar.update(count.bytes, total.steps + replay.summary.steps);
    }
    const { cuts, summary } = replay;
    addSummary(total, summary);
    const wrong: WrongStep[] = [];
    for (const one of replay.wrong) {
      wrong.push(withGuess(step === undefined ? one : await withExpected(one, records())));
    }
    const one = { name, summary, differences: wrong.map(({ difference }) => difference), cuts, wrong };
    replayed.push(one);
    bar.makeRoom();
    for (const line of formatResult(one, recordings.length > 1)) say(line);
  }
  return { replayed, total };
}

/** Formats the result for a recording, with its own statistics if it is one of several. */
function formatResult(replayed: DetailedReplayResult, isOneOfSeveral: boolean): readonly string[] {
  return [
    ...describeReplayResult(replayed),
    ...isOneOfSeveral ? describeEvents(replayed.summary).map((line) => `  ${line}`) : [],
    ...replayed.wrong.flatMap((step) => [
      ...describeDifference(step.difference),
      ...describeWrongStep(step).map((line) => `    ${line}`),
    ]),
  ];
}

function withDetails({ cuts, name, summary, wrong }: DetailedReplayResult): ReplayResult {
  return { name, summary, cuts, differences: wrong.map(wrongStepToJson) };
}

// ---- Replay etcd ----
// `replay` for etcd conformance recordings: checks them like `conform`, and adds statistics.

function replayEtcd(
  { files, json, skipped = [], strict = false }: FoundInput,
  output: Output,
  step?: StepFunction,
): TaskEither<Problem, ExitCode> {
  const concludeWith = (result: ConformanceResult, hasPassed: boolean): Conclusion => {
    const end = conclude({
      failures: hasPassed ? [] : ["the reducer does not conform"],
      omissions: [],
      hostHints: [],
      skipped,
      success: "The reducer conforms.",
      scope: ONLY_STEPS_COMPARED,
    }, strict);
    return { ...end, lines: [...summary(result), ...end.lines] };
  };
  return checkConformance(files, { json, step, conclude: concludeWith }, output);
}

function summary({ total, seconds }: ConformanceResult): readonly string[] {
  const { transitions, ready, init } = total;
  const { runs, nodes, elected, committed, refused, snapshotsSent, snapshotsInstalled } = total.summary;
  const { campaigns, followings } = total.summary;
  const disagree = transitions.disagree + ready.disagree + init.disagree;
  const rate = Math.round(transitions.total / Math.max(seconds, 0.001));
  return formatTable([
    ["runs", `${formatNumber(runs)}, with ${formatNumber(nodes)} node starts`],
    ["steps", `${formatNumber(transitions.total)} in ${seconds.toFixed(1)} s: ${formatNumber(rate)} a second`],
    ["elections", `${formatNumber(elected)} won`],
    ...reasonRows("campaigns because of", campaigns),
    ...reasonRows("became follower because of", followings),
    ["commits", `${formatNumber(committed)} entries, counted on every node`],
    ["snapshots", `${formatNumber(snapshotsSent)} sent, ${formatNumber(snapshotsInstalled)} installed`],
    ["refused", `${formatNumber(refused)} inputs that no correct sender produces`],
    ["disagreements", formatNumber(disagree)],
  ]);
}

interface FoldedLog {
  readonly name: string;
  readonly story: LogSummary;
  /** Whether a program wrote the log. Its many lines are better read with `explain` or `view`. */
  readonly isRecorded: boolean;
  readonly report: LogReport;
  readonly joining: Joining;
  /** The final states of the nodes that received a message. */
  readonly nodes: readonly Node[];
  /** The nodes that received a message, as the log names them. */
  readonly receivers: string;
  /** The kinds of the hints that name a broken rule of the contract for hosts. */
  readonly hostHints: readonly string[];
  /** Whether its files have lost lines. */
  readonly hasLosses: boolean;
}

/** Exits with 1 for a violation or a refused message, and with 2 if a log is unreadable. */
function replayLogs(
  { files, json, skipped = [], strict = false }: FoundInput,
  output: Output,
  step?: Reducer,
): TaskEither<Problem, ExitCode> {
  const began = performance.now();
  return pipe(
    attempt(() => foldFiles(files, skipped, step, output)),
    TE.map((logs): ExitCode => {
      const seconds = (performance.now() - began) / 1000;
      const total = emptySummary();
      for (const { story } of logs) addSummary(total, story.summary);
      const violations = logs.flatMap(({ report }) => report.violations);
      const hints = logs.flatMap(({ report }) => report.hints);
      const end = conclude({ ...outcomeOfLogs(logs), skipped }, strict);
      if (json) {
        output.out(
          JSON.stringify({
            ...replayResultToJson([], total, seconds),
            recordings: logs.map(toJson),
            violations,
            hints,
            ...end.json,
          }),
        );
      } else {
        // The totals count the reducer's steps, which say nothing about another implementation.
        const totals = logs.some(({ report }) => report.isIllustration)
          ? []
          : describeSummary(total, seconds, logs.some(isBrief) ? reasonsInOneRow : reasonRows);
        const joining = describeJoining(logs.map(({ joining }) => joining));
        for (const line of [...joining, ...logs.flatMap(formatLog), ...totals, ...end.lines]) output.out(line);
      }
      return end.code;
    }),
  );
}

function outcomeOfLogs(logs: readonly FoldedLog[]): Omit<Outcome, "skipped"> {
  const rules = new Set(logs.flatMap(({ report }) => report.violations.map(({ rule }) => rule)));
  const objections = logs.reduce((sum, { story }) => sum + story.objections.count, 0);
  const messages = logs.reduce((sum, { report }) => sum + report.messages, 0);
  return {
    failures: [
      ...rules.size > 0 ? [`the run breaks ${listInWords([...rules])}`] : [],
      ...objections > 0 ? [`the reducer objects to ${many(objections, "input")}`] : [],
    ],
    // Lost lines are the usual reason why other files are checked apart.
    omissions: logs.toSorted((a, b) => Number(b.hasLosses) - Number(a.hasLosses)).flatMap(({ report }) =>
      report.incompleteBecause ?? []
    ),
    hostHints: logs.flatMap(({ hostHints }) => hostHints),
    success: `No safety rule is broken in ${many(messages, "message")}.`,
  };
}

async function foldFiles(
  files: readonly string[],
  skipped: readonly SkippedFile[],
  step: Reducer | undefined,
  output: Output,
): Promise<readonly FoldedLog[]> {
  // Another reducer may read the commands.
  const maxPayloadBytes = step === undefined ? MAX_PAYLOAD_BYTES : Infinity;
  const emptyFiles = skipped.filter(({ isEmpty }) => isEmpty).map(({ file }) => file);
  const folds: { readonly story: LogSummary; readonly active: Set<NodeId> }[] = [];
  const hooksFor: HooksFor = (lines) => {
    const { active, story } = folds[folds.push({ story: new LogSummary(lines), active: new Set() }) - 1];
    return {
      onEvent: (event, steps, isExact) => {
        story.begin(event);
        if (steps.length > 0) active.add(event.node);
        for (const step of steps) story.take(step, isExact);
      },
    };
  };
  const { logs } = orThrow(await checkLogFiles(files, output, { hooksFor, step, maxPayloadBytes, emptyFiles })());
  return logs.map(({ isRecorded, nodes: all, report, story: { groups, joining, losses, names } }, i) => {
    const nodes = [...all.values()].filter(({ id }) => folds[i].active.has(id));
    const ids = report.isIllustration
      ? new Set(
        groups.flatMap(({ events }) => [
          ...new Set(events.map(({ happened, node }) => "message" in happened ? node : 0)),
        ]).filter((id) => id !== 0),
      )
      : nodes.map(({ id }) => id);
    const sorted = [...ids].sort((a, b) => a - b);
    const receivers = sorted.length === 0
      ? ""
      : sorted.length > MAX_LISTED_NODES
      ? many(sorted.length, "node")
      : names.inText(nodesInWords(sorted));
    const hostHints = groups.flatMap(({ result }) => result.hostHints.map(({ kind }) => kind));
    const [{ story }, hasLosses] = [folds[i], losses.length > 0];
    return { name: report.file, hasLosses, isRecorded, joining, story, report, nodes, receivers, hostHints };
  });
}

/** A recorded run that has not failed lists its notes only up to this number, so that its report fits on a screen. */
const MAX_LISTED_NOTES = 12;

function isBrief({ isRecorded, report, story: { events, ignored } }: FoldedLog): boolean {
  return isRecorded && report.verdict !== "failed" && events.count + ignored.count > MAX_LISTED_NOTES;
}

function countNotes({ counts: { ignored: types, jumps, restarts }, ignored }: LogSummary): string {
  const byType = [...types].sort(([, a], [, b]) => b - a).map(([type, count]) => `${formatNumber(count)} ${type}`);
  const counts = [
    many(restarts, "restart"),
    ...jumps > 0 ? [`${many(jumps, "jump")} to another state`] : [],
    many(ignored.count, "ignored message") + (byType.length > 0 ? ` (${byType.join(", ")})` : ""),
  ];
  return `  ${listInWords(counts)}. explain and replay --json have the details.`;
}

function formatLog(log: FoldedLog): readonly string[] {
  const { isRecorded, name, nodes, receivers, report, story } = log;
  const warnings = describeSkippedRules(report).map((text) => `Partial check. ${text}`);
  const verdict = linesOfSentences(describeReport(report)).slice(warnings.length).map((line) => `  ${line}`);
  if (report.isIllustration) {
    return [...warnings, receivers === "" ? `${name}:` : `${name}: messages to ${receivers}`, ...verdict];
  }
  return [
    ...warnings,
    `${name}: ${many(story.summary.steps, "step")} of ${receivers}`,
    ...isBrief(log)
      ? [countNotes(story), ...describeSample(story.latestElection, name)]
      : [story.events, story.ignored].flatMap((one) => describeSample(one, name)),
    ...describeSample(story.objections, name),
    ...isRecorded ? [] : describeFold(story),
    ...nodes.map((node) => `  At the end node ${node.id} is ${describeNode(node)}.`),
    ...verdict,
  ];
}

function describeFold({ fold }: LogSummary): readonly string[] {
  return [
    fold.length < MAX_FOLDED_LINES ? "  Line by line:" : `  The first ${MAX_FOLDED_LINES} inputs:`,
    ...fold.flatMap(({ changes, input, line, node, sent: [first = "nothing", ...others] }) => [
      `    line ${line}: node ${node} gets ${input} and sends ${first}`,
      ...others.map((other) => `      and ${other}`),
      ...changes.length > 0 ? [`      ${changes.join(", ")}`] : [],
    ]),
  ];
}

function describeSample({ count, first, last }: EventSample, name: string): readonly string[] {
  const formatEvent = ({ file = name, line, node, text }: NotableEvent): string =>
    `  ${file === name ? "line " : `${file}:`}${line}: node ${node} ${text}`;
  const between = count - first.length - last.length;
  return [
    ...first.map(formatEvent),
    ...between > 0 ? [`  … and ${formatNumber(between)} more`] : [],
    ...last.map(formatEvent),
  ];
}

function toJson({ joining, name, nodes, report, story }: FoldedLog): object {
  const { file: _file, violations: _violations, hints: _hints, ...details } = report;
  return {
    name,
    ...joining.isJoined && { joined: joining.files },
    ...details,
    summary: summaryToJson(story.summary),
    nodes: nodes.map(({ commit, id, log: { last }, role, term }) => ({ id, role, term, commit, last })),
    fold: story.fold,
    events: story.events,
    ignored: story.ignored,
    objections: story.objections,
  };
}

interface ReplayResult {
  readonly name: string;
  readonly summary: RunSummary;
  /** The first difference of each run that has one. */
  readonly differences: readonly Difference[];
  /** The runs that lack an end record. */
  readonly cuts: readonly CutEnd[];
}

/** A summary line, followed by notes about gaps and unfinished runs. */
function describeReplayResult({ cuts, name, summary, differences }: ReplayResult): readonly string[] {
  const { nodes, runs, steps } = summary;
  const verdict = differences.length === 0 ? "as recorded" : "not as recorded";
  return [
    `${name}: node ${[...nodes].join(", ")}, ${many(runs, "run")}, ${many(steps, "step")}, ${verdict}`,
    ...describeGaps(summary, cuts),
  ];
}

/** The table of statistics. */
function describeSummary(summary: RunSummary, seconds: number, rowsOf = reasonRows): readonly string[] {
  const { firstTerm, lastTerm, campaigns, followings, faults } = summary;
  const rate = Math.round(summary.steps / Math.max(seconds, 0.001));
  return formatTable([
    ["runs", `${formatNumber(summary.runs)}, of ${many(summary.nodes.size, "node")}`],
    ["steps", `${formatNumber(summary.steps)} in ${seconds.toFixed(1)} s: ${formatNumber(rate)} a second`],
    ["terms", Number.isFinite(firstTerm) ? `${formatNumber(firstTerm)} to ${formatNumber(lastTerm)}` : "none"],
    ["elections", `${formatNumber(summary.elected)} won`],
    ...rowsOf("campaigns because of", campaigns),
    ...rowsOf("became follower because of", followings),
    ["commits", `${many(summary.committed, "entry", "entries")}, counted on every node`],
    ["configurations", `${many(summary.configurations, "change")} applied, counted on every node`],
    [
      "snapshots",
      `${formatNumber(summary.snapshotsMade)} made, ${formatNumber(summary.snapshotsSent)} sent, ` +
      `${formatNumber(summary.snapshotsInstalled)} installed`,
    ],
    ["rejected", many(summary.rejected, "request")],
    ["refused", `${many(summary.refused, "input")} that no correct sender produces`],
    ...reasonRows("faults", faults),
  ]);
}

function replayResultToJson(replayed: readonly ReplayResult[], total: RunSummary, seconds: number): object {
  return {
    recordings: replayed.map(({ cuts, name, summary, differences }) => {
      return { name, summary: summaryToJson(summary), differences, cuts };
    }),
    total: summaryToJson(total),
    differences: replayed.reduce((sum, { differences }) => sum + differences.length, 0),
    unfinished: unfinishedRuns(replayed).length,
    seconds,
  };
}

/** The unfinished runs whose files may be truncated. */
function unfinishedRuns(replayed: readonly ReplayResult[]): readonly CutEnd[] {
  return replayed.flatMap(({ cuts }) => cuts.filter(({ whole }) => !whole));
}

/** The error message for an unfinished run. */
function describeUnfinished(cut: CutEnd): string {
  return `${
    describeUnfinishedEnd(cut)
  }. It has no end record: the node crashed or is still running, or the file is truncated. ` +
    "Accept it with --unfinished, or copy the file again.";
}

/** Only the latest unfinished runs are listed. */
const MAX_LISTED = 5;

function describeGaps({ cut, gaps, leftOut, unreachable }: RunSummary, cuts: readonly CutEnd[]): readonly string[] {
  const lines: string[] = [];
  const unknown = cuts.filter(({ whole }) => !whole);
  const crashed = cut - unknown.length;
  if (crashed > 0) {
    lines.push(
      `  ${many(crashed, "run")} without an end record: the node crashed and restarted; nothing is missing`,
    );
  }
  if (unknown.length > 0) {
    const why = "the node crashed or is still running, or a file is truncated";
    lines.push(`  ${many(unknown.length, "run")} without an end record: ${why}`);
  }
  if (unknown.length > MAX_LISTED) {
    lines.push(`    ${many(unknown.length - MAX_LISTED, "earlier run")}; --json lists all of them`);
  }
  lines.push(...unknown.slice(-MAX_LISTED).map((cut) => `    ${describeUnfinishedEnd(cut)}`));
  if (gaps > 0) lines.push(`  the recorder left out ${many(leftOut, "step")} in ${many(gaps, "place")}`);
  if (unreachable > 0) {
    lines.push(`  ${many(unreachable, "step")} precede the first complete keyframe and cannot be replayed`);
  }
  return lines;
}

function describeUnfinishedEnd({ bytes, place, run, steps }: CutEnd): string {
  const what = run === 0 ? "the run that starts here is empty" : `run ${run} stops here, after step ${steps}`;
  const torn = bytes === 0 ? "" : `; ${many(bytes, "byte")} of a torn record follow`;
  return `${describePlace(place)}: ${what}${torn}`;
}

/** Describes a divergence and its file position. */
function describeDifference({ run, node, step, message, details, place }: Difference): readonly string[] {
  const what = message === null ? "" : ` (${message})`;
  return [`  run ${run} of node ${node}, step ${step}${what}: ${details}`, `    ${describePlace(place)}`];
}

/** The statistics of one recording, in at most two lines. */
function describeEvents(summary: RunSummary): readonly string[] {
  const { firstTerm, lastTerm, elected, committed, snapshotsMade, snapshotsSent, snapshotsInstalled } = summary;
  const terms = Number.isFinite(firstTerm) ? `terms ${firstTerm} to ${lastTerm}` : "no term";
  const parts = [terms, `${many(elected, "election")} won`, `${many(committed, "entry", "entries")} committed`];
  if (snapshotsMade + snapshotsSent + snapshotsInstalled > 0) {
    parts.push(`snapshots: ${snapshotsMade} made, ${snapshotsSent} sent, ${snapshotsInstalled} installed`);
  }
  const reasons = [
    ...formatCounts("campaigned because of", summary.campaigns),
    ...formatCounts("became follower because of", summary.followings),
    ...formatCounts("faults:", summary.faults),
  ];
  return [parts.join(", "), ...(reasons.length > 0 ? [reasons.join("; ")] : [])];
}

function formatCounts(title: string, counts: ReadonlyMap<string, number>): readonly string[] {
  if (counts.size === 0) return [];
  const sorted = [...counts].sort(([, a], [, b]) => b - a);
  return [`${title} ${sorted.map(([reason, count]) => `${inWords(reason)} (${count})`).join(", ")}`];
}

/** A label and its value. An empty label continues the previous row. */
type Row = readonly [name: string, text: string];

/** Formats the rows, preceded by a blank line. */
function formatTable(rows: readonly Row[]): readonly string[] {
  const width = Math.max(...rows.map(([name]) => name.length));
  return ["", ...rows.map(([name, text]) => `${name.padEnd(width)}  ${text}`)];
}

/** One row per reason, most frequent first. */
function reasonRows(title: string, counts: ReadonlyMap<string, number>): readonly Row[] {
  const sorted = [...counts].sort(([, a], [, b]) => b - a);
  return sorted.map(([reason, count], i) => [i === 0 ? title : "", `${inWords(reason)}: ${formatNumber(count)}`]);
}

function reasonsInOneRow(title: string, counts: ReadonlyMap<string, number>): readonly Row[] {
  return counts.size === 0 ? [] : [[title, reasonRows(title, counts).map(([, text]) => text).join(", ")]];
}

/** Formats a number with thousands separators. */
function formatNumber(n: number): string {
  return n.toLocaleString("en");
}
