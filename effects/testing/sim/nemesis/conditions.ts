// The continuous faults of the simulated network.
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

/** The network conditions during the fault phase. */
export function continuousFaults({ faults }: Plan): Partial<LinkConditions> {
  const [minDelayMs, maxDelayMs] = faults.delayMs;
  const { loss, duplication, reordering } = faults;
  const lateMs = 10 * Math.max(maxDelayMs, 10);
  return { minDelayMs, maxDelayMs, loss, duplication, reordering, lateMs, snapshotBreaks: loss };
}
