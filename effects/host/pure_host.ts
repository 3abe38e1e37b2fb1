// A pure, in-memory host. Numbers in comments refer to the host contract in docs/reference/reducer.md.
//
// {@linkcode drainHost} finishes all writes and applies immediately. To model a slow disk or a crash between them, call
// {@linkcode flush} and {@linkcode apply} individually.
import type { Either } from "fp-ts/lib/Either.js";
import { changeConfiguration, type ConfChange, NO_CHANGE } from "../../core/conf_change.ts";
import { decodeConfChange } from "../../core/conf_change_bytes.ts";
import type { ConfigurationIds } from "../../core/configuration.ts";
import { type Bytes, type Entry, isConfChange, NO_BYTES, type NodeId } from "../../core/entry.ts";
import { E, O } from "../../core/fp_ts.ts";
import { Log } from "../../core/log.ts";
import type { Message, PeerMessage } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import type { Apply, Effect, HardState, Outbox, Persist, RestoreSnapshot, Send } from "../../core/outbox.ts";
import type { Snapshot } from "../../core/snapshot.ts";
import { type Settings, start, type StartError } from "../../core/start.ts";
import { type Step, step } from "../../core/step.ts";

/** A node with its disk and its state machine. */
export interface Host {
  /** The node's ID. */
  readonly id: NodeId;
  /** The reducer state. */
  readonly node: Node;
  /** The durable state. */
  readonly disk: DurableState;
  /** Writes that are not durable yet, oldest first. */
  readonly queue: readonly Persist[];
  /** The state machine's position. */
  readonly machine: Machine;
  /** Entries and snapshots that are not applied yet, oldest first. */
  readonly pending: readonly Work[];
}

/** An effect that only informs the host, such as a request's outcome or a fault. */
export type Notice = Exclude<Effect, Persist | Send | Apply | RestoreSnapshot>;

/** The next host, the messages to deliver to peers or to its own node, and any notices. */
export type HostStep = readonly [after: Host, messages: readonly Message[], notices: readonly Notice[]];

/**
 * Continues a step until the node's own messages, its writes, its applies and the snapshots that it wants (7) are all
 * done. `stateOf` returns the data of such a snapshot.
 */
export function drainHost(
  first: HostStep,
  reducer: typeof step = step,
  stateOf: (host: Host) => Bytes = () => NO_BYTES,
): HostStep {
  const inbox: Message[] = [];
  const sent: Message[] = [];
  const notices: Notice[] = [];
  for (let current = first;;) {
    const [host, messages, newNotices] = current;
    for (const message of messages) (isForPeer(message, host.id) ? sent : inbox).push(message);
    notices.push(...newNotices);
    const isWanted = newNotices.some(({ type }) => type === "SnapshotWanted");
    const next = isWanted ? undefined : inbox.shift();
    if (isWanted) current = makeSnapshot(host, { data: stateOf(host), keep: Infinity });
    else if (next !== undefined) current = tell(host, next, reducer);
    else if (host.queue.length > 0) current = flush(host);
    else if (host.pending.length > 0) current = apply(host);
    else return [host, sent, notices];
  }
}

/** Steps the node with one message (1). */
export function tell(host: Host, message: Message, reducer: typeof step = step): HostStep {
  const [node, outbox] = reducer(host.node, message);
  return runEffects({ ...host, node }, outbox);
}

/** Executes an outbox in order. */
export function runEffects(host: Host, outbox: Outbox): HostStep {
  let { queue, pending } = host;
  const messages: PeerMessage[] = [];
  const notices: Notice[] = [];
  for (const effect of outbox) {
    switch (effect.type) {
      case "Persist": // (2) its `then` waits until it is flushed
        queue = [...queue, effect];
        if (O.isSome(effect.snapshot)) pending = []; // the snapshot supersedes unapplied entries
        break;
      case "Send": // (3)
        messages.push(effect.message);
        break;
      case "Apply": // (4)
        pending = [...pending, ...effect.entries.map((entry) => ({ entry }))];
        break;
      case "RestoreSnapshot": // (5)
        pending = [{ snapshot: effect.snapshot }];
        break;
      case "SnapshotWanted": // (7)
      case "Appended": // (8)
      case "ReadReady":
      case "ForwardedReadReady":
      case "Rejected":
      case "RoleChanged":
      case "Refused": // (9)
      case "Fault":
        notices.push(effect);
        break;
    }
  }
  return [{ ...host, queue, pending }, messages, notices];
}

/** Makes the oldest write durable, and only then releases its `then` messages (2). */
export function flush(host: Host): HostStep {
  const [write, ...queue] = host.queue;
  return write === undefined
    ? [host, [], []]
    : [{ ...host, queue, disk: afterWrite(host.disk, write) }, write.then, []];
}

/** Applies the oldest `count` entries or snapshots (4, 5), and returns the reports for the node. */
export function apply(host: Host, count: number = host.pending.length): HostStep {
  let { machine } = host;
  const reports: Message[] = [];
  let applied = 0;
  for (const work of host.pending.slice(0, count)) {
    if ("snapshot" in work) {
      machine = machineOf(work.snapshot);
      reports.push({ type: "SnapshotAvailable", ...work.snapshot });
    } else {
      const [next, change] = applyEntry(machine, work.entry);
      machine = next;
      applied = next.index;
      if (change !== null) reports.push({ type: "ApplyConfChange", change });
    }
  }
  if (applied > 0) reports.push({ type: "Applied", index: applied });
  return [{ ...host, machine, pending: host.pending.slice(count) }, reports, []];
}

/** Whether a message is addressed to a node other than `id`. */
export function isForPeer(message: Message, id: NodeId): message is PeerMessage {
  return "to" in message && message.to !== id;
}

// ---- Start host ----
// Starting an in-memory host and compacting its log.

/** Starts a node from its disk. The caller must execute the returned outbox. */
export function bootHost(
  settings: Settings,
  disk: DurableState,
  machine: Machine,
  startNode: typeof start = start,
): Either<StartError, readonly [Host, Outbox]> {
  const started = startNode(settings, {
    hardState: O.fromNullable(disk.hardState),
    log: disk.log,
    snapshot: O.fromNullable(disk.snapshot),
    applied: machine.index,
    configuration: machine.configuration,
  });
  const { id } = settings;
  return E.map(([node, outbox]: Step): readonly [Host, Outbox] => [
    { id, node, disk, machine, queue: [], pending: [] },
    outbox,
  ])(started);
}

/** Options for {@linkcode makeSnapshot}. */
export interface SnapshotOptions {
  /** The state, or a reference to it. Default: empty. */
  readonly data?: Bytes;
  /** The number of entries to retain before the snapshot, for slightly lagging peers. Default: 0. */
  readonly keep?: number;
}

/** Snapshots the state machine and compacts the log on disk. Returns the messages that report this to the node. */
export function makeSnapshot(host: Host, { data = NO_BYTES, keep = 0 }: SnapshotOptions = {}): HostStep {
  const { machine: { index, term, configuration }, disk } = host;
  // Skip if nothing is applied, or if a received snapshot has not been restored yet.
  if (index === 0 || index < disk.log.snapshot.index) return [host, [], []];
  const snapshot: Snapshot = { index, term, configuration, data };
  const commit = disk.hardState === null ? 0 : disk.hardState.commit; // `start` rejects a log compacted beyond this
  const until = Math.min(index - keep, commit);
  const forgets = until > disk.log.snapshot.index;
  const log = forgets ? disk.log.compact(until) : disk.log;
  const available: Message = { type: "SnapshotAvailable", ...snapshot };
  const messages: readonly Message[] = forgets ? [available, { type: "Compact", index: until }] : [available];
  return [{ ...host, disk: { ...disk, log, snapshot } }, messages, []];
}

// ---- Applied state ----
// The part of a state machine that the host tracks: the applied index and the configuration at that index.

/** A state machine's position in the log. */
export interface Machine {
  /** The last index that is applied. */
  readonly index: number;
  /** The term of the last applied entry. */
  readonly term: number;
  /** The configuration at `index`. */
  readonly configuration: ConfigurationIds;
}

/** Pending state machine work: an entry to apply or a snapshot to restore. */
export type Work = { readonly entry: Entry } | { readonly snapshot: Snapshot };

/** The state machine's position after restoring a snapshot. */
export function machineOf({ index, term, configuration }: Snapshot): Machine {
  return { index, term, configuration };
}

/** Applies one entry. Also returns its configuration change, if any; an invalid change becomes `NO_CHANGE`. */
export function applyEntry(
  { configuration }: Pick<Machine, "configuration">,
  entry: Entry,
): readonly [Machine, ConfChange | null] {
  const { index, term } = entry;
  if (!isConfChange(entry)) return [{ index, term, configuration }, null];
  const change = decodeConfChange(entry);
  const changed = E.isRight(change) ? changeConfiguration(configuration, change.right) : change;
  if (E.isLeft(change) || E.isLeft(changed)) return [{ index, term, configuration }, NO_CHANGE];
  return [{ index, term, configuration: idsOf(changed.right.configuration) }, change.right];
}

/** Strips the derived fields from a configuration. */
export function idsOf(configuration: ConfigurationIds): ConfigurationIds {
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = configuration;
  return { voters, votersOutgoing, learners, learnersNext, autoLeave };
}

// ---- Durable state ----
// An immutable in-memory disk.

/** The state that survives a crash. */
export interface DurableState {
  /** Null if nothing was ever written. */
  readonly hardState: HardState | null;
  /** The stored log. */
  readonly log: Log;
  /** The last snapshot that the node created or received. */
  readonly snapshot: Snapshot | null;
}

/** The disk of a new node. */
export const EMPTY_DISK: DurableState = { hardState: null, log: Log.after(), snapshot: null };

/** The disk after a write. A snapshot replaces the log; entries overwrite the log from their first index on. */
export function afterWrite(disk: DurableState, { hardState, entries, snapshot }: Persist): DurableState {
  const log = O.isSome(snapshot) ? disk.log.restore(snapshot.value) : disk.log;
  if (entries.length > 0 && entries[0].index > log.lastIndex + 1) {
    throw new Error(`Cannot write entry ${entries[0].index}: the log on the disk ends at ${log.lastIndex}.`);
  }
  return {
    hardState: O.isSome(hardState) ? hardState.value : disk.hardState,
    log: log.append(entries),
    snapshot: O.isSome(snapshot) ? snapshot.value : disk.snapshot,
  };
}
