// `startJob`: runs a job in exactly one worker of an application. The workers of one machine compete for the job's
// directory (`standby.ts`). The one that holds it runs a cluster member, as `runOnLeader` does, and the others stand
// by. Unlike `runOnLeader`, it returns at once, and leaves signals to the application.
import { defaultLogger } from "../../base/logging/writers.ts";
import { threadState } from "../../base/platform/thread_state.ts";
import { LatestRun } from "../replicate/job.ts";
import type { ClusterMember } from "../replicate/member.ts";
import { invalidSetting } from "../replicate/member_options.ts";
import type { LeaderJob } from "../replicate/run_on_leader.ts";
import { jobSettings, type StartJobOptions } from "./start_job_options.ts";
import { REPLACED } from "./job_messages.ts";
import { JobWorker } from "./job_worker.ts";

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
  // The thread's latest call for each directory. The maps outlast a hot reload of this module.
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
