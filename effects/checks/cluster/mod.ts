// The pure test cluster, on which `/testing` and the playground run.
export type { ClusterEvent } from "./history.ts";
export type { InitialDisk, Packet, TestClusterOptions } from "./state.ts";
export { ClusterViolation, createCluster, type MessageFilter, TestCluster } from "./test_cluster.ts";
