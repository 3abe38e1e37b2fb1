// Thin layers over `startNode`, which a program embeds: a replicated reducer, and a job that runs in one process.
export { type JobHandle, startJob } from "./jobs/start_job.ts";
export type { StartJobOptions } from "./jobs/start_job_options.ts";
export type { ClusterMember } from "./replicate/member.ts";
export type { DiscoveringMemberOptions, MemberOptions } from "./replicate/member_options.ts";
export { replicate, type ReplicatedStore, type StoreJob } from "./replicate/replicate.ts";
export { type LeaderJob, runOnLeader } from "./replicate/run_on_leader.ts";
export type { DispatchOptions, ReplicateOptions } from "./replicate/store.ts";
export type { StoreRequestOptions } from "./replicate/store_request.ts";
export { StoreError } from "./replicate/store_error.ts";

// For the commands, the simulator and `readHistory`. No entry point exports these.
export { isStoreSnapshot } from "./replicate/store_machine.ts";
export { COMMAND_CODEC } from "./replicate/store_commands.ts";
export { startTieBreaker } from "./replicate/tie_breaker.ts";
