/**
 * Writes a local snapshot to a file.
 *
 * @module
 */
import { type Bytes, NO_BYTES } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import { Writer } from "../../wire/writer.ts";
import { BackgroundSync } from "./background_sync.ts";
import { MAX_CHUNK_BYTES, NO_CHUNKS, writeChunk, writeSnapshotEnd, writeSnapshotHeader } from "./snapshot_format.ts";
import type { ActiveSnapshot, SnapshotStore } from "./snapshot_store.ts";
import type { SnapshotWriter } from "../storage.ts";

/** Writes to the temporary file `name`, which `finish` renames into place. */
export class FileSnapshotWriter implements SnapshotWriter, ActiveSnapshot {
  readonly #store: SnapshotStore;
  readonly #snapshot: Snapshot;
  readonly #writer = new Writer();
  readonly #file: BackgroundSync;
  readonly #begin: number;
  #total = NO_CHUNKS;
  #isClosed = false;

  constructor(store: SnapshotStore, readonly name: string, snapshot: Snapshot) {
    this.#store = store;
    this.#snapshot = snapshot;

    const { folder, health } = store;
    this.#file = health.attempt(() => new BackgroundSync(folder.create(name), health));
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
    this.#store.complete("Made", { name, snapshot, begin: this.#begin, size: file.size });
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
