// An application's worker for `deploy_faults.ts`. It appends its events to a file that all workers share, whose order shows
// whether two runs overlapped, and obeys the commands on its standard input.
import childProcess from "node:child_process";
import fs from "node:fs";
import net from "node:net";
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { type Clock, type JobHandle, startJob, systemClock } from "../../../mod.ts";

export interface Setup {
  readonly name: string;
  readonly root: string;
  /** The number of threads that call `startJob`, instead of the main thread. */
  readonly threads?: number;
  /** Whether `/proc` hides the other processes, as in a container. */
  readonly isIsolated?: boolean;
  /** Whether Node and Bun have neither `flock` nor SQLite, as Node 20 in a distroless image. */
  readonly lacksLocks?: boolean;
  /** Whether Node and Bun cannot create a Unix socket, so that only the note protects the worker. */
  readonly lacksSockets?: boolean;
}

export type Command =
  | { readonly type: "close" | "terminate" | "heal" | "exhaust" | "leap" | "spawn" }
  | { readonly type: "reload"; readonly stepMs: number }
  | { readonly type: "block" | "hesitate"; readonly ms: number }
  | { readonly type: "fail"; readonly call: string; readonly code: string };

export interface Event {
  /**
   * `opened` is an attempt at the lock or at a holder's socket, and has the lock file's inode as its value. `run` has the
   * fence. `starting` is a member opening its log, and `wrote` a write to it. `exposed` is a worker that lacks sockets.
   */
  readonly type:
    | "opened"
    | "starting"
    | "wrote"
    | "exposed"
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

function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** The time between reading the previous holder's note and acting on it. */
let hesitationMs = 0;

let lastOpened = "";
const { statSync, writeSync } = fs;
/** The descriptors of log segments. */
const segments = new Set<unknown>();

function reportAttempt(): void {
  report("opened", statSync(`${setup.root}/local-job/holder`, { throwIfNoEntry: false })?.ino);
}

function failing(name: string): Parameters<typeof intercept>[2] {
  return (call, path) => {
    const error = injected(name, name === "flock" ? lastOpened : path);
    if (error !== undefined) throw error;
    const result = call();
    if (name === "readFile" && path.endsWith("/holder.note")) block(hesitationMs);
    if (name === "open") lastOpened = path;
    if (name === "open" && path.endsWith("/holder")) reportAttempt();
    if (name === "open") segments[path.endsWith(".seg") ? "add" : "delete"](result);
    if (name === "open" && path.endsWith("/lock")) report("starting");
    return result;
  };
}

for (const name of "lstat mkdir open readFile readdir readlink realpath stat unlink writeFile".split(" ")) {
  intercept(fs, `${name}Sync`, failing(name));
}
intercept(childProcess, "spawnSync", (call) => {
  const error = setup.lacksLocks ? errorWith("ENOENT") : injected("flock", lastOpened);
  return error === undefined ? call() : { error, signal: null, status: null };
});
intercept(fs, "writeSync", (call, file) => {
  if (segments.has(Number(file))) writeSync(events, `${JSON.stringify({ type: "wrote", worker: setup.name })}\n`);
  return call();
});
intercept(net, "connect", (call) => {
  reportAttempt();
  return call();
});
if (setup.lacksLocks && "getBuiltinModule" in process) {
  intercept(process, "getBuiltinModule", (call, name) => name === "node:sqlite" ? undefined : call());
}
if (setup.lacksSockets) {
  report("exposed");
  intercept(net.Server.prototype, "listen", () => {
    throw errorWith("EPERM");
  });
}
if ("Deno" in globalThis) {
  intercept(Deno, "openSync", failing("open"));
  intercept(Deno.FsFile.prototype, "tryLockSync", failing("flock"));
}

// ---- The application ----

/** How long a run takes to return after its abort. */
const STEP_MS = 100;

let job: JobHandle;
let lastStepMs = STEP_MS;

/** To a standby whose clock leaps, a short block of the holder outlasts every timeout. */
const LEAP_MS = 3_600_000;

let leaps = 0;
const clock: Clock = { ...systemClock, now: () => systemClock.now() + leaps * LEAP_MS };

function load(): void {
  job = startJob({ clock, local: "job", dataDir: setup.root }, async (signal, fence) => {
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

/** The child inherits every descriptor that is not marked against it, and ends when the test deletes its directory. */
function startSurvivingChild(): void {
  childProcess.spawn("sh", ["-c", 'while [ -e "$0" ]; do sleep 1; done', setup.root], { stdio: "ignore" });
}

async function obey(command: Command): Promise<void> {
  if (command.type === "fail" || command.type === "heal") fault = command.type === "fail" ? command : undefined;
  report(command.type);
  if (command.type === "block") block(command.ms);
  if (command.type === "hesitate") hesitationMs = command.ms;
  if (command.type === "leap") leaps++;
  if (command.type === "spawn") startSurvivingChild();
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
