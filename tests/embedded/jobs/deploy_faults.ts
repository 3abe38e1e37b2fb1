// Injects the faults of deploys into real workers of one local job, and checks the order of their events. A seed fixes the
// faults and their order, but not the operating system's scheduling.
import { assert, assertEquals, assertGreater } from "@std/assert";
import fs from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import type { Random } from "../../../mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { spawnProcess } from "../../support/process.ts";
import { waitFor } from "../../support/wait.ts";
import type { Command, Event, Setup } from "./faulty_worker.ts";
import { bundled, type Runtime, RUNTIMES } from "../replicate/runtimes.ts";

export type Traits = Omit<Setup, "name" | "root"> & { readonly runtime?: Runtime };

interface Process {
  readonly traits: Traits;
  /** The names of the threads that call `startJob`, or the process's own. */
  readonly workers: readonly string[];
  readonly child: Deno.ChildProcess;
  readonly input: WritableStreamDefaultWriter<Uint8Array>;
}

const ROUTINE_EVENTS: readonly Event["type"][] = ["opened", "injected", "done", "leap", "wrote"];

export class Deploy {
  readonly root: string;
  readonly directory: string;
  /** The faults so far, for the report of a failure. */
  readonly history: string[] = [];
  readonly #runtime: Runtime;
  readonly #processes = new Set<Process>();
  #count = 0;

  /** `subdirectory` lengthens the job's path. */
  constructor(runtime: Runtime, subdirectory: string = "app") {
    this.#runtime = runtime;
    this.root = `${Deno.realPathSync(tempDirectory())}/${subdirectory}`;
    this.directory = `${this.root}/local-job`;
    fs.mkdirSync(this.root);
    fs.writeFileSync(`${this.root}/events`, "");
  }

  get events(): readonly Event[] {
    return fs.readFileSync(`${this.root}/events`, "utf8").split("\n").slice(0, -1).map((line) => JSON.parse(line));
  }

  /** The workers' standard error. */
  get log(): string {
    return fs.readFileSync(`${this.root}/log`, "utf8");
  }

  get workers(): readonly string[] {
    return [...this.#processes].flatMap(({ workers }) => workers);
  }

  /** The worker of the latest run. */
  get holder(): string {
    return this.events.findLast(({ type }) => type === "run")!.worker;
  }

  get standbys(): readonly string[] {
    const { holder } = this;
    return this.workers.filter((worker) => worker !== holder);
  }

  isIsolated(worker: string): boolean {
    return this.#processOf(worker).traits.isIsolated === true;
  }

  async start(traits: Traits): Promise<void> {
    const name = `w${++this.#count}`;
    const setup = JSON.stringify({ ...traits, name, root: this.root });
    const program = [
      ...RUNTIMES[traits.runtime ?? this.#runtime](),
      await bundled("faulty_worker", import.meta.url),
      setup,
    ];
    const script = 'ulimit -n 512; exec "$@" 2>>log';
    const child = spawnProcess("sh", ["-c", script, "sh", ...program], { cwd: this.root, stdin: "piped" });
    const workers = traits.threads ? Array.from({ length: traits.threads }, (_, i) => `${name}.${i}`) : [name];
    this.#processes.add({ child, input: child.stdin.getWriter(), traits, workers });
  }

  /** Resolves when the worker has begun the command, or with `done` when it has finished it. */
  async order(worker: string, command: Command, awaited: Event["type"] = command.type): Promise<void> {
    const from = this.events.length;
    await this.#send(worker, command);
    await this.until(`${awaited} of ${worker}`, (events) => events.slice(from).some(is(awaited, worker)));
  }

  /** Ends the worker's thread, or its process if it has no threads. */
  async terminate(worker: string): Promise<void> {
    if (!worker.includes(".")) return await this.kill(worker);
    this.#recordKill(worker);
    await this.#send(worker, { type: "terminate" });
  }

  /** Stops the worker's process while `meanwhile` runs, as `docker pause` does. */
  async pause(worker: string, meanwhile: () => Promise<void>): Promise<void> {
    const { child } = this.#processOf(worker);
    child.kill("SIGSTOP");
    await meanwhile().finally(() => child.kill("SIGCONT"));
  }

  /** Makes hours pass for the standbys in other processes, until `isOver`. */
  async leapUntil(isOver: () => boolean): Promise<void> {
    const holder = this.#processOf(this.holder);
    const standbys = this.workers.filter((worker) => !holder.workers.includes(worker));
    while (!isOver()) {
      await Promise.all(standbys.map((one) => this.order(one, { type: "leap" })));
      await delay(250);
    }
  }

  /** Kills the worker's process. */
  async kill(worker: string): Promise<void> {
    const process = this.#processOf(worker);
    this.#processes.delete(process);
    // A stopped process cannot start a run between the record of its death and the death itself.
    process.child.kill("SIGSTOP");
    process.workers.forEach((one) => this.#recordKill(one));
    process.child.kill("SIGKILL");
    await Promise.all([process.child.status, process.input.close().catch(() => {})]);
  }

  /** Runs `end`, which takes the holder away, waits for the next run, and replaces the holder's process. */
  async replaceHolder(end: (holder: string) => Promise<void>): Promise<void> {
    const { holder } = this;
    const process = this.#processOf(holder);
    await this.untilNextRun(() => end(holder));
    if (this.#processes.has(process)) await this.kill(holder);
    await this.start(process.traits);
  }

  async untilNextRun(fault: () => unknown): Promise<void> {
    const from = this.events.length;
    await fault();
    await this.until("the next run", (events) => events.slice(from).some(is("run")));
  }

  /** Waits until the job runs once, and every worker has reached the current lock file. A newer worker may overlap. */
  settle(): Promise<void> {
    return this.until("one run, and every standby", (events) => {
      const inode = fs.statSync(`${this.directory}/holder`, { throwIfNoEntry: false })?.ino;
      const hasReached = (worker: string): boolean =>
        events.findLast((event) => is("opened", worker)(event) || is("reload", worker)(event))?.value === inode;
      return checkRuns(events).running === 1 && inode !== undefined && this.workers.every(hasReached);
    });
  }

  /** Checks the events while it waits, so that a violation ends the wait. */
  async until(what: string, condition: (events: readonly Event[]) => boolean): Promise<void> {
    await waitFor(what, () => {
      const { events } = this;
      checkRuns(events);
      return condition(events);
    }, { timeoutMs: 50_000 });
  }

  describe(): string {
    const events = this.events.filter(({ type }) => !ROUTINE_EVENTS.includes(type)).slice(-12);
    const log = this.log.slice(-1_500);
    return [`${this.#runtime}: ${this.history.join(", ")}`, ...events.map((one) => JSON.stringify(one)), log].join(
      "\n",
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#processes].map(({ workers }) => this.kill(workers[0])));
  }

  #processOf(worker: string): Process {
    return [...this.#processes].find(({ workers }) => workers.includes(worker))!;
  }

  #send(worker: string, command: Command): Promise<void> {
    return this.#processOf(worker).input.write(new TextEncoder().encode(`${JSON.stringify([worker, command])}\n`));
  }

  #recordKill(worker: string): void {
    fs.appendFileSync(`${this.root}/events`, `${JSON.stringify({ type: "killed", worker })}\n`);
  }
}

function is(type: Event["type"], worker?: string): (event: Event) => boolean {
  return (event) => event.type === type && event.worker === (worker ?? event.worker);
}

/**
 * Throws if runs overlap, a fence does not rise, a worker gives up, or a worker writes to a log that another has opened
 * since. Another worker may overlap only with a run that a reload has made outlast `jobGraceMs`, or with that of a
 * worker without a socket. Those overlaps are counted.
 */
export function checkRuns(events: readonly Event[]): { readonly running: number; readonly excused: number } {
  const [running, overdue, killed] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const exposed = new Set(events.filter(is("exposed")).map(({ worker }) => worker));
  let [fence, excused] = [0, 0];
  let writer: string | undefined;
  for (const { type, value, worker } of events) {
    assert(type !== "rejected", `${worker} gave up: ${value}`);
    if (type === "reload" && running.has(worker)) overdue.add(worker);
    if (type === "starting") writer = worker;
    assert(type !== "wrote" || worker === writer, `${worker} writes to the log of ${writer}`);
    if (type === "killed") killed.add(worker);
    if (type === "returned" || type === "killed") { for (const set of [running, overdue]) set.delete(worker); }
    if (type !== "run" && type !== "starting") continue;
    // On a busy machine, a member that starts wrongly may need longer for its run than the fault lasts.
    const rivals = [...running].filter((other) =>
      other === worker ? type === "run" : !overdue.has(other) && !exposed.has(other)
    );
    assertEquals(rivals, [], `${worker} overlaps with a run`);
    if (type === "starting") continue;
    assertGreater(Number(value), fence, `the fence of ${worker} does not rise`);
    excused += running.size;
    fence = Number(value);
    if (!killed.has(worker)) running.add(worker);
  }
  return { excused, running: running.size };
}

// ---- Faults ----

export type Fault = (deploy: Deploy, random: Random) => Promise<void>;

/** Longer than the pause after which a standby would assume that a deleted directory's holder has stopped. */
const BLOCK_MS = 4_000;

/** Long enough for a standby to find the holder's note unchanged twice, at its slowest rate of attempts. */
const SILENCE_MS = 5_000;

/** Longer than the default `jobGraceMs`. */
const OVERDUE_STEP_MS = 7_000;

/** Long enough for the standbys' polls to meet a failing call. */
const FAILING_MS = 700;

function remove(directory: string): void {
  fs.rmSync(directory, { force: true, recursive: true });
}

function replaceDirectory({ directory, root }: Deploy, copyOf?: string): void {
  const [next, former] = [`${root}/next`, `${root}/former`];
  if (copyOf === undefined) fs.mkdirSync(next);
  else fs.cpSync(copyOf, next, { recursive: true });
  fs.renameSync(directory, former);
  fs.renameSync(next, directory);
  remove(former);
}

function whileBlocked(change: (deploy: Deploy) => void): Fault {
  return (deploy) =>
    deploy.untilNextRun(async () => {
      await deploy.order(deploy.holder, { type: "block", ms: BLOCK_MS });
      change(deploy);
    });
}

function outlastTimeouts(deploy: Deploy): Promise<void> {
  const end = performance.now() + SILENCE_MS;
  return deploy.leapUntil(() => performance.now() >= end);
}

/** Fails `call` in the standbys, first beside the holder, and then while they try to take over. */
export function failing(call: string): Fault {
  return async (deploy, random) => {
    // Only the lock can exclude a standby that does not see the holder, so there must be such a standby.
    if (deploy.isIsolated(deploy.holder)) await FAULTS.kill(deploy, random).then(() => deploy.settle());
    await deploy.replaceHolder(async (holder) => {
      const code = call === "flock" ? "EAGAIN" : random.next() < 0.5 ? "EMFILE" : "EIO";
      const { standbys } = deploy;
      await Promise.all(standbys.map((one) => deploy.order(one, { type: "fail", call, code })));
      // A reloaded standby attempts the lock at once.
      await Promise.all(standbys.map((one) => deploy.order(one, { type: "reload", stepMs: 0 })));
      await delay(FAILING_MS);
      await deploy.terminate(holder);
      await delay(FAILING_MS);
      await Promise.all(standbys.map((one) => deploy.order(one, { type: "heal" })));
    });
  };
}

export const SYSTEM_CALLS: readonly string[] =
  "flock open stat lstat mkdir readFile readdir readlink realpath unlink writeFile".split(" ");

export const FAULTS: Readonly<Record<string, Fault>> = {
  "kill": (deploy) => deploy.replaceHolder((holder) => deploy.kill(holder)),
  "kill before slow standbys": async (deploy, random) => {
    await Promise.all(deploy.standbys.map((one) => deploy.order(one, { type: "hesitate", ms: 300 })));
    await FAULTS.kill(deploy, random);
  },
  "close": (deploy) => deploy.replaceHolder((holder) => deploy.order(holder, { type: "close" }, "done")),
  "block": async (deploy) => {
    await Promise.all([
      deploy.order(deploy.holder, { type: "block", ms: SILENCE_MS }, "done"),
      outlastTimeouts(deploy),
    ]);
  },
  "delete the socket": async (deploy) => {
    const sockets = (): string[] => fs.readdirSync(deploy.directory).filter((name) => name.endsWith(".sock"));
    const before = sockets();
    for (const name of before) fs.unlinkSync(`${deploy.directory}/${name}`);
    await deploy.until("a new socket", () => before.length === 0 || sockets().length > 0);
  },
  "pause": (deploy) => deploy.pause(deploy.holder, () => outlastTimeouts(deploy)),
  "reload during a slow step": (deploy) =>
    deploy.untilNextRun(() => deploy.order(deploy.holder, { type: "reload", stepMs: OVERDUE_STEP_MS })),
  "delete": (deploy) => deploy.untilNextRun(() => remove(deploy.directory)),
  "delete during a block": whileBlocked(({ directory }) => remove(directory)),
  "replace during a block": whileBlocked(replaceDirectory),
  "roll back": async (deploy, random) => {
    const copy = `${deploy.root}/copy`;
    fs.cpSync(deploy.directory, copy, { recursive: true });
    await FAULTS.kill(deploy, random);
    await deploy.settle();
    await deploy.untilNextRun(() => replaceDirectory(deploy, copy));
    remove(copy);
  },
  "use up the descriptors": async (deploy) => {
    // The threads of a process share its descriptors, so they take turns.
    for (const standby of deploy.standbys) await deploy.order(standby, { type: "exhaust" }, "done");
  },
};
