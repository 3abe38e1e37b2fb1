import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import { silentLogger } from "../../../../effects/base/logging/logger.ts";
import { discoverCluster, type DiscoveryOptions } from "../../../../effects/runtime/node/forming/discovery.ts";
import { StartFailure } from "../../../../effects/runtime/node/contract/failures.ts";
import { startNode } from "../../../../effects/runtime/start_node.ts";
import { type Random, seededRandom } from "../../../../effects/base/random/random.ts";
import { memoryStorage } from "../../../../effects/runtime/storage/memory_storage.ts";
import type { Storage } from "../../../../effects/runtime/storage/storage.ts";
import { type MemoryNetwork, memoryNetwork } from "../../../../effects/runtime/transport/memory/memory_network.ts";
import type { Transport } from "../../../../effects/runtime/transport/transport.ts";
import { right } from "../../../support/either.ts";
import { times } from "../../../support/times.ts";
import { alarmsOf, type CounterNode } from "../cluster.ts";
import { Counter } from "../counter.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

const PEERS = ["a", "b", "c"];

/** Nodes that all run with the same discovery options, keyed by address. */
class Deployment {
  readonly clock = new SimulatedClock();
  readonly random: Random;
  readonly network: MemoryNetwork;
  readonly nodes = new Map<string, CounterNode>();
  readonly volumes = new Map<string, Storage>();
  readonly #stops = new Map<string, () => Promise<void>>();

  constructor(seed = 1) {
    this.random = seededRandom(seed);
    this.network = memoryNetwork(this.clock, this.random, { minDelayMs: 0.2, maxDelayMs: 1 });
  }

  /** Starts the three listed nodes and sets the counter to 1. */
  static async running(): Promise<Deployment> {
    const deployment = new Deployment();
    for (const name of PEERS) deployment.launch(name);
    await deployment.reaches([1, 2, 3]);
    await deployment.add("a", 1);
    return deployment;
  }

  launch(name: string, options: Partial<DiscoveryOptions> = {}): void {
    const common = { clock: this.clock, random: this.random, logger: silentLogger };
    const [storage, transport] = [this.volumes.get(name) ?? memoryStorage(), this.network.transport(name)];
    this.volumes.set(name, storage);
    const controller = new AbortController();
    const started = discoverCluster({
      ...common,
      peers: PEERS,
      storage,
      transport,
      signal: controller.signal,
      ...options,
    })
      .then((settings) => startNode({ ...common, ...settings, stateMachine: new Counter() }))
      .then((node) => void this.nodes.set(name, node), (error) => assertEquals(error, controller.signal.reason));
    this.#stops.set(name, async () => {
      controller.abort();
      await started;
      await this.nodes.get(name)?.close({ transferLeadership: false });
      this.nodes.delete(name);
    });
  }

  async stop(name: string, { wipe = false } = {}): Promise<void> {
    await this.clock.waitFor(this.#stops.get(name)?.() ?? Promise.resolve());
    if (wipe) this.volumes.delete(name);
  }

  /** Waits until exactly the nodes `ids` run and each has applied a configuration with these voters. */
  async reaches(ids: readonly number[]): Promise<void> {
    const views = () =>
      [...this.nodes.values()].map((node) => node.status()).map((s) => s.applied > 0 && s.configuration.voters);
    const expected = ids.map(() => ids);
    for (let i = 0; i < 300 && `${views()}` !== `${expected}`; i++) await this.clock.advance(100);
    assertEquals(views(), expected);
  }

  node(name: string): CounterNode {
    const node = this.nodes.get(name);
    assert(node !== undefined, `${name} is not running`);
    return node;
  }

  async add(name: string, amount: number): Promise<number> {
    return right(await this.clock.waitFor(this.node(name).propose(amount, { timeoutMs: 20_000 })));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of this.#stops.keys()) await this.stop(name);
  }
}

describe("discoverCluster", LANDING, () => {
  it("bootstraps only when all initial members answer, whatever the order of their lists", async () => {
    await using deployment = new Deployment();
    for (const name of ["c", "a"]) deployment.launch(name);
    await deployment.clock.advance(5_000);
    assertEquals(deployment.nodes.size, 0);
    deployment.launch("b", { peers: PEERS.toReversed() });
    await deployment.reaches([1, 2, 3]);
    assertEquals(PEERS.map((name) => deployment.node(name).id), [1, 2, 3]);
  });

  it("completes the bootstrap without the only founder that saw all the others", async () => {
    await using deployment = new Deployment();
    for (const name of ["b", "c"]) deployment.launch(name);
    await deployment.clock.advance(100);
    deployment.launch("a");
    await deployment.clock.runUntil(() => deployment.nodes.size > 0, 1_000);
    assertEquals([...deployment.nodes.keys()], ["a"]);
    await deployment.stop("c");
    await deployment.clock.runUntil(() => deployment.nodes.has("b"), 1_000);
    await deployment.stop("a");
    deployment.launch("c");
    assertEquals(await deployment.add("b", 1), 1);
  });

  it("forms one cluster although nodes restart at random during the bootstrap", LANDING, async () => {
    const peers = [...PEERS, "d", "e"];
    for (let seed = 1; seed <= times(100, 4); seed++) {
      await using deployment = new Deployment(seed);
      const restarts = Array.from({ length: 12 }, () => peers[Math.floor(deployment.random.next() * 5)]);
      for (const name of [...restarts, ...peers]) {
        await deployment.stop(name);
        await deployment.clock.advance(deployment.random.next() * 300);
        deployment.launch(name, { peers, expect: 3 });
        await deployment.clock.advance(deployment.random.next() * 300);
      }
      await deployment.reaches([1, 2, 3, 4, 5]);
      for (const [i, name] of peers.entries()) assertEquals(await deployment.add(name, 1), i + 1);
    }
  });

  it("scales 3 to 5 to 3 to 4 without reusing an id", LANDING, async () => {
    await using deployment = await Deployment.running();
    for (const address of ["d", "e"]) deployment.launch(address, { address });
    await deployment.reaches([1, 2, 3, 4, 5]);
    right(await deployment.clock.waitFor(deployment.node("a").changeMembers({ remove: [4, 5] })));
    for (const name of ["d", "e"]) await deployment.stop(name, { wipe: true });
    deployment.launch("d", { address: "d" });
    await deployment.reaches([1, 2, 3, 6]);
    assertEquals(await deployment.add("d", 1), 2);
  });

  it("replaces every lost volume under a new id, and restarts afterwards", LANDING, async () => {
    await using deployment = await Deployment.running();
    for (const [i, name] of PEERS.entries()) {
      await deployment.stop(name, { wipe: true });
      deployment.launch(name);
      await deployment.reaches([i + 2, i + 3, i + 4]);
    }
    for (const name of PEERS) await deployment.stop(name);
    for (const name of PEERS) deployment.launch(name);
    await deployment.reaches([4, 5, 6]);
    assertEquals(await deployment.add("a", 1), 2);
  });

  it("never bootstraps again after a majority of volumes is lost", LANDING, async () => {
    await using deployment = await Deployment.running();
    for (const name of PEERS) await deployment.stop(name, { wipe: name !== "a" });
    for (const name of ["b", "c", "a"]) {
      deployment.launch(name);
      await deployment.clock.advance(5_000);
    }
    assertEquals([...deployment.nodes.keys()], ["a"]);
    for (const name of PEERS) await deployment.stop(name, { wipe: name === "a" });
    for (const name of PEERS) deployment.launch(name);
    await deployment.clock.advance(5_000);
    assertEquals(deployment.nodes.size, 0);
  });

  it("does not let a node that advertises a stopped member's address evict it", LANDING, async () => {
    await using deployment = await Deployment.running();
    await deployment.stop("c");
    deployment.launch("d", { address: "c" });
    await deployment.clock.advance(8_000);
    assertEquals(deployment.node("a").status().members.map(({ id }) => id), [1, 2, 3]);
  });

  it("keeps a member whose stale name leads to an empty node, and says how to decide", LANDING, async () => {
    await using deployment = await Deployment.running();
    await deployment.stop("c");
    const reasons: string[] = [];
    // The node answers to the name "c", but nothing in its configuration says so.
    const transport = deployment.network.transport("c");
    deployment.launch("d", { address: "192.0.2.4:1", transport, onWait: (reason) => reasons.push(reason) });
    await deployment.clock.advance(8_000);
    assertEquals(deployment.node("a").status().members.map(({ id }) => id), [1, 2, 3]);
    assertMatch(reasons.at(-1) ?? "", /RAFT MEMBER REMOVE 3/);
    right(await deployment.clock.waitFor(deployment.node("a").changeMembers({ remove: [3] })));
    await deployment.reaches([1, 2, 4]);
  });

  it("does not bootstrap under the stale name of a founder, but does under an alias", async () => {
    for (const [address, bootstraps] of [["other:1", false], ["kv-7:1", false], ["kv-0.example:1", true]] as const) {
      await using deployment = new Deployment();
      const reasons: string[] = [];
      deployment.launch("kv-0:1", { peers: ["kv-0:1", "other:1"], expect: 1, address, onWait: (r) => reasons.push(r) });
      await deployment.clock.advance(5_000);
      assertEquals(deployment.nodes.size, bootstraps ? 1 : 0, address);
      if (!bootstraps) assertMatch(reasons.at(-1) ?? "", /kv-0:1 leads to the node that advertises/);
    }
  });

  it("does not join a cluster that goes by other names", async () => {
    await using deployment = await Deployment.running();
    const inner = deployment.network.transport("x");
    const transport: Transport = {
      open: async (local, handler) => {
        const opened = right(await inner.open(local, handler));
        const resolve = (name: string) => Promise.resolve(E.right([name === "y" ? "b" : name]));
        return E.right(Object.assign(opened, { resolve }));
      },
    };
    const reasons: string[] = [];
    deployment.launch("x", { peers: ["x", "y", "z"], transport, onWait: (reason) => reasons.push(reason) });
    await deployment.clock.advance(5_000);
    assertEquals(deployment.node("a").status().members.length, 3);
    assertMatch(reasons.at(-1) ?? "", /does not go by the listed addresses/);
  });

  /** The founder "a" has lost its volume and founded a second cluster while "b" and "c" were down. */
  async function startedOver({ writes = true } = {}): Promise<Deployment> {
    const deployment = new Deployment();
    for (const name of PEERS) deployment.launch(name, { expect: 1 });
    await deployment.reaches([1, 2, 3]);
    if (writes) await deployment.add("a", 1);
    for (const name of PEERS) await deployment.stop(name, { wipe: name === "a" });
    deployment.launch("a", { expect: 1 });
    await deployment.reaches([1]);
    return deployment;
  }

  it("keeps two clusters with writes running, and both raise the alarm until one is gone", LANDING, async () => {
    await using deployment = await startedOver();
    await deployment.add("a", 100);
    for (const name of ["b", "c"]) deployment.launch(name, { expect: 1 });
    await deployment.clock.advance(5_000);
    assertEquals([await deployment.add("a", 1), await deployment.add("b", 1)], [101, 2]);
    for (const name of PEERS) assertEquals(alarmsOf(deployment.node(name)), ["OtherCluster"]);
    await deployment.stop("a");
    await deployment.clock.advance(14_000);
    assertEquals(alarmsOf(deployment.node("b")), []);
  });

  it("stops only the younger of two clusters without writes", async () => {
    await using deployment = await startedOver({ writes: false });
    for (const name of ["b", "c"]) deployment.launch(name, { expect: 1 });
    assertMatch(JSON.stringify(await deployment.clock.waitFor(deployment.node("a").stopped)), /holds no writes/);
    assertEquals(await deployment.add("b", 1), 1);
  });

  it("notices a second cluster that it founded under another node's stale name", async () => {
    await using deployment = new Deployment();
    const options = { peers: ["pod-1:1", "pod-2:1"], expect: 1 };
    deployment.launch("pod-1:1", options);
    await deployment.reaches([1]);
    await deployment.add("pod-1:1", 1);
    let isStale = true;
    const resolve = (name: string) => Promise.resolve(E.right([isStale && name === "pod-1:1" ? "new:1" : name]));
    const transport: Transport = {
      open: async (local, handler) =>
        E.right(Object.assign(right(await deployment.network.transport("new:1").open(local, handler)), { resolve })),
    };
    deployment.launch("new:1", { ...options, transport });
    await deployment.clock.advance(2_000);
    assertEquals(await deployment.add("new:1", 100), 100);
    isStale = false;
    await deployment.clock.advance(12_000);
    assertEquals(alarmsOf(deployment.node("new:1")), ["OtherCluster"]);
  });

  it("stops a sole founder that started over for good, if it meets the original before its first write", async () => {
    await using deployment = await startedOver();
    for (const name of ["b", "c"]) deployment.launch(name, { expect: 1 });
    const reason = await deployment.clock.waitFor(deployment.node("a").stopped);
    assertMatch(JSON.stringify(reason), /belongs to a second cluster/);
    assertEquals(await deployment.add("b", 1), 2);

    const { clock, network, volumes } = deployment;
    const common = {
      clock,
      storage: volumes.get("a")!,
      transport: network.transport("a"),
      stateMachine: new Counter(),
    };
    const restarted = startNode({ ...common, id: 1, cluster: { 1: "a" } });
    await assertRejects(() => clock.waitFor(restarted), StartFailure, "second cluster");
  });

  it("rejects invalid options", async () => {
    const base = { storage: memoryStorage(), transport: new Deployment().network.transport("a") };
    await assertRejects(() => discoverCluster({ ...base, peers: [] }), StartFailure, "non-empty array");
    await assertRejects(() => discoverCluster({ ...base, peers: ["a", "a"] }), StartFailure, "listed twice");
    await assertRejects(() => discoverCluster({ ...base, peers: PEERS, expect: 4 }), StartFailure, "got 4");
  });
});
