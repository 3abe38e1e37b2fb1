/** Log time is the same on every replica. */
import { assert, assertEquals, assertGreater } from "@std/assert";
import type { Batch } from "../../../../effects/machine/state_machine.ts";
import { left, right } from "../../../support/either.ts";
import { Cluster, withCluster } from "../cluster.ts";
import { Counter } from "../counter.ts";
import { skewedClock } from "../faults.ts";

/** Records the log time of commands and queries. */
class TimedCounter extends Counter {
  /** The time of each command, and of each batch without any. */
  readonly times: number[] = [];
  readonly empty: number[] = [];
  asked = 0;
  dueAt: number | null = null;

  override apply(batch: Batch<number, number>): readonly number[] | Promise<readonly number[]> {
    const { commands, time = -1 } = batch;
    for (const _ of commands) this.times.push(time);
    if (commands.length === 0) this.empty.push(time);
    if (this.dueAt !== null && this.dueAt <= time) this.dueAt = null;
    return super.apply(batch);
  }

  override query(_query?: null, at?: { readonly time: number }): number {
    this.asked = at?.time ?? -1;
    return super.query();
  }

  due(): number | null {
    return this.dueAt;
  }
}

async function timedCluster(
  errors: readonly (() => number)[],
): Promise<[Cluster, TimedCounter[]]> {
  const cluster = new Cluster(errors.length);
  const counters = errors.map(() => new TimedCounter());
  for (const [i, error] of errors.entries()) {
    const transport = cluster.network.transport(`node-${i + 1}`);
    await cluster.start(i + 1, { stateMachine: counters[i], clock: skewedClock(cluster.clock, error), transport });
  }
  return [cluster, counters];
}

/** Adds to the counter, and waits until every node has applied it. */
async function add(cluster: Cluster, by: number, idempotencyKey?: string): Promise<void> {
  const leader = await cluster.leader();
  const added = await cluster.waitFor(leader.propose(by, { idempotencyKey }));
  right(added);
  await cluster.clock.advance(110);
}

Deno.test("replicas agree on each command's time, which increases despite wrong clocks", async () => {
  let jump = 0;
  const [cluster, counters] = await timedCluster([() => -3_600_000, () => jump, () => 60_000]);
  for (let round = 0; round < 12; round++) {
    for (let by = 1; by <= 3; by++) await add(cluster, by);
    if (round % 3 !== 2) continue;
    jump = round * -10_000;
    await cluster.waitFor((await cluster.leader()).transferLeadership());
  }
  const [{ times }] = counters;
  assertEquals(times.length, 36);
  for (const counter of counters) assertEquals(counter.times, times);
  for (let i = 1; i < times.length; i++) assert(times[i] > times[i - 1], times.join());
  await cluster.waitFor(cluster.node(1).read(null));
  assertEquals(counters[0].asked, times[35]);
  await cluster.close();
});

Deno.test("a leader whose date is NaN keeps working", async () => {
  const [cluster, [{ times }]] = await timedCluster([() => NaN]);
  for (let by = 1; by <= 3; by++) await add(cluster, by);
  assert(times[0] >= 0 && times[2] > times[1], times.join());
  await cluster.close();
});

Deno.test("a new cluster has log time from its first command, even with an absent member", async () => {
  const cluster = new Cluster(3);
  const counters = [new TimedCounter(), new TimedCounter(), new TimedCounter()];
  for (const id of [1, 2, 3]) await cluster.start(id, { stateMachine: counters[id - 1] });
  await cluster.met();
  await cluster.stop(3);
  right(await cluster.waitFor(cluster.node(1).propose(1))); // nobody leads yet
  await cluster.start(3, { stateMachine: counters[2] });
  await cluster.clock.advance(2_000);
  assertGreater(counters[0].times[0], 1_700_000_000_000);
  for (const { times } of counters) assertEquals(times, counters[0].times);
  await cluster.close();
});

Deno.test("an idle leader appends one timestamp when something expires", async () => {
  const [cluster, counters] = await timedCluster([() => 0, () => 0, () => 0]);
  await cluster.clock.advance(1_000);
  await add(cluster, 1);
  const due = counters[0].times[0] + 10_000;
  for (const counter of counters) counter.dueAt = due;
  await cluster.clock.advance(9_500);
  assertEquals(counters.map(({ empty }) => empty), [[], [], []]);
  await cluster.clock.advance(20_000);
  const [{ empty }] = counters;
  assert(empty.length === 1 && empty[0] >= due && empty[0] < due + 300, `${empty} ${due}`);
  for (const counter of counters) assertEquals([counter.empty, counter.dueAt], [empty, null]);
  await cluster.close();
});

Deno.test("a key is kept for the retention period regardless of other keys, then evicted", async () => {
  const sessions = { entries: 1_000_000, sessions: 5, max: 50 };
  await withCluster(1, { requestTimeoutMs: 200, sessions }, async (cluster) => {
    await add(cluster, 1, "key");
    const others = Array.from({ length: 49 }, (_, i) => cluster.node(1).propose(0, { idempotencyKey: `other ${i}` }));
    await cluster.waitFor(Promise.all(others));
    await add(cluster, 1, "key");
    assertEquals(cluster.counter(1).value, 1);
    const refused = left(await cluster.waitFor(cluster.node(1).propose(1, { idempotencyKey: "one too many" })));
    assert(refused.type === "Rejected", refused.type);
    assertEquals(refused.reason, "TooManyKeys");
    await cluster.clock.advance(60_000); // eviction needs no writes
    const { last } = cluster.node(1).status();
    await cluster.clock.advance(10_000); // no further timestamps are needed
    assertEquals(cluster.node(1).status().last, last);
    await add(cluster, 1, "one too many");
    await add(cluster, 1, "other 1");
    assertEquals(cluster.counter(1).value, 3);
  });
});

Deno.test("status reports each member's clock offset", async () => {
  const [cluster] = await timedCluster([() => 0, () => -3_600_000, () => 250]);
  await cluster.clock.advance(5_000);
  const ahead = [1, 2].map((id) => cluster.node(id).status().members.map(({ clockAheadMs }) => clockAheadMs));
  for (const [i, expected] of [[undefined, -3_600_000, 250], [3_600_000, undefined, 3_600_250]].entries()) {
    for (const [j, ms] of expected.entries()) {
      const known = ahead[i][j];
      assert(ms === known || Math.abs((ms ?? 0) - (known ?? Infinity)) <= 2, `${known} ${ms}`);
    }
  }
  await cluster.close();
});
