// `startHost` omits an empty append if another append follows at once.
import { assertEquals, assertLess } from "@std/assert";
import { checkLog, recordLog } from "../../effects/replay/message_log/mod.ts";
import { right } from "../support/either.ts";
import { HostCluster } from "./host_cluster.ts";

Deno.test("empty appends: one caller costs four messages a command, and followers apply each one trip after the leader", async () => {
  for (const forward of [false, true]) {
    const { step, text } = recordLog({ numbered: true });
    const appliedAt: number[][] = Array.from({ length: 20 }, () => []);
    const onStateChange = (state: string) => appliedAt[state.length - 1].push(cluster.clock.now());
    await using cluster: HostCluster = await HostCluster.ledBy1([1, 2, 3], { forward, step, onStateChange });
    cluster.sent.length = 0;
    const propose = async () => right(await cluster.host(1).propose("a"));
    await cluster.until((async () => {
      for (let i = 0; i < 20; i++) await propose();
    })());
    await cluster.clock.advance(5);
    assertLess(cluster.sent.filter(({ type }) => type.startsWith("Append")).length, 4 * 20 + 10);
    assertEquals(appliedAt.map((times) => times.map((at) => at - times[0])), Array(20).fill([0, 1, 1]));
    const { hints, verdict } = right(checkLog(text()));
    assertEquals([verdict, hints], ["passed", []]);
  }
});

Deno.test("empty appends: the commit index waits neither for a large command, nor is it lost at close", async () => {
  for (const next of ["propose", "close"] as const) {
    await using cluster = await HostCluster.ledBy1();
    cluster.delaysOf = (message) => [JSON.stringify(message).length > 5_000 ? 50 : 1];
    const leader = cluster.host(1);
    await cluster.until(leader.propose("a").then(() => void leader[next]("x".repeat(5_000))));
    await cluster.clock.advance(1);
    assertEquals(cluster.host(2).state, "a");
  }
});

Deno.test("empty appends: on a network that delivers at once, a follower has applied a command when it resolves", async () => {
  for (const carry of [(deliver: () => void) => deliver(), queueMicrotask]) {
    const send = (to: number, json: unknown) => carry(() => cluster.running.get(to)?.receive(json));
    await using cluster: HostCluster = new HostCluster([1, 2], () => ({ send }));
    for (const id of [1, 2]) await cluster.start(id);
    const { id } = right(await cluster.until(cluster.host(1).waitForLeader()));
    for (const expected of ["a", "aa"]) {
      assertEquals(await cluster.until(cluster.host(id).propose("a").then(() => cluster.host(3 - id).state)), expected);
      await cluster.clock.advance(300);
    }
  }
});
