/**
 * The components of a running node, grouped by area. The other files in this directory each build one group.
 *
 * @module
 */
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../../core/entry.ts";
import type { Outbox } from "../../../../core/outbox.ts";
import type { Journal } from "../../diagnosis/journal.ts";
import type { Identity, OpenStorage } from "../../storage/storage.ts";
import type { ClientReplies } from "../clients/client_replies.ts";
import type { FailedRequestCounter } from "../clients/failed_requests.ts";
import type { DefaultTimeout } from "../clients/default_timeout.ts";
import type { ProposalQueue } from "../clients/proposal_queue.ts";
import type { Proposals } from "../clients/proposals.ts";
import type { Reads } from "../clients/reads.ts";
import type { ClusterGuard } from "../cluster/cluster_guard.ts";
import type { Joins } from "../cluster/joins.ts";
import type { Start } from "../cluster/local_state.ts";
import type { EventLoop } from "../event_loop.ts";
import type { Events } from "../events.ts";
import type { ClusterClock } from "../leader/cluster_clock.ts";
import type { ExpiryBarrier } from "../leader/expiry_barrier.ts";
import type { Health } from "../leader/health.ts";
import type { LeaderClient } from "../leader/leader_client.ts";
import type { LeaderWork } from "../leader/leader_work.ts";
import type { Transfers } from "../leader/transfers.ts";
import type { Lease } from "../leader/lease.ts";
import type { PeerProbes } from "../leader/peer_probes.ts";
import type { ReadRounds } from "../leader/read_rounds.ts";
import type { Stamping } from "../leader/stamping.ts";
import type { Succession } from "../leader/succession.ts";
import type { VoteGuard } from "../leader/vote_guard.ts";
import type { Applier } from "../machine/applier.ts";
import type { Compaction } from "../machine/compaction.ts";
import type { MachineSnapshots } from "../machine/machine_snapshots.ts";
import type { SystemState } from "../machine/system_state.ts";
import type { AddressChanges } from "../members/address_changes.ts";
import type { ClientDirectory } from "../members/client_directory.ts";
import type { Membership } from "../members/membership.ts";
import type { PeerHandler } from "../peer_handler.ts";
import type { PeerNetwork } from "../peer_network.ts";
import type { Persistence } from "../persistence.ts";
import type { ProposeError } from "../raft_node.ts";
import type { SelfWatch } from "../self_watch.ts";
import type { CompleteSettings } from "../settings.ts";
import type { SplitVote } from "../split_vote.ts";
import type { PauseDetector } from "../pause_detector.ts";
import type { ChangeHistory } from "../watch/change_history.ts";
import type { Integrity } from "../integrity/integrity.ts";

/** A node whose storage is open and whose state machine is recovered. */
export interface StartedNode<Command, Reply, Query, Answer> {
  readonly settings: CompleteSettings<Command, Reply, Query, Answer>;
  readonly identity: Identity;
  readonly storage: OpenStorage;
  /** The runtime's own replicated state. */
  readonly system: SystemState;
  /** The applied index at startup. */
  readonly applied: number;
  readonly start: Start;
  readonly engine: EventLoop;
  /** The reducer's initial effects. */
  readonly outbox: Outbox;
}

/** The services that every group uses. */
export interface BaseParts<Command, Reply, Query, Answer> extends StartedNode<Command, Reply, Query, Answer> {
  readonly events: Events;
  readonly journal: Journal;
  /** Aborts when the node stops. */
  readonly stopping: AbortController;
  readonly pauseDetector: PauseDetector;
  readonly persistence: Persistence;
  readonly network: PeerNetwork;
  /** A random hexadecimal name for this process. */
  readonly run: string;
  readonly leaderClient: LeaderClient;
  readonly replies: ClientReplies<Reply>;
  /** Returns a fresh ticket, which matches a request to the reducer's answer. */
  readonly ticket: () => number;
}

/** The queues of client requests. */
export interface RequestParts<Command, Reply> {
  /** Encodes a command, checking that it decodes again and fits the size limit. */
  readonly encode: (command: Command) => Either<ProposeError, Bytes>;
  readonly proposalQueue: ProposalQueue<Command, Reply>;
  readonly readRounds: ReadRounds;
  readonly proposals: Proposals<Reply>;
  readonly reads: Reads;
  readonly defaultTimeout: DefaultTimeout;
  readonly failedRequests: FailedRequestCounter;
}

/** The peers' clocks, and the log time derived from them. */
export interface TimeParts {
  readonly clocks: PeerProbes;
  readonly time: ClusterClock;
  readonly stamping: Stamping;
  readonly expiry: ExpiryBarrier;
}

/** Leases, leader work and leadership transfers. */
export interface LeadershipParts {
  readonly lease: Lease;
  readonly voteGuard: VoteGuard;
  readonly leaderWork: LeaderWork;
  readonly leadership: Transfers;
  readonly health: Health;
  readonly succession: Succession;
  readonly splitVote: SplitVote;
}

/** The components that drive the state machine. */
export interface MachineParts<Command, Reply, Query, Answer> {
  readonly integrity: Integrity;
  readonly applier: Applier<Command, Reply, Query, Answer>;
  readonly history: ChangeHistory<Command, Reply>;
  readonly snapshots: MachineSnapshots<Command, Reply, Query, Answer>;
  readonly compaction: Compaction<Command, Reply, Query, Answer>;
}

/** Membership and incoming peer traffic. */
export interface MemberParts<Reply> {
  readonly cluster: ClusterGuard;
  readonly joins: Joins;
  readonly peerHandler: PeerHandler;
  readonly membership: Membership<Reply>;
  readonly clients: ClientDirectory;
  readonly addressChanges: AddressChanges;
  readonly selfWatch: SelfWatch;
}

/** Every component of a running node. */
export interface NodeParts<Command, Reply, Query, Answer>
  extends
    BaseParts<Command, Reply, Query, Answer>,
    RequestParts<Command, Reply>,
    TimeParts,
    LeadershipParts,
    MachineParts<Command, Reply, Query, Answer>,
    MemberParts<Reply> {}
