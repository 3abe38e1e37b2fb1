// TinyKV's GenericTest: clients write their own keys through rounds of faults, then verify them.
import { assert, assertEquals, assertGreaterOrEqual } from "@std/assert";
import { type Random, seededRandom } from "../../../effects/base/random/random.ts";
import type { SimulatedCluster } from "../sim/simulated_cluster.ts";
import { Client } from "./client.ts";
import { ELECTION_MS, seeds, withCluster } from "./setup.ts";
import { releaseTest } from "../../support/tiers.ts";

export interface Scenario {
  /** The number of clients. */
  readonly clients: number;
  /** Whether the network drops messages. Unlike TinyKV's, it also duplicates and reorders them. */
  readonly unreliable?: boolean;
  /** Whether all nodes crash after every round. */
  readonly crash?: boolean;
  /** Whether the network is partitioned. */
  readonly partitions?: boolean;
  /** The compaction threshold. If set, logs must end up shorter than twice this. */
  readonly maxLog?: number;
}

/** Counters that show that a test exercised its scenario. */
export interface Happened {
  /** The number of acknowledged commands. */
  readonly commands: number;
  /** Elections won. */
  readonly leaders: number;
  /** Snapshots that replaced a state machine's state. */
  readonly snapshotsRestored: number;
}

interface Rounds {
  readonly count: number;
  /** The duration of each round in milliseconds. */
  readonly ms: number;
}

/** The rounds that TinyKV runs. */
const FULL_ROUNDS: Rounds = { count: 3, ms: 5_000 };
const SHORT_ROUND: Rounds = { count: 1, ms: 1_500 };

/** The probability of message loss on an unreliable network. */
const LOSS = 101 / 1_000;

/**
 * Tests `scenario` twice: with one short round in the quick tier, and at TinyKV's length in the release tier. There, scenarios
 * with crashes run on both durable and volatile stores.
 */
export function testGeneric(name: string, scenario: Scenario, expected: Partial<Happened> = {}): void {
  Deno.test(`${name}, in one short round`, async () => {
    const { commands } = await genericTest(scenario, { seed: seeds(1)[0], durable: false, rounds: SHORT_ROUND });
    assertGreaterOrEqual(commands, scenario.clients);
  });

  releaseTest(name, async () => {
    const kinds = scenario.crash === true ? [false, true] : [false];
    const all = seeds(scenario.clients > 10 ? 1 : 4 - kinds.length);
    const happened = { commands: 0, leaders: 0, snapshotsRestored: 0 };
    for (const seed of all) {
      for (const durable of kinds) {
        const { commands, leaders, snapshotsRestored } = await genericTest(scenario, {
          seed,
          durable,
          rounds: FULL_ROUNDS,
        });
        happened.commands += commands;
        happened.leaders += leaders;
        happened.snapshotsRestored += snapshotsRestored;
      }
    }
    assert(happened.commands >= (expected.commands ?? 300), `only ${happened.commands} commands`);
    assert(happened.leaders >= (expected.leaders ?? all.length), `only ${happened.leaders} leaders`);
    assert(
      happened.snapshotsRestored >= (expected.snapshotsRestored ?? 0),
      `only ${happened.snapshotsRestored} snapshots`,
    );
  });
}

interface Run {
  readonly seed: number;
  readonly durable: boolean;
  readonly rounds: Rounds;
}

async function genericTest(scenario: Scenario, { durable, rounds, seed }: Run): Promise<Happened> {
  const { clients, crash = false, maxLog } = scenario;
  const compaction = maxLog === undefined ? undefined : { entries: maxLog, keep: 1 };
  let commands = 0;
  const { tally } = await withCluster({ nodes: 5, seed, durable, compaction }, async (cluster) => {
    const random = seededRandom(seed);
    const all = Array.from({ length: clients }, (_, id) => new Client(cluster, id));
    await cluster.sleep(2 * ELECTION_MS);
    for (let round = 0; round < rounds.count; round++) {
      const written = await workedRound(cluster, all, scenario, random, rounds.ms);
      if (crash) {
        await cluster.kill(...cluster.ids);
        await cluster.sleep(500);
        await Promise.all(cluster.ids.map((id) => cluster.start(id)));
      }
      for (const [id, client] of all.entries()) await checkWritten(client, id, written[id]);
      if (maxLog !== undefined) await checkLogs(cluster, maxLog);
    }
    commands = all.reduce((sum, { acknowledged }) => sum + acknowledged, 0);
  });
  return { commands, leaders: tally.elections, snapshotsRestored: tally.snapshotsRestored };
}

/** Runs one round under the scenario's network faults and returns each client's number of acknowledged puts. */
async function workedRound(
  cluster: SimulatedCluster,
  clients: readonly Client[],
  { unreliable = false, partitions = false }: Scenario,
  random: Random,
  durationMs: number,
): Promise<readonly number[]> {
  let over = false;
  const isOver = (): boolean => over;
  const work = cluster.watch(Promise.all(clients.map((client, id) => {
    return workOf(client, id, seededRandom(Math.floor(random.next() * 2 ** 32)), isOver);
  })));
  const began = cluster.clock.now();
  let faults = Promise.resolve();
  if (unreliable || partitions) {
    await cluster.sleep(300);
    faults = cluster.watch(disturb(cluster, { unreliable, partitions }, random, isOver));
  }
  await cluster.sleep(began + durationMs - cluster.clock.now());
  over = true;
  await faults;
  await cluster.sleep(ELECTION_MS);
  return await work;
}

/**
 * Changes the network every 500 to 699 ms until `over`, and heals it. As in TinyKV, where there are no partitions, the losses
 * add up: at the end of a round more than half of all messages are lost.
 */
async function disturb(
  cluster: SimulatedCluster,
  { unreliable, partitions }: { readonly unreliable: boolean; readonly partitions: boolean },
  random: Random,
  over: () => boolean,
): Promise<void> {
  const { ids, network } = cluster;
  for (let time = 1; !over(); time++) {
    if (partitions) {
      const left = ids.filter(() => random.next() < 0.5);
      network.partition([left, ids.filter((id) => !left.includes(id))]);
    }
    if (unreliable) {
      const loss = 1 - (1 - LOSS) ** (partitions ? 1 : time);
      network.set({ loss, duplication: 0.05, reordering: 0.05, lateMs: 100, snapshotBreaks: LOSS });
    }
    await cluster.sleep(500 + Math.floor(random.next() * 200));
  }
  network.healAll();
  network.set({ loss: 0, duplication: 0, reordering: 0, snapshotBreaks: 0 });
}

/** Puts and scans one client's keys, checking each scan. */
async function workOf(client: Client, id: number, random: Random, over: () => boolean): Promise<number> {
  let [count, expected] = [0, ""];
  while (!over()) {
    if (random.next() < 0.5) {
      await client.put(keyOf(id, count), valueOf(id, count));
      expected += valueOf(id, count++);
    } else assertEquals(await client.scan(`${id} `, count), expected, `client ${id}`);
  }
  return count;
}

/** Checks that all acknowledged writes are present once and in order, then deletes them. */
async function checkWritten(client: Client, id: number, count: number): Promise<void> {
  const expected = Array.from({ length: count }, (_, i) => valueOf(id, i)).join("");
  assertEquals(await client.scan(`${id} `, Infinity), expected, `client ${id}`);
  await Promise.all(Array.from({ length: count }, (_, i) => client.delete(keyOf(id, i))));
}

/** Checks that every node has compacted its log. */
async function checkLogs(cluster: SimulatedCluster, maxLog: number): Promise<void> {
  await cluster.sleep(1_000);
  for (const node of cluster.running) {
    const { id, applied, first } = node.status();
    const truncated = first - 1;
    assert(applied - truncated <= 2 * maxLog, `node ${id} has applied ${applied}, its log begins behind ${truncated}`);
  }
}

function keyOf(client: number, count: number): string {
  return `${client} ${String(count).padStart(8, "0")}`;
}

function valueOf(client: number, count: number): string {
  return `x ${client} ${count} y`;
}
