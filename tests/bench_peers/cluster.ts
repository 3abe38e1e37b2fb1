// Three node processes of one system on loopback, each with a new data directory.
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { type Reservation, reserveAddresses } from "../tools/processes/ports.ts";
import type { LoadAnswer, LoadRequest, ProbeRequest, Request } from "./protocol.ts";
import type { System } from "./systems.ts";

const IDS = [1, 2, 3];
const PROBE_EVERY_MS = 2;
const TIMEOUT_MS = 30_000;
const MAX_QUOTED_CHARS = 2_000;

/** A node has exited, or has not answered in time. */
export class NodeFailure extends Error {}

const running = new Set<Node>();

/** Kills the nodes of all clusters. */
export async function killAllNodes(): Promise<void> {
  await Promise.all(Array.from(running, (node) => node.kill()));
}

export class Node {
  readonly id: number;
  readonly #name: string;
  readonly #process: ChildProcessWithoutNullStreams;
  readonly #answers: AsyncIterator<string>;
  readonly #closed: Promise<unknown>;
  #stderr = "";

  constructor({ command: [executable, ...args], name }: System, id: number, directory: string, addresses: string) {
    this.id = id;
    this.#name = `Node ${id} of ${name}`;
    Deno.mkdirSync(directory, { recursive: true });
    this.#process = spawn(executable, [...args, `${id}`, directory, addresses]);
    running.add(this);
    this.#closed = once(this.#process, "close").finally(() => running.delete(this));
    this.#answers = createInterface({ input: this.#process.stdout })[Symbol.asyncIterator]();
    this.#process.stderr.on("data", (chunk) => this.#stderr = `${this.#stderr}${chunk}`.slice(-MAX_QUOTED_CHARS));
    // A write to a process that has exited fails, and `ask` reports the missing answer.
    this.#process.stdin.on("error", () => {});
  }

  get pid(): number {
    return Number(this.#process.pid);
  }

  ask(request: ProbeRequest): Promise<boolean>;
  ask(request: LoadRequest): Promise<LoadAnswer>;
  async ask(request: Request): Promise<boolean | LoadAnswer> {
    const timeoutMs = TIMEOUT_MS + (request.type === "load" ? 2_000 * request.seconds : 0);
    const timer = setTimeout(() => this.kill(), timeoutMs);
    this.#process.stdin.write(`${JSON.stringify(request)}\n`);
    const { done, value } = await this.#answers.next();
    clearTimeout(timer);
    if (!done) return JSON.parse(value);
    await this.#closed;
    throw new NodeFailure(`${this.#name} exited, or gave no answer within ${timeoutMs} ms.\n${this.#stderr}`.trimEnd());
  }

  pause(): void {
    // After one call of `ChildProcess.kill`, Deno sends no further signal through it.
    Deno.kill(this.pid, "SIGSTOP");
  }

  async kill(): Promise<void> {
    this.#process.kill("SIGKILL");
    await this.#closed;
  }
}

export class Cluster implements AsyncDisposable {
  readonly #system: System;
  readonly #directory: string;
  readonly #ports: Reservation = reserveAddresses(IDS.length);
  readonly #nodes = new Map<number, Node>();

  /** Starts the nodes, with their data below `parent`. */
  constructor(system: System, parent: string) {
    this.#system = system;
    this.#directory = Deno.makeTempDirSync({ dir: parent });
    for (const id of IDS) this.start(id);
  }

  get nodes(): readonly Node[] {
    return [...this.#nodes.values()];
  }

  get pids(): readonly number[] {
    return this.nodes.map(({ pid }) => pid);
  }

  /** Starts or restarts a node. */
  start(id: number): Node {
    const node = new Node(this.#system, id, `${this.#directory}/${id}`, this.#ports.addresses.join());
    this.#nodes.set(id, node);
    return node;
  }

  /** Waits until one of the nodes leads and has committed a write, and returns that node. */
  async writingLeader(among: readonly Node[] = this.nodes): Promise<Node> {
    const deadline = performance.now() + TIMEOUT_MS;
    while (performance.now() < deadline) {
      for (const node of among) if (await node.ask({ type: "probe" })) return node;
      await sleep(PROBE_EVERY_MS);
    }
    throw new NodeFailure(`No node of ${this.#system.name} committed a write within ${TIMEOUT_MS} ms.`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    this.#ports.release();
    await Deno.remove(this.#directory, { recursive: true });
  }
}
