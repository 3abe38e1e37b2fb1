/**
 * A node at an instant, for people and for metrics.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { isLearner, positionOf } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import type { Identity } from "../storage/storage.ts";
import type { OpenTransport } from "../transport/transport.ts";
import type { MemberStatus, Status } from "./raft_node.ts";
import type { ClientDirectory } from "./members/client_directory.ts";
import { leaderOf } from "./leader/leader_of.ts";
import type { SystemState } from "./machine/system_state.ts";
import type { ClusterGuard } from "./cluster/cluster_guard.ts";

/** Where a status comes from. */
export interface StatusParts {
  readonly node: Node;
  readonly cluster: ClusterGuard;
  /** Who the node is. */
  readonly identity: Identity;
  /** Where its members listen. */
  readonly system: SystemState;
  /** Up to where the state machine has applied the log. */
  readonly applied: number;
  readonly waiting: number;
  /** The way to the others. */
  readonly transport: OpenTransport | null;
  readonly counters: Readonly<Record<string, number>>;
  /** By how much the clock of a member is ahead of this node's, if that is known. */
  readonly clockAheadMs: (id: NodeId) => number | undefined;
  /** Knows where clients reach the members. */
  readonly clients: Pick<ClientDirectory, "about">;
}

/** Sums a node up. */
export function statusOf(parts: StatusParts): Status {
  const { applied, counters, identity, node, system, transport, waiting } = parts;
  const peers = transport?.counters();
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = node.configuration;
  return {
    ...parts.cluster.local.status(),
    id: identity.id,
    incarnation: identity.incarnation,
    address: transport?.address ?? "",
    role: node.role,
    term: node.term,
    vote: node.vote,
    lead: leaderOf(node),
    last: node.log.last.index,
    first: node.log.first,
    stable: node.stable,
    commit: node.commit,
    applied,
    snapshot: O.isSome(node.snapshot) ? node.snapshot.value.index : 0,
    ...system.time.now > 0 ? { time: system.time.now } : {},
    configuration: { voters, votersOutgoing, learners, learnersNext, autoLeave },
    members: node.configuration.members.map((id) => {
      const known = member(id, node, system, peers?.get(id)?.connected ?? id === node.id);
      const clockAheadMs = parts.clockAheadMs(id);
      return {
        ...known,
        ...parts.cluster.versionsOf(id),
        ...clockAheadMs === undefined ? {} : { clockAheadMs },
        ...parts.clients.about(id),
      };
    }),
    waiting,
    counters: { ...counters, transportViolations: transport?.violations() ?? 0 },
  };
}

function member(id: NodeId, { configuration, role, own }: Node, system: SystemState, connected: boolean): MemberStatus {
  const position = positionOf(configuration, id);
  return {
    id,
    address: O.fromNullable(system.addresses.get(id)),
    part: configuration.voters.includes(id) ? "voter" : isLearner(configuration, id) ? "learner" : "outgoing",
    ...system.cluster.promised.has(id) ? { promised: true } : {},
    match: role === "leader" ? O.some(own.progress[position].match) : O.none,
    connected,
  };
}
