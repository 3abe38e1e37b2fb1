// Manages the state machine's snapshots from creation to deletion, including their transfer to and from peers (§7).
// `compaction.ts` decides when the log needs one.
//
// A snapshot is normally a file. If the volume has no room for it, a backup or a follower gets a stream instead.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { mayHaveShrunk } from "../../../../core/disk/offers.ts";
import { isAmple } from "../../../../core/disk/reserve.ts";
import { FAILED_SNAPSHOT_DELAY_MS, MAX_STREAM_IDLE_MS, NO_ROOM_DELAY_MS } from "../../../../core/disk/retries.ts";
import { fileFits, streamFillsDisk } from "../../../../core/disk/snapshots.ts";
import { type Bytes, type EntryId, NO_BYTES, type NodeId } from "../../../../core/entry.ts";
import { listsMember } from "../../../../core/install_snapshot.ts";
import type { InstallSnapshot } from "../../../../core/message.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import { wait } from "../../../base/clock/clock.ts";
import { isCorruption, isDiskFull } from "../../storage/health.ts";
import {
  type OpenStorage,
  type SnapshotFile,
  type SnapshotReceiver,
  type SnapshotWriter,
  StorageFailure,
} from "../../storage/storage.ts";
import type { Applier } from "./apply.ts";
import type { NodeContext } from "../state/engine.ts";
import { stopReason } from "../contract/failures.ts";
import { deleteSnapshot, storedBytes } from "./load_snapshot.ts";
import { LogHolds } from "./log_holds.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { snapshotContents } from "../state/snapshot_contents.ts";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { isUnlinked } from "../../../base/disk/unlinked.ts";
import type { LogFields } from "../../../base/logging/logger.ts";
import { reasonOf } from "../../../base/problem.ts";
import { StreamedSnapshot } from "../../storage/snapshots/streamed_snapshot.ts";
import { DELETE_UNINSTALLED, type WithDeleteUninstalled } from "../../storage/uninstalled_snapshots.ts";
import { UNACCEPTED_OFFERS } from "../../transport/unaccepted_offers.ts";
import type { DiskWatch } from "./disk_space.ts";
import type { SnapshotOffers } from "./snapshot_offers.ts";
import { SnapshotRoom } from "./snapshot_room.ts";

interface SnapshotParts<Command, Reply, Query, Answer> extends NodeContext {
  readonly machine: StateMachine<Command, Reply, Query, Answer>;
  readonly applier: Applier<Command, Reply, Query, Answer>;
  readonly disk: DiskWatch;
  readonly network: PeerNetwork;
  readonly offers: SnapshotOffers;
  /** Called when a snapshot of the state at `index` begins. */
  readonly onCapture: (index: number) => void;
  /** Called if the log was compacted past a member's snapshot while it was made. */
  readonly onOutrun: () => void;
}

/** The key of an internal option of `backup`, for a caller that uses `prefetch` and so can do without a file. */
export const MAY_STREAM: unique symbol = Symbol("raftfold.mayStream");

/** Only a durable state machine's log is compacted without a snapshot. */
const LOG_GROWS = "its log grows without limit";

/** The free space is checked whenever a snapshot file has grown by this much. */
const SPACE_CHECK_BYTES = 1 << 16;

interface OpenStream {
  readonly progress: number;
  readonly progressAt: number;
  readonly freeAtStart: number;
}

/** The snapshots, for a component that does not depend on the types of the state machine. */
export type AnyMachineSnapshots = MachineSnapshots<never, never, never, never>;

export class MachineSnapshots<Command, Reply, Query, Answer> {
  readonly #parts: SnapshotParts<Command, Reply, Query, Answer>;
  #making: Promise<Option<Snapshot>> | null = null;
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
  readonly #sending = new Map<NodeId, EntryId>();
  /** The number of callers that wait for a file and cannot use a stream. */
  #fileReaders = 0;
  /** Whether the last file failed for lack of space or of a directory. A stream needs neither. */
  #lackedRoom = false;
  /** Why the last call of `make` has made no snapshot, unless there was no state to store. */
  failure: string | null = null;
  /** Set for the last snapshot of a node that stops, so that `readHistory` still finds the commands before it. */
  keepsOlderFiles = false;
  readonly #streams = new Map<StreamedSnapshot, OpenStream>();
  /** The stream that the reducer may send. A stream serves only one follower. */
  #spare: StreamedSnapshot | null = null;
  /** Whether a stream for a follower is being measured. */
  #isPreparing = false;
  /** The earliest time for another stream after one could not be opened. */
  #streamAt = 0;
  #isKeeping = false;
  readonly room: SnapshotRoom;
  readonly holds = new LogHolds();
  readonly counters = { snapshotsMade: 0, snapshotsSent: 0, snapshotsFailed: 0 };

  /** `made` is the snapshot recovered at startup. */
  constructor(parts: SnapshotParts<Command, Reply, Query, Answer>, made: Option<Snapshot>) {
    this.#parts = parts;
    this.room = new SnapshotRoom({
      ...parts,
      runAtRest: (work) => this.#atRest(work).catch((error) => this.failed(error)),
    });
    if (O.isSome(made)) this.#adopt(made.value);
  }

  /** True unless a snapshot is in progress or has failed recently. */
  get isReady(): boolean {
    return this.#making === null && this.#parts.clock.now() >= this.#retryAt;
  }

  /** The index of the snapshot from which a start would begin, or 0. */
  get storedIndex(): number {
    return O.toNullable(this.#latest)?.index ?? 0;
  }

  get isMaking(): boolean {
    return this.#making !== null || this.#isKeeping;
  }

  /** Handles `SnapshotWanted`: `peer` needs a snapshot, and none that lists it is available. */
  wanted(peer: NodeId): void {
    const { applier, clock, engine: { node }, offers } = this.#parts;
    if (offers.isPaused(peer)) return;
    const spare = this.#spare?.snapshot;
    if (spare !== undefined && spare.index >= node.log.snapshot.index && listsMember(spare, peer)) {
      return this.#announce(spare);
    }
    this.#closeSpare();
    if (this.#isPreparing || clock.now() < this.#streamAt) return;
    if (this.isReady || (this.#lackedRoom && this.#making === null)) {
      this.holds.begin(peer, Math.max(applier.index, node.log.snapshot.index));
      this.#prepare(peer).catch((error) => this.failed(error));
    }
  }

  async #prepare(peer: NodeId): Promise<void> {
    const made = this.isReady ? await this.make() : O.none;
    if (O.isSome(made)) return this.#reportIfOutrun(made.value, peer);
    if (!this.#lackedRoom || this.#isPreparing) return;
    this.#isPreparing = true;
    this.#spare = await this.#stream();
    this.#isPreparing = false;
    if (this.#spare === null) this.#streamAt = this.#parts.clock.now() + NO_ROOM_DELAY_MS;
    else this.#announce(this.#spare.snapshot);
  }

  #reportIfOutrun({ index }: Snapshot, peer: NodeId): void {
    const { configuration: { members }, log } = this.#parts.engine.node;
    if (index < log.snapshot.index && members.includes(peer)) this.#parts.onOutrun();
  }

  /** Closes abandoned streams, and deletes a snapshot file that has become useless or takes up scarce space. */
  tick(): void {
    const { applier, clock, disk, engine: { node }, logger, machine: { durability }, offers, storage } = this.#parts;
    offers.tick();
    const latest = durability === undefined || storage.dropSnapshots === undefined ? null : O.toNullable(this.#latest);
    if (latest === null && this.#streams.size === 0) return;
    for (const [stream, open] of this.#streams) {
      const isIdle = stream.progress === open.progress && clock.now() - open.progressAt > MAX_STREAM_IDLE_MS;
      if (!stream.isClosed && (isIdle || streamFillsDisk(disk.own, open.freeAtStart))) {
        logger.log(
          "warn",
          `A snapshot stream was closed, because ${isIdle ? "nobody reads it" : "the disk is filling up"}`,
        );
        if (stream === this.#spare) this.#closeSpare();
        stream.close();
      }
      if (stream.isClosed) this.#streams.delete(stream);
      else if (stream.progress !== open.progress) {
        this.#streams.set(stream, { ...open, progress: stream.progress, progressAt: clock.now() });
      }
    }
    if (latest === null || this.isMaking || applier.isRestoring || this.#sending.size > 0) return;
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

  /** Call when the node stops. */
  close(): void {
    for (const stream of this.#streams.keys()) stream.close();
  }

  /**
   * Starts or resumes receiving a peer's snapshot, or returns why there is no room for it. Other disk failures stop the
   * node, which the transport cannot do.
   */
  receive(
    from: NodeId,
    at: EntryId,
    size: number,
    { isRepair, beforeFinish }: { readonly isRepair: boolean; readonly beforeFinish: () => Promise<void> },
  ): Either<string, SnapshotReceiver> {
    const { engine, offers, storage } = this.#parts;
    offers.offeredBytes = size;
    const failed = (error: unknown): never => {
      if (!isDiskFull(error)) engine.stop(stopReason(error, "Failed"));
      throw error;
    };
    const guarded = <A>(work: () => A): A => {
      try {
        return work();
      } catch (error) {
        return failed(error);
      }
    };
    const receiver = guarded(() => storage.receiveSnapshot(from, at, size, isRepair));
    guarded(() => this.#removeOthers()); // Abandoned transfers may be in the way.
    const declined = this.room.whyDeclined(from, { index: at.index, size, received: receiver.offset });
    if (declined !== null) {
      receiver.pause();
      return E.left(declined);
    }
    return E.right({
      offset: receiver.offset,
      write: (bytes) => guarded(() => receiver.write(bytes)),
      finish: async () => {
        const [, finished] = await Promise.all([beforeFinish(), receiver.finish().catch(failed)]);
        return finished;
      },
      pause: () => receiver.pause(),
    });
  }

  /** Whether the file of the snapshot at `at` is stored. */
  has(at: EntryId): boolean {
    return storedBytes(this.#parts.storage, at) > 0;
  }

  /** Call once the reducer has installed or ignored a leader's snapshot. An ignored one would take the room of the next. */
  deleteUnlessInstalled(at: EntryId): void {
    const { engine, signal } = this.#parts;
    if (signal.aborted || engine.node.log.snapshot.index === at.index) return;
    const storage: OpenStorage & WithDeleteUninstalled = this.#parts.storage;
    try {
      storage[DELETE_UNINSTALLED]?.(at);
    } catch (error) {
      engine.stop(stopReason(error, "Failed"));
    }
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
    const { clock, engine, events, logger, network, offers, signal, storage } = this.#parts;
    const { to: peer, snapshot } = message;
    if (this.#sending.has(peer)) return;
    if (offers.isPaused(peer) || this.#parts.applier.dispute !== null) {
      return engine.deliver({ type: "SnapshotStatus", peer, arrived: false });
    }
    const open = network.transport;
    const stream = this.#spare?.snapshot.index === snapshot.index ? this.#spare : null;
    if (stream === null && offers.wantsSmaller(peer) && this.mayBeOversized) {
      engine.deliver({ type: "SnapshotUnavailable" }); // The reducer then asks for another.
      return engine.deliver({ type: "SnapshotStatus", peer, arrived: false });
    }
    const file: Option<SnapshotFile> = stream === null ? storage.openSnapshot(snapshot) : O.some(stream);
    if (stream !== null) {
      this.#spare = null;
      this.compactedTo(engine.node.log.snapshot.index);
    }
    if (open === null || O.isNone(file)) return engine.deliver({ type: "SnapshotStatus", peer, arrived: false });
    this.#sending.set(peer, snapshot);
    this.holds.begin(peer, snapshot.index);
    offers.began(message);
    const began = clock.now();
    const arrived = await open.sendSnapshot(message, file.value, signal);
    const ms = Math.round(clock.now() - began);
    const bytes = file.value.size;
    file.value.close();
    offers.ended(message, { isStream: stream !== null, size: bytes }, arrived);
    // The receiver verifies the file, so a transfer that fails after its acceptance may mean that it is corrupt.
    if (!arrived && stream === null && !UNACCEPTED_OFFERS.has(message)) await this.scrub();
    this.#sending.delete(peer);
    if (!arrived) this.holds.end(peer);
    if (signal.aborted) return;
    if (arrived) this.counters.snapshotsSent++;
    else this.counters.snapshotsFailed++;
    logger.log("info", "A snapshot was sent", { to: peer, index: snapshot.index, arrived, bytes, ms });
    events.emit({ type: "SnapshotSent", to: peer, index: snapshot.index, arrived });
    engine.deliver({ type: "SnapshotStatus", peer, arrived });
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
    return this.#lackedRoom ? O.fromNullable(await this.#stream()) : O.none;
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

  /** Takes a snapshot at the applied index, or joins the one in progress. */
  make(): Promise<Option<Snapshot>> {
    // `#atRest` applies the waiting batches, each of which may ask for a snapshot, so `#making` must be set before it runs.
    this.#making ??= Promise.resolve().then(() => this.#atRest(() => this.#makeNow())).finally(() =>
      this.#making = null
    );
    return this.#making;
  }

  /**
   * Writes the suspended state to a backup file before a repair replaces it, and resolves with whether that succeeded. A
   * durable state machine keeps its own files instead.
   */
  async keepState(): Promise<boolean> {
    const { logger, machine, storage } = this.#parts;
    const create = storage.createBackup?.bind(storage);
    if (machine.durability !== undefined || create === undefined) return true;
    this.#isKeeping = true;
    try {
      return await this.#atRest(async () => {
        const snapshot = this.#describeState();
        if (snapshot === null) return false;
        await this.#write(() => create(snapshot));
        logger.log("warn", "The state that will be replaced was saved in the data directory", {
          index: snapshot.index,
        });
        return true;
      });
    } catch (error) {
      logger.log("error", "The state cannot be replaced, because saving it failed", { error: reasonOf(error) });
      return false;
    } finally {
      this.#isKeeping = false;
    }
  }

  /** Calls `capture` between batches. It must capture the state before its first `await`. */
  async #atRest<A>(capture: () => Promise<A>): Promise<A> {
    const { applier } = this.#parts;
    await new Promise<void>((resolve) => applier.whenAtRest(resolve));
    return await new Promise((resolve) => applier.whenAtRest(() => resolve(capture())));
  }

  /** Returns the position of the current state, or null if it cannot be used for a snapshot. */
  #describeState(): Snapshot | null {
    const { applier: { index }, engine: { node: { configuration, log } }, signal } = this.#parts;
    // Below the compaction point the term is unknown, and a leader's snapshot is about to replace the state.
    if (index === 0 || index < log.snapshot.index || signal.aborted) return null;
    return { index, term: log.termAt(index), configuration, data: NO_BYTES };
  }

  async #makeNow(): Promise<Option<Snapshot>> {
    const { applier, clock, disk, events, journal, logger, machine, signal } = this.#parts;
    this.failure = null;
    const snapshot = applier.corruption === null ? this.#describeState() : null;
    if (snapshot === null) return O.none;
    if (isUnlinked(this.#parts.storage)) { // The attempt would stop the node.
      this.failure = "the data directory was deleted or moved";
      this.#lackedRoom = true;
      this.#retryAt = clock.now() + NO_ROOM_DELAY_MS;
      return O.none;
    }
    const { index } = snapshot;
    const latest = O.toNullable(this.#latest);
    if (latest?.index === index && storedBytes(this.#parts.storage, latest) > 0) return this.#offer(latest);
    const began = clock.now();
    this.#parts.onCapture(index);
    try {
      const { stateBytes } = disk;
      const size = await this.#write(() => this.#parts.storage.createSnapshot(snapshot));
      disk.snapshotBytes = size;
      this.#lackedRoom = false;
      journal.endRisk(LOG_GROWS);
      this.counters.snapshotsMade++;
      logger.log("info", "A snapshot was made", { index, bytes: size, ms: Math.round(clock.now() - began) });
      events.emit({ type: "SnapshotMade", index, size });
      if (O.isNone(this.#latest) || this.#latest.value.index <= index) {
        this.#latest = O.some(snapshot);
        this.#hasFile = true;
        this.#origin = { at: clock.now(), stateBytes };
      }
      this.#removeOthers();
      return this.#offer(snapshot);
    } catch (error) {
      this.failure = reasonOf(error);
      this.#lackedRoom = isDiskFull(error);
      if (signal.aborted || applier.suspendIfCorrupt(error)) return O.none;
      const risk: LogFields = machine.durability === undefined ? { clusterRisk: LOG_GROWS } : {};
      const fields = { index, error: String(error), ...risk };
      if (this.#lackedRoom) {
        logger.log("warn", "The disk has no room for a snapshot file", { ...fields, ...disk.own });
        this.#retryAt = clock.now() + NO_ROOM_DELAY_MS;
      } else if (error instanceof StorageFailure) {
        logger.log("error", "A snapshot could not be made", fields);
        this.failed(error);
      } else { // Keep running: nothing is lost, and the same error would stop every node after every restart.
        logger.log("error", "A snapshot could not be made: the log is not compacted", fields);
        this.#retryAt = clock.now() + FAILED_SNAPSHOT_DELAY_MS;
      }
      return O.none;
    }
  }

  /** Writes the current state to a file and resolves with its size. A file that fails is deleted. */
  async #write(create: () => SnapshotWriter): Promise<number> {
    const { snapshotBytes } = this.#parts.disk;
    // The last size avoids starting a file that cannot fit, but it may be outdated.
    if (this.#isFileOptional) this.#checkRoom(snapshotBytes, snapshotBytes);
    const writer = create();
    try {
      let size = 0;
      let checked = 0;
      for await (const chunk of this.#contents()) {
        size += chunk.length;
        if (size - checked >= SPACE_CHECK_BYTES) {
          checked = size;
          this.#checkRoom(chunk.length, checked);
        }
        writer.write(chunk);
      }
      return await writer.finish();
    } catch (error) {
      abandon(writer);
      throw error;
    }
  }

  /** A durable state machine's log is compacted without a snapshot. */
  get #isFileOptional(): boolean {
    return this.#parts.machine.durability !== undefined && this.#fileReaders === 0;
  }

  /** Throws unless `bytes` more fit on the disk, for a file that then has `size` bytes. */
  #checkRoom(bytes: number, size: number): void {
    if (fileFits(this.#parts.disk.measure(), bytes, size, this.#isFileOptional)) return;
    throw new StorageFailure({ type: "DiskFull", path: "", message: "The disk has no room for the snapshot." });
  }

  /** Opens a stream of the current state. Resolves with null if that fails. */
  async #stream(): Promise<StreamedSnapshot | null> {
    const { applier, clock, disk, logger, signal } = this.#parts;
    try {
      const stream = await this.#atRest(async () => {
        const snapshot = applier.corruption === null ? this.#describeState() : null;
        return snapshot && await StreamedSnapshot.of(snapshot, this.#contents(), this.#contents());
      });
      if (stream === null) return null;
      if (signal.aborted) stream.close();
      disk.snapshotBytes = stream.size;
      this.#streams.set(stream, { progress: 0, progressAt: clock.now(), freeAtStart: disk.measure()?.freeBytes ?? 0 });
      logger.log("info", "A snapshot is streamed without a file", { index: stream.snapshot.index, bytes: stream.size });
      return stream;
    } catch (error) {
      if (!signal.aborted && !applier.suspendIfCorrupt(error)) {
        logger.log("error", "A snapshot could not be made", { error: String(error) });
      }
      return null;
    }
  }

  #contents(): AsyncIterableIterator<Bytes> {
    const { clock, machine, signal, system } = this.#parts;
    return snapshotContents(system.copy(), machine.snapshot(), signal, () => wait(0, clock));
  }

  #closeSpare(): void {
    if (this.#spare === null) return;
    this.#spare.close();
    this.#spare = null;
    this.compactedTo(this.#parts.engine.node.log.snapshot.index);
  }

  #offer(snapshot: Snapshot): Option<Snapshot> {
    this.#announce(snapshot);
    return O.some(snapshot);
  }

  #announce({ index, term, configuration, data }: Snapshot): void {
    const { engine } = this.#parts;
    if (index >= engine.node.log.snapshot.index) {
      engine.deliver({ type: "SnapshotAvailable", index, term, configuration, data });
    }
  }

  #removeOthers(): void {
    if (this.keepsOlderFiles) return;
    const kept = [...this.#sending.values()];
    if (O.isSome(this.#latest)) kept.push(this.#latest.value);
    this.#parts.storage.keepSnapshots(kept);
  }
}

function abandon(writer: SnapshotWriter): void {
  try {
    writer.abandon();
  } catch {
    // The storage has already failed, and the node stops with that error.
  }
}
