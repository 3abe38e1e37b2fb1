// How the processes of a store take turns. Every message takes 1 ms and an fsync no time, so a millisecond is a hop.
//
// The processes take turns, because each runs its actions on the state that the previous one has committed. One batch
// from each of three processes takes five round trips in a row:
// - 3: an append and its response, for each batch. Needed for replication.
// - 2: the previous commit's index to a follower, and its batch to the leader. Needed for running each action in the
//   process that dispatched it.
import { assertAlmostEquals, assertEquals, assertLess } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { wait } from "../../../effects/base/clock/clock.ts";
import { replicate, type ReplicatedStore } from "../../../effects/embedded/mod.ts";
import type { StoreNode } from "../../../effects/embedded/replicate/store_machine.ts";
import { Turns } from "../../../effects/embedded/replicate/turns.ts";
import { simulatedWorld } from "./world.ts";
import { RELEASE } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

type Counter = ReplicatedStore<number, number>;

/** Three stores, the leader first. */
async function started(seed = 1) {
  const world = simulatedWorld(3, seed);
  world.network.set({ minDelayMs: 1, maxDelayMs: 1 });
  const add = (sum: number, by: number): number => sum + by;
  const all = await world.run(Promise.all(world.ids.map((id) => replicate(world.options(id), add, 0))));
  await world.run(Promise.all(all.map((store) => store.read())));
  await world.clock.advance(1_000);
  const stores = all.toSorted((a, b) => Number(b.isLeader) - Number(a.isLeader));
  const doneAt = new Map<Counter, number[]>(stores.map((store) => [store, []]));
  let isWriting = true;
  return {
    ...world,
    stores,
    entries: (): number => stores[0].node.status().last,
    /** The times at which a store's dispatches resolved, from `since` on. */
    times: (store: Counter, since = 0): readonly number[] => doneAt.get(store)!.filter((time) => time >= since),
    /** Lets one caller in each of `writers` dispatch again and again. */
    write(writers: readonly Counter[], pauseMs = 0): void {
      writers.forEach(async (store) => {
        while (isWriting && await store.dispatch(1).then(() => true, () => false)) {
          doneAt.get(store)!.push(world.clock.now());
          if (pauseMs > 0) await wait(pauseMs, world.clock);
        }
      });
    },
    stopWriting: (): void => void (isWriting = false),
  };
}

describe("the turns of a store's writers", () => {
  for (const pauseMs of [0, 1]) {
    it(
      `take three entries and five round trips for three batches, if callers pause for ${pauseMs} ms`,
      RELEASE,
      async () => {
        const { clock, entries, stores, times, write } = await started();
        write(stores, pauseMs);
        await clock.advance(100);
        const [since, before] = [clock.now(), entries()];
        await clock.advance(300);
        for (const store of stores) assertAlmostEquals(times(store, since).length, 30, 1);
        assertAlmostEquals(entries() - before, 90, 1);
      },
    );
  }

  it("end with one pass for each writer, after which a dispatch needs one entry and no wait", async () => {
    const { clock, entries, run, stopWriting, stores, write } = await started();
    write(stores);
    await clock.advance(100);
    stopWriting();
    const busy = entries();
    await clock.advance(30);
    assertLess(entries() - busy, 7);
    for (const store of stores) {
      const [before, began] = [entries(), clock.now()];
      await run(store.dispatch(1));
      assertEquals([entries() - before, clock.now() - began], [1, store.isLeader ? 2 : 4]);
      await clock.advance(10);
    }
  });

  it("do not wait for a follower whose process has ended, at any point of the rotation", RELEASE, async () => {
    for (let ms = 0; ms < 10; ms++) {
      const { clock, stores, times, write } = await started();
      write(stores);
      await clock.advance(100 + ms);
      const since = clock.now();
      void (stores[1].node as unknown as Pick<Counter, "close">).close(); // the node alone, which passes no turn
      await clock.advance(100);
      for (const store of [stores[0], stores[2]]) {
        assertLess(longestGap([since, ...times(store, since), clock.now()]), 35);
      }
    }
  });

  it("do not wait for a leader that fell silent, once there is a new one", RELEASE, async () => {
    for (let ms = 0; ms < 10; ms++) {
      const { clock, network, stores: [old, ...others], times, write } = await started(ms + 1);
      // The old leader's place stays in the queue, with a long turn, if its last commit was slow.
      write([old, ...others]);
      await clock.advance(100);
      network.set({ minDelayMs: 400, maxDelayMs: 400 });
      await clock.advance(5_000);
      network.set({ minDelayMs: 1, maxDelayMs: 1 });
      await clock.advance(400 + ms);
      network.setFilter((from, to) => from !== old.node.id && to !== old.node.id);
      await clock.runUntil(() => others.some(({ isLeader }) => isLeader), 10_000);
      const elected = clock.now();
      await clock.advance(100);
      for (const store of others) assertLess((times(store, elected)[0] ?? Infinity) - elected, 30, `after ${ms} ms`);
    }
  });

  it("skip a disconnected writer only briefly, because it may be alive and reach the leader", () => {
    const turns = new Turns();
    const delayAfterAsking = (now: number): number | null => {
      turns.checkConnections([{ id: 2, connected: false }], now);
      turns.observe({ writer: 2, turnMs: 250 }, false, now);
      return turns.delayMs(3, now);
    };
    assertEquals([0, 50, 150].map(delayAfterAsking), [0, 0, null]);
  });
});

Deno.test("dispatch retries a failed proposal at once, but does not spin if it keeps failing", async () => {
  const { clock, run, stores: [leader] } = await started();
  const node = leader.node as unknown as StoreNode;
  const propose = node.propose.bind(node);
  let failures = 0;
  node.propose = (...args) =>
    failures-- > 0
      ? Promise.resolve(E.left({ type: "Rejected", reason: "SteppedDown", leader: O.none }))
      : propose(...args);
  for (const [count, expectedMs] of [[1, 0], [6, 500]]) {
    await clock.advance(1_000);
    failures = count;
    const began = clock.now();
    await run(leader.dispatch(1));
    assertAlmostEquals(clock.now() - began, expectedMs, 20);
  }
});

function longestGap(times: readonly number[]): number {
  return Math.max(...times.slice(1).map((time, i) => time - times[i]));
}
