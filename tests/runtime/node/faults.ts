// Faults to inject into a test cluster.
import type { Clock } from "../../../effects/base/clock/clock.ts";
import { right } from "../../support/either.ts";
import { Cluster, type Wishes } from "./cluster.ts";

/** A clock whose date is off by `errorMs()`. */
export function skewedClock(clock: Required<Clock>, errorMs: () => number): Clock {
  return {
    now: () => clock.now(),
    after: (ms, callback) => clock.after(ms, callback),
    soon: (callback) => clock.soon(callback),
    date: () => clock.date() + errorMs(),
  };
}

/** Blocks the callers of `passed` between `close` and `open`. */
export class Valve {
  #opened = Promise.resolve();
  open = (): void => {};
  readonly passed = (): Promise<void> => this.#opened;

  close(): void {
    this.#opened = new Promise((resolve) => this.open = resolve);
  }
}

/** Starts three nodes with individual settings, and makes node 1 the leader. */
export async function ledByNode1(settings: (id: number, cluster: Cluster) => Wishes = () => ({})): Promise<Cluster> {
  const cluster = new Cluster(3);
  for (const id of [1, 2, 3]) await cluster.start(id, settings(id, cluster));
  right(await cluster.waitFor((await cluster.leader()).propose(0)));
  await cluster.clock.advance(200);
  right(await cluster.waitFor(cluster.node(1).transferLeadership(1)));
  await cluster.clock.advance(200);
  return cluster;
}

/** Makes a node's `apply` wait for the returned valve. */
export function applyValve(cluster: Cluster, id: number): Valve {
  const [valve, counter] = [new Valve(), cluster.counter(id)];
  const apply = counter.apply.bind(counter);
  counter.apply = (batch) => valve.passed().then(() => apply(batch));
  return valve;
}
