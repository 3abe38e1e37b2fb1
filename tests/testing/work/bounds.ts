// How much work a node may do. Other checks compare results, which stay right while work multiplies.
//
// Each bound follows from the commands, the options and the injected faults, and never from what the nodes have done.

/** What one node has done, as its state machine, its storage and its network see it. */
export interface Work {
  snapshotsTaken: number;
  snapshotsOffered: number;
  snapshotsRestored: number;
  commandsApplied: number;
  bytesWritten: number;
  messagesSent: number;
  entriesSent: number;
}

export function noWork(): Work {
  const snapshots = { snapshotsTaken: 0, snapshotsOffered: 0, snapshotsRestored: 0 };
  return { ...snapshots, commandsApplied: 0, bytesWritten: 0, messagesSent: 0, entriesSent: 0 };
}

export interface Setup {
  readonly seed: number;
  readonly size: number;
  /** The entries after which the log is compacted. */
  readonly limit: number;
  readonly commandBytes: number;
  readonly stateBytes: number;
  /** The commands that are proposed at once. */
  readonly batch: number;
}

/** What follows from a shell's options and formats. */
export interface Costs {
  readonly entriesPerSnapshot: number;
  /** What the storage adds to each entry, and to each batch. */
  readonly bytesPerEntry: number;
  readonly bytesPerBatch: number;
  /** How often each byte of an entry is written. */
  readonly logCopies: number;
  /** What it may write ahead, or for a vote or a start. */
  readonly fixedBytes: number;
  /** The heartbeats and probes to one peer. */
  readonly idleMessagesPerSecond: number;
}

/** A part of a run that begins and ends with all nodes up to date. */
export interface Round {
  readonly commands: number;
  readonly ms: number;
  /** How often any node was stopped or isolated, and how often this one was restarted. */
  readonly outages: number;
  readonly restarts: number;
}

/** For each peer: the append, the commit index, and a forwarded request or its answer. */
const MESSAGES_PER_BATCH = 3;
/** An election may be repeated. Each has two rounds of votes, an empty entry, and a search for each follower's log. */
const PER_OUTAGE = { entries: 3, messages: 20 } as const;

export function boundsOf(setup: Setup, costs: Costs, { commands, ms, outages, restarts }: Round): Work {
  const peers = setup.size - 1;
  const batches = Math.ceil(commands / setup.batch);
  const entries = commands + outages * PER_OUTAGE.entries;
  // A start replays what its snapshot lacks.
  const replayed = restarts * (setup.limit + setup.batch);
  // A leader may take one more for the node that returns.
  const snapshotsTaken = Math.ceil(entries / costs.entriesPerSnapshot) + outages;
  const logBytes = costs.logCopies * entries * (setup.commandBytes + costs.bytesPerEntry) +
    batches * costs.bytesPerBatch;
  // A snapshot may be stored together with the entries that follow it.
  const snapshotBytes = setup.stateBytes + setup.batch * (setup.commandBytes + costs.bytesPerEntry) +
    costs.bytesPerBatch;
  const idleMessages = Math.ceil(ms / 1_000) * costs.idleMessagesPerSecond;
  return {
    snapshotsTaken,
    // The first offer may leave before the leader has noticed the outage.
    snapshotsOffered: 2 * outages,
    snapshotsRestored: outages + restarts,
    commandsApplied: commands + replayed,
    bytesWritten: logBytes + snapshotsTaken * snapshotBytes + (1 + outages) * costs.fixedBytes,
    messagesSent: peers * (batches * MESSAGES_PER_BATCH + idleMessages + outages * PER_OUTAGE.messages),
    // The absent node's entries are lost once, and the probe that finds its log may be repeated.
    entriesSent: entries * (peers + 2 * outages),
  };
}

/** Describes each count that exceeds its bound. */
export function excessOf(work: Work, bounds: Work): readonly string[] {
  const names = Object.keys(work) as (keyof Work)[];
  return names.filter((name) => work[name] > bounds[name]).map((name) => `${name} ${work[name]} > ${bounds[name]}`);
}
