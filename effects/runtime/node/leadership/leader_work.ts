// Runs the callbacks of `RaftNode.whileLeader` under a lease. Each call is a task that waits until this node leads and
// holds a lease. Its signal aborts before another node could be elected, so that two leaders never work at once. While
// any task exists, the lease is renewed.
//
// A lease *lapses* if it runs out while the node still leads. A leader is *starved* while its tasks wait for a lease. A *tenure*
// is the part of a term from the first start of work until the node stops leading, and it outlasts a lapse that a block has caused.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { isFit } from "../../../../core/campaign.ts";
import { proposeConfChange } from "../../../../core/conf_change_bytes.ts";
import { isJoint } from "../../../../core/configuration.ts";
import { asksForShortPromises, isLeaseRevoked } from "../../../../core/lease.ts";
import { ABORT_GRACE_MS } from "../../../../core/leadership/claim.ts";
import type { Work } from "../../../../core/leadership/view.ts";
import type { Leader, Node } from "../../../../core/node.ts";
import { withAnySignal } from "../../../base/abortable.ts";
import { type Cancel, dateOf, wait } from "../../../base/clock/clock.ts";
import { limitRepeats } from "../../../base/logging/repeats.ts";
import { hasAppliedEarlierTerms } from "../state/engine.ts";
import { BASE_VERSION } from "../state/cluster_versions.ts";
import { datedFence, isFenceBaseStale, lacksFenceBase } from "../state/fences.ts";
import { memberChange } from "../state/record_codec.ts";
import { WORK_SHARE } from "../requests/lease.ts";
import type { ProposalRejected } from "../contract/raft_node.ts";
import type { ReadRounds } from "../requests/read_rounds.ts";
import type { Requests } from "../requests/requests.ts";
import type { EarlierRuns } from "./earlier_runs.ts";
import { LeaseLapses, type LeaseLapsesParts } from "./lease_lapses.ts";

interface LeaderWorkParts extends LeaseLapsesParts {
  readonly earlierRuns: Pick<EarlierRuns, "returned">;
  readonly readRounds: ReadRounds;
  readonly requests: Requests;
}

/** How many election timeouts a leader may go without a lease before it warns. */
const WARNING_TIMEOUTS = 10;

const OPTION_UNUSED = "leaseEndsOnDisconnect has no effect: it needs tcpTransport and fastFailover, without leaseReads";

/** One call of `whileLeader`. */
interface Task {
  readonly controller: AbortController;
  /** Resumes the call, once the task has started or was aborted. */
  readonly start: () => void;
  /** The term in which the task started, or null while it waits. */
  term: number | null;
  /** The last term in which the task has asked for a lease. */
  askedIn: number;
}

type Callback<A> = (signal: AbortSignal, fence: number) => Promise<A>;

/** A callback of `whileLeader` that has not returned. */
interface Run {
  readonly returned: AbortSignal;
  /** Until when others wait for it. Null until it is aborted. */
  graceEndsAt: number | null;
}

export class LeaderWork {
  readonly lapses: LeaseLapses;
  readonly #parts: LeaderWorkParts;
  /** The tasks that are waiting or running, and not aborted. */
  readonly #tasks = new Set<Task>();
  readonly #runs = new Set<Run>();
  /** The last term in which the runs of earlier leaders were awaited. */
  #awaitedTerm = 0;
  #isClosing = false;
  /** The date of this node's start. */
  readonly #startedAt: number;
  #cancelTimer: Cancel | null = null;
  /** Since when tasks have waited on this leader without a lease. */
  #waitingSince: number | null = null;
  #hasHadWork = false;
  /** The calls of `run` that have not returned. */
  #calls = 0;
  /** The term in which work has started, until this node stops leading it. */
  #tenure: { readonly term: number; readonly controller: AbortController } | null = null;

  constructor(parts: LeaderWorkParts) {
    this.#parts = { ...parts, logger: limitRepeats(parts.logger, { clock: parts.clock, everyMs: 60_000 }) };
    this.#startedAt = dateOf(parts.clock);
    this.lapses = new LeaseLapses(this.#parts);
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
      lapsedAt: this.lapses.lastAt,
      clockSteppedAt: this.#parts.lease.steppedAt,
      waitingMs: now - (this.#waitingSince ?? now),
    };
  }

  /** How long a successor should still wait for this node's callbacks to return. A job reports that itself. */
  graceMs(): number {
    const now = this.#parts.clock.now();
    return Math.max(0, ...[...this.#runs].map(({ graceEndsAt }) => (graceEndsAt ?? now + ABORT_GRACE_MS) - now));
  }

  /** Implements `whileLeader`. After a planned transfer, `work` starts only once the predecessor's has returned. */
  async run<A>(work: Callback<A>, signal?: AbortSignal): Promise<Either<ProposalRejected, A>> {
    while (true) {
      const result = await this.runUnderLease(async (leading, fence, term) => {
        if (term !== this.#awaitedTerm) await this.#parts.earlierRuns.returned(leading);
        if (leading.aborted) return O.none;
        this.#awaitedTerm = term;
        return O.some(await this.#track(work, leading, fence));
      }, signal);
      if (E.isLeft(result)) return result;
      if (O.isSome(result.right)) return E.right(result.right.value);
    }
  }

  /**
   * Aborts the work before a graceful close, and waits for it to return, because a closed node cannot report that to its
   * successor. Returns no promise if there is nothing to wait for.
   */
  finish(): Promise<void> | undefined {
    const { clock, engine: { node }, signal } = this.#parts;
    if (this.#runs.size === 0 || node.configuration.voters.every((id) => id === node.id)) return undefined;
    this.#isClosing = true;
    for (const task of [...this.#tasks]) this.#abort(task);
    const waits = [...this.#runs].map(({ graceEndsAt, returned }) =>
      withAnySignal([returned, signal], (stop) => wait(Math.max(0, (graceEndsAt ?? 0) - clock.now()), clock, stop))
    );
    return Promise.all(waits).then(() => {});
  }

  async #track<A>(work: Callback<A>, leading: AbortSignal, fence: number): Promise<A> {
    const returned = new AbortController();
    const run: Run = { returned: returned.signal, graceEndsAt: null };
    leading.addEventListener("abort", () => run.graceEndsAt = this.#parts.clock.now() + ABORT_GRACE_MS);
    this.#runs.add(run);
    try {
      return await work(leading, fence);
    } finally {
      this.#runs.delete(run);
      returned.abort();
    }
  }

  /** Like `run`, for a job, which has its own grace period and waits for its predecessor itself. */
  async runUnderLease<A>(
    work: (signal: AbortSignal, fence: number, term: number) => Promise<A>,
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
        return E.right(await work(task.controller.signal, this.#fenceOf(task.term), task.term));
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
    this.lapses.noteUpdate();
    const remainingMs = isFit(node) ? lease.remainingMs(WORK_SHARE) : 0;
    // A failed transfer revokes the lease, so the time until a successor is found counts too.
    const isWaiting = node.role === "leader" && remainingMs === 0 && isFit(node);
    this.#waitingSince = isWaiting ? this.#waitingSince ?? clock.now() : null;
    const isStarved = isWaiting && keepsLeading(node, node.term);
    if (isStarved) this.#warnIfStarved();

    for (const task of [...this.#tasks]) {
      if (task.term === null) {
        this.#startIfLeased(task, node, remainingMs);
        continue;
      }
      if (isStarved && task.term === node.term) this.#noteLapse(node);
      if (remainingMs === 0 || task.term !== node.term) this.#abort(task);
    }

    this.lapses.noteLease(remainingMs);
    if (node.role === "leader" && this.#tasks.size > 0) this.#scheduleRenewal(node, remainingMs);
  }

  /** Renews the lease if tasks need it. Call on every tick, so that the round shares the heartbeats' socket writes. */
  renew(): void {
    if (this.#cancelTimer === null) return;
    this.#cancelTimer();
    this.#cancelTimer = null;
    this.#parts.readRounds.renewLease();
  }

  #startIfLeased(task: Task, node: Node, remainingMs: number): void {
    if (this.#isClosing) return;
    const { cluster } = this.#parts.system;
    // The first record has the base of the fences. After a restore, the update that gives the cluster its id may raise that.
    const isRestoring = cluster.lineage.id === null && cluster.lineage.origin !== "";
    const hasRecord = cluster.version > BASE_VERSION && !isRestoring && !lacksFenceBase(cluster, node.term);
    const isStale = node.role === "leader" && this.#isBaseStale;
    if (isStale && mayChangeRecord(node)) this.#parts.clock.soon(() => this.#raiseFenceBase());
    if (remainingMs > 0 && hasAppliedEarlierTerms(node) && hasRecord && !isStale) return this.#start(task, node);
    if (task.askedIn >= node.term || !mayAcquireLease(node)) return;
    task.askedIn = node.term;
    this.#parts.readRounds.renewLease(); // The first round does not wait for a tick.
  }

  get #isBaseStale(): boolean {
    const { engine: { node }, system } = this.#parts;
    return isFenceBaseStale(system.cluster, node.configuration.voters.length, this.#startedAt);
  }

  #raiseFenceBase(): void {
    const { clock, engine, signal } = this.#parts;
    if (signal.aborted || !mayChangeRecord(engine.node) || !this.#isBaseStale) return;
    const fenceBase = Math.max(this.#startedAt, dateOf(clock));
    engine.append([proposeConfChange(memberChange([{ type: "updateNode", id: engine.node.id }], { fenceBase }))]);
  }

  #start(task: Task, node: Node): void {
    const { logger, settings } = this.#parts;
    if (settings.leaseEndsOnDisconnect && !asksForShortPromises(node)) logger.log("info", OPTION_UNUSED);
    task.term = node.term;
    this.#tenure ??= { term: node.term, controller: new AbortController() };
    this.lapses.forgetBlock();
    task.start();
    this.#cancelTimer?.(); // it was set before the lease's length was known
    this.#cancelTimer = null;
  }

  /** The lease has lapsed although this node still leads. No election may follow, so nothing else would explain it. */
  #noteLapse(node: Leader): void {
    this.lapses.explain(node);
    if (!this.lapses.wasBlocked) this.#endTenure(); // without a quorum, the work could save nothing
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

  #endTenure(): void {
    const tenure = this.#tenure;
    this.#tenure = null;
    tenure?.controller.abort();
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

function mayChangeRecord(node: Node): boolean {
  return node.role === "leader" && node.own.pendingConfIndex <= node.applied && !isJoint(node.configuration) &&
    O.isNone(node.own.transfer);
}

function mayAcquireLease(node: Node): boolean {
  return node.role === "leader" && node.election.status.needsLease && hasAppliedEarlierTerms(node);
}
