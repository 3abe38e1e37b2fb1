// One call of `startJob`. The worker stands by until it holds the job's directory (`standby.ts`), and then runs a
// cluster member in it. The member runs the job while it leads. A *run* is one call of the job's function.
import process from "node:process";
import { withAnySignal } from "../../base/abortable.ts";
import { systemClock, wait } from "../../base/clock/clock.ts";
import type { Disk } from "../../base/disk/disk.ts";
import { limitRepeats } from "../../base/logging/repeats.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import { StartFailure } from "../../runtime/node/contract/failures.ts";
import { isShortage } from "../../base/platform/shortage.ts";
import { reasonOf } from "../../base/problem.ts";
import type { LatestRun } from "../replicate/job.ts";
import type { ClusterMember, Start } from "../replicate/member.ts";
import { Rejoining } from "../replicate/rejoining.ts";
import { type LeaderJob, startJobMember } from "../replicate/run_on_leader.ts";
import { SignalWatch } from "../replicate/signals.ts";
import { exclusiveTcpTransport } from "../../runtime/transport/tcp/tcp_transport.ts";
import { heldDisk } from "./held_disk.ts";
import type { Hold } from "./hold.ts";
import { holdDirectory } from "./standby.ts";
import type { JobSettings } from "./start_job_options.ts";
import {
  CANNOT_RUN,
  DAMAGED_DIRECTORY_REMEDY,
  DISPLACED,
  JOB_STARTS_AGAIN,
  MEMBER_LOST_DATA,
  RELOAD_GIVES_UP,
  RELOAD_WAITS,
  SHORTAGE,
  SUPERSEDED,
} from "./job_messages.ts";

/** The pause after a member has stopped for lack of descriptors or memory. A standby may take over meanwhile. */
const SHORTAGE_PAUSE_MS = 2_500;

/** A reload waits this long for the replaced run. A job that ends in an endless wait would otherwise never run again. */
const MAX_RELOAD_WAIT_MS = 60_000;

/** How often a worker that no longer competes repeats the reason. */
const REMINDER_MS = 600_000;

/** Stands by, and runs a member while it holds the directory. */
export class JobWorker {
  /** Abort it to close the worker. */
  readonly closing: AbortController = new AbortController();
  readonly stopped: Promise<void>;
  /** Defined while this worker holds the directory and its member runs. */
  member: ClusterMember | undefined;
  readonly #settings: JobSettings;
  readonly #job: LeaderJob;
  /** The latest run of the job in this thread, which may still be that of a replaced worker. */
  readonly #latestRun: LatestRun;

  /** `replaced` resolves when this thread's earlier worker has stopped. */
  constructor(settings: JobSettings, job: LeaderJob, latestRun: LatestRun, replaced: Promise<void> | undefined) {
    this.#settings = settings;
    this.#job = job;
    this.#latestRun = latestRun;
    const signals = settings.closeOnSignal ? new SignalWatch(() => this.closing.abort()) : undefined;
    signals?.started();
    this.stopped = Promise.resolve(replaced).then(() => this.#run()).finally(() => signals?.end(settings.clock));
  }

  async #run(): Promise<void> {
    if (!this.#latestRun.returned.aborted && !this.closing.signal.aborted) void this.#limitWaitForReplacedRun();
    try {
      await this.#compete();
    } catch (error) {
      const { dataDir, local, logger = defaultLogger } = this.#settings;
      const fields = { dataDir, reason: reasonOf(error) };
      const mayDelete = local !== undefined && isAboutStoredData(error);
      logger.log("error", CANNOT_RUN, mayDelete ? { ...fields, remedy: DAMAGED_DIRECTORY_REMEDY } : fields);
      this.closing.abort(); // a later call displaces nothing
      throw error;
    }
  }

  /** Waits for the directory and serves it. It starts again if the directory is lost, or after a shortage of resources. */
  async #compete(): Promise<void> {
    const { clock = systemClock, dataDir, logger = defaultLogger } = this.#settings;
    const throttledLogger = limitRepeats(logger, { clock, everyMs: 60_000 });
    const { signal } = this.closing;
    for (;;) {
      if (!this.#latestRun.returned.aborted) await this.#untilAbleToRun();
      const hold = await holdDirectory(dataDir, clock, signal, logger);
      if (hold === null) return;
      hold.lost.addEventListener("abort", () => logger.log("error", this.#describeLoss(hold), { dataDir }));
      try {
        await this.#serve(hold).finally(() => hold.release());
        if (hold.isSuperseded) return await this.#retire();
        if (!hold.lost.aborted) return;
      } catch (error) {
        if (!isShortage(error)) throw error;
        throttledLogger.log("error", SHORTAGE, { dataDir, reason: reasonOf(error) });
        await wait(SHORTAGE_PAUSE_MS, clock, signal);
      }
    }
  }

  /** Counts the replaced job's run as returned once the time for it is over. */
  async #limitWaitForReplacedRun(): Promise<void> {
    const { clock = systemClock, dataDir, logger = defaultLogger } = this.#settings;
    logger.log("error", RELOAD_WAITS, { dataDir });
    const waitEnded = new AbortController();
    this.#latestRun.returned.addEventListener("abort", () => waitEnded.abort());
    this.#latestRun.returned = waitEnded.signal;
    await withAnySignal([waitEnded.signal, this.closing.signal], (stop) => wait(MAX_RELOAD_WAIT_MS, clock, stop));
    if (waitEnded.signal.aborted || this.closing.signal.aborted) return;
    logger.log("error", RELOAD_GIVES_UP, { dataDir });
    waitEnded.abort();
  }

  /**
   * Stops competing, because the lock does not exclude other workers here, and waits for `close`.
   * If `stopped` rejected instead, a process manager would restart this worker, which would then
   * displace its successor, and so on without end.
   */
  async #retire(): Promise<void> {
    const { clock = systemClock, dataDir, logger = defaultLogger } = this.#settings;
    const { signal } = this.closing;
    while (!signal.aborted) {
      await wait(REMINDER_MS, clock, signal);
      if (!signal.aborted) logger.log("error", SUPERSEDED, { dataDir });
    }
  }

  #describeLoss(hold: Hold): string {
    if (hold.isSuperseded) return SUPERSEDED;
    if (hold.isDisplaced()) return DISPLACED;
    const isAlone = this.#settings.local !== undefined || this.member?.node.status().members.length === 1;
    return isAlone ? JOB_STARTS_AGAIN : MEMBER_LOST_DATA;
  }

  /**
   * Waits until this worker's earlier run has returned, if the job is local. Otherwise a stuck worker could take the
   * directory, and keep the job from healthy workers. A cluster member passes leadership on instead.
   */
  async #untilAbleToRun(): Promise<void> {
    if (this.#settings.local === undefined) return;
    await withAnySignal(
      [this.#latestRun.returned, this.closing.signal],
      (stop) => stop.aborted ? Promise.resolve() : new Promise((resolve) => stop.addEventListener("abort", resolve)),
    );
  }

  /** Runs a member until it stops, this worker closes, or the directory is lost. */
  async #serve(hold: Hold): Promise<void> {
    if (this.closing.signal.aborted) return;
    const { lost } = hold;
    const diskAt = (directory: string): Disk => heldDisk(directory, () => hold.isDisplaced());
    const ending = new AbortController();
    const { signal } = ending;
    const end = (): void => ending.abort();
    const { local: name } = this.#settings;
    const local = name === undefined ? undefined : { name, pid: process.pid };
    const start = (start: Start): Promise<ClusterMember> => {
      const takeover = { ...start, diskAt, isTakeover: true, tcp: exclusiveTcpTransport };
      return startJobMember(this.#settings, this.#job, this.#latestRun, takeover, local);
    };
    for (const cause of [this.closing.signal, lost]) cause.addEventListener("abort", end);
    try {
      this.member = new Rejoining(await start({ signal }), this.#settings, start, ending).handle({});
      if (signal.aborted) await this.member.close();
      await this.member.stopped;
    } catch (error) {
      const isCancelledStart = signal.aborted && this.member === undefined;
      // If the directory has been lost, that explains the error, and the worker competes again.
      if (!isCancelledStart && !hold.check()) throw error;
    } finally {
      // After a failure too, the run gets time to return before a standby starts the next one.
      await this.member?.close();
      this.member = undefined;
      this.closing.signal.removeEventListener("abort", end);
    }
  }
}

/** Whether a start has read the directory and refused its contents. No other failure is fixed by deleting them. */
function isAboutStoredData(error: unknown): boolean {
  if (!(error instanceof StartFailure)) return false;
  const { reason } = error;
  if (reason.type === "Storage") return reason.error.type === "Damaged" || reason.error.type === "UnknownVersion";
  return reason.type === "Identity" || reason.type === "Contradiction" || reason.type === "StateMachine";
}
