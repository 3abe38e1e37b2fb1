// Goals: states that must be reachable, since a reducer that does nothing would violate no invariant.
import { leaseMs, makesPromises } from "../../../core/lease.ts";
import type { Disconnects, Limits } from "./bounds.ts";
import { initialConfiguration } from "./host_key.ts";
import { canonical } from "./canonical.ts";
import { type CommittedEntry, NOT_PENDING } from "./ghost.ts";
import type { WorldView } from "./view.ts";

/** A kind of state that should be reachable. */
export interface Goal {
  /** The name shown in reports. */
  readonly name: string;
  /** Whether a state satisfies the goal. */
  readonly holds: (world: WorldView) => boolean;
}

/** The goals of every exploration. Each applies only if the limits allow it to be reached. */
export function builtInGoals(limits: Limits & Disconnects): readonly Goal[] {
  const { nodes, terms, proposals, snapshots, changes, reads, settings, fastFailover, disconnects } = limits;
  const goals: Goal[] = Array.from({ length: terms }, (_, i) => leaderElected(i + 1));
  if (proposals > 0) goals.push(allCommitted(proposals), allApplied(proposals));
  if (changes > 0) goals.push(changeApplied(nodes));
  if (reads > 0) goals.push(readAnswered(reads));
  if (reads > 0 && settings.every(makesPromises)) goals.push(LEASE_HELD);
  if (fastFailover) goals.push(EARLY_CAMPAIGN);
  if (disconnects === "unseen" && terms > 1 && reads > 0) goals.push(SUCCESSOR_DURING_LEASE);
  // With two nodes, both have every committed entry, so neither needs a snapshot.
  if (snapshots > 0 && nodes > 2) goals.push(snapshotInstalled(snapshots));
  return goals;
}

function leaderElected(term: number): Goal {
  return { name: `a leader is elected in term ${term}`, holds: ({ past }) => (past.elected[term] ?? 0) > 0 };
}

function allCommitted(proposals: number): Goal {
  return { name: "every proposal is committed", holds: (world) => countCommittedCommands(world) >= proposals };
}

function allApplied(proposals: number): Goal {
  return {
    name: "every proposal is applied by all nodes",
    holds: (world) =>
      countCommittedCommands(world) >= proposals &&
      world.hosts.every(({ machine }) => machine.index >= world.past.committed.length),
  };
}

function changeApplied(nodes: number): Goal {
  const first = canonical(initialConfiguration(nodes));
  return {
    name: "a configuration change is applied",
    holds: ({ hosts }) => hosts.some(({ machine }) => canonical(machine.configuration) !== first),
  };
}

function readAnswered(reads: number): Goal {
  return {
    name: "a read is answered",
    holds: ({ past, left }) => left.reads < reads && past.reads.includes(NOT_PENDING),
  };
}

const LEASE_HELD: Goal = {
  name: "a leader holds a lease",
  holds: ({ nodes }) => nodes.some((node) => leaseMs(node) > 0),
};

const EARLY_CAMPAIGN: Goal = {
  name: "a node campaigns before its election timeout",
  holds: ({ nodes }) => nodes.some((node) => node.role === "preCandidate" && node.election.early !== undefined),
};

const SUCCESSOR_DURING_LEASE: Goal = {
  name: "a successor is elected before a lease has run out",
  holds: ({ nodes }) =>
    nodes.some((old) => leaseMs(old) > 0 && nodes.some(({ role, term }) => role === "leader" && term > old.term)),
};

/** If more nodes have a snapshot than may take one, some node has received its snapshot. */
function snapshotInstalled(snapshots: number): Goal {
  return {
    name: "a node installs another node's snapshot",
    holds: ({ hosts }) =>
      hosts.some(({ node, disk }) => disk.snapshot !== null && node.log.snapshot.index === disk.snapshot.index) &&
      hosts.filter(({ disk }) => disk.snapshot !== null).length > snapshots,
  };
}

function countCommittedCommands({ past }: WorldView): number {
  const isCommand = ({ entry }: CommittedEntry): boolean =>
    "data" in entry && entry.type === "normal" && entry.data.length > 0;
  return past.committed.filter(isCommand).length;
}
