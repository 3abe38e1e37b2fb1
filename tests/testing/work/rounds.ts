// One seeded run of either shell. In each round, a node may miss up to twice the compaction limit, and then returns.
import { assert, assertEquals } from "@std/assert";
import type { Either } from "fp-ts/lib/Either.js";
import { type Random, seededRandom, SimulatedClock } from "../../../effects/mod.ts";
import { right } from "../../support/either.ts";
import { boundsOf, type Costs, excessOf, noWork, type Setup, type Work } from "./bounds.ts";

/** A node whose state counts its commands. */
export interface CountingNode {
  count(): number;
  isLeader(): boolean;
  propose(command: string): Promise<Either<unknown, unknown>>;
  stop(): Promise<void>;
}

export interface MeteredCluster {
  readonly costs: Costs;
  /** Starts a node on its former storage. The node adds what it does to `work`. */
  start(id: number, work: Work): Promise<CountingNode>;
  /** Null heals the network. */
  isolate(id: number | null): void;
}

export type Shell = (setup: Setup, clock: SimulatedClock, random: Random) => MeteredCluster;

const FAULTS = ["none", "restart", "partition", "restart", "partition"] as const;

/** Fails if a node exceeds a bound. Returns the work of each node in each round. */
export async function runRounds(shell: Shell, seed: number): Promise<readonly Work[]> {
  const [clock, random] = [new SimulatedClock(), seededRandom(seed)];
  const below = (limit: number): number => Math.floor(random.next() * limit);
  const pick = <A>(choices: readonly A[]): A => choices[below(choices.length)];
  const batch = pick([1, 1, 4, 16]);
  const sizes = { commandBytes: pick([10, 1_000]), stateBytes: pick([100, 50_000]) };
  const setup: Setup = { seed, size: pick([3, 3, 5]), batch, limit: batch * pick([20, 60]), ...sizes };
  const cluster = shell(setup, clock, random);
  const works = new Map(Array.from({ length: setup.size }, (_, i) => [i + 1, noWork()]));
  const ids = [...works.keys()];
  const nodes = new Map<number, CountingNode>();
  const results: Work[] = [];
  let total = 0;

  const start = async (id: number): Promise<void> => {
    nodes.set(id, await clock.waitFor(cluster.start(id, works.get(id)!)));
  };
  const awaitLeader = async (among: readonly number[]): Promise<void> => {
    assert(
      await clock.runUntil(() => among.some((id) => nodes.get(id)!.isLeader()), 20_000),
      `seed ${seed}: no leader`,
    );
    await clock.advance(300);
  };
  const write = async (count: number, among: readonly number[]): Promise<void> => {
    for (const end = total + count; total < end; total += batch) {
      const node = nodes.get(pick(among))!;
      const replies = Array.from({ length: batch }, () => node.propose("x".repeat(setup.commandBytes)));
      for (const reply of await clock.waitFor(Promise.all(replies))) right(reply);
      await clock.advance(10);
    }
  };

  for (const id of ids) await start(id);
  await awaitLeader(ids);
  await clock.advance(2_000);
  for (const fault of FAULTS) {
    for (const work of works.values()) Object.assign(work, noWork());
    const [beganAt, totalBefore, absent] = [clock.now(), total, pick(ids)];
    const others = ids.filter((id) => id !== absent);
    if (fault === "restart") await clock.waitFor(nodes.get(absent)!.stop());
    if (fault === "partition") cluster.isolate(absent);
    await awaitLeader(fault === "none" ? ids : others);
    await write(below(pick([0.5, 2]) * setup.limit + 1), others);
    await clock.advance(pick([0, 0, 5_000]));
    cluster.isolate(null);
    if (fault === "restart") await start(absent);
    await write(pick([0, below(setup.limit)]), others);
    const isCurrent = (): boolean => ids.every((id) => nodes.get(id)!.count() === total);
    assert(await clock.runUntil(isCurrent, 20_000), `seed ${seed}: a node stays behind`);
    await clock.advance(1_000);

    for (const [id, work] of works) {
      const faults = { outages: Number(fault !== "none"), restarts: Number(fault === "restart" && id === absent) };
      const round = { commands: total - totalBefore, ms: clock.now() - beganAt, ...faults };
      const excess = excessOf(work, boundsOf(setup, cluster.costs, round));
      assertEquals(
        excess,
        [],
        `node ${id} works too much: ${excess} in ${JSON.stringify({ ...setup, ...round, fault, absent })}`,
      );
      results.push({ ...work });
    }
  }
  await clock.waitFor(Promise.all([...nodes.values()].map((node) => node.stop())));
  return results;
}
