// Which nodes a fault impairs, and for how long it can explain other problems. The steps of `diagnose.ts` share these
// rules. `timeoutMs` is the election timeout.
import type { NodeId } from "../../../core/entry.ts";
import { nodesOf } from "../findings/affected_nodes.ts";
import type { Cause } from "../findings/finding.ts";
import type { Evidence, TimedCause } from "./evidence.ts";
import { coveredMs, lengthOf, overlaps, type Span } from "./span.ts";
import { THRESHOLDS } from "../findings/thresholds.ts";

export type CauseTypes = readonly Cause["type"][];

/** Faults that take a node out of the quorum. */
export const OUTAGES: CauseTypes = ["StoodStill", "Crashed", "Restarted", "Down", "Refused", "LostData", "Empty"];

/** Nodes take the minimum of several round trips, so they notice a slow link this late. */
const SLOW_LINK_DETECTION_MS = 20_000;

/** The nodes that a fault impairs, excluding those that only observe it. */
export function impairedNodes(cause: Cause): readonly NodeId[] {
  if (cause.type === "Unheard") return [cause.node];
  if (cause.type === "Refused" && !cause.stopped) return [];
  const isIsolated = "senders" in cause && cause.senders.length < cause.receivers.length;
  return isIsolated ? cause.senders : nodesOf(cause);
}

/**
 * Whether the faults, with the time to detect them and to recover, cover more than two thirds of `effect`. A fault that
 * has ended never accounts for an ongoing problem.
 */
export function accountFor(faults: readonly TimedCause[], effect: Span, { end, timeoutMs }: Evidence): boolean {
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

/** Whether `fault` began before `effect` ended, and the cluster may not yet have recovered when `effect` began. */
export function precedes(fault: TimedCause, effect: Span, { timeoutMs }: Evidence): boolean {
  const timeouts = fault.cause.type === "HandedOver" ? 0.5 : THRESHOLDS.recoveryTimeouts;
  return overlaps({ from: fault.from, to: fault.to + timeouts * timeoutMs }, effect);
}

export function votersAt(at: number, evidence: Evidence): readonly NodeId[] {
  return evidence.votersAt?.(at) ?? evidence.voters;
}

export function breaksQuorum(impaired: readonly NodeId[], voters: readonly NodeId[]): boolean {
  return voters.length > 1 && 2 * voters.filter((id) => !impaired.includes(id)).length <= voters.length;
}
