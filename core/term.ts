// The term rules (§5.1), which apply before a message is handled.
import { idOrNone, isWhole } from "./entry.ts";
import { answersStaleLeaders } from "./etcd_quirks.ts";
import { O } from "./fp_ts.ts";
import type { PeerMessage } from "./message.ts";
import { accepted } from "./append.ts";
import { stepCommitNotice } from "./commit_notice.ts";
import type { Follower, Node } from "./node.ts";
import type { Options } from "./options.ts";
import { ackWhenDurable, type Handled, noEffects } from "./handled.ts";
import { becomeFollower } from "./roles.ts";
import { isFromLeader } from "./message_origin.ts";

/** Handles a message from an older term (§5.1). Most such messages are ignored. */
export function stepStaleTerm(node: Node, message: PeerMessage): Handled {
  if (message.type === "RequestPreVote") { // a pre-candidate never raises its term, so it must learn the current one
    const { id, term } = node;
    return ackWhenDurable(node, { type: "RequestPreVoteResponse", from: id, to: message.from, term, granted: false });
  }
  // A committed entry stays committed in every later term.
  if (message.type === "CommitNotice" && node.role !== "leader") return stepCommitNotice(node, message);
  if (message.type === "Append" || message.type === "Heartbeat") {
    // The leader may have no other way to learn of the higher term: a learner never campaigns, and with either option,
    // peers may ignore a voter's campaigns. This node could then never rejoin.
    if (answersOlderLeader(node.options)) return ackWhenDurable(node, accepted(node, message.from, 0));
  }
  return noEffects(node); // the sender will learn the term from the new leader
}

/** False only in the replay of an earlier release, or of etcd. */
export function answersOlderLeader(options: Options): boolean {
  return answersStaleLeaders(options) || options.checkQuorum || options.preVote;
}

/** Whether a node may enter `term`. It must be able to count one further, for its own campaign. */
export function isAdoptable(term: number): boolean {
  return isWhole(term + 1);
}

/** "If one server's current term is smaller than the other's, then it updates its current term" (§5.1). */
export function adoptTerm(node: Node, message: PeerMessage): Follower {
  const lead = isFromLeader(message) ? idOrNone(message.from) : O.none;
  return becomeFollower(node, message.term, lead);
}
