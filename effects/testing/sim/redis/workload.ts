// A workload of Redis clients, which reach all nodes through the production RESP server. Most clients use keys, scripts and
// WATCH (`client.ts`), and a few work on a job queue (`jobs.ts`).
import { asLatin1 } from "../../../kv/engine/words.ts";
import type { KvAnswer, KvCommand, KvQuery, KvReply } from "../../../kv/mod.ts";
import type { Random } from "../../../base/random/random.ts";
import { eventually } from "../checks/eventually.ts";
import type { Tally } from "../observe/outcome.ts";
import { STRICT_CHANGES } from "../plan/plan.ts";
import type { SimWorld, Workload } from "../workload.ts";
import { RedisClient } from "./client.ts";
import type { KvNode } from "./held_jobs.ts";
import { COUNTER_KEY, LIST_KEY, RedisHistory, STRING_KEYS } from "./history.ts";
import { Jobs } from "./jobs.ts";
import { MemoryServer } from "./memory_server.ts";

export type KvWorld = SimWorld<KvCommand, KvReply, KvQuery, KvAnswer>;

/** The longest pause between two requests of a client. */
const MAX_PAUSE_MS = 300;
/** The number of actions after which a client moves to another node. */
const ACTIONS_PER_CONNECTION = 10;
/** A client's timeout in election timeouts. It exceeds the nodes' own, so that clients see their errors. */
const CLIENT_TIMEOUTS = 10;
const JOB_ROLES = ["producer", "worker", "worker", "worker"] as const;
/** The producer pauses this many times longer than a worker, so that the workers usually find the queue empty. */
const PRODUCER_SLOWDOWN = 3;

/** Call `loadLua` before the run: an import during it would take real time. */
export class RedisWorkload implements Workload<KvCommand, KvReply, KvQuery, KvAnswer> {
  readonly history: RedisHistory;
  readonly #world: KvWorld;
  readonly #servers = new Map<KvNode, MemoryServer>();
  readonly #jobs: Jobs;
  #clients: Promise<unknown> = Promise.resolve();
  #isOver = false;

  constructor(world: KvWorld) {
    this.#world = world;
    this.#jobs = new Jobs(STRICT_CHANGES in world.plan);
    this.history = new RedisHistory(world.clock);
  }

  /** The number of acknowledged jobs, and how many of them were lost. */
  get jobCounts(): Jobs["counted"] {
    return this.#jobs.counted;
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
      const isServed = await eventually(world, () => this.#serves(host, random));
      if (!isServed) world.fail("Recovery", `node ${host.id} does not serve Redis clients after healing`);
    }

    /** What the latest attempt has found wrong with the job queue. */
    let failure: string | null = null;
    const hasFailed = (node: KvNode): boolean => !world.running.includes(node);
    // Jobs that were popped for departed workers may still be on their way back.
    await eventually(world, async () => {
      const node = world.leader?.raft;
      if (node === undefined || node === null) return false;
      failure = await this.#jobs.failure(this.#serverOf(node).connect(), hasFailed, this.#timeoutMs);
      return failure === null;
    });
    if (failure !== null) world.fail("Application", failure);
  }

  /** Whether the host answers a read of every key, and pops until the list is empty. A removed host need not. */
  async #serves({ gone, raft }: KvWorld["hosts"][number], random: Random): Promise<boolean> {
    if (raft === null) return gone;
    const client = this.#connect(0, raft, random);
    for (const key of [...STRING_KEYS, COUNTER_KEY, LIST_KEY]) {
      if (!(await client.read(key)).ok) return false;
    }
    let popped = await client.pop({ blocks: false });
    while (popped.output !== null) popped = await client.pop({ blocks: false });
    return popped.ok === true;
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
      const node = this.#randomNode(random);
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
      await world.sleep(1 + random.next() * MAX_PAUSE_MS * (role === "producer" ? PRODUCER_SLOWDOWN : 1));
      const node = this.#randomNode(random);
      if (node === undefined) continue;
      const connection = this.#serverOf(node).connect((bytes) => this.#jobs.sent(asLatin1(bytes)));
      if (role === "producer") await this.#jobs.push(connection, random, this.#timeoutMs);
      else await this.#jobs.work(connection, node, random);
      await connection.close();
    }
  }

  #randomNode(random: Random): KvNode | undefined {
    const { running } = this.#world;
    return running.at(Math.floor(random.next() * running.length));
  }

  get #timeoutMs(): number {
    return CLIENT_TIMEOUTS * this.#world.plan.electionMs;
  }

  #connect(id: number, node: KvNode, random: Random): RedisClient {
    return new RedisClient(id, this.#serverOf(node).connect(), {
      history: this.history,
      random,
      timeoutMs: this.#timeoutMs,
    });
  }

  #serverOf(node: KvNode): MemoryServer {
    return this.#servers.get(node) ?? this.#startServer(node);
  }

  #startServer(node: KvNode): MemoryServer {
    const world = this.#world;
    const options = { node: this.#jobs.observe(node), clock: world.clock };
    const server = new MemoryServer(options, () => world.hosts[node.id - 1].raft === node);
    this.#servers.set(node, server);
    world.watch(node.stopped.then(() => server.close()));
    return server;
  }
}
