// How `startHost` recognizes its peers. Raft trusts a node id, so it loses acknowledged writes if a member returns with an
// empty storage, and it takes entries from another cluster that has the same node ids.
//
// Each storage therefore has a random id. A host remembers the ids of the members, and lists them in its messages. For
// example, node 2 loses its volume, and gets a new id. The leader's heartbeat still lists the old one, so node 2 ignores it.
// Node 2's vote request lists the new one, so the others ignore that.
//
// A member's id can also change in a healthy cluster:
//
// - It is removed, and added again with a new storage. Hosts forget an id at the removal, or at a snapshot that may hide one.
//   A host that lags behind both changes still shares other ids with the new member, which a stranger never does.
// - Its storage has kept the data, but not the ids, as one of 0.15.0 or with fixed columns has. The host then *renews* its id, and says so.
import type { Option } from "fp-ts/lib/Option.js";
import { isVoter } from "../configuration.ts";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import type { PeerMessage } from "../message.ts";
import type { Node } from "../node.ts";

/** A message lists at most this many ids, so that a heartbeat fits the lowest `maxMessageBytes`. */
export const MAX_LISTED_IDS = 16;

export type StorageIds = ReadonlyMap<NodeId, string>;

/** What a host knows, or what a peer's message says. */
export interface KnownStorages {
  /** The ids of the node's own storage, and of those of current members. */
  readonly ids: StorageIds;
  /** Whether the node has started with data but without an id, so that its peers may know an earlier one. */
  readonly isRenewed: boolean;
}

/** Whose storage is not the one that the other node knows. */
export type Mismatch = "Recipient" | "Sender";

/** What a node knows at its start. It uses `newId` unless its storage has an id. */
export function atStart({ id, term }: Node, stored: StorageIds, newId: string): KnownStorages {
  // In term 0, a node has met no peer, and its storage may have been used under another node id.
  const ids = new Map(term === 0 ? [] : stored).set(id, stored.get(id) ?? newId);
  return { ids, isRenewed: term > 0 && !stored.has(id) };
}

/** Why `node` must ignore a message from the node `from`, or none if it may handle the message. */
export function findMismatch(node: Node, own: KnownStorages, from: NodeId, theirs: KnownStorages): Option<Mismatch> {
  if ([...theirs.ids].some(([id, storage]) => own.ids.get(id) === storage)) return O.none;
  const differs = (id: NodeId): boolean => own.ids.has(id) && theirs.ids.has(id);
  // Two renewed members differ in both ids only if their lists are outdated. They need each other only to elect a leader.
  const excusesRenewal = !(differs(node.id) && differs(from) && O.isSome(node.lead));
  if (differs(node.id) && !(own.isRenewed && excusesRenewal)) return O.some("Recipient");
  return differs(from) && !theirs.isRenewed ? O.some("Sender") : O.none;
}

/**
 * Adds the ids in a message that `node` has just handled. Followers hardly talk to each other, so they take the whole list of
 * their leader. Any other peer counts only once it has promised something, because until then it may start anew.
 */
export function afterMessage(ids: StorageIds, node: Node, message: PeerMessage, listed: StorageIds): StorageIds {
  const isFromLeader = message.term === node.term && O.toNullable(node.lead) === message.from;
  const learned = [...listed].filter(([id, storage]) =>
    (isFromLeader || (id === message.from && isPromise(message))) &&
    id !== node.id && node.configuration.members.includes(id) && ids.get(id) !== storage
  );
  return learned.length === 0 ? ids : new Map([...ids, ...learned]);
}

/** Forgets the members that a step has removed, and all of them if the step has accepted a snapshot. */
export function afterStep(ids: StorageIds, before: Node, after: Node): StorageIds {
  const isRestored = O.isSome(after.pendingSnapshot) && after.log.snapshot.index > before.commit;
  if (!isRestored && after.configuration === before.configuration) return ids;
  // A restarted node repeats old changes, and must keep the ids of the members that later changes have added.
  const isRemoved = (id: NodeId): boolean =>
    before.configuration.members.includes(id) && !after.configuration.members.includes(id);
  return new Map([...ids].filter(([id]) => id === after.id || !(isRestored || isRemoved(id))));
}

/** The ids for a message to the node `to`, if they are too many to list all: both ends, and then the voters. */
export function selectFor(ids: StorageIds, { configuration, id: from }: Node, to: NodeId): StorageIds {
  const rank = (id: NodeId): number => {
    if (id === from || id === to) return 0;
    return isVoter(configuration, id) ? 1 : 2;
  };
  return new Map([...ids].toSorted(([a], [b]) => rank(a) - rank(b)).slice(0, MAX_LISTED_IDS));
}

/** Such a message leaves only once the sender has stored its term, so every storage has data from then on. */
function isPromise(message: PeerMessage): boolean {
  return message.type === "RequestVote" || (message.type === "RequestVoteResponse" && message.granted) ||
    (message.type === "AppendResponse" && O.isNone(message.hint));
}
