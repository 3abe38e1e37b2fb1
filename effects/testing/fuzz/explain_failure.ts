// Writes the report of a failed fuzz run (`verdict.ts`): what happened, and the likely causes. A run fails with a violation, an
// exception, churn (leaders keep changing) or a stall (no progress). If the nodes run raftfold's reducer (`transcript.isOwn`),
// the cause must be in the user's host.
import { causeIds, causeLine, describeDiagnosis } from "../../checks/mod.ts";
import { linesOfSentences } from "../../describe/sentence.ts";
import { describeFindings, type Findings, withCauses } from "../../logs/mod.ts";
import { reasonOf } from "../../base/problem.ts";
import { isInstance } from "../../base/realm.ts";
import { nodesInWords } from "../../base/words.ts";
import type { Cluster, Thrown } from "./cluster.ts";
import { reasonForError } from "./error_cause.ts";
import { mistakeOfError, mistakeOfViolation, reasonForHost } from "./host_cause.ts";
import { ObservedRun } from "./observed_run.ts";
import type { Reason } from "./reason.ts";
import type { Churn, Run, Stall } from "./run.ts";
import { describeChurn, describeStall, reasonForChurn, reasonForStall } from "./stall_cause.ts";

export interface Explanation {
  readonly lines: readonly string[];
  /** The ids of the causes in those lines, in order. */
  readonly causeIds: readonly string[];
}

export function explainViolation(cluster: Cluster, findings: Findings): Explanation {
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

export function explainError(cluster: Cluster, thrown: Thrown, findings: Findings | null): Explanation {
  const run = new ObservedRun(cluster);
  // A host may fail before its first message shows that it runs the reducer.
  if (cluster.machines.transcript.isOwn || cluster.network.sent === 0) {
    const suspected = mistakeOfError(run, thrown.node, thrown.error, textOf(thrown.error));
    return explanationOf(describeError(cluster), reasonForHost(run, suspected), findings, cluster);
  }
  return explanationOf(describeError(cluster), reasonForError(run, thrown, findings?.hints ?? []), findings, cluster);
}

export function explainChurn(cluster: Cluster, churn: Churn, findings: Findings | null): Explanation {
  return explanationOf(
    [describeChurn(churn)],
    reasonForChurn(cluster, churn, findings?.hints ?? []),
    findings,
    cluster,
  );
}

export function explainStall({ cluster, followsTrials }: Run, stall: Stall, findings: Findings | null): Explanation {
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
