// `startJob`: runs a job in exactly one worker of an application. The workers of one machine compete for the job's
// directory (`standby.ts`). The one that holds it runs a cluster member, as `runOnLeader` does, and the others stand
// by. Unlike `runOnLeader`, it returns at once, and leaves signals to the application.
import process from "node:process";
import { withAnySignal } from "../../base/abortable.ts";
import { systemClock, wait } from "../../base/clock/clock.ts";
import type { Disk } from "../../base/disk/disk.ts";
import { limitRepeats } from "../../base/logging/repeats.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import { StartFailure } from "../../runtime/node/contract/failures.ts";
import { isShortage } from "../../base/platform/shortage.ts";
import { threadState } from "../../base/platform/thread_state.ts";
import { reasonOf } from "../../base/problem.ts";
import { LatestRun } from "../replicate/job.ts";
import type { ClusterMember, Start } from "../replicate/member.ts";
import { invalidSetting } from "../replicate/member_options.ts";
import { Rejoining } from "../replicate/rejoining.ts";
import { type LeaderJob, startJobMember } from "../replicate/run_on_leader.ts";
import { SignalWatch } from "../replicate/signals.ts";
import { exclusiveTcpTransport } from "../../runtime/transport/tcp/tcp_transport.ts";
import { heldDisk } from "./held_disk.ts";
import type { Hold } from "./hold.ts";
import { holdDirectory } from "./standby.ts";
import { type JobSettings, jobSettings, type StartJobOptions } from "./start_job_options.ts";

/**
 * This worker's part in a job. Declare it with `await using`, or call `close`.
 *
 * @category Start here
 */
export interface JobHandle {
  /** The underlying node. It is undefined while this worker stands by or waits for its cluster, and after it stops. */
  readonly node: ClusterMember["node"] | undefined;
  /** Whether this worker leads now. It can change at any moment, so exclusive work belongs in the job. */
  readonly isLeader: boolean;
  /** Resolves after `close`, or when a later call has replaced this one. Rejects after a failure, which is also logged. */
  readonly stopped: Promise<void>;
  /** Ends the job and passes it on, or cancels a pending start. It never rejects. */
  close(): Promise<void>;
  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Runs `job` in one of your application's workers: on this machine with `local`, or on several with `cluster`. Any number
 * of processes and threads may make the same call. A second call for the same directory in one thread replaces the first,
 * as a hot reload needs.
 *
 * It returns at once, and listens for signals only with `closeOnSignal`. Await `close` when your application shuts down.
 * The job behaves as in {@linkcode runOnLeader}. Throws a `StartFailure` if an option is invalid.
 *
 * @example
 * ```ts ignore
 * import { setTimeout as delay } from "node:timers/promises";
 * import { startJob } from "@raftfold/raftfold";
 *
 * await using job = startJob({ local: "reports" }, async (signal, fence) => {
 *   while (!signal.aborted) {
 *     console.log("working under the fence", fence); // await your work here
 *     await delay(1_000, null, { signal });
 *   }
 * });
 * await using server = Deno.serve(() => new Response("Hello"));
 * await Promise.race([server.finished, job.stopped]);
 * ```
 *
 * @category Start here
 */
export function startJob(options: StartJobOptions, job: LeaderJob): JobHandle {
  if (typeof job !== "function") throw invalidSetting(`job must be a function, got ${typeof job}.`);
  const settings = jobSettings(options);
  const { dataDir, logger = defaultLogger } = settings;
  const jobs = threadState("closeJobByDirectory", new Map<string, () => Promise<void>>());
  const calls = threadState("jobCallByDirectory", new Map<string, LatestCall>());
  const previous = calls.get(dataDir);
  // No runtime says whether this is a hot reload or a second job, which would stop the first by mistake.
  if (previous?.closing.aborted === false) logger.log("error", REPLACED, { dataDir });
  const latestRun = previous?.latestRun ?? new LatestRun();
  const worker = new JobWorker(settings, job, latestRun, jobs.get(dataDir)?.());
  const stopped = worker.stopped.finally(() => {
    if (jobs.get(dataDir) === close) jobs.delete(dataDir);
    if (calls.get(dataDir)?.closing === worker.closing.signal) calls.delete(dataDir);
  });
  const settled = stopped.catch(() => {}); // awaiting `stopped` is optional, and the failure is logged
  const close = (): Promise<void> => {
    worker.closing.abort();
    return settled;
  };
  jobs.set(dataDir, close);
  calls.set(dataDir, { closing: worker.closing.signal, latestRun });
  return {
    get node() {
      return worker.member?.node;
    },
    get isLeader() {
      return worker.member?.isLeader ?? false;
    },
    stopped,
    close,
    [Symbol.asyncDispose]: close,
  };
}

/** A thread's latest call for a directory, until it has stopped. A call after that does not wait for an abandoned run. */
interface LatestCall {
  readonly closing: AbortSignal;
  readonly latestRun: LatestRun;
}

/** The pause after a member has stopped for lack of descriptors or memory. A standby may take over meanwhile. */
const SHORTAGE_PAUSE_MS = 2_500;

/** A reload waits this long for the replaced run. A job that ends in an endless wait would otherwise never run again. */
const MAX_RELOAD_WAIT_MS = 60_000;

/** How often a worker that no longer competes repeats the reason. */
const REMINDER_MS = 600_000;

/** Stands by, and runs a member while it holds the directory. */
class JobWorker {
  readonly closing: AbortController = new AbortController();
  readonly stopped: Promise<void>;
  member: ClusterMember | undefined;
  readonly #settings: JobSettings;
  readonly #job: LeaderJob;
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
    const { clock = systemClock, dataDir, logger = defaultLogger } = this.#settings;
    const throttledLogger = limitRepeats(logger, { clock, everyMs: 60_000 });
    const { signal } = this.closing;
    if (!this.#latestRun.returned.aborted && !signal.aborted) void this.#limitWaitForReplacedRun();
    try {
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
    } catch (error) {
      const fields = { dataDir, reason: reasonOf(error) };
      const mayDelete = this.#settings.local !== undefined && isAboutStoredData(error);
      logger.log("error", CANNOT_RUN, mayDelete ? { ...fields, remedy: DAMAGED_DIRECTORY_REMEDY } : fields);
      this.closing.abort(); // a later call displaces nothing
      throw error;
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
   * Waits for `close`. If `stopped` rejected instead, a process manager would restart this worker, which would then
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

const CANNOT_RUN = "This worker cannot run its job until it is restarted.";

const DATA_DIR_REMEDY = "Set dataDir to a path that builds and deploys leave alone.";

const DAMAGED_DIRECTORY_REMEDY = "If its directory is damaged, stop all workers and delete it. The fence still rises.";

const JOB_STARTS_AGAIN =
  "The job's directory was deleted or replaced, so the job stops and starts again in the new one. " +
  DATA_DIR_REMEDY;

const MEMBER_LOST_DATA =
  "The job's directory was deleted or replaced, so this member stops. It can rejoin only while a " +
  "majority of the cluster has its data. Otherwise the job stays stopped until you stop every worker, delete this " +
  `directory on every machine, and start them again. ${DATA_DIR_REMEDY}`;

const DISPLACED = "Another worker has taken over the job's directory while this one was blocked or paused, or " +
  "holder.note was deleted. The job stops here, and this worker stands by. Install `flock` for every worker, and " +
  "keep the directory on a local disk, so that a blocked holder keeps its job.";

const SUPERSEDED = "Another worker has taken over the job's directory although this one held the lock, so file locks " +
  "do not exclude workers on this file system. This worker does not run the job again until it is restarted. Move " +
  "dataDir to a local disk or a named volume, or give each container its own directory and use `cluster`. See " +
  "docs/reference/start-job.md#file-systems-whose-locks-do-not-exclude.";

const REPLACED = "startJob was called again for the same directory, so the new job replaces the running one. That is " +
  "expected after a hot reload. Two different jobs each need their own name with local, or their own ports and " +
  "dataDir with cluster. To replace a job without this message, close it first.";

const RELOAD_WAITS = "startJob has replaced a job whose run has not returned yet, and the new job waits for it, " +
  "for up to a minute. Pass `signal` to everything that the job awaits, or restart the process.";

const RELOAD_GIVES_UP =
  "The run of the replaced job has not returned within a minute, so the new job starts beside it.";

const SHORTAGE = "This worker lacks file descriptors or memory, so it passes the job's directory on and stands by.";
