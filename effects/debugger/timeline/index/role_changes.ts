// Lists the steps in which a node changed its role, its term or its leader, and finds the `TimeoutNow` that caused a campaign.
import type { NodeId } from "../../../../core/entry.ts";
import type { RoleChanged, RoleChangeReason } from "../../../../core/outbox.ts";
import { groupBy } from "../../../base/group_by.ts";
import { countUpTo } from "../../../base/collections/binary_search.ts";
import { STEP_FLAGS, type Timeline, type TimelineRun } from "../timeline.ts";
import { findStep, nodeAt, oncePerTimeline, stepsWhere } from "./steps.ts";

/** A change of a node's role, term or leader. */
export interface RoleChange extends Omit<RoleChanged, "reason" | "type"> {
  readonly step: number;
  readonly node: NodeId;
  /** Null in another implementation's log, which shows only the states. */
  readonly reason: RoleChangeReason | null;
}

/** All role changes, in order. */
export const roleChangesOf: (timeline: Timeline) => readonly RoleChange[] = oncePerTimeline((timeline) =>
  [...stepsWhere(timeline, { flags: STEP_FLAGS.role })].flatMap((step): readonly RoleChange[] => {
    const { node, outbox } = timeline.step(step);
    const effects = outbox.filter((effect) => effect.type === "RoleChanged");
    if (effects.length > 0) return effects.map((effect) => ({ ...effect, step, node }));
    const { lead, role, term } = timeline.after(step);
    return [{ step, node, from: timeline.before(step).role, to: role, term, lead, reason: null }];
  })
);

const roleChangesByNode = oncePerTimeline((timeline: Timeline) => groupBy(roleChangesOf(timeline), ({ node }) => node));

/** The first role change in `run` after step `after`. */
export function nextRoleChange(timeline: Timeline, { last, node }: TimelineRun, after: number): RoleChange | null {
  const changes = roleChangesByNode(timeline).get(node) ?? [];
  const change = changes.at(countUpTo(changes.length, (i) => changes[i].step, after));
  return change !== undefined && change.step <= last ? change : null;
}

/** A received `TimeoutNow`. */
export interface TakeoverRequest {
  /** The receiving step. */
  readonly step: number;
  /**
   * Why the leader sent it: to transfer its leadership, or to nominate a successor after losing its quorum. Null if the
   * leader's step is not recorded.
   */
  readonly purpose: "transfer" | "nomination" | null;
}

/** The last request that the node of `step` received up to that step. Its campaign may wait for a change to apply. */
export function takeoverRequestAt(timeline: Timeline, last: number): TakeoverRequest | null {
  const step = findStep(timeline, { node: nodeAt(timeline, last), types: ["TimeoutNow"], last, backwards: true });
  if (step === null) return null;
  const { cause } = timeline.step(step);
  if (cause === null) return { step, purpose: null };
  const lostQuorum = timeline.step(cause).outbox.some((effect) =>
    effect.type === "RoleChanged" && effect.reason.type === "QuorumInactive"
  );
  return { step, purpose: lostQuorum ? "nomination" : "transfer" };
}
