// The network's continuous faults, such as loss and latency. They apply to all links for the whole fault phase, unlike a
// plan's events.
import type { LinkConditions } from "../../../runtime/transport/memory/network_conditions.ts";
import type { Plan } from "../plan/plan.ts";

/** The network without faults. */
export const HEALED_NETWORK: Partial<LinkConditions> = {
  minDelayMs: 1,
  maxDelayMs: 5,
  loss: 0,
  duplication: 0,
  reordering: 0,
  snapshotBreaks: 0,
};

/** A reordered message is late by up to this many times the longest normal delay, or `MIN_LATE_MS` if that is more. */
const REORDERING_FACTOR = 10;
const MIN_LATE_MS = 100;
/** The network conditions during the fault phase. */
export function continuousFaults({ faults }: Plan): Partial<LinkConditions> {
  const [minDelayMs, maxDelayMs] = faults.delayMs;
  const { loss, duplication, reordering } = faults;
  const lateMs = Math.max(REORDERING_FACTOR * maxDelayMs, MIN_LATE_MS);
  return { minDelayMs, maxDelayMs, loss, duplication, reordering, lateMs, snapshotBreaks: loss };
}
