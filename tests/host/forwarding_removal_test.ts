// The forwarded requests of a node that is removed, or added.
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { right } from "../support/either.ts";
import { HostCluster } from "./host_cluster.ts";
import { failureOf } from "./sole_host.ts";

const FOREVER = { timeoutMs: Infinity };

Deno.test("forward: a node that learns of its removal ends the requests that it has sent, and the others", async () => {
  for (const [id, lost] of [[1, ""], [2, ""], [2, "ProposeBatch"]] as const) {
    await using cluster = await HostCluster.ledBy1([1, 2, 3], { forward: true });
    const host = cluster.host(id);
    cluster.delaysOf = ({ type }) => type === lost ? [] : [type.includes("Batch") ? 1 : 5];
    cluster.host(1).changeMembers({ remove: [id] });
    await cluster.clock.advance(6);
    assertEquals(failureOf(await cluster.clock.waitFor(host.propose("a", FOREVER), 50)), ["Unknown", true]);
    assertEquals(failureOf(await host.propose("b")), ["NotLeader", false]);
    assertEquals(failureOf(await host.read()), ["NotLeader", false]);
  }
});

Deno.test("forward: a read ends if its node is removed before the read's index", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2, 3], { forward: true });
  cluster.delaysOf = ({ type }) => type === "ReadBatch" ? [] : [1];
  const read = cluster.host(2).read(FOREVER);
  await cluster.clock.advance(0);
  cluster.host(2).receive({ ...cluster.sent.at(-1), type: "ReadBatchResponse", from: 1, to: 2, index: 100 });
  cluster.host(1).changeMembers({ remove: [2] });
  assertEquals(failureOf(await cluster.clock.waitFor(read, 50)), ["NotLeader", false]);
});

Deno.test("forward: a restarted node knows of its removal, and waits while it is added again", async () => {
  for (const [id, snapshotEvery] of [[3, 1], [4, 1], [4, 100]]) {
    await using cluster = await HostCluster.ledBy1([1, 2, 3], { forward: true, snapshotEvery });
    const change = async (changes: object) => {
      right(await cluster.until(cluster.host(1).changeMembers(changes)));
      await cluster.clock.advance(300);
    };
    await cluster.start(4);
    await change({ addLearners: [4] });
    await change({ remove: [id] });
    cluster.crash(id);
    const host = await cluster.start(id);
    for (const result of await cluster.clock.waitFor(Promise.all([host.propose("a"), host.read()]), 3_000)) {
      assertEquals(failureOf(result), ["NotLeader", false]);
    }
    cluster.delaysOf = ({ to, type }) => to === id && type !== "Heartbeat" ? [] : [1];
    await change({ addLearners: [id] });
    const proposal = host.propose("b");
    await cluster.clock.advance(1_200);
    cluster.delaysOf = () => [1];
    assertEquals(await cluster.until(proposal), E.right(1));
  }
});

Deno.test("forward: a request waits while its node catches up past an earlier removal", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2, 3], {
    forward: true,
    raft: { maxSizePerMsg: 1, maxInflightMsgs: 1 },
  });
  for (const changes of [{ addLearners: [4] }, { remove: [4] }, { addLearners: [4] }]) {
    right(await cluster.until(cluster.host(1).changeMembers(changes)));
  }
  assertEquals(await cluster.until((await cluster.start(4)).propose("a")), E.right(1));
});

Deno.test("forward: a removed node that restarts gives the true reason to a caller with a short timeout", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2, 3], { forward: true });
  right(await cluster.until(cluster.host(1).changeMembers({ remove: [3] })));
  await cluster.clock.advance(300);
  cluster.crash(3);
  await cluster.clock.advance(300);
  const host = await cluster.start(3);
  const options = { timeoutMs: 500 };
  for (const result of await cluster.until(Promise.all([host.propose("a", options), host.read(options)]))) {
    assertEquals(failureOf(result), ["NotLeader", false]);
  }
});

Deno.test("forward: a removed node that restarts waits for a moment, in case it is added again", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2, 3], { forward: true });
  right(await cluster.until(cluster.host(1).changeMembers({ remove: [3] })));
  await cluster.clock.advance(300);
  cluster.crash(3);
  right(await cluster.until(cluster.host(1).propose("a")));
  const read = (await cluster.start(3)).read();
  await cluster.clock.advance(2_500);
  cluster.host(1).changeMembers({ addVoters: [3] });
  assertEquals(await cluster.until(read), E.right("a"));
});
