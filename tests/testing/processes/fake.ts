/**
 * Clusters of stand-ins for nodes.
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import type { ProcessClusterOptions } from "../../../effects/testing/processes/cluster.ts";

/** The program of a stand-in, for `ProcessCluster`. */
export const FAKE_NODE: readonly string[] = [
  Deno.execPath(),
  "run",
  "--node-modules-dir=none",
  "--allow-all",
  fileURLToPath(new URL("fake_node.ts", import.meta.url)),
];

/** Options of a cluster of stand-ins. */
export function fakeCluster(folder: string, nodes = 3, flags: readonly string[] = []): ProcessClusterOptions {
  return { nodes, folder, electionMs: 500, heartbeatMs: 50, program: FAKE_NODE, flags };
}

/** Does something in a folder of its own, which stays if that fails: messages may name files in it. */
export async function inFolder(work: (folder: string) => Promise<void>): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "raftfold-test-" });
  await work(folder);
  await Deno.remove(folder, { recursive: true });
}
