/**
 * The file-backed implementation of `OpenStorage`.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { Persist } from "../../../core/outbox.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import type { Health } from "./health.ts";
import type { LogWriter } from "./log/log_writer.ts";
import type { StoredSnapshots } from "./snapshots/stored_snapshots.ts";
import {
  type Found,
  type Identity,
  type Incarnation,
  type OpenStorage,
  type SnapshotFile,
  type SnapshotReceiver,
  type SnapshotWriter,
  StorageFailure,
} from "./storage.ts";

export interface StorageParts {
  readonly health: Health;
  readonly log: LogWriter;
  readonly snapshots: StoredSnapshots;
  /** Releases the directory lock. */
  unlock(): void;
}

export class OpenFileStorage implements OpenStorage {
  readonly #parts: StorageParts;
  #syncing: Promise<void> | null = null;
  #identified: boolean;
  #closed = false;

  constructor(readonly found: Found, parts: StorageParts) {
    this.#parts = parts;
    this.#identified = O.isSome(found.identity);
  }

  async identify(identity: Identity): Promise<void> {
    this.#attempt(() => {
      if (this.#identified) throw misuse("Cannot set the identity: the data directory already has one.");
      this.#identified = true;
      this.#parts.log.identify(identity);
    });
    await this.sync();
  }

  write(persists: readonly Persist[]): void {
    this.#attempt(() => {
      const { log, snapshots } = this.#parts;
      for (let i = 0; i < persists.length; i++) {
        const { snapshot } = persists[i];
        if (O.isSome(snapshot) && !snapshots.accept(snapshot.value)) throw misuse(incomplete(snapshot.value));
        log.persist(persists[i]);
      }
    });
  }

  async sync(): Promise<void> {
    const { health, log } = this.#parts;
    while (this.#syncing !== null) await this.#settled();
    health.attempt(() => log.beginSync()); // Fail synchronously, so that nothing is appended after a partial write.
    try {
      this.#syncing = log.sync();
      await this.#syncing;
      health.check();
    } catch (error) {
      throw health.fail(error);
    } finally {
      this.#syncing = null;
    }
  }

  rememberPeer(peer: NodeId, incarnation: Option<Incarnation>): void {
    this.#attempt(() => this.#parts.log.peer(peer, incarnation));
  }

  compact(to: EntryId): void {
    this.#attempt(() => {
      const { log, snapshots } = this.#parts;
      if (to.index > log.last) throw misuse(`Cannot compact the log up to ${to.index}: it ends at ${log.last}.`);
      log.compact(to, snapshots.covering(to));
    });
  }

  createSnapshot(snapshot: Snapshot): SnapshotWriter {
    return this.#attempt(() => this.#parts.snapshots.create(snapshot));
  }

  receiveSnapshot(from: NodeId, at: EntryId, size: number, asLocal = false): SnapshotReceiver {
    return this.#attempt(() => this.#parts.snapshots.receive(from, at, size, asLocal));
  }

  openSnapshot(at: EntryId): Option<SnapshotFile> {
    return this.#attempt(() => this.#parts.snapshots.open(at));
  }

  keepSnapshots(kept: readonly EntryId[]): void {
    this.#attempt(() => this.#parts.snapshots.keep(kept));
  }

  /** Errors from the final sync are ignored, because unsynced writes were never acknowledged. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    const { health, log, snapshots, unlock } = this.#parts;
    await this.#settled();
    await snapshots.close();
    if (health.isHealthy) await health.settled(log.finish()).catch(() => {});
    health.fail(misuse("Cannot use the storage: it is closed."));
    await log.close();
    unlock();
  }

  /** Resolves when no sync is in flight. */
  async #settled(): Promise<void> {
    while (this.#syncing !== null) await this.#syncing.catch(() => {});
  }

  #attempt<A>(operation: () => A): A {
    if (this.#closed) throw misuse("Cannot use the storage: it is closed.");
    return this.#parts.health.attempt(operation);
  }
}

function incomplete({ index, term }: EntryId): string {
  return `Cannot install the snapshot at index ${index}, term ${term}: its file is missing.`;
}

function misuse(message: string): StorageFailure {
  return new StorageFailure({ type: "Failed", path: "", message });
}
