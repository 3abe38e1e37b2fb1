// The semantics of typed commands and queries.
import { clearImmediate, setImmediate } from "node:timers";
import { assert, assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { type KvCommand, type KvReply, kvStateMachine, type KvStore, memoryStore } from "../../../effects/kv/mod.ts";
import type { SystemRecord } from "../../../effects/machine/state_machine.ts";
import { bytes } from "../../support/bytes.ts";
import { apply, cas, countOf, del, type KvMachine, pairsOf, set, valuesOf } from "../store/kv_support.ts";
import { landingTest } from "../../support/tiers.ts";

Deno.test("SET", async (t) => {
  await t.step("overwrites an existing value", async () => {
    const machine = kvStateMachine(memoryStore());
    assertEquals(await apply(machine, 1, [set("k", "1"), set("k", "2")]), [written(true), written(true)]);
    assertEquals(await valuesOf(machine, ["k", "other"]), ["2", null]);
  });

  await t.step("stores an empty value as an empty value, and accepts an empty key", async () => {
    const machine = kvStateMachine(memoryStore());
    await apply(machine, 1, [set("k", ""), set("", "v")]);
    assertEquals(await valuesOf(machine, ["k", ""]), ["", "v"]);
    assertEquals(await countOf(machine), 2);
  });

  await t.step("honors the NX and XX conditions", async () => {
    const machine = kvStateMachine(memoryStore());
    const commands = [
      setIf("ifPresent", "1"),
      setIf("ifAbsent", "2"),
      setIf("ifAbsent", "3"),
      setIf("ifPresent", "4"),
    ];
    assertEquals(await apply(machine, 1, commands), [written(false), written(true), written(false), written(true)]);
    assertEquals(await valuesOf(machine, ["k"]), ["4"]);
  });

  await t.step("returns the old value on request, even if the condition fails", async () => {
    const machine = kvStateMachine(memoryStore());
    const replies = await apply(machine, 1, [
      setIf("always", "1", true),
      setIf("always", "2", true),
      setIf("ifAbsent", "3", true),
      setIf("ifPresent", "", true),
      setIf("always", "5", true),
    ]);
    assertEquals(replies, [
      written(true),
      written(true, "1"),
      written(false, "2"),
      written(true, "2"),
      written(true, ""),
    ]);
  });
});

Deno.test("SetMany", async (t) => {
  await t.step("stores all pairs, and the last value of a repeated key", async () => {
    const machine = kvStateMachine(memoryStore());
    const pairs = [["a", "1"], ["b", "2"], ["a", "3"]].map(([key, value]) => ({
      key: bytes(key),
      value: bytes(value),
    }));
    assertEquals(await apply(machine, 1, [{ type: "SetMany", cf: "default", pairs }]), [{ type: "Count", count: 3 }]);
    assertEquals(await pairsOf(machine), [["a", "3"], ["b", "2"]]);
  });
});

Deno.test("Delete", async (t) => {
  await t.step("counts the keys that existed, each once; a missing key is fine", async () => {
    const machine = kvStateMachine(memoryStore());
    await apply(machine, 1, [set("a", "1"), set("b", "")]);
    const keys = ["a", "a", "b", "c"].map(bytes);
    assertEquals(await apply(machine, 2, [{ type: "Delete", cf: "default", keys }, del("a")]), [
      { type: "Count", count: 2 },
      { type: "Count", count: 0 },
    ]);
    assertEquals([await valuesOf(machine, ["a"]), await countOf(machine)], [[null], 0]);
  });
});

Deno.test("AppendValue", async (t) => {
  await t.step("appends to a value or creates it", async () => {
    const machine = kvStateMachine(memoryStore());
    const append = (value: string): KvCommand => ({
      type: "AppendValue",
      cf: "default",
      key: bytes("k"),
      value: bytes(value),
    });
    assertEquals(
      await apply(machine, 1, [append(""), append("ab"), append("c")]),
      [0, 2, 3].map((count) => ({
        type: "Count" as const,
        count,
      })),
    );
    assertEquals(await valuesOf(machine, ["k"]), ["abc"]);
  });

  await t.step("refuses to make a value longer than 512 MiB", async () => {
    // Fakes the value to avoid allocating 512 MiB.
    const long = Object.defineProperty(new Uint8Array(0), "length", { value: 512 * 1024 * 1024 });
    const store: KvStore = { ...storeOf(memoryStore()), get: () => O.some(long) };
    const command: KvCommand = { type: "AppendValue", cf: "default", key: bytes("k"), value: bytes("x") };
    assertEquals(await apply(kvStateMachine(store), 1, [command]), [{ type: "Failed", reason: "TooLong" }]);
  });
});

Deno.test("Increment", async (t) => {
  await t.step("increments and decrements, starting from 0", async () => {
    const machine = kvStateMachine(memoryStore());
    assertEquals(await apply(machine, 1, [increment(5n), increment(-7n)]), [integer(5n), integer(-2n)]);
    assertEquals(await valuesOf(machine, ["k"]), ["-2"]);
  });

  await t.step("fails on a non-integer value and leaves it unchanged", async () => {
    const machine = kvStateMachine(memoryStore());
    for (const value of ["", "x", "1.5", " 1", "01", "9223372036854775808"]) {
      const replies = await apply(machine, 1, [set("k", value), increment(1n)]);
      assertEquals(replies[1], { type: "Failed", reason: "NotAnInteger" });
      assertEquals(await valuesOf(machine, ["k"]), [value]);
    }
  });

  await t.step("reaches both ends of 64 bits, and fails beyond them", async () => {
    const machine = kvStateMachine(memoryStore());
    const [most, least] = [2n ** 63n - 1n, -(2n ** 63n)];
    const overflow: KvReply = { type: "Failed", reason: "Overflow" };
    assertEquals(await apply(machine, 1, [increment(most), increment(1n)]), [integer(most), overflow]);
    assertEquals(await apply(machine, 2, [del("k"), increment(least), increment(-1n)]), [
      { type: "Count", count: 1 },
      integer(least),
      overflow,
    ]);
    assertEquals(await valuesOf(machine, ["k"]), ["-9223372036854775808"]);
  });
});

Deno.test("CompareAndSet", async (t) => {
  await t.step("writes only if the value matches, where none matches a missing key", async () => {
    const machine = kvStateMachine(memoryStore());
    const commands = [
      cas("k", "1", "a"),
      cas("k", "", "a"),
      cas("k", null, "b"),
      cas("k", null, "c"),
      cas("k", "bb", "c"),
      cas("k", "b", ""),
      cas("k", "", "d"),
    ];
    const replies = await apply(machine, 1, commands);
    assertEquals(replies, [false, false, true, false, false, true, true].map((held) => written(held)));
    assertEquals(await valuesOf(machine, ["k"]), ["d"]);
  });
});

Deno.test("Scan", async (t) => {
  await t.step("returns pairs in byte order from the start key, and the next key", async () => {
    const machine = kvStateMachine(memoryStore());
    await apply(machine, 1, ["b", "a", "ab", "é", "c", "\0"].map((key) => set(key, key)));
    const scan = (start: string, limit: number) =>
      machine.query({ type: "Scan", cf: "default", start: bytes(start), limit });
    const pair = (key: string) => ({ key: bytes(key), value: bytes(key) });
    assertEquals(await scan("a", 2), { type: "Pairs", pairs: [pair("a"), pair("ab")], next: O.some(bytes("b")) });
    assertEquals(await scan("aa", 9), { type: "Pairs", pairs: ["ab", "b", "c", "é"].map(pair), next: O.none });
    assertEquals(await scan("b", 0), { type: "Pairs", pairs: [], next: O.some(bytes("b")) });
    assertEquals(await scan("b", -1), await scan("b", 0));
    assertEquals(await scan("b", NaN), await scan("b", 0));
    assertEquals(await scan("b", 1.5), await scan("b", 1));
    assertEquals(await scan("b", Infinity), await scan("b", 9));
    assertEquals(await scan("z\0", 9), { type: "Pairs", pairs: [pair("é")], next: O.none });
  });

  await t.step("returns at most 10,000 pairs at once, however many are asked for", async () => {
    const machine = kvStateMachine(memoryStore());
    await apply(machine, 1, Array.from({ length: 10_001 }, (_, i) => set(String(i).padStart(5, "0"), "")));
    const answer = await machine.query({ type: "Scan", cf: "default", start: bytes(""), limit: 20_000 });
    assertEquals(answer.type === "Pairs" && [answer.pairs.length, answer.next], [10_000, O.some(bytes("10000"))]);
  });
});

landingTest("the state machine", async (t) => {
  await t.step("keeps the families apart", async () => {
    const machine = kvStateMachine(memoryStore());
    await apply(machine, 1, [set("k", "1"), set("k", "2", "lock"), set("k", "3", "write"), del("k", "lock")]);
    assertEquals(await valuesOf(machine, ["k"], "default"), ["1"]);
    assertEquals(await valuesOf(machine, ["k"], "lock"), [null]);
    assertEquals(await pairsOf(machine, "write"), [["k", "3"]]);
  });

  await t.step("advances the index for a batch without commands", async () => {
    const store = memoryStore({ durable: true });
    const machine = kvStateMachine(store);
    assertEquals(await apply(machine, 7, []), []);
    assertEquals(await machine.durability?.sync(), 7);
  });

  await t.step("asks for the records once, with the replies, whether it is durable or not", async () => {
    for (const durable of [true, false]) {
      const asked: (readonly KvReply[])[] = [];
      const records = (replies: readonly KvReply[]): readonly SystemRecord[] => {
        asked.push(replies);
        return [];
      };
      const machine: KvMachine = kvStateMachine(memoryStore({ durable }));
      await machine.apply({ commands: [increment(1n)], index: 1, records });
      assertEquals(asked, [[integer(1n)]]);
    }
  });

  await t.step("does not load values to delete them or test their existence", async () => {
    const store = memoryStore();
    await apply(kvStateMachine(store), 1, [set("k", "v")]);
    const get = (): never => {
      throw new Error("a value was read");
    };
    const machine = kvStateMachine({
      ...storeOf(store),
      get,
      lengthOf: (cf, key) => store.lengthOf?.(cf, key) ?? O.none,
    });
    const commands = [setIf("ifAbsent", "w"), setIf("ifPresent", "w"), del("k"), del("k")];
    assertEquals(await apply(machine, 2, commands), [
      ...[written(false), written(true)],
      ...[1, 0].map((count): KvReply => ({ type: "Count", count })),
    ]);
  });

  await t.step("yields during a large read, which stays atomic", async () => {
    const machine = kvStateMachine(memoryStore());
    const keys = Array.from({ length: 100_000 }, (_, i) => bytes(`key ${i}`));
    await apply(machine, 1, [{ type: "SetMany", cf: "default", pairs: keys.map((key) => ({ key, value: key })) }]);
    let turns = 0;
    const turn = (): void => void (++turns, timer = setImmediate(turn));
    let timer = setImmediate(turn);
    const values = machine.query({ type: "Get", cf: "default", keys });
    const removed = apply(machine, 2, [{ type: "Delete", cf: "default", keys: keys.slice(-2) }]);
    assertEquals(await values, { type: "Values", values: keys.map((key) => O.some(key)) });
    clearImmediate(timer);
    assert(turns > 0, "nothing else went on");
    assertEquals(await removed, [{ type: "Count", count: 2 }]);
  });

  await t.step("yields during a large write, which is never seen half applied", async () => {
    const machine = kvStateMachine(memoryStore({ durable: true }));
    const keys = Array.from({ length: 50_000 }, (_, i) => bytes(`key ${i}`));
    const ends = { type: "Get", cf: "default", keys: [keys[0], keys[keys.length - 1]] } as const;
    const commands: readonly KvCommand[] = [
      { type: "SetMany", cf: "default", pairs: keys.map((key) => ({ key, value: key })) },
      { type: "Delete", cf: "default", keys },
    ];
    for (const [i, command] of commands.entries()) {
      let turns = 0;
      const turn = (): void => void (++turns, timer = setImmediate(turn));
      let timer = setImmediate(turn);
      const replies = apply(machine, i + 1, [command]);
      const seen = machine.query(ends);
      const synced = machine.durability?.sync();
      assertEquals(await replies, [{ type: "Count", count: keys.length }]);
      clearImmediate(timer);
      assert(turns > 0, "nothing else went on");
      assertEquals(await seen, {
        type: "Values",
        values: i === 0 ? ends.keys.map((key) => O.some(key)) : [O.none, O.none],
      });
      assertEquals(await synced, i + 1);
    }
  });

  await t.step("answers combined queries the same as separate ones", async () => {
    const machine = kvStateMachine(memoryStore());
    const lifetime = { type: "Until", time: 5 } as const;
    const mortal = { type: "SetLiving", cf: "default", key: bytes("mortal"), value: bytes("1"), lifetime } as const;
    await apply(machine, 1, [set("eternal", "2"), { ...mortal, condition: "always", returnOld: false }]);
    const keys = ["mortal", "none", "eternal"].map(bytes);
    const ask = (keys: readonly Bytes[], others: readonly Bytes[]) => {
      const queries = [{ type: "Get", cf: "default", keys }, {
        type: "GetDeadlines",
        cf: "default",
        keys: others,
      }] as const;
      return machine.query({ type: "AskAll", cf: "default", queries });
    };
    const answer = await ask(keys, keys);
    assertEquals(answer, await ask(keys, [...keys]));
    const deadlines = [O.some(5), O.none, O.some(Infinity)];
    assertEquals(answer.type === "Answers" ? answer.answers[1] : answer, { type: "Deadlines", deadlines });
  });

  await t.step("yields during a long transaction and a long list of queries", async () => {
    const machine = kvStateMachine(memoryStore());
    const keys = Array.from({ length: 50_000 }, (_, i) => bytes(`key ${i}`));
    const last = { type: "Get", cf: "default", keys: keys.slice(-1) } as const;
    const always = { condition: "always", returnOld: false } as const;
    const steps = keys.map((key) => ({ type: "Set", cf: "default", key, value: key, ...always }) as const);
    const queries = keys.map((key) => ({ type: "Get", cf: "default", keys: [key] }) as const);
    const work = [
      () => apply(machine, 1, [{ type: "Transaction", cf: "default", expected: [], steps, allOrNothing: true }]),
      () => machine.query({ type: "AskAll", cf: "default", queries }),
    ];
    for (const begin of work) {
      let turns = 0;
      const turn = (): void => void (++turns, timer = setImmediate(turn));
      let timer = setImmediate(turn);
      const done = begin();
      assertEquals(await machine.query(last), { type: "Values", values: [O.some(keys[keys.length - 1])] });
      await done;
      clearImmediate(timer);
      assert(turns > 0, "nothing else went on");
    }
  });

  await t.step("replies only when the store has room for the next batch", async () => {
    let makeRoom: () => void = () => {};
    const room = new Promise<void>((resolve) => makeRoom = resolve);
    const machine = kvStateMachine({ ...storeOf(memoryStore()), commit: () => room });
    let replied = false;
    const replies = apply(machine, 1, [set("k", "v")]).then(() => replied = true);
    await Promise.resolve().then(() => {});
    assertEquals(replied, false);
    makeRoom();
    assertEquals(await replies, true);
  });
});

function setIf(condition: "always" | "ifAbsent" | "ifPresent", value: string, returnOld = false): KvCommand {
  return { type: "Set", cf: "default", key: bytes("k"), value: bytes(value), condition, returnOld };
}

function increment(by: bigint): KvCommand {
  return { type: "Increment", cf: "default", key: bytes("k"), by };
}

function written(written: boolean, old?: string): KvReply {
  return { type: "Written", written, old: old === undefined ? O.none : O.some(bytes(old)) };
}

function integer(value: bigint): KvReply {
  return { type: "Integer", value };
}

/** A store with some methods overridden. */
function storeOf(store: KvStore): KvStore {
  return {
    get: (cf, key) => store.get(cf, key),
    scan: (cf, start, limit) => store.scan(cf, start, limit),
    count: (cf) => store.count(cf),
    put: (cf, key, value) => store.put(cf, key, value),
    remove: (cf, key) => store.remove(cf, key),
    commit: (index, records) => store.commit(index, records),
    snapshot: () => store.snapshot(),
    restore: (chunks, at) => store.restore(chunks, at),
    close: () => store.close(),
  };
}
