/**
 * Who should lead: this node's fitness, and leadership transfers.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { positionOf } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Ticket } from "../../../core/message.ts";
import type { Leader } from "../../../core/node.ts";
import type { Rejected } from "../../../core/outbox.ts";
import type { ApplyProgress } from "./apply.ts";
import { deadlineOf, type Engine, type NodeContext } from "./engine.ts";
import type { Integrity } from "./integrity.ts";
import type { LeaderWork } from "./leader_work.ts";
import type { Lease } from "./lease.ts";
import type { PeerProbes } from "./peer_probes.ts";
import type { Persistence } from "./persistence.ts";
import type { ProposeError, RequestOptions, StalledComponent } from "./raft_node.ts";
import { type Requests, Waiter } from "./requests.ts";
import type { PauseDetector } from "./ticker.ts";

// ---- Transfers ----
// Executes leadership transfers (thesis §3.10) and reports their outcome.

interface TransferParts extends NodeContext {
  readonly requests: Requests;
  readonly succession: Succession;
}

interface Transfer {
  readonly to: NodeId;
  readonly waiter: Waiter<NodeId>;
}

/** The leadership transfers in flight. */
export class Transfers {
  readonly #parts: TransferParts;
  readonly #transfers = new Map<Ticket, Transfer>();

  constructor(parts: TransferParts) {
    this.#parts = parts;
  }

  /** Transfers leadership to `to`, or to the best available voter. */
  transfer(to: Option<NodeId>, options: RequestOptions): Promise<Either<ProposeError, NodeId>> {
    const { clock, engine, requests: { rejected }, settings, succession } = this.#parts;
    const target = O.isSome(to) ? to : O.fromNullable(succession.best());
    if (O.isNone(target)) return Promise.resolve(E.left(rejected("TransfereeUnknown")));
    const waiter = new Waiter<NodeId>(deadlineOf(clock, options, settings.requestTimeoutMs), E.right).abortWith(
      options,
      () => ({ type: "Timeout" }),
    );
    const ticket = engine.ticket();
    this.#transfers.set(ticket, { to: target.value, waiter });
    engine.deliver({ type: "TransferLeader", ticket, transferee: target.value });
    return waiter.answered;
  }

  /** Call on every tick. Starts the transfer that this leader should make on its own, if any. */
  startPlanned(): void {
    const to = this.#parts.succession.plan();
    if (to !== undefined) void this.transfer(O.some(to), {});
  }

  /** Handles a `Rejected` effect, if its ticket belongs to a transfer. */
  reject({ ticket, reason }: Rejected): void {
    if (O.isNone(ticket)) return;
    const transfer = this.#transfers.get(ticket.value);
    if (transfer === undefined) return;
    this.#transfers.delete(ticket.value);
    if (reason === "AlreadyLeader") transfer.waiter.resolve(transfer.to);
    else transfer.waiter.reject(this.#parts.requests.rejected(reason));
  }

  /** Settles the transfers once another node is known to lead. */
  observe(): void {
    const { node } = this.#parts.engine;

    if (this.#transfers.size === 0 || O.isNone(node.lead) || node.lead.value === node.id) return;
    for (const [ticket, { to, waiter }] of this.#transfers) {
      this.#transfers.delete(ticket);
      if (node.lead.value === to) waiter.resolve(to);
      else waiter.reject(this.#parts.requests.rejected("TransferReplaced"));
    }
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
// Detects a disk or state machine that has stopped making progress.

interface HealthParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly integrity: Integrity;
  readonly pauses: PauseDetector;
  readonly persistence: Persistence;
}

/** How long after a stall a node does not claim its priority. A failing disk looks healthy while it is idle. */
const PROBATION_MS = 60_000;

/** This node's fitness to lead, sampled once per tick. */
export class Health {
  readonly #parts: HealthParts;
  /** When the applied index last advanced, or nothing was left to apply. */
  #progress = { applied: -1, at: 0 };
  #lastStalledAt = -Infinity;
  stalled: StalledComponent | null = null;
  /** Whether this node should be offered leadership. This is stricter than `stalled`, so that leadership stays put when all nodes are slow. */
  isEligible = true;

  constructor(parts: HealthParts) {
    this.#parts = parts;
  }

  /** Whether this node should give up leadership. */
  get isImpaired(): boolean {
    return this.stalled !== null || !this.#parts.integrity.mayLead;
  }

  get priority(): number {
    return this.#parts.pauses.awakeMs() - this.#lastStalledAt < PROBATION_MS ? 0 : this.#parts.settings.leaderPriority;
  }

  tick(): void {
    const { applier, engine: { node }, integrity, journal, logger, pauses, persistence, settings } = this.#parts;
    const [now, applied] = [pauses.awakeMs(), applier.index];
    const isRestoring = applied < node.log.snapshot.index; // a large snapshot may take minutes
    if (applied !== this.#progress.applied || applied >= node.commit || isRestoring) {
      this.#progress = { applied, at: now };
    }
    const [diskMs, applyMs, limitMs] = [
      persistence.syncingMs,
      now - this.#progress.at,
      stallLimitMs(settings.electionMs),
    ];
    const stalled = diskMs > limitMs ? "disk" : applyMs > limitMs ? "stateMachine" : null;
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
    if (stalled !== null) this.#lastStalledAt = now;
    this.stalled = stalled;
    this.isEligible = integrity.mayLead && !isRestoring && Math.max(diskMs, applyMs) < limitMs / 4;
  }
}

const STALL_MESSAGES: Readonly<Record<StalledComponent, string>> = {
  disk: "The disk is stalled: an fsync of the log has not returned",
  stateMachine: "The state machine is stalled: committed entries are not being applied",
};

// ---- Succession ----
// Observes the other voters and starts the transfers that `planTransfer` decides on.

interface SuccessionParts extends NodeContext {
  readonly health: Health;
  readonly leaderWork: LeaderWork;
  readonly lease: Lease;
  readonly probes: PeerProbes;
}

export class Succession {
  readonly #parts: SuccessionParts;
  #term = 0;
  readonly #healthySince = new Map<NodeId, number>();
  readonly #attempts = new Map<NodeId, number>();
  #attemptedAt = -Infinity;
  /** The commit index at each tick of the last half election timeout. A voter that has the oldest is caught up. */
  #commits: readonly number[] = [];

  constructor(parts: SuccessionParts) {
    this.#parts = parts;
  }

  /** The best target for a transfer, if this node leads and has other voters. */
  best(): NodeId | undefined {
    const { node } = this.#parts.engine;
    return node.role === "leader" ? bestSuccessor(this.#observeVoters(node))?.id : undefined;
  }

  plan(): NodeId | undefined {
    const { clock, engine: { node }, health: { isImpaired, priority }, leaderWork, lease, logger } = this.#parts;
    const { electionMs } = this.#parts.settings;
    if (node.role !== "leader") return;
    const voters = this.#observeVoters(node);
    this.#commits = [...this.#commits, node.commit].slice(-Math.ceil(node.options.electionTick / 2));
    if (O.isSome(node.own.transfer)) return;
    const sinceAttemptMs = clock.now() - this.#attemptedAt;
    const plan = planTransfer(
      { electionMs, priority, isImpaired, needsNewTerm: lease.isRevoked && leaderWork.needsLease, sinceAttemptMs },
      voters,
    );
    if (plan === null) return;
    this.#attemptedAt = clock.now();
    this.#attempts.set(plan.to, (this.#attempts.get(plan.to) ?? 0) + 1);
    logger.log(isImpaired ? "warn" : "info", "Transferring leadership", { ...plan });
    return plan.to;
  }

  #observeVoters({ commit, configuration, id: self, own, term }: Leader): readonly Successor[] {
    const { clock, probes, settings: { electionMs } } = this.#parts;
    if (term !== this.#term) {
      this.#term = term;
      this.#healthySince.clear();
      this.#attempts.clear();
      this.#commits = [commit];
    }
    const now = clock.now();
    return configuration.voters.filter((id) => id !== self).map((id) => {
      const { match } = own.progress[positionOf(configuration, id)];
      const { isEligible = true, priority = 0 } = probes.reportOf(id) ?? {};
      const isHealthy = isEligible && match >= this.#commits[0] && probes.keepsUp(id) &&
        (probes.lastContactMs(id) ?? Infinity) < electionMs;
      const since = this.#healthySince.get(id) ?? now;
      if (isHealthy) this.#healthySince.set(id, since);
      else this.#healthySince.delete(id);
      return { id, priority, match, healthyMs: isHealthy ? now - since : null, attempts: this.#attempts.get(id) ?? 0 };
    });
  }
}

/** Another voter, as the leader sees it. */
export interface Successor {
  readonly id: NodeId;
  readonly priority: number;
  readonly match: number;
  /** How long it has been reachable, caught up and free of stalls, or null if it is not now. */
  readonly healthyMs: number | null;
  /** How many automatic transfers to it were started in this term. All of them failed, or the term would be over. */
  readonly attempts: number;
}

/** What a leader knows when it decides whether to keep leading. */
export interface LeaderCondition {
  readonly electionMs: number;
  readonly priority: number;
  /** Whether its disk or state machine is stalled or corrupt. */
  readonly isImpaired: boolean;
  /** Whether leader work waits for a lease that a failed transfer has revoked for the rest of the term. */
  readonly needsNewTerm: boolean;
  /** The time since it last started an automatic transfer. */
  readonly sinceAttemptMs: number;
}

/** A decision to transfer leadership. */
export interface PlannedTransfer {
  readonly to: NodeId;
  readonly reason: "LeaderImpaired" | "LeaseRevoked" | "HigherPriority";
}

/** How many election timeouts a preferred voter must stay healthy, so that an unstable one does not cause churn. */
const STABLE_TIMEOUTS = 5;

/** How long an fsync or an apply may be pending before the node counts as stalled. */
export function stallLimitMs(electionMs: number): number {
  return Math.max(3 * electionMs, 3_000);
}

/** The best target for a transfer: healthy first, then least tried, highest priority and longest log. */
export function bestSuccessor(voters: readonly Successor[]): Successor | undefined {
  return voters.toSorted((a, b) =>
    Number(a.healthyMs === null) - Number(b.healthyMs === null) || a.attempts - b.attempts ||
    (a.healthyMs === null ? 0 : b.priority - a.priority) || b.match - a.match
  )[0];
}

/** The transfer to start now, if any. Without a healthy successor, even an impaired leader is better than none. */
export function planTransfer(leader: LeaderCondition, voters: readonly Successor[]): PlannedTransfer | null {
  const { electionMs, isImpaired, needsNewTerm, priority, sinceAttemptMs } = leader;
  const isUrgent = isImpaired || needsNewTerm;
  const target = bestSuccessor(
    voters.filter((voter) =>
      voter.healthyMs !== null &&
      (isUrgent || (voter.priority > priority && voter.healthyMs >= STABLE_TIMEOUTS * electionMs))
    ),
  );
  if (target === undefined) return null;
  // A failing transfer blocks writes for an election timeout, so attempts back off.
  if (sinceAttemptMs < electionMs * Math.min(2 * 4 ** target.attempts, isUrgent ? 4 : 256)) return null;
  return { to: target.id, reason: isImpaired ? "LeaderImpaired" : needsNewTerm ? "LeaseRevoked" : "HigherPriority" };
}

// ---- Split votes ----
// Resolves split votes (§5.2) without waiting for another election timeout: a rejected candidate campaigns again after
// a few ticks, staggered by its position in the configuration.
//
// Only the first election after a leader is shortened, because votes may need the full timeout on slow disks or links.

export class SplitVote {
  readonly #engine: Pick<Engine, "node" | "deliver">;
  /** The term of the last known leader. */
  #lastLeaderTerm = 0;
  /** Ticks since this candidate was first denied a vote. */
  #ticksSinceRejection = 0;

  constructor(engine: Pick<Engine, "node" | "deliver">) {
    this.#engine = engine;
  }

  tick(): void {
    const { node } = this.#engine;
    if (O.isSome(node.lead)) this.#lastLeaderTerm = node.term;
    const isSplit = node.role === "candidate" && node.term === this.#lastLeaderTerm + 1 &&
      node.own.some(({ granted }) => !granted);
    this.#ticksSinceRejection = isSplit ? this.#ticksSinceRejection + 1 : 0;
    if (isSplit && this.#ticksSinceRejection === 2 + positionOf(node.configuration, node.id)) {
      this.#engine.deliver({ type: "Campaign" });
    }
  }
}
