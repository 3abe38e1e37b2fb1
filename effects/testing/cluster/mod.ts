/**
 * A pure Raft cluster for tests: synchronous, immutable and seeded. It checks Raft's invariants at every step, needs no
 * permissions and runs in browsers.
 *
 * ```ts
 * import { assertNotEquals } from "@std/assert";
 * import { createCluster } from "@raftfold/raftfold/testing";
 *
 * const cluster = createCluster(3).elect(1).partition(1).tick(50);
 * assertNotEquals(cluster.leader(), 1);
 * ```
 *
 * @module
 */
// The implementation is in the replay layer, because the viewer's playground runs on it.
export { type Check, Violation } from "../../replay/checks/check.ts";
export type { ClusterEvent } from "../../replay/cluster/history.ts";
export type { InitialDisk, Packet, TestClusterOptions } from "../../replay/cluster/state.ts";
export {
  ClusterViolation,
  createCluster,
  type MessageFilter,
  type TestCluster,
} from "../../replay/cluster/test_cluster.ts";
