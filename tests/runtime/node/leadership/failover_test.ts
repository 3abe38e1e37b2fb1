// Failover and startup on the real TCP transport, with simulated sockets, disks and time.
//
// A write at a killed leader's successor takes four and a half round trips: half for the closed connection, and one
// each for the pre-vote, the vote, the leader's first entry and the write. It waits for four fsyncs in a row: the two
// votes and the two entries.
import { assertEquals, assertGreaterOrEqual, assertLess, assertLessOrEqual } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { wait } from "../../../../effects/base/clock/clock.ts";
import { type MemoryDisk, memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { silentLogger } from "../../../../effects/base/logging/logger.ts";
import type { NodeSettings } from "../../../../effects/runtime/node/contract/settings.ts";
import { startNode } from "../../../../effects/runtime/start_node.ts";
import { replicate } from "../../../../effects/embedded/replicate/replicate.ts";
import { seededRandom } from "../../../../effects/base/random/random.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import { right } from "../../../support/either.ts";
import { pipeWorld } from "../../transport/pipes.ts";
import type { CounterNode } from "../cluster.ts";
import { Counter } from "../counter.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

type Settings = Partial<Omit<NodeSettings<never, never, never, never>, "stateMachine">>;

class Cluster implements AsyncDisposable {
  readonly world = pipeWorld();
  readonly clock = this.world.clock;
  readonly nodes = new Map<number, CounterNode>();
  readonly disks = new Map<number, MemoryDisk>();
  syncMs = 0;
  /** The node of each fsync. */
  readonly syncs: number[] = [];
  #starts = 0;

  constructor(readonly size: number, readonly settings: Settings = {}, readonly latencyMs = 1) {
    this.world.network.latencyMs = latencyMs;
  }

  get ids(): readonly number[] {
    return Array.from({ length: this.size }, (_, i) => i + 1);
  }

  node(id: number): CounterNode {
    return this.nodes.get(id)!;
  }

  get leader(): number | undefined {
    return [...this.nodes].find(([, node]) => node.status().role === "leader")?.[0];
  }

  async start(ids = this.ids, settings: Settings = {}): Promise<this> {
    await this.clock.waitFor(Promise.all(ids.map(async (id) => {
      const disk = this.disks.get(id) ?? memoryDisk(this.#diskOptions(id));
      this.disks.set(id, disk);
      const { clock } = this;
      const node = await startNode({
        ...{ id, clock, random: seededRandom(++this.#starts), logger: silentLogger, stateMachine: new Counter() },
        cluster: Object.fromEntries(this.ids.map((id) => [id, `node-${id}:1`])),
        storage: fileStorage("data", { disk, clock }),
        transport: this.world.transport(id),
        ...this.settings,
        ...settings,
      });
      this.nodes.set(id, node);
    })));
    return this;
  }

  /** Starts the cluster, writes once, and lets it become idle between two ticks. */
  async settle(): Promise<this> {
    await this.start();
    await this.timeWrite(1);
    await this.clock.advance(2_030);
    return this;
  }

  /** Closes the node's connections without a word, and keeps only what it has synced. */
  kill(id: number): void {
    this.disks.set(id, this.disks.get(id)!.crash(seededRandom(id), this.#diskOptions(id)));
    void this.node(id).close({ transferLeadership: false });
    this.nodes.delete(id);
  }

  async time(work: Promise<E.Either<unknown, unknown>>): Promise<number> {
    const began = this.clock.now();
    right(await this.clock.waitFor(work));
    return this.clock.now() - began;
  }

  timeWrite(id: number): Promise<number> {
    return this.time(this.node(id).propose(1));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.clock.waitFor(Promise.all([...this.nodes.values()].map((node) => node.close())));
  }

  #diskOptions(id: number) {
    return {
      onSync: () => (this.syncs.push(id), this.syncMs === 0 ? Promise.resolve() : wait(this.syncMs, this.clock)),
    };
  }
}

/** Runs a job on every node, and returns the times at which a run started and was aborted. */
function runJobs(cluster: Cluster): { id: number; from: number; to: number }[] {
  const runs: { id: number; from: number; to: number }[] = [];
  for (const [id, node] of cluster.nodes) {
    const work = (signal: AbortSignal) =>
      new Promise<void>((resolve) => {
        const run = { id, from: cluster.clock.now(), to: Infinity };
        runs.push(run);
        signal.addEventListener("abort", () => resolve(void (run.to = cluster.clock.now())));
      });
    void (async () => {
      while (E.isRight(await node.whileLeader(work)));
    })();
  }
  return runs;
}

describe("when the leader is killed", LANDING, () => {
  // The close takes half a round trip. Then come the pre-vote, the vote, the leader's first entry and the write.
  it("a write at the successor takes four and a half round trips", async () => {
    await using cluster = await new Cluster(3, {}, 5).settle();
    cluster.kill(1);
    assertEquals(Math.round(await cluster.timeWrite(2)), 45);
  });

  // Each survivor syncs its vote, the leader's first entry and the write. The two votes are synced one after the other.
  it("it takes four fsyncs in a row, and three on each survivor", async () => {
    await using cluster = await new Cluster(3, {}, 0).settle();
    cluster.syncMs = 10;
    cluster.syncs.length = 0;
    cluster.kill(1);
    assertEquals(Math.round(await cluster.timeWrite(2)), 40);
    await cluster.clock.advance(200);
    assertEquals(cluster.syncs.filter((id) => id !== 1).sort(), [2, 2, 2, 3, 3, 3]);
  });

  it(
    "writes and reads on every node continue without waiting for a tick, whenever they were sent",
    LANDING,
    async () => {
      for (const size of [3, 5]) {
        for (const sentAtMs of [-3, -2, -1, 0, 1, 2, 4, 6]) {
          await using cluster = await new Cluster(size).settle();
          const send = () =>
            cluster.ids.slice(1).flatMap((
              id,
            ) => [cluster.node(id).propose(1), cluster.node(id).read(undefined as never)]);
          const early = sentAtMs < 0 ? send() : [];
          await cluster.clock.advance(Math.max(0, -sentAtMs));
          const killedAt = cluster.clock.now();
          cluster.kill(1);
          await cluster.clock.advance(Math.max(0, sentAtMs));
          for (const result of await cluster.clock.waitFor(Promise.all([...early, ...send()]))) right(result);
          assertLess(cluster.clock.now() - killedAt, 30, `${size} nodes, sent at ${sentAtMs} ms`);
        }
      }
    },
  );

  it("a node that has just restarted helps to elect the next leader", async () => {
    await using cluster = await new Cluster(3).settle();
    for (let round = 0; round < 4; round++) {
      const leader = cluster.leader!;
      cluster.kill(leader);
      assertLess(await cluster.timeWrite(leader % 3 + 1), 30);
      await cluster.start([leader]);
      await cluster.clock.advance(50);
    }
  });

  it("a job moves as soon as the promises end, and never sooner", async () => {
    await using cluster = await new Cluster(3).settle();
    const runs = runJobs(cluster);
    await cluster.clock.advance(1_000);
    const killedAt = cluster.clock.now();
    cluster.kill(1);
    await cluster.clock.advance(1_500);
    assertEquals(runs.map(({ id }) => id), [1, 2]);
    assertGreaterOrEqual(runs[1].from - killedAt, 800);
    assertLessOrEqual(runs[1].from - killedAt, 1_020);
  });

  it("a follower keeps its promise across a crash right after the first lease", LANDING, async () => {
    for (const syncMs of [0, 5, 50]) {
      await using cluster = await new Cluster(3).settle();
      cluster.syncMs = syncMs;
      const runs = runJobs(cluster);
      await cluster.clock.runUntil(() => runs.length > 0, 1_000);
      const leasedAt = cluster.clock.now();
      for (const id of cluster.ids) cluster.kill(id);
      await cluster.clock.advance(60);
      await cluster.start();
      await cluster.timeWrite(1);
      assertGreaterOrEqual(cluster.clock.now() - leasedAt, 900);
    }
  });

  it("no survivor reports a missing leader once the successor serves", async () => {
    await using cluster = await new Cluster(3, {}, 30).settle();
    await cluster.clock.advance(300);
    cluster.kill(1);
    await cluster.timeWrite(2);
    for (const { journal } of cluster.nodes.values()) {
      const gaps = journal.observations().filter(({ type }) => type === "NoLeader");
      assertEquals(gaps.map(({ to }) => to === null), [false]);
    }
  });

  it("fastFailover: false waits for the election timeout", async () => {
    await using cluster = await new Cluster(3, { fastFailover: false }).start();
    assertGreaterOrEqual(await cluster.timeWrite(1), 1_000);
    await cluster.clock.advance(2_030);
    const leader = cluster.leader!;
    cluster.kill(leader);
    assertGreaterOrEqual(await cluster.timeWrite(leader % 3 + 1), 900);
  });
});

describe("while the leader lives", LANDING, () => {
  it("one follower's broken connections change no term", async () => {
    await using cluster = await new Cluster(3).settle();
    for (const pipe of cluster.world.network.pipes) if (pipe.address === "node-2:1") pipe.close();
    assertLess(await cluster.timeWrite(3), 10);
    await cluster.clock.advance(3_000);
    assertEquals(cluster.ids.map((id) => cluster.node(id).status().term), [1, 1, 1]);
  });

  it("the cluster serves again as soon as it has reconnected after losing every connection", LANDING, async () => {
    await using cluster = await new Cluster(3).settle();
    for (let round = 0; round < 12; round++) {
      for (const pipe of cluster.world.network.pipes) pipe.close();
      await cluster.clock.advance(2);
      assertLess(await cluster.timeWrite(round % 3 + 1), 70);
      await cluster.clock.advance(613);
    }
  });

  it("a forwarded write that is lost with its connection is applied once after the reconnect", async () => {
    for (const hasArrived of [false, true]) {
      await using cluster = await new Cluster(3).settle();
      const pipes = cluster.world.network.pipes.filter(({ address }) => address === "node-1:1");
      for (const pipe of pipes) {
        if (hasArrived) pipe.holdOther();
        else pipe.isHeld = true;
      }
      const written = cluster.node(2).propose(1);
      await cluster.clock.advance(1.5);
      for (const pipe of pipes) pipe.close();
      assertLess(await cluster.time(written), 70);
      await cluster.clock.advance(200);
      assertEquals(right(await cluster.clock.waitFor(cluster.node(2).read(undefined as never))), 2);
    }
  });

  it("silence takes the election timeout", async () => {
    await using cluster = await new Cluster(3).settle();
    cluster.world.network.silent.add("node-1:1");
    // Only the leader's heartbeats have kept connections to the followers this busy.
    for (const pipe of cluster.world.network.pipes) pipe.isHeld = pipe.address !== "node-1:1" && pipe.writes > 15;
    await cluster.clock.advance(960);
    assertEquals(cluster.ids.map((id) => cluster.node(id).status().role), ["leader", "follower", "follower"]);
    await cluster.clock.advance(2_500);
    assertEquals(cluster.node(2).status().term, 2);
    for (const pipe of cluster.world.network.pipes) pipe.release();
  });

  it("a restarted follower does not campaign", async () => {
    await using cluster = await new Cluster(3).settle();
    cluster.kill(2);
    await cluster.clock.advance(10);
    const roles = new Set<string>();
    await cluster.start([2], {
      logger: { log: (_, __, fields) => void (fields?.from && roles.add(String(fields.to))) },
    });
    await cluster.clock.advance(500);
    assertEquals(roles, new Set(["follower"]));
  });
});

describe("at the start", () => {
  it("connected members serve at once, also after they were all killed", LANDING, async () => {
    for (const size of [2, 3, 5]) {
      await using cluster = await new Cluster(size).start();
      assertLess(await cluster.timeWrite(size), 30);
      await cluster.clock.advance(200);
      for (const id of cluster.ids) cluster.kill(id);
      await cluster.clock.advance(10);
      await cluster.start();
      assertLess(await cluster.timeWrite(size), 30);
    }
  });

  it("a majority with a member missing waits for the election timeout", async () => {
    await using cluster = await new Cluster(3).start();
    await cluster.timeWrite(1);
    for (const id of [1, 2, 3]) cluster.kill(id);
    await cluster.clock.advance(10);
    await cluster.start([1, 2]);
    assertGreaterOrEqual(await cluster.timeWrite(1), 1_000);
  });

  it("a sole voter serves at once after a crash, and on its first start if nobody can dial it", async () => {
    await using cluster = await new Cluster(1, { acceptJoins: true, cluster: { 1: "node-1:0" } }).start();
    assertLess(await cluster.timeWrite(1), 5);
    cluster.kill(1);
    await cluster.clock.advance(10);
    await cluster.start([1], { acceptJoins: false });
    assertLess(await cluster.timeWrite(1), 5);
  });

  it("a store that restarts is elected only after its program can listen to events", async () => {
    const world = pipeWorld();
    const { clock } = world;
    const storage = fileStorage("data", { disk: memoryDisk(), clock, recordBytes: 0 });
    const options = { id: 1, cluster: ["node-1:1"], clock, random: seededRandom(1), storage, logger: silentLogger };
    for (let run = 0; run < 2; run++) {
      const starting = replicate({ ...options, transport: world.transport(1) }, (n: number) => n + 1, 0);
      const roles: string[] = [];
      const listening = starting.then(async ({ node }) => {
        for await (const event of node.events()) if (event.type === "RoleChanged") roles.push(event.to);
      });
      const store = await clock.waitFor(starting);
      await clock.advance(run === 0 ? 400 : 100);
      assertEquals(roles.at(-1), "leader", `run ${run}`);
      for (let i = 0; i < 50; i++) await clock.waitFor(store.dispatch(null));
      await clock.waitFor(Promise.all([store.close(), listening]));
    }
  });

  it("a founder that has lost its data hears from its cluster before it would found another", LANDING, async () => {
    // `replicate`, `runOnLeader`, the tie-breaker and `serve --discover` accept joins.
    for (const [acceptJoins, downMs] of [10, 7_000, 7_070, 7_140].flatMap((ms) => [[false, ms], [true, ms]] as const)) {
      await using cluster = await new Cluster(1, { acceptJoins }).start();
      assertLess(await cluster.timeWrite(1), 410);
      await cluster.start([2], { join: true });
      await cluster.time(cluster.node(1).changeMembers({ add: new Map([[2, "node-2:1"]]) }));
      cluster.kill(1);
      cluster.disks.delete(1);
      await cluster.clock.advance(downMs);
      await cluster.start([1], acceptJoins ? { address: "node-1:1" } : {});
      assertEquals((await cluster.clock.waitFor(cluster.node(1).propose(1)))._tag, "Left");
      assertEquals((await cluster.clock.waitFor(cluster.node(1).stopped)).type, "Failed");
    }
  });
});
