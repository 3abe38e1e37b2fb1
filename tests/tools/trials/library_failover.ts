// Measures two waits of library users in this process, with real sockets and files: the failover of a job, and the start
// of a lone store.
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import type { RaftNode } from "../../../effects/runtime/node/contract/raft_node.ts";
import { type ClusterMember, type MemberOptions, replicate, runOnLeader } from "../../../effects/embedded/mod.ts";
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
    const store = await replicate({ ...options, logger: silentLogger }, sum, 0);
    return await store.dispatch(1).then(() => systemClock.now() - began).finally(() => store.close());
  } finally {
    ports.release();
  }
}

/** What `measureJobFailover` measures. */
export interface JobTrial {
  /** A killed leader closes its connections without a transfer, which is all that the others see of a killed process. */
  readonly leader: "killed" | "closed";
  /** Until the job of `runOnLeader` runs elsewhere, or until another member's write to a store with a job resolves. */
  readonly until: "job" | "write";
  readonly leaseEndsOnDisconnect: boolean;
}

type TrialMember = ClusterMember & { dispatch?(add: number): Promise<number> };

/** The waits after the end of a job's leader, in milliseconds. Rejects if the job does not start. */
export async function measureJobFailover(
  { boundMs, electionMs, folder, heartbeatMs }: LibraryFailoverOptions,
  { leader, leaseEndsOnDisconnect, until }: JobTrial,
  times: number,
): Promise<readonly number[]> {
  const directory = await Deno.makeTempDir({ dir: folder });
  const ports = reserveAddresses(3);
  const members = new Map<number, TrialMember>();
  let runner = 0;
  let started = new AbortController();
  const start = async (id: number): Promise<void> => {
    const place: MemberOptions = { id, cluster: ports.addresses, dataDir: `${directory}/${id}` };
    const options = {
      ...place,
      electionMs,
      heartbeatMs,
      leaseEndsOnDisconnect,
      logger: silentLogger,
      requestTimeoutMs: boundMs,
    };
    const job = (): void => {
      runner = id;
      started.abort();
    };
    members.set(id, await (until === "job" ? runOnLeader(options, job) : replicate(options, sum, 0, job)));
  };
  const nextRun = async (): Promise<void> => {
    await wait(boundMs, systemClock, started.signal);
    if (!started.signal.aborted) throw new Error(`The job did not start within ${boundMs} ms.`);
  };
  // A member that has restarted keeps a full promise, which delays an election but no transfer.
  const restMs = leaseEndsOnDisconnect && leader === "killed" ? electionMs + heartbeatMs : electionMs / 2;
  try {
    for (const id of [1, 2, 3]) await start(id);
    const waits: number[] = [];
    for (let round = 0; round < times; round++) {
      await nextRun();
      // The result depends on the time since the last heartbeat, so the rounds cover the whole interval.
      await wait(restMs + heartbeatMs * (round + 0.5) / times, systemClock);
      started = new AbortController();
      const id = runner;
      const node = members.get(id)?.node as Pick<RaftNode<never, never, never, never>, "close"> | undefined;
      const began = systemClock.now();
      const ended = leader === "killed" ? node?.close({ transferLeadership: false }) : members.get(id)?.close();
      const served = until === "job" ? nextRun() : members.get(id % 3 + 1)?.dispatch?.(1);
      await Promise.all([ended, served?.then(() => waits.push(systemClock.now() - began))]);
      await members.get(id)?.close();
      await start(id);
    }
    return waits;
  } finally {
    await Promise.all([...members.values()].map((member) => member.close()));
    ports.release();
  }
}

function sum(total: number, add: number): number {
  return total + add;
}
