// Where a sender's requests go.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../entry.ts";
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
  readonly wasMember: boolean;
}

export function routeOf(view: View, { endedTerm, offeredTerm, wasMember }: Learned): Route {
  if (view.isLeader) return "Local";
  // The leader would ignore a node that is not a member, which could then not tell that its request has no effect.
  if (!view.members.includes(view.id)) return wasMember ? "Removed" : "Wait";
  if (O.isNone(view.lead) || view.term === endedTerm) return "Wait";
  return view.term === offeredTerm ? view.lead.value : "Unsupported"; // FWD-8
}

export function isRefusal(route: Route): route is "Unsupported" | "Removed" {
  return route === "Unsupported" || route === "Removed";
}
