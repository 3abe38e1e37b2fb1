// Which voters may take over from a leader that resigns (`resignation.ts`), or that was asked to hand over
// (`requested_transfer.ts`). The reducer picks one of them (`../succession.ts`).
//
// A voter *stays* unless it has announced that it is leaving the cluster. It *was heard* if it has answered the leader
// recently (`contact.ts`).
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import { heardVoters, inTurn, withoutSlow } from "./contact.ts";
import type { ConnectedMember, LeadershipView, Leading, OtherVoter, ResignAction } from "./view.ts";

/** A resignation that cannot wait for a poll. It prefers the voters that were heard recently. */
export function resign(
  reason: string,
  view: LeadershipView,
  leading: Leading,
  removed: readonly NodeId[] = [],
): ResignAction {
  const successors = possibleSuccessors({ voters: heardVoters(view, leading) }, removed);
  return { type: "Resign", reason, among: restrictTo(withoutSlow(view, successors), view, leading) };
}

/** Avoids the voters that are leaving or about to be `removed`, unless no other is connected. */
export function possibleSuccessors(
  { voters }: Pick<Leading, "voters">,
  removed: readonly NodeId[],
): readonly OtherVoter[] {
  const staying = voters.filter(({ id, isLeaving }) => !isLeaving && !removed.includes(id));
  return staying.some(({ silentMs }) => silentMs < Infinity) ? staying : voters;
}

/** The `among` of a resignation in favor of `voters`. None if the reducer may choose freely. */
export function restrictTo(
  voters: readonly OtherVoter[],
  view: LeadershipView,
  leading: Leading,
): ResignAction["among"] {
  return voters.length === leading.voters.length ? O.none : O.some(inTurn(view.id, voters));
}

/** The voters that are connected, stay in the cluster, and were heard recently. */
export function availableVoters(view: LeadershipView, leading: Leading): readonly ConnectedMember[] {
  return stayingVoters(view, leading).filter(({ id }) => wasHeard(id, view, leading));
}

export function wasHeard(id: NodeId, view: LeadershipView, leading: Leading): boolean {
  return heardVoters(view, leading).some((voter) => voter.id === id);
}

export function stayingVoters(view: LeadershipView, leading: Leading): readonly ConnectedMember[] {
  return connectedVoters(view, leading).filter(({ isLeaving }) => !isLeaving);
}

export function connectedVoters({ configuration }: LeadershipView, { connected }: Leading): readonly ConnectedMember[] {
  return connected.filter(({ id }) => configuration.voters.includes(id));
}
