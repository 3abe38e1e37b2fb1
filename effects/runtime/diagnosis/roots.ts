// Finds the *roots* of a diagnosis: the incidents that are not side effects of other faults. For example, the silent
// links of a crashed node are side effects of the crash.
//
// An *incident* is a group of related facts, and its *episodes* are the periods in which it can explain others.
// `StoodStill` is a stalled process, `Cut` a partition, and `HandedOver` a leadership transfer.
import { nodesOf } from "../findings/affected_nodes.ts";
import type { Cause } from "../findings/finding.ts";
import type { Evidence, TimedCause } from "./evidence.ts";
import { type Incident, mergeFacts, MIN_SERIES } from "./incidents.ts";
import { longestDelayMs } from "./merge_causes.ts";
import { MIN_WORKING_MS, outagesOf } from "./outages.ts";
import { lengthOf, maxOf, overlaps, type Span } from "./span.ts";
import { THRESHOLDS } from "../findings/thresholds.ts";
import { accountFor, type CauseTypes, impairedNodes } from "./influence.ts";

/** The symptoms that an unavailable node causes on its peers. */
const OUTAGE_SEEN_BY_PEERS: CauseTypes = ["Cut", "LostMessages", "SlowMessages", "Behind", "Unheard"];

/** The misleading facts that each fault produces. A fault that is not listed delays no request. */
export const SIDE_EFFECTS: Partial<Record<Cause["type"], CauseTypes>> = {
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

/** A starved process shows only its longer stalls. The shorter ones, up to this much earlier or later, delay it too. */
const STARVED_MARGIN_MS = 10_000;

/** The incidents that are not side effects of others. */
export function rootsOf(faults: readonly TimedCause[], evidence: Evidence): readonly Incident[] {
  const candidates = mergeFacts(faults, evidence).filter((incident) => isSignificant(incident, evidence));
  const independent = faults.filter((fault) => !isSideEffect(fault, candidates, evidence));
  return mergeFacts(independent, evidence)
    .map((root) => isStillStarved(root, faults, evidence) ? { ...root, to: Infinity } : root);
}

/** Filters out the brief delays that every busy machine has. */
export function isSignificant({ activeMs, cause, from, parts, to }: Incident, { end, timeoutMs }: Evidence): boolean {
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
  // A fault that explains the replacement of a leader also explains the complaint that led to it.
  const isComplaint = fault.cause.type === "Alert" && fault.cause.code === "SlowLeader";
  const type = isComplaint ? "HandedOver" : fault.cause.type;
  if (isMigration(fault.cause)) return false;
  const sources = candidates.filter(({ cause }) => canCause(cause, type))
    .flatMap((source) => periodsOfInfluence(source, type))
    // A fault of a transfer's target explains that transfer only if it was still present, and so had delayed it.
    .filter((part) => !sparesFormerLeader(part.cause, fault.cause) || overlaps(part, fault, evidence.timeoutMs / 2))
    .filter(({ cause }) => concernsSameNodes(cause, fault.cause));
  return accountFor(sources, fault, evidence);
}

export function isMigration(cause: Cause): boolean {
  return cause.type === "SlowApply" && cause.migrating !== undefined;
}

function canCause(source: Cause, type: Cause["type"]): boolean {
  // A node with a full disk stops taking entries.
  if (source.type === "Alert") return source.code === "DiskFull" && type === "Behind";
  // A migration in memory blocks its process.
  if (isMigration(source) && ["StoodStill", "SlowApply", "Behind"].includes(type)) return true;
  return SIDE_EFFECTS[source.type]?.includes(type) ?? false;
}

/** The periods in which `source` can explain a fault of this `type`. */
function periodsOfInfluence(source: Incident, type: Cause["type"]): readonly TimedCause[] {
  if (!isStarved(source) || !isDelay(type)) return source.episodes;
  return source.episodes.map((episode) => widen(episode, STARVED_MARGIN_MS));
}

/** Whether `effect` is a leadership transfer, and `source` has not impaired the leader that made it. */
function sparesFormerLeader(source: Cause, effect: Cause): boolean {
  return effect.type === "HandedOver" && !impairedNodes(source).includes(effect.from);
}

function concernsSameNodes(source: Cause, effect: Cause): boolean {
  const nodes = impairedNodes(effect);
  // A faulty link says nothing about the other links of its nodes.
  if ("senders" in source && "senders" in effect) return nodes.every((id) => nodesOf(source).includes(id));
  return source.type === "Overload" || impairedNodes(source).some((id) => nodes.includes(id));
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
