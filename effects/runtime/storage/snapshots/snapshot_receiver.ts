/**
 * Receives a peer's snapshot file. Partial data survives disconnects and restarts, and the whole file is verified at
 * the end.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes, EntryId } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import { BackgroundSync } from "./background_sync.ts";
import { readChunks, readEnds, type SnapshotEnds } from "./snapshot_reader.ts";
import type { ActiveSnapshot, SnapshotStore } from "./snapshot_store.ts";
import { type SnapshotReceiver, StorageFailure } from "../storage.ts";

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

export class FileSnapshotReceiver implements SnapshotReceiver, ActiveSnapshot {
  readonly #store: SnapshotStore;
  readonly #expected: Expected;
  readonly offset: number;
  readonly #file: BackgroundSync;
  #surplus = 0;
  #state: "receiving" | "finishing" | "over" = "receiving";

  constructor(store: SnapshotStore, expected: Expected) {
    this.#store = store;
    this.#expected = expected;

    const { folder, health } = store;
    this.#file = health.attempt(() => new BackgroundSync(folder.create(expected.name), health));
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
