/**
 * The worker thread of a SQLite store. It runs everything that is slow or waits for the disk.
 *
 * An application that is bundled should also bundle this module to `sqlite_worker.js` in the same directory.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import type { Bytes } from "../../../../core/entry.ts";
import { concatBytes } from "../../../base/bytes.ts";
import { withoutLinks } from "../../../base/disk/pinned_directory.ts";
import { isMissing } from "../../../base/disk/unlinked.ts";
import { accessAdvice, describeFileError, withAccessAdvice } from "../../../base/input/file_error.ts";
import { NO_SPACE, spaceLimitOf } from "../../../base/input/no_space.ts";
import { type Restored, StateCorruption } from "../../../machine/state_machine.ts";
import { fsyncDirectory } from "../../../base/platform/fsync.ts";
import { serveIfWorker, type WorkerModule } from "../../../base/platform/worker_port.ts";
import { reasonOf } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import { StoreFailure } from "../store.ts";
import { free } from "./blob.ts";
import { checkWritable, createFile, DatabaseFiles, LOCK, makeFolder, quarantinedPath } from "./database_files.ts";
import { findDatabase } from "./find_database.ts";
import { storeError } from "./row_checksum.ts";
import { chunksOf, PinnedSnapshot, SnapshotLoader } from "./snapshots.ts";
import { SpooledSnapshot } from "./spooled_snapshot.ts";
import type { Open, Opened, ResultOf, WorkerReply, WorkerRequest } from "./worker_messages.ts";
import { WritingConnection } from "./writing_connection.ts";

/** How long to wait for a terminated worker to release the lock. */
const LOCK_TIMEOUT_MS = 1000;

const WAS_DISCARDED = "The database was deleted to make room for a snapshot, and the node stopped before loading it.";

class DatabaseWorker {
  #folder = "";
  #cacheBytes = 0;
  #lock: DatabaseSync | null = null;
  #files: DatabaseFiles | null = null;
  /** Whether a node is starting on this store, and may yet find that the database does not match its log. */
  #isNodeStarting = false;
  #database: WritingConnection | null = null;
  #staged: Bytes[] = [];
  #loader: SnapshotLoader | null = null;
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
    const notice = wasDiscarded ? WAS_DISCARDED : wasCorrupt ? wasRenamed : this.#database.notice;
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

  /** Call when the store is in use. Opening it alone does not show that the replaced databases can go. */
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

/** @internal */
export const STORE_WORKER: WorkerModule = {
  name: "sqlite_worker",
  url: import.meta.url,
  serveAt,
  warning: "RaftKV runs SQLite on the main thread, which increases latency, because this bundle has no worker. " +
    'Bundle "@raftfold/raftfold/kv/worker" to sqlite_worker.js in the same directory.',
};

/**
 * Serves the requests that arrive at `port`, and returns a function that closes the database. After a failure it
 * rejects all requests, so that the files stay unchanged.
 */
function serveAt(port: MessagePort): () => void {
  const server = new DatabaseWorker();
  let failed: WorkerReply | null = null;
  port.onmessage = ({ data }: MessageEvent<WorkerRequest>) => {
    const reply = failed ?? attempt(server, data);
    if (reply.type === "Failed" && failed === null) {
      failed = reply;
      attempt(server, { type: "AbandonLoad" }); // A partial database that fills the disk would prevent a restart.
    }
    port.postMessage(reply, reply.type === "Done" && isInstance(reply.result, Uint8Array) ? [reply.result.buffer] : []);
  };
  return () => void attempt(server, { type: "Close", checkpoint: false });
}

function attempt(server: DatabaseWorker, request: WorkerRequest): WorkerReply {
  try {
    return { type: "Done", result: server.serve(request) };
  } catch (thrown) {
    const error = storeError(thrown, server.folder);
    return { type: error instanceof StateCorruption ? "Corrupt" : "Failed", message: error.message };
  }
}

/**
 * Creates and locks `folder` until the returned connection is closed or the process exits. The lock is an exclusive
 * transaction on an empty database, which works on every platform. Without it, a second process would delete the files
 * of a restore in progress as leftovers.
 */
function lockFolder(folder: string): DatabaseSync {
  const refused = (why: string): StoreFailure => new StoreFailure(`Cannot open the store in ${folder}: ${why}.`);
  try {
    makeFolder(folder);
    checkWritable(folder);
    createFile(`${folder}/${LOCK}`);
  } catch (error) {
    throw refused(withAccessAdvice(describeFileError(error), error, folder));
  }
  let lock: DatabaseSync;
  try {
    lock = new DatabaseSync(`${folder}/${LOCK}`);
  } catch (error) {
    // SQLite omits the cause, and opening the file to find it out could release this process's own lock.
    throw refused(`${reasonOf(error)}. The usual cause is a missing permission: ${accessAdvice(`${folder}/${LOCK}`)}`);
  }
  try {
    lock.exec(`PRAGMA busy_timeout = ${LOCK_TIMEOUT_MS}; PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE`);
    return lock;
  } catch (error) {
    lock.close();
    throw refused(causeOf(error, folder));
  }
}

/** Explains a SQLite error. It matches the message because not every runtime exposes the error code. */
function causeOf(error: unknown, directory: string): string {
  const limit = spaceLimitOf(error, { directory });
  if (limit !== null) return NO_SPACE[limit];
  const message = reasonOf(error);
  if (message.includes("is locked")) return "it is open already. Stop the node or the command that uses it";
  return message;
}

serveIfWorker(STORE_WORKER);
