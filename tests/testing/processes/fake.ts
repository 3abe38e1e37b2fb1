// Clusters of fake node processes.
import { fileURLToPath } from "node:url";
import type { ProcessClusterOptions } from "../../tools/processes/cluster.ts";

/** The command line of a fake node, for `ProcessCluster`. */
export const FAKE_NODE: readonly string[] = [
  Deno.execPath(),
  "run",
  "--node-modules-dir=none",
  "--allow-all",
  fileURLToPath(new URL("fake_node.ts", import.meta.url)),
];

export function fakeCluster(folder: string, nodes = 3, flags: readonly string[] = []): ProcessClusterOptions {
  return { nodes, folder, electionMs: 500, heartbeatMs: 50, program: FAKE_NODE, flags };
}
