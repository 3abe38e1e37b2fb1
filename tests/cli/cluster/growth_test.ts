// RaftKV with fixed ids grows from one node to three in one deploy.
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { RespClient } from "../../../effects/testing/processes/resp_client.ts";
import { right } from "../../support/either.ts";
import { inWorld, leaderOf, read, write } from "./world.ts";
import { releaseTest } from "../../support/tiers.ts";

releaseTest(
  "added nodes that founded a cluster and served only a blocking pop join the original",
  inWorld(async (world) => {
    const cluster = world.cluster(3);
    const alone = await world.start({ id: "1", cluster: cluster.split(",")[0] });
    await write(alone, 0, 2);
    await world.stop(alone);

    const added = [await world.start({ id: "2", cluster }), await world.start({ id: "3", cluster })];
    const client = right(await RespClient.connect(O.toUndefined((await leaderOf(added)).resp) ?? "", systemClock));
    await client.ask(["BRPOP", "queue", "0.1"], 30_000);
    await client.close();

    await world.start({ id: "1", cluster });
    for (const server of added) await server.node.stopped;
    assertEquals(added.map((server) => server.mustRejoin?.()), [true, true]);
    for (const server of added) await world.stop(server);
    for (const id of ["2", "3"]) {
      assertEquals(await read(await world.start({ id, cluster }), 2), ["value-0", "value-1"]);
    }
  }),
);
