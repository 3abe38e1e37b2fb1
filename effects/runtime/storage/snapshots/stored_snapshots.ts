// Tracks the snapshots in a data directory, and decides when their files are deleted. `snapshot_writers.ts` creates the
// files, and `snapshot_readers.ts` reads them.
//
// A local snapshot is usable for recovery at once, a received one only after the log has installed it. The latest
// usable snapshot is never deleted, because the entries it covers may be compacted.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type EntryId, type NodeId, ORIGIN } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import type { Folder } from "../folder.ts";
import type { StorageHealth } from "../health.ts";
import {
  completeName,
  type CompleteSnapshot,
  incomingName,
  isStraySnapshot,
  partialSnapshotName,
  type Pause,
  snapshotName,
} from "./snapshot_format.ts";
import type { SnapshotFile, SnapshotReceiver, SnapshotWriter, StorageFailure } from "../storage.ts";
import { OpenSnapshot, ShrinkingSnapshot, type SnapshotContext } from "./snapshot_readers.ts";
import { type ActiveSnapshot, FileSnapshotReceiver, FileSnapshotWriter } from "./snapshot_writers.ts";

export class StoredSnapshots {
  readonly folder: Folder;
  readonly health: StorageHealth;
  readonly pause: Pause;
  /** The files that are being written or received. */
  readonly active = new Set<ActiveSnapshot>();
  /** The operations that `close` waits for. */
  readonly #tracked = new Set<Promise<unknown>>();
  /** The complete snapshots, by `key`. */
  readonly #all = new Map<string, CompleteSnapshot>();
  /** The received snapshots that the log has not installed. */
  readonly #uninstalled = new WeakSet<CompleteSnapshot>();
  /** The latest snapshot usable for recovery, or `ORIGIN`. */
  #newest: EntryId;
  /** Numbers the temporary files. */
  #made = 0;

  constructor(context: SnapshotContext, found: readonly CompleteSnapshot[], newest: EntryId) {
    this.#newest = newest;
    this.folder = context.folder;
    this.health = context.health;
    this.pause = context.pause;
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

  /**
   * Renames a finished file into place. A local snapshot takes precedence over a received one at the same index,
   * because it needs no installation.
   */
  complete(type: "Made" | "Received" | "Replaced", file: CompleteSnapshot): void {
    const { index, term } = file.snapshot;
    const name = completeName(type, { index, term });
    const existing = this.#all.get(key(file.snapshot));
    if (type === "Received" && existing?.name === completeName("Made", { index, term })) return this.#remove(file.name);

    this.health.attempt(() => {
      const mayReplace = (): boolean =>
        type !== "Replaced" && (existing?.name === name || !isStraySnapshot(this.folder, name, file.snapshot, false));
      if (this.folder.list().includes(name) && !mayReplace()) this.folder.vacate(name);
      this.folder.rename(file.name, name);
      this.folder.sync();
    });
    if (type === "Replaced") return;

    const stored = { ...file, name };
    this.#all.set(key(file.snapshot), stored);
    // A second copy of an installed snapshot takes the place of the first.
    if (type === "Received" && (existing === undefined || this.#uninstalled.has(existing))) {
      this.#uninstalled.add(stored);
    }
    if (existing !== undefined && existing.name !== name) this.#remove(existing.name);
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

  /** See `StorageAbilities`. */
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

function key({ index, term }: EntryId): string {
  return `${index}-${term}`;
}
