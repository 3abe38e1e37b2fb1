import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { majorityDate } from "../../../../effects/runtime/node/requests/cluster_clock.ts";
import type { Batch } from "../../../../effects/machine/state_machine.ts";
import { LogTime } from "../../../../effects/runtime/session/log_time.ts";
import { right } from "../../../support/either.ts";
import type { Cluster, Wishes } from "../cluster.ts";
import { Counter } from "../counter.ts";
import { ledByNode1, skewedClock } from "../faults.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

const YEAR_MS = 365 * 86_400_000;

/** A lock. A command takes it for that many milliseconds and returns log time. A query returns 1 while it is held. */
class Lock extends Counter {
  #until: number | null = null;

  override apply({ commands, time = 0 }: Batch<number, number>): readonly number[] {
    if (this.#until !== null && this.#until <= time) this.#until = null;
    for (const ttl of commands) if (ttl > 0) this.#until = time + ttl;
    return commands.map(() => time);
  }

  override query(): number {
    return Number(this.#until !== null);
  }

  due(): number | null {
    return this.#until;
  }
}

async function setUp(leaseReads = false) {
  const errors = [0, 0, 0];
  const warnings: string[] = [];
  const settings = (id: number, { clock }: Cluster): Wishes => ({
    stateMachine: new Lock(),
    clock: skewedClock(clock, () => errors[id - 1]),
    leaseReads,
    logger: { log: (level, message) => void (level === "warn" && warnings.push(`${id}: ${message}`)) },
  });
  const cluster = await ledByNode1(settings);
  /** Takes the lock, and returns how far log time is from the true date. */
  const lock = async (ttl: number): Promise<number> =>
    Math.abs(right(await cluster.waitFor(cluster.node(1).propose(ttl))) - cluster.clock.date());
  const isHeld = async (id = 1): Promise<boolean> => right(await cluster.waitFor(cluster.node(id).read(null))) === 1;
  const restart = async (downMs: number, ids: readonly number[]): Promise<void> => {
    for (const id of [1, 2, 3]) await cluster.stop(id);
    await cluster.clock.advance(downMs);
    for (const id of ids) await cluster.start(id, settings(id, cluster));
  };
  return { cluster, errors, isHeld, lock, restart, warnings };
}

describe("one wrong clock", LANDING, () => {
  for (const errorMs of [YEAR_MS, -YEAR_MS]) {
    for (const [wrong, down] of [[1, 0], [1, 3], [2, 3]]) {
      it(`changes no expiry: node ${wrong} is ${errorMs > 0 ? "ahead" : "behind"}, ${down ? 2 : 3} nodes run`, async () => {
        const { cluster, errors, isHeld, lock, warnings } = await setUp();
        await lock(9_000);
        if (down > 0) await cluster.stop(down);
        errors[wrong - 1] = errorMs;
        assertLess(await lock(0), 30);
        await cluster.clock.advance(8_800);
        assertLess(await lock(0), 30);
        assertEquals(await isHeld(), true);
        await cluster.clock.advance(250);
        assertEquals(await isHeld(), false);
        assertEquals(warnings.filter((line) => line.includes("clock differs")).map((line) => line[0]), [`${wrong}`]);
        await cluster.close();
      });
    }
  }

  it("is ignored after a restart of a bare majority", async () => {
    const { cluster, errors, lock, restart } = await setUp();
    errors[0] = YEAR_MS;
    await restart(60_000, [1, 2]);
    assertLess(await lock(0), 30);
    await cluster.close();
  });
});

describe("a linearizable read", () => {
  for (const leaseReads of [false, true]) {
    it(`sees an expiry before the next tick (leaseReads: ${leaseReads})`, async () => {
      const { cluster, isHeld, lock } = await setUp(leaseReads);
      for (const id of [1, 2, 3, 1]) {
        await lock(25);
        assertEquals(await isHeld(id), true);
        await cluster.clock.advance(25);
        assertEquals(await isHeld(id), false);
      }
      await cluster.close();
    });
  }

  it("sees an expiry that fell into an outage", async () => {
    const { cluster, lock, restart } = await setUp();
    await lock(10_000);
    await restart(20_000, [1, 2, 3]);
    const reads = await cluster.waitFor(Promise.all([1, 2, 3].map((id) => cluster.node(id).read(null))));
    assertEquals(reads.map(right), [0, 0, 0]);
    await cluster.close();
  });
});

describe("resetTime", () => {
  it("undoes a jump caused by a majority of clocks, durably", async () => {
    const { cluster, errors, lock, restart } = await setUp();
    errors.fill(YEAR_MS);
    await cluster.clock.advance(200);
    await lock(0);
    errors.fill(0);
    await cluster.clock.advance(200);
    assertGreater(await lock(0), YEAR_MS - 1_000);
    assertGreater(cluster.node(2).status().timeAheadMs ?? 0, YEAR_MS - 1_000);
    right(await cluster.waitFor(cluster.node(2).resetTime()));
    assertLess(await lock(0), 30);
    assertEquals(cluster.node(2).status().timeAheadMs, undefined);
    await cluster.waitFor(cluster.node(1).compact());
    await restart(0, [1, 2, 3]);
    assertLess(await lock(0), 30);
    await cluster.close();
  });

  it("is not undone by a timestamp written before the reset was applied", () => {
    const time = new LogTime();
    for (const [at, resets] of [[9_000, 0], [100, 1], [9_010, 0]]) {
      time.advance({ time: at, resets, rememberMs: 10, replyBytes: 10 });
    }
    assertEquals(time.now, 100);
  });
});

describe("majorityDate", () => {
  const evidence = { voterCount: 5, expected: null, logTime: 0 };

  it("outvotes any minority", () => {
    assertEquals(majorityDate({ ...evidence, dates: [9e9, 9e9, 100, 101, 102] }), 102);
    assertEquals(majorityDate({ ...evidence, dates: [0, 0, 100, 101, 102], expected: 0 }), 100);
  });

  it("does not trust fewer clocks than a majority", () => {
    assertEquals(majorityDate({ ...evidence, dates: [9e9, 9e9] }), null);
    assertEquals(majorityDate({ ...evidence, dates: [9e9, 9e9], expected: 100 }), 100);
  });
});
