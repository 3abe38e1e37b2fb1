// Runs a job while this process is the leader, for `runOnLeader` and `replicate`. A run is one call of the job's
// function, and it holds the leader's lease. The runner restarts a run that fails, and reports one that fails or hangs
// to the node. `core/leadership/claim.ts` then decides whether leadership, and so the job, moves to another process.
import * as E from "fp-ts/lib/Either.js";
import { ABORT_GRACE_MS } from "../../../core/leadership/claim.ts";
import { withAnySignal } from "../../base/abortable.ts";
import { type Clock, systemClock, wait } from "../../base/clock/clock.ts";
import { causeChain, errorFields } from "../../base/logging/error_fields.ts";
import type { LogFields, Logger } from "../../base/logging/logger.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import type { NodeHandle } from "../../runtime/node/api.ts";
import type { JobStatus } from "../../runtime/node/contract/job_status.ts";
import type { JobRecord } from "../../runtime/node/leadership/job_record.ts";
import { type FenceBase, fenceFor } from "./fence.ts";
import type { MemberOptions } from "./member_options.ts";
import { SaveWindow } from "./save_window.ts";
import { isRolloutTimeout } from "./store_error.ts";

/** A job, and what differs between `runOnLeader` and `replicate`. */
export interface Job {
  /**
   * Starts a run. `signal` asks it to stop. `leading` aborts with it, except during `close`: the run then keeps the
   * lease until it has returned, so that it can save its progress. `saving` says for how long it may dispatch.
   */
  run(signal: AbortSignal, fence: number, leading: AbortSignal, saving: SaveWindow): unknown;
  readonly fenceBase: FenceBase;
  /** Added to `leaderPriority` while this process can run the job, so that it outranks processes without the job. */
  readonly priorityBonus: number;
  readonly latestRun: LatestRun;
  readonly local?: JobStatus["local"];
}

/** Shared by the successive nodes of one process, because a run may outlast its node. */
export class LatestRun {
  /** Aborts when the run has returned. */
  returned: AbortSignal = AbortSignal.abort();
}

type JobNode = Pick<
  NodeHandle<never, unknown, never, unknown>,
  | "earlierRunsReturned"
  | "id"
  | "journal"
  | "notifyLeadership"
  | "now"
  | "recordJob"
  | "runUnderLease"
  | "status"
  | "stopped"
  | "tenure"
>;

const RESTART_DELAY_MS = 1_000;

const RETRY_DELAY_MS = 20;

export class JobRunner {
  readonly #node: JobNode;
  readonly #job: Job;
  readonly #record: JobRecord;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #graceMs: number;
  readonly #closing = new AbortController();
  /** Resolves when `close` has stopped waiting for the run. */
  #graceEnded: Promise<void> | undefined;
  /** Gives up the lease. */
  readonly #closed = new AbortController();
  /** The term of the latest run, and the last log index when it ended. */
  #previous = { term: 0, last: 0 };

  constructor(node: JobNode, job: Job, options: Omit<MemberOptions, "id">) {
    const { clock = systemClock, jobGraceMs = ABORT_GRACE_MS, logger = defaultLogger } = options;
    this.#graceMs = jobGraceMs;
    this.#node = node;
    this.#job = job;
    this.#record = node.recordJob();
    this.#record.local = job.local;
    this.#clock = clock;
    this.#logger = node.journal.watch(logger);
    void node.notifyLeadership({ type: "JobAdded", bonus: job.priorityBonus });
    void node.stopped.then(() => this.#closing.abort());
    void this.#runWhileLeader();
  }

  /** Aborts the job, and gives it `jobGraceMs` to return. */
  async close(): Promise<void> {
    const { returned } = this.#job.latestRun;
    const isFinishing = !returned.aborted && this.#node.status().role === "leader";
    this.#record.setClosing(isFinishing);
    if (isFinishing) void this.#node.notifyLeadership({ type: "RunFinishing", isFinishing });
    this.#closing.abort();
    this.#graceEnded = wait(this.#graceMs, this.#clock, returned);
    await this.#graceEnded;
    if (isFinishing) void this.#node.notifyLeadership({ type: "RunFinishing", isFinishing: false });
    this.#record.setClosing(false);
    this.#closed.abort();
  }

  async #runWhileLeader(): Promise<void> {
    // The previous node has already given its run the time to return.
    const { returned } = this.#job.latestRun;
    if (!returned.aborted) await this.#reportIfStuck(returned, 0);
    const lead = (leading: AbortSignal, fence: number, term: number): Promise<void> => this.#lead(leading, fence, term);
    const { signal } = this.#closed;
    while (!this.#closing.signal.aborted) {
      const result = await this.#node.runUnderLease(lead, signal);
      if (E.isLeft(result)) return;
    }
  }

  /** Runs the job once under a lease. After a failure, it lets the node pass leadership on. */
  async #lead(leading: AbortSignal, nodeFence: number, term: number): Promise<void> {
    // A run must see every change of the earlier ones. `whileLeader` ensures that only for earlier terms.
    if (term === this.#previous.term && this.#node.status().applied < this.#previous.last) {
      return wait(RETRY_DELAY_MS, this.#clock, leading);
    }
    if (term !== this.#previous.term) {
      await withAnySignal([leading, this.#closing.signal], (stop) => this.#node.earlierRunsReturned(stop));
    }
    const fence = Math.max(nodeFence, await fenceFor(term, this.#job.fenceBase, this.#node, this.#clock, leading));
    if (leading.aborted || this.#closing.signal.aborted) return;
    const startedAt = this.#clock.now();
    const failure = await this.#run(fence, leading);
    this.#previous = { term, last: this.#node.status().last };
    if (this.#closing.signal.aborted) return;
    void this.#node.notifyLeadership({
      type: "RunEnded",
      ms: this.#clock.now() - startedAt,
      hasFailed: failure !== null,
    });
    if (failure === null) return;
    this.#logger.log("error", "The leader job failed and will be restarted.", failure);
    await wait(RESTART_DELAY_MS, this.#clock, leading);
    // Unless leadership moves now, the job restarts here.
    if (!leading.aborted) await this.#node.notifyLeadership({ type: "RestartDue" });
  }

  /** Resolves when the run has been aborted and has returned, with its error if it failed, or else null. */
  async #run(fence: number, lease: AbortSignal): Promise<LogFields | null> {
    const run = new AbortController();
    const leading = new AbortController();
    const returned = new AbortController();
    const aborted = new Promise((resolve) => run.signal.addEventListener("abort", resolve));
    const saving = new SaveWindow(this.#clock, this.#node.tenure());
    // `close` only asks the run to stop. The end of the lease also ends its right to act.
    const stop = (): void => {
      this.#record.ended();
      run.abort();
    };
    const end = (): void => {
      leading.abort();
      stop();
    };
    this.#closing.signal.addEventListener("abort", stop);
    lease.addEventListener("abort", () => {
      this.#record.leaseEnded();
      if (this.#closed.signal.aborted) saving.close();
      else saving.leaseEnded();
      end();
    });
    returned.signal.addEventListener("abort", () => this.#record.returned());

    this.#record.started(this.#graceMs);
    this.#job.latestRun.returned = returned.signal;
    void aborted.then(() => this.#reportIfStuck(returned.signal));
    try {
      await this.#job.run(run.signal, fence, leading.signal, saving);
      returned.abort();
      await aborted;
      return null;
    } catch (error) {
      returned.abort();
      if (run.signal.aborted) return null; // aborted fetches and timers throw
      if (!causeChain(error).some(isRolloutTimeout)) this.#record.failed(error);
      return errorFields(error);
    } finally {
      this.#closing.signal.removeEventListener("abort", stop);
      const saved = saving.finish(); // first, so that no listener of a failed run's signal can still dispatch
      end();
      await saved;
    }
  }

  /** No second run starts beside a stuck one, so this process must not keep the leadership meanwhile. */
  async #reportIfStuck(returned: AbortSignal, graceMs = ABORT_GRACE_MS): Promise<void> {
    await withAnySignal([returned, this.#closed.signal], (stop) => wait(graceMs, this.#clock, stop));
    await this.#graceEnded;
    if (returned.aborted) return;
    const { id } = this.#node;
    if (this.#graceEnded === undefined) this.#logger.log("error", STUCK_RUN, { id });
    else this.#logger.log("error", ABANDONED_RUN, { id, jobGraceMs: this.#graceMs });
    void this.#node.notifyLeadership({ type: "RunStuck", isStuck: true });
    await new Promise((resolve) => returned.addEventListener("abort", resolve));
    void this.#node.notifyLeadership({ type: "RunStuck", isStuck: false });
    this.#logger.log("info", "The stuck run of the leader job has returned.", { id });
  }
}

const STUCK_RUN = "The leader job has not returned five seconds after its abort. This process cannot run the job " +
  "again until it does. Pass `signal` or a timeout to everything that the job awaits, and restart the process.";

const ABANDONED_RUN =
  "The leader job has not returned in time, so `close` continues without it, and the next run may " +
  "overlap with it. Pass `signal` to everything that the job awaits, or increase jobGraceMs.";
