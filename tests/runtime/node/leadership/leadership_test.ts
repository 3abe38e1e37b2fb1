import { assertEquals, assertGreater, assertNotEquals, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import { left, right } from "../../../support/either.ts";
import type { Cluster, CounterNode } from "../cluster.ts";
import { applyValve, ledByNode1, Valve } from "../faults.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

/** Loops over `whileLeader` on nodes and records who is working. */
class Workers {
  readonly active = new Set<number>();
  readonly fences: number[] = [];
  maxActive = 0;

  constructor(cluster: Cluster) {
    for (const node of cluster.nodes.values()) void this.loop(node);
  }

  async loop(node: CounterNode): Promise<void> {
    const work = (signal: AbortSignal, fence: number) =>
      new Promise<void>((resolve) => {
        this.fences.push(fence);
        this.maxActive = Math.max(this.maxActive, this.active.add(node.id).size);
        signal.onabort = () => resolve(void this.active.delete(node.id));
      });
    while (E.isRight(await node.whileLeader(work)));
  }
}

describe("whileLeader", LANDING, () => {
  for (const [electionMs, heartbeatMs] of [[200, 100], [300, 100], [40, 20]]) {
    it(`runs without interruption with electionMs ${electionMs} and heartbeatMs ${heartbeatMs}`, async () => {
      const cluster = await ledByNode1(() => ({ electionMs, heartbeatMs }));
      const workers = new Workers(cluster);
      await cluster.clock.advance(10 * electionMs);
      assertEquals([[...workers.active], workers.fences.length], [[1], 1]);
      await cluster.close();
    });
  }

  it("logs why it cannot start if round trips outlast the lease", async () => {
    const lines: string[] = [];
    const cluster = await ledByNode1(() => ({ electionMs: 200, logger: { log: (_, line) => void lines.push(line) } }));
    cluster.network.set({ minDelayMs: 40, maxDelayMs: 40 });
    const workers = new Workers(cluster);
    await cluster.clock.advance(3_000);
    assertEquals([workers.maxActive, lines.filter((line) => line.includes("Increase electionMs")).length], [0, 1]);
    await cluster.close();
  });

  it("logs why it is aborted if the lease lapses, but not after a transfer", async () => {
    const lines: string[] = [];
    const cluster = await ledByNode1(() => ({ logger: { log: (_, line) => void lines.push(line) } }));
    const warnings = (): number => lines.filter((line) => line.includes("lease lapsed")).length;
    const { fences } = new Workers(cluster);
    await cluster.clock.advance(500);
    cluster.isolate(1);
    await cluster.clock.advance(700);
    cluster.network.healAll();
    await cluster.clock.advance(1_000);
    assertEquals([fences, warnings()], [[fences[0], fences[0]], 1]);
    await cluster.waitFor(cluster.node(1).transferLeadership(2));
    await cluster.clock.advance(500);
    await cluster.waitFor(cluster.node(2).transferLeadership(3));
    assertEquals(warnings(), 1);
    await cluster.close();
  });

  for (const end of ["transferLeadership", "close"] as const) {
    it(`is aborted before other code runs once ${end} has sent TimeoutNow`, async () => {
      const activeAfterSend: number[] = [];
      let onSend = (): void => {};
      const cluster = await ledByNode1(() => ({
        recorder: {
          begin() {},
          close: () => Promise.resolve(),
          folded(_message, _node, outbox) {
            if (!outbox.some((effect) => effect.type === "Send" && effect.message.type === "TimeoutNow")) return;
            onSend();
          },
        },
      }));
      const workers = new Workers(cluster);
      await cluster.clock.advance(500);
      assertEquals([...workers.active], [1]);
      onSend = () => queueMicrotask(() => activeAfterSend.push(workers.active.size));
      await cluster.waitFor<unknown>(cluster.node(1)[end]());
      assertEquals(activeAfterSend, [0]);
      await cluster.close();
    });
  }

  it("resumes with a higher fence after a failed transfer", async () => {
    const cluster = await ledByNode1();
    const workers = new Workers(cluster);
    await cluster.clock.advance(500);
    cluster.network.setFilter((_from, to, parcel) =>
      to !== 3 || parcel.type !== "Message" || parcel.message.type !== "TimeoutNow"
    );
    left(await cluster.waitFor(cluster.node(1).transferLeadership(3)));
    await cluster.clock.advance(1_000);
    assertEquals([workers.active.size, workers.maxActive], [1, 1]);
    assertGreater(workers.fences[1], workers.fences[0]);
    await cluster.close();
  });

  it("is exclusive when the leader has a longer election timeout", async () => {
    const cluster = await ledByNode1((id) => ({ electionMs: id === 1 ? 5_000 : 400 }));
    const workers = new Workers(cluster);
    await cluster.clock.advance(500);
    assertEquals([...workers.active], [1]);
    cluster.isolate(1);
    await cluster.clock.advance(3_000);
    assertEquals([workers.fences.length, workers.maxActive], [2, 1]);
    await cluster.close();
  });

  for (const connectedMs of [0, 6_000]) {
    it(
      `is exclusive when followers restart with a shorter timeout ${connectedMs} ms before a partition`,
      LANDING,
      async () => {
        const cluster = await ledByNode1(() => ({ electionMs: 5_000 }));
        const workers = new Workers(cluster);
        await cluster.clock.advance(500);
        for (const id of [2, 3, 2, 3]) {
          await cluster.stop(id);
          void workers.loop(await cluster.start(id, { electionMs: 400 }));
        }
        await cluster.clock.advance(connectedMs);
        assertEquals([...workers.active], [1]);
        cluster.isolate(1);
        await cluster.clock.advance(8_000);
        assertEquals([workers.active.size, workers.active.has(1), workers.maxActive], [1, false, 1]);
        await cluster.close();
      },
    );
  }

  it("starts only after the entries of earlier terms are applied", async () => {
    const cluster = await ledByNode1();
    const valve = applyValve(cluster, 2);
    valve.close();
    right(await cluster.waitFor(cluster.node(1).propose(7)));
    const seen = cluster.node(2).whileLeader(() => Promise.resolve(cluster.counter(2).value));
    right(await cluster.waitFor(cluster.node(1).transferLeadership(2)));
    await cluster.clock.advance(1_000);
    valve.open();
    assertEquals(await cluster.waitFor(seen), E.right(7));
    await cluster.close();
  });
});

describe("a stalled leader", LANDING, () => {
  for (const component of ["disk", "stateMachine"] as const) {
    it(`reports a hung ${component} and transfers leadership`, async () => {
      const sync = new Valve();
      const disk = memoryDisk({ onSync: sync.passed });
      const cluster = await ledByNode1((id, { clock }) =>
        id === 1 ? { storage: fileStorage("data", { disk, clock }) } : {}
      );
      const valve = component === "disk" ? sync : applyValve(cluster, 1);
      const workers = new Workers(cluster);
      valve.close();
      void cluster.node(1).propose(1);
      await cluster.clock.advance(5_000);
      const next = await cluster.leader();
      assertNotEquals(next.id, 1);
      assertEquals([[...workers.active], workers.maxActive], [[next.id], 1]);
      assertEquals([cluster.node(1).status().stalled, next.status().members[0].stalled], [component, component]);
      assertEquals(await cluster.waitFor(next.propose(1)), E.right(2));
      valve.open();
      await cluster.clock.advance(500);
      assertEquals(cluster.node(1).status().stalled, undefined);
      await cluster.close();
    });
  }

  it("keeps leading if the same command stalls every node", async () => {
    const cluster = await ledByNode1();
    const { term } = cluster.node(1).status();
    const valves = [1, 2, 3].map((id) => applyValve(cluster, id));
    for (const valve of valves) valve.close();
    void cluster.node(1).propose(1);
    await cluster.clock.advance(6_000);
    assertEquals(cluster.node(1).status().term, term);
    for (const valve of valves) valve.open();
    await cluster.close();
  });
});

describe("a stalled follower", () => {
  async function withStalled(ids: readonly number[]): Promise<[Cluster, () => Promise<void>]> {
    const cluster = await ledByNode1();
    const valves = ids.map((id) => applyValve(cluster, id));
    for (const valve of valves) valve.close();
    right(await cluster.waitFor(cluster.node(1).propose(1)));
    await cluster.clock.advance(4_000);
    return [cluster, () => (valves.forEach((valve) => valve.open()), cluster.close())];
  }

  it("leaves the election to a healthy voter", LANDING, async () => {
    for (const stalled of [2, 3]) {
      const [cluster, close] = await withStalled([stalled]);
      await cluster.stop(1);
      assertEquals((await cluster.leader()).id, 5 - stalled);
      await close();
    }
  });

  it("does not accept a transfer", async () => {
    const [cluster, close] = await withStalled([2]);
    left(await cluster.waitFor(cluster.node(1).transferLeadership(2)));
    assertEquals((await cluster.leader()).id, 1);
    await close();
  });

  it("is elected if no healthy voter is left", LANDING, async () => {
    const [cluster, close] = await withStalled([2, 3]);
    await cluster.stop(1);
    assertEquals((await cluster.leader()).status().stalled, "stateMachine");
    await close();
  });
});

describe("leaderPriority", LANDING, () => {
  it("moves leadership to the highest healthy priority, and back after a restart", async () => {
    const cluster = await ledByNode1((id) => ({ leaderPriority: id, electionMs: 400 }));
    const settledLeader = async (): Promise<number> => {
      await cluster.clock.advance(5_000);
      return (await cluster.leader()).id;
    };
    assertEquals(await settledLeader(), 3);
    await cluster.stop(3);
    assertEquals(await settledLeader(), 2);
    await cluster.start(3, { leaderPriority: 3, electionMs: 400 });
    assertEquals(await settledLeader(), 3);
    assertEquals(cluster.node(1).status().members.map(({ leaderPriority }) => leaderPriority), [1, 2, 3]);
    await cluster.close();
  });

  it("can be lowered before a transfer, so that leadership does not return", async () => {
    const cluster = await ledByNode1((id) => ({ leaderPriority: id === 1 ? 9 : 0, electionMs: 60, heartbeatMs: 20 }));
    await cluster.clock.advance(1_000);
    cluster.node(1).setLeaderPriority(0);
    right(await cluster.waitFor(cluster.node(1).transferLeadership(2)));
    const { term } = cluster.node(2).status();
    await cluster.clock.advance(3_000);
    assertEquals([(await cluster.leader()).id, cluster.node(2).status().term], [2, term]);
    cluster.node(3).setLeaderPriority(1);
    await cluster.clock.advance(3_000);
    assertEquals((await cluster.leader()).id, 3);
    assertThrows(() => cluster.node(3).setLeaderPriority(-1), RangeError, "non-negative integer, got -1");
    await cluster.close();
  });
});

describe("electionMs", LANDING, () => {
  for (const heartbeatMs of [100, 410, 650]) {
    it(`passes between the last heartbeat and a campaign, with heartbeatMs ${heartbeatMs}`, async () => {
      for (let phase = 0; phase < 8; phase++) {
        const cluster = await ledByNode1(() => ({ electionMs: 1_000, heartbeatMs }));
        await cluster.clock.advance(phase * 1_030);
        right(await cluster.waitFor(cluster.node(1).read(null))); // its heartbeats arrive between two ticks
        cluster.isolate(1);
        await cluster.clock.advance(990);
        assertEquals([2, 3].map((id) => cluster.node(id).status().role), ["follower", "follower"]);
        await cluster.close();
      }
    });
  }
});

for (const id of [1, 2]) {
  it(`a closed ${id === 1 ? "leader" : "follower"} rejects every request`, async () => {
    const cluster = await ledByNode1();
    const node = cluster.node(id);
    await cluster.waitFor(node.close({ transferLeadership: false }));
    const requests: Promise<E.Either<{ type: string }, unknown>>[] = [
      ...[node.transferLeadership(), node.transferLeadership(3), node.changeMembers({ remove: [3] })],
      ...[node.propose(1), node.read(null), node.barrier(), node.openSession(), node.resetTime(), node.backup()],
      ...[node.repairFrom!(3), node.whileLeader(() => Promise.resolve())],
    ];
    const results = await cluster.waitFor(Promise.all(requests));
    assertEquals(results.map((result) => left(result).type), results.map(() => "Rejected"));
    await cluster.close();
  });
}
