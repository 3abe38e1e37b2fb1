// The main thread's handle on the SQLite worker, which starts from a file, a registry or a bundle.
import { existsSync } from "node:fs";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { type Transferable, Worker } from "node:worker_threads";
import { StateCorruption } from "../../../machine/state_machine.ts";
import { mayRead } from "../../../base/platform/permissions.ts";
import { StoreFailure } from "../store.ts";
// The static import puts the worker into the module graph, where caching, vendoring and `deno compile` find it.
import { MODULE_URL, serveAt } from "./sqlite_worker.ts";
import type { ResultOf, WorkerReply, WorkerRequest } from "./worker_messages.ts";

type Environment = Record<string, string | undefined>;

interface Connection {
  readonly port: MessagePort;
  readonly terminate: () => void;
}

/** Sends requests to the worker. Once the worker has failed, every call rejects. */
export class WorkerClient {
  #connection: Connection;
  /** Calls that await a reply, in request order. */
  readonly #pending: { readonly request: WorkerRequest; resolve(result: unknown): void; reject(error: Error): void }[] =
    [];
  /** The environments to try if the worker cannot load. It is empty once the worker has replied. */
  readonly #fallbacks = workerEnvironments();
  #failure: StoreFailure | null = null;

  constructor() {
    this.#connection = this.#connect();
  }

  /** Whether a call awaits its reply. */
  get isBusy(): boolean {
    return this.#pending.length > 0;
  }

  call<R extends WorkerRequest>(request: R, transfer: ArrayBuffer[] = []): Promise<ResultOf<R["type"]>> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    this.#connection.port.postMessage(request, transfer);
    return new Promise((resolve, reject) => this.#pending.push({ request, resolve, reject }));
  }

  /** Stops the worker immediately and rejects pending calls. */
  terminate(): void {
    this.#connection.terminate();
    this.#connection.port.close();
    this.#fail("The store is closed.");
  }

  #connect(): Connection {
    const { port1: port, port2 } = new MessageChannel();
    // With `on("message")`, Deno would search every received byte for ports.
    port.onmessage = ({ data }: MessageEvent<WorkerReply>) => this.#receive(data);
    return { port, terminate: startWorker(port2, this.#fallbacks.shift(), (error) => this.#restartOrFail(error)) };
  }

  /** A worker that could not load has served no request, so another one can get them all. */
  #restartOrFail(error: Error): void {
    if (this.#failure !== null || this.#fallbacks.length === 0) {
      return this.#fail(`The SQLite worker failed: ${error.message}`);
    }
    this.#connection.port.close();
    this.#connection = this.#connect();
    for (const { request } of this.#pending) this.#connection.port.postMessage(request);
  }

  #receive(reply: WorkerReply): void {
    this.#fallbacks.length = 0;
    if (reply.type === "Done") this.#pending.shift()?.resolve(reply.result);
    else if (reply.type === "Corrupt") this.#pending.shift()?.reject(new StateCorruption(reply.message));
    else this.#fail(reply.message);
  }

  #fail(message: string): void {
    this.#failure ??= new StoreFailure(message);
    for (const { reject } of this.#pending.splice(0)) reject(this.#failure);
  }
}

/** The flags in `NODE_OPTIONS` that enable SQLite, or silence the warning that it is experimental. */
const SQLITE_FLAGS =
  /(?<!\S)--(?:experimental[-_]sqlite|no[-_]warnings|(?:disable[-_]warning|redirect[-_]warnings)[= ](?:"[^"]*"|\S+))(?!\S)/g;

/**
 * The environments in which to start the worker, in order. Undefined inherits that of the process.
 *
 * Node runs the modules that `NODE_OPTIONS` preloads again in each worker, which fails if one listens on a port. So the
 * worker gets them only if it cannot load without them, as under Yarn's Plug'n'Play.
 */
function workerEnvironments(): (Environment | undefined)[] {
  if ("Deno" in globalThis) return [{}]; // Deno would prompt for a copy of the environment.
  const options = process.env.NODE_OPTIONS;
  if (!options) return [undefined];
  return [{ ...process.env, NODE_OPTIONS: options.match(SQLITE_FLAGS)?.join(" ") ?? "" }, undefined];
}

const BUNDLED_WORKER = "sqlite_worker.js";

/** Starts serving database requests on `port`. Returns a function that terminates the worker. */
function startWorker(port: MessagePort, env: Environment | undefined, onError: (error: Error) => void): () => void {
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
    env,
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
