// What a node concludes when it compares its replies with a peer's (`trail.ts`).
//
// Another reply is only a suspicion, because a healthy release may reword one. The states decide. Until they are compared,
// a node without a majority on its side holds its replies back, so that it acknowledges nothing that the cluster lacks.
import type { NodeId } from "../entry.ts";
import { isSameState } from "./mark.ts";
import { type Comparison, tallyVotes } from "./peers.ts";

export type Agreement =
  /** Every reply that was compared is equal, and the last one was at `upTo`. */
  | { readonly type: "Same"; readonly upTo: number }
  /** A reply up to `index` differs. The comparison of the states may never come, so it is awaited only until `until`. */
  | { readonly type: "Different"; readonly index: number; readonly until: number }
  /** The states differ too, and no majority has had this node's state since `index`. */
  | { readonly type: "Diverged"; readonly index: number }
  /** The peer has the same state, or a majority has this node's. Its replies count again from `until` on. */
  | { readonly type: "Excused"; readonly until: number };

/** While replies keep differing, the comparisons of the states take at most this share of the time. */
const MAX_COMPARING_SHARE = 0.1;
/** Each comparison also stores a mark, and holds replies back for a round trip. */
const MIN_EXCUSE_MS = 20;

/**
 * For how long equal states excuse other replies, if hashing the state takes `hashMs`. A hash cannot tell a reworded reply
 * from a wrong one, so this is how long a wrong one may go unnoticed beside reworded ones.
 */
export function excuseMs(hashMs: number): number {
  return Math.max(MIN_EXCUSE_MS, hashMs / MAX_COMPARING_SHARE);
}

/** The agreement with each peer. */
export type Agreements = ReadonlyMap<NodeId, Agreement>;

/** Who this node is in its cluster. */
export interface Seat {
  readonly id: NodeId;
  readonly voters: readonly NodeId[];
}

/** The agreement after the replies of a range that ends at `index` were compared. The first difference counts. */
export function afterReplies(before: Agreement | undefined, index: number, isSame: boolean, until: number): Agreement {
  if (before !== undefined && before.type !== "Same") return before;
  return isSame ? { type: "Same", upTo: index } : { type: "Different", index, until };
}

/** The agreement with `peer`, given the hashes of the states. Only those from the difference on can show its effect. */
export function afterStates(
  before: Agreement,
  peer: NodeId,
  comparisons: readonly Comparison[],
  { id, voters }: Seat,
  excusedUntil: number,
): Agreement {
  if (before.type !== "Different" && before.type !== "Diverged") return before;
  const later = comparisons.flatMap(([index, votes]) => {
    const own = votes.get(id);
    return index < before.index || own === undefined ? [] : [{ own, theirs: votes.get(peer), votes }];
  });
  const isExcused = later.some(({ own, theirs, votes }) =>
    (theirs !== undefined && isSameState(own, theirs)) || tallyVotes(own, votes, voters).type === "Confirmed"
  );
  if (isExcused) return { type: "Excused", until: excusedUntil };
  return later.some(({ theirs }) => theirs !== undefined) ? { type: "Diverged", index: before.index } : before;
}

/** Extends the wait to `until`, because a node is still hashing its state. A wait that has ended does not begin again. */
export function extended(before: Agreement, now: number, until: number): Agreement {
  return before.type === "Different" && now < before.until
    ? { ...before, until: Math.max(before.until, until) }
    : before;
}

/** Whether the node must hold its replies back. A difference from a learner is ignored. */
export function mustHold(agreements: Agreements, seat: Seat, now: number): boolean {
  return seat.voters.some((voter) => {
    const agreement = agreements.get(voter);
    if (agreement?.type !== "Different" && agreement?.type !== "Diverged") return false;
    const hasWaitEnded = agreement.type === "Different" && now >= agreement.until;
    return !hasWaitEnded && majorityAt(agreement.index, agreements, seat).length === 0;
  });
}

/** The voters that have had this node's replies up to `index`, if they are a majority. Otherwise the list is empty. */
export function majorityAt(index: number, agreements: Agreements, { id, voters }: Seat): readonly NodeId[] {
  const agreeing = voters.filter((voter) => {
    const agreement = agreements.get(voter);
    return voter === id || (agreement?.type === "Same" && agreement.upTo >= index);
  });
  return 2 * agreeing.length > voters.length ? agreeing : [];
}
