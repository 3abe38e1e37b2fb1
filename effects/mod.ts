/**
 * The large shell around the reducer: running nodes with their clocks, storage and transports. The small one, on your
 * own storage and network, is `startHost` of `/host`.
 *
 * {@linkcode startNode} runs your {@linkcode StateMachine}, usually on {@linkcode fileStorage} and
 * {@linkcode tcpTransport}. {@linkcode stateMachineOf} makes one from a machine of `startHost`. {@linkcode replicate}
 * needs only a reducer of JSON states. {@linkcode startJob} and {@linkcode runOnLeader} run a function in one of your
 * processes.
 *
 * In tests, {@linkcode memoryStorage}, {@linkcode memoryNetwork} and {@linkcode SimulatedClock} replace the disk, the
 * network and the timers. The root entry point exports the same names, and has examples.
 *
 * @module
 */

// The ways to start come first, because the generated reference features the first exports.
export { startNode } from "./runtime/start_node.ts";
export { type JobHandle, startJob } from "./runtime/jobs/start_job.ts";
export * from "./runtime/replicate/mod.ts";

// Nodes and their configuration.
export { StartFailure, type WhyNotStarted } from "./runtime/node/contract/failures.ts";
export {
  COMPACTION_LIMITS,
  type CompactionLimits,
  type LeaseOptions,
  type Meters,
  type NodeSettings,
  type Recorder,
} from "./runtime/node/contract/settings.ts";
export type { JobStatus } from "./runtime/node/contract/job_status.ts";
export type { MonitorOptions } from "./runtime/node/contract/monitor_options.ts";
export { digestOf } from "./runtime/node/replica/digest.ts";
export { discoverCluster, type DiscoveredSettings, type DiscoveryOptions } from "./runtime/node/forming/discovery.ts";
export type { StartJobOptions } from "./runtime/jobs/start_job_options.ts";
export * from "./runtime/node/contract/state_machine.ts";
export { stateMachineOf } from "./host/adapter/state_machine_of.ts";
export { jsonCodec } from "./runtime/node/contract/json_codec.ts";
export * from "./runtime/node/contract/raft_node.ts";
export { fileStorage, type FileStorageOptions } from "./runtime/storage/file_storage.ts";
export * from "./runtime/transport/mod.ts";
export * from "./runtime/logging/mod.ts";
export { SESSION_LIMITS, type SessionLimits } from "./runtime/session/sessions.ts";

// Clients.
export {
  type AccessOptions,
  type ClientHandler,
  clientHandler,
  type ClientHandlerOptions,
  type TokenSource,
} from "./runtime/client/client_handler.ts";
export type { ClientCodec } from "./runtime/client/client_codec.ts";
export type { ServedNode } from "./runtime/client/endpoints.ts";
export type { RequestLimits } from "./runtime/http/limits.ts";

// Backups.
export { type Backup, openBackup } from "./runtime/backup/backup_file.ts";
export { restoreBackup, type RestoreOptions } from "./runtime/backup/restore.ts";
export { denoDisk, systemDisk } from "./runtime/disk/system_disk.ts";

// Tests.
export { SimulatedClock } from "./runtime/clock/simulated_clock.ts";
export { seededRandom } from "./runtime/random/random.ts";
export { memoryStorage } from "./runtime/storage/memory_storage.ts";
export {
  type DiskOperation,
  type DiskOperationType,
  type MemoryDisk,
  memoryDisk,
  type MemoryDiskOptions,
} from "./runtime/disk/memory_disk.ts";

// Replaceable components.
export type { Journal, JournalParts } from "./runtime/diagnosis/journal.ts";
export type { FailedRequests, Noticed, Observation } from "./runtime/diagnosis/observation.ts";
export { type Cancel, type Clock, systemClock } from "./runtime/clock/clock.ts";
export { type Random, systemRandom } from "./runtime/random/random.ts";
export { type Disk, DiskError, type DiskFile, type DiskSpace } from "./runtime/disk/disk.ts";
export * from "./runtime/storage/storage.ts";
export type { NodeTracer, ProposalTrace } from "./runtime/telemetry/trace.ts";

// Errors.
export { type Place, Problem } from "./runtime/problem.ts";
export { BadInput } from "./runtime/input/bad_input.ts";

// Conformance checks against recordings of etcd-io/raft.
export { Judge, judgeFile, type JudgeFileOptions } from "./replay/etcd/judge_file.ts";
export type { StepFunction } from "./replay/etcd/tracked_node.ts";
export type { Disagreement, Report, Summary, Tally } from "./replay/etcd/report.ts";
export type { Difference } from "./replay/etcd/difference.ts";
export type { RuleName } from "./replay/etcd/exclusions.ts";
export type { RunKind } from "./replay/etcd/recorded.ts";
export type { ReadCount } from "./runtime/input/read_count.ts";
