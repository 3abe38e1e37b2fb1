// RaftKV with fixed ids grows from one node to three in one deploy.
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { pathToFileURL } from "node:url";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import type { startRaftKvNode } from "../../../effects/kv/serve/raftkv_node.ts";
import { RespClient } from "../../../effects/testing/processes/resp_client.ts";
import { loadRelease } from "../../compat/features/release.ts";
import { RELEASES } from "../../compat/releases.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { inWorld, leaderOf, read, write } from "./world.ts";
import { releaseTest } from "../../support/tiers.ts";

async function loadOldStart(): Promise<typeof startRaftKvNode> {
  const { clusterVersion, commit } = RELEASES["0.15.0"];
  const directory = tempDirectory();
  await loadRelease(commit, clusterVersion, directory);
  return (await import(pathToFileURL(`${directory}/effects/kv/serve/raftkv_node.ts`).href)).startRaftKvNode;
}

releaseTest(
  "added nodes that founded a cluster and served only a blocking pop join the original",
  inWorld(async (world) => {
    const cluster = world.cluster(3);
    const alone = await world.start({ id: "1", cluster: cluster.split(",")[0] });
    await write(alone, 0, 2);
    await world.stop(alone);

    // Only an older release founds a cluster without all of its founders.
    const startOld = await loadOldStart();
    const founders = await Promise.all(["2", "3"].map((id) => world.tryToStart({ id, cluster }, startOld).then(right)));
    await leaderOf(founders);
    for (const server of founders) right(await server.node.barrier());
    for (const server of founders) await world.stop(server);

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
