// Where a sender's requests go.
import type { NodeId } from "../../entry.ts";
import { O } from "../../fp_ts.ts";
import type { View } from "./view.ts";

/**
 * To the leader with this id, to the node's own log, or nowhere yet. Requests fail if the leader has not offered
 * forwarding, or if the node has been removed.
 */
export type Route = NodeId | "Local" | "Wait" | "Unsupported" | "Removed";

/** What a sender has learned since its start. */
export interface Learned {
  /** The last term whose leader has offered forwarding. */
  readonly offeredTerm: number;
  /** The last term whose leader has answered that it no longer leads. */
  readonly endedTerm: number;
  /** For this many more ticks, a removal in the node's log may be outdated, so the node waits to be added again. */
  readonly rejoinTicks: number;
}

/**
 * A removed node that is started again is probably about to be added again, so it waits for this many election timeouts.
 */
export const REJOIN_TIMEOUTS_AT_START = 3;

/** An ordinary message of the leader of `term`. */
export interface LeaderMessage {
  readonly term: number;
  readonly isOffer: boolean;
  /** Whether the leader has committed entries after those that it has sent. */
  readonly hasMore: boolean;
}

/**
 * `view` is from before Raft has handled the message. A leader writes only to members, so a node that is none is being added,
 * unless the message is late. A node that is catching up may yet pass an old removal.
 */
export function learn<State extends Learned>(state: State, view: View, message: LeaderMessage): State {
  if (message.term < view.term) return state;
  const offeredTerm = message.isOffer ? message.term : state.offeredTerm;
  const mayRejoin = message.hasMore || !view.members.includes(view.id);
  const rejoinTicks = mayRejoin ? Math.max(state.rejoinTicks, view.electionTick) : 0;
  const isKnown = offeredTerm === state.offeredTerm && rejoinTicks === state.rejoinTicks;
  return isKnown ? state : { ...state, offeredTerm, rejoinTicks };
}

export function routeOf(view: View, { endedTerm, offeredTerm, rejoinTicks }: Learned): Route {
  if (view.isLeader) return "Local";
  // The leader would ignore a node that is not a member, which could then not tell that its request has no effect.
  if (!view.members.includes(view.id)) return view.wasMember && rejoinTicks === 0 ? "Removed" : "Wait";
  if (O.isNone(view.lead) || view.term === endedTerm) return "Wait";
  return view.term === offeredTerm ? view.lead.value : "Unsupported"; // FWD-8
}

/** Whether the node has been removed, and no leader has written to it since its start. Its wait is then only a guess. */
export function isProbablyRemoved(view: View, { offeredTerm }: Learned): boolean {
  return view.wasMember && !view.members.includes(view.id) && offeredTerm === 0;
}

export function isRefusal(route: Route): route is "Unsupported" | "Removed" {
  return route === "Unsupported" || route === "Removed";
}
