// Leader election for a job: runs it in one process of a cluster.
import { FenceMachine } from "./fence.ts";
import { type Job, JobRunner, LatestRun } from "./job.ts";
import { type ClusterMember, Member, type Start, startMember } from "./member.ts";
import {
  decodeMemberOptions,
  type DiscoveringMemberOptions,
  invalidSetting,
  type MemberOptions,
} from "./member_options.ts";
import { Rejoining } from "./rejoining.ts";

/**
 * Work for the leader. It must stop when `signal` aborts. That happens before another process can take over, unless this
 * one is paused, or `leaseEndsOnDisconnect` is set, as `startJob` does by default.
 *
 * `fence` is a 53-bit integer that increases with every new leader, even if the cluster is restored or recreated. A
 * resource that rejects lower values is safe even when two runs overlap.
 *
 * @category Start here
 */
export type LeaderJob = (signal: AbortSignal, fence: number) => unknown;

/**
 * Runs `job` in exactly one of your processes, as long as a majority of them is up.
 *
 * The job starts each time this process becomes the leader. `close` waits for it for up to `jobGraceMs`, by default 5,000,
 * but not for work that the job has left to timers. If it throws, the error is logged and the job restarts in the next
 * process, and this one's `leaderPriority` counts as 0 for a minute, or longer after repeated failures. A run that has not
 * returned five seconds after any other abort is logged, and this process passes leadership on until it returns. Rejects
 * with a `StartFailure` if the node cannot start.
 *
 * For a job that saves its progress, pass the job to `replicate` instead.
 *
 * @example
 * ```ts ignore
 * import { setTimeout as delay } from "node:timers/promises";
 * import { runOnLeader } from "@raftfold/raftfold";
 *
 * const cluster = ["127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"];
 * await using job = await runOnLeader({ id: 1, cluster }, async (signal, fence) => {
 *   while (!signal.aborted) {
 *     console.log("working under the fence", fence); // await your work here
 *     await delay(1_000, null, { signal });
 *   }
 * });
 * await job.stopped;
 * ```
 *
 * @category Start here
 */
export async function runOnLeader(
  options: MemberOptions | DiscoveringMemberOptions,
  job: LeaderJob,
): Promise<ClusterMember> {
  if (typeof job !== "function") throw invalidSetting(`job must be a function, got ${typeof job}.`);
  options = decodeMemberOptions(options);
  const latestRun = new LatestRun();
  return (await Rejoining.start(options, (start) => startJobMember(options, job, latestRun, start))).handle({});
}

export async function startJobMember(
  options: MemberOptions | DiscoveringMemberOptions,
  job: LeaderJob,
  latestRun: LatestRun,
  start: Start,
  local?: Job["local"],
): Promise<ClusterMember> {
  const machine = new FenceMachine();
  const node = await startMember("job", options, machine, start);
  const runner = new JobRunner(node, {
    run: (signal, fence) => job(signal, fence),
    fenceBase: { get: () => machine.base, propose: (base, signal) => node.propose(base, { signal }) },
    latestRun,
    local,
    priorityBonus: 0, // every process has the job, except a tie-breaker, which never stays leader
  }, options);
  return new Member(node, options, { endJob: () => runner.close() }).handle({});
}
