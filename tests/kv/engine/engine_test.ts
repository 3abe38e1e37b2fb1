// What Redis cannot serve as a reference for: limits, costs, cleanup and replicated session state.
import { assert, assertEquals, assertGreater, assertLess, assertMatch, assertRejects } from "@std/assert";
import { spy, stub } from "@std/testing/mock";
import { plainSet } from "../../../effects/kv/commands/strings.ts";
import { fromLatin1 } from "../../../effects/kv/engine/words.ts";
import type { KvCommand } from "../../../effects/kv/machine/command.ts";
import { kvCommandCodec } from "../../../effects/kv/machine/command_codec.ts";
import { kvMerging } from "../../../effects/kv/machine/merging.ts";
import { memoryStore } from "../../../effects/kv/store/memory_store.ts";
import { StoreFailure } from "../../../effects/kv/store/store.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { times } from "../../support/times.ts";
import { KEYED_COMMANDS, RandomRequests } from "./random_requests.ts";
import { callOf, plain, Replica, type Words } from "./replica.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

const numbers = (count: number): number[] => [...Array(count).keys()];
const TOO_LONG = "('x'):rep(1e9)";

describe("WATCH", LANDING, () => {
  const cases: readonly (readonly [name: string, before: Words, between: readonly Words[], aborts: boolean])[] = [
    ["a write of the same value", ["set", "k", 1], [["set", "k", 1]], true],
    ["a key that is created and deleted", ["ping"], [["set", "k", 1], ["del", "k"]], true],
    ["a write followed by another client's WATCH", ["set", "k", 1], [["incr", "k"], ["watch", "k"]], true],
    ["a change to a collection", ["rpush", "k", 1], [["rpush", "k", 1], ["rpop", "k"]], true],
    ["expiry", ["set", "k", 1, "px", 5], [], true],
    ["FLUSHDB", ["set", "k", 1], [["flushdb"]], true],
    ["FLUSHDB while the key is missing", ["ping"], [["flushdb"]], false],
    [
      "writes without effect",
      ["sadd", "k", 1],
      [["sadd", "k", 1], ["setnx", "k", 1], ["watch", "k"], ["set", "j", 1]],
      false,
    ],
    ["a write that is rolled back", ["ping"], [["eval", `redis.call('set', 'k', 1) return ${TOO_LONG}`, 0]], false],
  ];
  for (const [name, before, between, aborts] of cases) {
    it(`${aborts ? "aborts after" : "ignores"} ${name}`, async () => {
      const replica = new Replica();
      await replica.ask(...before);
      const [token] = await replica.ask("watch", "k") as number[];
      replica.restart();
      for (const words of between) await replica.ask(...words);
      replica.time += 10;
      const [reply] = await replica.call({
        ...callOf(["ping"]),
        multi: true,
        watched: [{ key: fromLatin1("k"), token }],
      });
      assertEquals(plain(reply), aborts ? null : ["PONG"]);
    });
  }
});

describe("a request beyond a limit", () => {
  it("changes nothing and does not affect its neighbors in the entry", LANDING, async () => {
    const [replica, control] = [new Replica(), new Replica()];
    const [before, after] = [callOf(["rpush", "l", ...numbers(100)], ["set", "s", 1, "ex", 9]), callOf(["lpop", "l"])];
    const writes: Words[] = [["lpop", "l", 50], ["del", "s"], ["flushdb"], ["hset", "h", 1, 2]];
    const replies = await replica.call(before, callOf(...writes, ["eval", `return ${TOO_LONG}`, 0]), after);
    await control.call(before, after);
    assertMatch(`${plain(replies[1])}`, /^EXECABORT .*more than 16 MiB; nothing was changed/);
    assertEquals(await replica.dump(), await control.dump());
  });

  it("names the limit", async () => {
    const replica = new Replica();
    await replica.ask("setrange", "k", 8 << 20, "x");
    assertMatch(`${await replica.ask("mget", ...Array(9).fill("k"))}`, /reply would be larger than 64 MiB/);
    assertMatch(`${await replica.ask("mget", ...Array(99).fill("k"))}`, /more than 256 MiB/);
  });
});

describe("a large collection", () => {
  it("is accessed through a few pages, and deleted in bounded steps", LANDING, async () => {
    const replica = new Replica();
    const { store } = replica;
    await replica.call(callOf(["zadd", "z", ...numbers(10_000).flatMap((i) => [i, i])]));
    const requests: Words[] = [["zrank", "z", 5_000], ["zrange", "z", 7_000, 7_000], ["zcount", "z", 10, 9_009], [
      "zadd",
      "z",
      1,
      2,
    ], ["del", "z"]];
    for (const [i, words] of requests.entries()) {
      replica.restart();
      const get = spy(store, "get");
      assertEquals(await replica.ask(...words), [5_000, ["7000"], 9_000, 0, 1][i]);
      get.restore();
      assertLess(get.calls.length, 20);
    }
    let sweeps = 0;
    for (let due; (due = replica.machine.due?.()) && sweeps < 10; sweeps++) {
      await Object.assign(replica, { time: due }).apply();
    }
    assertEquals([sweeps, await store.count("elements")], [3, 1]);
  });

  it("is scanned completely while it changes", async () => {
    const [replica, seen] = [new Replica(), new Set<number>()];
    await replica.ask("sadd", "s", ...numbers(1_000));
    for (let cursor = "0", members; seen.size === 0 || cursor !== "0";) {
      [cursor, members] = await replica.ask("sscan", "s", cursor, "count", 100) as [string, string[]];
      for (const member of members) seen.add(Number(member));
      await replica.ask("srem", "s", ...members);
    }
    assertEquals(seen.size, 1_000);
  });

  it("is copied deeply, and freed by expiry and by a typed Set", async () => {
    const replica = new Replica();
    await replica.call(
      callOf(["rpush", "a", ...numbers(500)], ["copy", "a", "b"], ["rename", "b", "c"], ["pexpire", "a", 5]),
    );
    replica.time += 10;
    assertEquals([await replica.ask("type", "a"), await replica.ask("lrange", "c", 0, -1)], [
      "none",
      numbers(500).map(String),
    ]);
    await replica.apply(plainSet(fromLatin1("c"), fromLatin1("")));
    replica.time += 10;
    assertEquals([await replica.ask("get", "c"), await replica.store.count("elements")], ["", 1]);
  });
});

describe("a script", () => {
  const loop = "for i = 1, 100000 do end";
  for (
    const script of [loop, `coroutine.wrap(function() ${loop} end)()`, `table.sort({1, 2}, function() ${loop} end)`]
  ) {
    it(`yields, and is never seen half applied: ${script}`, async () => {
      let [now, pauses] = [0, 0];
      const after = (_: number, resume: () => void) => (pauses++, queueMicrotask(resume), () => {});
      const replica = new Replica(memoryStore({ clock: { now: () => now += 8, soon: queueMicrotask, after } }));
      await replica.ask("eval", "return", 0);
      pauses = 0;
      const running = replica.ask("eval", `redis.call('set', 'k', 1) ${script} redis.call('set', 'k', 2)`, 0);
      const answer = await replica.machine.query({ type: "Read", cf: "default", calls: [callOf(["get", "k"])] });
      assertEquals([await running, answer.type === "Replies" && answer.replies.map(plain)], [null, ["2"]]);
      assertGreater(pauses, 9);
    });
  }

  it("cannot catch a failure of the store", async () => {
    const replica = new Replica();
    stub(replica.store, "put", () => {
      throw new StoreFailure("disk");
    });
    await assertRejects(
      () => replica.ask("eval", "pcall(coroutine.wrap(function() redis.pcall('set', 'k', 1) end))", 0),
      StoreFailure,
    );
  });
});

describe("the engine", () => {
  it("trims a stream approximately at block boundaries, and describes it", async () => {
    const replica = new Replica();
    await replica.call(
      callOf(...numbers(300).map((i) => ["xadd", "s", i + 1, "a", "b"]), ["xtrim", "s", "maxlen", 255]),
    );
    assertEquals(await replica.ask("xtrim", "s", "maxlen", "~", 144), 55);
    const info = await replica.ask("xinfo", "stream", "s", "full", "count", 1) as unknown[];
    assertEquals([info[1], ...info.slice(-4)], [200, "entries", [["101-0", ["a", "b"]]], "groups", []]);
  });

  it("estimates the size of keys", async () => {
    const usage = (key: string): Words => ["memory", "usage", key];
    const [reply] = await new Replica().call(
      callOf(["set", "s", "abc"], ["rpush", "l", 10, 20], ...["s", "l", "x"].map(usage)),
    );
    assertEquals(plain(reply), ["OK", 2, 4, 5, null]);
  });

  it("refuses a write in a query", async () => {
    const answer = await new Replica().machine.query({ type: "Read", cf: "default", calls: [callOf(["set", "k", 1])] });
    assertMatch(JSON.stringify(answer), /'set' is a write/);
  });

  it("gives each command of a merged entry its own reply", async () => {
    const set = plainSet(fromLatin1("k"), fromLatin1("5"));
    const commands: KvCommand[] = [set, { type: "SetMany", cf: "default", pairs: [set, set] }, {
      type: "Run",
      cf: "default",
      calls: [callOf(["incr", "k"])],
    }];
    const [written, count, ran] = kvMerging.split((await new Replica().apply(kvMerging.merge(commands)))[0], commands);
    assertEquals([written.type, count, ran.type === "Ran" && ran.replies.map(plain)], ["Written", {
      type: "Count",
      count: 2,
    }, [6n]]);
  });

  it("never throws on malformed requests or corrupt entries", LANDING, async () => {
    const [replica, requests, random] = [new Replica(), new RandomRequests(3), seededRandom(3)];
    const odd = [
      "",
      "-0",
      "nan",
      "9223372036854775807",
      "-9223372036854775808",
      "1e400",
      "(",
      "*",
      "$",
      "~",
      "count",
      "18446744073709551615-*",
    ];
    for (let i = 0; i < times(100_000, 3_000); i++) {
      const command = requests.pick(KEYED_COMMANDS);
      const words = requests.request(command);
      words.splice(
        1 + Math.floor(random.next() * words.length),
        requests.pick([0, 1, 1, 2]),
        ...i % 4 ? [requests.pick(odd)] : [],
      );
      const bytes = kvCommandCodec.encode({
        type: "Run",
        cf: "default",
        calls: [callOf(requests.filler(command)), callOf(words)],
      }).slice();
      if (i % 5 === 0) bytes[1 + Math.floor(random.next() * bytes.length)] ^= 1 << i % 8;
      const decoded = kvCommandCodec.decode(bytes);
      assert(decoded._tag === "Left" || (await replica.apply(decoded.right))[0].type === "Ran", words.join(" "));
    }
  });
});
