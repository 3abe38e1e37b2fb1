import { assertEquals, assertLess, assertLessOrEqual, assertRejects } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { Log } from "../../../../core/log.ts";
import { budgetWithinHeap } from "../../../../effects/kv/machine/cluster_limits.ts";
import { needsCollection } from "../../../../effects/kv/serve/garbage_limit.ts";
import { memoryShares } from "../../../../effects/runtime/node/contract/memory_budget.ts";
import { right } from "../../../support/either.ts";
import { entriesOf } from "../../storage/persists.ts";
import { Cluster } from "../cluster.ts";
import { Counter } from "../counter.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

const MIB = 2 ** 20;

/** Each command adds 1 and takes 1 MiB in the log. */
class HeavyCounter extends Counter {
  unblocked = Promise.resolve();
  override readonly codec = {
    ...new Counter().codec,
    command: { encode: () => new Uint8Array(MIB), decode: () => E.right(1) },
  };
  override apply(batch: { readonly commands: readonly number[] }) {
    return this.unblocked.then(() => super.apply(batch));
  }
}

describe("the memory budget", () => {
  it("leaves room for the runtime at every size", () => {
    for (const mib of [256, 300, 512, 4096]) {
      assertLessOrEqual(Object.values(memoryShares(mib * MIB)).reduce((a, b) => a + b) / MIB, mib - 160);
    }
  });

  it("is rejected if it is too small", async () => {
    await assertRejects(() => new Cluster(1).start(1, { memoryBytes: 256 }), Error, "`memoryBytes` must be at least");
  });

  it("bounds the log on the leader and on a follower whose apply is stalled", LANDING, async () => {
    const cluster = new Cluster(3);
    const machines = [new HeavyCounter(), new HeavyCounter(), new HeavyCounter()];
    for (const [i, stateMachine] of machines.entries()) {
      await cluster.start(i + 1, { stateMachine, memoryBytes: 256 * MIB });
    }
    const [leader, follower] = [await cluster.leader(), await cluster.follower()];
    const { promise, resolve } = Promise.withResolvers<void>();
    machines[follower.id - 1].unblocked = promise;
    for (let i = 0; i < 30; i++) {
      right(await cluster.waitFor(leader.propose(1)));
      for (const node of [leader, follower]) assertLess(node.status().last - node.status().first, 23);
    }
    resolve();
    assertEquals(await cluster.waitFor(follower.read(null)), E.right(30));
    await cluster.close();
  });

  it("is not undermined by compacted entries that the log still references", () => {
    const log = Log.after().append(entriesOf(1, 1500, 1));
    for (const index of [10, 1024, 1400]) {
      const referenced = JSON.stringify(log.compact(index)).matchAll(/"index":(\d+)/g).map((match) => Number(match[1]));
      assertEquals(Math.min(...referenced), index);
    }
  });

  it("forces a garbage collection only near the limit and after allocations", () => {
    assertEquals([[90, 5], [60, 20], [70, 5]].map(([rss, growth]) => needsCollection(100, rss, growth)), [
      true,
      false,
      false,
    ]);
  });
});

Deno.test("a heap that is smaller than the budget lowers it, unless the largest request fits", () => {
  // Deno reserves 96 MiB of the heap for new objects.
  const shared = (budgetMib: number, heapMib: number): number =>
    budgetWithinHeap(budgetMib * 2 ** 20, (heapMib - 96) * 2 ** 20) / 2 ** 20;
  assertEquals([shared(1_024, 512), shared(Infinity, 512)], [512, 512]);
  assertEquals([shared(256, 256), shared(1_024, 1_024), shared(16_384, 4_096)], [256, 1_024, 16_384]);
  assertEquals([shared(Infinity, 2_048), shared(Infinity, Infinity)], [Infinity, Infinity]);
});
