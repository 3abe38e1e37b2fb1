// Key expiry, on both stores.
import { assertEquals, assertLessOrEqual } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { type KvCommand, kvStateMachine, type KvStore, memoryStore } from "../../../effects/kv/mod.ts";
import { bytes } from "../../support/bytes.ts";
import { apply, collect, countOf, del, type KvMachine, pairsOf, set, streamOf, valuesOf } from "../store/kv_support.ts";
import { withSqlite } from "../store/sqlite_support.ts";
import { landingTest } from "../../support/tiers.ts";

/** More keys than one sweep deletes. */
const MANY = 5_000;

function living(key: string, time: number): KvCommand {
  const lifetime = { type: "Until", time } as const;
  const always = { condition: "always", returnOld: false } as const;
  return { type: "SetLiving", cf: "default", key: bytes(key), value: bytes("1"), lifetime, ...always };
}

async function deadlineOf(machine: KvMachine, key: string): Promise<number | null> {
  const answer = await machine.query({ type: "GetDeadlines", cf: "default", keys: [bytes(key)] });
  return answer.type === "Deadlines" ? O.toNullable(answer.deadlines[0]) : null;
}

async function expiredAfter(machine: KvMachine, after: number): Promise<readonly string[]> {
  const answer = await machine.query({ type: "GetExpired", cf: "default", after });
  return answer.type === "Expired" ? answer.keys.map((key) => new TextDecoder().decode(key)) : [];
}

async function removesAll(store: KvStore): Promise<void> {
  const machine = kvStateMachine(store);
  let index = 0;
  // The keys are shuffled, and each deadline is overwritten once.
  const keys = Array.from({ length: MANY }, (_, i) => i * 3571 % MANY);
  for (let at = 0; at < MANY; at += 500) {
    await apply(
      machine,
      ++index,
      keys.slice(at, at + 500).flatMap((key) => [living(`${key}`, 9), living(`${key}`, 10 + key)]),
    );
  }
  await apply(machine, ++index, [set("for ever", "1"), set("7", "for ever"), del("8")], [], 9);
  assertEquals(await countOf(machine), MANY);
  for (const time of [2_009, MANY + 9]) {
    await apply(machine, ++index, [], [], time);
    // Expired keys are invisible at once, although their rows remain.
    const left = MANY + 9 - time + 2;
    assertEquals([await countOf(machine), (await pairsOf(machine)).length], [left, left]);
    assertEquals(await valuesOf(machine, ["1999", "7", "for ever"]), [null, "for ever", "1"]);
  }
  for (let batch = 0; await store.count("due") > 0; batch++) {
    assertLessOrEqual(batch, MANY / 1_000 + 3);
    await apply(machine, ++index, [], [], MANY + 10 + batch);
  }
  assertEquals([await store.count("default"), await store.count("attributes"), machine.due?.()], [2, 0, null]);
  const expired = await Promise.all([0, MANY - 3, Infinity].map((after) => expiredAfter(machine, after)));
  assertEquals([expired[0].length, expired[1], expired[2]], [MANY - 2, [`${MANY - 1}`], []]);
}

landingTest("expired keys vanish at once and are deleted incrementally (memory)", () => removesAll(memoryStore()));

landingTest(
  "expired keys vanish at once and are deleted incrementally (SQLite)",
  () => withSqlite({ layerBytes: 20_000 }, removesAll),
);

Deno.test("modifying a value keeps its TTL, and replacing it clears the TTL", async () => {
  const machine = kvStateMachine(memoryStore());
  const change = async (command: KvCommand): Promise<number | null> => {
    await apply(machine, 1, [living("k", 50), command], [], 10);
    return await deadlineOf(machine, "k");
  };
  const k = { cf: "default", key: bytes("k") } as const;
  assertEquals(await change({ type: "AppendValue", ...k, value: bytes("0") }), 50);
  assertEquals(await change({ type: "Increment", ...k, by: 1n }), 50);
  assertEquals(await change({ type: "SetRange", ...k, offset: 3, value: bytes("0") }), 50);
  assertEquals(await change(set("k", "2")), Infinity);
  assertEquals(await change(del("k")), null);
  assertEquals(await change({ type: "Copy", ...k, to: bytes("moved"), replace: true, remove: true }), null);
  assertEquals(await deadlineOf(machine, "moved"), 50);
});

Deno.test("a snapshot keeps deadlines, and queries apply them at their own time", async () => {
  const [machine, other] = [kvStateMachine(memoryStore()), kvStateMachine(memoryStore())];
  await apply(machine, 1, [living("a", 50), living("b", 60)], [], 10);
  await other.restore(streamOf(await collect(machine.snapshot())), { index: 1, records: [] });
  const query = { type: "Get", cf: "default", keys: [bytes("a"), bytes("b")] } as const;
  const [both, one] = [[O.some(bytes("1")), O.some(bytes("1"))], [O.none, O.some(bytes("1"))]];
  for (const [time, values] of [[50, one], [49, both], [50, one]] as const) { // One query's time must not affect the next.
    assertEquals(await other.query(query, { time }), { type: "Values", values });
  }
  assertEquals(other.due?.(), 50);
});

Deno.test("a store without keepsAttributes rejects TTLs", async () => {
  const store: KvStore = memoryStore();
  const old = new Proxy(store, {
    get: (target, name) => {
      if (name === "keepsAttributes") return undefined;
      const member = Reflect.get(target, name);
      return typeof member === "function" ? member.bind(target) : member;
    },
  });
  const machine = kvStateMachine(old);
  await apply(machine, 1, [set("a", "1")], [], 10);
  assertEquals([await valuesOf(machine, ["a"]), machine.due?.()], [["1"], null]);
  const refused = { type: "Failed", reason: "NoDeadlines" } as const;
  assertEquals(await apply(machine, 2, [living("a", 50), set("b", "1")], [], 10), [refused, {
    type: "Written",
    written: true,
    old: O.none,
  }]);
  assertEquals(await valuesOf(machine, ["a", "b"]), ["1", "1"]);
});
