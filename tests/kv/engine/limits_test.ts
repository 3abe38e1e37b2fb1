// The replicated limits on a request.
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { fromLatin1 } from "../../../effects/kv/engine/words.ts";
import type { ClusterLimits, KvCommand } from "../../../effects/kv/mod.ts";
import { callOf, plain, Replica, type Words } from "./replica.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

const MIB = 1 << 20;
const cf = "default";
const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i * 7_919 % count);

async function limitsOf({ machine }: Replica): Promise<ClusterLimits | undefined> {
  const answer = await machine.query({ type: "Read", cf, calls: [] });
  return answer.type === "Replies" ? answer.limits : undefined;
}

async function withMemory(bytes: number, ...setup: readonly Words[]): Promise<Replica> {
  const replica = new Replica();
  for (const words of setup) await replica.ask(...words);
  assertEquals(await replica.ask("config", "set", "request-max-memory", bytes), "OK");
  return replica;
}

describe("the memory limit", LANDING, () => {
  it("follows the smallest budget among the members, unless an operator sets it", async () => {
    const replica = new Replica();
    const after = async (...words: Words) => {
      await replica.ask("config", ...words);
      const limits = await limitsOf(replica);
      return limits?.isStrict ? limits.memoryBytes / MIB : null;
    };
    assertEquals(await limitsOf(replica), undefined);
    assertEquals(await after("budget", 1, 0, 1, 2, 3), null);
    assertEquals(await after("budget", 2, 256 * MIB, 1, 2, 3), 32);
    assertEquals(await after("budget", 3, 1_024 * MIB, 1, 2, 3), 32);
    assertEquals(await after("budget", 1, 0, 1, 3), 288);
    assertEquals(await after("set", "request-max-memory", 500 * MIB), 500);
    assertEquals(await after("set", "request-max-memory", -1), 500);
    assertEquals(await after("set", "request-max-memory", 0), 288);
  });

  const data: readonly Words[] = [
    ["rpush", "list", ...numbers(5_000)],
    ["rpush", "wide", ...numbers(40).map(() => "x".repeat(10_000))],
    ["sadd", "set", ...numbers(3_000)],
    ["xadd", "stream", "*", ...numbers(6_000)],
  ];
  let shared: Promise<Replica> | undefined;
  const loop = (
    body: string,
  ): Words => ["eval", `redis.call('set', 'k', 1) local t = {} for i = 1, 1e5 do ${body} end`, 0];
  for (
    const words of [
      ...["t = { next = t }", "t[i] = i", "t['k' .. i] = true", "t[i] = function() return i end"].map(loop),
      ...["t[i] = coroutine.create(type)", "t[i] = ('x'):rep(99):upper()", "t[i] = loadstring('return 1')"].map(loop),
      ...["redis.call('hset', i, i, i)", "redis.call('publish', 'c', i)", "redis.call('flushdb')"].map(loop),
      ["eval", "return #cjson.decode('[' .. ('{},'):rep(1e4) .. '1]')", 0],
      ["copy", "wide", "copy"],
      ["lrange", "list", 0, -1],
      ["sort", "list", "store", "sorted"],
      ["sunionstore", "union", "set", "set"],
      ["srandmember", "set", -100_000],
      ["xrange", "stream", "-", "+"],
      ["setrange", "string", 2 * MIB, "x"],
      ["del", ...numbers(5_000)],
    ]
  ) {
    it(`rejects ${words.slice(0, 2).join(" ").replace(/redis.*? do /, "")} and changes nothing`, async () => {
      const replica = await (shared ??= withMemory(MIB, ...data));
      const contents = () => replica.ask("keys", "*");
      const before = await contents();
      assertStringIncludes(`${await replica.ask(...words)}`, "needs more than 1 MiB of memory");
      assertEquals([await contents(), await replica.ask("llen", "list")], [before, 5_000]);
    });
  }

  it("does not add up what a script has read and dropped", LANDING, async () => {
    const replica = await withMemory(MIB, ...data);
    assertEquals(await replica.ask("eval", "for i = 1, 2000 do redis.call('sismember', 'set', i) end return 1", 0), 1);
    assertEquals(await replica.ask("lpos", "list", "missing"), null);
  });

  it("is shared by the calls of one entry, but leaves room for small ones", LANDING, async () => {
    const replica = await withMemory(2 * MIB, ...data);
    const copies = [callOf(["copy", "wide", "a"]), callOf(["copy", "wide", "b"])];
    const [first, second, small] = (await replica.call(...copies, callOf(["lpush", "c", 1]))).map(plain);
    assertEquals([first, small], [1, 1]);
    assertStringIncludes(`${second}`, "those that arrived with it need more than 2 MiB");
    const { merging, endsBatch } = replica.machine;
    const run: KvCommand = { type: "Run", cf, calls: [copies[0]] };
    assertEquals([merging?.sizeOf(run), endsBatch?.(run)], [null, true]);
  });

  it("applies to typed commands and transactions", async () => {
    const replica = await withMemory(MIB);
    const [key, value] = [fromLatin1("k"), fromLatin1("v")];
    const grow = { type: "SetRange", cf, key, offset: 400 * MIB, value } as const;
    const steps = [{ type: "SetMany", cf, pairs: [{ key, value }] }, grow] as const;
    const failed = { type: "Failed", reason: "TooLong" } as const;
    assertEquals(await replica.apply(grow, { type: "Transaction", cf, expected: [], steps, allOrNothing: false }), [
      failed,
      { type: "Executed", executed: false, replies: [{ type: "Count", count: 1 }, failed] },
    ]);
    assertEquals(await replica.ask("dbsize"), 0);
  });

  it("stops a request at the same point whatever a replica has cached", LANDING, async () => {
    const script = "for i = 1, ARGV[1] do redis.call('sadd', 'set', 'm' .. i) redis.call('lindex', 'list', i) end";
    const [warm, cold] = [await withMemory(MIB, data[0]), await withMemory(MIB, data[0])];
    const outcomes = new Set<unknown>();
    for (let count = 500; count < 20_000; count *= 3) {
      cold.restart();
      const reply = await warm.ask("eval", script, 0, count);
      assertEquals([await cold.ask("eval", script, 0, count), await cold.dump()], [reply, await warm.dump()]);
      outcomes.add(reply);
    }
    assertEquals(outcomes.size, 2);
  });
});

describe("the instruction limit", () => {
  it("grows with the longest reply, up to ten times", async () => {
    const replica = await withMemory(64 * MIB, ["rpush", "list", ...numbers(500)]);
    await replica.ask("config", "set", "script-max-instructions", 10_000);
    const endless = (last: number) =>
      replica.ask("eval", `while true do redis.call('lrange', 'list', 0, ${last}) end`, 0);
    assertMatch(`${await endless(4)}`, /more than 15000 instructions \(script-max-instructions\)/);
    assertMatch(`${await endless(-1)}`, /more than 100000 instructions/);
  });
});

describe("bulk commands", () => {
  it("give the same collections by pages as by elements, and those can be changed", LANDING, async () => {
    const long = (i: number): string => `${i}`.padEnd(i % 50 === 0 ? 3_000 : 0, "x");
    const requests: readonly Words[] = [
      ["rpush", "l", ...numbers(1_500)],
      ["sadd", "s", ...numbers(1_100).map(long)],
      ["sort", "l", "store", "l2"],
      ["sunionstore", "s2", "s", "missing"],
      ["zunionstore", "z", 1, "s"],
      ["zrangestore", "z2", "z", 5, 1_061],
      ...["l2", "s2", "z2"].map((key) => ["copy", key, `${key}c`]),
      ["del", "l2", "z2"],
      ["linsert", "l2c", "before", 700, "new"],
      ["ltrim", "l2c", 100, -100],
      ["srem", "s2c", ...numbers(900).map(long)],
      ["zadd", "z2c", 0, 7, 2, "new"],
      ["zremrangebyrank", "z2c", 10, 500],
      ["smismember", "s2", ...numbers(1_200).map(long)],
      ["lrange", "l2c", 0, -1],
      ["smembers", "s2c"],
      ["zrange", "z2c", 0, -1, "withscores"],
      ["zmscore", "z2c", ...numbers(1_200).map(long)],
    ];
    const [byElements, byPages] = [new Replica(), await withMemory(64 * MIB)];
    for (const words of requests) {
      byElements.time = byPages.time += 100; // Deleted pages are reclaimed in between.
      const reply = await byPages.ask(...words);
      assert(typeof reply !== "string" || reply === "OK", `${words[0]}: ${reply}`);
      assertEquals(reply, await byElements.ask(...words), `${words[0]}`);
    }
  });

  it("roll back more changed pages than stay decoded", async () => {
    const replica = await withMemory(8 * MIB);
    const fill = "for i = 1, ARGV[1] do redis.call('rpush', 'l', ARGV[2]) end return redis.call('lindex', 'l', 0)";
    const value = "x".repeat(1_500);
    const [kept, rejected] = await replica.call(
      ...[700, 5_000].map((count) => callOf(["eval", fill, 0, count, value])),
    );
    assertEquals(plain(kept), value);
    assertStringIncludes(`${plain(rejected)}`, "nothing was changed");
    assertEquals(await replica.ask("lrange", "l", 0, -1), Array(700).fill(value));
  });
});

it("a restore replaces the cached pages and limits of a warm replica", async () => {
  const [warm, other] = [
    await withMemory(MIB, ["rpush", "l", "old"]),
    await withMemory(2 * MIB, ["rpush", "l", "new"]),
  ];
  await warm.machine.restore(other.machine.snapshot(), { index: 9, records: [] });
  assertEquals([await warm.ask("lrange", "l", 0, -1), (await limitsOf(warm))?.memoryBytes], [["new"], 2 * MIB]);
});
