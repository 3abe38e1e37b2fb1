// Runs the callbacks of `RaftNode.whileLeader` under a lease. Each call is a task that waits until this node leads and
// holds a lease. Its signal aborts before another node could be elected, so that two leaders never work at once. While
// any task exists, the lease is renewed.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { isFit } from "../../../../core/campaign.ts";
import { asksForShortPromises, isLeaseRevoked } from "../../../../core/lease.ts";
import type { Work } from "../../../../core/leadership/view.ts";
import type { Leader, Node } from "../../../../core/node.ts";
import { voteResult } from "../../../../core/quorum.ts";
import type { Cancel } from "../../../base/clock/clock.ts";
import { limitRepeats } from "../../../base/logging/repeats.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import { hasAppliedEarlierTerms, type NodeContext } from "../state/engine.ts";
import { BASE_VERSION } from "../state/cluster_versions.ts";
import { datedFence } from "../state/fences.ts";
import { type LeaseClock, WORK_SHARE } from "../requests/lease.ts";
import type { ProposalRejected } from "../contract/raft_node.ts";
import type { ReadRounds } from "../requests/read_rounds.ts";
import type { Requests } from "../requests/requests.ts";

interface LeaderWorkParts extends NodeContext {
  readonly lease: LeaseClock;
  readonly network: Pick<PeerNetwork, "isConnected">;
  readonly readRounds: ReadRounds;
  readonly requests: Requests;
}

/** How many election timeouts a leader may go without a lease before it warns. */
const WARNING_TIMEOUTS = 10;

/** A block of this many election timeouts takes a good part of a lease. */
const BLOCK_TIMEOUTS = 0.25;

const LEASE_LAPSED = "The leader's work was aborted because its lease lapsed: no quorum answered in time. " +
  "If this happens on a busy machine or a slow network, increase electionMs";

const PEERS_GONE = "The leader's work was aborted because it is not connected to a majority of the voters";

const NOT_RENEWED = "The leader's work was aborted because its lease lapsed while this process was blocked or paused";

const CLOCK_JUMPED = "The leader's work was aborted because the wall clock jumped ahead, as it does after a suspend";

const DISCONNECTED = "The leader's work was aborted because connections to other voters closed, " +
  "and leaseEndsOnDisconnect is set";

const OPTION_UNUSED = "leaseEndsOnDisconnect has no effect: it needs tcpTransport and fastFailover, without leaseReads";

/** One call of `whileLeader`. */
interface Task {
  readonly controller: AbortController;
  readonly start: () => void;
  /** The term in which the task started, or null while it waits. */
  term: number | null;
  /** The last term in which the task has asked for a lease. */
  askedIn: number;
}

export class LeaderWork {
  /** The monotonic time from which another node could be elected, as of the last completed `update`. */
  leaseEndsAt = -Infinity;
  /** Whether the latest lapse of the lease was due to closed connections. */
  wasDisconnected = false;
  /** Whether it was due to a blocked event loop or a pause. */
  wasBlocked = false;
  readonly #parts: LeaderWorkParts;
  /** The tasks that are waiting or running, and not aborted. */
  readonly #tasks = new Set<Task>();
  #cancelTimer: Cancel | null = null;
  /** Since when tasks have waited on this leader without a lease. */
  #waitingSince: number | null = null;
  #hasHadWork = false;
  /** The calls of `run` that have not returned. */
  #calls = 0;
  #lapsedAt = -Infinity;
  /** When time alone ends the work's share of the lease, as of the last completed `update`. */
  #workEndsAt = -Infinity;
  #updatedAt = Infinity;
  /** Until when the latest block of this process explains a lapse. */
  #blamesBlockUntil = -Infinity;
  /** The term in which work has started, until this node stops leading it. */
  #tenure: { readonly term: number; readonly controller: AbortController } | null = null;

  constructor(parts: LeaderWorkParts) {
    this.#parts = { ...parts, logger: limitRepeats(parts.logger, { clock: parts.clock, everyMs: 60_000 }) };
    parts.signal.addEventListener("abort", () => {
      this.#cancelTimer?.();
      this.#endTenure();
      for (const task of this.#tasks) this.#abort(task);
    });
  }

  get needsLease(): boolean {
    return this.#tasks.size > 0;
  }

  /** Aborts just before the running work does, unless a block has let the lease lapse and the node still leads. */
  get tenure(): AbortSignal {
    return this.#tenure?.controller.signal ?? AbortSignal.abort();
  }

  /** Unlike `needsLease`, this stays true while work that a lapsed lease has aborted is ending. */
  get hasHadWork(): boolean {
    return this.#hasHadWork;
  }

  measure(now: number): Work {
    return {
      isPresent: this.#calls > 0,
      lapsedAt: this.#lapsedAt,
      clockSteppedAt: this.#parts.lease.steppedAt,
      waitingMs: now - (this.#waitingSince ?? now),
    };
  }

  async run<A>(
    work: (signal: AbortSignal, fence: number) => Promise<A>,
    signal?: AbortSignal,
  ): Promise<Either<ProposalRejected, A>> {
    const { engine, requests: { rejected }, signal: stopping } = this.#parts;
    this.#hasHadWork = true;
    while (!stopping.aborted && !signal?.aborted) {
      let start = (): void => {};
      const started = new Promise<void>((resolve) => start = resolve);
      const task: Task = { controller: new AbortController(), start, term: null, askedIn: 0 };
      const abort = (): void => this.#abort(task);
      signal?.addEventListener("abort", abort);
      this.#tasks.add(task);
      this.#calls++;
      engine.wake();
      try {
        await started;
        // Work that only listens for the abort event would never end if it were given an aborted signal.
        if (task.term === null || !this.#tasks.has(task)) continue;
        return E.right(await work(task.controller.signal, this.#fenceOf(task.term)));
      } finally {
        this.#calls--;
        this.#tasks.delete(task);
        signal?.removeEventListener("abort", abort);
      }
    }
    return E.left(rejected("Aborted"));
  }

  /** Starts and aborts tasks. Call at the end of each turn, before a vote or `TimeoutNow` can leave the node. */
  update(): void {
    if (this.#tenure !== null && !keepsLeading(this.#parts.engine.node, this.#tenure.term)) this.#endTenure();
    if (this.#tasks.size === 0) {
      this.#waitingSince = null;
      return;
    }

    const { clock, engine: { node }, lease } = this.#parts;
    this.#noteBlock();
    const remainingMs = isFit(node) ? lease.remainingMs(WORK_SHARE) : 0;
    // A failed transfer revokes the lease, so the time until a successor is found counts too.
    const isWaiting = node.role === "leader" && remainingMs === 0 && isFit(node);
    this.#waitingSince = isWaiting ? this.#waitingSince ?? clock.now() : null;
    const isStarved = isWaiting && keepsLeading(node, node.term);
    if (isStarved) this.#warnIfStarved();

    const hasRecord = this.#parts.system.cluster.version > BASE_VERSION; // the first record has the base of the fences
    for (const task of [...this.#tasks]) {
      if (task.term !== null) {
        if (isStarved && task.term === node.term) this.#noteLapse(node);
        if (remainingMs === 0 || task.term !== node.term) this.#abort(task);
      } else if (remainingMs > 0 && hasAppliedEarlierTerms(node) && hasRecord) {
        this.#start(task, node);
      } else if (task.askedIn < node.term && mayAcquireLease(node)) {
        task.askedIn = node.term;
        this.#parts.readRounds.renewLease(); // the first round does not wait for a tick
      }
    }

    this.#workEndsAt = remainingMs > 0 ? clock.now() + remainingMs : -Infinity;
    this.leaseEndsAt = remainingMs > 0 ? clock.now() + lease.remainingMs(1) : -Infinity;
    if (node.role === "leader" && this.#tasks.size > 0) this.#scheduleRenewal(node, remainingMs);
  }

  /** Renews the lease if tasks need it. Call on every tick, so that the round shares the heartbeats' socket writes. */
  renew(): void {
    if (this.#cancelTimer === null) return;
    this.#cancelTimer();
    this.#cancelTimer = null;
    this.#parts.readRounds.renewLease();
  }

  #start(task: Task, node: Node): void {
    const { logger, settings } = this.#parts;
    if (settings.leaseEndsOnDisconnect && !asksForShortPromises(node)) logger.log("info", OPTION_UNUSED);
    task.term = node.term;
    this.#tenure ??= { term: node.term, controller: new AbortController() };
    this.#blamesBlockUntil = -Infinity;
    task.start();
    this.#cancelTimer?.(); // it was set before the lease's length was known
    this.#cancelTimer = null;
  }

  /** The lease has lapsed although this node still leads. No election may follow, so nothing else would explain it. */
  #noteLapse(node: Leader): void {
    this.#explainLapse(node);
    this.#lapsedAt = this.#parts.clock.now();
    if (!this.wasBlocked) this.#endTenure(); // without a quorum, the work could save nothing
  }

  /** The timer fires only if the lease is too short to be renewed by ticks. */
  #scheduleRenewal(node: Leader, remainingMs: number): void {
    const { clock, settings: { tickMs } } = this.#parts;
    const dueMs = Math.min(2 * tickMs, renewalMs(node), Math.ceil(remainingMs) || Infinity);
    this.#cancelTimer ??= clock.after(dueMs, () => {
      this.renew();
      this.update();
    });
  }

  /** A cluster that an earlier release has founded has no base. */
  #fenceOf(term: number): number {
    const { fenceBase } = this.#parts.system.cluster;
    return fenceBase === undefined ? term : datedFence(fenceBase, term);
  }

  /** Every tick ends with an update, so a long gap is a block. The lease may lapse just after it, during the renewal. */
  #noteBlock(): void {
    const { clock, settings: { electionMs, tickMs } } = this.#parts;
    const now = clock.now();
    if (now - this.#updatedAt > tickMs + BLOCK_TIMEOUTS * electionMs) this.#blamesBlockUntil = now + tickMs;
    this.#updatedAt = now;
  }

  #endTenure(): void {
    const tenure = this.#tenure;
    this.#tenure = null;
    tenure?.controller.abort();
  }

  #explainLapse(node: Leader): void {
    const { clock, lease, logger, network, settings: { tickMs } } = this.#parts;
    const now = clock.now();
    // The margin covers the time between two readings of the clock.
    const isEarly = now < this.#workEndsAt - 1;
    const hasJumped = isEarly && now - lease.steppedAt <= tickMs;
    this.wasDisconnected = isEarly && !hasJumped && asksForShortPromises(node);
    // A process that runs notices the lapse well before the end of the whole lease.
    this.wasBlocked = !isEarly && (now > this.leaseEndsAt || now <= this.#blamesBlockUntil);

    const connected = node.configuration.members.map((id) => id === node.id || network.isConnected(id));
    // That is how a cluster shuts down. The transport warns if the peers stay away.
    if (!this.wasDisconnected && voteResult(node.configuration, connected) !== "won") {
      return logger.log("info", PEERS_GONE);
    }
    if (hasJumped) logger.log("warn", CLOCK_JUMPED);
    else if (this.wasDisconnected) logger.log("warn", DISCONNECTED);
    else logger.log("warn", this.wasBlocked ? NOT_RENEWED : LEASE_LAPSED);
  }

  #warnIfStarved(): void {
    const { clock, engine, logger, settings: { tickMs } } = this.#parts;
    if (this.measure(clock.now()).waitingMs < WARNING_TIMEOUTS * engine.node.options.electionTick * tickMs) return;
    logger.log(
      "error",
      "whileLeader cannot start because leases expire before a quorum confirms them. Increase electionMs",
    );
  }

  #abort(task: Task): void {
    this.#tasks.delete(task);
    task.controller.abort();
    task.start();
  }
}

/** How often the lease must be renewed to stay ahead of the shortest promise. */
function renewalMs({ own: { lease } }: Leader): number {
  return Math.min(...lease.grants.map(({ promiseMs }) => promiseMs / 4));
}

/** Whether the node leads `term`, and is not about to give that up. */
function keepsLeading(node: Node, term: number): boolean {
  return node.role === "leader" && node.term === term && isFit(node) && !isLeaseRevoked(node) &&
    O.isNone(node.own.transfer);
}

function mayAcquireLease(node: Node): boolean {
  return node.role === "leader" && node.election.status.needsLease && hasAppliedEarlierTerms(node);
}
