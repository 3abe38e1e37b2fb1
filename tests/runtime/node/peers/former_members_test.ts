import { assertEquals } from "@std/assert";
import { spy } from "@std/testing/mock";
import { PeerNetwork } from "../../../../effects/runtime/node/peers/peer_network.ts";
import { right } from "../../../support/either.ts";
import { ledByNode1 } from "../faults.ts";

Deno.test("a removed member is forgotten once it has been gone for a minute, and can still be added again", async () => {
  using tracking = spy(PeerNetwork.prototype, "track");
  const cluster = await ledByNode1(() => ({ electionMs: 2_000, heartbeatMs: 500 }));
  const maps = tracking.calls.filter(({ self }) => self === tracking.calls[0].self).flatMap(({ args }) => args);
  await cluster.stop(3);
  right(await cluster.waitFor(cluster.node(1).changeMembers({ remove: [3] })));
  await cluster.clock.advance(61_000);
  right(await cluster.waitFor(cluster.node(1).changeMembers({ remove: [2] })));
  assertEquals([2, 3].map((id) => maps.some((map) => map.has(id))), [true, false]);

  await cluster.start(3);
  right(await cluster.waitFor(cluster.node(1).changeMembers({ add: new Map([[3, "node-3"]]) })));
  right(await cluster.waitFor(cluster.node(3).propose(1)));
  await cluster.counts(3, 1);
  await cluster.close();
});
