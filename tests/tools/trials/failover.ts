// Measures failover time: from `kill -9` of the leader to the first acknowledged write.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { systemRandom } from "../../../effects/base/random/random.ts";
import { HistoryRecorder } from "./history_recorder.ts";
import { startAll, type TrialCluster } from "./cluster.ts";
import { KvClient } from "./kv_client.ts";

export interface FailoverOptions {
  readonly cluster: TrialCluster;
  readonly electionMs: number;
  /** The number of times to kill the leader. */
  readonly times: number;
  /** The timeout in milliseconds of each wait: for a leader, for a write, and for the killed node to rejoin. */
  readonly boundMs: number;
  /** Called with the number of failovers completed. */
  readonly watch?: (done: number) => Promise<void>;
}

export interface FailoverResult {
  /** The duration of each failover in milliseconds. */
  readonly waits: readonly number[];
  readonly medianMs: number;
  /** The median in election timeouts. */
  readonly median: number;
}

/** Repeatedly kills the leader and measures the time until a write succeeds, or returns an error message. */
export async function measureFailover(options: FailoverOptions): Promise<Either<string, FailoverResult>> {
  const { electionMs, times } = options;
  const waits: number[] = [];
  for (let i = 0; i < times; i++) {
    const wait = await failOver(options, `failover-${i}`);
    if (E.isLeft(wait)) return wait;
    waits.push(wait.right);
    await options.watch?.(i + 1);
  }
  const medianMs = median(waits);
  return E.right({ waits, medianMs, median: medianMs / electionMs });
}

/** Starts the nodes of a new cluster, and measures the time until a write succeeds. */
export async function measureStart(options: Omit<FailoverOptions, "times">): Promise<Either<string, number>> {
  const { cluster } = options;
  const began = cluster.clock.now();
  const started = await startAll(cluster);
  if (E.isLeft(started)) return started;
  const acknowledged = await timeOfFirstWrite(options, cluster.ids, "start");
  return acknowledged === undefined ? E.left("No write succeeded before the failover.") : E.right(acknowledged - began);
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
}

async function failOver(options: FailoverOptions, key: string): Promise<Either<string, number>> {
  const { cluster, boundMs } = options;
  const { clock } = cluster;
  const leader = await cluster.leader({ timeoutMs: boundMs });
  if (O.isNone(leader)) return E.left(`There was no leader within ${boundMs} ms.`);
  // A first write proves that the leader works and lets every follower learn of it.
  if (await timeOfFirstWrite(options, cluster.ids, `${key}-before`) === undefined) {
    return E.left("No write succeeded before the failover.");
  }
  const killed = clock.now();
  await cluster.kill(leader.value);
  const others = cluster.ids.filter((id) => id !== leader.value);
  const acknowledged = await timeOfFirstWrite(options, others, key);
  if (acknowledged === undefined) return E.left(`No write succeeded within ${boundMs} ms after the leader was killed.`);
  const again = await cluster.start(leader.value);
  if (E.isLeft(again)) return again;
  const hasCaughtUp = await timeOfFirstWrite(options, [leader.value], `${key}-after`);
  if (hasCaughtUp === undefined) return E.left(`Node ${leader.value} did not rejoin within ${boundMs} ms.`);
  return E.right(acknowledged - killed);
}

/** Retries a write on all nodes in `ids`. Returns the time of the first acknowledgement, or undefined on timeout. */
async function timeOfFirstWrite(
  { boundMs, cluster, electionMs }: Omit<FailoverOptions, "times">,
  ids: readonly NodeId[],
  key: string,
): Promise<number | undefined> {
  const { clock } = cluster;
  const stop = new AbortController();
  const cancel = clock.after(boundMs, () => stop.abort());
  let first: number | undefined;
  await Promise.all(ids.map(async (id) => {
    const client = new KvClient({
      ...{ client: id, cluster, among: [id], timeoutMs: electionMs, random: systemRandom },
      thinkMs: electionMs / 50, // back off briefly after a "no leader" error
      history: new HistoryRecorder(clock),
    });
    if (O.isNone(await client.askUntilDone({ op: "put", key, value: "x", expect: null }, stop.signal))) return;
    first ??= clock.now();
    stop.abort();
  }));
  cancel();
  return first;
}
