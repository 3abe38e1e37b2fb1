// Replicas reach byte-identical states.
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { fileURLToPath } from "node:url";
import { kvCommandCodec } from "../../../effects/kv/machine/command_codec.ts";
import { kvMerging } from "../../../effects/kv/machine/merging.ts";
import { kvReplyCodec } from "../../../effects/kv/machine/reply_codec.ts";
import { memoryStore } from "../../../effects/kv/store/memory_store.ts";
import type { KvStore } from "../../../effects/kv/store/store.ts";
import { releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { isGranted } from "../../support/permissions.ts";
import { isInstalled, run } from "../redis/real_clients.ts";
import { withSqlite } from "../store/sqlite_support.ts";
import { KEYED_COMMANDS, RandomRequests } from "./random_requests.ts";
import { callOf, Replica, type Words } from "./replica.ts";
import { workload } from "./workload.ts";
import { right } from "../../support/either.ts";

/** One replica merges its commands. The other decodes them, applies them singly, serves reads, restarts and is restored. */
async function assertSameState(store: KvStore): Promise<void> {
  const [one, other] = [new Replica(), new Replica(store)];
  for (const [round, commands] of workload(2, times(2_000, 120)).entries()) {
    other.time = one.time += 10;
    const replies = kvMerging.split((await one.apply(kvMerging.merge(commands)))[0], commands);
    for (const [i, command] of commands.entries()) {
      const [reply] = await other.apply(right(kvCommandCodec.decode(kvCommandCodec.encode(command))));
      assertEquals(
        kvReplyCodec.encode(right(kvReplyCodec.decode(kvReplyCodec.encode(reply)))),
        kvReplyCodec.encode(replies[i]),
      );
      if ((round + i) % 7 === 0) other.restart();
    }
    await other.machine.query({ type: "Read", cf: "default", calls: [callOf(["randomkey"], ["scan", 0, "count", 1])] });
    if (round % 40 === 39) assertEquals(await other.machine.digest?.(), await one.machine.digest?.());
    if (round === 79) await other.machine.restore(one.machine.snapshot(), { index: 400, records: [] });
  }
}

describe("batch boundaries, reads, restarts and snapshots do not affect the state", () => {
  it("in memory", () => assertSameState(memoryStore()));
  it("in SQLite", { ignore: !isGranted("read", "write") }, () => withSqlite({ layerBytes: 50_000 }, assertSameState));
});

/** Runs the requests that its arguments encode, then exceeds the instruction limit. */
const ROLLED_BACK = `
  for _, words in ipairs(cjson.decode(ARGV[1])) do redis.pcall(unpack(words)) end
  while true do end`;

/** One replica keeps its caches and also runs scripts that are rolled back. The other starts afresh for each request. */
async function assertCachesAreInvisible(store: KvStore): Promise<void> {
  const [warm, cold, requests] = [new Replica(store), new Replica(), new RandomRequests(3)];
  const commands = KEYED_COMMANDS.filter(({ group }) => group === "generic" || group === "server");
  const next = (): string[][] => {
    const command = requests.pick(requests.pick([commands, KEYED_COMMANDS]));
    const filler = requests.filler(command);
    return [filler, requests.request(command), ["pexpire", filler[1], requests.pick(["0", "15", "500"])]];
  };
  const askBoth = async (...words: Words): Promise<void> => {
    cold.restart();
    assertEquals(await warm.ask(...words), await cold.ask(...words), words.join(" "));
  };
  await askBoth("config", "set", "script-max-instructions", 2_000);
  await askBoth("script", "load", ROLLED_BACK);
  for (let round = 0; round < times(2_000, 60); round++) {
    cold.time = warm.time += 10;
    const undone = [...next(), ...next()];
    assertMatch(`${await warm.ask("eval", ROLLED_BACK, 0, JSON.stringify(undone))}`, /nothing was changed/);
    for (const [, key = "none"] of undone) for (const name of ["exists", "type", "pttl"]) await askBoth(name, key);
    for (const words of next()) await askBoth(...words);
    if (round % 15 === 14) {
      await warm.ask("del", ...undone.flat());
      await warm.machine.restore(cold.machine.snapshot(), { index: 1, records: [] });
    }
  }
  assertEquals(await warm.machine.digest?.(), await cold.machine.digest?.());
}

describe("cached keys and pages do not outlive a rollback or a restore", () => {
  it("in memory", () => assertCachesAreInvisible(memoryStore()));
  it(
    "in SQLite",
    { ignore: !isGranted("read", "write") },
    () => withSqlite({ layerBytes: 5_000 }, assertCachesAreInvisible),
  );
});

releaseTest("Deno, Node and Bun reach the same digest", async (t) => {
  const [source, bundle] = [
    fileURLToPath(new URL("print_digest.ts", import.meta.url)),
    await Deno.makeTempFile({ suffix: ".mjs" }),
  ];
  try {
    const expected = await run(Deno.execPath(), ["run", "--quiet", source]);
    assertMatch(expected.out, /^\d{4,} \S+\n$/);
    assertEquals((await run(Deno.execPath(), ["bundle", "--quiet", "--output", bundle, source])).code, 0);
    for (const name of ["node", "bun"]) {
      await t.step({
        name,
        ignore: !await isInstalled(name),
        fn: async () => assertEquals(await run(name, [bundle]), expected),
      });
    }
  } finally {
    await Deno.remove(bundle);
  }
});
