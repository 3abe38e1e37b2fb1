// The continuous faults of the simulated network.
import type { LinkConditions } from "../../../runtime/transport/memory/network_conditions.ts";
import type { Plan } from "../plan/plan.ts";

/** The network without faults. */
export const HEALED_NETWORK: Partial<LinkConditions> = {
  leastDelayMs: 1,
  mostDelayMs: 5,
  loss: 0,
  duplication: 0,
  reordering: 0,
  snapshotBreaks: 0,
};

/** The network conditions during the fault phase. */
export function continuousFaults({ faults }: Plan): Partial<LinkConditions> {
  const [leastDelayMs, mostDelayMs] = faults.delayMs;
  const { loss, duplication, reordering } = faults;
  const lateMs = 10 * Math.max(mostDelayMs, 10);
  return { leastDelayMs, mostDelayMs, loss, duplication, reordering, lateMs, snapshotBreaks: loss };
}
