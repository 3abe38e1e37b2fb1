// Keeps elections live during membership changes.
//
// A configuration takes effect when it is applied, so nodes disagree about the voters until all have learned that a
// change is committed. Normally the leader reports that. Without a leader, the node with the longest log can block
// every election: it refuses the shorter logs, but it cannot win itself, because it has applied its own removal or has
// not yet applied its promotion. Such a node therefore exchanges commit positions with each candidate that it refuses.
// Whichever of the two is behind applies the change, and campaigns among the right voters.
import type { Option } from "fp-ts/lib/Option.js";
import { isVoter } from "./configuration.ts";
import { isConfChange, isWhole, type NodeId } from "./entry.ts";
import { answersStaleLeaders } from "./etcd_quirks.ts";
import { O } from "./fp_ts.ts";
import { type Handled, noEffects, refuse, withEffect } from "./handled.ts";
import type { CommitNotice } from "./message.ts";
import type { Candidate, Follower, Node, PreCandidate } from "./node.ts";
import type { Options } from "./options.ts";
import type { Effect } from "./outbox.ts";
import { becomeFollower } from "./roles.ts";
import { send } from "./send.ts";

/** False only in the replay of an earlier release, or of etcd. Those have both kinds of silence. */
export function exchangesCommits(options: Options): boolean {
  return answersStaleLeaders(options) || options.exchangeCommit === true;
}

/** The notice for a candidate whose log is behind. None if the node can be expected to win an election itself. */
export function noticeForRefused(node: Node, candidate: NodeId): Option<Effect> {
  const { applied, configuration, id, log, options } = node;
  if (!exchangesCommits(options) || node.role === "leader") return O.none;
  if (candidate === id || node.term === 0) return O.none; // no correct sender asks these
  const isChanging = log.slice(Math.max(applied + 1, log.first), log.lastIndex).some(isConfChange);
  return isChanging || !isVoter(configuration, id) ? O.some(commitNotice(node, candidate)) : O.none;
}

/** Adopts the sender's commit position if it is ahead and in this log, or replies if it is behind. */
export function stepCommitNotice(
  node: Follower | PreCandidate | Candidate,
  { from, committed }: CommitNotice,
): Handled {
  if (!isWhole(committed.index)) return refuse(node, { type: "NotAWholeNumber" });
  if (committed.index < node.commit) return withEffect(node, commitNotice(node, from));
  if (committed.index === node.commit || !node.log.matches(committed.index, committed.term)) return noEffects(node);
  // A campaign ends, because its votes were requested under a configuration that may now be outdated.
  const follower = node.role === "follower" ? node : becomeFollower(node, node.term, O.none);
  return noEffects({ ...follower, commit: committed.index });
}

function commitNotice(node: Node, to: NodeId): Effect {
  return send(node, {
    type: "CommitNotice",
    from: node.id,
    to,
    term: node.term,
    committed: node.log.idAt(node.commit),
  });
}
