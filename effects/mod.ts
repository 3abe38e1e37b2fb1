/**
 * The large shell around the reducer: running nodes with their clocks, storage and transports. The small one, on your
 * own storage and network, is `startHost` of `/host`. The root entry point exports both.
 *
 * ## Run a job in one process
 *
 * Of the processes that call {@linkcode startJob} in one directory, one runs the job.
 *
 * ```ts ignore
 * import { setTimeout as delay } from "node:timers/promises";
 * import { startJob } from "@raftfold/raftfold";
 *
 * const job = startJob({ local: "reports", closeOnSignal: true }, async (signal) => {
 *   while (!signal.aborted) await delay(1_000, null, { signal }); // await your work here
 * });
 * await job.stopped;
 * ```
 *
 * {@linkcode runOnLeader} replaces a hung leader sooner, but its job must not block. Start it and the next examples
 * three times, with the ids 1 to 3.
 *
 * ```ts ignore
 * import { runOnLeader } from "@raftfold/raftfold";
 *
 * const cluster = ["127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"];
 * const job = await runOnLeader({ id: 1, cluster }, (signal, fence) => console.log("leading", fence));
 * await job.stopped;
 * ```
 *
 * ## Replicate your own reducer
 *
 * {@linkcode replicate} keeps a JSON state equal in every process, and stores it on disk.
 *
 * ```ts ignore
 * import { replicate } from "@raftfold/raftfold";
 *
 * const cluster = ["127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"];
 * const counter = await replicate({ id: 1, cluster }, (sum: number, add: number) => sum + add, 0);
 * console.log(await counter.dispatch(5));
 * ```
 *
 * ## Replicate any state machine
 *
 * {@linkcode startNode} has its own network, files, retries and backups. It runs a {@linkcode StateMachine}, which
 * {@linkcode stateMachineOf} makes from a machine of `startHost`.
 *
 * ```ts ignore
 * import { fileStorage, startNode, stateMachineOf, tcpTransport } from "@raftfold/raftfold";
 *
 * const stateMachine = stateMachineOf({ initial: 0, apply: (sum: number, add: number) => [sum + add, sum + add] });
 * const id = 1; // of this process
 * const cluster = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
 * const transport = tcpTransport({ listen: cluster[id] });
 * const node = await startNode({ id, cluster, transport, storage: fileStorage(`data/${id}`), stateMachine });
 * console.log(await node.propose(5)); // an fp-ts Either: the sum, or why there is no reply
 * ```
 *
 * | to                          | use                                                                  |
 * | --------------------------- | -------------------------------------------------------------------- |
 * | encode commands as JSON     | {@linkcode jsonCodec}                                                |
 * | find the other nodes        | {@linkcode discoverCluster}                                          |
 * | serve other programs        | {@linkcode clientHandler}, and `connect` from `/client`              |
 * | back up and restore         | {@linkcode RaftNode.backup}, {@linkcode restoreBackup}               |
 * | turn an incident into a test | {@linkcode readHistory}, and `checkMachine` from `/log`             |
 * | log                         | {@linkcode textLogger}, {@linkcode jsonLogger}                       |
 * | test without disk or timers | {@linkcode memoryStorage}, {@linkcode memoryNetwork}, {@linkcode SimulatedClock} |
 *
 * @module
 */

// The ways to start come first, because the generated reference features the first exports.
export { startNode } from "./runtime/start_node.ts";
export {
  type ClusterMember,
  type DiscoveringMemberOptions,
  type DispatchOptions,
  type JobHandle,
  type LeaderJob,
  type MemberOptions,
  replicate,
  type ReplicatedStore,
  type ReplicateOptions,
  runOnLeader,
  startJob,
  type StartJobOptions,
  StoreError,
  type StoreJob,
  type StoreRequestOptions,
} from "./embedded/mod.ts";

// Nodes and their configuration.
export { StartFailure, type WhyNotStarted } from "./runtime/node/contract/failures.ts";
export type {
  CompactionLimits,
  LeaseOptions,
  Meters,
  NodeSettings,
  Recorder,
} from "./runtime/node/contract/settings.ts";
export type { JobStatus } from "./runtime/node/contract/job_status.ts";
export type { MonitorOptions } from "./runtime/node/contract/monitor_options.ts";
export { digestOf } from "./runtime/node/replica/digest.ts";
export { discoverCluster, type DiscoveredSettings, type DiscoveryOptions } from "./runtime/node/forming/discovery.ts";
export {
  type Batch,
  type Codec,
  type CommandMerging,
  type Durability,
  type QueriedAt,
  type Restored,
  StateCorruption,
  type StateMachine,
  type SystemRecord,
  type WatchHooks,
} from "./machine/state_machine.ts";
export { defineMachine, type VersionedMachine } from "./machine/versions/define_machine.ts";
export { stateMachineOf } from "./machine/adapter/state_machine_of.ts";
export * from "./history/mod.ts";
export { jsonCodec } from "./machine/json_codec.ts";
export { valueCodec } from "./machine/values/codecs.ts";
export type {
  AppliedCommand,
  ClientAddresses,
  DiskStatus,
  Erasure,
  IntegrityStatus,
  LeaderInfo,
  MemberChanges,
  MemberStatus,
  MissedCommands,
  NodeEvent,
  ProposalRejected,
  ProposalTimeout,
  ProposalUnknown,
  ProposeError,
  RaftNode,
  ReadError,
  ReadOptions,
  RequestOptions,
  Session,
  StalledComponent,
  Status,
  StopReason,
  TimePassed,
  WatchedSnapshot,
  WatchEpoch,
  WatchEvent,
  WatchOptions,
  WhyRejected,
} from "./runtime/node/contract/raft_node.ts";
export { fileStorage, type FileStorageOptions } from "./runtime/storage/file_storage.ts";
export * from "./runtime/transport/mod.ts";
export * from "./base/logging/mod.ts";
export type { SessionLimits } from "./runtime/session/limits.ts";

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
export type { ArchiveOptions, ArchiveStatus } from "./runtime/node/contract/archive.ts";
export { systemDisk } from "./base/disk/system_disk.ts";

// Tests.
export { SimulatedClock } from "./base/clock/simulated_clock.ts";
export { seededRandom } from "./base/random/random.ts";
export { memoryStorage } from "./runtime/storage/memory_storage.ts";
export {
  type DiskOperation,
  type DiskOperationType,
  type MemoryDisk,
  memoryDisk,
  type MemoryDiskOptions,
} from "./base/disk/memory_disk.ts";

// Replaceable components.
export type { Journal } from "./runtime/diagnosis/journal.ts";
export { type Cancel, type Clock, systemClock } from "./base/clock/clock.ts";
export { type Random, systemRandom } from "./base/random/random.ts";
export { type Disk, DiskError, type DiskFile, type DiskSpace } from "./base/disk/disk.ts";
export {
  type Address,
  type FormerLog,
  type Found,
  type Identity,
  type Incarnation,
  type OpenStorage,
  type RepairOptions,
  type SnapshotFile,
  type SnapshotReceiver,
  type SnapshotWriter,
  type Storage,
  type StorageError,
  StorageFailure,
} from "./runtime/storage/storage.ts";
export type { NodeTracer, ProposalTrace } from "./runtime/telemetry/trace.ts";

// Errors.
export { type Place, Problem } from "./base/problem.ts";
export { BadInput } from "./base/input/bad_input.ts";
