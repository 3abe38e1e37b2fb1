// Implements `OpenStorage` on the log and the snapshots of an open data directory. Every operation goes through
// `StorageHealth`, so after one I/O error, all later ones fail too.
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import type { Persist } from "../../../core/outbox.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { ABILITIES } from "../../base/abilities.ts";
import type { DiskSpace } from "../../base/disk/disk.ts";
import type { StorageAbilities } from "./abilities.ts";
import type { Folder } from "./folder.ts";
import type { StorageHealth } from "./health.ts";
import type { LogWriter } from "./log/log_writer.ts";
import type { Segments } from "./log/segments.ts";
import { FileSnapshotWriter } from "./snapshots/snapshot_writers.ts";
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
import type { TrailFile } from "./trail_file.ts";

interface StorageParts {
  readonly folder: Folder;
  readonly health: StorageHealth;
  readonly log: LogWriter;
  readonly segments: Segments;
  readonly snapshots: StoredSnapshots;
  readonly trail: TrailFile;
  /** Releases the directory lock. */
  unlock(): void;
}

/** A segment or a snapshot with a suffix, such as `.corrupt` or `.removed-3`, or the state that a repair has replaced. */
const KEPT = /^(log|snapshot|received)-[\d-]+\.(seg|snap|snapshot)\.|^replaced-[\d-]+\.backup/;

export class OpenFileStorage implements OpenStorage {
  readonly [ABILITIES]: StorageAbilities = {
    of: "storage",
    isUnlinked: (isQuick) => this.#parts.segments.isUnlinked(isQuick),
    missingFiles: () => this.#missingFiles(),
    logHeadroom: () => this.#parts.log.headroom,
    deleteUninstalled: (at) => this.#attempt(() => this.#parts.snapshots.deleteUninstalled(at)),
    backlogOf: (writer) => writer instanceof FileSnapshotWriter ? writer.backlog : null,
    acceptsTransientChunks: (writer) => writer instanceof FileSnapshotWriter,
    eraser: {
      closeSegment: () => this.#closeSegment(),
      removeCompacted: () => this.#removeCompacted(),
      keptFiles: () => {
        const { folder } = this.#parts;
        return folder.list().filter((name) => KEPT.test(name)).map((name) => folder.show(name));
      },
    },
  };
  readonly #parts: StorageParts;
  #syncing: Promise<void> | null = null;
  #isIdentified: boolean;
  /** The fingerprint of the identity, which is too slow to compute for each batch. */
  #owner: number | undefined;
  #isClosed = false;

  constructor(public found: Found, parts: StorageParts) {
    this.#parts = parts;
    this.#isIdentified = O.isSome(found.identity);
  }

  async identify(identity: Identity): Promise<void> {
    this.#attempt(() => {
      if (this.#isIdentified) throw misuse("Cannot set the identity: the data directory already has one.");
      this.#isIdentified = true;
      this.#parts.log.identify(identity);
    });
    await this.sync();
  }

  write(persists: readonly Persist[]): void {
    this.#attempt(() => {
      const { log, snapshots } = this.#parts;
      for (let i = 0; i < persists.length; i++) {
        const { snapshot } = persists[i];
        if (O.isSome(snapshot) && !snapshots.accept(snapshot.value)) throw misuse(cannotInstall(snapshot.value));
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

  writeTrail(text: string): void {
    const { health, log, trail } = this.#parts;
    this.#owner ??= log.owner;
    if (health.isHealthy && !this.#isClosed) trail.write(text, this.#owner);
  }

  compact(to: EntryId): void {
    this.#attempt(() => {
      const { log, snapshots } = this.#parts;
      if (to.index > log.last) throw misuse(`Cannot compact the log up to ${to.index}: it ends at ${log.last}.`);
      log.compact(to, snapshots.covering(to));
      // Otherwise the recovered entries, and those appended to the same chunk, would stay in memory for good.
      if (to.index >= this.found.log.last.index) this.found = { ...this.found, log: Log.after(this.found.log.last) };
    });
  }

  createSnapshot(snapshot: Snapshot): SnapshotWriter {
    return this.#attemptOnDisposable(() => this.#parts.snapshots.create(snapshot));
  }

  receiveSnapshot(from: NodeId, at: EntryId, size: number, asLocal = false): SnapshotReceiver {
    return this.#attemptOnDisposable(() => this.#parts.snapshots.receive(from, at, size, asLocal));
  }

  openSnapshot(at: EntryId): Option<SnapshotFile> {
    // A failure would stop the node, whose memory may hold the last copy of the state.
    return this.#attempt(() => this.#parts.segments.isUnlinked() ? O.none : this.#parts.snapshots.open(at));
  }

  keepSnapshots(kept: readonly EntryId[]): void {
    this.#attempt(() => this.#parts.snapshots.keep(kept));
  }

  createBackup(snapshot: Snapshot): SnapshotWriter {
    return this.#attemptOnDisposable(() => this.#parts.snapshots.create(snapshot, "Replaced"));
  }

  takeSnapshot(at: EntryId): Option<SnapshotFile> {
    return this.#attempt(() => this.#parts.snapshots.take(at));
  }

  async dropSnapshots(upTo: number): Promise<void> {
    const { log, snapshots } = this.#parts;
    const names = this.#attempt(() => log.uncover(upTo) ? snapshots.forget(upTo) : []);
    await this.sync();
    this.#attempt(() => snapshots.removeForgotten(names));
  }

  space(): DiskSpace | null {
    return this.#parts.folder.space();
  }

  async #closeSegment(): Promise<number> {
    const { segments } = this.#parts;
    const { sequence } = segments;
    while (!segments.isClosed(sequence)) {
      await this.#attemptOnDisposable(() => segments.endEarly(sequence));
      await this.sync();
    }
    return segments.lastClosedIndex;
  }

  /** Each sync deletes one segment. */
  async #removeCompacted(): Promise<void> {
    const { folder, log, segments } = this.#parts;
    do {
      if (segments.isUnlinked()) throw misuse("Cannot delete the old log: the data directory was deleted or moved.");
      await this.sync();
    } while (log.hasObsoleteSegment);
    this.#attempt(() => folder.sync());
  }

  #missingFiles(): readonly string[] {
    const { folder, segments, snapshots } = this.#parts;
    if (segments.isUnlinked()) return []; // the whole directory is gone, so no file can be replaced
    this.#attempt(() => segments.checkSoleWriter());
    const needed = [...segments.closedNames, snapshots.newestName].filter((name) => name !== undefined);
    const names = needed.length === 0 ? null : folder.tryToList();
    return names === null ? [] : needed.filter((name) => !names.includes(name));
  }

  /** Errors from the final sync are ignored, because unsynced writes were never acknowledged. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const { health, log, snapshots, trail, unlock } = this.#parts;
    await this.#settled();
    await snapshots.close();
    if (health.isHealthy) await log.finish().catch(() => {});
    health.fail(misuse("Cannot use the storage: it is closed."));
    await log.close();
    trail.close();
    unlock();
  }

  /** Resolves when no sync is in flight. */
  async #settled(): Promise<void> {
    while (this.#syncing !== null) await this.#syncing.catch(() => {});
  }

  #attempt<A>(operation: () => A): A {
    this.#checkOpen();
    return this.#parts.health.attempt(operation);
  }

  #attemptOnDisposable<A>(operation: () => A): A {
    this.#checkOpen();
    return this.#parts.health.attemptOnDisposable(operation);
  }

  #checkOpen(): void {
    if (this.#isClosed) throw misuse("Cannot use the storage: it is closed.");
  }
}

function cannotInstall({ index, term }: EntryId): string {
  return `Cannot install the snapshot at index ${index}, term ${term}: its file is missing.`;
}

function misuse(message: string): StorageFailure {
  return new StorageFailure({ type: "Failed", path: "", message });
}
