// When a requested transfer starts. Its target may have failed a moment ago, so the leader polls the possible targets
// first, and keeps serving until one has answered.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import { heardVoters, outranks, promptMs } from "./contact.ts";
import type { Timing } from "./links.ts";
import type { MoveReason } from "./reasons.ts";
import { possibleSuccessors, restrictTo } from "./successors.ts";
import type { LeadershipView, Leading, OtherVoter, Poll } from "./view.ts";

export interface RequestedTransfer {
  /** None if the leader chooses. */
  readonly to: Option<NodeId>;
  /** The voters that the leader should not choose. */
  readonly removed: readonly NodeId[];
}

export type TransferVerdict =
  | { readonly type: "Start"; readonly among: Option<readonly NodeId[]> }
  /** No target has answered within an election timeout, after which the reducer gives up a transfer too. */
  | { readonly type: "GiveUp" };

/** A closing leader has no time for a poll, and a follower that asks to replace a slow leader has just been heard. */
const POLLED_REASONS: readonly string[] = ["Requested", "Removal"] satisfies MoveReason[];

/** The reducer answers at once if a request has no valid target, or repeats the transfer to `current`. */
export function needsPoll(
  request: RequestedTransfer,
  reason: string,
  leading: Leading,
  current: NodeId | undefined,
): boolean {
  const targets = targetsOf(request, leading);
  return POLLED_REASONS.includes(reason) && targets.length > 0 && !targets.some(({ id }) => id === current);
}

/**
 * How long a follower waits for a transfer. It cannot know how long the leader's poll takes, so it extends a timeout that
 * is shorter than the default by what a poll may take on slow links.
 */
export function forwardedTimeoutMs(timeoutMs: number, defaultMs: number, timing: Timing): number {
  return Math.max(timeoutMs, Math.min(timeoutMs + 2 * promptMs(timing), defaultMs));
}

function targetsOf({ removed, to }: RequestedTransfer, leading: Leading): readonly OtherVoter[] {
  return O.isSome(to) ? leading.voters.filter(({ id }) => id === to.value) : possibleSuccessors(leading, removed);
}

/** None while the poll must continue. */
export function decideTransfer(request: RequestedTransfer, poll: Poll, view: LeadershipView): Option<TransferVerdict> {
  if (O.isSome(view.leading)) {
    const leading = view.leading.value;
    const targets = targetsOf(request, leading);
    const able = targets.filter(({ id }) => poll.answers.get(id)?.isStalled === false);
    const isAwaited = heardVoters(view, leading).some((voter) =>
      targets.includes(voter) && !poll.answers.has(voter.id) && poll.elapsedMs < graceMs(voter, able, poll, view)
    );
    if (targets.length === 0 || (able.length > 0 && !isAwaited)) {
      return O.some({ type: "Start", among: restrictTo(able, view, leading) });
    }
  }
  return poll.elapsedMs >= view.timing.electionMs ? O.some({ type: "GiveUp" }) : O.none;
}

/** How long the poll waits for `voter` once others are `able`, so that the quickest answer does not decide the order. */
function graceMs(voter: OtherVoter, able: readonly OtherVoter[], poll: Poll, { timing }: LeadershipView): number {
  if (able.some((other) => outranks(other, voter))) return 0;
  const maxMs = Math.min(poll.timeoutMs, timing.electionMs) / 2;
  return able.every((other) => outranks(voter, other)) ? maxMs : Math.min(maxMs, promptMs(timing));
}
