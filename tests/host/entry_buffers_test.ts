// A program that clones or transfers an entry's buffer must get that entry alone.
import { assertEquals } from "@std/assert";
import { right } from "../support/either.ts";
import { HostCluster } from "./host_cluster.ts";

Deno.test("the data of an entry fills its own buffer, on the leader and on followers", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2, 3], { forward: true });
  for (const proposer of [1, 2]) {
    right(await cluster.until(cluster.host(proposer).propose("a")));
    await cluster.clock.advance(200);
    for (const id of [1, 2, 3]) {
      const { log } = cluster.host(id).node;
      assertEquals(new TextDecoder().decode(new Uint8Array(log.at(log.lastIndex).data.buffer)), '"a"');
    }
  }
});
