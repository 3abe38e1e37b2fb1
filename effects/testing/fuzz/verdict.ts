// Decides whether a fuzz run has failed. `explain_failure.ts` explains why.
//
// The run's message log goes through the checker of `replay`. A run fails if that finds a violation, if a node has thrown, or if
// the cluster has stalled or kept changing leaders. A "gap" is a reason why the checker had to skip rules.
import * as E from "fp-ts/lib/Either.js";
import type { SafetyRule } from "../../checks/mod.ts";
import { type Findings, findingsIn } from "../../logs/mod.ts";
import type { Cluster } from "./cluster.ts";
import type { Run } from "./run.ts";
import { gapIn, withoutOwnGaps } from "./gaps.ts";
import { explainChurn, explainError, explainStall, explainViolation, type Explanation } from "./explain_failure.ts";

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

/** The rules that hold whatever the responses mean. */
const REQUEST_RULES: readonly SafetyRule[] = ["two-leaders", "log-matching", "invariant"];

const UP_TO_DATE_RULES: readonly SafetyRule[] = ["vote-for-stale-log", "acked-entry-lost"];

/** `trustsResponses` is false if the checker may take a refusal for consent. */
export function verdictOn(run: Run, trustsResponses: boolean): Verdict {
  const { churn, cluster, stall } = run;
  const { thrown } = cluster;
  const findings = applicableFindings(cluster, trustsResponses);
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

/** The checker's findings, without those that are no mistake of this Raft. Null if the log cannot be read. */
function applicableFindings(cluster: Cluster, trustsResponses: boolean): Findings | null {
  const all = findingsIn(cluster.lines);
  if (E.isLeft(all)) return null;
  const findings = withoutEvenCommits(all.right, cluster);
  return withoutUnwrittenParts(trustsResponses ? findings : withoutResponses(findings), cluster);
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
