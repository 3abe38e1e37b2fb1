// Sums up what an incident has caused, for its finding: elections, a lost quorum, slow writes and failed requests. A
// *symptom* is a problem that clients notice, and `timeoutMs` is the election timeout.
import type { NodeId } from "../../../core/entry.ts";
import type { Consequence, Finding } from "../findings/finding.ts";
import type { Election, Evidence, TimedCause } from "./evidence.ts";
import type { Incident } from "./incidents.ts";
import { longestDelayMs } from "./merge_causes.ts";
import { lengthOf, maxOf, overlaps, type Span } from "./span.ts";
import { breaksQuorum, impairedNodes, OUTAGES, votersAt } from "./influence.ts";

const MAX_LISTED_ELECTIONS = 5;

export function summarizeElections(elections: readonly Election[]): readonly Consequence[] {
  const [last] = elections.slice(-1);
  const detailsOf = ({ at, isTimeUnknown, moveReason }: Election): Omit<Election, "before" | "node" | "term"> => ({
    at,
    ...isTimeUnknown && { isTimeUnknown },
    ...moveReason && { moveReason },
  });
  return elections.length > MAX_LISTED_ELECTIONS
    ? [{ type: "ElectedOften", count: elections.length, node: last.node, ...detailsOf(last) }]
    : elections.map((item) => ({ type: "Elected", node: item.node, term: item.term, ...detailsOf(item) }));
}

/** Sums up the symptoms of one incident. `loss` is the loss of the quorum that coincides with it, if any. */
export function summarizeSymptoms(
  incident: Span,
  symptoms: readonly TimedCause[],
  loss: QuorumLoss | undefined,
  evidence: Evidence,
): readonly Consequence[] {
  const ms = maxOf(symptoms.filter(({ cause }) => cause.type === "WritesWaited"), longestDelayMs);
  const failures = symptoms.map(({ cause }) => cause).filter((cause) => cause.type === "FailedRequests");
  const total = (field: "refused" | "undecided"): number => failures.reduce((sum, item) => sum + item[field], 0);

  const effects: Consequence[] = [];
  if (loss !== undefined) {
    const hasEndedFirst = incident.to === Infinity && loss.to < Infinity;
    effects.push({ type: "NoQuorum", unavailable: loss.unavailable, ...hasEndedFirst && { until: loss.to } });
  }
  // Beside a lost quorum, a short measured wait would understate how long nothing could commit.
  if (ms > (loss === undefined ? 0 : evidence.timeoutMs)) effects.push({ type: "WritesWaited", ms });
  if (failures.length > 0) {
    effects.push({ type: "RequestsFailed", refused: total("refused"), undecided: total("undecided") });
  }
  return effects;
}

/** A time in which a majority of the voters was unavailable. */
export interface QuorumLoss extends Span {
  readonly unavailable: readonly NodeId[];
}

function isSameLoss(item: QuorumLoss, other: QuorumLoss): boolean {
  return overlaps(item, other) && item.unavailable.join() === other.unavailable.join();
}

/** The losses of the quorum that coincide with an incident or with its symptoms. */
export function quorumLossesDuring(
  root: Incident,
  symptoms: readonly TimedCause[],
  faults: readonly TimedCause[],
  evidence: Evidence,
): readonly QuorumLoss[] {
  const outages = faults.filter((item) =>
    OUTAGES.includes(item.cause.type) && longestDelayMs(item) >= evidence.timeoutMs
  );
  // A stalled or crashed majority records no symptom, and the other nodes may have had no request to lose.
  const silences = root.cause.type === "StoodStill" || root.cause.type === "Crashed" ? root.parts : [];
  return [...symptoms, ...silences].filter((item) => lengthOf(item) >= evidence.timeoutMs).flatMap(({ from, to }) => {
    const at = to === Infinity ? evidence.end : (from + to) / 2;
    const present = outages.filter((outage) => overlaps(outage, { from: at, to: at }));
    const voters = votersAt(at, evidence);
    const unavailable = voters.filter((id) => present.some(({ cause }) => impairedNodes(cause).includes(id)));
    return breaksQuorum(unavailable, voters) ? [{ from, to, unavailable }] : [];
  });
}

/** If the faults of several nodes cause one loss of the quorum, only the first of their findings reports that loss. */
export function withEachLossOnce(
  findings: readonly Finding[],
  losses: ReadonlyMap<Finding, QuorumLoss>,
): readonly Finding[] {
  const reported: QuorumLoss[] = [];
  return findings.map((finding) => {
    const loss = losses.get(finding);
    if (loss === undefined) return finding;
    const isRepeated = reported.some((earlier) => isSameLoss(loss, earlier));
    reported.push(loss);
    return isRepeated ? { ...finding, effects: finding.effects.filter(({ type }) => type !== "NoQuorum") } : finding;
  });
}
