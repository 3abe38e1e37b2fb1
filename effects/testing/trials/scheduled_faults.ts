// How each scheduled fault is drawn and described. `sim/nemesis/nemesis.ts` has the table that injects them.
import type { NodeId } from "../../../core/entry.ts";
import type { Random } from "../../base/random/random.ts";
import type { EventName, EventOf, PlannedEvent, Target } from "./events.ts";

/** Random choices for one event. */
export interface Choices {
  readonly random: Random;
  /** The number of nodes. */
  readonly nodes: number;
  readonly anyNode: () => NodeId;
  /** The leader with the given probability, and otherwise any node. */
  readonly target: (leaderProbability: number) => Target;
  /** A duration between `min` and `max` election timeouts, in milliseconds. */
  readonly ms: (min: number, max: number) => number;
  readonly pick: (...values: readonly number[]) => number;
}

type FieldsOf<Name extends EventName> = Omit<EventOf<Name>, "at" | "type">;

interface ScheduledFault<Fields> {
  /** The order of the choices is part of what a seed means. */
  readonly draw: (choices: Choices) => Fields;
  readonly describe: (fields: Fields, nodes: number) => string;
}

/** Five minutes, a day and a year. */
const CLOCK_ERRORS_MS = [300_000, 86_400_000, 31_536_000_000];

const CHANGE_PHRASES = {
  remove: "is removed from the cluster",
  demote: "becomes a learner",
  swap: "is replaced by another node",
};

export const SCHEDULED_FAULTS: { readonly [Name in EventName]: ScheduledFault<FieldsOf<Name>> } = {
  slowLinks: {
    draw: ({ ms, target }) => ({ node: target(0.5), delayMs: ms(0.05, 1.5), forMs: ms(2, 10) }),
    describe: ({ delayMs, forMs, node }) =>
      `messages from and to ${nameOf(node)} take up to ${delayMs} ms longer for ${formatSeconds(forMs)}`,
  },
  partitions: {
    draw: ({ ms, nodes, random }) => ({ mask: randomPartitionMask(random, nodes), forMs: ms(1, 10) }),
    describe: ({ forMs, mask }, nodes) =>
      `${describePartition(mask, nodes)} do not reach each other for ${formatSeconds(forMs)}`,
  },
  oneWayCuts: {
    draw: ({ anyNode, ms, nodes, random }) => {
      const from = anyNode();
      const other = 1 + from % nodes;
      return random.next() < 0.5
        ? { from: "leader", to: anyNode(), forMs: ms(1, 10) }
        : { from, to: random.next() < 0.5 ? "leader" : other, forMs: ms(1, 10) };
    },
    describe: ({ forMs, from, to }) =>
      `messages from ${nameOf(from)} to ${nameOf(to)} are lost for ${formatSeconds(forMs)}`,
  },
  partialCuts: {
    draw: ({ ms, nodes, random }) => ({ pairs: randomPairs(random, nodes), forMs: ms(1, 10) }),
    describe: ({ forMs, pairs }) =>
      `the pairs ${pairs.map((pair) => pair.join("-")).join(", ")} do not reach each other ` +
      `for ${formatSeconds(forMs)}`,
  },
  bridges: {
    draw: ({ ms, nodes, random, target }) => ({
      bridge: target(0.3),
      mask: randomPartitionMask(random, nodes),
      forMs: ms(1, 10),
    }),
    describe: ({ bridge, forMs, mask }, nodes) =>
      `only ${nameOf(bridge)} reaches all others: ` +
      `${describePartition(mask, nodes)} do not reach each other for ${formatSeconds(forMs)}`,
  },
  freezes: {
    draw: ({ ms, target }) => ({ node: target(0.7), forMs: ms(0.3, 5) }),
    describe: ({ forMs, node }) => `${nameOf(node)} is paused for ${formatSeconds(forMs)}`,
  },
  slowNodes: {
    draw: ({ ms, target }) => ({ node: target(0.5), delayMs: ms(0.02, 0.3), forMs: ms(1, 6) }),
    describe: ({ delayMs, forMs, node }) =>
      `${nameOf(node)} handles every event up to ${delayMs} ms late for ${formatSeconds(forMs)}`,
  },
  crashes: {
    draw: ({ ms, target }) => ({ node: target(0.4), forMs: ms(0.1, 6) }),
    describe: ({ forMs, node }) => `${nameOf(node)} loses power for ${formatSeconds(forMs)}`,
  },
  blackouts: {
    draw: ({ ms }) => ({ forMs: ms(0.1, 3) }),
    describe: ({ forMs }) => `all nodes lose power for ${formatSeconds(forMs)}`,
  },
  failedSyncs: {
    draw: ({ ms, target }) => ({ node: target(0.3), forMs: ms(0.5, 6) }),
    describe: ({ forMs, node }) =>
      `the next fsync of ${nameOf(node)} fails, and it restarts after ${formatSeconds(forMs)}`,
  },
  fullDisks: {
    draw: ({ ms, target }) => ({ node: target(0.3), forMs: ms(5, 40) }),
    describe: ({ forMs, node }) => `the disk of ${nameOf(node)} is full for ${formatSeconds(forMs)}`,
  },
  flippedBits: {
    draw: ({ ms, random, target }) => ({ node: target(0.2), where: random.next(), forMs: ms(0.1, 4) }),
    describe: ({ node }) => `a bit flips on the disk of ${nameOf(node)}`,
  },
  wipedDisks: {
    draw: ({ ms, target }) => ({ node: target(0.2), forMs: ms(0.1, 4) }),
    describe: ({ forMs, node }) => `${nameOf(node)} loses its disk and is replaced after ${formatSeconds(forMs)}`,
  },
  memberChanges: {
    draw: ({ random, target }) => ({ node: target(0.3), change: randomChange(random) }),
    describe: ({ change, node }) =>
      change === "add" ? "another node joins the cluster" : `${nameOf(node)} ${CHANGE_PHRASES[change]}`,
  },
  transfers: {
    draw: ({ anyNode }) => ({ to: anyNode() }),
    describe: ({ to }) => `leadership is transferred to ${nameOf(to)}`,
  },
  snapshots: {
    draw: ({ target }) => ({ node: target(0.4) }),
    describe: ({ node }) => `${nameOf(node)} takes a snapshot and compacts its log`,
  },
  failedTransfers: {
    draw: ({ anyNode, ms }) => ({ node: anyNode(), forMs: ms(0.3, 3) }),
    describe: ({ forMs, node }) =>
      `leadership is transferred to ${nameOf(node)}, which is unreachable for ${formatSeconds(forMs)}`,
  },
  hungDisks: {
    draw: ({ ms, random, target }) => ({ node: target(0.6), forMs: random.next() < 0.6 ? ms(0.2, 4) : ms(4, 40) }),
    describe: ({ forMs, node }) => `the disk of ${nameOf(node)} hangs for ${formatSeconds(forMs)}`,
  },
  hungMachines: {
    draw: ({ ms, random, target }) => ({ node: target(0.6), forMs: random.next() < 0.6 ? ms(0.2, 4) : ms(4, 40) }),
    describe: ({ forMs, node }) => `the state machine of ${nameOf(node)} hangs for ${formatSeconds(forMs)}`,
  },
  corruptStates: {
    draw: ({ target }) => ({ node: target(0.4) }),
    describe: ({ node }) => `the state of ${nameOf(node)} becomes corrupt`,
  },
  lowDisks: {
    draw: ({ ms, target }) => ({ node: target(0.3), forMs: ms(5, 40) }),
    describe: ({ forMs, node }) => `the disk of ${nameOf(node)} is nearly full for ${formatSeconds(forMs)}`,
  },
  corruptLogs: {
    draw: () => ({}),
    describe: () => "all nodes lose power, and each log has a corrupt record",
  },
  divergedStates: {
    draw: ({ target }) => ({ node: target(0.8) }),
    describe: ({ node }) => `the state of ${nameOf(node)} diverges silently`,
  },
  wrongClocks: {
    draw: ({ ms, pick, target }) => ({
      node: target(0.6),
      offsetMs: pick(1, -1) * pick(...CLOCK_ERRORS_MS),
      forMs: ms(1, 12),
    }),
    describe: ({ forMs, node, offsetMs }) =>
      `the clock of ${nameOf(node)} is off by ${formatSeconds(offsetMs)} for ${formatSeconds(forMs)}`,
  },
  settingChanges: {
    draw: ({ pick, target }) => ({ node: target(0.3), timeScale: pick(0.4, 1, 2), priority: pick(0, 0, 1, 2) }),
    describe: ({ node, priority, timeScale }) =>
      `${nameOf(node)} restarts with ${timeScale} times the planned timeouts and priority ${priority}`,
  },
  unsafeRemovals: {
    draw: ({ anyNode }) => ({ node: anyNode() }),
    describe: ({ node }) => `the operator tries to remove live voters while ${nameOf(node)} is down`,
  },
  staleDisks: {
    draw: ({ anyNode }) => ({ node: anyNode() }),
    describe: ({ node }) => `${nameOf(node)} is started from an old copy of its data directory`,
  },
  recoveries: {
    draw: ({ ms }) => ({ forMs: ms(4, 10) }),
    describe: ({ forMs }) =>
      `one node is recovered as a new cluster, and the others keep running for ${formatSeconds(forMs)}`,
  },
  scaleIns: {
    draw: ({ ms, target }) => ({ node: target(0.5), forMs: ms(4, 10) }),
    describe: ({ forMs, node }) =>
      `all members but ${nameOf(node)} are removed, and run with empty disks for ${formatSeconds(forMs)}`,
  },
};

/** Describes an event as a clause, without its time. */
export function describeEvent(event: PlannedEvent, nodes: number): string {
  return describeFields(event.type, event, nodes);
}

function describeFields<Name extends EventName>(name: Name, fields: FieldsOf<Name>, nodes: number): string {
  return SCHEDULED_FAULTS[name].describe(fields, nodes);
}

function nameOf(target: Target): string {
  return target === "leader" ? "the leader" : `node ${target}`;
}

function describePartition(mask: number, nodes: number): string {
  const all = Array.from({ length: nodes }, (_, i) => i + 1);
  const [ones, others] = [1, 0].map((group) => all.filter((node) => groupOf(mask, node) === group).join(", "));
  return `{${ones}} and {${others}}`;
}

export function describeEventAsSentence(event: PlannedEvent, nodes: number): string {
  const text = describeEvent(event, nodes);
  return `${text[0].toUpperCase()}${text.slice(1)}.`;
}

/** The side of the partition, 0 or 1, that `mask` assigns to a node. Node 1 has the lowest bit. */
export function groupOf(mask: number, id: NodeId): number {
  return mask >>> ((id - 1) & 31) & 1;
}

/** Formats milliseconds as seconds: "3.2 s". */
export function formatSeconds(ms: number): string {
  return `${Number((ms / 1000).toFixed(3))} s`;
}

/** A random partition with two non-empty groups, given at least two nodes. */
function randomPartitionMask(random: Random, nodes: number): number {
  if (nodes < 2) return 0;
  return 1 + Math.floor(random.next() * (2 ** Math.min(nodes, 30) - 2));
}

function randomPairs(random: Random, nodes: number): readonly (readonly [number, number])[] {
  const pairs: (readonly [number, number])[] = [];
  for (let a = 1; a <= nodes; a++) {
    for (let b = a + 1; b <= nodes; b++) if (random.next() < 0.3) pairs.push([a, b]);
  }
  return pairs.length > 0 || nodes < 2 ? pairs : [[1, 2]];
}

function randomChange(random: Random): "remove" | "demote" | "add" | "swap" {
  const roll = random.next();
  if (roll < 0.2) return "remove";
  if (roll < 0.4) return "demote";
  return roll < 0.8 ? "add" : "swap";
}
