// Decides whether a fuzz run has failed, and explains why.
//
// The run's message log goes through the checker of `replay`. A run fails if that finds a violation, if a node has thrown, or if
// the cluster has stalled or kept changing leaders. A "gap" is a reason why the checker had to skip rules.
import * as E from "fp-ts/lib/Either.js";
import { causeIds, causeLine, describeDiagnosis, type GapKind, type SafetyRule } from "../../checks/mod.ts";
import { linesOfSentences } from "../../describe/sentence.ts";
import { describeFindings, describeGap, type Findings, findingsIn, withCauses } from "../../logs/mod.ts";
import { reasonOf } from "../../base/problem.ts";
import { isInstance } from "../../base/realm.ts";
import { nodesInWords } from "../../base/words.ts";
import type { Cluster, Thrown } from "./cluster.ts";
import { reasonForError } from "./error_cause.ts";
import { adviceOn } from "./field_advice.ts";
import { mistakeOfError, mistakeOfViolation, reasonForHost } from "./host_cause.ts";
import { ObservedRun } from "./observed_run.ts";
import { readable } from "./readable.ts";
import type { Reason } from "./reason.ts";
import type { Churn, Run, Stall } from "./run.ts";
import { describeChurn, describeStall, reasonForChurn, reasonForStall } from "./stall_cause.ts";

export interface Verdict {
  /** The broken rule, or null if the run passed. */
  readonly rule: string | null;
  /** Only the last run of a shrinking is explained, so this is deferred. */
  readonly explain: () => Explanation;
  /** The line of the log that completes the proof of a violation. */
  readonly line?: number;
  /** Why some rules about messages were off. */
  readonly gap: string | null;
}

export interface Explanation {
  readonly lines: readonly string[];
  /** The ids of the causes in those lines, in order. */
  readonly causeIds: readonly string[];
}

/** The rules that hold whatever the responses mean. */
const REQUEST_RULES: readonly SafetyRule[] = ["two-leaders", "log-matching", "invariant"];

const UP_TO_DATE_RULES: readonly SafetyRule[] = ["vote-for-stale-log", "acked-entry-lost"];

/** The gaps that other field names could close. In the others, every field was read. */
const GAPS_IN_FIELDS: readonly GapKind[] = [
  "noEntries",
  "noEntryTerms",
  "noLastEntry",
  "brokenEntries",
  "misplacedEntries",
  "noMessages",
  "noAcks",
  "unreadable",
  "unreadableUpToTerm",
  "missingRequest",
  "orphan",
];

const USE_KNOWN_FIELDS = "Use the field names in docs/reference/message-logs.md, or add them in the adapter.";
const NAME_THE_REQUEST = "Send each response in the step of its request, or add matchIndex to it.";
const MAX_QUOTED_CHARS = 300;
const UNKNOWN_FORMAT = "The messages were not recognized, so only applied commands and progress were checked.";
const UNKNOWN_VERDICTS =
  "Some responses have no field such as success, so votes and acknowledgements were not checked.";

/** `trustsResponses` is false if the checker may take a refusal for consent. */
export function verdictOn(run: Run, trustsResponses: boolean): Verdict {
  const { churn, cluster, stall } = run;
  const { thrown } = cluster;
  const checked = E.map((all: Findings) => withoutEvenCommits(all, cluster))(findingsIn(cluster.lines));
  const findings = E.isLeft(checked)
    ? null
    : withoutUnwrittenParts(trustsResponses ? checked.right : withoutResponses(checked.right), cluster);
  // A violation comes first, because it may be what made a node throw or stall.
  const first = findings?.violations.at(0);
  const fails = first !== undefined || thrown !== null || churn !== undefined || stall !== null;
  const gap = gapIn(cluster, fails && findings !== null ? withoutOwnGaps(findings) : findings, trustsResponses);
  if (findings !== null && first !== undefined) {
    return { rule: first.rule, gap, line: first.line, explain: () => explainViolation(cluster, findings) };
  }
  if (thrown !== null) return { rule: "exception", gap, explain: () => explainError(cluster, thrown, findings) };
  if (churn !== undefined) {
    return {
      rule: "unstable-leader",
      gap,
      explain: () => explainChurn(cluster, churn, findings),
    };
  }
  if (stall !== null) return { rule: "no-progress", gap, explain: () => explainStall(run, stall, findings) };
  return { rule: null, gap, explain: () => ({ lines: [], causeIds: [] }) };
}

function explainViolation(cluster: Cluster, findings: Findings): Explanation {
  if (cluster.machines.transcript.isOwn) return explainViolationOfHost(cluster, findings);
  const { hints, violations } = withCauses(findings, new ObservedRun(cluster).all);
  // The causes of the violation take those of a hint into account, and a report has one list of them.
  const shown = { ...findings, violations, hints: hints.map((hint) => ({ ...hint, cause: "" })) };
  return {
    lines: [...linesOf(shown, cluster), ...describeError(cluster)],
    causeIds: causeIds(violations[0].diagnosis),
  };
}

/** The checker's causes and hints are about the code of a Raft, and a host's author has written none. */
function explainViolationOfHost(cluster: Cluster, findings: Findings): Explanation {
  const run = new ObservedRun(cluster);
  const { diagnosis, hint } = reasonForHost(run, mistakeOfViolation(run, findings.violations[0]));
  const violations = findings.violations.map((item) => ({ ...item, diagnosis }));
  const lines = [
    ...linesOfHint(hint, findings, cluster),
    ...linesOf({ ...findings, hints: [], violations }, cluster),
    ...describeError(cluster),
  ];
  return { lines, causeIds: causeIds(diagnosis) };
}

function explainError(cluster: Cluster, thrown: Thrown, findings: Findings | null): Explanation {
  const run = new ObservedRun(cluster);
  // A host may fail before its first message shows that it runs the reducer.
  if (cluster.machines.transcript.isOwn || cluster.network.sent === 0) {
    const suspected = mistakeOfError(run, thrown.node, thrown.error, textOf(thrown.error));
    return explanationOf(describeError(cluster), reasonForHost(run, suspected), findings, cluster);
  }
  return explanationOf(describeError(cluster), reasonForError(run, thrown, findings?.hints ?? []), findings, cluster);
}

function explainChurn(cluster: Cluster, churn: Churn, findings: Findings | null): Explanation {
  return explanationOf(
    [describeChurn(churn)],
    reasonForChurn(cluster, churn, findings?.hints ?? []),
    findings,
    cluster,
  );
}

function explainStall({ cluster, followsTrials }: Run, stall: Stall, findings: Findings | null): Explanation {
  const hasApplied = followsTrials || cluster.machines.hasAppliedCommand;
  const refusals = [...cluster.refusals].map(([id, error]) => `On node ${id}, propose last threw: ${textOf(error)}`);
  const failure = [describeStall(cluster, stall), ...describeUncaughtLosses(cluster), ...hasApplied ? [] : refusals];
  const reason = reasonForStall(cluster, stall, findings?.hints ?? []);
  return explanationOf(failure, reason, findings, cluster, "no progress");
}

/** A failure that breaks no rule, then what the run shows about it, and then its causes. */
function explanationOf(
  failure: readonly string[],
  { diagnosis, hint }: Reason,
  findings: Findings | null,
  cluster: Cluster,
  subject?: string,
): Explanation {
  const lines = [...failure, ...linesOfHint(hint, findings, cluster), causeLine(describeDiagnosis(diagnosis), subject)];
  return { lines, causeIds: causeIds(diagnosis) };
}

function linesOf(findings: Findings | null, cluster: Cluster): readonly string[] {
  return findings === null ? [] : linesOfSentences(describeFindings(findings, cluster.lines));
}

/** The hint without its causes, because a report has one list of them. */
function linesOfHint(hint: Reason["hint"], findings: Findings | null, cluster: Cluster): readonly string[] {
  if (hint === null || findings === null) return [];
  return linesOf({ ...findings, violations: [], hints: [{ ...hint, cause: "", test: null }] }, cluster);
}

function describeUncaughtLosses({ uncaughtLosses }: Cluster): readonly string[] {
  if (uncaughtLosses.size === 0) return [];
  return [
    `On ${nodesInWords([...uncaughtLosses].sort())}, the rejection of a lost call was not caught. ` +
    "If that ends a loop or skips the restart of a timer, it is the cause.",
  ];
}

/** Until it replicates, a Raft may append a leader's empty entry, but leave the log out of its elections. */
function withoutUnwrittenParts(findings: Findings, { lines, machines, reader, settings }: Cluster): Findings {
  const violations = findings.violations.filter(({ rule }) => !UP_TO_DATE_RULES.includes(rule));
  if (!settings.electionsOnly || machines.hasAppliedCommand || violations.length === findings.violations.length) {
    return findings;
  }
  const showsLog = lines.flatMap((line) => reader.messagesIn(line)).some((item) =>
    (item.type === "RequestVote" || item.type === "RequestPreVote") && item.last.index > 0
  );
  return showsLog ? findings : { ...findings, violations };
}

/**
 * A Raft that commits at the upper median of its match indexes needs only half of an even cluster. That is safe, because
 * every majority of votes includes one of those nodes. The runs with three and five nodes check its commit quorum.
 */
function withoutEvenCommits(findings: Findings, { settings }: Cluster): Findings {
  if (!settings.hasUnrequestedEvenSize) return findings;
  return { ...findings, violations: findings.violations.filter(({ rule }) => rule !== "commit-without-majority") };
}

function withoutResponses(findings: Findings): Findings {
  return { ...findings, hints: [], violations: findings.violations.filter(({ rule }) => REQUEST_RULES.includes(rule)) };
}

/** A malformed message is a gap for the rules, but once a finding quotes it as the bug, it needs no advice. */
function withoutOwnGaps(findings: Findings): Findings {
  const { hints, skippedRules, violations } = findings;
  const quoted = new Set([...violations, ...hints.flatMap(({ evidence }) => evidence)].map(({ line }) => line));
  return { ...findings, skippedRules: skippedRules.filter(({ gap }) => !quoted.has(gap.line ?? 0)) };
}

function gapIn(cluster: Cluster, findings: Findings | null, trustsResponses: boolean): string | null {
  const { lines, reader, settings } = cluster;
  const advice = (line = ""): string => adviceOn(line, settings.subject.language ?? "javascript") ?? USE_KNOWN_FIELDS;
  const quote = (line: string): string => readable(line).slice(0, MAX_QUOTED_CHARS);
  const findUnknown = (): string | undefined =>
    lines.find((line) => /^\{.*(?:term|\{"unknown":)/i.test(line) && !reader.recognizes(line));
  if (findings === null || findings.messages === 0) return `${UNKNOWN_FORMAT} ${advice(findUnknown())}`;
  if (!trustsResponses) return `${UNKNOWN_VERDICTS} ${advice(lines.find((line) => reader.hidesVerdict(line)))}`;
  // A Raft may have messages of its own. Users' tests assert that those alone leave `unchecked` empty.
  if (findings.skippedRules.every(({ gap }) => gap.kind === "unknownMessage")) return null;
  const rules = [...new Set(findings.skippedRules.flatMap(({ rules }) => rules))].join(", ");
  const unknown = findUnknown();
  if (unknown !== undefined) {
    return `Rules skipped because the message ${quote(unknown)} was not recognized: ${rules}. ${advice(unknown)}`;
  }
  // The checker names a line, and advises on logging. Here the log is complete, and may not be saved.
  const [{ gap }] = findings.skippedRules.toSorted((a, b) => b.rules.length - a.rules.length);
  const cited = gap.line === undefined ? undefined : lines[gap.line - 1];
  const why = describeGap(gap, () => `the message ${quote(cited ?? "")}`, "in");
  const needsIds = gap.kind === "unpaired" || gap.kind === "possibleDuplicate";
  const remedy = needsIds ? NAME_THE_REQUEST : GAPS_IN_FIELDS.includes(gap.kind) ? advice(cited) : "";
  return `Rules skipped because ${why}: ${rules}. ${remedy}`.trimEnd();
}

/** An error such as `new NotLeader()` has only its class. */
function textOf(error: unknown): string {
  return isInstance(error, Error) ? reasonOf(error) || error.constructor.name : reasonOf(error);
}

function describeError({ thrown }: Cluster): readonly string[] {
  if (thrown === null) return [];
  const { error, node } = thrown;
  const stack = isInstance(error, Error) ? error.stack ?? "" : "";
  const frames = stack.split("\n").filter((line) =>
    /^\s+at /.test(line) && !/effects\/(?:testing|runtime)\/|\((?:ext|node):/.test(line)
  );
  return [...`Node ${node} failed: ${textOf(error)}`.split("\n"), ...frames];
}
