// A singleton job inside an application that owns the start and the signals. One worker of each machine holds the job's
// directory, and runs the member of `runOnLeader` there.
import { systemClock } from "../clock/clock.ts";
import { errorLogger } from "../logging/writers.ts";
import { threadState } from "../platform/thread_state.ts";
import { reasonOf } from "../problem.ts";
import { exclusiveTcpTransport } from "../transport/tcp/tcp_transport.ts";
import { LatestRun } from "./job.ts";
import type { ClusterMember, Start } from "./member.ts";
import { invalidSetting } from "./member_options.ts";
import { Rejoining } from "./rejoining.ts";
import { type LeaderJob, startJobMember } from "./run_on_leader.ts";
import { SignalWatch } from "./signals.ts";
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
 * of processes and threads may make the same call. A second call in one thread replaces the first, as a hot reload needs.
 *
 * It returns at once, and listens for signals only with `closeOnSignal`. Await `close` when your application shuts down.
 * The job behaves as in {@linkcode runOnLeader}. Throws a `StartFailure` if an option is invalid.
 *
 * @example
 * ```ts ignore
 * import { startJob } from "@raftfold/raftfold";
 *
 * const job = startJob({ local: "reports" }, (signal, fence) => {
 *   const timer = setInterval(() => console.log("working under the fence", fence), 1_000);
 *   signal.addEventListener("abort", () => clearInterval(timer));
 * });
 * await Deno.serve(() => new Response("Hello")).finished;
 * await job.close();
 * ```
 *
 * @category Start here
 */
export function startJob(options: StartJobOptions, job: LeaderJob): JobHandle {
  if (typeof job !== "function") throw invalidSetting(`job must be a function, got ${typeof job}.`);
  const settings = jobSettings(options);
  const jobs = threadState("closeJobByDirectory", new Map<string, () => Promise<void>>());
  const worker = new JobWorker(settings, job, jobs.get(settings.dataDir)?.());
  const stopped = worker.stopped.finally(() => jobs.get(settings.dataDir) === close && jobs.delete(settings.dataDir));
  const settled = stopped.catch(() => {}); // awaiting `stopped` is optional, and the failure is logged
  const close = (): Promise<void> => {
    worker.closing.abort();
    return settled;
  };
  jobs.set(settings.dataDir, close);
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

/** Stands by, and runs a member while it holds the directory. */
class JobWorker {
  readonly closing: AbortController = new AbortController();
  readonly stopped: Promise<void>;
  member: ClusterMember | undefined;
  readonly #settings: JobSettings;
  readonly #job: LeaderJob;
  readonly #latestRun = new LatestRun();

  /** `replaced` resolves when this thread's earlier worker has stopped. */
  constructor(settings: JobSettings, job: LeaderJob, replaced: Promise<void> | undefined) {
    this.#settings = settings;
    this.#job = job;
    const signals = settings.closeOnSignal ? new SignalWatch(() => this.closing.abort()) : undefined;
    signals?.started();
    this.stopped = Promise.resolve(replaced).then(() => this.#run()).finally(() => signals?.end(settings.clock));
  }

  async #run(): Promise<void> {
    const { clock = systemClock, dataDir, logger = errorLogger } = this.#settings;
    try {
      for (;;) {
        const hold = await holdDirectory(dataDir, clock, this.closing.signal);
        if (hold === null) return;
        hold.lost.addEventListener("abort", () => logger.log("error", DIRECTORY_DELETED, { dataDir }));
        await this.#serve(hold.lost).finally(hold.release);
        if (!hold.lost.aborted) return;
      }
    } catch (error) {
      logger.log("error", "This worker cannot run its job until it is restarted.", {
        dataDir,
        reason: reasonOf(error),
      });
      throw error;
    }
  }

  /** Runs a member until it stops, this worker closes, or `lost` aborts. */
  async #serve(lost: AbortSignal): Promise<void> {
    if (this.closing.signal.aborted) return;
    const ending = new AbortController();
    const { signal } = ending;
    const end = (): void => ending.abort();
    const start = (start: Start): Promise<ClusterMember> =>
      startJobMember(this.#settings, this.#job, this.#latestRun, { ...start, tcp: exclusiveTcpTransport });
    for (const cause of [this.closing.signal, lost]) cause.addEventListener("abort", end);
    try {
      this.member = new Rejoining(await start({ signal }), this.#settings, start, ending).handle({});
      if (signal.aborted) await this.member.close();
      await this.member.stopped;
    } catch (error) {
      const isCancelledStart = signal.aborted && this.member === undefined;
      if (!isCancelledStart && !lost.aborted) throw error;
    } finally {
      // After a failure too, the run gets time to return before a standby starts the next one.
      await this.member?.close();
      this.member = undefined;
      this.closing.signal.removeEventListener("abort", end);
    }
  }
}

const DIRECTORY_DELETED = "The job's directory was deleted, so the job stops and starts again in a new one. " +
  "Set dataDir to a path that builds and deploys leave alone.";
