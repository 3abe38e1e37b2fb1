// Starts the SQLite worker from a file, a registry or a bundle.
import { existsSync } from "node:fs";
import process from "node:process";
import { type Transferable, Worker } from "node:worker_threads";
// The static import puts the worker into the module graph, where caching, vendoring and `deno compile` find it.
import { MODULE_URL, serveAt } from "./sqlite_worker.ts";

const BUNDLED_WORKER = "sqlite_worker.js";

/** Starts serving database requests on `port`. Returns a function that terminates the worker. */
export function startWorker(port: MessagePort, onError: (error: Error) => void): () => void {
  const url = workerUrl(MODULE_URL, existsSync);
  if (url === null) {
    process.emitWarning(
      "RaftKV runs SQLite on the main thread, which increases latency, because this bundle has no worker. " +
        `Bundle "@raftfold/raftfold/kv/worker" to ${BUNDLED_WORKER} in the same directory.`,
    );
    const close = serveAt(port);
    return () => {
      port.close();
      close();
    };
  }
  const worker = new Worker(url, {
    workerData: { raftkvPort: port },
    transferList: [port as Transferable & MessagePort], // Node's types do not accept the web's MessagePort.
  });
  worker.on("error", onError);
  return () => void worker.terminate();
}

/** Returns the worker's entry point, or null if a bundle has none. CommonJS bundles have no `moduleUrl`. */
export function workerUrl(moduleUrl: string | undefined, exists: (url: URL) => boolean): URL | null {
  if (moduleUrl === undefined) return null;
  const url = new URL(moduleUrl);
  const isLocal = url.protocol === "file:";
  if (/\/sqlite_worker\.[jt]s$/.test(url.pathname)) {
    // `node:worker_threads` rejects remote URLs, but accepts a data URL that imports one.
    return isLocal ? url : new URL(`data:text/javascript,${encodeURIComponent(`import ${JSON.stringify(url)};`)}`);
  }
  // The bundle itself must not be the entry point: that would run the application a second time.
  if (!isLocal) return null;
  const sibling = new URL(BUNDLED_WORKER, url);
  try {
    return exists(sibling) ? sibling : null;
  } catch {
    return null; // Deno has no read permission for it.
  }
}
