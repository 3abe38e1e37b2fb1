// Runs a worker in a child process. No runtime can end a thread that is inside SQLite, but a process can be killed.
//
// The child only relays messages to a worker thread of its own. So it notices at once when its parent is gone.
import childProcess from "node:child_process";
import { devNull } from "node:os";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { isMainThread } from "node:worker_threads";
import { VERSION } from "../version.ts";
import { mayReadEnvironment, mayRun } from "./permissions.ts";
import {
  entryOf,
  type Environment,
  workerEnvironments,
  type WorkerListener,
  type WorkerModule,
  WorkerPort,
} from "./worker_port.ts";

/** @internal */
export interface ProcessModule extends WorkerModule {
  /** The entry point of the package that exports the module. */
  readonly entryPoint: string;
}

/** With `--watch`, Node sends messages of its own on the same channel. */
interface Envelope<Reply> {
  readonly reply?: Reply;
}

function flagOf({ name }: WorkerModule): string {
  return `--raftfold-${name}`;
}

/** Serves the parent of a `WorkerProcess`, if this process was started for `module`. */
export function serveIfChild(module: WorkerModule): void {
  if (!isMainThread || process.argv[2] !== flagOf(module)) return;
  // An orderly exit would wait for the worker.
  const end = (): void => void process.kill(process.pid, "SIGKILL");
  const port = new WorkerPort(module, { receive: (reply) => process.send?.({ reply }), failed: end });
  process.on("message", (request) => port.post(request));
  process.on("disconnect", end);
  // The parent may have ended while this module was loading, and the event is not repeated.
  if (!process.connected) end();
  process.on("uncaughtException", end);
  // A terminal or a service manager signals the whole group, and the parent may still need the result.
  for (const signal of ["SIGINT", "SIGTERM"]) if (process.platform !== "win32") process.on(signal, () => {});
}

/** The environments in which to start a process, in order. Throws if this program cannot start one. */
export function processEnvironments(): readonly Environment[] {
  // The executable of a compiled program would run the application a second time.
  const isCompiled = "Deno" in globalThis ? Deno.build.standalone : isSingleExecutable();
  if (isCompiled) throw new Error("a compiled program cannot start a process");
  if (!mayRun(process.execPath) || !mayReadEnvironment()) throw new Error("Deno lacks --allow-run or --allow-env");
  const environments = "Deno" in globalThis ? [undefined] : workerEnvironments();
  return environments.map((env = process.env) => ({ ...env, BUN_BE_BUN: "1", BUN_OPTIONS: "" }));
}

function isSingleExecutable(): boolean {
  return Object(process.getBuiltinModule("node:sea")).isSea?.() ?? false;
}

/** What the child runs. Deno cannot run a file in its global npm cache by its path, but only by its package. */
function mainModuleOf({ entryPoint, url }: ProcessModule, entry: URL): string {
  if (entry.protocol !== "file:") return url;
  const isInDenoCache = "Deno" in globalThis && entry.pathname.includes(`/@raftfold/raftfold/${VERSION}/dist/`);
  return isInDenoCache ? `npm:@raftfold/raftfold@${VERSION}/${entryPoint}` : fileURLToPath(entry);
}

/** Like a `WorkerPort`. The listener's `failed` is called once the process has ended, for whatever reason. */
export class WorkerProcess<Request extends object, Reply> {
  readonly #child: childProcess.ChildProcess;

  constructor(module: ProcessModule, listener: WorkerListener<Reply>, env: Environment) {
    const entry = entryOf(module);
    if (entry === null) throw new Error(`the bundle has no ${module.name}.js`);
    const child = childProcess.fork(mainModuleOf(module, entry), [flagOf(module)], {
      env,
      // Bun would run the modules that a `bunfig.toml` in the working directory preloads.
      execArgv: "Bun" in globalThis ? [`--config=${devNull}`] : [],
      serialization: "advanced",
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    });
    this.#child = child;
    child.on("message", ({ reply }: Envelope<Reply>) => reply !== undefined && listener.receive(reply));
    child.on("exit", (code, signal) => listener.failed(new Error(`its process has ended with ${signal ?? code}`)));
    child.on("error", (error) => child.pid === undefined ? listener.failed(error) : this.terminate());
  }

  post(request: Request): void {
    this.#child.send(request);
  }

  terminate(): void {
    this.#child.kill("SIGKILL");
  }
}
