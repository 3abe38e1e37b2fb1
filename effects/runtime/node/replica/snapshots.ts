// Manages the state machine's latest snapshot file from its creation to its deletion (§7). `compaction.ts` decides when the log
// needs one. `snapshot_sender.ts` and `snapshot_receiver.ts` transfer snapshots to and from peers.
//
// If the volume has no room for a file, a backup or a follower gets a *stream* instead (`snapshot_streams.ts`).
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { mayHaveShrunk } from "../../../../core/disk/offers.ts";
import { isAmple } from "../../../../core/disk/reserve.ts";
import { FAILED_SNAPSHOT_DELAY_MS, NO_ROOM_DELAY_MS } from "../../../../core/disk/retries.ts";
import type { EntryId } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import { isCorruption, isDiskFull } from "../../storage/health.ts";
import { type SnapshotFile, StorageFailure } from "../../storage/storage.ts";
import { stopReason } from "../contract/failures.ts";
import { deleteSnapshot, storedBytes } from "./load_snapshot.ts";
import type { LogFields } from "../../../base/logging/logger.ts";
import { reasonOf } from "../../../base/problem.ts";
import { verifyChunks } from "../../storage/snapshots/snapshot_format.ts";
import type { StreamedSnapshot } from "../../storage/snapshots/streamed_snapshot.ts";
import { SnapshotRoom } from "./snapshot_room.ts";
import { IncomingSnapshots } from "./snapshot_receiver.ts";
import { type SenderParts, SnapshotSender } from "./snapshot_sender.ts";
import { SnapshotStreams } from "./snapshot_streams.ts";
import { StateWriter, type StateWriterParts } from "./state_writer.ts";

type SnapshotParts<Command, Reply, Query, Answer> = StateWriterParts<Command, Reply, Query, Answer> & SenderParts & {
  /** Called when a snapshot of the state at `index` begins. */
  readonly onCapture: (index: number) => void;
};

/** The key of an internal option of `backup`, for a caller that uses `prefetch` and so can do without a file. */
export const MAY_STREAM: unique symbol = Symbol("raftfold.mayStream");

/** Only a durable state machine's log is compacted without a snapshot. */
const LOG_GROWS = "its log grows without limit";

/** The snapshots, for a component that does not depend on the types of the state machine. */
export type AnyMachineSnapshots = MachineSnapshots<never, never, never, never>;

export class MachineSnapshots<Command, Reply, Query, Answer> {
  readonly #parts: SnapshotParts<Command, Reply, Query, Answer>;
  readonly #state: StateWriter<Command, Reply, Query, Answer>;
  readonly #streams: SnapshotStreams<Command, Reply, Query, Answer>;
  /** The snapshot in progress. */
  #making: Promise<Option<Snapshot>> | null = null;
  /** The latest snapshot that this node has made or restored. */
  #latest: Option<Snapshot> = O.none;
  /**
   * False if restoring `#latest` has deleted its file. A tick must not open the file to learn that: while the data
   * directory is being deleted, the failure would stop a node that may hold the last copy of the data.
   */
  #hasFile = false;
  /** When this node got the file of `#latest`, and the size of the state at that time. */
  #origin = { at: 0, stateBytes: 0 };
  /** The earliest time for an automatic retry after a failed snapshot. */
  #retryAt = 0;
  /** The number of callers that wait for a file and cannot use a stream. */
  #fileReaders = 0;
  /** Whether the last file failed for lack of space or of a directory. A stream needs neither. */
  lackedRoom = false;
  /** Why the last call of `make` has made no snapshot, unless there was no state to store. */
  failure: string | null = null;
  /** Set for the last snapshot of a node that stops, so that `readHistory` still finds the commands before it. */
  keepsOlderFiles = false;
  readonly room: SnapshotRoom;
  readonly sender: SnapshotSender;
  readonly incoming: IncomingSnapshots;
  readonly counters = { snapshotsMade: 0, snapshotsSent: 0, snapshotsFailed: 0 };

  /** `made` is the snapshot recovered at startup. */
  constructor(parts: SnapshotParts<Command, Reply, Query, Answer>, made: Option<Snapshot>) {
    this.#parts = parts;
    this.#state = new StateWriter(parts);
    this.#streams = new SnapshotStreams(parts, this.#state);
    this.sender = new SnapshotSender(parts, this);
    this.room = new SnapshotRoom({
      ...parts,
      runAtRest: (work) => this.#state.atRest(work).catch((error) => this.failed(error)),
    });
    this.incoming = new IncomingSnapshots({ ...parts, room: this.room, removeUnneeded: () => this.#removeOthers() });
    if (O.isSome(made)) this.#adopt(made.value);
  }

  /** True unless a snapshot is in progress or has failed recently. */
  get isReady(): boolean {
    return this.#making === null && this.#parts.clock.now() >= this.#retryAt;
  }

  /** Whether the last file has failed for lack of room, and no other is in progress. */
  get needsStream(): boolean {
    return this.lackedRoom && this.#making === null;
  }

  /** The index of the snapshot from which a start would begin, or 0. */
  get storedIndex(): number {
    return O.toNullable(this.#latest)?.index ?? 0;
  }

  get isMaking(): boolean {
    return this.#making !== null || this.#state.isKeeping;
  }

  /** Closes abandoned streams, and deletes a snapshot file that has become useless or takes up scarce space. */
  tick(): void {
    this.#parts.offers.tick();
    this.#streams.tick((stream) => this.sender.streamClosing(stream));
    const { machine: { durability }, storage } = this.#parts;
    if (durability !== undefined && storage.dropSnapshots !== undefined && O.isSome(this.#latest)) {
      this.#dropIfUnwanted(this.#latest.value);
    }
  }

  /** A durable state machine can do without the file. */
  #dropIfUnwanted(latest: Snapshot): void {
    const { applier, disk, engine: { node }, storage } = this.#parts;
    if (this.isMaking || applier.isRestoring || this.sender.sending.size > 0) return;
    if (disk.directory.isLost) return;
    if (applier.failedLoad !== null && latest.index < node.log.snapshot.index) {
      // `dropSnapshots` would keep the file, because the state has not reached the snapshot that supersedes it.
      this.#latest = O.none;
      return deleteSnapshot(storage, latest);
    }
    // The file is a second copy of the state, but it can be restored only while the log continues from it.
    const isWanted = latest.index >= node.log.snapshot.index && isAmple(disk.own);
    if (isWanted && this.#hasFile || applier.corruption !== null) return;
    this.#latest = O.none;
    this.compactedTo(node.log.snapshot.index);
    this.#drop(latest.index).catch((error) => this.failed(error));
  }

  async #drop(index: number): Promise<void> {
    const { machine: { durability }, storage } = this.#parts;
    if (durability === undefined) return;
    if (durability.durable() >= index || await durability.sync() >= index) await storage.dropSnapshots?.(index);
  }

  /** Deletes the files up to `index`, through which the log must be compacted. Returns false while one may be in use. */
  async removeThrough(index: number): Promise<boolean> {
    const { applier, engine, machine, storage } = this.#parts;
    if (this.isMaking || applier.isRestoring || [...this.sender.sending.values()].some((at) => at.index <= index)) {
      return false;
    }
    if (machine.durability !== undefined) {
      if (this.storedIndex <= index) this.#latest = O.none;
      this.compactedTo(engine.node.log.snapshot.index);
      await storage.dropSnapshots?.(index);
    }
    this.#removeOthers();
    return true;
  }

  /** Call when the node stops. */
  close(): void {
    this.#streams.closeAll();
  }

  /** Whether the file of the snapshot at `at` is stored. */
  has(at: EntryId): boolean {
    return storedBytes(this.#parts.storage, at) > 0;
  }

  /** Stops the node after a state machine or disk failure, unless it is already stopping. */
  failed(error: unknown): void {
    if (this.#parts.signal.aborted || this.#parts.applier.suspendIfCorrupt(error)) return;
    this.#parts.engine.stop(stopReason(error, "StateMachineFailed"));
  }

  /** Call when another program has deleted the latest snapshot's file. The reducer then no longer tries to send it. */
  withdrawIfDeleted(): void {
    if (O.isNone(this.#latest) || this.has(this.#latest.value)) return;
    this.#latest = O.none;
    this.#parts.engine.deliver({ type: "SnapshotUnavailable" });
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
      await verifyChunks(file.value, signal);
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
    this.room.restored();
    this.#adopt(snapshot);
    this.#removeOthers();
    this.#parts.events.emit({ type: "SnapshotRestored", index: snapshot.index });
  }

  /** Takes over a file that this process has not made. The state may have shrunk since, so the file's size stands for it. */
  #adopt(snapshot: Snapshot): void {
    const { clock, disk } = this.#parts;
    this.#latest = O.some(snapshot);
    disk.snapshotBytes = storedBytes(this.#parts.storage, snapshot);
    this.#hasFile = disk.snapshotBytes > 0;
    this.#origin = { at: clock.now(), stateBytes: disk.snapshotBytes };
  }

  /** Whether a new snapshot may be much smaller than the latest file. */
  get mayBeOversized(): boolean {
    const { applier, clock, disk, machine } = this.#parts;
    if (O.isNone(this.#latest) || this.#latest.value.index >= applier.index) return false;
    const file = {
      size: disk.snapshotBytes,
      ageMs: clock.now() - this.#origin.at,
      stateBytes: this.#origin.stateBytes,
    };
    return mayHaveShrunk(file, machine.durability?.size?.());
  }

  /** After compaction up to `index`, notifies the reducer whether the latest snapshot can still be sent. */
  compactedTo(index: number): void {
    if (O.isSome(this.#latest) && this.#latest.value.index >= index) this.#offer(this.#latest.value);
    else this.#parts.engine.deliver({ type: "SnapshotUnavailable" });
  }

  /** Takes a snapshot at the applied index and opens it. */
  async file(): Promise<Option<SnapshotFile>> {
    if (O.toNullable(this.#latest)?.index === this.#parts.applier.index) await this.#verifyLatest(); // It is reused.
    await this.#making; // A snapshot in progress may predate this call.
    const made = await this.make();
    if (O.isSome(made)) return this.#parts.storage.openSnapshot(made.value);
    return this.lackedRoom ? O.fromNullable(await this.openStream()) : O.none;
  }

  /** Like `file`, for a reader that may not call `prefetch`. It gets a stream only if a file cannot fit at all. */
  async seekableFile(): Promise<Option<SnapshotFile>> {
    this.#fileReaders++;
    return await this.file().finally(() => this.#fileReaders--);
  }

  /** Opens a snapshot that includes `index`, taking a new one if necessary. */
  async fileWith(index: number): Promise<Option<SnapshotFile>> {
    if (O.isSome(this.#latest) && this.#latest.value.index >= index) await this.#verifyLatest();
    const made = this.#latest;
    const file = O.isSome(made) && made.value.index >= index ? this.#parts.storage.openSnapshot(made.value) : O.none;
    return O.isSome(file) ? file : await this.file();
  }

  /** Resolves with null if that fails. */
  openStream(): Promise<StreamedSnapshot | null> {
    return this.#streams.open();
  }

  /** See `StateWriter.keepState`. */
  keepState(): Promise<boolean> {
    return this.#state.keepState();
  }

  /** Takes a snapshot at the applied index, or joins the one in progress. */
  make(): Promise<Option<Snapshot>> {
    // `atRest` applies the waiting batches, each of which may ask for a snapshot, so `#making` must be set before it runs.
    this.#making ??= Promise.resolve().then(() => this.#state.atRest(() => this.#makeNow())).finally(() =>
      this.#making = null
    );
    return this.#making;
  }

  async #makeNow(): Promise<Option<Snapshot>> {
    const { applier, clock } = this.#parts;
    this.failure = null;
    const snapshot = applier.corruption === null ? this.#state.describeState() : null;
    if (snapshot === null) return O.none;
    if (this.#parts.abilities.storage.isUnlinked()) { // The attempt would stop the node.
      this.failure = "the data directory was deleted or moved";
      this.lackedRoom = true;
      this.#retryAt = clock.now() + NO_ROOM_DELAY_MS;
      return O.none;
    }
    const { index } = snapshot;
    const latest = O.toNullable(this.#latest);
    if (latest?.index === index && storedBytes(this.#parts.storage, latest) > 0) return this.#offer(latest);
    this.#parts.onCapture(index);
    try {
      await this.#write(snapshot);
      this.#removeOthers();
      return this.#offer(snapshot);
    } catch (error) {
      this.#writeFailed(error, index);
      return O.none;
    }
  }

  async #write(snapshot: Snapshot): Promise<void> {
    const { clock, disk, events, journal, logger, storage } = this.#parts;
    const { index } = snapshot;
    const { stateBytes } = disk;
    const began = clock.now();
    const size = await this.#state.write(
      () => storage.createSnapshot(snapshot),
      () => this.#isFileOptional ? "optional" : "required",
    );
    disk.snapshotBytes = size;
    this.lackedRoom = false;
    journal.endRisk(LOG_GROWS);
    this.counters.snapshotsMade++;
    logger.log("info", "A snapshot was made", { index, bytes: size, ms: Math.round(clock.now() - began) });
    events.emit({ type: "SnapshotMade", index, size });
    if (index < this.storedIndex) return; // A leader's snapshot has arrived meanwhile.
    this.#latest = O.some(snapshot);
    this.#hasFile = true;
    this.#origin = { at: clock.now(), stateBytes };
  }

  #writeFailed(error: unknown, index: number): void {
    const { applier, clock, disk, logger, machine, signal } = this.#parts;
    this.failure = reasonOf(error);
    this.lackedRoom = isDiskFull(error);
    if (signal.aborted || applier.suspendIfCorrupt(error)) return;
    const risk: LogFields = machine.durability === undefined ? { clusterRisk: LOG_GROWS } : {};
    const fields = { index, error: String(error), ...risk };
    if (this.lackedRoom) {
      logger.log("warn", "The disk has no room for a snapshot file", { ...fields, ...disk.own });
      this.#retryAt = clock.now() + NO_ROOM_DELAY_MS;
    } else if (error instanceof StorageFailure) {
      logger.log("error", "A snapshot could not be made", fields);
      this.failed(error);
    } else { // Keep running: nothing is lost, and the same error would stop every node after every restart.
      logger.log("error", "A snapshot could not be made: the log is not compacted", fields);
      this.#retryAt = clock.now() + FAILED_SNAPSHOT_DELAY_MS;
    }
  }

  /** A durable state machine's log is compacted without a snapshot. */
  get #isFileOptional(): boolean {
    return this.#parts.machine.durability !== undefined && this.#fileReaders === 0;
  }

  #offer(snapshot: Snapshot): Option<Snapshot> {
    this.announce(snapshot);
    return O.some(snapshot);
  }

  /** Notifies the reducer that it may send this snapshot, unless the log is compacted past it. */
  announce({ index, term, configuration, data }: Snapshot): void {
    const { engine } = this.#parts;
    if (index >= engine.node.log.snapshot.index) {
      engine.deliver({ type: "SnapshotAvailable", index, term, configuration, data });
    }
  }

  #removeOthers(): void {
    if (this.keepsOlderFiles) return;
    const kept = [...this.sender.sending.values()];
    if (O.isSome(this.#latest)) kept.push(this.#latest.value);
    this.#parts.storage.keepSnapshots(kept);
  }
}
