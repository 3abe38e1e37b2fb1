// Starts a worker thread for SQLite from a file, a registry or a bundle, and exchanges messages with it.
import { existsSync } from "node:fs";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { type Transferable, Worker, workerData } from "node:worker_threads";
import { mayRead } from "./permissions.ts";

export type Environment = Record<string, string | undefined>;

/**
 * A module that serves requests, and calls `serveIfWorker`.
 *
 * @internal
 */
export interface WorkerModule {
  /** The name of its file without the extension, which is also that of its bundle. */
  readonly name: string;
  /** Its own URL, or that of the bundle that contains it. */
  readonly url: string;
  /** Serves the requests that arrive at `port`. Returns a function that releases what it has opened. */
  readonly serveAt: (port: MessagePort) => () => void;
  /** The warning for a bundle without the worker, which then serves on the main thread. */
  readonly warning: string;
}

export interface WorkerListener<Reply> {
  receive(reply: Reply): void;
  failed(error: Error): void;
}

/** Serves the port of a `WorkerPort`, if this thread was started for `module`. */
export function serveIfWorker({ name, serveAt }: WorkerModule): void {
  if (workerData?.raftfoldWorker === name) serveAt(workerData.port);
}

interface Connection {
  readonly port: MessagePort;
  readonly terminate: () => void;
}

export class WorkerPort<Request, Reply> {
  readonly #module: WorkerModule;
  readonly #listener: WorkerListener<Reply>;
  /** The environments to try if the worker cannot load. It is empty once the worker has replied or was terminated. */
  readonly #fallbacks = workerEnvironments();
  /** The requests that another worker would have to get. */
  readonly #unanswered: Request[] = [];
  #connection: Connection;

  constructor(module: WorkerModule, listener: WorkerListener<Reply>) {
    this.#module = module;
    this.#listener = listener;
    this.#connection = this.#connect();
  }

  post(request: Request, transfer: ArrayBuffer[] = []): void {
    if (this.#fallbacks.length > 0) this.#unanswered.push(request);
    this.#connection.port.postMessage(request, transfer);
  }

  terminate(): void {
    this.#fallbacks.length = 0;
    this.#connection.terminate();
    this.#connection.port.close();
  }

  #connect(): Connection {
    const { port1: port, port2 } = new MessageChannel();
    // With `on("message")`, Deno would search every received byte for ports.
    port.onmessage = ({ data }: MessageEvent<Reply>) => {
      this.#fallbacks.length = 0;
      this.#unanswered.length = 0;
      this.#listener.receive(data);
    };
    const terminate = startWorker(this.#module, port2, this.#fallbacks.shift(), (error) => this.#restartOrFail(error));
    return { port, terminate };
  }

  /** A worker that could not load has served no request, so another one can get them all. */
  #restartOrFail(error: Error): void {
    if (this.#fallbacks.length === 0) return this.#listener.failed(error);
    this.#connection.port.close();
    this.#connection = this.#connect();
    for (const request of this.#unanswered) this.#connection.port.postMessage(request);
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
export function workerEnvironments(): (Environment | undefined)[] {
  if ("Deno" in globalThis) return [{}]; // Deno would prompt for a copy of the environment.
  const options = process.env.NODE_OPTIONS;
  if (!options) return [undefined];
  return [{ ...process.env, NODE_OPTIONS: options.match(SQLITE_FLAGS)?.join(" ") ?? "" }, undefined];
}

const warned = new Set<string>();

/** Starts serving requests on `port`. Returns a function that terminates the worker. */
function startWorker(
  module: WorkerModule,
  port: MessagePort,
  env: Environment | undefined,
  onError: (error: Error) => void,
): () => void {
  const url = entryOf(module);
  if (url === null) {
    if (!warned.has(module.name)) process.emitWarning(module.warning);
    warned.add(module.name);
    const close = module.serveAt(port);
    return () => {
      port.close();
      close();
    };
  }
  const worker = new Worker(url, {
    env,
    workerData: { raftfoldWorker: module.name, port },
    transferList: [port as Transferable & MessagePort], // Node's types do not accept the web's MessagePort.
  });
  worker.on("error", onError);
  return () => void worker.terminate();
}

/** The file that serves `module`, or null if a bundle has none. */
export function entryOf({ name, url }: WorkerModule): URL | null {
  return workerUrl(url, name, (url) => mayRead(fileURLToPath(url)) && existsSync(url));
}

/** Returns the entry point of the worker `name`, or null if a bundle has none. CommonJS bundles have no `moduleUrl`. */
export function workerUrl(moduleUrl: string | undefined, name: string, exists: (url: URL) => boolean): URL | null {
  if (moduleUrl === undefined) return null;
  const url = new URL(moduleUrl);
  const isLocal = url.protocol === "file:";
  if (url.pathname.replace(/\.[jt]s$/, "").endsWith(`/${name}`)) {
    // `node:worker_threads` rejects remote URLs, but accepts a data URL that imports one.
    return isLocal ? url : new URL(`data:text/javascript,${encodeURIComponent(`import ${JSON.stringify(url)};`)}`);
  }
  // The bundle itself must not be the entry point: that would run the application a second time.
  if (!isLocal) return null;
  const sibling = new URL(`${name}.js`, url);
  try {
    return exists(sibling) ? sibling : null;
  } catch {
    return null; // Deno has no read permission for it.
  }
}
