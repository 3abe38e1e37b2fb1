// `start`: a cluster of RaftKV nodes on this machine, one process each.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { stripVTControlCharacters } from "node:util";
import type { ViewerServer } from "../../debugger/viewer/mod.ts";
import { type Clock, systemClock, wait } from "../../base/clock/clock.ts";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { createDataDir } from "../../base/input/data_dir.ts";
import { type Problem, reasonOf } from "../../base/problem.ts";
import { fileStorage } from "../../runtime/storage/file_storage.ts";
import { selfCommand } from "../../testing/processes/self_command.ts";
import { type ExitCode, Failure } from "../exit_code.ts";
import { envVariableOf } from "../parameter.ts";
import type { Output } from "../terminal/output.ts";
import { listenForSignals } from "../terminal/signals.ts";
import { SUPERVISOR_PID_VARIABLE } from "../terminal/watch_supervisor.ts";
import { PORT_OFFSETS, serveOptions, type StartOptions } from "./options.ts";
import { suggestedCommand } from "../../base/platform/suggested_command.ts";

/** Starts the nodes, prints their addresses, and stops them on a signal. */
export function startCluster(options: StartOptions, output: Output): TaskEither<Problem, ExitCode> {
  const all = addressesOf(options);
  return TE.bracket(
    TE.fromEither(lockDataDir(options)),
    () =>
      pipe(
        TE.fromEither(createDataDirs(options, all)),
        TE.flatMap(() => () => run(all, options, output)),
      ),
    (unlock) => TE.fromIO(unlock),
  );
}

/** Locks the data directory against another `start`, and returns the unlock function. */
function lockDataDir({ data, port }: StartOptions): Either<Problem, () => void> {
  return pipe(
    createDataDir(data, "--data"),
    E.flatMap(() =>
      E.tryCatch(
        () => systemDisk(data).lock(LOCK_FILE),
        (error) => new BadInput(`Cannot use --data ${data}: ${reasonOf(error)}.`),
      )
    ),
    E.flatMap(E.fromOption(() =>
      new Failure(
        `Cannot start: a cluster is already running in ${data}. Stop it, or start a second one:\n` +
          `  ${suggestedCommand("deno task start")} --data OTHER_FOLDER --port ${port + SECOND_CLUSTER_OFFSET}`,
      )
    )),
  );
}

const LOCK_FILE = "start.lock";
const IS_WINDOWS = Deno.build.os === "windows";
const WINDOWS_SHUTDOWN_MS = 30_000;

/** The port offset suggested for a second cluster. */
const SECOND_CLUSTER_OFFSET = 10;

function createDataDirs({ data }: StartOptions, all: readonly NodeAddresses[]): Either<Problem, unknown> {
  return pipe(all, E.traverseArray(({ id }) => createDataDir(`${data}/${id}`, "--data")));
}

async function run(
  all: readonly NodeAddresses[],
  options: StartOptions,
  output: Output,
): Promise<Either<Problem, ExitCode>> {
  const signals = listenForSignals(); // Ctrl-C also reaches the nodes, which shut down on their own
  const nodes = new Supervisor(all.map((addresses) => () => startChild(addresses, all, options)), {
    clock: systemClock,
    print: output.err,
    describe: describeExit,
  });
  const first = await Promise.race([signals.first, nodes.started]);
  const hasStarted = typeof first !== "string" && O.isNone(first);
  const page = hasStarted ? showCluster(all, options, { output, isOver: signals.first, pids: nodes.pids }) : undefined;
  const received = hasStarted ? await signals.first : first;
  // The nodes may have received the signal too, and repeating it would make them exit immediately.
  // On Windows every signal kills, so the nodes first get time to act on the console's Ctrl-C.
  const graceMs = IS_WINDOWS && received === "SIGINT" ? WINDOWS_SHUTDOWN_MS : 0;
  const ends = await nodes.stop(received === "SIGTERM" ? "SIGINT" : "SIGTERM", graceMs);
  await page;
  signals.close();
  const failed = ends.filter(({ code, signal }) => code !== 0 && signal === null);
  if (typeof first === "string" || O.isNone(first)) {
    return failed.length === 0 ? E.right(0) : E.left(new Failure(failed.map(describeExit).join("\n")));
  }
  const unexpected = [first.value, ...failed.filter((end) => end !== first.value)];
  const lines = [...unexpected.map(describeExit), "The other nodes were stopped too."];
  return E.left(new Failure([...lines, ...adviceFor(all, options)].join("\n")));
}

/** A node's errors refer to `serve` options, so this adds advice in terms of the options of `start`. */
function adviceFor(all: readonly NodeAddresses[], { data, nodes, port }: StartOptions): readonly string[] {
  const { members } = O.toUndefined(fileStorage(`${data}/1/raft`).peekIdentity?.() ?? O.none) ?? {};
  const first = Number(members?.get(1)?.split("127.0.0.1:")[1]) - PORT_OFFSETS.peer;
  if (members !== undefined && first > 0 && (members.size !== nodes || first !== port)) {
    const original = `--nodes ${members.size} --port ${first}`;
    return [`Use its original options, ${original}, or start a new cluster with a different --data.`];
  }
  if (all.flatMap(({ http, peer, resp }) => [http, peer, resp]).every(canListenOn)) return [];
  const [resp, http, peer] = [PORT_OFFSETS.resp, PORT_OFFSETS.http, PORT_OFFSETS.peer].map((above) =>
    `${port + above}`
  );
  return [
    `The ports of ${nodes} nodes begin at ${resp}, ${http} and ${peer}. Free them, or choose others: ` +
    `--port ${port + SECOND_CLUSTER_OFFSET}`,
  ];
}

function canListenOn(address: string): boolean {
  const [hostname, port] = address.split(":");
  return E.isRight(E.tryCatch(() => Deno.listen({ hostname, port: Number(port) }).close(), reasonOf));
}

/** Prints the nodes' addresses and serves the live viewer until `isOver` resolves. */
async function showCluster(
  all: readonly NodeAddresses[],
  options: StartOptions,
  { isOver, output, pids }: {
    readonly isOver: Promise<unknown>;
    readonly output: Output;
    readonly pids: readonly number[];
  },
): Promise<void> {
  const over = new AbortController();
  void isOver.then(() => over.abort());
  const leader = options.json ? O.none : await findLeader(all, over.signal);
  if (over.signal.aborted) return;
  const viewer = options.view ? await serveLiveViewer(all, options) : O.none;
  const url = O.isSome(viewer) ? viewer.value.url : null;
  if (options.json) output.out(JSON.stringify({ ready: true, nodes: all, viewer: url }));
  else output.out(startupBanner(all, pids, options.data, leader, url));
  if (!options.json) await announceLeaders(all, leader, output, over.signal);
  await isOver;
  if (O.isSome(viewer)) void viewer.value.close(); // does not wait for open browser connections
}

/** Serves the live viewer on its default port, or on any free port if that is taken. */
async function serveLiveViewer(
  all: readonly NodeAddresses[],
  { data, port }: StartOptions,
): Promise<Option<ViewerServer>> {
  const { newestSegments, serveViewer } = await import("../../debugger/viewer/mod.ts");
  const folders = all.map(({ id }) => recordingDirOf(data, id));
  const serve = (port: number): ViewerServer =>
    serveViewer({ live: true, port, sources: () => newestSegments(folders) });
  try {
    return O.some(serve(port + PORT_OFFSETS.page));
  } catch (error) {
    if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    return O.some(serve(0));
  }
}

function startupBanner(
  all: readonly NodeAddresses[],
  pids: readonly number[],
  data: string,
  leader: Option<number>,
  viewer: string | null,
): string {
  const lines = all.map(({ id, resp, http }, i) => {
    const leads = O.isSome(leader) && leader.value === id ? "  (leads)" : "";
    return `  node ${id}   Redis ${resp}   HTTP http://${http}/   pid ${pids[i]}${leads}`;
  });
  const first = all[0];
  const last = all[all.length - 1];
  const [, port] = first.resp.split(":");
  const curl = IS_WINDOWS ? "curl.exe" : "curl"; // in Windows PowerShell, `curl` is an alias of another command
  return [
    `${all.length} nodes running, with their data and logs in ${data}:`,
    ...lines,
    `Try:  ${curl} -X PUT http://${first.http}/raw/default/greeting -d hello`,
    `      ${curl} http://${last.http}/raw/default/greeting`,
    `  or  redis-cli -p ${port} SET greeting hello`,
    `Status page:  http://${first.http}/`,
    ...viewer === null ? [] : [`Live view:  ${viewer}`],
    "A node that exits is restarted. Ctrl-C stops them all and keeps their data.",
  ].join("\n");
}

/** Polls the nodes for a leader, for about ten seconds or until `signal` aborts. */
async function findLeader(all: readonly NodeAddresses[], signal: AbortSignal): Promise<Option<number>> {
  for (let tries = 0; tries < 100 && !signal.aborted; tries++) {
    const leader = await askForLeader(all, signal);
    if (O.isSome(leader)) return leader;
    await wait(100, systemClock, signal);
  }
  return O.none;
}

const LEADER_POLL_MS = 500;

/** Prints each new leader until `signal` aborts. */
async function announceLeaders(
  all: readonly NodeAddresses[],
  first: Option<number>,
  output: Output,
  signal: AbortSignal,
): Promise<void> {
  for (let known = O.toNullable(first); !signal.aborted;) {
    const leader = await askForLeader(all, signal);
    if (O.isSome(leader) && leader.value !== known && !signal.aborted) output.err(`Node ${leader.value} leads now.`);
    known = O.toNullable(leader) ?? known;
    await wait(LEADER_POLL_MS, systemClock, signal);
  }
}

/** None unless exactly one node says that it leads. A deposed leader may not know it yet, and a frozen one never answers. */
async function askForLeader(all: readonly NodeAddresses[], signal: AbortSignal): Promise<Option<number>> {
  if (signal.aborted) return O.none;
  const leaders = await Promise.all(all.map(async ({ http, id }) => {
    const response = await fetch(`http://${http}/leader`, { signal: AbortSignal.timeout(LEADER_POLL_MS) }).catch(() =>
      null
    );
    await response?.body?.cancel().catch(() => {});
    return response?.status === 200 ? [id] : [];
  }));
  return leaders.flat().length === 1 ? O.some(leaders.flat()[0]) : O.none;
}

/** Dependencies of {@linkcode Supervisor}. */
export interface SupervisorParts {
  readonly clock: Pick<Clock, "after">;
  /** Prints a status line. */
  readonly print: (line: string) => void;
  readonly describe: (end: NodeExit) => string;
}

/** The initial restart delay. It doubles each time the node exits before becoming ready. */
const INITIAL_RESTART_MS = 3_000;
const MAX_RESTART_MS = 60_000;

/** Ctrl-C can stop a node before this process sees the signal. Waiting this long avoids announcing a restart. */
const SIGNAL_GRACE_MS = 250;

/** Keeps child nodes running until `stop` is called. */
export class Supervisor {
  /** Resolves with none when all nodes are first ready, or with the status of a node that exits before then. */
  readonly started: Promise<Option<NodeExit>>;
  readonly #parts: SupervisorParts;
  readonly #nodes: ChildNode[];
  readonly #stopping = new AbortController();
  readonly #ends: Promise<Option<NodeExit>>[];

  /** Spawns one node per function in `starts`. */
  constructor(starts: readonly (() => ChildNode)[], parts: SupervisorParts) {
    this.#parts = parts;
    this.#nodes = starts.map((start) => start());
    const allReady = Promise.all(this.#nodes.map(({ ready }) => ready)).then(() => O.none);
    this.started = Promise.race([allReady, ...this.#nodes.map(({ ended }) => ended.then(O.some))]);
    this.#ends = starts.map((start, i) => this.#supervise(i, start));
  }

  /** The process id of each node's latest start. */
  get pids(): readonly number[] {
    return this.#nodes.map(({ pid }) => pid);
  }

  /** Signals the nodes that still run after `graceMs`, and returns the exit statuses of those that were running. */
  async stop(signal: Deno.Signal = "SIGTERM", graceMs = 0): Promise<readonly NodeExit[]> {
    this.#stopping.abort();
    const ends = Promise.all(this.#ends);
    if (graceMs > 0) {
      const timer = new AbortController();
      await Promise.race([ends, wait(graceMs, this.#parts.clock, timer.signal)]);
      timer.abort();
    }
    for (const node of this.#nodes) node.stop(signal);
    return (await ends).flatMap(O.match(() => [], (end) => [end]));
  }

  /** Restarts one node until shutdown. Resolves with its last exit status, or none if it was awaiting a restart. */
  async #supervise(i: number, start: () => ChildNode): Promise<Option<NodeExit>> {
    const { describe, print } = this.#parts;
    const first = await this.#nodes[i].ended;
    if (O.isSome(await this.started)) return O.some(first); // startup failed, so nothing is restarted
    for (let end = first, pause = INITIAL_RESTART_MS;;) {
      await this.#wait(SIGNAL_GRACE_MS);
      if (this.#stopping.signal.aborted) return O.some(end);
      print(`${describe(end)}\nThe other nodes keep running. Restarting node ${end.id} in ${pause / 1_000} s.`);
      await this.#wait(pause);
      if (this.#stopping.signal.aborted) return O.none;
      const node = start();
      this.#nodes[i] = node;
      pause = Math.min(2 * pause, MAX_RESTART_MS);
      void node.ready.then(() => {
        pause = INITIAL_RESTART_MS;
        print(`Node ${end.id} is running again, with pid ${node.pid}.`);
      });
      end = await node.ended;
    }
  }

  #wait(ms: number): Promise<void> {
    return wait(ms, this.#parts.clock, this.#stopping.signal);
  }
}

export interface NodeAddresses {
  readonly id: number;
  readonly peer: string;
  readonly resp: string;
  readonly http: string;
}

export interface ChildNode {
  readonly pid: number;
  /** Resolves when the node prints its ready line. Stays pending if it exits first. */
  readonly ready: Promise<void>;
  /** Resolves when the process has exited and its log is written. */
  readonly ended: Promise<NodeExit>;
  /** Sends a signal if the process is still running. */
  readonly stop: (signal: Deno.Signal) => void;
}

/** The exit status of a node's process. */
export interface NodeExit {
  readonly id: number;
  /** The path of the log file. */
  readonly log: string;
  /** The output that best explains the exit. */
  readonly error: string;
  readonly code: number;
  readonly signal: string | null;
}

/** The size limit of each node's recording, in MiB. */
const RECORD_MIB = 64;

/** Assigns consecutive ports to the nodes, starting at `port`. */
function addressesOf({ nodes, port }: Pick<StartOptions, "nodes" | "port">): readonly NodeAddresses[] {
  const at = (kind: keyof typeof PORT_OFFSETS, i: number): string => `127.0.0.1:${port + PORT_OFFSETS[kind] + i}`;
  return Array.from({ length: nodes }, (_, i) => ({
    id: i + 1,
    resp: at("resp", i),
    http: at("http", i),
    peer: at("peer", i),
  }));
}

function recordingDirOf(data: string, id: number): string {
  return `${data}/${id}/recording`;
}

/** Spawns one of the nodes in `all`. Its data directory must exist. */
function startChild(
  { id, http, resp }: NodeAddresses,
  all: readonly NodeAddresses[],
  { allowHost, cors, data, store, view }: StartOptions,
): ChildNode {
  const cluster = all.map(({ id, peer }) => `${id}=${peer}`).join(",");
  const folder = `${data}/${id}`;
  const args = ["serve", "--id", `${id}`, "--cluster", cluster, "--data", folder, "--resp", resp, "--http", http];
  const recorded = view ? ["--record", recordingDirOf(data, id), "--record-mib", `${RECORD_MIB}`] : [];
  const open = cors === undefined ? [] : ["--cors", cors.join()];
  const hosts = allowHost === undefined ? [] : ["--allow-host", allowHost.join()];
  // Variables meant for a standalone `serve` must not reconfigure these nodes.
  const unset = Object.fromEntries([...Object.keys(serveOptions), "token"].map((name) => [envVariableOf(name), ""]));
  const [program, ...before] = selfCommand();
  const child = new Deno.Command(program, {
    args: [...before, ...args, ...recorded, ...open, ...hosts, "--store", store, "--json"],
    env: { ...unset, [SUPERVISOR_PID_VARIABLE]: `${Deno.pid}` },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const log = `${folder}/node.log`;
  let sent: Deno.Signal | null = null;
  const ended = Promise.all([child.status, writeLog(child.stderr, log)]).then(([{ code, signal }, error]) => (
    { id, log, error, code, signal: Deno.build.os === "windows" ? windowsSignal(code, sent) : signal }
  ));
  function stop(signal: Deno.Signal): void {
    try {
      child.kill(signal);
      sent = signal;
    } catch {
      // The process has already exited.
    }
  }
  return { pid: child.pid, ready: waitForReadyLine(child.stdout), ended, stop };
}

/** Windows reports no signals. A killed process exits with 1, and one that did not handle Ctrl-C with this status. */
const STATUS_CONTROL_C_EXIT = 0xc000_013a;

function windowsSignal(code: number, sent: Deno.Signal | null): Deno.Signal | null {
  if (code >>> 0 === STATUS_CONTROL_C_EXIT) return "SIGINT";
  return code === 1 ? sent : null;
}

/** Describes a node's exit, including its error if it failed. */
function describeExit({ id, log, error, code, signal }: NodeExit): string {
  const how = signal === null ? `exit code ${code}` : signal;
  if (code === 0 || signal !== null) return `Node ${id} has stopped (${how}). Its log is ${log}.`; // stopped deliberately
  return `Node ${id} has stopped (${how}). Its log, ${log}, reports:\n  ${error}`;
}

/** Appends a node's stderr to its log file, and returns the output that best explains its exit. */
async function writeLog(stderr: ReadableStream<Uint8Array<ArrayBuffer>>, path: string): Promise<string> {
  const tail: string[] = [];
  for await (const line of createInterface({ input: Readable.from(stderr) })) {
    tail.push(line);
    if (tail.length > MAX_TAIL_LINES) tail.shift();
    try {
      Deno.writeTextFileSync(path, `${line}\n`, { append: true, mode: 0o600 });
    } catch {
      // If the disk is full, the node reports that itself.
    }
  }
  return extractError(tail);
}

const MAX_TAIL_LINES = 200;

/** Extracts the final error from a process's stderr, without stack frames. Falls back to the last other line. */
export function extractError(stderr: readonly string[]): string {
  const lines = stderr.map((line) => stripVTControlCharacters(line)).filter((line) =>
    !/^(\s+at |\s+\d+: |Stack backtrace|[\s^]*$)/.test(line)
  );
  const start = lines.findLastIndex((line) => /^(error|\w*Error)\b/.test(line));
  const error = start < 0 ? lines.slice(-1) : lines.slice(start).filter((line) => !line.startsWith("{"));
  return error.slice(0, 5).join("\n  ");
}

async function waitForReadyLine(stream: ReadableStream<Uint8Array<ArrayBuffer>>): Promise<void> {
  let text = "";
  for await (const chunk of stream.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (/^\{"ready":true.*\n/.test(text)) return;
  }
  return await new Promise(() => {});
}
