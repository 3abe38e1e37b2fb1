/** Clusters of real nodes on simulated time, with disks and a network in memory. */
import { assertEquals, assertGreaterOrEqual } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import type { RaftNode } from "../../../effects/runtime/node/contract/raft_node.ts";
import type { NodeSettings } from "../../../effects/runtime/node/contract/settings.ts";
import { startNodeHandle } from "../../../effects/runtime/start_node.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { memoryStorage } from "../../../effects/runtime/storage/memory_storage.ts";
import type { Storage } from "../../../effects/runtime/storage/storage.ts";
import { type MemoryNetwork, memoryNetwork } from "../../../effects/runtime/transport/memory/memory_network.ts";
import { Counter } from "./counter.ts";

export type CounterNode = RaftNode<number, number, null, number>;

/** Settings that override the test defaults. */
export type Wishes = Partial<NodeSettings<number, number, null, number>> & { readonly maxBacklogBytes?: number };

/** A cluster of counters. */
export class Cluster {
  readonly clock = new SimulatedClock();
  readonly network: MemoryNetwork;
  readonly nodes = new Map<number, CounterNode>();
  readonly counters = new Map<number, Counter>();
  readonly storages = new Map<number, Storage>();
  readonly members: ReadonlyMap<number, string>;
  #seed: number;

  constructor(size: number, seed = 1) {
    this.#seed = seed;
    // Without a delay, a client that writes in a loop would keep the time from passing.
    this.network = memoryNetwork(this.clock, seededRandom(seed), { minDelayMs: 0.2, maxDelayMs: 1 });
    this.members = new Map(Array.from({ length: size }, (_, i) => [i + 1, `node-${i + 1}`]));
  }

  /** Creates a cluster and starts all its nodes. */
  static async started(size: number, overrides: Wishes = {}, seed = 1): Promise<Cluster> {
    const cluster = new Cluster(size, seed);
    for (const id of cluster.members.keys()) await cluster.start(id, overrides);
    return cluster;
  }

  /** Starts a node, reusing its storage if it has run before. */
  async start(id: number, overrides: Wishes = {}): Promise<CounterNode> {
    const counter = new Counter();
    const storage = this.storages.get(id) ?? memoryStorage();
    this.storages.set(id, storage);
    this.counters.set(id, counter);
    const { maxBacklogBytes, ...settings } = overrides;
    const node = await this.clock.waitFor(startNodeHandle({
      id,
      cluster: this.members,
      storage,
      transport: this.network.transport(`node-${id}`),
      stateMachine: counter,
      clock: this.clock,
      random: seededRandom(this.#seed++ * 1_000 + id),
      logger: silentLogger, // many tests make nodes fail
      ...settings,
    }, { hasProgramQuery: true, maxBacklogBytes }));
    this.nodes.set(id, node);
    return node;
  }

  /** Stops a node without a leadership transfer. To its peers this looks like a crash. */
  async stop(id: number): Promise<void> {
    await this.clock.waitFor(this.node(id).close({ transferLeadership: false }));
    this.nodes.delete(id);
  }

  node(id: number): CounterNode {
    const node = this.nodes.get(id);
    if (node === undefined) throw new Error(`Node ${id} does not run.`);
    return node;
  }

  counter(id: number): Counter {
    const counter = this.counters.get(id);
    if (counter === undefined) throw new Error(`There is no counter ${id}.`);
    return counter;
  }

  /** Waits until the founders have met, after which a majority of them suffices. */
  async met(): Promise<void> {
    await this.clock.runUntil(() => [...this.nodes.values()].every((node) => !node.status().forming), 5_000);
  }

  /** Waits for a leader that a majority of the nodes in `among` follow. */
  async leader(among: Iterable<number> = this.nodes.keys()): Promise<CounterNode> {
    const ids = [...among];
    const find = (): CounterNode | undefined => {
      const leaders = ids.map((id) => this.node(id)).filter((node) => node.status().role === "leader");
      return leaders.find((leader) => {
        const { id, term } = leader.status();
        const followers = ids.map((other) => this.node(other).status());
        return followers.filter((status) => status.term === term && O.isSome(status.lead) && status.lead.value === id)
              .length * 2 > ids.length;
      });
    };
    await this.clock.runUntil(() => find() !== undefined, 30_000);
    const leader = find();
    if (leader === undefined) throw new Error("No leader was elected within 30 s.");
    return leader;
  }

  /** Waits for a leader and returns another node. */
  async follower(): Promise<CounterNode> {
    const { id } = await this.leader();
    const follower = [...this.nodes.values()].find((node) => node.id !== id);
    if (follower === undefined) throw new Error("There is no follower.");
    return follower;
  }

  /** Partitions a node from all others. */
  isolate(id: number): void {
    this.network.partition([[id], [...this.nodes.keys()].filter((other) => other !== id)]);
  }

  /** Waits until a node's counter has this value. */
  async counts(id: number, value: number): Promise<void> {
    await this.clock.runUntil(() => this.counter(id).value === value, 20_000);
    assertEquals(this.counter(id).value, value, `the counter of node ${id}`);
  }

  /** Waits until a node has applied the entry at `index`. */
  async applies(id: number, index: number): Promise<void> {
    await this.clock.runUntil(() => this.node(id).status().applied >= index, 10_000);
    assertGreaterOrEqual(this.node(id).status().applied, index);
  }

  /** Advances simulated time until `promise` settles. */
  waitFor<A>(promise: Promise<A>): Promise<A> {
    return this.clock.waitFor(promise);
  }

  async close(): Promise<void> {
    const nodes = [...this.nodes.values()];
    await this.clock.waitFor(Promise.all(nodes.map((node) => node.close({ transferLeadership: false }))));
  }
}

/** The codes of a node's ongoing alarms. */
export function alarmsOf({ journal }: Pick<CounterNode, "journal">): readonly string[] {
  return journal.observations().flatMap((one) => one.type === "Alert" && one.to === null ? one.code ?? [] : []);
}

/** Runs `test` with a cluster, which is closed afterwards. */
export async function withCluster(
  size: number,
  overrides: Wishes,
  test: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const cluster = await Cluster.started(size, overrides);
  try {
    await test(cluster);
  } finally {
    await cluster.close();
  }
}
