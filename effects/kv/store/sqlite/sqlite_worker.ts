/**
 * The worker thread of a SQLite store. Everything that takes long or waits for the disk happens here.
 *
 * @module
 */
import type { DatabaseSync } from "node:sqlite";
import { workerData } from "node:worker_threads";
import type { Bytes } from "../../../../core/entry.ts";
import { databasePath, newestDatabase, removeOthers } from "./database_files.ts";
import { lockFolder } from "./folder_lock.ts";
import { PinnedSnapshot } from "./pinned_snapshot.ts";
import { SnapshotLoader } from "./snapshot_loader.ts";
import type { Opened, WorkerFailed, WorkerReply, WorkerRequest } from "./worker_messages.ts";
import { WritingConnection } from "./writing_connection.ts";
import { fsyncDirectory } from "../../../runtime/platform/fsync.ts";

/** Serves requests, one after the other. */
class DatabaseWorker {
  #folder = "";
  #lock: DatabaseSync | null = null;
  #number = 1;
  #database: WritingConnection | null = null;
  #blocks: Bytes[] = [];
  #loader: SnapshotLoader | null = null;
  readonly #snapshots = new Map<number, PinnedSnapshot>();

  /** Does what is asked for. */
  serve(request: WorkerRequest): WorkerReply {
    switch (request.type) {
      case "Open":
        return this.#openFolder(request.folder);
      case "Changes":
        this.#blocks.push(request.block);
        return this.#done();
      case "Commit":
        this.#opened().commit(this.#blocks.splice(0), request);
        return this.#done();
      case "Checkpoint":
        this.#opened().sync(request.complete);
        return this.#done();
      case "FindLengths":
        return { type: "FoundLengths", lengths: this.#opened().lengths(request.family, request.keys) };
      case "Pin":
        this.#snapshots.set(request.snapshot, new PinnedSnapshot(this.#path));
        return this.#done();
      case "ReadOn":
        return { type: "Chunk", chunk: this.#snapshots.get(request.snapshot)?.next() ?? null };
      case "Unpin":
        this.#snapshots.get(request.snapshot)?.close();
        this.#snapshots.delete(request.snapshot);
        return this.#done();
      case "Load":
        this.#loader ??= new SnapshotLoader(this.#folder, this.#number + 1);
        this.#loader.load(request.chunk);
        free(request.chunk); // Otherwise a gigabyte of chunks could arrive before the garbage collector runs.
        return this.#done();
      case "EndLoad":
        this.#loader ??= new SnapshotLoader(this.#folder, this.#number + 1);
        this.#loader.complete(request.at);
        this.#loader = null;
        this.#opened().close();
        return this.#open(this.#number + 1);
      case "AbandonLoad":
        this.#loader?.abandon();
        this.#loader = null;
        return this.#done();
      case "Close":
        this.#close();
        return this.#done();
    }
  }

  #openFolder(folder: string): Opened {
    this.#folder = folder;
    this.#lock = lockFolder(folder);
    try {
      return this.#open(newestDatabase(folder));
    } catch (error) {
      this.#lock.close(); // A worker that ends does it much later.
      throw error;
    }
  }

  #open(number: number): Opened {
    this.#number = number;
    this.#database = new WritingConnection(this.#path);
    fsyncDirectory(this.#folder); // SQLite does not sync the folder that a new database is in.
    removeOthers(this.#folder, number);
    return { type: "Opened", path: this.#path, records: this.#database.records(), status: this.#database.status };
  }

  #close(): void {
    for (const snapshot of this.#snapshots.values()) snapshot.close();
    this.#loader?.abandon();
    this.#database?.close();
    this.#database = null;
    this.#lock?.close();
  }

  #done(): WorkerReply {
    return { type: "Done", status: this.#database?.status ?? null };
  }

  #opened(): WritingConnection {
    if (this.#database === null) throw new Error("no database is open");
    return this.#database;
  }

  get #path(): string {
    return databasePath(this.#folder, this.#number);
  }
}

/** This module's URL, or the URL of the bundle that contains it. */
export const MODULE_URL: string = import.meta.url;

/**
 * Serves the requests that arrive at `port`, and returns a function that closes the database. After a failure it
 * rejects all requests, so that the files stay unchanged.
 */
export function serveAt(port: MessagePort): () => void {
  const server = new DatabaseWorker();
  let failed: WorkerFailed | null = null;
  port.onmessage = ({ data }: MessageEvent<WorkerRequest>) => {
    const reply = failed ?? attempt(server, data);
    if (reply.type === "Failed") failed = reply;
    const isChunk = reply.type === "Chunk" && reply.chunk !== null;
    port.postMessage(reply, isChunk ? [reply.chunk.buffer] : []);
  };
  return () => void attempt(server, { type: "Close" });
}

/** Gives the memory of `chunk` back at once. */
function free({ buffer }: Bytes): void {
  if (buffer instanceof ArrayBuffer) buffer.transfer(0);
}

function attempt(server: DatabaseWorker, request: WorkerRequest): WorkerReply {
  try {
    return server.serve(request);
  } catch (error) {
    return { type: "Failed", message: error instanceof Error ? error.message : String(error) };
  }
}

if (workerData?.raftkvPort !== undefined) serveAt(workerData.raftkvPort);
