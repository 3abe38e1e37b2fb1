// The diagnosis behind `doctor`, `status` and `explain`. It turns the evidence, a list of timed facts, into findings.
//
// A fact is either a symptom, which clients notice, or a fault. The diagnosis has four steps:
// 1. It merges related facts into incidents (`incidents.ts`).
// 2. It drops the faults that are side effects of others, such as the silent links of a crashed node. The rest are the
// roots.
// 3. It attributes each election and each symptom to a root that coincides with it and could have caused it.
// 4. It reports each significant root with its effects. Any other symptom is reported on its own, with an unknown
// cause.
import type { NodeId } from "../../../core/entry.ts";
import { nodesOf } from "../findings/affected_nodes.ts";
import type { Cause, Consequence, Finding } from "../findings/finding.ts";
import { groupBy } from "../../base/group_by.ts";
import type { Election, Evidence, TimedCause } from "./evidence.ts";
import { type Incident, mergeFacts, MIN_SERIES } from "./incidents.ts";
import { longestDelayMs } from "./merge_causes.ts";
import { MIN_WORKING_MS, outagesOf } from "./outages.ts";
import { coveredMs, lengthOf, maxOf, overlaps, type Span, spanFrom } from "./span.ts";
import { THRESHOLDS } from "../findings/thresholds.ts";
import { INDEPENDENT_REASONS, isPlannedMove } from "../findings/move_reasons.ts";

type CauseTypes = readonly Cause["type"][];

/** Problems that clients notice. */
export const SYMPTOMS: CauseTypes = ["WritesWaited", "FailedRequests", "NoLeader"];
/** Faults that take a node out of the quorum. */
const OUTAGES: CauseTypes = ["StoodStill", "Crashed", "Restarted", "Down", "Refused", "LostData", "Empty"];
/** The symptoms that an unavailable node causes on its peers. */
const OUTAGE_SEEN_BY_PEERS: CauseTypes = ["Cut", "LostMessages", "SlowMessages", "Behind", "Unheard"];

/** The misleading facts that each fault produces. A fault that is not listed delays no request. */
const SIDE_EFFECTS: Partial<Record<Cause["type"], CauseTypes>> = {
  StoodStill: [...OUTAGE_SEEN_BY_PEERS, "SlowDisk", "HandedOver"],
  Crashed: OUTAGE_SEEN_BY_PEERS,
  Restarted: [...OUTAGE_SEEN_BY_PEERS, "HandedOver"],
  Down: OUTAGE_SEEN_BY_PEERS,
  Refused: [...OUTAGE_SEEN_BY_PEERS, "Down", "Crashed"],
  LostData: [...OUTAGE_SEEN_BY_PEERS, "Restarted", "Crashed", "LockedOut"],
  Empty: [...OUTAGE_SEEN_BY_PEERS, "Down", "Restarted", "Crashed", "LockedOut"],
  LockedOut: OUTAGE_SEEN_BY_PEERS,
  Cut: ["LostMessages", "SlowMessages", "Behind", "Unheard"],
  LostMessages: ["SlowMessages", "Behind"],
  SlowMessages: ["Behind", "HandedOver"],
  // A node holds some heartbeat responses back for an fsync, and then sends only the last.
  SlowDisk: ["Behind", "HandedOver", "LostMessages"],
  SlowApply: ["HandedOver", "Overload"],
  Overload: ["StoodStill", "SlowDisk", "SlowMessages", "Behind"],
  Unheard: ["Behind"],
  HandedOver: [],
};

/** Nodes take the minimum of several round trips, so they notice a slow link this late. */
const SLOW_LINK_DETECTION_MS = 20_000;
/** A starved process shows only its longer stalls. The shorter ones, up to this much earlier or later, delay it too. */
const STARVED_MARGIN_MS = 10_000;
const MAX_LISTED_ELECTIONS = 5;

/** Returns the findings: ongoing ones first, then by their impact. */
export function diagnose(collected: Evidence): readonly Finding[] {
  const evidence = withoutInterimLeaders(collected);
  const symptoms = evidence.facts.filter(({ cause }) => SYMPTOMS.includes(cause.type));
  const faults = evidence.facts.filter(({ cause }) => !SYMPTOMS.includes(cause.type));
  const candidates = mergeFacts(faults, evidence).filter((incident) => isSignificant(incident, evidence));
  const roots = mergeFacts(faults.filter((fault) => !isSideEffect(fault, candidates, evidence)), evidence)
    .map((root) => isStillStarved(root, faults, evidence) ? { ...root, to: Infinity } : root);

  const causes = new Map(
    evidence.elections.map((
      election,
    ) => [election, causeOfElection(election, roots, evidence) ?? decisionOn(election)]),
  );
  const electionsOf = groupBy(evidence.elections, (election) => causes.get(election));
  const symptomsOf = groupBy(symptoms, (symptom) => {
    const move = evidence.elections.find((election) => isCostOfMove(symptom, election, evidence));
    return causeOfSymptom(symptom, roots, evidence) ?? (move && causes.get(move));
  });

  const unexplained = symptomsOf.get(undefined) ?? [];
  const findings = explainedLeaderlessFindings(symptoms, unexplained);
  const losses = new Map<Finding, QuorumLoss>();
  for (const root of new Set([...roots, ...causes.values()])) {
    if (root === undefined) continue;
    const rootSymptoms = symptomsOf.get(root) ?? [];
    const elections = electionsOf.get(root) ?? [];
    if (!isSignificant(root, evidence) && elections.length === 0) {
      unexplained.push(...rootSymptoms);
      continue;
    }
    const loss = quorumLossesDuring(root, rootSymptoms, faults, evidence).at(0);
    const electionEffects = root.cause.type === "LeaderChanged" ? [] : summarizeElections(elections);
    const effects = [...electionEffects, ...summarizeSymptoms(rootSymptoms, loss, evidence)];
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

/** If the faults of several nodes cause one loss of the quorum, only the first of their findings reports that loss. */
function withEachLossOnce(findings: readonly Finding[], losses: ReadonlyMap<Finding, QuorumLoss>): readonly Finding[] {
  const reported: QuorumLoss[] = [];
  return findings.map((finding) => {
    const loss = losses.get(finding);
    if (loss === undefined) return finding;
    const isRepeated = reported.some((earlier) => isSameLoss(loss, earlier));
    reported.push(loss);
    return isRepeated ? { ...finding, effects: finding.effects.filter(({ type }) => type !== "NoQuorum") } : finding;
  });
}

/** A node's recorded decision is the cause of an election that no fault accounts for. */
function decisionOn({ at, before, isTimeUnknown, moveReason, node, term }: Election): Incident | undefined {
  if (moveReason === undefined || before === null) return undefined;
  const part: TimedCause = {
    cause: { type: "LeaderChanged", node, term, moveReason },
    from: at,
    to: at,
    isTimeUnknown,
  };
  return { ...part, activeMs: 0, parts: [part], episodes: [part] };
}

/** Requests wait between the decision to replace a leader and the election of its successor. */
function isCostOfMove({ from, to }: TimedCause, { at, moveReason }: Election, { timeoutMs }: Evidence): boolean {
  const isShortlyBefore = from <= at && at - from <= THRESHOLDS.recoveryTimeouts * timeoutMs;
  return moveReason !== undefined && isShortlyBefore && Math.abs(to - at) <= timeoutMs / 2;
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

/** Filters out the brief delays that every busy machine has. */
function isSignificant({ activeMs, cause, from, parts, to }: Incident, { end, timeoutMs }: Evidence): boolean {
  const minMs = Math.min(THRESHOLDS.totalDelayMs, timeoutMs);
  const isReconnect = (part: Span): boolean => lengthOf(part) < MIN_WORKING_MS;
  const isOutage = cause.type === "Unheard" || (cause.type === "Cut" && cause.times !== undefined);
  if (isOutage && parts.every(isReconnect)) return outagesOf(parts).length >= MIN_SERIES;
  if (cause.type === "NoLeader" || cause.type === "Cut") return to - from >= minMs;
  if (cause.type !== "StoodStill" && cause.type !== "SlowDisk" && cause.type !== "WritesWaited") return true;
  const longestMs = maxOf(parts, longestDelayMs);
  return Math.max(activeMs, longestMs) >= minMs &&
    (longestMs >= THRESHOLDS.longDelayMs || activeMs >= THRESHOLDS.delayShare * (Math.min(to, end) - from));
}

/** Whether one of the `candidates` explains `fault`, by `SIDE_EFFECTS`, on the same nodes and at the same time. */
function isSideEffect(fault: TimedCause, candidates: readonly Incident[], evidence: Evidence): boolean {
  const nodes = impairedNodes(fault.cause);
  // A fault that explains the replacement of a leader also explains the complaint that led to it.
  const isComplaint = fault.cause.type === "Alert" && fault.cause.code === "SlowLeader";
  const type = isComplaint ? "HandedOver" : fault.cause.type;
  // A fault explains a transfer to its node only if it was still present, having delayed that transfer.
  const isTransferee = (part: TimedCause): boolean =>
    fault.cause.type === "HandedOver" && !impairedNodes(part.cause).includes(fault.cause.from);
  // A faulty link says nothing about the other links of its nodes.
  const isAffected = ({ cause }: TimedCause): boolean =>
    "senders" in cause && "senders" in fault.cause
      ? nodes.every((id) => nodesOf(cause).includes(id))
      : cause.type === "Overload" || impairedNodes(cause).some((id) => nodes.includes(id));
  // A node with a full disk stops taking entries.
  const explains = (cause: Cause): boolean | undefined =>
    cause.type === "Alert" ? cause.code === "DiskFull" && type === "Behind" : SIDE_EFFECTS[cause.type]?.includes(type);
  const sources = candidates.filter(({ cause }) => explains(cause))
    .flatMap((source) =>
      isStarved(source) && isDelay(type)
        ? source.episodes.map((item) => widen(item, STARVED_MARGIN_MS))
        : source.episodes
    )
    .filter((part) => !isTransferee(part) || overlaps(part, fault, evidence.timeoutMs / 2))
    .filter(isAffected);
  return accountFor(sources, fault, evidence);
}

/** Whether a process has stalled again and again, which suggests that it is short of CPU. */
function isStarved({ cause }: Incident): boolean {
  return cause.type === "StoodStill" && (cause.times ?? 1) >= 3;
}

/** Whether a series of stalls continues. A stall is recorded only when it ends, so ongoing delays are the evidence. */
function isStillStarved(root: Incident, faults: readonly TimedCause[], evidence: Evidence): boolean {
  return isStarved(root) && evidence.end - root.to < evidence.timeoutMs &&
    faults.some((fault) => fault.to === Infinity && isDelay(fault.cause.type) && isSideEffect(fault, [root], evidence));
}

function isDelay(type: Cause["type"]): boolean {
  return type === "SlowMessages" || type === "SlowDisk";
}

function widen({ cause, from, to }: TimedCause, ms: number): TimedCause {
  return { cause, from: from - ms, to: to + ms };
}

/**
 * Whether the faults, with the time to detect them and to recover, cover more than two thirds of `effect`. A fault that
 * has ended never accounts for an ongoing problem.
 */
function accountFor(faults: readonly TimedCause[], effect: Span, { end, timeoutMs }: Evidence): boolean {
  const recoveryMs = THRESHOLDS.recoveryTimeouts * timeoutMs;
  const reach = faults.map(({ cause, from, to }) => ({
    from: from - (cause.type === "SlowMessages" ? SLOW_LINK_DETECTION_MS : timeoutMs),
    // A request that a reset has lost waits for its timeout, although the link is back at once.
    to: to + Math.max(recoveryMs, cause.type === "Cut" && cause.times !== undefined ? THRESHOLDS.lagMs : 0),
  }));
  if (effect.to === Infinity && !reach.some(({ to }) => to >= end)) return false;
  const span = { from: effect.from, to: Math.max(effect.from + 1, Math.min(effect.to, end)) };
  return coveredMs(span, reach) > lengthOf(span) * 2 / 3;
}

/** A fault delays requests only if it affects the leader, the client's node, or together with others a quorum. */
function causeOfSymptom(symptom: TimedCause, roots: readonly Incident[], evidence: Evidence): Incident | undefined {
  const nearby = (root: Incident): readonly TimedCause[] =>
    root.episodes.filter((part) => precedes(part, symptom, evidence));
  const present = roots.filter((root) => root.cause.type in SIDE_EFFECTS && precedes(root, symptom, evidence));
  const victims = (root: Incident): readonly NodeId[] => nearby(root).flatMap(({ cause }) => impairedNodes(cause));
  const needed = [evidence.leaderAt(symptom.from), ...nodesOf(symptom.cause)];
  const isQuorumAffected = breaksQuorum(present.flatMap(victims), votersAt(symptom.from, evidence));
  const suspects = present.filter((root) => isQuorumAffected || victims(root).some((id) => needed.includes(id)));
  if (!accountFor(suspects.flatMap(nearby), symptom, evidence)) return undefined;
  // Among those that last long enough, the fault that began closest to the symptom is its trigger.
  const sufficient = suspects.filter((root) => accountFor(nearby(root), symptom, evidence));
  const significant = sufficient.filter((root) => isSignificant(root, evidence));
  return closestTo(symptom.from, [significant, sufficient].find(({ length }) => length > 0) ?? suspects);
}

function causeOfElection(election: Election, roots: readonly Incident[], evidence: Evidence): Incident | undefined {
  const { at, before, moveReason, node } = election;
  // A leader that shuts down transfers leadership just before it exits.
  const span = { from: at, to: at + evidence.timeoutMs };
  const victims = (root: Incident): readonly NodeId[] =>
    root.episodes.filter((part) => precedes(part, span, evidence)).flatMap(({ cause }) => impairedNodes(cause));
  const transfers = roots.filter((root) =>
    root.cause.type === "HandedOver" && root.cause.to === node &&
    overlaps(root, { from: at, to: at }, evidence.timeoutMs)
  );
  const transfer = closestTo(at, transfers);
  // A move right after an election completes that election, and so shares its cause.
  const isSecondStep = evidence.elections.some((other) => other.at < at && at - other.at < evidence.timeoutMs);
  if (INDEPENDENT_REASONS.some((reason) => reason === moveReason) && !isSecondStep) return transfer;
  const present = roots.filter((root) =>
    root.cause.type in SIDE_EFFECTS && root.cause.type !== "HandedOver" &&
    (isSignificant(root, evidence) || root.activeMs >= evidence.timeoutMs / 2) && victims(root).length > 0
  );
  const ofLeader = present.filter((root) => victims(root).some((id) => id === before));
  const outages = ofLeader.filter(({ cause }) => OUTAGES.includes(cause.type));
  const ofQuorum = breaksQuorum(present.flatMap(victims), votersAt(at, evidence)) ? present : [];
  return transfer ?? closestTo(at, outages) ?? closestTo(at, ofLeader) ?? closestTo(at, ofQuorum);
}

/** Whether `fault` began before `effect` ended, and the cluster may not yet have recovered when `effect` began. */
function precedes(fault: TimedCause, effect: Span, { timeoutMs }: Evidence): boolean {
  const timeouts = fault.cause.type === "HandedOver" ? 0.5 : THRESHOLDS.recoveryTimeouts;
  return overlaps({ from: fault.from, to: fault.to + timeouts * timeoutMs }, effect);
}

function closestTo(at: number, incidents: readonly Incident[]): Incident | undefined {
  const distance = (incident: Incident): number => -maxOf(incident.episodes, ({ from }) => -Math.abs(from - at));
  return incidents.toSorted((a, b) => distance(a) - distance(b))[0];
}

/** The nodes that a fault impairs, excluding those that only observe it. */
function impairedNodes(cause: Cause): readonly NodeId[] {
  if (cause.type === "Unheard") return [cause.node];
  if (cause.type === "Refused" && !cause.stopped) return [];
  const isIsolated = "senders" in cause && cause.senders.length < cause.receivers.length;
  return isIsolated ? cause.senders : nodesOf(cause);
}

function votersAt(at: number, evidence: Evidence): readonly NodeId[] {
  return evidence.votersAt?.(at) ?? evidence.voters;
}

function breaksQuorum(impaired: readonly NodeId[], voters: readonly NodeId[]): boolean {
  return voters.length > 1 && 2 * voters.filter((id) => !impaired.includes(id)).length <= voters.length;
}

function summarizeElections(elections: readonly Election[]): readonly Consequence[] {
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

/** A time in which a majority of the voters was unavailable. */
interface QuorumLoss extends Span {
  readonly unavailable: readonly NodeId[];
}

function isSameLoss(item: QuorumLoss, other: QuorumLoss): boolean {
  return overlaps(item, other) && item.unavailable.join() === other.unavailable.join();
}

/** The losses of the quorum that coincide with an incident or with its symptoms. */
function quorumLossesDuring(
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

function summarizeSymptoms(
  symptoms: readonly TimedCause[],
  loss: QuorumLoss | undefined,
  evidence: Evidence,
): readonly Consequence[] {
  const ms = maxOf(symptoms.filter(({ cause }) => cause.type === "WritesWaited"), longestDelayMs);
  const failures = symptoms.map(({ cause }) => cause).filter((cause) => cause.type === "FailedRequests");
  const total = (field: "refused" | "undecided"): number => failures.reduce((sum, item) => sum + item[field], 0);

  const effects: Consequence[] = [];
  if (loss !== undefined) effects.push({ type: "NoQuorum", unavailable: loss.unavailable });
  // Beside a lost quorum, a short measured wait would understate how long nothing could commit.
  if (ms > (loss === undefined ? 0 : evidence.timeoutMs)) effects.push({ type: "WritesWaited", ms });
  if (failures.length > 0) {
    effects.push({ type: "RequestsFailed", refused: total("refused"), undecided: total("undecided") });
  }
  return effects;
}
