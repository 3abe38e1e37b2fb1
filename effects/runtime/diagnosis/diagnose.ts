// The diagnosis behind `doctor`, `status` and `explain`. It attributes a symptom to a fault only if the fault coincides
// with it and could have caused it. Any other symptom is reported on its own, with an unknown cause.
import type { NodeId } from "../../../core/entry.ts";
import { nodesOf } from "../findings/affected_nodes.ts";
import type { Cause, Consequence, Finding } from "../findings/finding.ts";
import { groupBy } from "../../base/group_by.ts";
import type { Election, Evidence, TimedCause } from "./evidence.ts";
import { mergeLinks, sorted, splitLinks } from "./links.ts";
import { coveredMs, enclosingSpan, groupNearby, lengthOf, maxOf, overlaps, type Span, spanFrom } from "./span.ts";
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
/** Nodes notice one outage on different ticks, so a shorter gap does not show that the links worked. */
const MIN_WORKING_MS = 300;
/** Fewer short faults are a coincidence, not a series. */
const MIN_SERIES = 3;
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
    evidence.elections.map((one) => [one, causeOfElection(one, roots, evidence) ?? decisionOn(one)]),
  );
  const electionsOf = groupBy(evidence.elections, (election) => causes.get(election));
  const symptomsOf = groupBy(symptoms, (symptom) => {
    const move = evidence.elections.find((election) => isCostOfMove(symptom, election, evidence));
    return causeOfSymptom(symptom, roots, evidence) ?? (move && causes.get(move));
  });
  const findings: Finding[] = [];
  const unexplained = symptomsOf.get(undefined) ?? [];
  // A cluster that has no leader now gets a finding of its own, even if the cause is known.
  for (const symptom of symptoms) {
    if (symptom.cause.type !== "NoLeader" || symptom.to < Infinity || unexplained.includes(symptom)) continue;
    findings.push(toFinding({ ...symptom, cause: { type: "NoLeader", isExplained: true } }, []));
  }
  const losses = new Map<Finding, QuorumLoss>();
  for (const root of new Set([...roots, ...causes.values()])) {
    if (root === undefined) continue;
    const own = symptomsOf.get(root) ?? [];
    const elections = electionsOf.get(root) ?? [];
    if (isSignificant(root, evidence) || elections.length > 0) {
      const loss = quorumLossesDuring(root, own, faults, evidence).at(0);
      const finding = toFinding(withExplanation(root, roots), [
        ...root.cause.type === "LeaderChanged" ? [] : summarizeElections(elections),
        ...summarizeSymptoms(own, loss, evidence),
      ]);
      findings.push(finding);
      if (loss !== undefined) losses.set(finding, loss);
    } else unexplained.push(...own);
  }
  for (const symptom of mergeFacts(unexplained, evidence)) {
    if (isSignificant(symptom, evidence)) findings.push(toFinding(symptom, []));
  }
  for (const { at, before, isTimeUnknown, node, term } of electionsOf.get(undefined) ?? []) {
    const cause: Cause = { type: "LeaderChanged", node, term };
    if (before !== null) findings.push(toFinding({ cause, from: at, to: at, isTimeUnknown }, []));
  }
  const impact = ({ effects, from, to }: Finding): number =>
    effects.reduce((sum, effect) => sum + ("ms" in effect ? effect.ms : evidence.timeoutMs), 0) +
    ((to ?? evidence.end) - from) / 10;
  findings.sort((a, b) =>
    Number(b.to === null) - Number(a.to === null) || Number(isPlannedMove(a)) - Number(isPlannedMove(b)) ||
    impact(b) - impact(a)
  );
  return withEachLossOnce(findings, losses);
}

/** The faults of several nodes lose one quorum together. Only the first of their findings says so, which a summary keeps. */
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
    facts.find((one) =>
      one.cause.type === "HandedOver" && one.cause.from === election.before && one.cause.to === election.node &&
      overlaps(one, { from: election.at, to: election.at }, timeoutMs)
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
    facts: facts.filter((one) => !transfers.has(one)),
    elections: elections.map((one) => ({ ...one, before: (interim.get(one)?.won ?? one).before })),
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
      isStarved(source) && isDelay(type) ? source.episodes.map((one) => widen(one, STARVED_MARGIN_MS)) : source.episodes
    )
    .filter((part) => !isTransferee(part) || overlaps(part, fault, evidence.timeoutMs / 2))
    .filter(isAffected);
  return accountFor(sources, fault, evidence);
}

function isStarved({ cause }: Incident): boolean {
  return cause.type === "StoodStill" && (cause.times ?? 1) >= 3;
}

/** A stall is recorded when it is over, so only the lasting delays that a series of them explains show that it continues. */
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

/** Whether the faults last about as long as `effect`. A fault that has ended never accounts for a lasting problem. */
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
    : elections.map((one) => ({ type: "Elected", node: one.node, term: one.term, ...detailsOf(one) }));
}

/** A time in which a majority of the voters was unavailable. */
interface QuorumLoss extends Span {
  readonly unavailable: readonly NodeId[];
}

function isSameLoss(one: QuorumLoss, other: QuorumLoss): boolean {
  return overlaps(one, other) && one.unavailable.join() === other.unavailable.join();
}

/** The losses of the quorum that coincide with an incident or with its symptoms. */
function quorumLossesDuring(
  root: Incident,
  symptoms: readonly TimedCause[],
  faults: readonly TimedCause[],
  evidence: Evidence,
): readonly QuorumLoss[] {
  const outages = faults.filter((one) => OUTAGES.includes(one.cause.type) && longestDelayMs(one) >= evidence.timeoutMs);
  // A stalled or crashed majority records no symptom, and the other nodes may have had no request to lose.
  const silences = root.cause.type === "StoodStill" || root.cause.type === "Crashed" ? root.parts : [];
  return [...symptoms, ...silences].filter((one) => lengthOf(one) >= evidence.timeoutMs).flatMap(({ from, to }) => {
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
  const total = (field: "refused" | "undecided"): number => failures.reduce((sum, one) => sum + one[field], 0);

  const effects: Consequence[] = [];
  if (loss !== undefined) effects.push({ type: "NoQuorum", unavailable: loss.unavailable });
  // Beside a lost quorum, a short measured wait would understate how long nothing could commit.
  if (ms > (loss === undefined ? 0 : evidence.timeoutMs)) effects.push({ type: "WritesWaited", ms });
  if (failures.length > 0) {
    effects.push({ type: "RequestsFailed", refused: total("refused"), undecided: total("undecided") });
  }
  return effects;
}

/** Merged facts. The fault was present during `parts`, but not necessarily between them. */
interface Incident extends TimedCause {
  readonly activeMs: number;
  readonly parts: readonly TimedCause[];
  /** The periods in which the fault can explain other problems. */
  readonly episodes: readonly TimedCause[];
}

/** The facts about one node or one pair of nodes that lie close together. */
type Group = TimedCause & Pick<Incident, "parts">;

function mergeFacts(facts: readonly TimedCause[], { crashPrecisionMs, timeoutMs, end }: Evidence): readonly Incident[] {
  const isNear = (a: number, b: number, withinMs = THRESHOLDS.recoveryTimeouts * timeoutMs): boolean =>
    a === b || Math.abs(a - b) <= withinMs;
  // Nodes that crash together, as in a power failure, are one subject. A crash of one of them alone is another.
  const crashes = facts.filter(({ cause }) => cause.type === "Crashed");
  const together = groupBy(
    crashes,
    (a) => crashes.find((b) => isNear(a.from, b.from, crashPrecisionMs) && isNear(a.to, b.to, crashPrecisionMs)),
  );
  const crashSubjects = new Map([...together.values()].flatMap((parts) => {
    const nodes = sorted(parts.flatMap(({ cause }) => nodesOf(cause)));
    return parts.map((part) => [part, `Crashed ${nodes}`] as const);
  }));
  const bySubject = [...groupBy(facts, (one) => crashSubjects.get(one) ?? subjectOf(one.cause)).values()]
    .flatMap((same) => joinSeries(groupNearby(same, maxGapMs(same[0].cause, timeoutMs)), timeoutMs));
  const groups = joinInterleavedCrashes(bySubject);
  // Faults of several links are one incident only if they coincide, as in a partition.
  const spans = groups.map((parts) => ({ ...extentOf(parts), cause: parts[0].cause, parts }));
  // A link that failed after another, or recovered long before it, had an outage of its own.
  const worksDuring = (a: Group, b: Group): boolean =>
    hasWorked(a.parts, { from: b.from + MIN_WORKING_MS, to: a.from + MIN_WORKING_MS }) ||
    hasWorked(a.parts, { from: a.to, to: b.to - timeoutMs });
  const coincide = (a: Group, b: Group): boolean =>
    isNear(a.from, b.from) && !worksDuring(a, b) && !worksDuring(b, a) &&
    (Number.isFinite(a.to) === Number.isFinite(b.to) || (a.to < b.to ? a : b).isEndUnknown === true);
  const simultaneous = groupBy(groups.keys(), (i) => {
    const { cause } = spans[i];
    if (!("senders" in cause)) return i;
    return spans.findIndex((other) => other.cause.type === cause.type && coincide(other, spans[i]));
  });
  return [...simultaneous.values()].flatMap((indexes) => byLinks(indexes.flatMap((i) => groups[i]))).map((parts) => {
    const active = parts.map(({ from, to, activeMs }) => ({ from, to: activeMs === undefined ? to : from + activeMs }));
    const span = extentOf(parts);
    const cause = mergeCauses(parts, end);
    const episodes = episodesOf({ ...span, cause }, parts, timeoutMs);
    return { ...span, cause, activeMs: coveredMs({ ...span, to: end }, active), episodes, parts };
  });
}

/** A series of crashes includes every other crash of its nodes within its time, or its count would be too low. */
function joinInterleavedCrashes(groups: readonly (readonly TimedCause[])[]): readonly (readonly TimedCause[])[] {
  const includes = (series: readonly TimedCause[], others: readonly TimedCause[]): boolean => {
    const { from, to } = enclosingSpan(series);
    const nodes = series.flatMap(({ cause }) => nodesOf(cause));
    return others.some((one) => one.to > from && one.from < to && nodesOf(one.cause).some((id) => nodes.includes(id)));
  };
  const joined: (readonly TimedCause[])[] = [];
  const add = (group: readonly TimedCause[]): void => {
    const i = group[0].cause.type !== "Crashed"
      ? -1
      : joined.findIndex((other) =>
        other[0].cause.type === "Crashed" && (includes(group, other) || includes(other, group))
      );
    if (i < 0) joined.push(group);
    else add([...joined.splice(i, 1)[0], ...group].sort((a, b) => a.from - b.from));
  };
  groups.forEach(add);
  return joined;
}

/** Joins short outages of one link or process that keep recurring. On their own, most would be too small to report. */
function joinSeries(groups: readonly (readonly TimedCause[])[], timeoutMs: number): readonly (readonly TimedCause[])[] {
  const isShort = (parts: readonly TimedCause[]): boolean =>
    parts.every((part) => mayRecur(part.cause) && !part.isEndUnknown && lengthOf(part) < timeoutMs) &&
    parts.some((part) => part.cause.type === "Cut" || longestDelayMs(part) >= THRESHOLDS.longDelayMs);
  const short = groups.filter(isShort).map((parts) => ({ ...enclosingSpan(parts), parts }));
  const series = groupNearby(short, THRESHOLDS.restartGapMs).filter(({ length }) => length >= MIN_SERIES).map(
    enclosingSpan,
  );
  // A series includes the longer outages within its time, or its count would be too low.
  const joined = groupBy(groups, (parts) => series.find((span) => overlaps(span, parts[0])) ?? parts);
  return Array.from(joined.values(), (near) => near.flat());
}

function mayRecur({ type }: Cause): boolean {
  return type === "Cut" || type === "StoodStill";
}

/** Restarts, silences and the faults of a series can be far apart. Other incidents are continuous. */
function episodesOf(whole: TimedCause, parts: readonly TimedCause[], timeoutMs: number): readonly TimedCause[] {
  const { cause } = whole;
  if (["Crashed", "Restarted", "Unheard"].includes(cause.type)) return parts;
  if (!mayRecur(cause)) return [whole];
  // The journals merge the symptoms of faults that are this close.
  return groupNearby(parts, Math.max(THRESHOLDS.lagMs, maxGapMs(cause, timeoutMs))).map((near) => ({
    ...extentOf(near),
    cause,
  }));
}

/** The outages of some links, between which all of them are known to have worked. */
function outagesOf(parts: readonly TimedCause[]): readonly Span[] {
  const outages: Omit<TimedCause, "cause">[] = [];
  for (const next of groupNearby(parts, MIN_WORKING_MS).map(extentOf)) {
    const last = outages.at(-1);
    const unfinished = last?.isEndUnknown && !hasWorked(parts, { from: last.to, to: next.from })
      ? outages.pop()
      : undefined;
    outages.push({ ...next, from: (unfinished ?? next).from });
  }
  return outages;
}

/** Whether a link of these cuts is known to have carried a message during `span`. */
function hasWorked(cuts: readonly TimedCause[], span: Span): boolean {
  return cuts.some(({ betweenArrivals: gap }) =>
    gap !== undefined && [gap.from, gap.to].some((at) => at >= span.from && at < span.to)
  );
}

function byLinks(parts: readonly TimedCause[]): readonly (readonly TimedCause[])[] {
  const links = parts.flatMap((part) => "senders" in part.cause ? [{ ...part, cause: part.cause }] : []);
  return links.length === 0 ? [parts] : splitLinks(links, ({ cause }) => cause);
}

/** The span of all parts. Its end is known if the end of the last part is. */
function extentOf(parts: readonly TimedCause[]): Omit<TimedCause, "cause"> {
  const isTimeUnknown = parts.every((part) => part.isTimeUnknown);
  const span = { ...enclosingSpan(parts), ...isTimeUnknown && { isTimeUnknown } };
  return parts.some(({ isEndUnknown, to }) => to === span.to && !isEndUnknown) ? span : { ...span, isEndUnknown: true };
}

function subjectOf(cause: Cause): string {
  if (cause.type === "Restarted") return cause.type;
  // Every node reports the same difference, each at the index at which it has noticed it.
  if (cause.type === "Alert" && cause.code === "ReplicasDiffer") return cause.code;
  const nodes = "node" in cause ? [cause.node] : sorted(nodesOf(cause));
  return `${cause.type} ${nodes} ${"what" in cause ? cause.what : ""}`;
}

function maxGapMs({ type }: Cause, timeoutMs: number): number {
  if (type === "Crashed" || type === "Restarted") return THRESHOLDS.restartGapMs;
  if (type === "WritesWaited" || type === "Unheard") return THRESHOLDS.lagMs;
  if (type === "HandedOver" || type === "Down" || type === "NoLeader") return 0;
  return type === "StoodStill" ? timeoutMs : THRESHOLDS.recoveryTimeouts * timeoutMs;
}

function mergeCauses(parts: readonly TimedCause[], end: number): Cause {
  const [{ cause }] = parts;
  const all = <C extends Cause>(like: C): readonly C[] =>
    parts.map((part) => part.cause).filter((other): other is C => other.type === like.type);
  const sum = <C extends Cause>(like: C, value: (cause: C) => number): number =>
    all(like).reduce((total, one) => total + value(one), 0);
  switch (cause.type) {
    case "StoodStill": {
      const times = sum(cause, ({ times = 1 }) => times);
      return times === 1 ? cause : { ...cause, times };
    }
    case "Unheard": {
      const times = groupNearby(parts, MIN_WORKING_MS).length;
      const removal = all(cause).some(({ isRemoved }) => isRemoved) && { isRemoved: true };
      return { ...cause, ...removal, by: sorted(all(cause).flatMap(({ by }) => by)), ...times > 1 && { times } };
    }
    case "Crashed": {
      const byNode = groupBy(all(cause), ({ node }) => node);
      const main = [...byNode.values()].find(([{ leader }]) => leader)?.[0] ?? cause;
      const others = sorted(byNode.keys()).filter((id) => id !== main.node);
      return {
        ...main,
        times: maxOf([...byNode.values()], ({ length }) => length),
        ...others.length > 0 && { others },
      };
    }
    case "Alert": // The latest report of a difference names the nodes that differ now.
      return parts.reduce((latest, part) => part.to > latest.to ? part : latest).cause;
    case "Empty":
      return all(cause).find(({ isInSecondCluster }) => isInSecondCluster) ?? cause;
    case "Restarted": {
      const byNode = groupBy(all(cause).flatMap(({ nodes }) => nodes), (id) => id);
      const times = maxOf([...byNode.values()], ({ length }) => length);
      return { ...cause, nodes: sorted(byNode.keys()), ...times > 1 && { times } };
    }
    case "SlowDisk":
      return { ...cause, slowestMs: maxOf(all(cause), ({ slowestMs }) => slowestMs) };
    case "WritesWaited":
      return { ...cause, slowestMs: maxOf(parts, longestDelayMs) };
    case "Behind":
      return { ...cause, entries: maxOf(all(cause), ({ entries }) => entries) };
    case "Overload":
      return { ...cause, refused: sum(cause, ({ refused }) => refused) };
    case "FailedRequests":
      return { ...cause, refused: sum(cause, (one) => one.refused), undecided: sum(cause, (one) => one.undecided) };
    case "Cut": {
      // An outage of a rarely used link can cover a time in which another link of the same incident worked.
      const byLink = groupBy(parts, ({ cause }) => "senders" in cause ? `${cause.senders} ${cause.receivers}` : "");
      const recorded = [...byLink.values()].filter(([first]) => first.betweenArrivals !== undefined);
      const [outages] = [parts, ...recorded].map(outagesOf).sort((a, b) => b.length - a.length);
      const longestMs = maxOf(outages, ({ from, to }) => Math.min(to, end) - from);
      return { ...cause, ...mergeLinks(all(cause)), ...outages.length > 1 && { times: outages.length, longestMs } };
    }
    case "LockedOut":
      return { ...cause, ...mergeLinks(all(cause)) };
    case "SlowMessages":
      return { ...cause, ...mergeLinks(all(cause)), slowestMs: maxOf(all(cause), ({ slowestMs }) => slowestMs) };
    case "LostMessages":
      return {
        ...cause,
        ...mergeLinks(all(cause)),
        lost: sum(cause, (one) => one.lost),
        of: sum(cause, (one) => one.of),
      };
    default:
      return cause;
  }
}

/** The longest single delay that a fact stands for. */
function longestDelayMs({ cause, activeMs, ...span }: TimedCause): number {
  if ("slowestMs" in cause && typeof cause.slowestMs === "number") return cause.slowestMs;
  return (activeMs ?? lengthOf(span)) / ("times" in cause ? cause.times ?? 1 : 1);
}
