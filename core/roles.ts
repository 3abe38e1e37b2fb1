// The role transitions of Figure 4. Their parameter types make any other transition a compile error.
import type { Option } from "fp-ts/lib/Option.js";
import { type NodeId, NONE } from "./entry.ts";
import { O } from "./fp_ts.ts";
import type {
  Candidate,
  ElectionState,
  Follower,
  Leader,
  Lease,
  Node,
  PreCandidate,
  Reads,
  Succession,
} from "./node.ts";
import { ownProgress, unknownProgress } from "./progress.ts";

/** An empty read queue. */
export const NO_READS: Reads = /* @__PURE__ */ Object.freeze({ confirmed: 0, pending: NONE, acks: NONE });

/** A new leader's lease. */
export const NO_LEASE: Lease = /* @__PURE__ */ Object.freeze({ isRevoked: false, rounds: NONE, grants: NONE });

/** A new leader's knowledge of its successors. */
export const NO_SUCCESSION: Succession = /* @__PURE__ */ Object.freeze({
  commits: NONE,
  voters: NONE,
  attempt: O.none,
});

/** The election state before any report from the host. With it, none of the rules that depend on facts has any effect. */
export const NO_FACTS: ElectionState = /* @__PURE__ */ Object.freeze({
  status: /* @__PURE__ */ Object.freeze({ corrupt: false, stalled: false, priority: 0, needsLease: false }),
  peers: NONE,
  lost: O.none,
  clusterExists: false,
  announced: O.none,
  promisedMs: 0,
  isPromiseRenewed: false,
  timeoutNow: O.none,
});

/** Follows `lead` in `term` and resets the election timer. A new term clears the vote (§5.1). */
export function becomeFollower(node: Node, term: number, lead: Option<NodeId>): Follower {
  const vote = term === node.term ? node.vote : O.none;
  return { ...node, role: "follower", own: null, term, vote, lead, electionElapsed: 0, timeout: O.none };
}

/** Starts a pre-vote. The term, the vote and the timer stay unchanged (thesis §9.6). */
export function becomePreCandidate(node: Follower | PreCandidate | Candidate): PreCandidate {
  return { ...node, role: "preCandidate", own: NONE, lead: O.none };
}

/** Starts an election: increments the term, votes for itself and resets the election timer (§5.2). */
export function becomeCandidate(node: Follower | PreCandidate | Candidate): Candidate {
  return {
    ...node,
    role: "candidate",
    own: NONE,
    term: node.term + 1,
    vote: O.some(node.id),
    lead: O.none,
    electionElapsed: 0,
    timeout: O.none,
  };
}

/** Becomes the leader of the current term, with every peer in the probe state (§5.3). */
export function becomeLeader(node: Candidate): Leader {
  const { id, log: { lastIndex }, configuration: { members } } = node;
  const own = {
    heartbeatElapsed: 0,
    transfer: O.none,
    // The log may hold an unapplied configuration change. Waiting for the whole log is cheaper than searching it.
    pendingConfIndex: lastIndex,
    uncommittedSize: 0,
    reads: NO_READS,
    progress: members.map((member) => member === id ? ownProgress(lastIndex) : unknownProgress(lastIndex + 1)),
    lease: NO_LEASE,
    succession: NO_SUCCESSION,
  };
  return { ...node, role: "leader", own, lead: O.some(id), electionElapsed: 0, timeout: O.none };
}
