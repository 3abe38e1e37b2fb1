// Two thin layers over `startNode`: run a job on the leader, and replicate a reducer.
export type { ClusterMember, DiscoveringMemberOptions, MemberOptions } from "./member.ts";
export { replicate, type ReplicatedStore, type StoreJob } from "./replicate.ts";
export { type LeaderJob, runOnLeader } from "./run_on_leader.ts";
export type { DispatchOptions, ReplicateOptions } from "./store.ts";
export { StoreError, type StoreRequestOptions } from "./store_request.ts";
