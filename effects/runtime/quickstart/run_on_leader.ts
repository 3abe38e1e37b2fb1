/**
 * Leader election without a state machine: runs a job in one process of a cluster.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { NO_BYTES } from "../../../core/entry.ts";
import { systemClock, wait } from "../clock/clock.ts";
import { errorLogger } from "../logging/error_logger.ts";
import type { Codec, StateMachine } from "../node/state_machine.ts";
import { reasonOf } from "../problem.ts";
import { type ClusterMember, clusterMember, invalidSetting, type MemberOptions, startMember } from "./member.ts";

/**
 * Work for the leader. It must stop when `signal` aborts, which happens before another process can take over. `fence`
 * increases with every new leader: a resource that rejects lower values is safe even from a paused former leader.
 */
export type LeaderJob = (signal: AbortSignal, fence: number) => unknown;

const RESTART_DELAY_MS = 1_000;

/** How long `close` waits for the aborted job to return before another process may start it. */
const SHUTDOWN_GRACE_MS = 5_000;

/**
 * Runs `job` in exactly one of your processes, as long as a majority of them is up.
 *
 * The job starts each time this process becomes the leader. It may return early and leave timers running until its signal
 * aborts. If it throws, the error is logged and the job restarts a second later, in another process if possible.
 * Rejects with a `StartFailure` if the node cannot start.
 *
 * @example
 * ```ts ignore
 * const cluster = ["127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"];
 * await using job = await runOnLeader({ id: 1, cluster }, (signal, fence) => sendInvoices(signal, fence));
 * await job.stopped;
 * ```
 */
export async function runOnLeader(options: MemberOptions, job: LeaderJob): Promise<ClusterMember> {
  if (typeof job !== "function") throw invalidSetting(`job must be a function, got ${typeof job}.`);
  const { clock = systemClock, logger = errorLogger } = options;
  const node = await startMember("job", options, EMPTY_MACHINE);
  const closing = new AbortController();
  const finished = new AbortController();

  async function runOnce(leading: AbortSignal, fence: number): Promise<void> {
    if (leading.aborted) return;
    const run = new AbortController();
    leading.addEventListener("abort", () => run.abort());
    const lost = new Promise((resolve) => leading.addEventListener("abort", resolve));
    try {
      await job(run.signal, fence);
      await lost;
    } catch (error) {
      if (leading.aborted) return; // aborted fetches and timers throw
      run.abort();
      logger.log("error", "The leader job failed and will be restarted.", { error: reasonOf(error) });
      await wait(RESTART_DELAY_MS, clock, leading);
      // The cause may be local to this process. If the transfer fails, the job restarts here.
      if (!leading.aborted) await node.transferLeadership(undefined, { signal: closing.signal });
    }
  }

  void (async () => {
    while (E.isRight(await node.whileLeader(runOnce, { signal: closing.signal })));
    finished.abort();
  })();

  return clusterMember(node, async () => {
    closing.abort();
    await wait(SHUTDOWN_GRACE_MS, clock, finished.signal);
    await node.close();
  });
}

const FOREIGN_DATA = "runOnLeader found another application's data. Give it its own dataDir and ports.";

const NO_COMMANDS: Codec<never> = { encode: () => NO_BYTES, decode: () => E.left(FOREIGN_DATA) };

/** Fails on any command or snapshot content, because ignoring foreign data would destroy it at the next compaction. */
const EMPTY_MACHINE: StateMachine<never, never, never, void> = {
  codec: { command: NO_COMMANDS, reply: NO_COMMANDS },
  apply: () => [],
  query() {},
  async *snapshot() {},
  async restore(chunks) {
    for await (const chunk of chunks) if (chunk.length > 0) throw new Error(FOREIGN_DATA);
  },
};
