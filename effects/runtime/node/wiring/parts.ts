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
import type { ClientReplies, DefaultTimeout, FailedRequestCounter } from "../requests.ts";
import type { ProposalQueue } from "../write_queue.ts";
import type { Proposals } from "../writes.ts";
import type { ReadRounds, Reads } from "../reads.ts";
import type { ClusterGuard, Start } from "../admission.ts";
import type { Joins } from "../discovery.ts";
import type { EventLoop } from "../event_loop.ts";
import type { Events } from "../events.ts";
import type { ClusterClock, ExpiryBarrier, Stamping } from "../time.ts";
import type { Health, SplitVote, Succession, Transfers } from "../leadership.ts";
import type { LeaderClient } from "../peer_rpc.ts";
import type { LeaderWork } from "../leader_work.ts";
import type { Lease, VoteGuard } from "../lease.ts";
import type { PeerProbes } from "../peer_probes.ts";
import type { Applier } from "../apply.ts";
import type { Compaction, MachineSnapshots } from "../snapshots.ts";
import type { SystemState } from "../system_state.ts";
import type { AddressChanges, Membership } from "../membership.ts";
import type { ClientDirectory } from "../client_directory.ts";
import type { PeerHandler } from "../inbound.ts";
import type { PeerNetwork } from "../peer_network.ts";
import type { Persistence } from "../persistence.ts";
import type { ProposeError } from "../raft_node.ts";
import type { SelfWatch } from "../self_watch.ts";
import type { CompleteSettings } from "../settings.ts";
import type { PauseDetector } from "../ticker.ts";
import type { ChangeHistory } from "../change_history.ts";
import type { Integrity } from "../integrity.ts";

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
