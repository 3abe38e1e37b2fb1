// What must happen before a membership change. A leader that loses its vote steps down without a successor, so the other
// voters would wait for their election timeout. A removed one could not even answer the writes that it had accepted.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";

export interface PlannedChange {
  readonly leader: NodeId;
  /** The voters before the change. */
  readonly voters: readonly NodeId[];
  readonly removed: readonly NodeId[];
  /** The nodes that the change makes learners. */
  readonly demoted: readonly NodeId[];
}

export interface TransferBeforeChange {
  /** The other voters that lose their votes, and must not become the leader. */
  readonly avoid: readonly NodeId[];
  /** Whether the leader stays a member, as a learner. */
  readonly isDemotion: boolean;
}

/** None if the leader keeps its vote, or if no voter does. Leadership cannot be transferred to a future voter. */
export function transferBefore({ demoted, leader, removed, voters }: PlannedChange): Option<TransferBeforeChange> {
  const losesVote = (id: NodeId): boolean => removed.includes(id) || demoted.includes(id);
  if (!losesVote(leader) || voters.every(losesVote)) return O.none;
  return O.some({ avoid: voters.filter((id) => id !== leader && losesVote(id)), isDemotion: demoted.includes(leader) });
}
