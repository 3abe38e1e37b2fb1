// Response headers that give clients the HTTP addresses of the leader and the other members, and the
// kinds of request that the node accepts.
import * as O from "fp-ts/lib/Option.js";
import type { Clock } from "../../base/clock/clock.ts";
import type { MemberStatus, Status } from "../node/contract/raft_node.ts";

export const LEADER_HEADER = "raftfold-leader";
export const MEMBERS_HEADER = "raftfold-members";
export const ACCEPTS_HEADER = "raftfold-accepts";
export const SESSION_HEADER = "raftfold-session";

/** What a request may use beyond one command with an idempotency key, if the node lists it in `ACCEPTS_HEADER`. */
export type Feature = "batches" | "sessions" | "times";

/** Watch keep-alives repeat the members in this field, which `EventSource` ignores. */
export const MEMBERS_FIELD = "members: ";

/** Empty strings mean unknown. */
export interface RoutingHints {
  /** The leader's `host:port`, unless the responding node is the leader. */
  readonly leader: string;
  /** The members' `host:port`, separated by commas. */
  readonly members: string;
}

/** Computing a node's status costs as much as a small request. */
const CACHE_MS = 100;

/** Returns a cached getter for the hints of `node`. */
export function routingHints(node: { status(): Status }, clock: Pick<Clock, "now">): () => RoutingHints {
  let cachedAt = -Infinity;
  let hints: RoutingHints = { leader: "", members: "" };
  return () => {
    if (clock.now() - cachedAt < CACHE_MS) return hints;
    cachedAt = clock.now();
    const { id, lead, members } = node.status();
    const leader = members.filter((member) => member.id === O.toNullable(lead) && member.id !== id);
    hints = { leader: httpAddresses(leader), members: httpAddresses(members) };
    return hints;
  };
}

export function readHints(headers: Headers): RoutingHints {
  return { leader: headers.get(LEADER_HEADER) ?? "", members: headers.get(MEMBERS_HEADER) ?? "" };
}

/** Skips addresses that are not valid in a header. */
function httpAddresses(members: readonly MemberStatus[]): string {
  return members.map(({ clients }) => clients?.["http"] ?? "").filter((address) => /^[!-~]+$/.test(address)).join(",");
}
