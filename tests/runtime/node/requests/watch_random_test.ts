/**
 * Watchers switch between nodes during crashes, partitions and compaction. Each maintains a copy of the state machine,
 * which must have no gaps or duplicates.
 */
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { type Random, seededRandom } from "../../../../effects/base/random/random.ts";
import { times } from "../../../support/times.ts";
import { Cluster, type CounterNode } from "../cluster.ts";
import { Counter } from "../counter.ts";
import { landingTest } from "../../../support/tiers.ts";

const COMMANDS = 100;

class Run {
  readonly #cluster: Cluster;
  readonly #random: Random;
  /** The event reported for each index. */
  readonly #told = new Map<string, string>();

  constructor(cluster: Cluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;
  }

  /** Proposes 1, 2, 3 and so on, repeating most commands with the same idempotency key. */
  async write(): Promise<void> {
    for (let by = 1; by <= COMMANDS; by++) {
      const idempotencyKey = `${by}`;
      for (let again = this.#below(3); again >= 0; again--) {
        while (E.isLeft(await this.#node().propose(by, { idempotencyKey, timeoutMs: 1_000 }))) await this.#pause(50);
      }
      await this.#pause(50);
    }
  }

  /** Watches the counter until it has seen every command. */
  async follow(): Promise<readonly number[]> {
    const { clock } = this.#cluster;
    const copy = new Counter();
    for (let after = 0; copy.added.length < COMMANDS;) {
      const leaves = new AbortController();
      const cancel = clock.after(this.#below(800), () => leaves.abort());
      const slowness = this.#below(2) * 40;
      for await (const event of this.#node().watch({ after, signal: leaves.signal })) {
        assert(event.type !== "Missed" && event.index > after, `${JSON.stringify(event)} after ${after}`);
        const { command, index, time, type } = { command: null, ...event };
        const told = this.#told.get(`${type} ${index}`) ?? `${time} ${command}`;
        assertEquals(`${time} ${command}`, told, `another node has told something else of ${index}`);
        this.#told.set(`${type} ${index}`, told);
        if (event.type === "Snapshot") await copy.restore(event.chunks);
        if (event.type === "Applied") copy.apply({ commands: [event.command] });
        after = index;
        if (slowness > 0) await this.#pause(slowness);
      }
      cancel();
      await this.#pause(20);
    }
    return copy.added;
  }

  #node(): CounterNode {
    const nodes = [...this.#cluster.nodes.values()];
    return nodes[this.#below(nodes.length)];
  }

  #pause(most: number): Promise<void> {
    return new Promise((resolve) => void this.#cluster.clock.after(1 + this.#below(most), resolve));
  }

  #below(most: number): number {
    return Math.floor(this.#random.next() * most);
  }
}

landingTest("watchers that switch nodes see identical events without gaps", async () => {
  for (let seed = 1; seed <= times(50, 3); seed++) {
    const random = seededRandom(seed);
    const wishes = { compaction: { entries: 20, keep: 5 } };
    const cluster = await Cluster.started(3, wishes, seed);
    const run = new Run(cluster, random);
    const results = Promise.all([run.write(), run.follow(), run.follow(), run.follow()]);
    let isOver = false;
    results.then(() => isOver = true, () => isOver = true);
    for (let faults = 0; !isOver; faults++) {
      assert(faults < 100, `seed ${seed} takes too long`);
      const id = 1 + Math.floor(random.next() * 3);
      await cluster.clock.runUntil(() => isOver, 1_000);
      if (random.next() < 0.5) {
        await cluster.stop(id);
        await cluster.clock.runUntil(() => isOver, 500);
        await cluster.start(id, wishes);
      } else {
        cluster.isolate(id);
        await cluster.clock.runUntil(() => isOver, 2_000);
        cluster.network.healAll();
      }
    }
    const [, ...followed] = await results;
    const { added } = cluster.counter((await cluster.leader()).id);
    assertEquals(followed, [added, added, added], `seed ${seed}`);
    await cluster.close();
  }
});
