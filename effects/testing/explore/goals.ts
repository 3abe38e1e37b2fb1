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

/** The goals of every exploration. */
export function builtInGoals(limits: Limits & Disconnects): readonly Goal[] {
  const { nodes, terms, proposals, snapshots, changes, reads, settings, fastFailover, disconnects } = limits;
  const goals: Goal[] = Array.from({ length: terms }, (_, i) => ({
    name: `a leader is elected in term ${i + 1}`,
    holds: ({ past }) => (past.elected[i + 1] ?? 0) > 0,
  }));
  if (proposals > 0) {
    goals.push({ name: "every proposal is committed", holds: (world) => countCommittedCommands(world) >= proposals });
    goals.push({
      name: "every proposal is applied by all nodes",
      holds: (world) =>
        countCommittedCommands(world) >= proposals &&
        world.hosts.every(({ machine }) => machine.index >= world.past.committed.length),
    });
  }
  if (changes > 0) {
    const first = canonical(initialConfiguration(nodes));
    goals.push({
      name: "a configuration change is applied",
      holds: ({ hosts }) => hosts.some(({ machine }) => canonical(machine.configuration) !== first),
    });
  }
  if (reads > 0) {
    goals.push({
      name: "a read is answered",
      holds: ({ past, left }) => left.reads < reads && past.reads.includes(NOT_PENDING),
    });
  }
  if (reads > 0 && settings.every(makesPromises)) {
    goals.push({ name: "a leader holds a lease", holds: ({ nodes }) => nodes.some((node) => leaseMs(node) > 0) });
  }
  if (fastFailover) {
    goals.push({
      name: "a node campaigns before its election timeout",
      holds: ({ nodes }) => nodes.some((node) => node.role === "preCandidate" && node.election.early !== undefined),
    });
  }
  if (disconnects === "unseen" && terms > 1 && reads > 0) {
    goals.push({
      name: "a successor is elected before a lease has run out",
      holds: ({ nodes }) =>
        nodes.some((old) => leaseMs(old) > 0 && nodes.some(({ role, term }) => role === "leader" && term > old.term)),
    });
  }
  if (snapshots > 0 && nodes > 2) { // with two nodes, both have every committed entry
    goals.push({
      name: "a node installs another node's snapshot",
      holds: ({ hosts }) =>
        hosts.some(({ node, disk }) => disk.snapshot !== null && node.log.snapshot.index === disk.snapshot.index) &&
        hosts.filter(({ disk }) => disk.snapshot !== null).length > snapshots,
    });
  }
  return goals;
}

function countCommittedCommands({ past }: WorldView): number {
  const isCommand = ({ entry }: CommittedEntry): boolean =>
    "data" in entry && entry.type === "normal" && entry.data.length > 0;
  return past.committed.filter(isCommand).length;
}
