// What `startHost` reports to its program: changes of the state, and warnings.
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { memoryHostStorage, startHost } from "../../effects/host/mod.ts";
import { warnOfStorage } from "../../effects/host/storage/warnings.ts";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { HostCluster } from "./host_cluster.ts";
import { alone, captureWarnings, soleLeader } from "./sole_host.ts";

Deno.test("startHost: onStateChange is called once for each turn that has applied commands or a snapshot", async () => {
  const states: string[][] = [[], [], []];
  const optionsFor = (id: number) => ({ snapshotEvery: 1, onStateChange: (text: string) => states[id - 1].push(text) });
  await using cluster = new HostCluster([1, 2, 3], optionsFor);
  for (const id of [1, 2, 3]) await cluster.start(id);
  await cluster.clock.advance(3_000);
  await cluster.until(cluster.host(3).close());
  await cluster.clock.advance(3_000);
  const leader = cluster.host(right(await cluster.until(cluster.host(1).waitForLeader())).id);
  await cluster.until(Promise.all([leader.propose("a"), leader.propose("b")]));
  await cluster.until(leader.propose("c"));
  await cluster.until(leader.read());
  await cluster.start(3);
  await cluster.clock.advance(500);
  assertEquals(states, [["ab", "abc"], ["ab", "abc"], ["", "abc"]]);
});

Deno.test("startHost: onStateChange gets the recovered state in the first turn, when the caller has the host", async () => {
  const storage = memoryHostStorage();
  const first = await soleLeader({ storage });
  await first.propose("a");
  await first.close();
  const states: string[] = [];
  const { clock, host } = await alone({ voters: [1], storage, onStateChange: (text) => states.push(text) });
  assertEquals([host.state, states], ["a", []]);
  await clock.advance(3_000);
  assertEquals(states, ["a"]);
});

Deno.test("startHost: an error of onStateChange or onWarning stops the host", async () => {
  const throwing = () => {
    throw new Error("from the callback");
  };
  for (const callback of [throwing, () => Promise.resolve().then(throwing)]) {
    const changed = await soleLeader({ onStateChange: callback });
    assertEquals(await changed.propose("a"), E.right(1));
    await assertRejects(() => changed.stopped, Error, "from the callback");
    const warned = await soleLeader({ onWarning: callback });
    assertEquals(warned.receive("invalid"), false);
    await assertRejects(() => warned.stopped, Error, "from the callback");
  }
});

Deno.test("startHost: onWarning replaces the console, also during the start", async () => {
  using printed = captureWarnings();
  const warnings: string[] = [];
  const read = () => (warnOfStorage(read, "It is damaged."), []);
  const { host } = await alone({ storage: { read, write() {} }, onWarning: (text) => warnings.push(text) });
  host.receive(null);
  assertEquals([warnings.length, printed.length], [2, 0]);
  assertStringIncludes(warnings[0], "raftfold: node 1 has a warning from its storage");
});

Deno.test("startHost: the options may be the methods of a class", async () => {
  const warnings: string[] = [];
  class Options {
    id = 1;
    voters = [1];
    storage = memoryHostStorage();
    send() {}
    onWarning(text: string) {
      warnings.push(`${this.id}: ${text}`);
    }
  }
  await using host = await startHost(new Options());
  host.receive(null);
  assertMatch(warnings.join(), /^1: raftfold/);
});

landingTest(
  "startHost: a healthy cluster prints nothing through its start, a rolling restart and its shutdown",
  async () => {
    using printed = captureWarnings();
    for (const options of [{}, { forward: true, maxMessageBytes: 1_024, snapshotEvery: 2 }]) {
      await using cluster = await HostCluster.ledBy1([1, 2, 3], options);
      for (const id of [2, 3, 1]) {
        await cluster.until(cluster.host(id).close());
        cluster.running.delete(id);
        await cluster.clock.advance(20_000);
        for (let i = 0; i < 5; i++) right(await cluster.until(cluster.leader()!.propose("x".repeat(2_000))));
        await cluster.start(id);
        await cluster.clock.advance(10_000);
      }
    }
    assertEquals([...printed], []);
  },
);

Deno.test("startHost: the warning about an invalid message names its type and field, but no data", async () => {
  const append = { type: "Append", from: 2, to: 1, term: 1, prev: { index: 0, term: 0 }, entries: [], commit: 0 };
  const cases = [
    [{ ...append, prev: { term: 0 } }, /"Append": "prev.index" is missing/],
    [{ ...append, entries: [{ index: 1, term: 1, type: "normal", data: ["secret"] }] }, /"entries.0.data" is invalid/],
    [JSON.stringify("secret"), /must be an object, got a value of type string/],
  ] as const;
  for (const [json, expected] of cases) {
    using warnings = captureWarnings();
    (await alone()).host.receive(json);
    assertMatch(warnings[0], expected);
    assertEquals(warnings[0].includes("secret"), false);
  }
});
