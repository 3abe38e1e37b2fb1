// The `replay` command: replays and checks recordings or message logs.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { many } from "../../replay/common/describe.ts";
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
} from "../../replay/message_log/log_summary.ts";
import { type LogSource, replayLogs as replayFiles } from "../../replay/message_log/read_log.ts";
import { describeReport, type LogReport } from "../../replay/message_log/report.ts";
import { findAll } from "../../replay/open/find_recordings.ts";
import { foreignLogsIn } from "../../replay/open/log_files.ts";
import { type OpenRecording, openRecordings } from "../../replay/open/open_recordings.ts";
import type { FoundRecording } from "../../replay/open/read_recordings.ts";
import type { Reducer } from "../../replay/recording/run.ts";
import { addSummary, emptySummary, type RunSummary, summaryToJson } from "../../replay/recording/summary.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { checkFile, readLines } from "../../runtime/input/reader.ts";
import { attempt, type Problem } from "../../runtime/problem.ts";
import { nodesInWords } from "../../runtime/words.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { type Progress, withProgress } from "../terminal/progress.ts";
import { checkConformance, type ConformanceResult } from "./check_conformance.ts";
import { remainingBytes } from "./input.ts";
import { loadReducer } from "./load_module.ts";
import type { ReplayOptions } from "./options.ts";
import { shippedRecordings } from "./recordings.ts";
import {
  describeDifference,
  describeEvents,
  describeReplayResult,
  describeSummary,
  describeUnfinished,
  type ReplayResult,
  replayResultToJson,
  unfinishedRuns,
} from "./replay_report.ts";
import { formatNumber, formatTable, reasonRows } from "./summary_table.ts";

const MAX_LISTED_NODES = 12;

/** The replay function for one input format. */
type ReplayFiles = (options: ReplayOptions, output: Output, step?: Reducer) => TaskEither<Problem, ExitCode>;

const REPLAY_BY_FORMAT: { readonly [F in FoundRecording["format"]]: ReplayFiles } = {
  segments: replayNodes,
  lines: replayNodes,
  etcd: replayEtcd,
  log: replayLogs,
};

/**
 * Runs `replay`, by default on the repository's recordings. Exits with 1 for a divergence, a safety violation or an
 * unfinished run, and with 2 if the input is unreadable.
 */
export function replay(options: ReplayOptions, output: Output): TaskEither<Problem, ExitCode> {
  return pipe(
    TE.Do,
    TE.bindW("paths", () => options.files.length > 0 ? TE.right(options.files) : attempt(shippedRecordings)),
    TE.bindW("found", ({ paths }) => findAll(paths)),
    TE.tap(({ found, paths }) => attempt(() => reportSkippedLogs(paths, found, output))),
    TE.bindW("replayFiles", ({ found }) => TE.fromEither(selectReplay(found))),
    TE.bindW("step", () => options.with === undefined ? TE.right(undefined) : loadReducer(options.with)),
    TE.flatMap(({ found, replayFiles, step }) =>
      replayFiles({ ...options, files: found.flatMap(({ files }) => files) }, output, step)
    ),
  );
}

/** Beside raftfold's own files, a directory's other logs are not read, because they belong to another run. */
async function reportSkippedLogs(
  paths: readonly string[],
  found: readonly FoundRecording[],
  output: Output,
): Promise<void> {
  const read = new Set(found.flatMap(({ files }) => files));
  for (const path of paths.filter((path) => !read.has(path))) {
    for (const log of await foreignLogsIn(path, 0)) {
      if (!read.has(log)) output.err(`warning: ${log} is in another format and was not checked. Replay it separately.`);
    }
  }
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
  { files, json, unfinished }: ReplayOptions,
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
      if (json) {
        output.out(
          JSON.stringify({ ...replayResultToJson(replayed.map(withDetails), total, seconds), violations: [] }),
        );
      }
      for (const line of describeSummary(total, seconds)) say(line);
      const open = unfinished ? [] : unfinishedRuns(replayed);
      for (const cut of open) output.err(`error: ${describeUnfinished(cut)}`);
      return open.length > 0 || replayed.some(({ differences }) => differences.length > 0) ? 1 : 0;
    }),
  );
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
  { files, json }: ReplayOptions,
  output: Output,
  step?: StepFunction,
): TaskEither<Problem, ExitCode> {
  return checkConformance(files, { json, step }, output, summary);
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

/** The result for one log. */
interface FoldedLog {
  readonly name: string;
  readonly story: LogSummary;
  /** Whether a program wrote the log. Its many lines are better read with `explain` or `view`. */
  readonly isRecorded: boolean;
  readonly report: LogReport;
  /** The final states of the nodes that received a message. */
  readonly nodes: readonly Node[];
  /** The nodes that received a message, as the log names them. */
  readonly receivers: string;
}

/** Exits with 1 for a violation or a refused message, and with 2 if a log is unreadable. */
function replayLogs(
  { files, json }: ReplayOptions,
  output: Output,
  step?: Reducer,
): TaskEither<Problem, ExitCode> {
  const began = performance.now();
  return pipe(
    attempt(async () => (await Promise.all(files.map(checkFile))).reduce((sum, size) => sum + size, 0)),
    TE.flatMap((bytes) => withProgress(output, bytes, (bar) => attempt(() => foldFiles(files, step, bar)))),
    TE.map((logs): ExitCode => {
      const seconds = (performance.now() - began) / 1000;
      const total = emptySummary();
      for (const { story } of logs) addSummary(total, story.summary);
      const violations = logs.flatMap(({ report }) => report.violations);
      const hints = logs.flatMap(({ report }) => report.hints);
      if (json) {
        output.out(
          JSON.stringify({
            ...replayResultToJson([], total, seconds),
            recordings: logs.map(toJson),
            violations,
            hints,
          }),
        );
      } else {
        // The totals count the reducer's steps, which say nothing about another implementation.
        const totals = logs.some(({ report }) => report.isIllustration) ? [] : describeSummary(total, seconds);
        for (const line of [...logs.flatMap(formatLog), ...totals]) output.out(line);
      }
      return violations.length > 0 || logs.some(({ story }) => story.objections.count > 0) ? 1 : 0;
    }),
  );
}

async function foldFiles(
  files: readonly string[],
  step: Reducer | undefined,
  bar: Progress,
): Promise<readonly FoldedLog[]> {
  const counts = files.map(() => ({ bytes: 0 }));
  const sources = files.map((name, i): LogSource => ({
    name,
    async *open(options) {
      const count = { bytes: 0 };
      for await (const lines of readLines(name, count, options)) {
        yield lines;
        // A file is read several times, but only its longest pass counts.
        counts[i].bytes = Math.max(counts[i].bytes, count.bytes);
        await bar.update(counts.reduce((sum, { bytes }) => sum + bytes, 0), 0);
      }
    },
  }));
  const folds: { readonly story: LogSummary; readonly active: Set<NodeId> }[] = [];
  const logs = await replayFiles(sources, () => {
    const { active, story } = folds[folds.push({ story: new LogSummary(), active: new Set() }) - 1];
    return {
      step,
      onEvent: (event, steps, isExact) => {
        story.begin(event);
        if (steps.length > 0) active.add(event.node);
        for (const step of steps) story.take(step, isExact);
      },
    };
  });
  return logs.map(({ isRecorded, nodes: all, report, story: { groups, names } }, i) => {
    const nodes = [...all.values()].filter(({ id }) => folds[i].active.has(id));
    const ids = report.isIllustration
      ? new Set(
        groups.flatMap(({ events }) => [
          ...new Set(events.flatMap(({ happened, node }) => "message" in happened ? [node] : [])),
        ]),
      )
      : nodes.map(({ id }) => id);
    const sorted = [...ids].sort((a, b) => a - b);
    const receivers = sorted.length === 0
      ? ""
      : sorted.length > MAX_LISTED_NODES
      ? many(sorted.length, "node")
      : names.inText(nodesInWords(sorted));
    return { name: report.file, isRecorded, story: folds[i].story, report, nodes, receivers };
  });
}

function formatLog({ isRecorded, name, nodes, receivers, report, story }: FoldedLog): readonly string[] {
  const verdict = linesOfSentences(describeReport(report)).map((line) => `  ${line}`);
  if (report.isIllustration) return [receivers === "" ? `${name}:` : `${name}: messages to ${receivers}`, ...verdict];
  return [
    `${name}: ${many(story.summary.steps, "step")} of ${receivers}`,
    ...describeSample(story.events),
    ...describeSample(story.ignored),
    ...describeSample(story.objections),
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

function describeSample({ count, first, last }: EventSample): readonly string[] {
  const formatEvent = ({ line, node, text }: NotableEvent): string => `  line ${line}: node ${node} ${text}`;
  const between = count - first.length - last.length;
  return [
    ...first.map(formatEvent),
    ...between > 0 ? [`  … and ${formatNumber(between)} more`] : [],
    ...last.map(formatEvent),
  ];
}

function toJson({ name, nodes, report, story }: FoldedLog): object {
  const { file: _file, violations: _violations, hints: _hints, ...details } = report;
  return {
    name,
    ...details,
    summary: summaryToJson(story.summary),
    nodes: nodes.map(({ commit, id, log: { last }, role, term }) => ({ id, role, term, commit, last })),
    fold: story.fold,
    events: story.events,
    ignored: story.ignored,
    objections: story.objections,
  };
}
