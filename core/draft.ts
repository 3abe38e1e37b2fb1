// Mutable copies of a node for the replication hot path. A handler copies once, updates the copy and returns it.
//
// One object literal lists every field for all roles: it costs half as much as a spread, and all nodes share a hidden
// class. Reading all fields first lets the engine initialize the copy in one pass.
import type { Common, Leader, Leadership, Node } from "./node.ts";
import type { RoleName } from "./outbox.ts";
import type { Progress } from "./progress.ts";

/** A value under construction. Only the step that made it may write to it, and only until it is returned. */
export type Draft<T> = { -readonly [K in keyof T]: T[K] };

/** A mutable copy of a leader, including its leader-only state. */
export interface DraftLeader extends Draft<Common> {
  readonly role: "leader";
  readonly own: DraftLeadership;
}

interface DraftLeadership extends Draft<Leadership> {
  progress: Progress[];
}

/** A shallow, mutable copy of `node`. */
export function draft(node: Node): Draft<Node> {
  switch (node.role) {
    case "follower":
      return draftAs("follower", node, null);
    case "preCandidate":
      return draftAs("preCandidate", node, node.own);
    case "candidate":
      return draftAs("candidate", node, node.own);
    case "leader":
      return draftAs("leader", node, node.own);
  }
}

/** Copies a leader, its leader-only state and its progress array. */
export function draftLeader(leader: Leader): DraftLeader {
  const { heartbeatElapsed, transfer, pendingConfIndex, uncommittedSize, reads, progress, lease, succession } =
    leader.own;
  return draftAs("leader", leader, {
    heartbeatElapsed,
    transfer,
    pendingConfIndex,
    uncommittedSize,
    reads,
    progress: progress.slice(),
    lease,
    succession,
  });
}

/** Copies the common fields of `node`, with a new role and role-specific state. */
export function draftAs<Role extends RoleName, Own>(
  role: Role,
  node: Common,
  own: Own,
): Draft<Common> & { role: Role; own: Own } {
  const { id, options, configuration, snapshot, term, vote, lead, log, stable, pendingSnapshot, commit } = node;
  const { applied, electionElapsed, timeout, heldReads, election } = node;
  return {
    role,
    id,
    options,
    configuration,
    snapshot,
    term,
    vote,
    lead,
    log,
    stable,
    pendingSnapshot,
    commit,
    applied,
    electionElapsed,
    timeout,
    heldReads,
    election,
    own,
  };
}
