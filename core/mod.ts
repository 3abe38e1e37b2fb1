/**
 * Raft as one pure function, {@linkcode step}, from a node and a message to the next node and an outbox.
 *
 * A node is an immutable value, and {@linkcode bootstrap} or {@linkcode start} returns the first one. This module has
 * no clock, random numbers, disk or network. Those belong to the host, the program that calls `step`. The host turns
 * each event into a message, keeps the node that `step` returns, and carries out the effects in the outbox.
 * `docs/reference/reducer.md` has its contract. Section numbers refer to the
 * [Raft paper](https://raft.github.io/raft.pdf) and to [Ongaro's thesis](https://github.com/ongardie/dissertation).
 *
 * ## One election
 *
 * Nodes 1, 2 and 3 start with the default options, as followers in term 0. Every message enters through `dispatch` in
 * `step.ts`, which checks the term of a peer's message and then chooses a handler by type and role.
 *
 * 1. **Time passes.** The host sends each node a `Tick` at a steady pace, with a random number. `stepFollower` in
 *    `follower.ts` passes it to `tickElection` in `timeout.ts`. The first tick draws a timeout of 10 to 19 ticks from
 *    its random number, so that two nodes seldom time out together (§5.2). Say that node 1 times out first.
 * 2. **Node 1 becomes a candidate.** `campaign` in `campaign.ts` returns an `Either`: the reason why the node may not
 *    campaign, or the candidate. `becomeCandidate` in `roles.ts` raises the term to 1 and votes for node 1.
 * 3. **It writes before it asks.** `requestVotes` in `campaign.ts` sends nothing. It puts each `RequestVote`, and a
 *    response with the node's own vote, into the `then` of a `Persist`. `deriveEffects` in `changes.ts` compares the
 *    node before and after the step, and adds the new term and vote to that write. The host delivers `then` only when
 *    the write is durable, so a node that crashes cannot forget a vote on which anyone relies.
 * 4. **Node 2 votes.** The request has a higher term, which node 2 adopts with `adoptTerm` in `term.ts` (§5.1).
 *    `stepRequestVote` in `vote.ts` refuses if the node has voted for another candidate in this term, already knows its
 *    leader, or has a more up-to-date log than the candidate (§5.4.1). None of that holds here, so it records the vote.
 *    The response again waits in a `Persist`.
 * 5. **Node 1 counts.** `countVote` in `candidate.ts` records each response, including the node's own. `tally` in
 *    `vote.ts` returns an `Option`, which is none until the election is won or lost. Two of three votes win. Two
 *    refusals would make node 1 a follower again. Without a result, it would time out again and campaign in term 2.
 * 6. **Node 1 leads.** After `becomeLeader` in `roles.ts`, `appendNoop` in `propose.ts` appends an empty entry and
 *    sends it to both peers, which thereby learn who leads. A leader commits entries of earlier terms only by
 *    committing one of its own, so it does not wait for a client to supply one (§5.4.2).
 * 7. **It keeps the lead.** On the next tick, `tickLeader` in `leader.ts` calls `beat` in `heartbeat.ts`, which sends
 *    each peer a `Heartbeat`. On the peer, `stepHeartbeat` in `heartbeat.ts` resets the election timer, so no follower
 *    times out while heartbeats arrive.
 *
 * This is the same election as node 1 sees it:
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { bootstrap, DEFAULT_OPTIONS, type Message, step } from "@raftfold/raftfold/core";
 *
 * const started = bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1, 2, 3]);
 * if (E.isLeft(started)) throw new Error(started.left.type);
 * let node = started.right;
 *
 * // Steps the node, and names the effects and the messages that it sends at once.
 * function give(message: Message): string[] {
 *   const [next, outbox] = step(node, message);
 *   node = next;
 *   return outbox.map((effect) => effect.type === "Send" ? effect.message.type : effect.type);
 * }
 *
 * const tick: Message = { type: "Tick", random: 0 }; // draws the shortest timeout
 * const voteOf = (from: number): Message => ({ type: "RequestVoteResponse", from, to: 1, term: 1, granted: true });
 *
 * for (let i = 0; i < 9; i++) assertEquals(give(tick), []);
 * assertEquals(give(tick), ["Persist", "RoleChanged"]); // steps 2 and 3
 * assertEquals(give(voteOf(1)), []); // its own vote, after the write
 * assertEquals(give(voteOf(2)), ["Persist", "Append", "Append", "RoleChanged"]); // steps 5 and 6
 * assertEquals(give(tick), ["Heartbeat", "Heartbeat"]); // step 7
 * ```
 *
 * ## One command
 *
 * 1. The host sends the leader a `Propose`. `stepPropose` in `propose.ts` appends the entry, and returns the `Persist`
 *    together with an `Append` for each peer that is ready for one. The leader's write thus overlaps with replication.
 * 2. `stepAppend` in `append.ts` accepts the entries if the follower's log has the entry that precedes them, and
 *    replaces any entries that conflict (§5.3). It acknowledges them after its write. Otherwise it rejects them with a
 *    hint, and the leader retries from an earlier index.
 * 3. `stepAppendResponse` in `append_response.ts` notes how far each node's log matches. The leader acknowledges its
 *    own write in the same way. `committedIndex` in `commit.ts` commits the highest entry that a majority has stored,
 *    if it is from the current term. Followers learn that index from the next `Append` or `Heartbeat`.
 * 4. On every node, `deriveEffects` in `changes.ts` emits `Apply` for the entries that are committed and on that node's
 *    own disk. The host passes them to its state machine.
 *
 * ## Caveats
 *
 * - **Safety depends on the host.** A host that sends `then` before the write is durable, or restarts a node without
 *   its stored state, can elect two leaders in one term.
 * - **Peers are trusted.** Messages may be lost, repeated or reordered. But `step` cannot tell whether `from` is true,
 *   and does not check `to`, so the host must do both.
 * - **`Appended` is not committed.** A later leader may replace the entry. Reply to a client only after `Apply`.
 * - **A leader may be outdated.** It can be deposed without knowing it, so a read needs a `ReadIndex` first.
 * - **`preVote` and `checkQuorum` are off by default,** as in etcd-io/raft. A node that returns from a partition can
 *   then depose a working leader, and a leader without a majority does not step down. With `preVote`, a round of votes
 *   that changes no term precedes step 2 of the election (thesis §9.6). With `checkQuorum`, a node that has recently
 *   heard from its leader ignores the request in step 4 (thesis §4.2.3). `startNode` sets both options.
 * - **A membership change takes effect when it is applied,** as in etcd-io/raft. In the paper it does when it is
 *   appended.
 * - **The log grows until the host compacts it.** The reducer never takes a snapshot itself.
 *
 * ## The files
 *
 * These files implement the paper and the thesis, as etcd-io/raft does:
 *
 * | topic | files |
 * | --- | --- |
 * | the reducer | `step.ts`, `changes.ts` |
 * | state, inputs and outputs (Figure 2) | `node.ts`, `message.ts`, `outbox.ts`, `options.ts`, `entry.ts`, `log.ts` |
 * | roles (Figure 4) | `roles.ts`, `follower.ts`, `candidate.ts`, `leader.ts` |
 * | terms and elections (§5.1, §5.2) | `term.ts`, `timeout.ts`, `campaign.ts`, `vote.ts`, `heartbeat.ts`, `quorum.ts` |
 * | replication (§5.3) | `propose.ts`, `replicate.ts`, `append.ts`, `append_response.ts`, `progress.ts` |
 * | flow control (thesis §10.2.2) | `inflights.ts`, `transport_report.ts` |
 * | commits and durability (§5.4, thesis §3.8) | `commit.ts`, `durable.ts`, `start.ts` |
 * | membership (§6) | `configuration.ts`, `conf_change.ts`, `conf_change_bytes.ts`, `protobuf.ts`, `reconfigure.ts` |
 * | snapshots (§7) | `snapshot.ts`, `install_snapshot.ts`, `compact.ts` |
 * | reads, quorum checks and transfers (§8, thesis §6, §3.10) | `read_index.ts`, `check_quorum.ts`, `transfer.ts` |
 *
 * These files add raftfold's own rules. Each is off until the host sets an option or reports a fact:
 *
 * | topic | files |
 * | --- | --- |
 * | what the host reports | `facts.ts`, `priority.ts` |
 * | promises and leases | `lease.ts` |
 * | elections without the timer | `early_election.ts`, `leaderless.ts`, `blocking.ts` |
 * | elections on slow disks | `election_pace.ts` |
 * | choosing a successor | `succession.ts` |
 * | elections during a membership change | `commit_notice.ts` |
 *
 * `role_changed.ts`, `handled.ts`, `send.ts`, `message_origin.ts`, `draft.ts` and `bytes.ts` are helpers. `fp_ts.ts`
 * imports the modules `Either` and `Option` of fp-ts as `E` and `O`.
 *
 * `etcd_quirks.ts` lets old recordings replay, and `arguments/` checks options, also for the shells. The
 * directories `forming/`, `leadership/`, `disk/`, `marks/` and `releases/` are not part of `step`: they hold the pure decisions of a
 * running node about who is a member, who should lead, what a disk allows and whether its history has changed. `writes/`
 * decides about writes that wait or come too late, and `host/` holds the decisions of `startHost`.
 *
 * @module
 */
export { campaign, type CampaignKind, type WhyBarred, type WhyNot } from "./campaign.ts";
export {
  type Change,
  changeConfiguration,
  type Changed,
  type ChangeType,
  type ConfChange,
  type ConfChangeError,
  NO_CHANGE,
  type Transition,
} from "./conf_change.ts";
export { decodeConfChange, proposeConfChange, type UnreadableConfChange } from "./conf_change_bytes.ts";
export { type Configuration, type ConfigurationIds, ofVoters } from "./configuration.ts";
export {
  type Bytes,
  type Entry,
  type EntryId,
  type EntryType,
  isConfChange,
  type NodeId,
  type Proposal,
  proposal,
} from "./entry.ts";
export type { Inflight, Inflights } from "./inflights.ts";
export { leaseMs } from "./lease.ts";
export { Log } from "./log.ts";
export type {
  Append,
  AppendResponse,
  Applied,
  ApplyConfChange,
  Beat,
  Campaign,
  CheckQuorum,
  ClusterFound,
  CommitNotice,
  Compact,
  EntriesLost,
  EntriesRecovered,
  Fact,
  ForgetLeader,
  ForwardedPropose,
  ForwardedReadIndex,
  ForwardedTransferLeader,
  Header,
  Heartbeat,
  HeartbeatResponse,
  HostMessage,
  IgnoreReason,
  InstallSnapshot,
  LeaseRead,
  Message,
  MessageIgnored,
  MessageType,
  OwnStatus,
  PeerMessage,
  PeerStatus,
  Persisted,
  PromiseInherited,
  Propose,
  ReadIndex,
  ReadIndexResponse,
  RequestPreVote,
  RequestPreVoteResponse,
  RequestVote,
  RequestVoteResponse,
  Resign,
  SnapshotAvailable,
  SnapshotStatus,
  SnapshotUnavailable,
  Tagged,
  TermAnnounced,
  Tick,
  Ticket,
  TimeElapsed,
  TimeoutNow,
  TransferLeader,
  Unreachable,
  WitnessedRead,
} from "./message.ts";
export type {
  Candidate,
  Common,
  ElectionState,
  Follower,
  Leader,
  Leadership,
  Lease,
  Node,
  PendingRead,
  PreCandidate,
  ReadAck,
  ReadRequest,
  Reads,
  Succession,
  Successor,
  Transfer,
  Vote,
  Votes,
  WhyTransfer,
} from "./node.ts";
export {
  DEFAULT_OPTIONS,
  NODE_OPTIONS,
  type Options,
  options,
  type OptionsError,
  type ReadOnlyOption,
} from "./options.ts";
export type {
  Appended,
  Apply,
  Effect,
  Fault,
  FaultReason,
  ForwardedReadReady,
  HardState,
  Outbox,
  Persist,
  ReadReady,
  Refused,
  RefusedReason,
  Rejected,
  RejectReason,
  RestoreSnapshot,
  RoleChanged,
  RoleChangeReason,
  RoleName,
  Send,
  SnapshotWanted,
} from "./outbox.ts";
export type { Peer, Probe, Progress, Replicate, SnapshotProgress } from "./progress.ts";
export type { Snapshot } from "./snapshot.ts";
export { bootstrap, type Durable, type Settings, start, type StartError } from "./start.ts";
export { type Step, step } from "./step.ts";
export {
  grantVote,
  tally,
  type WhyIgnored,
  type WhyNoVote,
  whyNoVote,
  type WhyRefused,
  type WhyUnsupported,
} from "./vote.ts";
