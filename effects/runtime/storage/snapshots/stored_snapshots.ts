// Tracks the snapshots in a data directory.
//
// A local snapshot is usable for recovery at once, a received one only after the log has installed it. The latest
// usable snapshot is never deleted, because the entries it covers may be compacted.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type Bytes, type EntryId, NO_BYTES, type NodeId, ORIGIN } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import type { DiskFile } from "../../../base/disk/disk.ts";
import type { Folder } from "../folder.ts";
import { isCorruption, type StorageHealth } from "../health.ts";
import {
  completeName,
  incomingName,
  isStraySnapshot,
  MAX_CHUNK_BYTES,
  NO_CHUNKS,
  partialSnapshotName,
  type Pause,
  readChunks,
  readEnds,
  type SnapshotEnds,
  snapshotName,
  writeChunk,
  writeSnapshotEnd,
  writeSnapshotHeader,
} from "./snapshot_format.ts";
import { type SnapshotFile, type SnapshotReceiver, type SnapshotWriter, StorageFailure } from "../storage.ts";
import { Writer } from "../../../wire/writer.ts";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";

export class StoredSnapshots {
  #newest: EntryId;
  readonly folder: Folder;
  readonly health: StorageHealth;
  readonly pause: Pause;
  readonly active = new Set<ActiveSnapshot>();
  readonly #tracked = new Set<Promise<unknown>>();
  readonly #all = new Map<string, CompleteSnapshot>();
  /** The received snapshots that the log has not installed. */
  readonly #uninstalled = new WeakSet<CompleteSnapshot>();
  #made = 0;

  /** `newest` is the latest snapshot usable for recovery, or `ORIGIN`. */
  constructor(place: SnapshotContext, found: readonly CompleteSnapshot[], newest: EntryId) {
    this.#newest = newest;
    this.folder = place.folder;
    this.health = place.health;
    this.pause = place.pause;
    for (const snapshot of found) this.#all.set(key(snapshot.snapshot), snapshot);
  }

  /** The file from which the next start would begin, if there is one. */
  get newestName(): string | undefined {
    return this.#all.get(key(this.#newest))?.name;
  }

  /** Returns the snapshot that covers the log up to `to`, or `ORIGIN` if there is none. */
  covering(to: EntryId): EntryId {
    return this.#newest.index >= to.index ? this.#newest : ORIGIN;
  }

  /** Marks the snapshot at `at` as installed. Returns false if it is not stored. */
  accept(at: EntryId): boolean {
    const found = this.#all.get(key(at));
    if (found === undefined) return false;
    this.#uninstalled.delete(found);
    this.#newest = { index: at.index, term: at.term };
    return true;
  }

  create(snapshot: Snapshot, type: "Made" | "Replaced" = "Made"): SnapshotWriter {
    return new FileSnapshotWriter(this, partialSnapshotName(this.#made++), snapshot, type);
  }

  /** Starts or resumes a transfer. An earlier transfer of the same file is assumed dead and is stopped. */
  receive(from: NodeId, at: EntryId, size: number, asLocal: boolean): SnapshotReceiver {
    const name = incomingName(from, at, size);
    for (const other of this.active) if (other.name === name) other.relinquish();
    return new FileSnapshotReceiver(this, { name, at, size, asLocal });
  }

  /** A local snapshot takes precedence over a received one at the same index, because it needs no installation. */
  complete(type: "Made" | "Received" | "Replaced", file: CompleteSnapshot): void {
    const { index, term } = file.snapshot;
    const name = completeName(type, { index, term });
    const here = this.#all.get(key(file.snapshot));
    if (type === "Received" && here?.name === completeName("Made", { index, term })) return this.#remove(file.name);
    this.health.attempt(() => {
      const mayReplace = (): boolean =>
        type !== "Replaced" && (here?.name === name || !isStraySnapshot(this.folder, name, file.snapshot, false));
      if (this.folder.list().includes(name) && !mayReplace()) this.folder.vacate(name);
      this.folder.rename(file.name, name);
      this.folder.sync();
    });
    if (type === "Replaced") return;
    const stored = { ...file, name };
    this.#all.set(key(file.snapshot), stored);
    // A second copy of an installed snapshot takes the place of the first.
    if (type === "Received" && (here === undefined || this.#uninstalled.has(here))) this.#uninstalled.add(stored);
    if (here !== undefined && here.name !== name) this.#remove(here.name);
    if (type === "Made" && index > this.#newest.index) this.#newest = { index, term };
  }

  open(at: EntryId): Option<SnapshotFile> {
    const found = this.#all.get(key(at));
    if (found === undefined) return O.none;
    const file = this.health.attempt(() => this.folder.openIfPresent(found.name));
    return file === null ? O.none : O.some(new OpenSnapshot(this, found, file));
  }

  /** See `OpenStorage.takeSnapshot`. The temporary name makes recovery delete what a crash leaves of the file. */
  take(at: EntryId): Option<SnapshotFile> {
    const found = this.#all.get(key(at));
    if (found === undefined) return O.none;
    const name = partialSnapshotName(this.#made++);
    this.folder.rename(found.name, name);
    this.folder.sync();
    this.#all.delete(key(at));
    if (key(this.#newest) === key(at)) this.#newest = ORIGIN;
    return O.some(new ShrinkingSnapshot(this, { ...found, name }));
  }

  /** See `DELETE_UNINSTALLED`. */
  deleteUninstalled(at: EntryId): void {
    const found = this.#all.get(key(at));
    if (found === undefined || !this.#uninstalled.has(found)) return;
    this.#remove(found.name);
    this.#all.delete(key(at));
  }

  /** Deletes snapshots older than the latest usable one, except `kept`. Newer ones may be about to be installed. */
  keep(kept: readonly EntryId[]): void {
    const keys = new Set(kept.map(key));
    for (const [key, { name, snapshot }] of this.#all) {
      if (keys.has(key) || snapshot.index >= this.#newest.index) continue;
      this.#remove(name);
      this.#all.delete(key);
    }
    const active = new Set([...this.active].map(({ name }) => name));
    for (const name of this.health.attempt(() => this.folder.list())) {
      if (snapshotName(name)?.type === "Incoming" && !active.has(name)) this.#remove(name);
    }
  }

  /** Stops using the snapshots up to `index`, and returns the names of their files. */
  forget(index: number): readonly string[] {
    const forgotten = [...this.#all].filter(([, { snapshot }]) => snapshot.index <= index);
    for (const [key] of forgotten) this.#all.delete(key);
    if (this.#newest.index <= index) this.#newest = ORIGIN;
    return forgotten.map(([, { name }]) => name);
  }

  /** Deletes the files that `forget` returned, unless a new snapshot has taken the same name. */
  removeForgotten(names: readonly string[]): void {
    const inUse = [...this.#all.values()].map(({ name }) => name);
    for (const name of this.folder.list()) if (names.includes(name) && !inUse.includes(name)) this.#remove(name);
  }

  /** Handles an error from writing `file`, and returns the failure to throw. A full disk costs only that file. */
  discard(file: ActiveSnapshot, error: unknown): StorageFailure {
    const failure = this.health.failUnlessFull(error);
    if (!this.health.isHealthy) return failure;
    file.close();
    this.#remove(file.name);
    return failure;
  }

  /** Delays closing the storage until `operation` settles. */
  async track<A>(operation: Promise<A>): Promise<A> {
    this.#tracked.add(operation);
    try {
      return await operation;
    } finally {
      this.#tracked.delete(operation);
    }
  }

  /** Waits for tracked operations, then closes all unfinished snapshots. */
  async close(): Promise<void> {
    await Promise.allSettled(this.#tracked);
    for (const each of this.active) each.close();
  }

  #remove(name: string): void {
    this.health.attempt(() => this.folder.remove(name));
  }
}

class OpenSnapshot implements SnapshotFile {
  readonly #store: StoredSnapshots;
  readonly #ends: CompleteSnapshot;
  readonly #file: DiskFile;

  constructor(store: StoredSnapshots, ends: CompleteSnapshot, file: DiskFile) {
    this.#store = store;
    this.#ends = ends;
    this.#file = file;
  }

  get snapshot(): Snapshot {
    return this.#ends.snapshot;
  }

  get size(): number {
    return this.#ends.size;
  }

  read(into: Bytes, at: number): number {
    return this.#store.health.attempt(() => this.#file.read(into, at));
  }

  async *chunks(): AsyncGenerator<Bytes, void, void> {
    const { health, folder, pause } = this.#store;
    try {
      yield* readChunks(this.#file, this.#ends, { path: folder.show(this.#ends.name), pause });
    } catch (error) {
      // A corrupt snapshot can be replaced, so it does not fail the whole storage.
      throw isCorruption(error) ? error : health.fail(error);
    }
  }

  close(): void {
    this.#file.close();
  }
}

/** A file can shrink only at its end, so this one is reversed in place and then read backwards. */
class ShrinkingSnapshot implements SnapshotFile {
  readonly snapshot: Snapshot;
  readonly size: number;
  readonly #store: StoredSnapshots;
  readonly #ends: CompleteSnapshot;
  readonly #file: DiskFile;

  constructor(store: StoredSnapshots, ends: CompleteSnapshot) {
    ({ snapshot: this.snapshot, size: this.size } = ends);
    this.#store = store;
    this.#ends = ends;
    this.#file = store.folder.open(ends.name);
  }

  /** Only for `chunks`. It discards the bytes before `at`. */
  read(into: Bytes, at: number): number {
    const bytes = into.subarray(0, this.size - at);
    this.#file.truncate(this.size - at);
    this.#file.read(bytes, this.size - at - bytes.length);
    return bytes.reverse().length;
  }

  async *chunks(): AsyncGenerator<Bytes, void, void> {
    const { folder, pause } = this.#store;
    const half = Math.floor(this.size / 2);
    for (let front = 0; front < half; front += MAX_CHUNK_BYTES) {
      const length = Math.min(MAX_CHUNK_BYTES, half - front);
      const back = this.size - front - length;
      const first = new Uint8Array(length);
      const last = new Uint8Array(length);
      this.#file.read(first, front);
      this.#file.read(last, back);
      this.#file.write(last.reverse(), front);
      this.#file.write(first.reverse(), back);
      await pause();
    }
    yield* readChunks(this, this.#ends, { path: folder.show(this.#ends.name), pause });
  }

  close(): void {
    const { folder, health } = this.#store;
    this.#file.close();
    health.attempt(() => folder.remove(this.#ends.name));
  }
}

function key({ index, term }: EntryId): string {
  return `${index}-${term}`;
}

/** A snapshot that is being made or received. */
interface ActiveSnapshot {
  readonly name: string;
  /** Stops using the file, because another transfer is taking it over. */
  relinquish(): void;
  close(): void;
}

export interface CompleteSnapshot extends SnapshotEnds {
  readonly name: string;
}

/** The directory and services that all snapshots of a storage share. */
interface SnapshotContext {
  readonly folder: Folder;
  readonly health: StorageHealth;
  readonly pause: Pause;
}

/** Writes to the temporary file `name`, which `finish` renames into place. */
class FileSnapshotWriter implements SnapshotWriter, ActiveSnapshot {
  readonly #store: StoredSnapshots;
  readonly #snapshot: Snapshot;
  readonly #writer = new Writer();
  readonly #file: BackgroundSync;
  readonly #begin: number;
  #total = NO_CHUNKS;
  #isClosed = false;

  constructor(store: StoredSnapshots, readonly name: string, snapshot: Snapshot, readonly type: "Made" | "Replaced") {
    this.#store = store;
    this.#snapshot = snapshot;

    this.#file = new BackgroundSync(store.folder.create(name), store.health, (error) => store.discard(this, error));
    store.active.add(this);
    writeSnapshotHeader(this.#writer, snapshot);
    this.#begin = this.#writer.length;
    this.#flush();
  }

  write(chunk: Bytes): void {
    this.#checkOpen();
    if (chunk.length > MAX_CHUNK_BYTES) {
      throw new RangeError(`A snapshot chunk must be at most 1 MiB, got ${chunk.length} bytes.`);
    }
    this.#total = writeChunk(this.#writer, chunk, this.#total);
    this.#flush();
  }

  finish(): Promise<number> {
    return this.#store.track(this.#end());
  }

  abandon(): void {
    if (this.#isClosed) return;
    this.close();
    const { folder, health } = this.#store;
    health.attempt(() => folder.remove(this.name));
  }

  /** Nothing to do: a local snapshot's file is never shared. */
  relinquish(): void {}

  close(): void {
    this.#isClosed = true;
    this.#file.close();
    this.#store.active.delete(this);
  }

  async #end(): Promise<number> {
    this.#checkOpen();
    this.#isClosed = true;
    const { name } = this;
    const file = this.#file;
    const snapshot = { ...this.#snapshot, data: NO_BYTES };
    writeSnapshotEnd(this.#writer, this.#total);
    this.#flush();
    await file.sync();
    this.close();
    this.#store.complete(this.type, { name, snapshot, begin: this.#begin, size: file.size });
    return file.size;
  }

  #checkOpen(): void {
    this.#store.health.check();
    if (this.#isClosed) throw new TypeError("Cannot write to a snapshot that is finished or abandoned.");
  }

  #flush(): void {
    this.#file.write(this.#writer.view());
    this.#writer.reset();
  }
}

// Receives a peer's snapshot file. Partial data survives disconnects and restarts, and the whole file is verified at
// the end.

/** The snapshot that the sender announced. */
export interface Expected {
  /** The temporary file name. */
  readonly name: string;
  readonly at: EntryId;
  /** The file size in bytes. */
  readonly size: number;
  /** See `OpenStorage.receiveSnapshot`. */
  readonly asLocal: boolean;
}

const TAKEN_OVER = E.left("The snapshot transfer was paused, or another connection has taken over.");

class FileSnapshotReceiver implements SnapshotReceiver, ActiveSnapshot {
  readonly #store: StoredSnapshots;
  readonly #expected: Expected;
  readonly offset: number;
  readonly #file: BackgroundSync;
  #surplus = 0;
  #state: "receiving" | "finishing" | "over" = "receiving";

  constructor(store: StoredSnapshots, expected: Expected) {
    this.#store = store;
    this.#expected = expected;

    this.#file = new BackgroundSync(
      store.folder.create(expected.name),
      store.health,
      (error) => store.discard(this, error),
    );
    this.offset = this.#file.size;
    store.active.add(this);
  }

  get name(): string {
    return this.#expected.name;
  }

  /** Ignores data that arrives after another connection has taken over. */
  write(bytes: Bytes): void {
    this.#store.health.check();
    if (this.#state !== "receiving") return;
    const room = this.#expected.size - this.#file.size;
    this.#surplus += Math.max(bytes.length - room, 0);
    this.#file.write(bytes.subarray(0, room));
  }

  finish(): Promise<Either<string, Snapshot>> {
    return this.#store.track(this.#end());
  }

  pause(): void {
    this.relinquish();
  }

  /** Stops receiving. A verification in progress runs to completion and closes the file itself. */
  relinquish(): void {
    if (this.#state === "receiving") this.close();
    this.#state = "over";
  }

  close(): void {
    this.#state = "over";
    this.#file.close();
    this.#store.active.delete(this);
  }

  async #end(): Promise<Either<string, Snapshot>> {
    const store = this.#store;
    const { name } = this.#expected;
    store.health.check();
    if (this.#state !== "receiving") return TAKEN_OVER;
    this.#state = "finishing";
    const checked = await this.#check();
    const isOver = this.#isOver();
    this.close();
    if (isOver) return TAKEN_OVER;
    if (E.isLeft(checked)) {
      store.health.attempt(() => store.folder.remove(name));
      return checked;
    }
    store.complete(this.#expected.asLocal ? "Made" : "Received", { name, ...checked.right });
    return E.right(checked.right.snapshot);
  }

  #isOver(): boolean {
    return this.#state === "over";
  }

  async #check(): Promise<Either<string, SnapshotEnds>> {
    const store = this.#store;
    const file = this.#file;
    const surplus = this.#surplus;
    const { name, size } = this.#expected;
    if (file.size !== size || surplus > 0) {
      return E.left(`The snapshot should have ${size} bytes, but ${file.size + surplus} have arrived.`);
    }
    await file.sync();
    const reading = store.health.attempt(() => store.folder.open(name));
    try {
      const path = store.folder.show(name);
      const ends = readEnds(reading, path);
      if (E.isLeft(ends)) return E.left(ends.left.message);
      if (!this.#isExpected(ends.right.snapshot)) {
        return E.left("The snapshot's index and term differ from the announced ones.");
      }
      for await (const _ of readChunks(reading, ends.right, { path, pause: store.pause }));
      return ends;
    } catch (error) {
      if (error instanceof StorageFailure && error.reason.type === "Damaged") return E.left(error.message);
      throw store.health.fail(error);
    } finally {
      reading.close();
    }
  }

  #isExpected({ index, term }: Snapshot): boolean {
    const { at } = this.#expected;
    return index === at.index && term === at.term;
  }
}

// Fsyncs a large file incrementally while it is written. One large fsync at the end would stall the log's fsyncs.

const MAX_UNSYNCED_BYTES = 1 << 22;

/** An append-only file that is synced in the background. */
class BackgroundSync {
  readonly #file: DiskFile;
  readonly #health: StorageHealth;
  #end: number;
  #unsynced = 0;
  #syncing: Promise<void> | null = null;
  #open = true;
  readonly #failed: (error: unknown) => StorageFailure;
  /** A failed fsync loses data even if a later one succeeds. */
  #syncError: unknown = null;

  /** `failed` receives the error of a write or sync, and returns the failure to throw. */
  constructor(file: DiskFile, health: StorageHealth, failed: (error: unknown) => StorageFailure) {
    this.#failed = failed;
    this.#file = file;
    this.#health = health;
    this.#end = file.size();
  }

  get size(): number {
    return this.#end;
  }

  write(bytes: Bytes): void {
    this.#health.check();
    try {
      this.#file.write(bytes, this.#end);
    } catch (error) {
      throw this.#failed(error);
    }
    this.#end += bytes.length;
    this.#unsynced += bytes.length;
    if (this.#unsynced < MAX_UNSYNCED_BYTES || this.#syncing !== null) return;
    this.#unsynced = 0;
    this.#syncing = this.#syncOnce();
  }

  /** Resolves when everything is durable. */
  async sync(): Promise<void> {
    if (this.#syncing !== null) await this.#syncing;
    await this.#syncOnce();
    if (this.#syncError !== null) throw this.#failed(this.#syncError);
    this.#health.check();
  }

  /** Closes the file without syncing it. */
  close(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#file.close();
  }

  // Runs in the background. The next storage operation reports a failure.
  async #syncOnce(): Promise<void> {
    try {
      await this.#file.sync();
    } catch (error) {
      this.#syncError ??= error;
      if (this.#open) this.#health.failUnlessFull(error);
    }
    this.#syncing = null;
  }
}
