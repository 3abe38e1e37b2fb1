// Load on a follower of `startHost` with the option `forward`, in simulated time.
import * as E from "fp-ts/lib/Either.js";
import type { HostRequestOptions } from "../../effects/host/mod.ts";
import { COUNTER, HostCluster, type TextOptions } from "./host_cluster.ts";

/** Node 1 leads, and a round trip takes 50 ms. */
export async function distantCluster(options: TextOptions = {}): Promise<HostCluster> {
  const cluster = await HostCluster.ledBy1([1, 2, 3], { forward: true, machine: COUNTER, ...options });
  cluster.delaysOf = () => [25];
  return cluster;
}

/** A batch holds ten commands `"a"`, so a follower of `distantCluster` forwards 200 a second. */
export const SMALL_BATCHES: TextOptions = { raft: { maxSizePerMsg: 30, maxInflightMsgs: 10_000 } };

/** `AbortSignal.timeout`, in simulated time. */
export function signalAfter(cluster: HostCluster, ms: number): HostRequestOptions {
  const controller = new AbortController();
  cluster.clock.after(ms, () => controller.abort());
  return { signal: controller.signal };
}

/** Offers `factor` times the capacity. Returns the shares of the capacity that succeed and are wasted once the queue is full. */
export async function underOverload(
  factor: number,
  ms: number,
  limit: "timeout" | "signal",
  options: TextOptions = {},
) {
  await using cluster = await distantCluster({ ...SMALL_BATCHES, ...options });
  const from = cluster.clock.now() + ms * factor / (factor - 1) + 1_000;
  const until = from + 6_000;
  let [succeeded, wasted] = [0, 0];
  while (cluster.clock.now() < until) {
    for (let i = 0; i < 2 * factor; i++) {
      cluster.host(2).propose("a", limit === "signal" ? signalAfter(cluster, ms) : { timeoutMs: ms }).then((result) => {
        if (cluster.clock.now() <= from) return;
        if (E.isRight(result)) succeeded++;
        else if (result.left.mayTakeEffect) wasted++;
      });
    }
    await cluster.clock.advance(10);
  }
  return { succeeded: succeeded / 1_200, wasted: wasted / 1_200 };
}

/** Proposes 100 commands of 1 kB a second, at random times, while 1 % of all messages are lost. Returns percentiles in ms. */
export async function latencyUnderLoss(seconds: number) {
  await using cluster = await distantCluster();
  const { clock, random } = cluster;
  cluster.delaysOf = () => random.next() < 0.01 ? [] : [25];
  const latencies = [];
  for (let i = 0; i < 100 * seconds; i++) {
    const start = clock.now();
    latencies.push(
      cluster.host(2).propose("x".repeat(1_000)).then((result) => E.isRight(result) ? clock.now() - start : Infinity),
    );
    await clock.advance(20 * random.next());
    cluster.sent.length = cluster.writes.length = 0;
  }
  const sorted = (await cluster.until(Promise.all(latencies))).sort((a, b) => a - b);
  return { p90: sorted[90 * seconds], p99: sorted[99 * seconds] };
}
