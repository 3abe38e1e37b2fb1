// Redis clients that use scripts, WATCH and lists on all nodes, through the production RESP server.
import { asLatin1 } from "../../../kv/engine/words.ts";
import type { KvAnswer, KvCommand, KvQuery, KvReply } from "../../../kv/mod.ts";
import type { Random } from "../../../runtime/random/random.ts";
import { ReplyError, type RespClient } from "../../processes/resp_client.ts";
import { eventually } from "../checks/eventually.ts";
import type { Tally } from "../observe/outcome.ts";
import type { SimWorld, Workload } from "../workload.ts";
import { RedisClient } from "./client.ts";
import { COUNTER_KEY, LIST_KEY, RedisHistory, STRING_KEYS } from "./history.ts";
import { MemoryServer } from "./memory_server.ts";

export type KvWorld = SimWorld<KvCommand, KvReply, KvQuery, KvAnswer>;

/** The longest pause between two requests of a client. */
const MAX_PAUSE_MS = 300;
/** The number of actions after which a client moves to another node. */
const ACTIONS_PER_CONNECTION = 10;
/** A client's timeout in election timeouts. It exceeds the nodes' own, so that clients see their errors. */
const CLIENT_TIMEOUTS = 10;
const JOB_ROLES = ["producer", "worker", "worker", "worker"] as const;

/** Call `loadLua` before the run: an import during it would take real time. */
export class RedisWorkload implements Workload<KvCommand, KvReply, KvQuery, KvAnswer> {
  readonly history: RedisHistory;
  readonly #world: KvWorld;
  readonly #servers = new Map<KvWorld["running"][number], MemoryServer>();
  readonly #jobs = new Jobs<KvWorld["running"][number]>();
  #clients: Promise<unknown> = Promise.resolve();
  #isOver = false;

  constructor(world: KvWorld) {
    this.#world = world;
    this.history = new RedisHistory(world.clock);
  }

  start(): void {
    const clients = Array.from({ length: this.#world.plan.clients }, (_, i) => this.#runClient(i + 1));
    this.#clients = Promise.all([...clients, ...JOB_ROLES.map((role, i) => this.#runJobClient(role, i))]);
    this.#world.watch(this.#clients);
  }

  async settle(): Promise<void> {
    this.#isOver = true;
    await this.#clients;
  }

  /** Reads every key and drains the queue on every node, which also reveals lost writes. */
  async checkLiveness(): Promise<void> {
    const world = this.#world;
    const random = world.chance("final reads");
    for (const host of world.hosts) {
      const isServed = await eventually(world, async () => {
        if (host.raft === null) return host.gone;
        const client = this.#connect(0, host.raft, random);
        for (const key of [...STRING_KEYS, COUNTER_KEY, LIST_KEY]) if (!(await client.read(key)).ok) return false;
        let popped = await client.pop(false);
        while (popped.output !== null) popped = await client.pop(false);
        return popped.ok === true;
      });
      if (!isServed) world.fail("Recovery", `node ${host.id} does not serve Redis clients after healing`);
    }
    let failure: string | null = null;
    const hasFailed = (node: KvWorld["running"][number]): boolean => !world.running.includes(node);
    // Jobs that were popped for departed workers may still be on their way back.
    await eventually(world, async () => {
      const node = world.leader?.raft;
      if (node === undefined || node === null) return false;
      failure = await this.#jobs.failure(this.#serverOf(node).connect(), hasFailed, this.#timeoutMs);
      return failure === null;
    });
    if (failure !== null) world.fail("Application", failure);
  }

  conclude(): Promise<void> {
    const failure = this.history.failure();
    if (failure !== null) this.#world.fail("Application", failure);
    return Promise.resolve();
  }

  told(): Tally["requests"] {
    const count = (outcome: boolean | null) => this.history.operations.filter(({ ok }) => ok === outcome).length;
    return { answered: count(true), rejected: count(false), unknown: count(null) };
  }

  async #runClient(id: number): Promise<void> {
    const world = this.#world;
    const random = world.chance(`redis client ${id}`);
    // Cubing makes most pauses short, so that requests overlap.
    const pause = () => world.sleep(1 + random.next() ** 3 * MAX_PAUSE_MS);
    while (!this.#isOver && !world.failed) {
      await pause();
      const node = world.running.at(Math.floor(random.next() * world.running.length));
      if (node === undefined) continue;
      const client = this.#connect(id, node, random);
      for (let i = 0; i < ACTIONS_PER_CONNECTION && !client.connection.isClosed && !this.#isOver; i++) {
        await client.act(pause);
        await pause();
      }
      await client.connection.close();
    }
  }

  async #runJobClient(role: typeof JOB_ROLES[number], id: number): Promise<void> {
    const world = this.#world;
    const random = world.chance(`job client ${id}`);
    while (!this.#isOver && !world.failed) {
      await world.sleep(1 + random.next() * MAX_PAUSE_MS * (role === "producer" ? 3 : 1));
      const node = world.running.at(Math.floor(random.next() * world.running.length));
      if (node === undefined) continue;
      const connection = this.#serverOf(node).connect((bytes) => this.#jobs.sent(asLatin1(bytes)));
      if (role === "producer") await this.#jobs.push(connection, random, this.#timeoutMs);
      else await this.#jobs.work(connection, node, random);
      await connection.close();
    }
  }

  get #timeoutMs(): number {
    return CLIENT_TIMEOUTS * this.#world.plan.electionMs;
  }

  #connect(id: number, node: KvWorld["running"][number], random: Random): RedisClient {
    return new RedisClient(id, this.#serverOf(node).connect(), {
      history: this.history,
      random,
      timeoutMs: this.#timeoutMs,
    });
  }

  #serverOf(node: KvWorld["running"][number]): MemoryServer {
    return this.#servers.get(node) ?? this.#startServer(node);
  }

  #startServer(node: KvWorld["running"][number]): MemoryServer {
    const world = this.#world;
    const random = world.chance(`redis server ${this.#servers.size}`);
    const server = new MemoryServer({ node, clock: world.clock, random }, () => world.hosts[node.id - 1].raft === node);
    this.#servers.set(node, server);
    world.watch(node.stopped.then(() => server.close()));
    return server;
  }
}

// ---- Jobs ----
// Producers and impatient workers of one job queue. Workers block, and often disconnect before their reply.
//
// Every acknowledged job must be delivered exactly once or still be queued. Only the failure of a worker's own node
// excuses a loss.

const KEY = "jobs";
const POPS = [["BLPOP", KEY, "0"], ["BRPOP", KEY, "0.3"], ["BLMPOP", "1", "1", KEY, "LEFT"]];
const MAX_PATIENCE_MS = 2_000;

class Jobs<Node> {
  readonly #acknowledged: string[] = [];
  readonly #delivered: string[] = [];
  /** The node of each pop that got no result. */
  readonly #unanswered: Node[] = [];
  #count = 0;

  async push(connection: RespClient, random: Random, timeoutMs: number): Promise<void> {
    const jobs = Array.from({ length: 1 + Math.floor(3 * random.next()) }, () => `task-${++this.#count}`);
    const outcome = await connection.ask(["RPUSH", KEY, ...jobs], timeoutMs);
    if (outcome.type === "Reply" && typeof outcome.reply === "number") this.#acknowledged.push(...jobs);
  }

  async work(connection: RespClient, node: Node, random: Random): Promise<void> {
    const pop = POPS[Math.floor(POPS.length * random.next())];
    const outcome = await connection.ask(pop, 1 + random.next() ** 3 * MAX_PATIENCE_MS);
    if (outcome.type !== "Reply" || outcome.reply instanceof ReplyError) this.#unanswered.push(node);
  }

  /** Call with what a server writes to a worker. No server can know whether a worker still reads it. */
  sent(text: string): void {
    this.#delivered.push(...text.match(/task-\d+/g) ?? []);
  }

  /** Describes a lost or repeated job, or returns null. */
  async failure(connection: RespClient, hasFailed: (node: Node) => boolean, timeoutMs: number): Promise<string | null> {
    const outcome = await connection.ask(["LRANGE", KEY, "0", "-1"], timeoutMs);
    if (outcome.type !== "Reply" || !Array.isArray(outcome.reply)) return "the job queue cannot be read";
    const found = [...this.#delivered, ...outcome.reply];
    const repeated = found.find((job, i) => found.indexOf(job) !== i);
    if (repeated !== undefined) return `${repeated} was delivered twice, or delivered and kept`;
    const lost = this.#acknowledged.filter((job) => !found.includes(job));
    const excused = this.#unanswered.filter(hasFailed).length;
    return lost.length <= excused ? null : `${lost.join(", ")} neither reached a worker nor stayed in the queue`;
  }
}
