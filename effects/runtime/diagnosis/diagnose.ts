// The diagnosis behind `doctor`, `status` and `explain`. It turns the evidence, a list of timed facts, into findings.
//
// A fact is either a *symptom*, which clients notice, or a *fault*. The diagnosis has four steps:
// - It merges related facts into *incidents* (`incidents.ts`).
// - It drops the faults that are side effects of others, such as the silent links of a crashed node (`roots.ts`). The
//   remaining incidents are the *roots*.
// - It attributes each election and each symptom to a root that could have caused it (`attribution.ts`).
// - It reports each significant root with its effects (`consequences.ts`). Any other symptom is reported on its own,
//   with an unknown cause.
import type { Consequence, Finding } from "../findings/finding.ts";
import type { Election, Evidence, TimedCause } from "./evidence.ts";
import { type Incident, mergeFacts } from "./incidents.ts";
import { overlaps, spanFrom } from "./span.ts";
import { isPlannedMove } from "../findings/move_reasons.ts";
import type { CauseTypes } from "./influence.ts";
import { isSignificant, rootsOf } from "./roots.ts";
import { attribute } from "./attribution.ts";
import {
  type QuorumLoss,
  quorumLossesDuring,
  summarizeElections,
  summarizeSymptoms,
  withEachLossOnce,
} from "./consequences.ts";

/** Problems that clients notice. */
export const SYMPTOMS: CauseTypes = ["WritesWaited", "FailedRequests", "NoLeader"];

/** Returns the findings: ongoing ones first, then by their impact. */
export function diagnose(collected: Evidence): readonly Finding[] {
  const evidence = withoutInterimLeaders(collected);
  const symptoms = evidence.facts.filter(({ cause }) => SYMPTOMS.includes(cause.type));
  const faults = evidence.facts.filter(({ cause }) => !SYMPTOMS.includes(cause.type));
  const roots = rootsOf(faults, evidence);
  const { causes, electionsOf, symptomsOf } = attribute(symptoms, roots, evidence);

  const unexplained = symptomsOf.get(undefined) ?? [];
  const findings = explainedLeaderlessFindings(symptoms, unexplained);
  const losses = new Map<Finding, QuorumLoss>();
  for (const root of new Set([...roots, ...causes])) {
    const rootSymptoms = symptomsOf.get(root) ?? [];
    const elections = electionsOf.get(root) ?? [];
    if (!isSignificant(root, evidence) && elections.length === 0) {
      unexplained.push(...rootSymptoms);
      continue;
    }
    const all = quorumLossesDuring(root, rootSymptoms, faults, evidence);
    const loss = all.find(({ to }) => to === Infinity) ?? all.at(0);
    const electionEffects = root.cause.type === "LeaderChanged" ? [] : summarizeElections(elections);
    const effects = [...electionEffects, ...summarizeSymptoms(root, rootSymptoms, loss, evidence)];
    const finding = toFinding(withExplanation(root, roots), effects);
    findings.push(finding);
    if (loss !== undefined) losses.set(finding, loss);
  }

  findings.push(...unexplainedFindings(unexplained, electionsOf.get(undefined) ?? [], evidence));
  return withEachLossOnce(findings.sort(byImportance(evidence)), losses);
}

/** A cluster that has no leader now gets a finding of its own, even if the cause is known. */
function explainedLeaderlessFindings(symptoms: readonly TimedCause[], unexplained: readonly TimedCause[]): Finding[] {
  return symptoms
    .filter((symptom) => symptom.cause.type === "NoLeader" && symptom.to === Infinity && !unexplained.includes(symptom))
    .map((symptom) => toFinding({ ...symptom, cause: { type: "NoLeader", isExplained: true } }, []));
}

/** The findings for the symptoms and elections without a known cause. The cluster's first election needs none. */
function unexplainedFindings(
  symptoms: readonly TimedCause[],
  elections: readonly Election[],
  evidence: Evidence,
): readonly Finding[] {
  const significant = mergeFacts(symptoms, evidence).filter((symptom) => isSignificant(symptom, evidence));
  const leaderChanges = elections
    .filter(({ before }) => before !== null)
    .map(({ at, isTimeUnknown, node, term }): TimedCause => ({
      cause: { type: "LeaderChanged", node, term },
      from: at,
      to: at,
      isTimeUnknown,
    }));
  return [...significant, ...leaderChanges].map((fact) => toFinding(fact, []));
}

/** Sorts ongoing findings first and planned moves last, and otherwise by the delays that they caused and their length. */
function byImportance({ end, timeoutMs }: Evidence): (a: Finding, b: Finding) => number {
  const impact = ({ effects, from, to }: Finding): number => {
    const delayMs = effects.reduce((sum, effect) => sum + ("ms" in effect ? effect.ms : timeoutMs), 0);
    return delayMs + ((to ?? end) - from) / 10;
  };
  return (a, b) =>
    Number(b.to === null) - Number(a.to === null) || Number(isPlannedMove(a)) - Number(isPlannedMove(b)) ||
    impact(b) - impact(a);
}

/**
 * A node that wins an election only to transfer leadership at once, as a tie-breaker does, is a step of that election.
 * Its successor replaces the earlier leader, and the transfer is no incident.
 */
function withoutInterimLeaders(evidence: Evidence): Evidence {
  const { elections, facts, timeoutMs } = evidence;
  const transferTo = (election: Election): TimedCause | undefined =>
    facts.find((item) =>
      item.cause.type === "HandedOver" && item.cause.from === election.before && item.cause.to === election.node &&
      overlaps(item, { from: election.at, to: election.at }, timeoutMs)
    );
  const interim = new Map(elections.flatMap((election, i) => {
    const won = elections[i - 1];
    if (won?.node !== election.before || election.at - won.at >= timeoutMs) return [];
    const transfer = transferTo(election);
    return transfer === undefined || transferTo(won) !== undefined ? [] : [[election, { transfer, won }] as const];
  }));
  const transfers = new Set(Array.from(interim.values(), ({ transfer }) => transfer));
  return {
    ...evidence,
    facts: facts.filter((item) => !transfers.has(item)),
    elections: elections.map((item) => ({ ...item, before: (interim.get(item)?.won ?? item).before })),
  };
}

function toFinding(fact: TimedCause, effects: readonly Consequence[]): Finding {
  const { cause, isEndUnknown, isTimeUnknown, to } = fact;
  return {
    cause,
    ...spanFrom(fact, to),
    to: to === Infinity ? null : to,
    ...isEndUnknown && { isEndUnknown },
    ...isTimeUnknown && { isTimeUnknown },
    effects,
  };
}

/** A member is silent for a while before an empty node appears in its place. */
function withExplanation(root: Incident, roots: readonly Incident[]): TimedCause {
  const { cause } = root;
  if (cause.type !== "Unheard") return root;
  const isEmpty = roots.some((other) =>
    other.cause.type === "Empty" && other.cause.node === cause.node && overlaps(other, root)
  );
  return isEmpty ? { ...root, cause: { ...cause, isExplained: true } } : root;
}
