// The main thread's handle on the SQLite worker, which starts from a file, a registry or a bundle.
import { existsSync } from "node:fs";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { type Transferable, Worker } from "node:worker_threads";
import { StateCorruption } from "../../../runtime/node/contract/state_machine.ts";
import { mayRead } from "../../../runtime/platform/permissions.ts";
import { StoreFailure } from "../store.ts";
// The static import puts the worker into the module graph, where caching, vendoring and `deno compile` find it.
import { MODULE_URL, serveAt } from "./sqlite_worker.ts";
import type { ResultOf, WorkerReply, WorkerRequest } from "./worker_messages.ts";

/** Sends requests to the worker. Once the worker has failed, every call rejects. */
export class WorkerClient {
  readonly #terminate: () => void;
  readonly #port: MessagePort;
  /** Calls that await a reply, in request order. */
  readonly #pending: { resolve(result: unknown): void; reject(error: Error): void }[] = [];
  #failure: StoreFailure | null = null;

  constructor() {
    const { port1, port2 } = new MessageChannel();
    this.#port = port1;
    // With `on("message")`, Deno would search every received byte for ports.
    this.#port.onmessage = ({ data }: MessageEvent<WorkerReply>) => this.#receive(data);
    this.#terminate = startWorker(port2, (error) => this.#fail(`The SQLite worker failed: ${error.message}`));
  }

  /** Whether a call awaits its reply. */
  get isBusy(): boolean {
    return this.#pending.length > 0;
  }

  call<R extends WorkerRequest>(request: R, transfer: ArrayBuffer[] = []): Promise<ResultOf<R["type"]>> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    this.#port.postMessage(request, transfer);
    return new Promise((resolve, reject) => this.#pending.push({ resolve, reject }));
  }

  /** Stops the worker immediately and rejects pending calls. */
  terminate(): void {
    this.#terminate();
    this.#port.close();
    this.#fail("The store is closed.");
  }

  #receive(reply: WorkerReply): void {
    if (reply.type === "Done") this.#pending.shift()?.resolve(reply.result);
    else if (reply.type === "Corrupt") this.#pending.shift()?.reject(new StateCorruption(reply.message));
    else this.#fail(reply.message);
  }

  #fail(message: string): void {
    this.#failure ??= new StoreFailure(message);
    for (const { reject } of this.#pending.splice(0)) reject(this.#failure);
  }
}

const BUNDLED_WORKER = "sqlite_worker.js";

/** Starts serving database requests on `port`. Returns a function that terminates the worker. */
function startWorker(port: MessagePort, onError: (error: Error) => void): () => void {
  const url = workerUrl(MODULE_URL, (url) => mayRead(fileURLToPath(url)) && existsSync(url));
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
    // By default, a worker gets a copy of the environment, for which Deno would prompt. In Node, it may need
    // `NODE_OPTIONS` to load SQLite, or to resolve packages under Yarn's Plug'n'Play.
    ..."Deno" in globalThis && { env: {} },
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
