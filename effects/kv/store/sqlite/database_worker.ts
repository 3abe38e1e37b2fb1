// The database of a SQLite store, as its worker thread manages it: opening it, committing memtables, reading snapshots,
// and replacing it with a loaded snapshot. `sqlite_worker.ts` receives the requests.
import { existsSync } from "node:fs";
import type { DatabaseSync } from "node:sqlite";
import type { Bytes } from "../../../../core/entry.ts";
import { concatBytes } from "../../../base/bytes.ts";
import { withoutLinks } from "../../../base/disk/pinned_directory.ts";
import { isMissing } from "../../../base/disk/unlinked.ts";
import { NO_SPACE, spaceLimitOf } from "../../../base/input/no_space.ts";
import { type Restored, StateCorruption } from "../../../machine/state_machine.ts";
import { fsyncDirectory } from "../../../base/platform/fsync.ts";
import { StoreFailure } from "../store.ts";
import { free } from "./blob.ts";
import { DatabaseFiles, quarantinedPath } from "./database_files.ts";
import { findDatabase } from "./find_database.ts";
import { storeError } from "./row_checksum.ts";
import { chunksOf, PinnedSnapshot, SnapshotLoader } from "./snapshots.ts";
import { SpooledSnapshot } from "./spooled_snapshot.ts";
import type { Open, Opened, ResultOf, WorkerRequest } from "./worker_messages.ts";
import { WritingConnection } from "./writing_connection.ts";
import { lockFolder } from "./lock_folder.ts";

const WAS_DISCARDED = "The database was deleted to make room for a snapshot, and the node stopped before loading it.";

/** Serves the requests of `worker_messages.ts`, one at a time. */
export class DatabaseWorker {
  #folder = "";
  #cacheBytes = 0;
  #lock: DatabaseSync | null = null;
  #files: DatabaseFiles | null = null;
  /** Whether a node is starting on this store, and may yet find that the database does not match its log. */
  #isNodeStarting = false;
  #database: WritingConnection | null = null;
  /** The blocks of a memtable that have arrived for the next `Commit` or `Count`. */
  #staged: Bytes[] = [];
  /** Set while a snapshot is being loaded into a new database. */
  #loader: SnapshotLoader | null = null;
  /** The snapshots that are being read, by their ids. Each blocks checkpoints. */
  readonly #snapshots = new Map<number, PinnedSnapshot | SpooledSnapshot>();

  get folder(): string {
    return this.#folder;
  }

  serve(request: WorkerRequest): ResultOf<WorkerRequest["type"]> {
    switch (request.type) {
      case "Open":
        return this.#openFolder(request);
      case "Stage":
        this.#staged.push(request.block);
        return;
      case "Commit":
        this.#settleFiles();
        return this.#withStaged((blocks) => this.#writer.commit(blocks, request)) ? this.#writer.status : null;
      case "WritePending":
        return this.#writer.writePending() ? this.#writer.status : null;
      case "Count":
        return this.#withStaged((blocks) => this.#writer.countWith(blocks, request.family, request.isCleared));
      case "Checkpoint":
        this.#writer.sync({ complete: request.complete, isPinned: this.#snapshots.size > 0 });
        return this.#writer.status;
      case "Vacuum":
        // While a snapshot blocks checkpoints, vacuuming would only grow the WAL.
        return this.#snapshots.size === 0 && this.#writer.vacuum();
      case "TruncateWal":
        this.#writer.truncateWal({ isPinned: this.#snapshots.size > 0 });
        return this.#writer.status;
      case "Pin":
        this.#snapshots.set(request.snapshot, this.#pin());
        return;
      case "NextChunk":
        return this.#nextChunk(request.snapshot);
      case "Unpin":
        return this.#unpin(request.snapshot);
      case "Load":
        return this.#loadUnlessFull((loader) => loader.load(request.chunk));
      case "EndLoad":
        return this.#loadUnlessFull((loader) => loader.commit(request.at)) ? this.#endLoad(request.at) : null;
      case "AbandonLoad":
        return this.#abandonLoad();
      case "MarkDiscarded":
        this.#activeLoader().isDiscarded = true;
        return;
      case "Start":
        this.#isNodeStarting = request.phase === "begun";
        return this.#settleFiles();
      case "RemoveReplaced":
        return this.#settleFiles();
      case "Close":
        return this.#close(request);
    }
  }

  /** Passes the staged blocks to `work`, and frees their memory. */
  #withStaged<A>(work: (blocks: Uint8Array<ArrayBuffer>) => A): A {
    const blocks = concatBytes(this.#staged);
    this.#staged.splice(0).forEach(free);
    const result = work(blocks);
    free(blocks);
    return result;
  }

  #openFolder(request: Open): Opened {
    this.#folder = request.folder;
    this.#cacheBytes = request.cacheBytes;
    this.#lock = lockFolder(request.folder); // creates the directory
    this.#folder = withoutLinks(request.folder);
    try {
      return this.#findAndOpen();
    } catch (error) {
      const files = this.#files;
      const isCorrupt = storeError(error) instanceof StateCorruption;
      if (request.quarantine && files !== null && isCorrupt) return this.#replaceCorrupt(files, storeError(error));
      const limit = spaceLimitOf(error, { directory: this.#folder });
      this.#close({ checkpoint: false }); // Terminating the worker would release the lock only much later.
      throw limit === null ? error : new StoreFailure(`${NO_SPACE[limit]}.`);
    }
  }

  #findAndOpen(): Opened {
    const { isOnlyOne, isRestored, unused, ...own } = findDatabase(this.#folder);
    const files = new DatabaseFiles(this.#folder, own);
    this.#files = files;
    if (isRestored) files.advance();
    else files.abandonNext();
    const opened = this.#open();
    if (isOnlyOne) files.settle(); // Only the record is left to write.
    const usable = this.#writer.hasChecksums ? opened : this.#convert(opened);
    const notices = unused.map((path) =>
      `The store uses ${usable.path}. It does not need ${path}, and leaves it alone.`
    );
    return { ...usable, notices: [...usable.notices, ...notices] };
  }

  /** Renames a corrupt database, and opens an empty one in its place. */
  #replaceCorrupt(files: DatabaseFiles, corruption: Error): Opened {
    this.#abandonLoad();
    this.#closeDatabase();
    const renaming = `${this.#path} was renamed to ${files.quarantine()}.`;
    files.advance();
    const opened = this.#open();
    files.forgetRenamed();
    return { ...opened, notices: [`${corruption.message} ${renaming}`] };
  }

  #open(): Opened {
    this.#database = new WritingConnection(this.#path, this.#cacheBytes);
    const records = this.#database.records();
    const status = this.#database.status;
    fsyncDirectory(this.#folder); // SQLite does not sync the directory of a new database.
    const wasDiscarded = status.applied === 0 && this.#ownFiles.isDiscarded;
    const wasCorrupt = wasDiscarded || (status.applied === 0 && existsSync(quarantinedPath(this.#folder)));
    const wasRenamed = `An earlier start or repair has renamed the database to ${quarantinedPath(this.#folder)}.`;
    const whyEmpty = wasDiscarded ? WAS_DISCARDED : wasRenamed;
    const notice = wasCorrupt ? whyEmpty : this.#database.notice;
    return { path: this.#path, records, status, wasCorrupt, notices: notice === null ? [] : [notice] };
  }

  /** Converts a version 1 database by copying it, because SQLite cannot enable incremental vacuum in place. */
  #convert({ records, status }: Opened): Opened {
    const source = new PinnedSnapshot(this.#path);
    try {
      for (let chunk = source.next(); chunk !== null; chunk = source.next()) this.#activeLoader().load(chunk);
    } finally {
      source.close();
    }
    this.#activeLoader().commit({ index: status.applied, records });
    return this.#endLoad();
  }

  /** If the database file has been deleted, no new connection can open it, so the writer's own pages are copied. */
  #pin(): PinnedSnapshot | SpooledSnapshot {
    const path = this.#path;
    return isMissing(path) ? new SpooledSnapshot(path, chunksOf(this.#writer.pages())) : new PinnedSnapshot(path);
  }

  #nextChunk(snapshot: number): Uint8Array<ArrayBuffer> | null {
    try {
      return this.#snapshots.get(snapshot)?.next() ?? null;
    } catch (error) {
      this.#unpin(snapshot);
      throw error;
    }
  }

  #unpin(snapshot: number): void {
    const pinned = this.#snapshots.get(snapshot);
    pinned?.close();
    this.#snapshots.delete(snapshot);
    if (pinned !== undefined && pinned.path !== this.#path) this.#settleFiles();
  }

  /** Deletes the replaced databases. Call when the store is in use, because opening it does not prove the new one right. */
  #settleFiles(): void {
    if (!this.#isNodeStarting && this.#database !== null) this.#files?.settle();
  }

  #activeLoader(): SnapshotLoader {
    return this.#loader ??= new SnapshotLoader(this.#ownFiles);
  }

  /** Returns false after abandoning a load that has filled the volume. */
  #loadUnlessFull(step: (loader: SnapshotLoader) => void): boolean {
    try {
      step(this.#activeLoader());
      return true;
    } catch (error) {
      if (spaceLimitOf(error, { directory: this.#folder }) !== "volume") throw error;
      this.#abandonLoad();
      return false;
    }
  }

  /** Switches to the database that has been loaded. A repair keeps the old one as `corrupt.db`. */
  #endLoad({ isRepair }: Pick<Restored, "isRepair"> = {}): Opened {
    this.#activeLoader().complete();
    this.#loader = null;
    this.#closeDatabase();
    try {
      if (isRepair) this.#ownFiles.quarantine();
    } catch {
      // Windows cannot rename a file that a snapshot is still reading. The repair itself is complete.
    }
    this.#ownFiles.advance();
    return this.#open();
  }

  #abandonLoad(): void {
    this.#loader?.abandon();
    this.#loader = null;
  }

  #closeDatabase(): void {
    this.#database?.close();
    this.#database = null;
  }

  #close({ checkpoint }: { readonly checkpoint: boolean }): void {
    for (const snapshot of this.#snapshots.keys()) this.#unpin(snapshot);
    this.#abandonLoad();
    try {
      if (checkpoint) this.#writer.sync({ complete: false });
    } finally {
      this.#closeDatabase();
      this.#lock?.close();
      this.#lock = null;
    }
  }

  get #writer(): WritingConnection {
    if (this.#database === null) throw new Error("no database is open");
    return this.#database;
  }

  get #ownFiles(): DatabaseFiles {
    if (this.#files === null) throw new Error("no directory is open");
    return this.#files;
  }

  get #path(): string {
    return this.#ownFiles.path;
  }
}
