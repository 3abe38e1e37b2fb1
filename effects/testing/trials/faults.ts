// The faults of trials and simulations. A rate is the mean number of events per minute; a probability ranges from 0 to
// 1.

/** Faults that apply to both simulated nodes and processes, in events per minute. */
export interface ClusterFaults {
  /** The latency to and from one node temporarily rises by an order of magnitude. */
  readonly slowLinks: number;
  /** The cluster is partitioned into two groups. */
  readonly partitions: number;
  /** A link drops all messages in one direction. */
  readonly oneWayCuts: number;
  /** Some pairs of nodes cannot reach each other. */
  readonly partialCuts: number;
  /** The cluster is partitioned but for one node, which reaches both sides. */
  readonly bridges: number;
  /** A node is paused for a while, as by SIGSTOP. */
  readonly freezes: number;
  /** A node loses power: unsynced writes are lost, torn or reordered. A real process is killed. */
  readonly crashes: number;
  /** All nodes lose power at once. */
  readonly blackouts: number;
}

/** The faults of a simulated cluster. */
export interface Faults extends ClusterFaults {
  /** The probability that a message is lost. */
  readonly loss: number;
  /** The probability that a message is delivered twice. */
  readonly duplication: number;
  /** The probability that later messages overtake a message. */
  readonly reordering: number;
  /** The range of network latency in milliseconds. */
  readonly delayMs: readonly [min: number, max: number];
  /** A node is temporarily slow. Events per minute. */
  readonly slowNodes: number;
  /**
   * The maximum error of a clock's rate; 0.1 is ten percent. A third of all seeds quadruple it. With lease reads it is
   * capped at 0.05.
   */
  readonly clockDrift: number;
  /** The range of fsync latency in milliseconds. */
  readonly syncMs: readonly [min: number, max: number];
  /** An fsync fails. Events per minute. */
  readonly failedSyncs: number;
  /** A disk fills up. Events per minute. */
  readonly fullDisks: number;
  /** A bit flips in a log or snapshot file. Events per minute. */
  readonly flippedBits: number;
  /** A node loses its disk and is replaced. Events per minute. */
  readonly wipedDisks: number;
  /** A member is added, removed, replaced, promoted or demoted. Events per minute. */
  readonly memberChanges: number;
  /** Leadership is transferred. Events per minute. */
  readonly transfers: number;
  /** A node takes a snapshot and compacts its log. Events per minute. */
  readonly snapshots: number;
  /** The probability that a client resends an in-flight request to another node. */
  readonly clientRetries: number;
  /** Leadership is transferred to a node that the leader cannot reach. Events per minute; default: 0. */
  readonly failedTransfers?: number;
  /** A node's fsync calls do not return for a while. Events per minute; default: 0. */
  readonly hungDisks?: number;
  /** A node's `apply` does not return for a while. Events per minute; default: 0. */
  readonly hungMachines?: number;
  /** A state machine finds its stored state corrupt. Events per minute; default: 0. */
  readonly corruptStates?: number;
  /** A disk has only about its reserve free, and its node may crash meanwhile. Events per minute; default: 0. */
  readonly lowDisks?: number;
  /** After a power failure, every node has a different corrupt log record. Events per minute; default: 0. */
  readonly corruptLogs?: number;
  /** A replica's digest changes, and other nodes may copy its snapshot. Events per minute; default: 0. */
  readonly divergedStates?: number;
  /** One wall clock is wrong by up to a year in either direction. Events per minute; default: 0. */
  readonly wrongClocks?: number;
  /** A node restarts gracefully with timeouts that may differ from its peers'. Events per minute; default: 0. */
  readonly settingChanges?: number;
  /** An operator tries to remove live voters while another voter is down. Events per minute; default: 0. */
  readonly unsafeRemovals?: number;
  /** The cluster is scaled to one node, and the removed nodes return with empty disks. Events per minute; default: 0. */
  readonly scaleIns?: number;
  /** A node is started from an old copy of its data directory. Events per minute; default: 0. */
  readonly staleDisks?: number;
  /** One node is recovered as a new cluster while the old members keep running. Events per minute; default: 0. */
  readonly recoveries?: number;
}

/** The name of a fault that applies to both simulated nodes and processes. */
export type ClusterFault = keyof ClusterFaults;

/** The name of a fault counter. A crash that loses or tears a write also counts as `lostWrites`. */
export type FaultName = keyof Omit<Faults, "delayMs" | "syncMs"> | "lostWrites";

/** No faults. */
export const CALM: Required<Faults> = {
  loss: 0,
  duplication: 0,
  reordering: 0,
  delayMs: [1, 5],
  slowLinks: 0,
  partitions: 0,
  oneWayCuts: 0,
  partialCuts: 0,
  bridges: 0,
  freezes: 0,
  slowNodes: 0,
  clockDrift: 0,
  crashes: 0,
  blackouts: 0,
  syncMs: [1, 4],
  failedSyncs: 0,
  fullDisks: 0,
  flippedBits: 0,
  wipedDisks: 0,
  memberChanges: 0,
  transfers: 0,
  snapshots: 0,
  clientRetries: 0,
  failedTransfers: 0,
  hungDisks: 0,
  hungMachines: 0,
  corruptStates: 0,
  lowDisks: 0,
  corruptLogs: 0,
  divergedStates: 0,
  wrongClocks: 0,
  settingChanges: 0,
  unsafeRemovals: 0,
  scaleIns: 0,
  staleDisks: 0,
  recoveries: 0,
};

/** The faults that apply to both simulated nodes and processes. */
export const CLUSTER_FAULTS: readonly ClusterFault[] = [
  "crashes",
  "blackouts",
  "freezes",
  "partitions",
  "oneWayCuts",
  "partialCuts",
  "bridges",
  "slowLinks",
];

const { delayMs: _delay, syncMs: _sync, ...NONE } = CALM;

/** A zeroed counter for each fault. */
export function emptyFaultCounts(): Record<FaultName, number> {
  return { ...NONE, lostWrites: 0 };
}

export const FAULT_NAMES: readonly FaultName[] = Object.keys(emptyFaultCounts()).filter(isFault);

function isFault(name: string): name is FaultName {
  return name === "lostWrites" || Object.hasOwn(NONE, name);
}
