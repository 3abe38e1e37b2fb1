// Shared detectors, each as small as its mutants allow.
import { PRESETS } from "../../../effects/testing/explore/presets.ts";
import type { ConfChange } from "../../../core/conf_change.ts";
import type { PlannedEvent } from "../../../effects/testing/trials/events.ts";
import type { Faults } from "../../../effects/testing/trials/faults.ts";
import type { Exploration, Simulation } from "./detector.ts";

/** A leader loses an entry in a crash and is elected again, while an acknowledgement of that entry is in flight. */
export const A_LATE_ACKNOWLEDGEMENT: Exploration = {
  by: "model checker",
  bounds: { ...PRESETS.disks.bounds, terms: 2, proposals: 0 },
  keepUseless: true,
  limit: 1_500_000,
};

/** Duplicated, delayed and reordered messages, with partitions, crashes and transfers. */
export const NETWORK: Simulation = {
  by: "simulator",
  profile: "network",
  faults: {
    loss: 0.05,
    duplication: 0.2,
    reordering: 0.1,
    partitions: 15,
    freezes: 6,
    crashes: 20,
    transfers: 20,
    syncMs: [20, 100],
  },
  plan: { seconds: 10, clients: 10, nodes: 5, electionMs: 500 },
  limit: 120,
};

/** Network faults with the Redis workload. */
export const SCRIPTS: Simulation = { ...NETWORK, scripts: true };

/** Network faults, with each seed run twice. */
export const EACH_RUN_TWICE: Simulation = { ...NETWORK, twice: true };

/** Network faults on three nodes. */
export const NETWORK_OF_THREE: Simulation = {
  by: "simulator",
  profile: "network",
  faults: {
    loss: 0.05,
    duplication: 0.1,
    reordering: 0.1,
    partitions: 10,
    freezes: 6,
    crashes: 12,
    transfers: 6,
    syncMs: [5, 60],
  },
  plan: { seconds: 10, clients: 10, nodes: 3, electionMs: 500 },
  limit: 120,
};

/** Constant elections: message latency is as long as an election timeout. */
export const ELECTIONS_ALL_THE_TIME: Simulation = {
  by: "simulator",
  profile: "network",
  faults: { loss: 0.1, duplication: 0.3, reordering: 0.3, delayMs: [1, 400], crashes: 20, syncMs: [20, 200] },
  plan: { seconds: 20, clients: 3, nodes: 3, electionMs: 500 },
  limit: 120,
};

/** Constant elections on five nodes, where vote requests arrive after others have voted. */
export const ELECTIONS_OF_FIVE: Simulation = {
  ...ELECTIONS_ALL_THE_TIME,
  plan: { ...ELECTIONS_ALL_THE_TIME.plan, nodes: 5 },
};

/** Two nodes with partitions and crashes. */
export const TWO_NODES: Simulation = {
  by: "simulator",
  profile: "network",
  faults: { partitions: 20, blackouts: 10, crashes: 10 },
  plan: { seconds: 20, clients: 5, nodes: 2, electionMs: 500 },
  limit: 120,
};

/** No clients, so that later writes cannot mask a lost message. */
export const NO_CLIENTS: Simulation = {
  by: "simulator",
  profile: "calm",
  faults: { loss: 0.3, partitions: 10 },
  plan: { seconds: 10, nodes: 3, electionMs: 500 },
  idle: true,
  limit: 120,
};

/** Frequent membership changes. */
export const MEMBERS: Simulation = {
  by: "simulator",
  profile: "members",
  faults: { memberChanges: 60, crashes: 15, partitions: 10, transfers: 20, loss: 0.02 },
  plan: { seconds: 15, clients: 10 },
  compaction: { entries: 20, keep: 5 },
  limit: 120,
};

/** Membership changes with a durable state machine. */
export const DURABLE_MEMBERS: Simulation = { ...MEMBERS, faults: { ...MEMBERS.faults, crashes: 30 }, durable: true };

/** Crashes during slow disk writes. */
export const SLOW_DISKS: Simulation = {
  by: "simulator",
  profile: "crash",
  faults: { crashes: 30, syncMs: [20, 100] },
  plan: { seconds: 10, clients: 20 },
  limit: 120,
};

/** Crashes during disk writes that take up to an election timeout. */
export const SLOWER_DISKS: Simulation = { ...SLOW_DISKS, faults: { crashes: 40, syncMs: [50, 400] } };

/** All faults. */
export const CHAOS: Simulation = { by: "simulator", profile: "chaos", plan: { seconds: 20 }, limit: 120 };

/** Frequent snapshots with crashes, slow nodes and partitions. */
export const SNAPSHOTS: Simulation = {
  by: "simulator",
  profile: "calm",
  faults: { partitions: 20, crashes: 20, slowNodes: 20, syncMs: [5, 80] },
  plan: { seconds: 15, clients: 40, nodes: 3, electionMs: 500 },
  compaction: { entries: 5, keep: 1 },
  limit: 120,
};

/** Crashes while lagging nodes receive snapshots. */
export const SNAPSHOTS_FOR_OTHERS: Simulation = {
  by: "simulator",
  profile: "calm",
  faults: { partitions: 20, crashes: 80, syncMs: [20, 150] },
  plan: { seconds: 20, clients: 40, nodes: 5, electionMs: 500 },
  compaction: { entries: 60, keep: 0 },
  limit: 120,
};

/** Durable state machines with frequent blackouts. */
export const DURABLE_MACHINES: Simulation = {
  by: "simulator",
  profile: "calm",
  faults: { crashes: 60, blackouts: 20, slowNodes: 20, syncMs: [20, 300] },
  plan: { seconds: 15, clients: 40, nodes: 3, electionMs: 500 },
  compaction: { entries: 5, keep: 0 },
  durable: true,
  limit: 120,
};

/** Each of three nodes is partitioned in turn, for about three election timeouts. */
const CUTS: readonly PlannedEvent[] = [1, 2, 4, 2, 1, 4, 4, 1, 2, 1, 4, 2, 1, 2].map((mask, i) => {
  return { type: "partitions", at: 1_500 + 2_000 * i, mask, forMs: 1_400 };
});

/** Leadership transfers whose target is partitioned for half an election timeout. */
export const FAILED_TRANSFERS: Simulation = {
  by: "simulator",
  profile: "calm",
  plan: { seconds: 15, clients: 10, nodes: 3, electionMs: 500 },
  events: [1, 2, 3, 1, 2, 3].map((node, i) => ({ type: "failedTransfers", at: 2_000 + 2_000 * i, node, forMs: 250 })),
  limit: 10,
};

/** Leaders that lose their quorum during a transfer, and so step down while they retry the writes that it has held up. */
export const DEPOSED_IN_A_TRANSFER: Simulation = {
  by: "simulator",
  profile: "calm",
  plan: { seconds: 15, clients: 10, nodes: 2, electionMs: 500 },
  events: [1, 2, 1, 2].map((node, i) => ({ type: "failedTransfers", at: 2_000 + 3_000 * i, node, forMs: 1_500 })),
  limit: 10,
};

/** Partitioned leaders that still receive client requests. */
export const PARTITIONS: Simulation = {
  by: "simulator",
  profile: "calm",
  plan: { seconds: 30, clients: 30, nodes: 3, electionMs: 500 },
  events: CUTS,
  limit: 120,
};

/** Partitioned leaders with lease reads. */
export const PARTITIONS_WITH_LEASES: Simulation = {
  ...PARTITIONS,
  plan: { ...PARTITIONS.plan, clients: 60, leaseReads: true },
};

/** Each node in turn is partitioned shortly after the leader slows down. */
export const SLOW_LEADERS: Simulation = {
  ...PARTITIONS,
  plan: { ...PARTITIONS.plan, clients: 40, leaseReads: true },
  events: CUTS.flatMap((cut): readonly PlannedEvent[] => [
    { type: "slowNodes", at: cut.at - 300, node: "leader", delayMs: 450, forMs: 1_500 },
    { ...cut, at: cut.at + 100 },
  ]),
};

/** Two candidates among five nodes, so that one node can learn of the leader without having voted. */
export const LATE_CANDIDATE: Exploration = {
  by: "model checker",
  bounds: { nodes: 5, terms: 1, proposals: 0, timeouts: 2, beats: 1 },
  limit: 1_000_000,
};

/** Crashes during writes. */
export const TORN_WRITES: Simulation = {
  by: "simulator",
  profile: "calm",
  faults: { crashes: 90, syncMs: [50, 200] },
  plan: { seconds: 20, clients: 20, nodes: 3 },
  limit: 120,
};

/** Frequent membership and leader changes, on slow disks. */
export const MEMBERS_WHILE_LEADERS_CHANGE: Simulation = {
  by: "simulator",
  profile: "members",
  faults: { memberChanges: 120, crashes: 40, transfers: 120, syncMs: [100, 500] },
  plan: { seconds: 20, clients: 5, electionMs: 1_000 },
  limit: 120,
};

/** Frequent membership changes with message loss. */
export const MEMBERS_ON_A_BAD_NETWORK: Simulation = {
  by: "simulator",
  profile: "members",
  faults: { memberChanges: 120, crashes: 60, transfers: 100, syncMs: [50, 300], loss: 0.1, partitions: 20 },
  plan: { seconds: 20, clients: 5, electionMs: 500 },
  limit: 120,
};

/** Three nodes with random schedules of only these faults. */
export function only(faults: Partial<Faults>, more: Partial<Simulation> = {}): Simulation {
  const plan = { seconds: 30, clients: 5, nodes: 3, electionMs: 500 };
  return { by: "simulator", profile: "calm", faults, plan, limit: 120, ...more };
}

/** Outages that outlast every TTL. */
export const LONG_BLACKOUTS: Simulation = only({}, {
  plan: { seconds: 100, clients: 20, nodes: 3, electionMs: 500 },
  events: [3_000, 50_000].map((at) => ({ type: "blackouts", at, forMs: 40_000 })),
});

/** Two elections. */
export const TWO_TERMS: Exploration = {
  by: "model checker",
  bounds: { terms: 2, proposals: 0 },
  keepUseless: true,
  limit: 1_000_000,
};

/** Three elections. */
export const THREE_TERMS: Exploration = { by: "model checker", bounds: { terms: 3, proposals: 0 }, limit: 1_000_000 };

/** A read, and two elections. */
export const A_READ: Exploration = {
  by: "model checker",
  bounds: { terms: 2, proposals: 0, reads: 1 },
  limit: 1_000_000,
};

/** A read and a restart: the re-elected leader may receive responses to its earlier heartbeats. */
export const A_READ_AND_A_RESTART: Exploration = {
  by: "model checker",
  bounds: { terms: 2, proposals: 0, reads: 1, timeouts: 2, crashes: 1, inFlight: 2 },
  keepUseless: true,
  limit: 1_000_000,
};

/** A lease, with the rules of a running node. */
export const A_LEASE: Exploration = { by: "model checker", bounds: PRESETS.leases.bounds, limit: 2_500_000 };

/** A corrupt state machine and a lost entry, with the rules of a running node. */
export const REPAIRS: Exploration = { by: "model checker", bounds: PRESETS.repairs.bounds, limit: 2_000_000 };

/** Two reads, and two elections. */
export const TWO_READS: Exploration = { ...A_READ, bounds: { ...A_READ.bounds, reads: 2 } };

/** One entry per message. */
export const SHORT_MESSAGES: Exploration = {
  by: "model checker",
  bounds: { terms: 1, proposals: 1, beats: 1, options: { maxSizePerMsg: 0 } },
  limit: 1_000_000,
};

/** Asynchronous writes and duplicated messages. */
export const DELAYED_WRITES: Exploration = {
  by: "model checker",
  bounds: { terms: 2, proposals: 0, delayedWrites: true, duplicates: 1, inFlight: 2 },
  limit: 1_000_000,
};

/** Asynchronous writes, which expose a wrong stable index. */
export const DISKS_BEHIND: Exploration = {
  by: "model checker",
  bounds: { terms: 2, proposals: 0, delayedWrites: true, inFlight: 1 },
  limit: 1_000_000,
};

/** Two nodes are removed one after the other, with one proposal. */
export const TWO_LEAVE: Exploration = {
  by: "model checker",
  bounds: { terms: 2, proposals: 1, changes: 2, inFlight: 1, alphabet: [removing(2), removing(3)] },
  limit: 1_000_000,
};

/** Two of three nodes are removed in one change. */
export const TWO_LEAVE_TOGETHER: Exploration = {
  by: "model checker",
  bounds: { terms: 2, proposals: 0, changes: 1, alphabet: [removing(2, 3)] },
  limit: 1_000_000,
};

/** Two of three nodes are removed in a joint configuration that stays, so its two majorities can disagree. */
export const A_LASTING_JOINT: Exploration = {
  by: "model checker",
  bounds: {
    terms: 2,
    proposals: 0,
    changes: 1,
    inFlight: 1,
    alphabet: [{ ...removing(2, 3), transition: "jointExplicit" }],
  },
  limit: 1_000_000,
};

function removing(...ids: readonly number[]): ConfChange {
  return {
    transition: ids.length > 1 ? "jointImplicit" : "auto",
    changes: ids.map((id) => ({ type: "removeNode", id })),
    context: new Uint8Array(0),
  };
}
