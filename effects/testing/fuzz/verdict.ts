// Decides whether a run failed, and explains why.
import * as E from "fp-ts/lib/Either.js";
import type { SafetyRule } from "../../replay/checks/safety/rules.ts";
import { linesOfSentences } from "../../replay/common/sentence.ts";
import { GAPS } from "../../replay/message_log/gaps.ts";
import { checkLog } from "../../replay/message_log/read_log.ts";
import { COMPLETE_LOG_ASSUMED, describeFindings, type LogReport } from "../../replay/message_log/report.ts";
import { reasonOf } from "../../runtime/problem.ts";
import { isInstance } from "../../runtime/realm.ts";
import { nodesInWords } from "../../runtime/words.ts";
import type { Cluster } from "./cluster.ts";
import { adviceOn } from "./field_advice.ts";
import { causeOfChurn, causeOfError, causeOfViolation } from "./host_cause.ts";
import { readable } from "./readable.ts";
import type { Run } from "./run.ts";
import { stallCause } from "./stall_cause.ts";

export interface Verdict {
  /** The broken rule, or null if the run passed. */
  readonly rule: string | null;
  readonly explanation: readonly string[];
  /** The line of the log that completes the proof of a violation. */
  readonly line?: number;
  /** Why some rules about messages were off. */
  readonly gap: string | null;
}

/** The rules that hold whatever the responses mean. */
const REQUEST_RULES: readonly SafetyRule[] = ["two-leaders", "log-matching", "invariant"];

const UP_TO_DATE_RULES: readonly SafetyRule[] = ["vote-for-stale-log", "acked-entry-lost"];

const USE_KNOWN_FIELDS = "Use the field names in docs/reference/message-logs.md, or add them in the adapter.";
const NAME_THE_REQUEST = "Send each response in the step of its request, or add matchIndex to it.";
const MAX_QUOTED_CHARS = 300;
const UNKNOWN_FORMAT = "The messages were not recognized, so only applied commands and progress were checked.";
const UNKNOWN_VERDICTS =
  "Some responses have no field such as success, so votes and acknowledgements were not checked.";

const CHURN_CAUSE =
  "Appends and heartbeats do not reset the election timer, an old timer is not cancelled, or the leader's heartbeats are missing or too rare for the election timeout.";

/** `trustsResponses` is false if the checker may take a refusal for consent. */
export function verdictOn({ churn, cluster, followsTrials, stall }: Run, trustsResponses: boolean): Verdict {
  const { isOwn } = cluster.machines.transcript;
  const checked = checkLog(cluster.lines);
  const report = E.isLeft(checked)
    ? null
    : withoutUnwrittenParts(trustsResponses ? checked.right : withoutResponses(checked.right), cluster);
  const gap = gapIn(cluster, report, trustsResponses);
  const findings = report === null ? [] : linesOfSentences(describeFindings(isOwn ? forHost(report, cluster) : report))
    .filter((line) => !line.endsWith(COMPLETE_LOG_ASSUMED));
  const thrown = cluster.thrown === null ? [] : describeError(cluster.thrown.node, cluster.thrown.error);
  // A violation comes first, because it may be what made a node throw or stall.
  const { line, rule } = report?.violations.at(0) ?? {};
  if (rule !== undefined) return { rule, gap, line, explanation: [...findings, ...thrown] };
  if (thrown.length > 0) {
    return { rule: "exception", gap, explanation: [...thrown, ...errorCause(cluster), ...findings] };
  }
  if (churn !== undefined) {
    const cause = isOwn ? causeOfChurn(cluster) : CHURN_CAUSE;
    return { rule: "unstable-leader", gap, explanation: [`Unstable leader: ${churn}.`, `Usual cause: ${cause}`] };
  }
  if (stall === null) return { rule: null, gap, explanation: [] };
  const hasApplied = followsTrials || cluster.machines.hasAppliedCommand;
  const cause = stallCause(cluster, stall, hasApplied);
  const refusals = [...cluster.refusals].map(([id, error]) => `On node ${id}, propose last threw: ${textOf(error)}`);
  return {
    rule: "no-progress",
    gap,
    explanation: [
      `No progress: ${stall.text}.`,
      ...findings,
      ...describeUncaughtLosses(cluster),
      `Usual cause of no progress: ${cause}`,
      ...hasApplied ? [] : refusals,
    ],
  };
}

/** The checker's causes and hints are about the code of a Raft, and a host's author has written none. */
function forHost(report: LogReport, cluster: Cluster): LogReport {
  const violations = report.violations.map((one) => ({ ...one, cause: causeOfViolation(cluster, one) }));
  return { ...report, hints: [], violations };
}

function describeUncaughtLosses({ uncaughtLosses }: Cluster): readonly string[] {
  if (uncaughtLosses.size === 0) return [];
  return [
    `On ${nodesInWords([...uncaughtLosses].sort())}, the rejection of a lost call was not caught. ` +
    "If that ends a loop or skips the restart of a timer, it is the cause.",
  ];
}

/** Until it replicates, a Raft may append a leader's empty entry, but leave the log out of its elections. */
function withoutUnwrittenParts(report: LogReport, { lines, machines, reader, settings }: Cluster): LogReport {
  const violations = report.violations.filter(({ rule }) => !UP_TO_DATE_RULES.includes(rule));
  if (!settings.electionsOnly || machines.hasAppliedCommand || violations.length === report.violations.length) {
    return report;
  }
  const showsLog = lines.flatMap((line) => reader.messagesIn(line)).some((one) =>
    (one.type === "RequestVote" || one.type === "RequestPreVote") && one.last.index > 0
  );
  return showsLog ? report : { ...report, violations };
}

function withoutResponses(report: LogReport): LogReport {
  return { ...report, hints: [], violations: report.violations.filter(({ rule }) => REQUEST_RULES.includes(rule)) };
}

function gapIn(cluster: Cluster, report: LogReport | null, trustsResponses: boolean): string | null {
  const { lines, reader, settings } = cluster;
  const advice = (line = ""): string => adviceOn(line, settings.subject.language ?? "javascript") ?? USE_KNOWN_FIELDS;
  const quote = (line: string): string => readable(line).slice(0, MAX_QUOTED_CHARS);
  const findUnknown = (): string | undefined =>
    lines.find((line) => /^\{.*(?:term|\{"unknown":)/i.test(line) && !reader.recognizes(line));
  if (report === null || report.messages === 0) return `${UNKNOWN_FORMAT} ${advice(findUnknown())}`;
  if (!trustsResponses) return `${UNKNOWN_VERDICTS} ${advice(lines.find((line) => reader.hidesVerdict(line)))}`;
  if (report.skippedRules.length === 0) return null;
  const rules = [...new Set(report.skippedRules.flatMap(({ rules }) => rules))].join(", ");
  const unknown = findUnknown();
  if (unknown !== undefined) {
    return `Rules skipped because the message ${quote(unknown)} was not recognized: ${rules}. ${advice(unknown)}`;
  }
  // The checker names a line, and advises on logging. Here the log is complete, and may not be saved.
  const [{ reason }] = report.skippedRules.toSorted((a, b) => b.rules.length - a.rules.length);
  const cited = lines[Number(/\bline (\d+)/.exec(reason)?.[1]) - 1];
  const why = reason.replace(/^the log is partial \((.*)\)$/, "$1")
    .replace(/\b(on )?line \d+/, (_, on) => `${on ? "in " : ""}the message ${quote(cited ?? "")}`);
  const needsIds = [GAPS.unpaired, GAPS.possibleDuplicate].some((gap) => reason.includes(gap));
  return `Rules skipped because ${why}: ${rules}. ${needsIds ? NAME_THE_REQUEST : advice(cited)}`;
}

/** An error such as `new NotLeader()` has only its class. */
function textOf(error: unknown): string {
  return isInstance(error, Error) ? reasonOf(error) || error.constructor.name : reasonOf(error);
}

/** A stack shows where a node failed, but not that its input was older than its state. */
function errorCause(cluster: Cluster): readonly string[] {
  const { machines, network, reader, thrown } = cluster;
  // A host may fail before its first message shows that it runs the reducer.
  if (thrown !== null && (machines.transcript.isOwn || network.sent === 0)) {
    const cause = causeOfError(cluster, textOf(thrown.error));
    return cause === null ? [] : [`Usual cause: ${cause}`];
  }
  if (!thrown?.input) return [];
  const message = reader.messageIn(thrown.input);
  const { applied, snapshot } = machines.indexesOf(thrown.node);
  if (message?.type === "InstallSnapshot" && message.snapshot.index < applied) {
    return [
      `Usual cause: This snapshot ends at index ${message.snapshot.index}, but the node has reached index ${applied}. ` +
      "Ignore a late or duplicated snapshot, whose index is not above the commit index.",
    ];
  }
  if (message?.type === "Append" && snapshot > 0 && message.prev.index < snapshot) {
    return [
      `Usual cause: This append follows index ${message.prev.index}, but the node has compacted its log up to index ${snapshot}. ` +
      "Answer such an append without reading the compacted entries.",
    ];
  }
  return [];
}

function describeError(node: number, error: unknown): readonly string[] {
  const stack = isInstance(error, Error) ? error.stack ?? "" : "";
  const frames = stack.split("\n").filter((line) =>
    /^\s+at /.test(line) && !/effects\/(?:testing|runtime)\/|\((?:ext|node):/.test(line)
  );
  return [...`Node ${node} failed: ${textOf(error)}`.split("\n"), ...frames];
}
