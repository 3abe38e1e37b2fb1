/**
 * Raft as a fold: the protocol is one pure function, `(state, message) => [state, outbox]`, inside an effects shell.
 *
 * Most programs need one of the four functions below. Each example runs in Deno, Node and Bun.
 *
 * ## Run a job in exactly one process
 *
 * {@linkcode runOnLeader} starts the job on the leader, and aborts its signal before another process can start it.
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
 * {@linkcode startNode} runs a {@linkcode StateMachine} with your own commands, queries and snapshots.
 *
 * ```ts ignore
 * import { fileStorage, startNode, tcpTransport } from "@raftfold/raftfold";
 *
 * const node = await startNode({
 *   id: 1,
 *   cluster: { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" },
 *   storage: fileStorage("data/1"),
 *   transport: tcpTransport({ listen: "127.0.0.1:7001" }),
 *   stateMachine, // yours
 * });
 * const reply = await node.propose(command); // an fp-ts Either
 * ```
 *
 * | to                          | use                                                                  |
 * | --------------------------- | -------------------------------------------------------------------- |
 * | encode commands as JSON     | {@linkcode jsonCodec}                                                |
 * | find the other nodes        | {@linkcode discoverCluster}                                          |
 * | serve other programs        | {@linkcode clientHandler}, and `connect` from `/client`              |
 * | back up and restore         | {@linkcode RaftNode.backup}, {@linkcode restoreBackup}               |
 * | log                         | {@linkcode textLogger}, {@linkcode jsonLogger}                       |
 * | test without disk or timers | {@linkcode memoryStorage}, {@linkcode memoryNetwork}, {@linkcode SimulatedClock} |
 *
 * ## Drive the protocol yourself
 *
 * {@linkcode step} is the reducer, and {@linkcode bootstrap} returns its first state. `/testing` has a pure cluster of
 * reducers for `deno test`.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { bootstrap, DEFAULT_OPTIONS, step } from "@raftfold/raftfold";
 *
 * const follower = bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1, 2, 3]);
 * if (E.isLeft(follower)) throw new Error(follower.left.type);
 * const [candidate, outbox] = step(follower.right, { type: "Campaign" });
 * assertEquals(candidate.role, "candidate");
 * assertEquals(outbox.filter((effect) => effect.type === "Persist").length, 1);
 * ```
 *
 * The root also exports the rest of `/core`, such as the individual messages and effects, which is documented there.
 * Exports that `/core` or `/effects` marks as internal keep working, but are not meant for new programs.
 *
 * @module
 */
export * from "./core/mod.ts";
export * from "./effects/mod.ts";

// The names below are already exported above. Repeating them with `@ignore` only removes them from this module's
// documentation: the tag has no effect on a whole statement, and `deno doc` prints `@internal` names in a terminal.
export {
  /** @ignore */ acknowledged,
  /** @ignore */ type Acknowledgement,
  /** @ignore */ active,
  /** @ignore */ addInflight,
  /** @ignore */ advances,
  /** @ignore */ type Append,
  /** @ignore */ type Appended,
  /** @ignore */ type AppendResponse,
  /** @ignore */ type Applied,
  /** @ignore */ type Apply,
  /** @ignore */ type ApplyConfChange,
  /** @ignore */ type Beat,
  /** @ignore */ becomeProbe,
  /** @ignore */ becomeSnapshot,
  /** @ignore */ type Campaign,
  /** @ignore */ campaign,
  /** @ignore */ type CampaignKind,
  /** @ignore */ canBumpCommit,
  /** @ignore */ type Candidate,
  /** @ignore */ type Change,
  /** @ignore */ changeConfiguration,
  /** @ignore */ type Changed,
  /** @ignore */ type ChangeType,
  /** @ignore */ type CheckQuorum,
  /** @ignore */ checkVote,
  /** @ignore */ type ClusterFound,
  /** @ignore */ type Common,
  /** @ignore */ type Compact,
  /** @ignore */ type ConfChange,
  /** @ignore */ type ConfChangeError,
  /** @ignore */ type Configuration,
  /** @ignore */ configuration,
  /** @ignore */ decodeConfChange,
  /** @ignore */ type Durable,
  /** @ignore */ type ElectionState,
  /** @ignore */ EMPTY_PROPOSAL,
  /** @ignore */ type EntriesLost,
  /** @ignore */ type EntriesRecovered,
  /** @ignore */ entryAt,
  /** @ignore */ type EntryType,
  /** @ignore */ type Fact,
  /** @ignore */ type Fault,
  /** @ignore */ type Follower,
  /** @ignore */ type ForgetLeader,
  /** @ignore */ type ForwardedPropose,
  /** @ignore */ type ForwardedReadIndex,
  /** @ignore */ type ForwardedReadReady,
  /** @ignore */ type ForwardedTransferLeader,
  /** @ignore */ freeInflights,
  /** @ignore */ grantVote,
  /** @ignore */ type Header,
  /** @ignore */ type Heartbeat,
  /** @ignore */ type HeartbeatResponse,
  /** @ignore */ type HostMessage,
  /** @ignore */ idOrNone,
  /** @ignore */ type IgnoreReason,
  /** @ignore */ inactive,
  /** @ignore */ type Inflight,
  /** @ignore */ type Inflights,
  /** @ignore */ isConfChange,
  /** @ignore */ isEquivalent,
  /** @ignore */ isFull,
  /** @ignore */ isJoint,
  /** @ignore */ isLearner,
  /** @ignore */ isPromotable,
  /** @ignore */ isSingleton,
  /** @ignore */ isVoter,
  /** @ignore */ isWhole,
  /** @ignore */ type Leader,
  /** @ignore */ type Leadership,
  /** @ignore */ type Lease,
  /** @ignore */ leaseMs,
  /** @ignore */ type LeaseRead,
  /** @ignore */ leavesJoint,
  /** @ignore */ listInflights,
  /** @ignore */ majority,
  /** @ignore */ type MessageIgnored,
  /** @ignore */ type MessageType,
  /** @ignore */ newMemberProgress,
  /** @ignore */ NO_BYTES,
  /** @ignore */ NO_CHANGE,
  /** @ignore */ NO_EFFECTS,
  /** @ignore */ NO_ENTRIES,
  /** @ignore */ NO_INFLIGHTS,
  /** @ignore */ NO_MEMBERS,
  /** @ignore */ NODE_OPTIONS,
  /** @ignore */ ofVoters,
  /** @ignore */ options,
  /** @ignore */ type OptionsError,
  /** @ignore */ ORIGIN,
  /** @ignore */ ownProgress,
  /** @ignore */ type OwnStatus,
  /** @ignore */ payloadSize,
  /** @ignore */ type Peer,
  /** @ignore */ type PeerStatus,
  /** @ignore */ type PendingRead,
  /** @ignore */ type Persisted,
  /** @ignore */ positionOf,
  /** @ignore */ type PreCandidate,
  /** @ignore */ type Probe,
  /** @ignore */ type Progress,
  /** @ignore */ type PromiseInherited,
  /** @ignore */ type Proposal,
  /** @ignore */ proposal,
  /** @ignore */ type Propose,
  /** @ignore */ proposeConfChange,
  /** @ignore */ quorumMatch,
  /** @ignore */ type Reached,
  /** @ignore */ type ReadAck,
  /** @ignore */ type ReadIndex,
  /** @ignore */ type ReadIndexResponse,
  /** @ignore */ type ReadOnlyOption,
  /** @ignore */ type ReadReady,
  /** @ignore */ type ReadRequest,
  /** @ignore */ type Reads,
  /** @ignore */ type Refused,
  /** @ignore */ type RefusedReason,
  /** @ignore */ type Rejected,
  /** @ignore */ rejected,
  /** @ignore */ type Replicate,
  /** @ignore */ type RequestPreVote,
  /** @ignore */ type RequestPreVoteResponse,
  /** @ignore */ type RequestVote,
  /** @ignore */ type RequestVoteResponse,
  /** @ignore */ restoreConfiguration,
  /** @ignore */ type RestoreSnapshot,
  /** @ignore */ resumed,
  /** @ignore */ type RoleChanged,
  /** @ignore */ sameId,
  /** @ignore */ type Send,
  /** @ignore */ sentAppend,
  /** @ignore */ sentCommit,
  /** @ignore */ type Settings,
  /** @ignore */ sharedProgress,
  /** @ignore */ type SnapshotAvailable,
  /** @ignore */ type SnapshotProgress,
  /** @ignore */ type SnapshotStatus,
  /** @ignore */ type SnapshotUnavailable,
  /** @ignore */ type SnapshotWanted,
  /** @ignore */ type Step,
  /** @ignore */ type Succession,
  /** @ignore */ type Successor,
  /** @ignore */ tally,
  /** @ignore */ type TermAnnounced,
  /** @ignore */ type Tick,
  /** @ignore */ type Ticket,
  /** @ignore */ type TimeElapsed,
  /** @ignore */ type TimeoutNow,
  /** @ignore */ type Transfer,
  /** @ignore */ type TransferLeader,
  /** @ignore */ type Transition,
  /** @ignore */ unknownProgress,
  /** @ignore */ type Unreachable,
  /** @ignore */ type UnreadableConfChange,
  /** @ignore */ varintSize,
  /** @ignore */ type Vote,
  /** @ignore */ type VoteResult,
  /** @ignore */ voteResult,
  /** @ignore */ type Votes,
  /** @ignore */ type WhyBarred,
  /** @ignore */ type WhyIgnored,
  /** @ignore */ type WhyNot,
  /** @ignore */ type WhyNoVote,
  /** @ignore */ whyNoVote,
  /** @ignore */ type WhyRefused,
  /** @ignore */ type WhyTransfer,
  /** @ignore */ type WhyUnsupported,
  /** @ignore */ type WitnessedRead,
} from "./core/mod.ts";
export {
  /** @ignore */ denoDisk,
  /** @ignore */ type Difference,
  /** @ignore */ type Disagreement,
  /** @ignore */ GOOD_CONDITIONS,
  /** @ignore */ isLogged,
  /** @ignore */ type Journal,
  /** @ignore */ type JournalParts,
  /** @ignore */ Judge,
  /** @ignore */ judgeFile,
  /** @ignore */ type JudgeFileOptions,
  /** @ignore */ type Mishaps,
  /** @ignore */ type ReadCount,
  /** @ignore */ type Report,
  /** @ignore */ type RuleName,
  /** @ignore */ type RunKind,
  /** @ignore */ type StepFunction,
  /** @ignore */ type Summary,
  /** @ignore */ type Tally,
} from "./effects/mod.ts";
