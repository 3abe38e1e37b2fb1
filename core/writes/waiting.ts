// Decides when a write is submitted again after a leader has refused it, or has overwritten it.
//
// A write waits for one of two reasons, which differ in what happens to the node's later writes:
//
// | reason   | ends when                        | later writes                                                  |
// | -------- | -------------------------------- | ------------------------------------------------------------- |
// | `leader` | an election or a transfer ends   | wait behind it, because writes must take effect in order      |
// | `space`  | the leader's log has room for it | never wait: the write gives way to them, and is then rejected |
import { repeatsForSpace } from "../disk/writes.ts";

export type WaitReason = "leader" | "space";

export interface Wait {
  /** Why the latest attempt failed. */
  readonly reason: WaitReason;
  /** Whether nothing has happened since then that could change the answer. */
  readonly isPaused: boolean;
  /** When the write first waited for space. From then on it gives way, whatever the latest reason is. */
  readonly lacksSpaceSince: number | null;
  readonly deadline: number;
}

export interface WaitObservation {
  readonly now: number;
  readonly isLeader: boolean;
  /** Whether the node has writes that were never submitted. */
  readonly hasNewWrites: boolean;
  /** Whether the waiting writes fit into the free space that the leader has last reported. */
  readonly leaderHasRoom: boolean;
}

/** `giveWay` rejects the writes that lack space, and submits the others. `wait` submits no write, not even a new one. */
export type WaitOutcome = "submit" | "wait" | "giveWay";

/** Decides on the waiting writes of a node that could submit a batch now. */
export function decideWaits(waits: readonly Wait[], seen: WaitObservation): WaitOutcome {
  if (waits.some(awaitsLeader)) return "wait";
  // A leader measures its own log for each batch, and `rationLog` decides which writes give way.
  if (seen.isLeader || !waits.some(lacksSpace)) return "submit";
  // Only the leader knows whether a later write fits, so on a follower the writes that lack space give way to any.
  const mayRepeat = ({ deadline, lacksSpaceSince }: Wait): boolean =>
    lacksSpaceSince !== null && repeatsForSpace(seen.now - lacksSpaceSince, deadline - seen.now);
  if (seen.hasNewWrites || !waits.every(mayRepeat)) return "giveWay";
  // A batch in flight holds up later writes, so it is repeated only if it is likely to fit.
  return seen.leaderHasRoom && !waits.some(({ isPaused }) => isPaused) ? "submit" : "wait";
}

/** Whether a write holds up all of its node's writes until the next tick, or until there is news of a leader. */
export function awaitsLeader({ isPaused, reason }: Wait): boolean {
  return isPaused && reason === "leader";
}

export function lacksSpace(wait: Wait): boolean {
  return wait.lacksSpaceSince !== null && !awaitsLeader(wait);
}
