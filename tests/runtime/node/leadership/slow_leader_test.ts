// Followers serve without the leader's disk, and replace a leader only if they would do much better.
import { assertEquals, assertGreater, assertLess, assertNotEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { wait } from "../../../../effects/base/clock/clock.ts";
import { memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import type { Codec } from "../../../../effects/machine/state_machine.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import { right } from "../../../support/either.ts";
import { Cluster, type CounterNode, type Wishes } from "../cluster.ts";
import { ExpiringCounter } from "../counter.ts";
import { landingTest } from "../../../support/tiers.ts";

/** A command takes as many bytes as its value. */
const SIZED: Codec<number> = { encode: (size) => new Uint8Array(size), decode: ({ length }) => E.right(length) };

/** Three nodes with adjustable disks, led by node 1. */
class Stage extends Cluster {
  readonly syncMs = new Map<number, number>();

  static async run(test: (stage: Stage) => Promise<void>, wishes: (id: number) => Wishes = () => ({})): Promise<void> {
    const stage = new Stage(3, 2);
    const { clock } = stage;
    for (const id of stage.members.keys()) {
      const disk = memoryDisk({ onSync: () => wait(stage.syncMs.get(id) ?? 0, clock) });
      const stateMachine = new ExpiringCounter();
      stateMachine.codec.command = SIZED;
      await stage.start(id, { storage: fileStorage("data", { disk, clock }), stateMachine, ...wishes(id) });
    }
    try {
      right(await stage.waitFor(stage.node(1).transferLeadership(1)));
      await clock.advance(3_000);
      await test(stage);
    } finally {
      await stage.close();
    }
  }

  get term(): number {
    return Math.max(...[...this.nodes.values()].map((node) => node.status().term));
  }

  /** Writes on `node` five times a second, without waiting for the results. */
  async write(node: CounterNode, ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 200) {
      void node.propose(1);
      await this.clock.advance(200);
    }
  }

  /** The duration of a request that must succeed. */
  async time(request: Promise<E.Either<unknown, unknown>>): Promise<number> {
    const began = this.clock.now();
    right(await this.waitFor(request));
    return this.clock.now() - began;
  }
}

Deno.test("a follower's read neither waits for the leader's disk nor sees expired state", () =>
  Stage.run(async (stage) => {
    stage.syncMs.set(1, 1_500);
    right(await stage.waitFor(stage.node(2).propose(1)));
    const fresh = stage.node(2).read(null);
    assertLess(await stage.time(fresh), 10);
    assertEquals(right(await fresh), 1);
    await stage.clock.advance(ExpiringCounter.TTL_MS);
    const expired = stage.node(2).read(null);
    assertLess(await stage.time(expired), 20);
    assertEquals(right(await expired), 0);
    assertEquals(stage.node(1).status().role, "leader");
  }));

const FAULTS: Readonly<Record<string, (stage: Stage) => void>> = {
  "slow links": ({ network }) => network.set({ minDelayMs: 400, maxDelayMs: 400 }, { from: 1 }),
  "lossy links": ({ network }) => network.set({ loss: 0.4 }, { from: 1 }),
  "no link to one follower": ({ network }) => network.cut(1, 3),
  "a slow disk that never stalls": ({ syncMs }) => void syncMs.set(1, 2_500),
  "a large command on a narrow link": (stage) => {
    stage.network.set({ bytesPerMs: 5 }, { from: 1 });
    void stage.node(1).propose(200_000);
  },
};

for (const [fault, inject] of Object.entries(FAULTS)) {
  landingTest(`a leader with ${fault} is replaced once`, () =>
    Stage.run(async (stage) => {
      inject(stage);
      await stage.write(stage.node(2), 10_000);
      const { term } = stage;
      assertNotEquals((await stage.leader([2, 3])).id, 1);
      assertLess(await stage.time(stage.node(3).propose(1)), 50);
      await stage.write(stage.node(2), 6_000);
      assertEquals(stage.term, term);
      const alerts = [2, 3].flatMap((id) => stage.node(id).journal.observations());
      const blamed = alerts.flatMap((seen) =>
        seen.type === "Alert" && /too slow to lead/.test(seen.what) ? seen.peer : []
      );
      assertEquals(new Set(blamed), new Set([1]));
    }));
}

const SHARED: Readonly<Record<string, (stage: Stage) => void>> = {
  "slow links": ({ network }) => network.set({ minDelayMs: 150, maxDelayMs: 200 }),
  "slow disks": ({ syncMs }) => [1, 2, 3].forEach((id) => syncMs.set(id, 2_500)),
  "a narrow link for a large command": (stage) => {
    stage.network.set({ bytesPerMs: 25 });
    void stage.node(2).propose(150_000, { timeoutMs: 20_000 });
  },
};

for (const [slowness, inject] of Object.entries(SHARED)) {
  landingTest(`the leader stays if every node has ${slowness}`, () =>
    Stage.run(async (stage) => {
      const { term } = stage;
      inject(stage);
      await stage.write(stage.node(3), 15_000);
      right(await stage.waitFor(stage.node(3).propose(1, { timeoutMs: 20_000 })));
      assertEquals(stage.term, term);
    }));
}

landingTest("a leader on another continent stays, unless its work needs a lease", () =>
  Stage.run(async (stage) => {
    const { network, term } = stage;
    for (const link of [{ from: 1 }, { to: 1 }]) network.set({ minDelayMs: 160, maxDelayMs: 165 }, link);
    await stage.write(stage.node(2), 12_000);
    assertEquals(stage.term, term);
    void stage.node(1).whileLeader(() => wait(60_000, stage.clock));
    await stage.write(stage.node(2), 8_000);
    assertNotEquals((await stage.leader()).id, 1);
  }));

landingTest("a slow leader stays if it has the highest priority", () =>
  Stage.run(async (stage) => {
    const { term } = stage;
    FAULTS["slow links"](stage);
    await stage.write(stage.node(2), 12_000);
    assertEquals(stage.term, term);
  }, (id) => ({ leaderPriority: id === 1 ? 1 : 0 })));

landingTest("if slowness follows the leadership, followers stop replacing leaders", () =>
  Stage.run(async (stage) => {
    const before = stage.term;
    for (let seconds = 0; seconds < 40; seconds++) {
      const { id } = await stage.leader();
      stage.network.set({ minDelayMs: 0.2, maxDelayMs: 1 });
      stage.network.set({ minDelayMs: 400, maxDelayMs: 400 }, { from: id });
      await stage.clock.advance(1_000);
    }
    assertGreater(stage.term, before);
    assertLess(stage.term, before + 3);
  }));

/** Delays everything that node `from` sends by `delayMs`, for `ms`. */
async function delayFor({ clock, network }: Stage, from: number, delayMs: number, ms: number): Promise<void> {
  network.set({ minDelayMs: delayMs, maxDelayMs: delayMs }, { from });
  await clock.advance(ms);
  network.set({ minDelayMs: 0.2, maxDelayMs: 1 }, { from });
}

landingTest("a leader stays if its links have recovered before the slowness is confirmed", async () => {
  // The outcome depends on when the probes are sent.
  for (const offsetMs of [0, 250, 500, 750]) {
    await Stage.run(async (stage) => {
      const { term } = stage;
      await stage.clock.advance(offsetMs);
      await delayFor(stage, 1, 400, 1_500);
      await stage.clock.advance(5_000);
      assertEquals(stage.term, term, `offset ${offsetMs} ms`);
    });
  }
});

landingTest(
  "a leader that served well at first is replaced in time, although its predecessors were slow too",
  () =>
    Stage.run(async (stage) => {
      for (let round = 1; round <= 3; round++) {
        const { id } = await stage.leader();
        await delayFor(stage, id, 400, 10_000);
        assertNotEquals((await stage.leader()).id, id, `round ${round}`);
        await stage.clock.advance(6_000);
      }
    }),
);
