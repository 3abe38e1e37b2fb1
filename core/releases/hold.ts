// Holds a release back until an operator asks for it, so that every node can still be rolled back.
//
// Both the hold and the request are declarations of members, and not log entries. A request therefore reaches any leader, and
// lasts only as long as its call: it cannot let a later build of the same version pass.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import { awaitedMembers, newestOf, type Rollout } from "./rollout.ts";

export interface HoldView {
  /** Whether some member has the option `release: "manual"`. */
  readonly isManual: boolean;
  /** Whether the cluster has had neither a version nor a command, so that there is nothing to roll back to. */
  readonly isUnborn: boolean;
  /** Whether this node, or a peer that is connected to it, has a pending call of `release`. */
  readonly isRequested: boolean;
  /** Whether the leader has begun the switch. It finishes that, even if the call times out meanwhile. */
  readonly hasBegun: boolean;
}

export function isHeld({ hasBegun, isManual, isRequested, isUnborn }: HoldView): boolean {
  return isManual && !isUnborn && !isRequested && !hasBegun;
}

/** The members because of which a switch will not happen without an operator. */
export interface Blockers {
  /** Their trial has failed, they run another release, or they are down and have not passed their trial. */
  readonly type: "Failed" | "Outdated" | "Down";
  readonly members: readonly NodeId[];
}

/** A running member that has yet to finish its trial blocks nothing, so a call of `release` waits for it. */
export function blockersOf(
  rollout: Rollout,
  { down, failed }: { readonly down: readonly NodeId[]; readonly failed: readonly NodeId[] },
): Option<Blockers> {
  const all: readonly Blockers[] = [
    { type: "Failed", members: failed },
    { type: "Outdated", members: awaitedMembers({ ...rollout, unproven: [] }) },
    { type: "Down", members: rollout.unproven.filter((id) => down.includes(id)) },
  ];
  return O.fromNullable(all.find(({ members }) => members.length > 0));
}

/** The highest version that any member has. A node that still runs the old release waits for it too. */
export function awaitedVersion(rollout: Rollout): number {
  return Math.max(newestOf(rollout), ...rollout.declared.values());
}
