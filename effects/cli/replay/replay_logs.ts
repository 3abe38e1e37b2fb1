// `replay` for message logs: checks the safety rules, and folds the reducer over the messages.
import type { NodeId } from "../../../core/entry.ts";
import { many } from "../../describe/describe.ts";
import { stoppedBy } from "../../recorder/mod.ts";
import {
  type CheckedGroup,
  describeJoining,
  type HooksFor,
  isOmission,
  LogSummary,
  MAX_PAYLOAD_BYTES,
  type ReplayedLog,
} from "../../logs/mod.ts";
import type { SkippedFile } from "../../debugger/open/mod.ts";
import { addSummary, emptySummary } from "../../describe/run_summary.ts";
import type { Reducer } from "../../recording/mod.ts";
import { listInWords, nodesInWords } from "../../base/words.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { checkLogFiles } from "./check_log_files.ts";
import { type FoldedLog, formatLog, hasFindings, isBrief, toJson } from "./describe_logs.ts";
import { replayResultToJson } from "./describe_recordings.ts";
import type { FoundInput } from "./options.ts";
import { describeEvents, reasonRows, reasonsInOneRow } from "./replay_statistics.ts";
import { conclude, type FailureReason, type Outcome } from "./verdict.ts";

const MAX_LISTED_NODES = 12;

/** The report of a shorter run already lists what the totals would count. */
const MIN_STEPS_FOR_TOTALS = 200;

/** Exits with 1 for a violation, a refused message, a broken contract or missing lines, and with 2 if a log is unreadable. */
export async function replayLogs(
  { files, json, skipped = [], ...tolerance }: FoundInput,
  output: Output,
  step?: Reducer,
): Promise<ExitCode> {
  const startedAt = performance.now();
  const logs = await foldFiles(files, skipped, step, output);
  const seconds = (performance.now() - startedAt) / 1000;
  const total = emptySummary();
  for (const { story } of logs) addSummary(total, story.summary);
  const violations = logs.flatMap(({ report }) => report.violations);
  const hints = logs.flatMap(({ report }) => report.hints);
  const conclusion = conclude({ ...outcomeOfLogs(logs), skipped }, tolerance);
  if (json) {
    output.out(
      JSON.stringify({
        ...replayResultToJson([], total, seconds),
        recordings: logs.map(toJson),
        violations,
        hints,
        ...conclusion.json,
      }),
    );
  } else {
    // The totals count the reducer's steps, which say nothing about another implementation.
    const totals = logs.some(({ report }) => report.isIllustration) || total.steps < MIN_STEPS_FOR_TOTALS
      ? []
      : describeEvents(total, logs.some(isBrief) ? reasonsInOneRow : reasonRows);
    const joining = describeJoining(logs.map(({ joining }) => joining));
    const failingFirst = logs.toSorted((a, b) => Number(hasFindings(b)) - Number(hasFindings(a)));
    for (const line of [...joining, ...failingFirst.flatMap(formatLog), ...totals, ...conclusion.lines]) {
      output.out(line);
    }
  }
  return conclusion.code;
}

function outcomeOfLogs(logs: readonly FoldedLog[]): Omit<Outcome, "skipped"> {
  const rules = new Set(logs.flatMap(({ report }) => report.violations.map(({ rule }) => rule)));
  const objections = logs.reduce((sum, { story }) => sum + story.objections.count, 0);
  const messages = logs.reduce((sum, { report }) => sum + report.messages, 0);
  const broken = new Set(logs.flatMap(({ hostHints }) => hostHints));
  const failures: FailureReason[] = [];
  if (rules.size > 0) failures.push({ cause: "violation", clause: `the run breaks ${listInWords([...rules])}` });
  if (objections > 0) {
    failures.push({ cause: "refused-input", clause: `the reducer objects to ${many(objections, "input")}` });
  }
  if (broken.size > 0) {
    failures.push({ cause: "broken-contract", clause: `the host breaks its contract (${[...broken].join(", ")})` });
  }
  return {
    failures,
    // Lost lines are the usual reason why other files are checked apart.
    omissions: logs.toSorted((a, b) => Number(b.hasLosses) - Number(a.hasLosses)).flatMap(({ report }) =>
      report.incompleteBecause ?? []
    ),
    omissionKinds: logs.flatMap(({ report }) => report.causes.filter(isOmission)),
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
  const folds: Fold[] = [];
  const hooksFor: HooksFor = (lines) => {
    const story = new LogSummary(lines);
    const active = new Set<NodeId>();
    folds.push({ story, active });
    return {
      onRun: () => story.beginRun(),
      onEvent: (event, steps, isExact) => {
        story.begin(event);
        if (steps.length > 0) active.add(event.node);
        for (const step of steps) story.take(step, isExact);
      },
    };
  };
  const { logs } = await checkLogFiles(files, output, { hooksFor, step, maxPayloadBytes, emptyFiles });
  return logs.map((log, i) => toFoldedLog(log, folds[i]));
}

/** What the hooks collect while the reducer runs over one log. */
interface Fold {
  readonly story: LogSummary;
  /** The nodes that took a step. */
  readonly active: Set<NodeId>;
}

function toFoldedLog(log: ReplayedLog, { story, active }: Fold): FoldedLog {
  const { isRecorded, report } = log;
  const { disruptions, groups, joining, losses, names } = log.story;
  const nodes = [...log.nodes.values()].filter(({ id }) => disruptions !== undefined || active.has(id));
  const receiverIds = report.isIllustration ? receiversIn(groups) : nodes.map(({ id }) => id);
  return {
    name: report.file,
    story,
    isRecorded,
    report,
    joining,
    nodes,
    stopped: disruptions === undefined ? null : stoppedBy(disruptions),
    receivers: names.inText(describeNodes(receiverIds)),
    hostHints: groups.flatMap(({ result }) => result.hostHints.map(({ kind }) => kind)),
    hasLosses: losses.length > 0,
  };
}

function receiversIn(groups: readonly CheckedGroup[]): readonly NodeId[] {
  const receivers = new Set<NodeId>();
  for (const { events } of groups) {
    for (const { happened, node } of events) if (happened.kind === "message" && node !== 0) receivers.add(node);
  }
  return [...receivers];
}

function describeNodes(ids: readonly NodeId[]): string {
  if (ids.length === 0) return "";
  return ids.length > MAX_LISTED_NODES ? many(ids.length, "node") : nodesInWords(ids.toSorted((a, b) => a - b));
}
