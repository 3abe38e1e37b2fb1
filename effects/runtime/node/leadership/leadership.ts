// Leadership transfers that a client requests, and this node's condition. The reducer decides from that condition, and
// from the peers' (`peer_probes.ts`), whether the node may campaign (`core/campaign.ts`) and when a leader transfers
// leadership on its own (`core/succession.ts`).
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { isFit } from "../../../../core/campaign.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Ticket } from "../../../../core/message.ts";
import type { Succession } from "../../../../core/node.ts";
import type { Rejected } from "../../../../core/outbox.ts";
import { claimedPriority } from "../../../../core/priority.ts";
import type { ClusterGuard } from "../peers/admission.ts";
import type { ApplyProgress } from "../replica/apply.ts";
import { TIE_BREAKER_APP_VERSION } from "../state/cluster_record.ts";
import type { Connections } from "./connections.ts";
import type { DiskWatch } from "../replica/disk_space.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";
import type { LeaderWork } from "./leader_work.ts";
import type { Persistence } from "../state/persistence.ts";
import type { ProposeError, RequestOptions, StalledComponent } from "../contract/raft_node.ts";
import { type Requests, Waiter } from "../requests/requests.ts";

// ---- Transfers ----
// Executes leadership transfers (thesis §3.10) and reports their outcome.

interface TransferParts extends NodeContext {
  readonly leaderWork: LeaderWork;
  readonly requests: Requests;
}

interface Transfer {
  /** None if the reducer chooses the successor. */
  readonly to: Option<NodeId>;
  readonly waiter: Waiter<NodeId>;
}

/** The leadership transfers in flight. */
export class Transfers {
  readonly #parts: TransferParts;
  readonly #transfers = new Map<Ticket, Transfer>();
  /** The automatic transfer that was last seen. */
  #attempt: Succession["attempt"] = O.none;

  constructor(parts: TransferParts) {
    this.#parts = parts;
  }

  /** Transfers leadership to `to`, or to the voter that the reducer chooses at once. */
  transfer(to: Option<NodeId>, options: RequestOptions): Promise<Either<ProposeError, NodeId>> {
    const { clock, engine, leaderWork, requests, settings, signal } = this.#parts;
    if (signal.aborted) return Promise.resolve(E.left(requests.rejected("Aborted")));
    const waiter = new Waiter<NodeId>(deadlineOf(clock, options, settings.requestTimeoutMs), E.right).abortWith(
      options,
      () => ({ type: "Timeout" }),
    );
    const ticket = engine.ticket();
    this.#transfers.set(ticket, { to, waiter });
    if (O.isSome(to)) engine.deliver({ type: "TransferLeader", ticket, transferee: to.value });
    else {
      engine.step({ type: "Resign", ticket });
      leaderWork.update(); // `TimeoutNow` may leave the node before the next turn
    }
    return waiter.answered;
  }

  /** Handles a `Rejected` effect, if its ticket belongs to a transfer. */
  reject({ ticket, reason }: Rejected): void {
    if (O.isNone(ticket)) return;
    const transfer = this.#transfers.get(ticket.value);
    if (transfer === undefined) return;
    this.#transfers.delete(ticket.value);
    if (reason === "AlreadyLeader") transfer.waiter.resolve(this.#parts.identity.id);
    else transfer.waiter.reject(this.#parts.requests.rejected(reason));
  }

  /** Settles the transfers once another node is known to lead. */
  observe(): void {
    const { node } = this.#parts.engine;
    const attempt = node.role === "leader" ? node.own.succession.attempt : O.none;
    if (attempt !== this.#attempt) this.#logAttempt(attempt);
    if (this.#transfers.size === 0 || O.isNone(node.lead) || node.lead.value === node.id) return;
    for (const [ticket, { to, waiter }] of this.#transfers) {
      this.#transfers.delete(ticket);
      if (O.isNone(to) || node.lead.value === to.value) waiter.resolve(node.lead.value);
      else waiter.reject(this.#parts.requests.rejected("TransferReplaced"));
    }
  }

  #logAttempt(attempt: Succession["attempt"]): void {
    const before = this.#attempt;
    this.#attempt = attempt;
    if (O.isNone(attempt) || (O.isSome(before) && before.value.ticksAgo <= attempt.value.ticksAgo)) return;
    const { reason, to } = attempt.value;
    this.#parts.logger.log(reason === "LeaderImpaired" ? "warn" : "info", "Transferring leadership", { to, reason });
  }

  /** Times out overdue transfers. */
  expire(now: number): void {
    for (const [ticket, { waiter }] of this.#transfers) {
      if (waiter.deadline <= now) waiter.reject({ type: "Timeout" });
      if (!waiter.waits) this.#transfers.delete(ticket);
    }
  }

  close(message: string): void {
    for (const { waiter } of this.#transfers.values()) waiter.reject({ type: "Unknown", message });
  }
}

// ---- Health ----
// Detects a disk or state machine that has stopped making progress, and reports the node's condition to the reducer.

interface HealthParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly cluster: ClusterGuard;
  readonly connections: Connections;
  readonly disk: Pick<DiskWatch, "isExcused">;
  readonly leaderWork: LeaderWork;
  readonly persistence: Persistence;
}

/** How a job changes the priority of the node that runs it. */
export interface PriorityAdjustment {
  /** Added to the priority. */
  readonly bonus: number;
  /** Whether the configured priority counts as 0. Setting a priority ends that. */
  readonly isSuspended: boolean;
}

/** This node's fitness to lead, sampled once per tick. */
export class Health {
  readonly #parts: HealthParts;
  /** When the applied index last advanced, or nothing was left to apply. */
  #progress = { applied: -1, at: 0 };
  #configuredPriority: number;
  #adjustment: PriorityAdjustment = { bonus: 0, isSuspended: false };
  stalled: StalledComponent | null = null;
  /**
   * Whether this node should be offered leadership. This is stricter than `stalled`, so that leadership stays put when
   * all nodes are slow. A tie-breaker is never eligible.
   */
  isEligible: boolean;

  constructor(parts: HealthParts) {
    this.#parts = parts;
    this.#configuredPriority = parts.settings.leaderPriority;
    this.isEligible = this.#hasApplication;
  }

  /** The priority that this node claims now. */
  get priority(): number {
    return claimedPriority(this.#parts.engine.node, this.#priority);
  }

  /** The priority that this node claims while it is healthy. */
  get #priority(): number {
    const { bonus, isSuspended } = this.#adjustment;
    return Math.min(bonus + (isSuspended ? 0 : this.#configuredPriority), Number.MAX_SAFE_INTEGER);
  }

  get #hasApplication(): boolean {
    return this.#parts.settings.appVersion !== TIE_BREAKER_APP_VERSION;
  }

  setPriority(priority: number): void {
    this.#configuredPriority = priority;
    this.adjustPriority({ ...this.#adjustment, isSuspended: false });
  }

  adjustPriority(adjustment: PriorityAdjustment): void {
    this.#adjustment = adjustment;
    this.#parts.engine.wake();
  }

  /** Reports what the repair of the log has removed. Call before the first peer message is stepped. */
  reportLostEntries(): void {
    const { engine, storage: { found: { lost } } } = this.#parts;
    if (lost !== undefined) engine.step({ type: "EntriesLost", last: { index: lost.index, term: lost.term } });
  }

  /** Reports any change of this node's condition. Call before stepping the inbox, whose messages may depend on it. */
  report(): void {
    const { applier, cluster, connections, engine, leaderWork: { needsLease }, settings } = this.#parts;
    const { clusterExists, status } = engine.node.election;
    if (cluster.local.metadata.sawCluster && !clusterExists) engine.step({ type: "ClusterFound" });
    const [corrupt, priority] = [applier.corruption !== null, this.#priority];
    // To the reducer, a disk that is about to take no more entries is as good as stalled.
    const stalled = this.stalled !== null || this.#parts.disk.isExcused;
    // Promises delay only early elections, so they are waived only where those can happen.
    const waivesLease = connections.areWatched && !needsLease && !settings.leaseReads;
    const connected = status.connected ?? connections.isListening;
    const isKnown = corrupt === status.corrupt && stalled === status.stalled && priority === status.priority &&
      needsLease === status.needsLease && waivesLease === (status.waivesLease ?? false) &&
      connected === (status.connected ?? false);
    if (isKnown) return;
    const flags = { ...waivesLease && { waivesLease }, ...connected && { connected } };
    engine.step({ type: "OwnStatus", corrupt, stalled, priority, needsLease, ...flags });
  }

  /** `now` is the time without process pauses (`PauseDetector`), which must not count as a stall. */
  tick(now: number): void {
    const { applier: { index: applied }, engine: { node }, journal, logger, persistence, settings } = this.#parts;
    const isRestoring = applied < node.log.snapshot.index; // a large snapshot may take minutes
    if (applied !== this.#progress.applied || applied >= node.commit || isRestoring) {
      this.#progress = { applied, at: now };
    }
    const [diskMs, applyMs, limitMs] = [
      persistence.syncingMs,
      now - this.#progress.at,
      stallLimitMs(settings.electionMs),
    ];
    // The state machine gets only durable entries, so it may be waiting for the disk.
    const waitsForDisk = diskMs > limitMs || (applyMs > limitMs && applied >= node.stable);
    const stalled = waitsForDisk ? "disk" : applyMs > limitMs ? "stateMachine" : null;
    if (stalled !== this.stalled) {
      if (stalled === null) logger.log("info", "The node has recovered from a stall");
      else logger.log("warn", STALL_MESSAGES[stalled], { limitMs, applied, commit: node.commit });
    }
    if (stalled === "stateMachine") {
      journal.recordOngoing(
        { type: "Alert", peer: node.id, what: `its state machine is stalled after index ${applied}` },
        applyMs,
      );
    }
    this.stalled = stalled;
    this.isEligible = this.#hasApplication && isFit(node) && !isRestoring && !this.#parts.disk.isExcused &&
      Math.max(diskMs, applyMs) < limitMs / 4;
  }
}

const STALL_MESSAGES: Readonly<Record<StalledComponent, string>> = {
  disk: "The disk is stalled: an fsync of the log has not returned",
  stateMachine: "The state machine is stalled: committed entries are not being applied",
};

/** How long an fsync or an apply may be pending before the node counts as stalled. */
function stallLimitMs(electionMs: number): number {
  return Math.max(3 * electionMs, 3_000);
}
