// Measures two waits of library users in this process, with real sockets and files: the failover of a job, and the start
// of a lone store.
import { systemClock, wait } from "../../runtime/clock/clock.ts";
import { silentLogger } from "../../runtime/logging/logger.ts";
import type { RaftNode } from "../../runtime/node/contract/raft_node.ts";
import { type ClusterMember, replicate, runOnLeader } from "../../runtime/replicate/mod.ts";
import { reserveAddresses } from "../processes/ports.ts";

export interface LibraryFailoverOptions {
  /** An existing directory for the data. */
  readonly folder: string;
  readonly electionMs: number;
  readonly heartbeatMs: number;
  /** The timeout of each wait for the job, in milliseconds. */
  readonly boundMs: number;
}

/** The time from the call of a new, lone `replicate` until its first `dispatch` resolves, in milliseconds. */
export async function measureLoneStart({ electionMs, folder, heartbeatMs }: LibraryFailoverOptions): Promise<number> {
  const ports = reserveAddresses(1);
  try {
    const began = systemClock.now();
    const options = { id: 1, cluster: ports.addresses, dataDir: `${folder}/lone`, electionMs, heartbeatMs };
    const store = await replicate({ ...options, logger: silentLogger }, (sum: number, add: number) => sum + add, 0);
    return await store.dispatch(1).then(() => systemClock.now() - began).finally(() => store.close());
  } finally {
    ports.release();
  }
}

/**
 * The times from the end of a job's leader until the job runs on another member, in milliseconds. The leader closes its
 * connections without a transfer, which is all that the others see of a killed process. Rejects if the job does not start.
 */
export async function measureJobFailover(options: LibraryFailoverOptions, times: number): Promise<readonly number[]> {
  const { boundMs, electionMs, folder, heartbeatMs } = options;
  const ports = reserveAddresses(3);
  const members = new Map<number, ClusterMember>();
  let [runner, started] = [0, new AbortController()];
  const start = async (id: number): Promise<void> => {
    const settings = { id, cluster: ports.addresses, dataDir: `${folder}/job-${id}`, electionMs, heartbeatMs };
    members.set(id, await runOnLeader({ ...settings, logger: silentLogger }, () => (runner = id, started.abort())));
  };
  const nextRun = async (): Promise<void> => {
    await wait(boundMs, systemClock, started.signal);
    if (!started.signal.aborted) throw new Error(`The job did not start within ${boundMs} ms.`);
    started = new AbortController();
  };
  try {
    for (const id of [1, 2, 3]) await start(id);
    await nextRun();
    const waits: number[] = [];
    for (let round = 0; round < times; round++) {
      // The result depends on the time since the last heartbeat, so the rounds cover the whole interval.
      await wait(electionMs / 2 + heartbeatMs * (round + 0.5) / times, systemClock);
      const [id, began] = [runner, systemClock.now()];
      const node = members.get(id)?.node as Pick<RaftNode<never, never, never, never>, "close"> | undefined;
      await Promise.all([node?.close({ transferLeadership: false }), nextRun()]);
      waits.push(systemClock.now() - began);
      await members.get(id)?.close();
      await start(id);
    }
    return waits;
  } finally {
    await Promise.all([...members.values()].map((member) => member.close()));
    ports.release();
  }
}
