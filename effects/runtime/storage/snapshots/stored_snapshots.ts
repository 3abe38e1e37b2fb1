/**
 * Tracks the snapshots in a data directory.
 *
 * A local snapshot is usable for recovery at once, a received one only after the log has installed it. The latest
 * usable snapshot is never deleted, because the entries it covers may be compacted.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type Bytes, type EntryId, type NodeId, ORIGIN } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import type { DiskFile } from "../../disk/disk.ts";
import type { Folder } from "../folder.ts";
import { type Health, isCorruption } from "../health.ts";
import { completeName, incomingName, partialSnapshotName, snapshotName } from "./snapshot_names.ts";
import { type Pause, readChunks } from "./snapshot_reader.ts";
import { FileSnapshotReceiver } from "./snapshot_receiver.ts";
import type { ActiveSnapshot, CompleteSnapshot, SnapshotContext, SnapshotStore } from "./snapshot_store.ts";
import { FileSnapshotWriter } from "./snapshot_writer.ts";
import type { SnapshotFile, SnapshotReceiver, SnapshotWriter } from "../storage.ts";

export class StoredSnapshots implements SnapshotStore {
  #newest: EntryId;
  readonly folder: Folder;
  readonly health: Health;
  readonly pause: Pause;
  readonly active = new Set<ActiveSnapshot>();
  readonly #tracked = new Set<Promise<unknown>>();
  readonly #all = new Map<string, CompleteSnapshot>();
  #made = 0;

  /** `newest` is the latest snapshot usable for recovery, or `ORIGIN`. */
  constructor(place: SnapshotContext, found: readonly CompleteSnapshot[], newest: EntryId) {
    this.#newest = newest;
    this.folder = place.folder;
    this.health = place.health;
    this.pause = place.pause;
    for (const snapshot of found) this.#all.set(key(snapshot.snapshot), snapshot);
  }

  /** Returns the snapshot that covers the log up to `to`, or `ORIGIN` if there is none. */
  covering(to: EntryId): EntryId {
    return this.#newest.index >= to.index ? this.#newest : ORIGIN;
  }

  /** Marks the snapshot at `at` as installed. Returns false if it is not stored. */
  accept(at: EntryId): boolean {
    if (!this.#all.has(key(at))) return false;
    this.#newest = { index: at.index, term: at.term };
    return true;
  }

  create(snapshot: Snapshot): SnapshotWriter {
    return new FileSnapshotWriter(this, partialSnapshotName(this.#made++), snapshot);
  }

  /** Starts or resumes a transfer. An earlier transfer of the same file is assumed dead and is stopped. */
  receive(from: NodeId, at: EntryId, size: number, asLocal: boolean): SnapshotReceiver {
    const name = incomingName(from, at, size);
    for (const other of this.active) if (other.name === name) other.relinquish();
    return new FileSnapshotReceiver(this, { name, at, size, asLocal });
  }

  /** A local snapshot takes precedence over a received one at the same index, because it needs no installation. */
  complete(type: "Made" | "Received", file: CompleteSnapshot): void {
    const { index, term } = file.snapshot;
    const name = completeName(type, { index, term });
    const here = this.#all.get(key(file.snapshot));
    if (type === "Received" && here?.name === completeName("Made", { index, term })) return this.#remove(file.name);
    this.health.attempt(() => {
      this.folder.rename(file.name, name);
      this.folder.sync();
    });
    this.#all.set(key(file.snapshot), { ...file, name });
    if (here !== undefined && here.name !== name) this.#remove(here.name);
    if (type === "Made" && index > this.#newest.index) this.#newest = { index, term };
  }

  open(at: EntryId): Option<SnapshotFile> {
    const found = this.#all.get(key(at));
    if (found === undefined) return O.none;
    const file = this.health.attempt(() => this.folder.open(found.name));
    return O.some(new OpenSnapshot(this, found, file));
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
  readonly #store: SnapshotStore;
  readonly #ends: CompleteSnapshot;
  readonly #file: DiskFile;

  constructor(store: SnapshotStore, ends: CompleteSnapshot, file: DiskFile) {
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

function key({ index, term }: EntryId): string {
  return `${index}-${term}`;
}
