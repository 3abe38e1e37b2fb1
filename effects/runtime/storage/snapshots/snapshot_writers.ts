// The two ways in which a snapshot file comes into being: this node writes it chunk by chunk, or receives a peer's file
// byte for byte. Both fill a temporary file, which the store renames into place once it is durable.
import { type Bytes, type EntryId, NO_BYTES } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import { isCorruption } from "../health.ts";
import { BackgroundSync } from "./background_sync.ts";
import {
  type CompleteSnapshot,
  MAX_CHUNK_BYTES,
  NO_CHUNKS,
  readChunks,
  readEnds,
  type SnapshotEnds,
  writeChunk,
  writeSnapshotEnd,
  writeSnapshotHeader,
} from "./snapshot_format.ts";
import type { SnapshotReceiver, SnapshotWriter, StorageFailure } from "../storage.ts";
import { Writer } from "../../../wire/writer.ts";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { SnapshotContext } from "./snapshot_readers.ts";

/** A snapshot that is being made or received. */
export interface ActiveSnapshot {
  readonly name: string;
  /** Stops using the file, because another transfer is taking it over. */
  relinquish(): void;
  close(): void;
}

/** What a writer or a receiver needs from `StoredSnapshots`, which documents the methods. */
interface SnapshotStore extends SnapshotContext {
  readonly active: Set<ActiveSnapshot>;
  complete(type: "Made" | "Received" | "Replaced", file: CompleteSnapshot): void;
  discard(file: ActiveSnapshot, error: unknown): StorageFailure;
  track<A>(operation: Promise<A>): Promise<A>;
}

/** Writes to the temporary file `name`, which `finish` renames into place. */
export class FileSnapshotWriter implements SnapshotWriter, ActiveSnapshot {
  readonly #store: SnapshotStore;
  readonly #snapshot: Snapshot;
  readonly #writer = new Writer();
  readonly #file: BackgroundSync;
  readonly #begin: number;
  #total = NO_CHUNKS;
  #isClosed = false;

  constructor(store: SnapshotStore, readonly name: string, snapshot: Snapshot, readonly type: "Made" | "Replaced") {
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

  /** See `BackgroundSync`. */
  get backlog(): Promise<void> | null {
    return this.#file.backlog;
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

/**
 * Receives a peer's snapshot file. Partial data survives disconnects and restarts, and the whole file is verified at
 * the end.
 */
export class FileSnapshotReceiver implements SnapshotReceiver, ActiveSnapshot {
  readonly #store: SnapshotStore;
  readonly #expected: Expected;
  readonly offset: number;
  readonly #file: BackgroundSync;
  /** The bytes that arrived beyond the announced size. */
  #surplus = 0;
  #state: "receiving" | "finishing" | "over" = "receiving";

  constructor(store: SnapshotStore, expected: Expected) {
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
      for await (const _ of readChunks(reading, ends.right, { path, pause: store.pause, isTransient: true }));
      return ends;
    } catch (error) {
      if (isCorruption(error)) return E.left(error.message);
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
