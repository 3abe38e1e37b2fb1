// A call's disk allowance bounds what it adds to the store, whatever its commands, and every replica decides alike.
import { assertEquals, assertGreater, assertLessOrEqual, assertMatch } from "@std/assert";
import { DATA_COMMANDS } from "../../../effects/kv/commands/mod.ts";
import type { Call, DiskAllowance } from "../../../effects/kv/engine/call.ts";
import { kvCommandCodec } from "../../../effects/kv/machine/command_codec.ts";
import { kvStateMachine, memoryStore, type RespReply } from "../../../effects/kv/mod.ts";
import { STORED_FAMILIES } from "../../../effects/kv/store/pair.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { bytes } from "../../support/bytes.ts";
import { right } from "../../support/either.ts";
import { times } from "../../support/times.ts";
import { apply, collect, joined, streamOf } from "../store/kv_support.ts";
import { RANDOM_COMMANDS, randomWrites } from "./random_writes.ts";
import { landingTest } from "../../support/tiers.ts";

const NOTHING: DiskAllowance = { growthBytes: 0, smallGrowthBytes: 0, prepaidBytes: 0, writeBytes: 1 << 20 };

class Replica {
  readonly store = memoryStore();
  readonly machine = kvStateMachine(this.store);
  time = 1_000_000;
  #index = 0;

  /** Applies calls as one entry, after a round trip through its codec. */
  async run(...calls: readonly Call[]): Promise<readonly RespReply[]> {
    const command = right(kvCommandCodec.decode(kvCommandCodec.encode({ type: "Run", cf: "default", calls })));
    const [reply] = await apply(this.machine, ++this.#index, [command], [], this.time);
    return reply.type === "Ran" ? reply.replies : [];
  }

  /** The error text, or the type of any other reply. */
  async ask(request: string | readonly string[], allowance?: Partial<DiskAllowance>): Promise<string> {
    const words = typeof request === "string" ? request.split(" ") : request;
    const [reply] = await this.run(callOf([words], allowance));
    return reply.type === "Error" ? reply.text : reply.type;
  }

  /** The bytes in the rows of the registries, or of everything else, once discarded pages are deleted. */
  async size(ofRegistries = false): Promise<number> {
    for (let sweeps = 0; sweeps < 10; sweeps++, this.time++) await this.run();
    let size = 0;
    for (const family of STORED_FAMILIES.filter((family) => (family === "system") === ofRegistries)) {
      for (let start = bytes(""), isDone = false; !isDone;) {
        const { next, pairs } = await this.store.scan(family, start, 1_000);
        for (const { key, value } of pairs) size += 24 + key.length + value.length;
        if (next._tag === "Some") start = Uint8Array.from(next.value);
        else isDone = true;
      }
    }
    return size;
  }

  async snapshot(): Promise<Uint8Array> {
    return joined(await collect(this.machine.snapshot()));
  }
}

function callOf(requests: readonly (readonly string[])[], allowance?: Partial<DiskAllowance>): Call {
  return {
    requests: requests.map((words) => words.map((word) => bytes(word))),
    multi: requests.length > 1,
    allowance: allowance && { ...NOTHING, ...allowance },
  };
}

Deno.test("the random requests cover every write command", () => {
  const notSentByClients = ["savecursor", "config"];
  const missing = DATA_COMMANDS.all.filter(({ isWrite, name }) => isWrite && !RANDOM_COMMANDS.has(name));
  assertEquals(missing.map(({ name }) => name).sort(), [...notSentByClients, "evalsha", "flushall", "flushdb"].sort());
});

landingTest("random calls add no more than their allowance, and a restored replica decides alike", async () => {
  for (let seed = 1; seed <= times(20, 1); seed++) {
    const [first, second] = [new Replica(), new Replica()];
    const next = randomWrites(seededRandom(seed), 50);
    for (let i = 0; i < 50; i++) await first.ask(`set key:${i} ${i}`);
    for (let i = 0; i < 400; i++) await first.ask(next(), { growthBytes: 1_000_000 });
    first.time += 2_000;
    const [before, growthBytes] = [await first.size(), 20_000];
    const calls = Array.from(
      { length: 600 },
      (_, i) => callOf(i % 5 === 0 ? [next(), next()] : [next()], { growthBytes }),
    );
    await first.run(...calls.slice(0, 100));
    await second.machine.restore(streamOf([await first.snapshot()]), { index: 0, records: [] });
    second.time = first.time;
    // The replicas differ in what they have cached, and in their batches.
    const replies = await first.run(...calls.slice(100));
    for (const [i, call] of calls.slice(100).entries()) assertEquals(await second.run(call), [replies[i]]);
    assertEquals(await second.snapshot(), await first.snapshot(), `seed ${seed}`);
    assertGreater(replies.filter((reply) => reply.type === "Error" && reply.text.startsWith("DISKFULL")).length, 0);
    assertLessOrEqual(await first.size() - before, growthBytes, `seed ${seed}`);
  }
});

Deno.test("without an allowance to grow, a call may do whatever frees at least as much as it adds", async () => {
  const replica = new Replica();
  await replica.ask("mset a 1 b 2");
  await replica.ask("expire b 900");
  for (let i = 0; i < 50; i++) await replica.ask(["hset", "large", `${i}`, "v".repeat(3_000)]);
  const before = await replica.snapshot();
  assertMatch(await replica.ask("expire a 900", {}), /^DISKFULL not executed: .* would add data/);
  assertMatch(await replica.ask("rename a longer", {}), /^DISKFULL/);
  assertEquals(await replica.snapshot(), before);
  assertEquals([await replica.ask("expire b 1", {}), await replica.ask("rename a c", {})], ["Integer", "Line"]);
  // The hash's pages are deleted only later, but count at once.
  const script = "redis.call('del', 'large') return redis.call('set', 'result', string.rep('r', 100000))";
  assertEquals(await replica.ask(["eval", script, "0"], {}), "Line");
});

Deno.test("calls share the growth of two seconds, and a small call has a share of its own", async () => {
  const replica = new Replica();
  const set = (key: string, size: number, more = {}) =>
    replica.ask(["set", key, "v".repeat(size)], { growthBytes: 4_000, smallGrowthBytes: 2_000, ...more });
  const isRejected = async (reply: Promise<string>) => (await reply).startsWith("DISKFULL");
  const outcomes = [set("a", 900), set("b", 300), set("c", 200), set("d", 200), set("e", 200)];
  assertEquals(await Promise.all(outcomes.map(isRejected)), [false, true, false, false, true]);
  assertEquals(await isRejected(set("f", 50_000, { prepaidBytes: 60_000 })), false);
  replica.time += 1_000;
  assertEquals([await isRejected(set("b", 300)), await isRejected(set("a", 1))], [true, false]);
  replica.time += 1_000;
  assertEquals(await isRejected(set("b", 900)), false);
});

Deno.test("a call that would rewrite more than its allowance is rolled back, although it adds nothing", async () => {
  const replica = new Replica();
  await replica.ask(["set", "a", "v".repeat(10_000)]);
  assertMatch(await replica.ask("rename a b", { writeBytes: 5_000 }), /^DISKFULL .* rewrite too much/);
  assertEquals(await replica.ask("del a", { writeBytes: 0 }), "Integer");
});

Deno.test("new scripts run without an allowance to grow, because they evict older ones", async () => {
  const replica = new Replica();
  for (let i = 0; i < 100; i++) {
    assertEquals(await replica.ask(["eval", `return ${i} --${"c".repeat(10_000)}`, "0"], {}), "Integer");
  }
  assertLessOrEqual(await replica.size(true), 150_000);
});
