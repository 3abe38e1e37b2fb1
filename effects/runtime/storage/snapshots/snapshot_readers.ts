// The two ways to read a stored snapshot: `OpenSnapshot` leaves the file as it is, and `ShrinkingSnapshot` consumes it.
import type { Bytes } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import type { DiskFile } from "../../../base/disk/disk.ts";
import type { Folder } from "../folder.ts";
import { isCorruption, type StorageHealth } from "../health.ts";
import { type CompleteSnapshot, MAX_CHUNK_BYTES, type Pause, readChunks } from "./snapshot_format.ts";
import type { SnapshotFile } from "../storage.ts";

/** The directory and services that all snapshots of a storage share. */
export interface SnapshotContext {
  readonly folder: Folder;
  readonly health: StorageHealth;
  readonly pause: Pause;
}

export class OpenSnapshot implements SnapshotFile {
  readonly #store: SnapshotContext;
  readonly #ends: CompleteSnapshot;
  readonly #file: DiskFile;

  constructor(store: SnapshotContext, ends: CompleteSnapshot, file: DiskFile) {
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

  async *chunks(isTransient = false): AsyncGenerator<Bytes, void, void> {
    const { health, folder, pause } = this.#store;
    try {
      yield* readChunks(this.#file, this.#ends, { isTransient, path: folder.show(this.#ends.name), pause });
    } catch (error) {
      // A corrupt snapshot can be replaced, so it does not fail the whole storage.
      throw isCorruption(error) ? error : health.fail(error);
    }
  }

  close(): void {
    this.#file.close();
  }
}

/**
 * A snapshot that frees its disk space while it is read, so that the state machine can load it on a nearly full volume.
 * A file can shrink only at its end, so this one is first reversed in place, and then read backwards.
 */
export class ShrinkingSnapshot implements SnapshotFile {
  readonly snapshot: Snapshot;
  readonly size: number;
  readonly #store: SnapshotContext;
  readonly #ends: CompleteSnapshot;
  readonly #file: DiskFile;

  constructor(store: SnapshotContext, ends: CompleteSnapshot) {
    this.snapshot = ends.snapshot;
    this.size = ends.size;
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
    await this.#reverse();
    yield* readChunks(this, this.#ends, { path: folder.show(this.#ends.name), pause });
  }

  async #reverse(): Promise<void> {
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
      await this.#store.pause();
    }
  }

  close(): void {
    const { folder, health } = this.#store;
    this.#file.close();
    health.attempt(() => folder.remove(this.#ends.name));
  }
}
