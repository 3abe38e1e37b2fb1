// `startHost` warns once if a peer answers, but what it is sent has no effect.
import { assertEquals, assertLess, assertMatch } from "@std/assert";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { COUNTER, HostCluster, type TextOptions } from "./host_cluster.ts";

async function warningCluster(options: TextOptions = {}) {
  const warnings: string[] = [];
  const cluster = await HostCluster.ledBy1([1, 2, 3], {
    machine: COUNTER,
    onWarning: (text) => warnings.push(text),
    ...options,
  });
  return Object.assign(cluster, { warnings });
}

Deno.test("stalls: each one causes one warning, with the peer, the size, the error of send and the causes", async () => {
  await using cluster = await warningCluster();
  for (const count of [1, 2]) {
    let bytes = 0;
    cluster.delaysOf = (message) => {
      if (message.to !== 3 || !message.entries?.length) return [1];
      bytes = new TextEncoder().encode(JSON.stringify(message)).length;
      throw new Error("413");
    };
    right(await cluster.until(cluster.host(1).propose("é".repeat(3_000))));
    await cluster.clock.advance(9_000);
    assertEquals(cluster.warnings.length, count);
    assertMatch(
      cluster.warnings[0],
      RegExp(`node 3.* ${bytes} bytes.*maxMessageBytes.*slow disk.*lost storage.*413`),
    );
    cluster.delaysOf = () => [1];
    await cluster.clock.advance(1_500);
  }
});

landingTest("stalls: parts that are never acknowledged cause one warning, also those of a snapshot", async () => {
  for (const snapshotEvery of [1, 100]) {
    const machine = { initial: "x".repeat(5_000), apply: (text: string) => [text, 0] as const };
    await using cluster = await warningCluster({ maxMessageBytes: 1_024, snapshotEvery, machine });
    cluster.isolated.add(3);
    for (let i = 0; i < 5; i++) right(await cluster.until(cluster.host(1).propose("x".repeat(300))));
    cluster.isolated.clear();
    cluster.delaysOf = ({ type }) => type === "Part" ? [] : [1];
    for (const ms of [5_500, 30_000]) {
      await cluster.clock.advance(ms);
      assertEquals(cluster.warnings.length, 1);
    }
  }
});

Deno.test("stalls: a peer that rejects what it had acknowledged gets one probe for each heartbeat, and a warning", async () => {
  await using cluster = await warningCluster();
  let probes = 0;
  cluster.delaysOf = (message) => {
    if (message.type !== "Append" || message.to !== 3) return [1];
    probes++;
    const { index } = Reflect.get(message, "prev");
    const rejection = {
      type: "AppendResponse",
      from: 3,
      to: 1,
      term: message.term,
      index,
      hint: { index: 0, term: 0 },
    };
    cluster.clock.after(2, () => cluster.host(1).receive(rejection));
    return [];
  };
  cluster.host(1).propose("a");
  await cluster.clock.advance(5_000);
  assertLess(probes, 55);
  assertEquals(cluster.warnings.length, 1);
});

Deno.test("stalls: a follower whose batches stay unanswered warns once, however soon its callers give up", async () => {
  for (const lost of ["ProposeBatch", "ReadBatchResponse"]) {
    await using cluster = await warningCluster({ forward: true });
    cluster.delaysOf = ({ type }) => type === lost ? [] : [1];
    for (let i = 0; i < 10; i++) {
      await cluster.until(
        Promise.all([cluster.host(2).propose("a", { timeoutMs: 900 }), cluster.host(2).read({ timeoutMs: 900 })]),
      );
    }
    assertEquals(cluster.warnings.length, 1);
    assertMatch(cluster.warnings[0], /node 2 hears from node 1, but its (Propose|Read)Batch of \d+ bytes/);
  }
});

landingTest("stalls: writes of five ticks cause no warning, and neither does a peer that is down", async () => {
  await using cluster = await warningCluster({ forward: true, maxMessageBytes: 2_000, snapshotEvery: 20 });
  cluster.writeMs = () => 500;
  for (let i = 0; i < 300; i++) {
    if (i === 100) cluster.isolated.add(3);
    if (i === 200) cluster.isolated.clear();
    cluster.host(1 + i % 3).propose("x".repeat(10 * i));
    await cluster.clock.advance(100);
  }
  assertEquals(cluster.warnings, []);
});

Deno.test("stalls: the warning about a forwarded read says that the leader may lack a majority", async () => {
  await using cluster = await warningCluster({ forward: true });
  cluster.delaysOf = ({ type }) => type === "ReadBatchResponse" ? [] : [1];
  await cluster.until(cluster.host(2).read());
  assertMatch(cluster.warnings.join(), /its ReadBatch of .* may still be waiting for a majority/);
});
