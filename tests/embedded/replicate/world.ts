/** Simulated time, network and disks for the quickstart tests. */
import { memoryNetwork, memoryStorage, seededRandom, SimulatedClock } from "../../../effects/mod.ts";
import type { MemberOptions } from "../../../effects/embedded/mod.ts";

export function simulatedWorld(size: number, seed = 1) {
  const [clock, random] = [new SimulatedClock(), seededRandom(seed)];
  const network = memoryNetwork(clock, random, { minDelayMs: 1, maxDelayMs: 3 });
  const ids = Array.from({ length: size }, (_, i) => i + 1);
  const cluster = ids.map((id) => `n${id}:1`);
  const storages = ids.map(() => memoryStorage());
  const errors: string[] = [];
  const options = (id: number): MemberOptions & Required<Pick<MemberOptions, "storage" | "transport">> => ({
    id,
    cluster,
    clock,
    random,
    storage: storages[id - 1],
    transport: network.transport(cluster[id - 1]),
    logger: { log: (level, message) => level === "error" && errors.push(message) },
  });
  const run = <A>(promise: Promise<A>): Promise<A> => clock.waitFor(promise, 120_000);
  const isolate = (id: number) => network.partition([[id], ids.filter((other) => other !== id)]);
  return { clock, errors, ids, isolate, network, options, run };
}
