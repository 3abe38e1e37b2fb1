/**
 * Creates state machine snapshots and sends them to followers that need compacted entries (§7). `Compaction`, below, decides
 * when to take one for compaction.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type EntryId, NO_BYTES, type NodeId } from "../../../core/entry.ts";
import type { InstallSnapshot } from "../../../core/message.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { wait } from "../clock/clock.ts";
import { isCorruption } from "../storage/health.ts";
import { type SnapshotFile, type SnapshotWriter, StorageFailure } from "../storage/storage.ts";
import type { Applier, ApplyProgress } from "./apply.ts";
import type { NodeContext } from "./engine.ts";
import { stopReason } from "./failures.ts";
import type { PeerNetwork } from "./peer_network.ts";
import type { PeerProbes } from "./peer_probes.ts";
import type { StateMachine } from "./state_machine.ts";
import { writeSnapshot } from "./system_state.ts";

interface SnapshotParts<Command, Reply, Query, Answer> extends NodeContext {
  readonly machine: StateMachine<Command, Reply, Query, Answer>;
  readonly applier: Applier<Command, Reply, Query, Answer>;
  readonly network: PeerNetwork;
}

/** The delay before retrying after the state machine failed to produce a snapshot. */
const RETRY_DELAY_MS = 60_000;

export class MachineSnapshots<Command, Reply, Query, Answer> {
  readonly #parts: SnapshotParts<Command, Reply, Query, Answer>;
  #making: Promise<Option<Snapshot>> | null = null;
  #latest: Option<Snapshot> = O.none;
  /** Whether the latest snapshot may be sent to followers. */
  #offered = true;
  /** The earliest time for an automatic retry after a failed snapshot. */
  #retryAt = 0;
  readonly #sending = new Map<NodeId, EntryId>();
  readonly counters = { snapshotsMade: 0, snapshotsSent: 0, snapshotsFailed: 0 };

  /** `made` is the snapshot recovered at startup. */
  constructor(parts: SnapshotParts<Command, Reply, Query, Answer>, made: Option<Snapshot>) {
    this.#parts = parts;
    this.#latest = made;
  }

  /** True unless a snapshot is in progress or has failed recently. */
  get isReady(): boolean {
    return this.#making === null && this.#parts.clock.now() >= this.#retryAt;
  }

  get isMaking(): boolean {
    return this.#making !== null;
  }

  /** The snapshots that are being sent. */
  get sending(): Iterable<EntryId> {
    return this.#sending.values();
  }

  /** Handles `SnapshotWanted`: a follower needs a snapshot and none is available. */
  wanted(): void {
    if (this.isReady) this.make().catch((error) => this.failed(error));
  }

  send(message: InstallSnapshot): void {
    this.#send(message).catch((error) => this.failed(error));
  }

  /** Stops the node after a state machine or disk failure, unless it is already stopping. */
  failed(error: unknown): void {
    if (this.#parts.signal.aborted || this.#parts.applier.suspendIfCorrupt(error)) return;
    this.#parts.engine.stop(stopReason(error, "StateMachineFailed"));
  }

  async #send(message: InstallSnapshot): Promise<void> {
    const { clock, engine, events, logger, network, signal, storage } = this.#parts;
    const { to: peer, snapshot } = message;
    if (this.#sending.has(peer)) return;
    const open = network.transport;
    const file = storage.openSnapshot(snapshot);
    if (open === null || O.isNone(file)) return engine.deliver({ type: "SnapshotStatus", peer, arrived: false });
    this.#sending.set(peer, snapshot);
    const began = clock.now();
    const arrived = await open.sendSnapshot(message, file.value, signal);
    const [ms, bytes] = [Math.round(clock.now() - began), file.value.size];
    file.value.close();
    // The receiver verifies the file, so a failed transfer may mean that it is corrupt.
    if (!arrived) await this.scrub();
    this.#sending.delete(peer);
    if (signal.aborted) return;
    if (arrived) this.counters.snapshotsSent++;
    else this.counters.snapshotsFailed++;
    logger.log("info", "A snapshot was sent", { to: peer, index: snapshot.index, arrived, bytes, ms });
    events.emit({ type: "SnapshotSent", to: peer, index: snapshot.index, arrived });
    engine.deliver({ type: "SnapshotStatus", peer, arrived });
  }

  /** Verifies the latest snapshot file, and replaces it with a new snapshot if it is corrupt. */
  async scrub(): Promise<void> {
    if (!await this.#verifyLatest()) await this.make();
  }

  /** Returns false after withdrawing the latest snapshot because it is corrupt. */
  async #verifyLatest(): Promise<boolean> {
    const { engine, logger, signal, storage } = this.#parts;
    const latest = this.#latest;
    const file = O.isNone(latest) || signal.aborted ? O.none : storage.openSnapshot(latest.value);
    if (O.isNone(file)) return true;
    try {
      for await (const _ of file.value.chunks()) if (signal.aborted) break;
      return true;
    } catch (error) {
      if (!isCorruption(error)) throw error;
      if (this.#latest !== latest) return true;
      logger.log("error", "A snapshot file is corrupt and will be rebuilt", { error: error.message });
      this.#latest = O.none;
      engine.deliver({ type: "SnapshotUnavailable" });
      return false;
    } finally {
      file.value.close();
    }
  }

  /** Call when a leader's snapshot has replaced the log. */
  restored(snapshot: Snapshot): void {
    this.#latest = O.some(snapshot);
    this.#offered = true;
    this.#removeOthers();
    this.#parts.events.emit({ type: "SnapshotRestored", index: snapshot.index });
  }

  /** Withdraws the snapshot if a member is missing from its configuration, because that member would reject it. */
  reconfigured(): void {
    const { node } = this.#parts.engine;
    if (O.isNone(node.snapshot) || node.snapshot.value.index === 0) return;
    const { voters, votersOutgoing, learners } = node.snapshot.value.configuration;
    const known = new Set([...voters, ...votersOutgoing, ...learners]);
    if (node.configuration.members.some((id) => !known.has(id))) {
      this.#offered = false;
      this.#parts.engine.deliver({ type: "SnapshotUnavailable" });
    }
  }

  /** After compaction up to `index`, notifies the reducer whether the latest snapshot can still be sent. */
  compactedTo(index: number): void {
    if (O.isSome(this.#latest) && this.#latest.value.index >= index && this.#offered) this.#offer(this.#latest.value);
    else this.#parts.engine.deliver({ type: "SnapshotUnavailable" });
  }

  /** Takes a snapshot at the applied index and opens it. */
  async file(): Promise<Option<SnapshotFile>> {
    if (O.toNullable(this.#latest)?.index === this.#parts.applier.index) await this.#verifyLatest(); // It is reused.
    await this.#making; // A snapshot in progress may predate this call.
    const made = await this.make();
    return O.isSome(made) ? this.#parts.storage.openSnapshot(made.value) : O.none;
  }

  /** Opens a snapshot that includes `index`, taking a new one if necessary. */
  async fileWith(index: number): Promise<Option<SnapshotFile>> {
    if (O.isSome(this.#latest) && this.#latest.value.index >= index) await this.#verifyLatest();
    const made = this.#latest;
    const file = O.isSome(made) && made.value.index >= index ? this.#parts.storage.openSnapshot(made.value) : O.none;
    return O.isSome(file) ? file : await this.file();
  }

  /** Takes a snapshot at the applied index, or joins the one in progress. */
  make(): Promise<Option<Snapshot>> {
    this.#making ??= this.#makeOne().finally(() => this.#making = null);
    return this.#making;
  }

  async #makeOne(): Promise<Option<Snapshot>> {
    const { applier } = this.#parts;
    await new Promise<void>((resolve) => applier.whenAtRest(resolve));
    return await new Promise((resolve) => applier.whenAtRest(() => resolve(this.#makeNow())));
  }

  /** Must be called between batches. It captures the state before its first `await`. */
  async #makeNow(): Promise<Option<Snapshot>> {
    const { applier, clock, engine, events, logger, machine, signal, storage, system } = this.#parts;
    const { index } = applier;
    const { configuration, log } = engine.node;
    // Below the compaction point the term is unknown, and a leader's snapshot is about to replace the state.
    if (index === 0 || index < log.snapshot.index || signal.aborted || applier.corruption !== null) return O.none;
    if (O.isSome(this.#latest) && this.#latest.value.index === index) return this.#offer(this.#latest.value);
    const snapshot: Snapshot = { index, term: log.termAt(index), configuration, data: NO_BYTES };
    const began = clock.now();
    let writer: SnapshotWriter | null = null;
    try {
      writer = storage.createSnapshot(snapshot);
      await writeSnapshot(writer, system.copy(), machine.snapshot(), signal, () => wait(0, clock));
      const size = await writer.finish();
      this.counters.snapshotsMade++;
      logger.log("info", "A snapshot was made", { index, bytes: size, ms: Math.round(clock.now() - began) });
      events.emit({ type: "SnapshotMade", index, size });
      if (O.isNone(this.#latest) || this.#latest.value.index < index) this.#latest = O.some(snapshot);
      this.#removeOthers();
      return this.#offer(snapshot);
    } catch (error) {
      abandon(writer);
      if (signal.aborted || applier.suspendIfCorrupt(error)) return O.none;
      const fields = { index, error: String(error) };
      if (error instanceof StorageFailure) {
        logger.log("error", "A snapshot could not be made", fields);
        this.failed(error);
      } else { // Keep running: nothing is lost, and the same error would stop every node after every restart.
        logger.log("error", "A snapshot could not be made: the log is not compacted", fields);
        this.#retryAt = clock.now() + RETRY_DELAY_MS;
      }
      return O.none;
    }
  }

  #offer(snapshot: Snapshot): Option<Snapshot> {
    const { index, term, configuration, data } = snapshot;
    const { node } = this.#parts.engine;
    if (index >= node.log.snapshot.index) {
      this.#offered = true;
      this.#parts.engine.deliver({ type: "SnapshotAvailable", index, term, configuration, data });
    }
    return O.some(snapshot);
  }

  #removeOthers(): void {
    const kept = [...this.#sending.values()];
    if (O.isSome(this.#latest)) kept.push(this.#latest.value);
    this.#parts.storage.keepSnapshots(kept);
  }
}

function abandon(writer: SnapshotWriter | null): void {
  try {
    writer?.abandon();
  } catch {
    // The storage has already failed, and the node stops with that error.
  }
}

// ---- Compaction ----
// Decides when to compact the log, and how far (§7).
//
// An in-memory state machine is snapshotted first. A durable state machine needs no snapshot: the log is compacted up
// to its durable index. That is cheap, so with the default limits it also happens early, for entries that every member
// has applied.

interface CompactionParts<Command, Reply, Query, Answer> extends NodeContext {
  readonly machine: StateMachine<Command, Reply, Query, Answer>;
  readonly applier: ApplyProgress;
  readonly probes: PeerProbes;
  readonly snapshots: MachineSnapshots<Command, Reply, Query, Answer>;
}

/**
 * The factor by which the log may exceed its limits while a follower receives a snapshot and needs the entries after
 * it.
 */
const TRANSFER_SLACK = { entries: 10, bytes: 4 };

export class Compaction<Command, Reply, Query, Answer> {
  readonly #parts: CompactionParts<Command, Reply, Query, Answer>;
  /** The size of the applied entries in the log. */
  #bytes: number;
  /** The index of the last requested compaction, which the reducer may not have processed yet. */
  #compacted = 0;
  #isSyncing = false;

  /** Counts the recovered entries too, so that a node that restarts often still compacts. */
  constructor(parts: CompactionParts<Command, Reply, Query, Answer>) {
    this.#parts = parts;
    this.#bytes = this.#bytesAfter(parts.engine.node.log.snapshot.index);
  }

  /** Call after each batch with the size of its entries. */
  appliedMore(bytes: number): void {
    this.#bytes += bytes;
    this.compactIfDue();
  }

  /** Call when a leader's snapshot has replaced the log. */
  restored(): void {
    this.#bytes = 0;
  }

  /**
   * Compacts if a threshold is reached. Also call it periodically, because a snapshot transfer can postpone compaction.
   */
  compactIfDue(): void {
    const { applier, engine, settings: { compaction: limits }, machine, snapshots } = this.#parts;
    const index = Math.max(engine.node.log.snapshot.index, this.#compacted);
    if (applier.index - index < limits.entries && this.#bytes < limits.bytes) return this.#compactEarly(index);
    if (this.#parts.applier.corruption !== null || this.#compactableIndex(applier.index) <= index) return;
    if (machine.durability !== undefined) return this.#compactDurable(machine.durability.durable());
    if (snapshots.isReady) this.compact().catch((error) => snapshots.failed(error));
  }

  /**
   * Snapshots or syncs the state machine and compacts as far as allowed. Resolves with the index that is now durable.
   */
  async compact(): Promise<number> {
    const { clock, engine, machine, snapshots } = this.#parts;
    let covered = engine.node.log.snapshot.index;
    if (this.#parts.applier.corruption !== null) return covered;
    if (machine.durability !== undefined) covered = await machine.durability.sync();
    else {
      const made = await snapshots.make();
      if (O.isSome(made)) covered = made.value.index;
    }
    this.#compactTo(covered);
    // Let the event loop process the compaction before resolving.
    await new Promise<void>((resolve) => clock.soon(resolve));
    return covered;
  }

  /** The log is held in memory, so it should fill its limit only while a member lags. */
  #compactEarly(compacted: number): void {
    const { applier, engine, machine: { durability }, probes, settings: { historyBytes } } = this.#parts;
    if (durability === undefined || this.#bytes < 2 * historyBytes || applier.corruption !== null) return;
    const retained = Math.ceil((applier.index - compacted) * historyBytes / this.#bytes);
    const covered = Math.min(durability.durable(), engine.node.applied);
    const peers = engine.node.configuration.members.filter((id) => id !== engine.node.id);
    const to = Math.min(covered, ...peers.map((id) => probes.reportOf(id)?.applied ?? 0), applier.index - retained);
    if (to - compacted >= retained) this.#discard(to, covered);
  }

  #compactDurable(durable: number): void {
    const { applier, settings: { compaction: limits }, logger, machine } = this.#parts;
    this.#compactTo(durable);
    const isBehind = applier.index - durable >= limits.entries / 2 || this.#bytes >= limits.bytes;
    if (!isBehind || this.#isSyncing || machine.durability === undefined) return;
    this.#isSyncing = true;
    machine.durability.sync().then(
      (index) => {
        this.#isSyncing = false;
        this.#compactTo(index);
      },
      (error) => {
        this.#isSyncing = false;
        logger.log("error", "The state machine could not be made durable", { error: String(error) });
        this.#parts.snapshots.failed(error);
      },
    );
  }

  /** Compacts up to the durable index `covered`, minus the entries retained for followers. */
  #compactTo(covered: number): void {
    const { log, applied } = this.#parts.engine.node;
    const to = this.#compactableIndex(Math.min(covered, applied));
    if (to > Math.max(log.snapshot.index, this.#compacted)) this.#discard(to, Math.min(covered, applied));
  }

  /** Discards the entries up to `to`. The state is durable up to `covered`. */
  #discard(to: number, covered: number): void {
    const { engine, events, snapshots } = this.#parts;
    const { log, configuration } = engine.node;
    const id = log.idAt(covered);
    // The reducer compacts only up to a snapshot, so report the durable state as one, although it cannot be sent.
    engine.deliver({ type: "SnapshotAvailable", index: id.index, term: id.term, configuration, data: NO_BYTES });
    engine.deliver({ type: "Compact", index: to });
    snapshots.compactedTo(to);
    this.#compacted = to;
    this.#bytes = this.#bytesAfter(to);
    events.emit({ type: "Compacted", index: to });
  }

  /** Returns the highest index that may be compacted, given that the state is durable up to `covered`. */
  #compactableIndex(covered: number): number {
    const { engine, settings: { compaction: limits }, snapshots } = this.#parts;
    let to = covered - this.#retainedEntries();
    if (this.#bytes >= TRANSFER_SLACK.bytes * limits.bytes) return to;
    for (const { index } of snapshots.sending) {
      const isUsable = index >= engine.node.log.snapshot.index; // Otherwise the follower needs a newer snapshot anyway.
      if (isUsable && to - index < TRANSFER_SLACK.entries * limits.entries) to = Math.min(to, index);
    }
    return to;
  }

  /** Retains at most half of the byte limit, assuming entries of average size. */
  #retainedEntries(): number {
    const { applier, engine, settings: { compaction: limits } } = this.#parts;
    const entries = applier.index - Math.max(engine.node.log.snapshot.index, this.#compacted);
    return 2 * this.#bytes < limits.bytes
      ? limits.keep
      : Math.min(limits.keep, Math.floor(entries * limits.bytes / this.#bytes / 2));
  }

  #bytesAfter(compacted: number): number {
    const { applier, engine: { node: { log } } } = this.#parts;
    let bytes = 0;
    for (let index = compacted + 1; index <= applier.index; index++) bytes += log.at(index).data.length;
    return bytes;
  }
}
