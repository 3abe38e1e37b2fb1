// Named explorations with known state counts.
//
// `narrow` and the presets after it allow one message per link. Two commands with reordering exceed 50 million states,
// and are not covered.
//
// `leases` and the presets after it use the rules of a running node, and allow two campaigns. `replacement` and
// `promotion` turn promises off. In the others, time may pass in any state, on all nodes at once, in steps of one
// `promiseMs`. The model assumes the worst case for a lease: the leader's clock is 10 % slow, and a voter's ticks have
// already run past the election timeout. In `proxy`, only lease reads are protected.
//
// Leaders do not tick in the model, so only the random schedules and the simulator cover automatic transfers and
// `WitnessedRead`.
import type { Change, ConfChange } from "../../../core/conf_change.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { ReplayOptions } from "../../../core/etcd_quirks.ts";
import { NODE_OPTIONS, type Options } from "../../../core/options.ts";
import type { Bounds, Disconnects } from "./bounds.ts";

/** A named set of bounds and its expected state count. */
export interface Preset {
  /** A description of what the preset covers. */
  readonly purpose: string;
  /** The bounds to explore. */
  readonly bounds: Bounds;
  /** The expected number of distinct states. */
  readonly states: number;
}

/** The options of `startNode`. Timeouts are actions of their own, so their length in ticks does not matter. */
export const NODE_RULES: Options = { ...NODE_OPTIONS, electionTick: 2 };

/**
 * A node that ignores a leader of an older term acts as if the network had lost that message. The three largest presets
 * cover only those schedules, because the answers multiply the states by two to six. All other presets have the answers.
 */
const STALE_MESSAGES_ARE_LOST: Partial<ReplayOptions> = { etcdSilence: true };

const TWO_CAMPAIGNS: Bounds = { terms: 2, timeouts: 2, proposals: 0, inFlight: 1, options: NODE_RULES };

const ONE_CHANGE: Bounds = {
  ...TWO_CAMPAIGNS,
  proposals: 1,
  changes: 1,
  crashes: 1,
  options: { ...NODE_RULES, promiseMs: 0 },
};

/** All presets. */
export const PRESETS: Readonly<Record<string, Preset>> = {
  small: {
    purpose: "Elections, with no limit on messages in flight.",
    bounds: { terms: 2, proposals: 0 },
    states: 14_835,
  },
  ci: {
    purpose: "Three nodes on FIFO links, with two commands, a duplicate and a crash.",
    bounds: { terms: 2, proposals: 2, duplicates: 1, crashes: 1, ordered: true, options: STALE_MESSAGES_ARE_LOST },
    states: 14_742_071,
  },
  reordering: {
    purpose: "Three nodes with one command, a duplicate, a crash and arbitrary reordering.",
    bounds: { terms: 2, proposals: 1, duplicates: 1, crashes: 1, options: STALE_MESSAGES_ARE_LOST },
    states: 9_621_680,
  },
  narrow: {
    purpose: "Three nodes with two commands, a duplicate, a crash and one message in flight per link.",
    bounds: { terms: 2, proposals: 2, duplicates: 1, crashes: 1, inFlight: 1, options: STALE_MESSAGES_ARE_LOST },
    states: 8_979_587,
  },
  figure8: {
    purpose:
      "Four terms and short messages, so that an entry of an earlier term is on a majority and is replaced (Figure 8).",
    bounds: { terms: 4, proposals: 0, inFlight: 1, options: { maxSizePerMsg: 0 } },
    states: 6_643_664,
  },
  members: {
    purpose: "Nodes are removed and added again, one at a time.",
    bounds: { terms: 2, proposals: 0, changes: 1, crashes: 1, inFlight: 1 },
    states: 12_350_766,
  },
  joint: {
    purpose: "A voter is replaced by another node, through a joint configuration.",
    bounds: {
      nodes: 2,
      spares: 1,
      terms: 3,
      proposals: 0,
      changes: 1,
      crashes: 1,
      inFlight: 1,
      alphabet: voterSwaps(1, 2, 3),
    },
    states: 647_971,
  },
  learners: {
    purpose: "With the default options, one node is removed while another becomes a learner.",
    bounds: { terms: 2, timeouts: 2, proposals: 0, changes: 1, inFlight: 1, alphabet: [demotionWithRemoval(2, 3)] },
    states: 170_659,
  },
  snapshots: {
    purpose: "Logs are compacted, and nodes are brought up to date by snapshots.",
    bounds: { terms: 2, proposals: 1, snapshots: 1, crashes: 1, inFlight: 1 },
    states: 3_187_242,
  },
  disks: {
    purpose: "Writes become durable late, or are lost in a crash.",
    bounds: { terms: 1, proposals: 1, crashes: 1, inFlight: 1, delayedWrites: true },
    states: 484_431,
  },
  leases: {
    purpose: "The rules of a running node, with a lease, a crash and clocks that drift.",
    bounds: { ...TWO_CAMPAIGNS, reads: 1, crashes: 1 },
    states: 2_073_520,
  },
  transfers: {
    purpose: "The rules of a running node, with a lease, a leadership transfer and clocks that drift.",
    bounds: { ...TWO_CAMPAIGNS, reads: 1, transfers: 1 },
    states: 3_428_085,
  },
  failover: {
    purpose: "The rules of a running node, with a lease, and a true or false report of a closed connection.",
    bounds: { ...TWO_CAMPAIGNS, timeouts: 1, reads: 1, unreachable: 1, fastFailover: true },
    states: 219_108,
  },
  resets: {
    purpose: "A lease that ends on disconnect, and a reset that both ends see.",
    bounds: withDisconnects("seen"),
    states: 392_296,
  },
  proxy: {
    purpose: "A lease that ends on disconnect, and a reset that only the follower sees.",
    bounds: withDisconnects("unseen"),
    states: 267_485,
  },
  repairs: {
    purpose: "The rules of a running node, with a corrupt state machine and a log that loses an entry.",
    bounds: { ...TWO_CAMPAIGNS, corruptions: 1, losses: 1 },
    states: 167_056,
  },
  replacement: {
    purpose: "The rules of a running node, while two nodes replace the only voter, with a command and a crash.",
    bounds: { ...ONE_CHANGE, nodes: 1, spares: 2, alphabet: [jointChange([2, 3], 1)] },
    states: 212_692,
  },
  promotion: {
    purpose: "The rules of a running node, while one node is added or removed, with slow disks and state machines.",
    bounds: { ...ONE_CHANGE, nodes: 1, spares: 1, delayedWrites: true, delayedApplies: true },
    states: 78_705,
  },
};

function withDisconnects(disconnects: Disconnects["disconnects"]): Bounds & Disconnects {
  return { ...TWO_CAMPAIGNS, timeouts: 1, reads: 1, unreachable: 1, fastFailover: true, disconnects };
}

function voterSwaps(...ids: readonly NodeId[]): readonly ConfChange[] {
  return ids.flatMap((id) => ids.filter((other) => other !== id).map((other) => jointChange([id], other)));
}

function demotionWithRemoval(demoted: NodeId, removed: NodeId): ConfChange {
  const changes: readonly Change[] = [{ type: "removeNode", id: removed }, { type: "addLearnerNode", id: demoted }];
  return { transition: "auto", changes, context: new Uint8Array(0) };
}

function jointChange(added: readonly NodeId[], removed: NodeId): ConfChange {
  const additions = added.map((id): Change => ({ type: "addNode", id }));
  return {
    transition: "auto",
    changes: [...additions, { type: "removeNode", id: removed }],
    context: new Uint8Array(0),
  };
}
