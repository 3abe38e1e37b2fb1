// A host notices a difference in a reply within a round trip, and across a kill. The states decide whether it matters.
import { assert, assertEquals, assertLess, assertLessOrEqual, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { GuardCluster, type Release } from "./guard_cluster.ts";

/** Appends each command `count` times. */
function repeating(count: number, reply = (text: string): unknown => text.length): Release {
  return {
    initial: "",
    apply: (text, command) => [text + command.repeat(count), reply(text + command.repeat(count)) as number],
  };
}

landingTest("a host with a changed rule acknowledges at most two wrong replies, and then stops", async () => {
  for (const wrong of [1, 2, 3]) {
    await using cluster = await new GuardCluster([1, 2, 3], { forward: true }).begin((id) =>
      repeating(id === wrong ? 2 : 1)
    );
    const host = cluster.host(wrong);
    let acknowledged = 0;
    for (let i = 0; i < 20; i++) if (E.isRight(await cluster.until(host.propose("a")))) acknowledged++;
    assertLessOrEqual(acknowledged, 2, `node ${wrong}`);
    await cluster.clock.advance(1_000);
    assertEquals([...cluster.stops.keys()], [wrong]);
  }
});

Deno.test("hosts with other replies and the same state serve, after one short delay", async () => {
  await using cluster = await new GuardCluster([1, 2]).begin((id) => repeating(1, () => id));
  const began = cluster.clock.now();
  for (let i = 0; i < 20; i++) await cluster.write();
  assertLess(cluster.clock.now() - began, 1_000);
  assertEquals([cluster.warnings, cluster.stops.size], [[], 0]);
});

async function killedAlone(release: Release): Promise<GuardCluster> {
  const cluster = await new GuardCluster([1]).begin(release);
  await cluster.write();
  await cluster.clock.advance(200); // The trail goes into the next write.
  cluster.crash(1);
  return cluster;
}

Deno.test("other replies refuse the start of a killed host, until the old code has run", async () => {
  await using cluster = await killedAlone(repeating(1));
  for (const _ of ["first start", "restart"]) assertEquals(await cluster.deploy(1, repeating(2)), false);
  assertMatch(cluster.stops.get(1)!, /replaying entries 1 to 2 gave other replies/);
  assert(await cluster.deploy(1, repeating(1)), "the old code starts");
});

Deno.test("a killed host starts if a second replay does not repeat its replies", async () => {
  await using cluster = await killedAlone(repeating(1, () => 0));
  assert(await cluster.deploy(1, repeating(1, () => new Date().getFullYear())), cluster.stops.get(1));
});

landingTest("a host that kept running finds a change that no reply shows, and acquits a reworded reply", async () => {
  const silent = (count: number) => repeating(count, () => 0);
  for (const [release, isHealthy] of [[silent(2), false], [repeating(1), true]] as const) {
    await using cluster = await new GuardCluster([1, 2, 3], { forward: true }).begin(silent(1));
    await cluster.write();
    await cluster.clock.advance(300);
    const id = cluster.leader()!.id % 3 + 1;
    cluster.crash(id);
    const seen: string[] = [];
    await cluster.deploy(id, release, { onStateChange: (state) => seen.push(state) });
    await cluster.clock.advance(1_000);
    assertEquals([seen, [...cluster.stops.keys()]], isHealthy ? [["a"], []] : [[], [id]]);
    right(await cluster.until(cluster.leader()!.propose("b")));
  }
});
