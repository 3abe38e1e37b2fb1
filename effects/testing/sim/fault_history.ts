// Decides whether faults may explain a delay in a simulation. Some checks are stricter as long as none can.
import type { PlannedEvent } from "../trials/events.ts";
import type { FaultName } from "../trials/faults.ts";
import type { Plan } from "./plan/plan.ts";

/** These delay no member. Writes are lost in a crash, which is counted too, or when a removed node is switched off. */
const HARMLESS_FAULTS: readonly string[] = ["memberChanges", "clientRetries", "lostWrites"] satisfies FaultName[];

/** A crash or a partition no longer disturbs a cluster this many election timeouts after its end. */
const SETTLING_TIMEOUTS = 20;

export interface FaultHistory {
  readonly plan: Plan;
  /** How many faults of each kind have been injected so far. */
  readonly counts: Readonly<Record<FaultName, number>>;
  /** The faults of the lasting phase are not counted. */
  readonly hasLastingFaults: boolean;
}

/** Whether any fault has been injected that can delay a member, other than the `ignored` events. */
export function hasHadFaults(
  { counts, hasLastingFaults, plan }: FaultHistory,
  ignored: readonly PlannedEvent[] = [],
): boolean {
  if (hasLastingFaults || plan.faults.loss + plan.faults.reordering > 0) return true;
  const harmful = Object.entries(counts).filter(([name]) => !HARMLESS_FAULTS.includes(name));
  return harmful.some(([name, count]) => count > ignored.filter(({ type }) => type === name).length);
}

/** Like `hasHadFaults`, but false again if the only faults were crashes and partitions that ended long ago. */
export function isDisturbed(history: FaultHistory, now: number): boolean {
  const { electionMs, events } = history.plan;
  const isSettled = (event: PlannedEvent): boolean =>
    (event.type === "crashes" || event.type === "partitions") &&
    event.at + event.forMs < now - SETTLING_TIMEOUTS * electionMs;
  const begun = events.filter(({ at, type }) => type !== "memberChanges" && at <= now);
  return hasHadFaults(history, begun.every(isSettled) ? events.filter(isSettled) : []);
}
