/**
 * The worker thread of a SQLite store. It runs everything that is slow or waits for the disk.
 *
 * An application that is bundled should also bundle this module to `sqlite_worker.js` in the same directory.
 *
 * @module
 */
import { StateCorruption } from "../../../machine/state_machine.ts";
import { serveIfWorker, type WorkerModule } from "../../../base/platform/worker_port.ts";
import { isInstance } from "../../../base/realm.ts";
import { storeError } from "./row_checksum.ts";
import type { WorkerReply, WorkerRequest } from "./worker_messages.ts";
import { DatabaseWorker } from "./database_worker.ts";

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

serveIfWorker(STORE_WORKER);
