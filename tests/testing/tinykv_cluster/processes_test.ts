// The two scripted cluster tests of TinyKV, on real processes with proxies between them, with TinyKV's timeouts.
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { ProcessCluster } from "../../tools/processes/cluster.ts";
import { ProcessClient } from "./process_client.ts";
import { onePartition, oneSnapshot } from "./scripts.ts";
import { ELECTION_MS, HEARTBEAT_MS } from "./setup.ts";
import { releaseTest } from "../../support/tiers.ts";
import { inFolder } from "../../support/directory.ts";

releaseTest("TestOnePartition2B on real processes", () => withProcesses(5, [], onePartition));

releaseTest(
  "TestOneSnapshot2C on real processes",
  () => withProcesses(3, ["--compact-entries", "10", "--keep-entries", "1"], oneSnapshot),
);

async function withProcesses(nodes: number, flags: readonly string[], script: typeof onePartition): Promise<void> {
  await inFolder(async (folder) => {
    const times = { electionMs: ELECTION_MS, heartbeatMs: HEARTBEAT_MS };
    const cluster = new ProcessCluster({ nodes, folder, ...times, proxied: true, flags });
    try {
      assertEquals(await cluster.startAll(), E.right(undefined));
      await script(cluster, new ProcessClient(cluster));
    } finally {
      await cluster.close();
    }
  });
}
