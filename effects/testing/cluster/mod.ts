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
// The implementation is in `checks/`, below the debugger, because the viewer's playground runs on it.
export { type Check, Violation } from "../../checks/invariants/mod.ts";
export {
  type ClusterEvent,
  ClusterViolation,
  createCluster,
  type InitialDisk,
  type MessageFilter,
  type Packet,
  type TestCluster,
  type TestClusterOptions,
} from "../../checks/cluster/mod.ts";
