// Deploys and remedies after which one cluster must remain, whose state and fence only move forward.
import { assert, assertEquals, assertLess, assertNotEquals, assertRejects } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as raft from "../../../mod.ts";
import { type MemoryDisk, memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { UNASSIGNED_ID } from "../../../effects/runtime/transport/tcp/handshake.ts";
import { right } from "../../support/either.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";

type Store = raft.ReplicatedStore<number, number>;
type Options = Partial<raft.DiscoveringMemberOptions> & Pick<raft.DiscoveringMemberOptions, "cluster">;

const ipOf = (n: number): string => `10.0.0.${n}:70`;
const nameOf = (n: number): string => `pod-${n}:70`;
const SHARED = "app:70";
const clusterIdOf = ({ node }: Store): string | undefined => node.status().clusterId;

class Processes {
  readonly clock = new raft.SimulatedClock();
  readonly random = raft.seededRandom(1);
  readonly network = raft.memoryNetwork(this.clock, this.random, { minDelayMs: 1, maxDelayMs: 2 });
  readonly fences: number[] = [];
  readonly errors: string[] = [];
  probeCount = 0;
  readonly #stores: Store[] = [];

  /** `lookUp` gives the addresses to which the shared name leads this process. */
  async start(address: string, options: Options, lookUp?: () => readonly string[]): Promise<Store> {
    const open: raft.Transport["open"] = async (local, handler) => {
      const opened = right(await this.network.transport(address).open(local, handler));
      const probe = opened.probe!.bind(opened);
      opened.probe = (to, payload) => {
        this.probeCount++;
        return probe(to, payload);
      };
      if (lookUp) opened.resolve = (name) => Promise.resolve(E.right(name === SHARED ? lookUp() : [name]));
      return E.right(opened);
    };
    const log: raft.Logger["log"] = (level, message, fields) => {
      if (level === "error") this.errors.push(`${message} ${JSON.stringify(fields)}`);
    };
    const { clock, random } = this;
    const store = await raft.replicate(
      { address, clock, random, logger: { log }, storage: raft.memoryStorage(), transport: { open }, ...options },
      (sum: number, by: number) => sum + by,
      0,
      (_, fence) => this.fences.push(fence),
    );
    this.#stores.push(store);
    return store;
  }

  /** Starts processes together, and waits until they are ordinary members. */
  async deploy(addresses: readonly string[], options: Options, lookUp?: () => readonly string[]): Promise<Store[]> {
    const stores = await this.run(Promise.all(addresses.map((address) => this.start(address, options, lookUp))));
    await this.until(() => stores.every((store) => clusterIdOf(store) && !store.node.status().forming));
    return stores;
  }

  run<A>(work: Promise<A>): Promise<A> {
    return this.clock.waitFor(work, 60_000);
  }

  async until(condition: () => unknown): Promise<void> {
    for (let waitedMs = 0; !condition(); waitedMs += 50) {
      assert(waitedMs < 60_000, `${condition}`);
      await this.clock.advance(50);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.run(Promise.all(this.#stores.map((store) => store.close())));
  }
}

/** After an hour, only the leader watches the list. Only a full run has the time for that. */
const MOVES = [["names", nameOf, 4_500], ["IP addresses", ipOf, times(3_613_300, 3_300)]] as const;

for (const [list, at, pauseMs] of MOVES) {
  releaseTest(`empty processes at the listed ${list} join a cluster that moved away ${pauseMs} ms ago`, async () => {
    await using p = new Processes();
    const options = { cluster: [1, 2, 3].map(at), ephemeralMember: true, heartbeatMs: 250 };
    const blue = await p.deploy(options.cluster, options);
    await p.run(blue[0].dispatch(7));
    await p.deploy([4, 5, 6].map(at), options);
    for (const store of blue) await p.run(store.close());
    await p.clock.advance(pauseMs);
    p.probeCount = 0;
    await p.clock.advance(10_000);
    assert(pauseMs < 3_600_000 || p.probeCount <= 10, `${p.probeCount} probes in ten seconds`);
    for (const store of await p.deploy(options.cluster, options)) assertEquals(await p.run(store.read()), 7);
  });
}

for (const [kind, at] of [["IP addresses", ipOf], ["names", nameOf]] as const) {
  releaseTest(
    `a stale address neither blocks a first start with ${kind}, nor leads into another deployment`,
    async () => {
      for (const stale of [[1, 2, 3, 9], [9]]) {
        await using p = new Processes();
        const options = { cluster: [SHARED], ephemeralMember: true };
        const [other] = await p.deploy([7, 8, 9].map(at), options, () => [7, 8, 9].map(at));
        const correctAt = p.clock.now() + 5_000;
        const lookUp = (): string[] => (p.clock.now() < correctAt ? stale : [1, 2, 3]).map(at);
        const [own] = await p.deploy([1, 2, 3].map(at), options, lookUp);
        assertNotEquals(clusterIdOf(own), clusterIdOf(other));
        assertEquals(other.node.status().members.length, 3);
      }
    },
  );
}

Deno.test("a process with a name of its own joins at once, although the shared name does not list it", async () => {
  await using p = new Processes();
  const listed = [1, 2, 3].map(nameOf);
  await p.deploy(listed, { cluster: [SHARED] }, () => listed);
  assertEquals((await p.clock.waitFor(p.start(nameOf(4), { cluster: [SHARED] }, () => listed), 1_000)).node.id, 4);
});

landingTest("after the remedy for two written clusters, the job has the highest fence", async () => {
  await using p = new Processes();
  const options = { cluster: [ipOf(1)] };
  const storages = [raft.memoryStorage(), raft.memoryStorage()];
  const startSurvivors = (): Promise<Store[]> =>
    p.run(Promise.all(storages.map((storage, i) => p.start(ipOf(i + 2), { ...options, storage }))));
  const [founder] = await p.deploy([ipOf(1)], options);
  const survivors = await startSurvivors();
  await p.run(founder.dispatch(1));
  await p.clock.advance(3_000);
  await p.run(founder.close());
  p.network.partition([[2, 3], [1, UNASSIGNED_ID]]);
  const [second] = await p.deploy([ipOf(1)], options);
  await p.run(second.dispatch(1));
  p.network.healAll();
  await p.clock.advance(5_000);
  assertNotEquals(clusterIdOf(second), clusterIdOf(survivors[0]));
  await p.run(Promise.all([second, ...survivors].map((store) => store.close())));
  await startSurvivors();
  await p.clock.advance(15_000);
  await p.deploy([ipOf(1)], options);
  await p.clock.advance(5_000);
  assertEquals(p.fences.at(-1), Math.max(...p.fences));

  const runCount = p.fences.length;
  await p.deploy([ipOf(4)], options);
  await p.clock.advance(5_000);
  assertEquals(p.fences.length, runCount, "a later join causes no election");
});

/** Copies of the storage of a process that has run alone at `address`, with the state 7. */
async function copiesOfSoleVoter(p: Processes, address: string, count: number): Promise<raft.Storage[]> {
  const disk = memoryDisk();
  const open = (disk: MemoryDisk): raft.Storage => raft.fileStorage("/data", { disk });
  const [store] = await p.deploy([address], { cluster: [address], storage: open(disk) });
  await p.run(store.dispatch(7));
  await p.run(store.close());
  return Array.from({ length: count }, () => open(disk.crash(p.random)));
}

const THREE = [1, 2, 3].map(ipOf);
const COPIED: readonly (readonly [name: string, origin: string, Options])[] = [
  ["a list", ipOf(9), { cluster: THREE }],
  ["a list with their former address", ipOf(1), { cluster: THREE }],
  ["a shared name", ipOf(9), { cluster: [SHARED], address: undefined, ephemeralMember: true }],
];

for (const [name, origin, options] of COPIED) {
  landingTest(`copies of one directory under ${name} do not keep running the job`, async () => {
    for (const gapMs of [0, 3_000]) {
      await using p = new Processes();
      const stopped: number[] = [];
      for (const [i, storage] of (await copiesOfSoleVoter(p, origin, 3)).entries()) {
        const store = await p.run(p.start(THREE[i], { ...options, storage }, () => THREE));
        store.stopped.catch(() => stopped.push(i));
        await p.clock.advance(gapMs);
      }
      await p.clock.advance(4_000);
      assert(gapMs > 0 ? `${stopped}` === "1,2" : stopped.length >= 2, `With ${gapMs} ms, [${stopped}] stopped.`);
      assertEquals(p.errors.filter((error) => error.includes("copies of one data directory")).length, stopped.length);
    }
  });

  landingTest(`a directory that has moved to ${name} starts, and empty processes join it`, async () => {
    await using p = new Processes();
    const [storage] = await copiesOfSoleVoter(p, origin, 1);
    await p.deploy([THREE[0]], { ...options, storage }, () => THREE);
    await p.clock.advance(11_000);
    for (const store of await p.deploy(THREE.slice(1), options, () => THREE)) {
      assertEquals(await p.run(store.read()), 7);
    }
    assertEquals(p.errors, []);
  });
}

/** Four ephemeral members, of which the last has seen the states 1 to 3, is partitioned, and has been removed. */
async function withRemovedMember(p: Processes, othersAppVersion: number) {
  const options = { cluster: [1, 2, 3].map(ipOf), ephemeralMember: true };
  const fourth = p.start(ipOf(4), options);
  const storages = options.cluster.map(() => raft.memoryStorage());
  const startOthers = (appVersion: number): Promise<Store[]> =>
    p.run(Promise.all(
      storages.map((storage, i) => p.start(ipOf(i + 1), { cluster: options.cluster, appVersion, storage })),
    ));
  let others = await startOthers(0);
  const removed = await p.run(fourth);
  const heard: number[] = [];
  removed.subscribe((state) => heard.push(state));
  for (let i = 0; i < 3; i++) await p.run(removed.dispatch(1));
  p.network.partition([[1, 2, 3], [4]]);
  await p.until(() => others[0].node.status().members.length === 3);
  await p.run(Promise.all(others.map((store) => store.close())));
  others = await startOthers(othersAppVersion);
  await p.run(others[0].read());
  return { heard, others, removed };
}

landingTest("a store that rejoins its cluster never shows an earlier state, or one state twice", async () => {
  for (const usesSnapshot of [false, true]) {
    await using p = new Processes();
    const { heard, others, removed } = await withRemovedMember(p, 0);
    if (usesSnapshot) await p.run(Promise.all(others.map(({ node }) => node.compact())));
    p.network.healAll();
    const shown = new Set<number>();
    const hasRejoined = (): boolean => removed.node.id === 5 && !removed.node.status().forming;
    assert(await p.clock.runUntil(() => shown.add(removed.state) && hasRejoined(), 60_000), `id ${removed.node.id}`);
    await p.run(removed.dispatch(1));
    assertEquals({ heard, shown: [...shown] }, { heard: [1, 2, 3, 4], shown: [3] });
  }
});

landingTest("a removed member with an outdated appVersion stops, and is not admitted again", async () => {
  await using p = new Processes();
  const { others, removed } = await withRemovedMember(p, 1);
  await p.run(others[0].dispatch(1));
  p.network.healAll();
  await p.run(assertRejects(() => removed.stopped, Error, "Upgrade the node"));
  assertEquals([removed.node.id, others[0].node.status().members.length], [4, 3]);
});

landingTest("a slow join neither names former members nor suggests empty directories", async () => {
  await using p = new Processes();
  const options = { cluster: [1, 2, 3].map(ipOf), ephemeralMember: true };
  await p.deploy(options.cluster, options);
  p.network.partition([[1, 2, 3, UNASSIGNED_ID], [4]]);
  const { node } = await p.run(p.start(ipOf(4), options));
  await p.clock.advance(12_000);
  const text = [...p.errors, node.status().forming?.waitsFor].join("\n");
  assert(text.includes("has not received the log") && !/cannot reach: |empty director/.test(text), text);
});

// Each probe is a TLS handshake. If everybody kept probing everybody, the leader would have no time for its job.
releaseTest("an autoscaler that goes from 3 to 20 at once causes no storm of probes", async () => {
  await using p = new Processes();
  const options = { cluster: [SHARED], ephemeralMember: true, heartbeatMs: 250 };
  const listed: string[] = [];
  const add = (): Promise<Store> => {
    listed.push(ipOf(listed.length + 1));
    return p.start(ipOf(listed.length), options, () => listed);
  };
  const [first] = await p.run(Promise.all(Array.from({ length: 3 }, add)));
  await p.run(first.dispatch(7));
  p.probeCount = 0;

  const added = await p.run(Promise.all(Array.from({ length: 17 }, add)));
  assertLess(p.probeCount, 3_000);
  for (const store of added) assertEquals(await p.run(store.read()), 7);
});
