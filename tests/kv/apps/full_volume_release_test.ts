// Whatever RaftKV has accepted on a real volume, it can still read and clean up.
import { randomBytes } from "node:crypto";
import { assert, assertEquals, assertGreater, assertLess, assertMatch } from "@std/assert";
import type { Redis } from "ioredis";
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import type { ProcessCluster } from "../../tools/processes/cluster.ts";
import { left, right, some } from "../../support/either.ts";
import { times } from "../../support/times.ts";
import { randomWrites } from "../machine/random_writes.ts";
import { runOnSmallVolume, type SmallVolumes, volumeTest as test, withSmallVolumes } from "./small_volumes.ts";
import { waitFor } from "../../support/wait.ts";

const [VOLUME_MIB, KEYS] = [48, 30_000];

/** On a full volume, writes wait while a replica check reads the database. How long that takes depends on the machine. */
const OUTLASTS_REPLICA_CHECK = ["--timeout-ms", "30000"];

/** A connection and a queue. A node that is stuck fails the test by a timeout. */
async function connect(cluster: ProcessCluster, id: number) {
  const [{ Queue, Worker }, { Redis }] = await Promise.all([import("bullmq"), import("ioredis")]);
  const redis = new Redis(`redis://${cluster.locationOf(id).resp}`, {
    maxRetriesPerRequest: null,
    retryStrategy: () => null,
  });
  const queue = new Queue("jobs", { connection: redis.on("error", () => {}) }).on("error", () => {});
  const work = (result: string) =>
    new Worker("jobs", () => Promise.resolve(result), { connection: redis }).on("error", () => {});
  const close = (): Promise<void> => queue.close().then(() => redis.disconnect());
  return { redis, queue, work, [Symbol.asyncDispose]: close };
}

/** Sends requests at once. Resolves with how many were refused for lack of space. Other errors must be their own fault. */
async function send(redis: Redis, requests: readonly (readonly string[])[]): Promise<number> {
  const errors: string[] = await Promise.all(
    requests.map(([name, ...args]) => redis.call(name, ...args).then(() => "", (error: Error) => error.message)),
  );
  assertEquals(errors.find((error) => !/^($|DISKFULL|ERR|WRONGTYPE)/.test(error)), undefined);
  return errors.filter((error) => error.startsWith("DISKFULL")).length;
}

/** Repeats `attempt` until it has been refused throughout several allowances, which last up to two seconds. */
async function untilRefused(attempt: () => Promise<boolean>, ms = 2_500): Promise<void> {
  for (let acceptedAt = systemClock.now(); systemClock.now() - acceptedAt < ms;) {
    if (await attempt()) acceptedAt = systemClock.now();
    else await wait(100, systemClock);
  }
}

function many<A>(length: number, make: (i: number) => A): readonly A[] {
  return Array.from({ length }, (_, i) => make(i));
}

async function fill(cluster: ProcessCluster, seed: number): Promise<void> {
  await using client = await connect(cluster, 1);
  const { queue, redis, work } = client;
  const random = seededRandom(seed);
  const next = randomWrites(random, KEYS);
  // The keys are written out of order, so that neighbors by name lie in different pages.
  for (let from = 0; from < KEYS; from += 500) {
    await redis.mset(many(500, (i) => [`key:${(from + i) * 7_919 % KEYS}`, "v".repeat(300)]).flat());
  }
  for (let i = 0; i < 100; i++) await queue.add("job", "d".repeat(20_000));
  await untilRefused(async () => await send(redis, many(200, next)) < 80, 1_000);
  await untilRefused(() => queue.add("job", "d".repeat(5_000)).then(() => true, () => false), 1_000);

  // Redis accepts all of these at `maxmemory`, and they use up the reserve.
  const worker = work("r".repeat(25_000));
  let count = 0;
  // A row of this size just overflows its page, so it takes four times its size in the database.
  const wasteful = "redis.call('del', 'missing') return redis.call('hset', KEYS[1], 'field', string.rep('v', 2100))";
  await untilRefused(async () => {
    await send(redis, many(300, () => ["expire", `key:${count++ % KEYS}`, "900"]));
    await send(redis, many(100, next));
    return await send(redis, many(300, () => ["eval", wasteful, "1", `hash:${count++}`])) < 290;
  }).finally(() => worker.close(true));
  assertMatch(await redis.set("one more", "").catch((error: Error) => error.message), /^DISKFULL/);
}

async function readAndClean(cluster: ProcessCluster, id: number, isLast: boolean): Promise<void> {
  await using client = await connect(cluster, id);
  const { queue, redis } = client;
  assertGreater(await redis.dbsize(), KEYS / 2);
  assertGreater(Number(await redis.eval(`return redis.call('dbsize') -- new on node ${id}, ${isLast}`, 0)), KEYS / 2);
  assertGreater(Object.values<number>(await queue.getJobCounts()).reduce((sum, count) => sum + count), 0);
  // These keys share few pages, so deleting them needs a WAL that is larger than the free space.
  assertGreater(await redis.del(...many(1_500, (i) => `key:${19 * i + Number(isLast)}`)), 500);
  if (!isLast) return;
  await queue.obliterate({ force: true });
  assertEquals(await redis.keys("bull:*"), []);
  for await (const keys of redis.scanStream({ count: 2_000 })) if (keys.length > 0) await redis.del(...keys);
  assertEquals(await redis.dbsize(), 0);
  await waitFor("writes to resume", async () => await send(redis, [["set", "again", "1"]]) === 0, {
    timeoutMs: 30_000,
  });
}

for (let seed = 1; seed <= times(4, 1); seed++) {
  const nodes = seed % 2 === 0 ? 3 : 1;
  test(`a full cluster of ${nodes} serves reads, deletes and obliterate, also after a restart (seed ${seed})`, () =>
    withSmallVolumes(nodes, VOLUME_MIB, async ({ cluster }) => {
      await fill(cluster, seed);
      await readAndClean(cluster, 1, false);
      assertEquals(cluster.unexpectedExits(), []);
      await cluster.kill(...cluster.ids);
      right(await cluster.startAll());
      some(await cluster.leader({ timeoutMs: 30_000 }));
      await readAndClean(cluster, nodes, true);
      for (const id of cluster.ids) {
        await using client = await connect(cluster, id);
        assertEquals(await client.redis.keys("*"), ["again"]);
      }
      assertEquals(cluster.unexpectedExits(), []);
      await wait(2_500, systemClock); // Closed ioredis clients leave timers behind.
    }, OUTLASTS_REPLICA_CHECK));
}

/** Lets another file take all but `kib` of the volume. The node first gives up its old log, which would return space. */
async function leaveFree(redis: Redis, shell: SmallVolumes["shell"], kib: number): Promise<void> {
  await redis.call("raft", "snapshot");
  for (const free of [2_000, kib, kib]) {
    const size = `$(($(stat -c %s other) / 1024 + $(df --output=avail . | tail -1) - ${free}))K`;
    await shell(1, `touch other && size=${size} && fallocate -l $size other && truncate -s $size other`);
    await send(redis, [["set", "probe", "1"]]);
    await wait(3_000, systemClock);
  }
}

test("requests that each rewrite as much as they may are all applied, although they arrive together", () =>
  withSmallVolumes(1, VOLUME_MIB, async ({ cluster, shell }) => {
    const client = await connect(cluster, 1);
    const { redis } = client;
    const keys = many(8, (i) => `events:${i}`);
    for (const key of keys) {
      for (let from = 0; from < 12_000; from += 500) {
        const zadd = ["zadd", key, ...many(500, (i) => [`${from + i}`, randomBytes(60).toString("base64")]).flat()];
        await untilServed(async () => await send(redis, [zadd]) === 0);
      }
    }
    await leaveFree(redis, shell, 4_000);
    // Each trim rewrites every page of the set's index by member.
    const trimmed = await Promise.all(keys.map((key) => redis.zremrangebyscore(key, 0, 1_999)));
    assertEquals(trimmed, keys.map(() => 2_000));
    assertGreater(Number(await redis.call("raft", "snapshot")), 0);
    assertEquals([await redis.zcard(keys[0]), await redis.del(...keys)], [10_000, keys.length]);
    await client[Symbol.asyncDispose]();
    await wait(2_500, systemClock);
  }, OUTLASTS_REPLICA_CHECK));

test("a store that has no room for a flush says how much it needs, and continues with that much", async () => {
  const program = new URL("../store/needed_space_program.ts", import.meta.url);
  assertEquals(await runOnSmallVolume(16, program), "needs 3 MiB\nflushed\n");
});

test("whatever the WAL has taken on a full volume can be checkpointed", async () => {
  const program = new URL("../store/full_volume_program.ts", import.meta.url);
  assertEquals(await runOnSmallVolume(8, program, `${times(60, 20)}`), "done\n");
});

test("a delete waits for the space in the node's own WAL, but not for the space of another program", async () => {
  const program = new URL("pinned_wal_program.ts", import.meta.url);
  assertEquals(
    await runOnSmallVolume(32, program),
    "during the snapshot: waits\nafter it: deleted\nanother program: DiskFull\n",
  );
});

test("deletes that free no page do not leave the reserve to the WAL", () =>
  withSmallVolumes(1, 32, async ({ cluster, shell }) => {
    const client = await connect(cluster, 1);
    let count = 100_000;
    const write = () => ["set", `key:${count++}`, "v".repeat(3_000)];
    await untilRefused(async () => await send(client.redis, many(100, write)) === 0, 1_000);
    // Two values share a page, and one of them stays. No later write reuses the WAL, because all are refused.
    assertEquals(await client.redis.del(...many(200, (i) => `key:${100_000 + 8 * i}`)), 200);
    await wait(7_000, systemClock); // An idle store flushes its deletes after five seconds.
    assertLess(parseInt(await shell(1, "stat -c %s kv/*-wal")), 1 << 20);
    await client[Symbol.asyncDispose]();
    await wait(2_500, systemClock);
  }));

test("a node that was killed while a transaction filled its volume starts again", () =>
  withSmallVolumes(1, 32, async ({ cluster, shell }) => {
    {
      await using client = await connect(cluster, 1);
      await client.redis.set("kept", "value");
    }
    await cluster.kill(1);
    await shell(1, "cat /dev/zero >>kv/pairs-1.db-wal");
    right(await cluster.startAll());
    some(await cluster.leader({ timeoutMs: 30_000 }));
    {
      await using client = await connect(cluster, 1);
      assertEquals([await client.redis.get("kept"), await client.redis.set("new", "value")], ["value", "OK"]);
    }
    await wait(2_500, systemClock);
  }));

test("a node that starts on a volume without a free byte says that the disk is full", () =>
  withSmallVolumes(1, 32, async ({ cluster, shell }) => {
    await cluster.stop(1);
    await shell(1, "cat /dev/zero >filler");
    left(await cluster.start(1));
    assertMatch(await shell(1, "cat ../node-1.log"), /Cannot open the store in .*: the disk is full/);
  }));

test("a leader whose volume another program fills is replaced, and catches up when it has room", () =>
  withSmallVolumes(3, VOLUME_MIB, async ({ cluster, shell }) => {
    const full = some(await cluster.leader({ timeoutMs: 30_000 }));
    const [healthy, behind] = [await connect(cluster, full % 3 + 1), await connect(cluster, full)];
    const write = (i: number) => healthy.redis.set(`key:${i}`, "v".repeat(10_000)).then(() => true, () => false);
    await untilServed(() => write(0));
    await shell(full, "cat /dev/zero >other");
    await untilServed(async () => await write(0) && some(await cluster.leader({ timeoutMs: 30_000 })) !== full);
    await untilServed(() => write(0));
    for (let i = 1; i <= 1_000; i++) assert(await write(i), `write ${i} failed`);
    assertMatch(await behind.redis.set("k", "v").catch((error: Error) => error.message), /^DISKFULL .*another node/);
    await shell(full, "rm other");
    await untilServed(() => behind.redis.exists("key:1000").then(Boolean, () => false));
    assertEquals(cluster.unexpectedExits(), []);
    for (const client of [healthy, behind]) await client[Symbol.asyncDispose]();
    await wait(2_500, systemClock);
  }));

async function untilServed(attempt: () => Promise<boolean>): Promise<void> {
  await waitFor("service", attempt, { timeoutMs: 60_000 });
}
