// The comparison needs Go, so this tests only its handling of processes, with raftfold's nodes.
import { assertEquals, assertGreater, assertNotEquals, assertRejects } from "@std/assert";
import { tempDirectory } from "../support/directory.ts";
import { releaseTest } from "../support/tiers.ts";
import { Cluster, NodeFailure } from "./cluster.ts";
import { RAFTFOLD, START_HOST } from "./systems.ts";

for (const system of [RAFTFOLD, START_HOST]) {
  releaseTest(
    `a cluster of ${system.name} replaces a paused leader, and leaves no process or file behind`,
    async () => {
      const directory = tempDirectory();
      const cluster = new Cluster(system, directory);
      try {
        const paused = await cluster.writingLeader();
        paused.pause();
        const next = await cluster.writingLeader(cluster.nodes.filter((node) => node !== paused));
        assertNotEquals(next.id, paused.id);
        assertGreater((await next.ask({ type: "load", callers: 2, seconds: 1 })).rate, 0);
      } finally {
        await cluster[Symbol.asyncDispose]();
      }
      for (const node of cluster.nodes) await assertRejects(() => node.ask({ type: "probe" }), NodeFailure, "exited");
      assertEquals(Array.from(Deno.readDirSync(directory)), []);
    },
  );
}
