// An application's worker for `deploy_faults.ts`. It appends its events to a file that all workers share, whose order shows
// whether two runs overlapped, and obeys the commands on its standard input.
import childProcess from "node:child_process";
import fs from "node:fs";
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { type JobHandle, startJob } from "../../../mod.ts";

export interface Setup {
  readonly name: string;
  readonly root: string;
  /** The number of threads that call `startJob`, instead of the main thread. */
  readonly threads?: number;
  /** Whether `/proc` hides the other processes, as in a container. */
  readonly isIsolated?: boolean;
  readonly lacksFlock?: boolean;
}

export type Command =
  | { readonly type: "close" | "terminate" | "heal" | "exhaust" }
  | { readonly type: "reload"; readonly stepMs: number }
  | { readonly type: "block"; readonly ms: number }
  | { readonly type: "fail"; readonly call: string; readonly code: string };

export interface Event {
  /** `opened` has the lock file's inode as its value, and `run` its fence. `starting` is a member opening its log. */
  readonly type:
    | "opened"
    | "starting"
    | "run"
    | "returned"
    | "rejected"
    | "injected"
    | "killed"
    | "done"
    | Command["type"];
  readonly worker: string;
  readonly value?: number | string;
}

const setup: Setup = isMainThread ? JSON.parse(process.argv[2]) : workerData;
const events = fs.openSync(`${setup.root}/events`, "a");
const report = (type: Event["type"], value?: Event["value"]): void =>
  void fs.writeSync(events, `${JSON.stringify({ type, worker: setup.name, value })}\n`);

// ---- Failing system calls ----

let fault: Extract<Command, { type: "fail" }> | undefined;

const errorWith = (code: string): Error => Object.assign(new Error(`${code}: injected`), { code });

/** The error that `call` must fail with. The storage may stop for good after any error but a lack of descriptors. */
function injected(call: string, path: string): Error | undefined {
  if (setup.isIsolated && /^\/proc\/\d+\//.test(path) && !path.startsWith(`/proc/${process.pid}/`)) {
    return errorWith("EACCES");
  }
  const scope = fault?.code === "EIO" ? /\/holder[.\w]*$/ : /^\/proc|\/(holder[.\w]*|lock|local-job|\.gitignore)$/;
  if (fault?.call !== call || !scope.test(path)) return undefined;
  report("injected", call);
  return errorWith(fault.code);
}

function intercept(owner: object, name: string, handle: (call: () => unknown, path: string) => unknown): void {
  const original = Reflect.get(owner, name);
  Reflect.set(owner, name, function (this: unknown, ...args: unknown[]): unknown {
    return handle(() => original.apply(this, args), `${args[0]}`);
  });
}

let lastOpened = "";
const { statSync } = fs;

function failing(name: string): Parameters<typeof intercept>[2] {
  return (call, path) => {
    const error = injected(name, name === "flock" ? lastOpened : path);
    if (error !== undefined) throw error;
    const result = call();
    if (name === "open") lastOpened = path;
    if (name === "open" && path.endsWith("/holder")) report("opened", statSync(path, { throwIfNoEntry: false })?.ino);
    if (name === "open" && path.endsWith("/lock")) report("starting");
    return result;
  };
}

for (const name of "lstat mkdir open readFile readdir readlink realpath stat unlink writeFile".split(" ")) {
  intercept(fs, `${name}Sync`, failing(name));
}
intercept(childProcess, "spawnSync", (call) => {
  const error = setup.lacksFlock ? errorWith("ENOENT") : injected("flock", lastOpened);
  return error === undefined ? call() : { error, signal: null, status: null };
});
if ("Deno" in globalThis) {
  intercept(Deno, "openSync", failing("open"));
  intercept(Deno.FsFile.prototype, "tryLockSync", failing("flock"));
}

// ---- The application ----

/** How long a run takes to return after its abort. */
const STEP_MS = 100;

let job: JobHandle;
let lastStepMs = STEP_MS;

function load(): void {
  job = startJob({ local: "job", dataDir: setup.root }, async (signal, fence) => {
    lastStepMs = STEP_MS;
    report("run", fence);
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    await delay(lastStepMs);
    report("returned");
  });
  job.stopped.catch((error) => report("rejected", error.message));
}

async function exhaustDescriptors(): Promise<void> {
  const files: number[] = [];
  try {
    for (;;) files.push(fs.openSync("/dev/null", "r"));
  } catch {
    await delay(600);
  }
  for (const file of files) fs.closeSync(file);
}

async function obey(command: Command): Promise<void> {
  if (command.type === "fail" || command.type === "heal") fault = command.type === "fail" ? command : undefined;
  report(command.type);
  if (command.type === "block") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, command.ms);
  if (command.type === "exhaust") await exhaustDescriptors();
  if (command.type === "close") await job.close();
  if (command.type === "reload") {
    lastStepMs = command.stepMs;
    load();
  }
  report("done");
}

const threads = new Map(Array.from({ length: setup.threads ?? 0 }, (_, i) => {
  const name = `${setup.name}.${i}`;
  return [name, new Worker(new URL(import.meta.url), { workerData: { ...setup, name, threads: 0 } })];
}));
if (threads.size === 0) load();
parentPort?.on("message", obey);
if (isMainThread) {
  for await (const line of createInterface({ input: process.stdin })) {
    const [name, command]: [string, Command] = JSON.parse(line);
    if (name === setup.name) void obey(command);
    else if (command.type === "terminate") void threads.get(name)?.terminate();
    else threads.get(name)?.postMessage(command);
  }
  process.exit();
}
