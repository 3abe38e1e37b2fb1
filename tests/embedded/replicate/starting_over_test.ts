// Sole founders and processes that start over, on the real TCP transport with simulated sockets, disks and time.
import { assert, assertEquals, assertGreater, assertRejects, assertStringIncludes } from "@std/assert";
import { spy } from "@std/testing/mock";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import process from "node:process";
import { directoryAbilities } from "../../../effects/runtime/storage/abilities.ts";
import * as raft from "../../../mod.ts";
import { startRaftKvNode } from "../../../effects/kv/serve/raftkv_node.ts";
import type { RaftKvSettings } from "../../../effects/kv/serve/settings.ts";
import { reportOf } from "../../../effects/runtime/diagnosis/node_report.ts";
import { PeerNetwork } from "../../../effects/runtime/node/peers/peer_network.ts";
import { startTieBreaker } from "../../../effects/embedded/replicate/tie_breaker.ts";
import { right } from "../../support/either.ts";
import { readAnswer } from "../../kv/http/client.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { freeAddresses } from "../../support/ports.ts";
import { whileAdvancing } from "../../support/time.ts";
import { Counter } from "../../runtime/node/counter.ts";
import { foundingByMajority } from "../../runtime/node/forming/by_majority.ts";
import { pipeWorld } from "../../runtime/transport/pipes.ts";

const add = (sum: number, by: number): number => sum + by;
const addressOf = (n: number): string => `node-${n}:1`;

type Handle = Pick<raft.ClusterMember, "close"> & {
  readonly node: Pick<raft.ClusterMember["node"], "barrier" | "changeMembers" | "status">;
};

class Machines {
  readonly world = pipeWorld();
  readonly clock = this.world.clock;
  readonly disks = new Map<number, raft.MemoryDisk>();
  readonly logs: ({ n: number; message: string } & raft.LogFields)[] = [];
  readonly #handles: Pick<Handle, "close">[] = [];

  options(n: number, size = 1) {
    const { clock } = this;
    const disk = this.disks.get(n) ?? raft.memoryDisk();
    this.disks.set(n, disk);
    const logger: raft.Logger = { log: (level, message, fields) => this.logs.push({ ...fields, level, n, message }) };
    return {
      ...{ clock, logger, address: addressOf(n), cluster: [1, 2, 3].slice(0, size).map(addressOf) },
      random: raft.seededRandom(10 * this.#handles.length + n),
      storage: raft.fileStorage("data", { disk, clock }),
      transport: this.world.transport(n),
      expect: size,
    };
  }

  /** The options of an added process that founds a cluster of three without process 1. */
  premature(n: number) {
    return { ...this.options(n, 3), id: n, transport: foundingByMajority(this.world.transport(n)) };
  }

  async own<H extends Pick<Handle, "close">>(starting: Promise<H>): Promise<H> {
    const handle = await this.clock.waitFor(starting);
    this.#handles.push(handle);
    return handle;
  }

  async until(condition: () => boolean): Promise<void> {
    assert(await this.clock.runUntil(condition, 30_000), `${condition}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.clock.waitFor(Promise.all(this.#handles.map((handle) => handle.close())));
  }
}

type Options = ReturnType<Machines["options"]> & {
  readonly id?: number;
  readonly electionMs: number;
  readonly heartbeatMs: number;
};

const ENTRY_POINTS: Readonly<Record<string, (options: Options) => Promise<Handle>>> = {
  replicate: (options) => raft.replicate(options, add, 0),
  runOnLeader: (options) => raft.runOnLeader(options, () => {}),
  "the tie-breaker": (options) => startTieBreaker(options),
  async startNode({ cluster: peers, expect, id, ...options }) {
    const { address, clock, logger, random, storage, transport } = options;
    const placed = id === undefined
      ? await raft.discoverCluster({ address, clock, expect, logger, peers, random, storage, transport })
      : { id, cluster: { 1: addressOf(1) }, acceptJoins: true };
    const node = await raft.startNode({ ...options, ...placed, stateMachine: new Counter() });
    return { node, close: () => node.close() };
  },
  // Only a founder that uses discovery accepts the others.
  async serve({ address, clock, cluster: peers, logger, random, storage, transport, ...timing }) {
    const settings = {
      ...timing,
      placement: { peers, expect: 1 },
      listen: address,
      advertise: address,
      ...KV,
    } as RaftKvSettings;
    return right(await startRaftKvNode(settings, { host: { clock, random, storage, transport }, logger })());
  },
};

const KV: Partial<RaftKvSettings> = {
  store: "memory",
  data: "data",
  memoryBytes: Infinity,
  compactBytes: 1 << 20,
  allowHost: [],
};

for (const [name, start] of Object.entries(ENTRY_POINTS)) {
  releaseTest(`an emptied sole founder of ${name} never leads a second cluster`, async () => {
    const cases: [id: number | undefined, electionMs: number, fastFailover: boolean, isRemoved?: boolean][] = [
      [1, 1_000, true],
      [1, 40, true],
      [1, 40, false],
      [undefined, 40, true],
      [1, 1_000, true, true],
      [undefined, 1_000, false, true],
    ];
    for (const [id, electionMs, fastFailover, isRemoved] of cases) {
      await using m = new Machines();
      const timing = { electionMs, fastFailover, heartbeatMs: electionMs / 4 };
      const launch = (n: number) => m.own(start({ ...m.options(n), id: n === 1 ? id : undefined, ...timing }));
      const [first, second] = [await launch(1), await launch(2), await launch(3)];
      const voters = (): string => second.node.status().configuration.voters.join();
      await m.until(() => voters() === "1,2,3");
      await m.clock.waitFor(first.close());
      m.disks.delete(1);
      await m.clock.advance(3_000);
      if (isRemoved) {
        right(await m.clock.waitFor(second.node.changeMembers({ remove: [1] })));
        await m.clock.advance(123_456);
      }
      m.logs.length = 0;
      await launch(1);
      const stops = name === "startNode" && id !== undefined;
      await m.until(() =>
        stops ? m.logs.some(({ why }) => `${why}`.includes("has lost its data")) : voters() === "2,3,4"
      );
      assertEquals(m.logs.filter(({ n, term, to }) => n === 1 && to === "leader" && term === 1), []);
    }
  });
}

landingTest("a listed address that never answers does not get a joining process removed", async () => {
  await using m = new Machines();
  const DEAD = "node-9:1";
  const start = (n: number, listed: readonly string[]) => {
    const { transport, ...options } = m.options(n, 3);
    const open: raft.Transport["open"] = async (local, handler) => {
      const opened = right(await transport.open(local, handler));
      const probe = opened.probe!.bind(opened);
      opened.probe = (address, payload) =>
        address === DEAD
          ? new Promise((resolve) => m.clock.after(5_900, () => resolve(E.left("timed out"))))
          : probe(address, payload);
      return E.right(opened);
    };
    const cluster = [...options.cluster, ...listed];
    return m.own(raft.replicate({ ...options, cluster, transport: { open }, ephemeralMember: true }, add, 0));
  };
  const [first] = await Promise.all([1, 2, 3].map((n) => start(n, [])));
  await start(4, [DEAD]);
  await m.until(() => first.node.status().configuration.voters.length === 4);
  assertEquals(first.node.status().configuration.voters, [1, 2, 3, 4]);
});

Deno.test("listening does not count against a short request timeout", async () => {
  await using m = new Machines();
  const store = await m.own(raft.replicate({ ...m.options(1), id: 1, requestTimeoutMs: 200 }, add, 0));
  assertEquals(store.node.status().forming?.state, "Listening");
  const requests = [store.dispatch(1), store.read({ timeoutMs: 50 }), store.node.barrier({ timeoutMs: 50 })] as const;
  const [sum, , barrier] = await m.clock.waitFor(Promise.all(requests));
  assertEquals([sum, barrier._tag, store.node.status().forming], [1, "Right", undefined]);
});

Deno.test("a founder with its own clock or on port 0 does not listen", async () => {
  for (const more of [{ address: undefined }, { cluster: ["node-1:0"] }]) {
    await using m = new Machines();
    const store = await m.own(raft.replicate({ ...m.options(1), id: 1, ...more }, add, 0));
    assertEquals(await m.clock.waitFor(store.dispatch(1), 20), 1);
  }
});

landingTest("a process that gives way reports its requests, and starts no run beside its previous one", async () => {
  await using m = new Machines();
  const [runs, released] = [[] as number[], Promise.withResolvers<void>()];
  const start = (id: number, size: number) =>
    m.own(
      raft.replicate(id > 1 ? m.premature(id) : { ...m.options(id, size), id }, add, 0, () =>
        id > 1 && runs.push(id) && released.promise),
    );
  const alone = await start(1, 1);
  await m.clock.waitFor(alone.dispatch(7).then(() => alone.close()));
  const added = [await start(2, 3), await start(3, 3)];
  await m.clock.waitFor(Promise.all([0, 0, 1].map((i) => added[i].dispatch(0))));
  await m.until(() => runs.length === 1);
  const original = await start(1, 3);
  await m.until(() => original.node.status().configuration.voters.length === 3);
  assertEquals(m.logs.flatMap(({ acknowledged }) => acknowledged ?? []), [3, 3]);
  const lead = async (): Promise<void> => {
    await m.clock.advance(3_000);
    right(await m.clock.waitFor(original.node.transferLeadership(added[runs[0] - 2].node.id)));
    await m.clock.advance(500);
  };
  await lead();
  assertEquals(runs.length, 1);
  released.resolve();
  await lead();
  assertEquals(runs, [runs[0], runs[0]]);
});

landingTest("setting data aside is atomic at every file operation", async () => {
  const outcomes = new Set<string>();
  for (let limit = 0, remaining = -1; remaining < 0; limit++) {
    const disk = raft.memoryDisk();
    const old = right(await raft.fileStorage("data", { disk }).open());
    old.rememberPeer(1, O.some("old"));
    await old.sync();
    await old.close();
    let left: raft.MemoryDisk | undefined;
    remaining = limit;
    const counted = Object.entries(disk).map(([name, method]) => [name, (...args: unknown[]) => {
      if (remaining-- === 0) left = disk.crash(raft.seededRandom(limit));
      return method(...args);
    }]);
    const storage = raft.fileStorage("data", { disk: Object.fromEntries(counted) });
    await directoryAbilities(storage).setAside!({ suffix: ".premature-x", peers: [[1, "new"]], term: 9 });
    await right(await storage.open()).close();
    const reopened = right(await raft.fileStorage("data", { disk: left ?? disk }).open());
    const isKept = (left ?? disk).list("data").some((name) => name.endsWith(".seg.premature-x"));
    outcomes.add(`${reopened.found.peers.get(1)} ${O.toUndefined(reopened.found.hardState)?.term} ${isKept}`);
    await reopened.close();
  }
  assertEquals([...outcomes], ["old undefined false", "new 9 true"]);
});

releaseTest("restarts of an ephemeral member leave no growing traces", async () => {
  await using m = new Machines();
  const start = (n: number) => raft.replicate({ ...m.options(n, 3), ephemeralMember: n === 3 }, add, 0);
  const stores = await m.clock.waitFor(Promise.all([1, 2, 3].map(start)));
  const first = await m.own(Promise.resolve(stores[0]));
  await m.own(Promise.resolve(stores[1]));
  let third = stores[2];
  const sizes: number[] = [];
  for (let id = 3; id < 33; id++) {
    // The requests wait while the process joins again.
    assertEquals((await m.clock.waitFor(Promise.all([third.dispatch(1), third.read()])))[0], id - 2);
    await m.until(() => third.node.id === id && third.node.status().forming === undefined);
    await m.clock.waitFor(third.close(), 1_000);
    const backup = right(await m.clock.waitFor(first.node.backup()));
    sizes.push(backup.size);
    backup.close();
    third = await m.own(start(3));
  }
  assertEquals(m.logs.filter(({ level }) => level === "error"), []);
  assertEquals([first.node.status().removed, sizes.at(-1)], [[], sizes.at(-3)]);
  assertEquals(new Set(m.disks.get(3)!.list("data").flatMap((name) => /removed-.*/.exec(name) ?? [])).size, 1);
});

Deno.test("ephemeralMember needs assigned ids, and a storage that can start over", async () => {
  const options = { ...new Machines().options(1), id: 1, ephemeralMember: true };
  await assertRejects(() => raft.replicate(options, add, 0), raft.StartFailure, "Leave out id");
  const own = { ...options, id: undefined, storage: { open: options.storage.open } };
  await assertRejects(() => raft.replicate(own, add, 0), raft.StartFailure, "move its data aside");
});

landingTest("closeOnSignal also closes a process that is between two nodes", async () => {
  await using m = new Machines();
  const start = (id: number, size: number, more = {}) =>
    m.own(raft.runOnLeader({ ...m.options(id, size), id, ...more }, () => {}));
  await m.clock.waitFor((await start(1, 1)).close());
  const others = process.listeners("SIGTERM");
  const second = await start(2, 3, { closeOnSignal: true });
  await start(1, 3, { acceptJoins: false });
  await m.until(() => m.logs.some(({ state }) => state === "Joining"));
  const [listener] = process.listeners("SIGTERM").filter((one) => !others.includes(one));
  listener("SIGTERM");
  await m.clock.waitFor(second.stopped, 1_000);
  assertEquals(process.listeners("SIGTERM"), others);
});

releaseTest("the monitor answers while a process starts over, and closes with the process", async () => {
  for (const acceptJoins of [true, false]) {
    await using m = new Machines();
    const [monitor] = freeAddresses(1);
    await m.clock.waitFor((await m.own(raft.runOnLeader({ ...m.options(1), id: 1 }, () => {}))).close());
    const [started, released] = [{ runs: 0 }, Promise.withResolvers<void>()];
    const job = (): Promise<void> => {
      started.runs++;
      return released.promise;
    };
    const second = await whileAdvancing(m.clock, () => raft.runOnLeader({ ...m.premature(2), monitor }, job));
    await m.own(raft.runOnLeader(m.premature(3), () => {}));
    await m.until(() => O.isSome(second.node.status().lead));
    right(await m.clock.waitFor(second.node.transferLeadership(2)));
    await m.until(() => started.runs > 0);
    // One connection shows that the port never closes.
    const [hostname, port] = monitor.split(":");
    using probe = await Deno.connect({ hostname, port: Number(port) });
    const health = async (): Promise<string> => {
      await probe.write(new TextEncoder().encode("GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n"));
      return await readAnswer(probe);
    };
    assertStringIncludes(await health(), "HTTP/1.1 200");
    const old = second.node;
    await m.own(raft.runOnLeader({ ...m.options(1, 3), id: 1, acceptJoins }, () => {}));
    await whileAdvancing(m.clock, () => old.stopped);
    assertStringIncludes(await health(), "the node has stopped");
    released.resolve();
    if (acceptJoins) await m.until(() => second.node !== old && O.isSome(second.node.status().lead));
    else await m.clock.advance(5_000);
    assertStringIncludes(await health(), acceptJoins ? "HTTP/1.1 200" : "It waits because");
    await whileAdvancing(m.clock, () => second.close());
    assertEquals(await probe.read(new Uint8Array(1)), null);
  }
});

landingTest("an ephemeral leader that leaves records the deploy as the reason for the move", async () => {
  await using machines = new Machines();
  const stores = await machines.clock.waitFor(
    Promise.all([1, 2, 3].map((n) => raft.replicate({ ...machines.options(n, 3), ephemeralMember: true }, add, 0))),
  );
  for (const store of stores) await machines.own(Promise.resolve(store));
  await machines.clock.advance(5_000);
  const followers = stores.filter(({ isLeader }) => !isLeader);
  await machines.clock.waitFor(stores.find(({ isLeader }) => isLeader)!.close());
  const { observations } = reportOf(followers.find(({ isLeader }) => isLeader)!.node);
  assertEquals(observations.findLast((one) => one.type === "Elected")?.moveReason, "Deploy");
});

landingTest("a node drops what it knows about a former ephemeral member, and keeps the rest", async () => {
  using tracking = spy(PeerNetwork.prototype, "track");
  await using m = new Machines();
  const founder = await m.own(raft.replicate(m.options(1), add, 0));
  const maps = tracking.calls.flatMap(({ args }) => args);
  const entriesOf = (id: number): number => maps.filter((map) => map.has(id)).length;
  const join = async (n: number): Promise<Handle> => {
    const store = await m.own(raft.replicate({ ...m.options(n), ephemeralMember: true }, add, 0));
    await m.until(() => founder.node.status().configuration.voters.includes(n));
    await m.clock.advance(3_000);
    return store;
  };
  const [leaver] = [await join(2), await join(3)];
  const kept = entriesOf(3);
  assert(entriesOf(2) > 0 && kept > 0, `entries: ${entriesOf(2)} and ${kept}`);
  await m.clock.waitFor(leaver.close());
  await m.clock.advance(61_000);
  await join(4);
  assertEquals([entriesOf(2), entriesOf(3)], [0, kept]);
});

releaseTest("no map of a permanent member grows with the number of ephemeral ones", async () => {
  const set = Map.prototype.set;
  const origins = new Map<Map<unknown, unknown>, string | undefined>();
  await using m = new Machines();
  const founder = await m.own(raft.replicate(m.options(1), add, 0));
  const [FIRST, LAST] = [2, 26];
  // The maps are private, so they are noted when they receive the first of these ids.
  Map.prototype.set = function (key, value) {
    if (key === FIRST && !origins.has(this)) set.call(origins, this, new Error().stack?.split("\n").slice(2, 4).join());
    return set.call(this, key, value);
  };
  try {
    for (let id = FIRST; id <= LAST; id++) {
      const store = await m.own(raft.replicate({ ...m.options(id), ephemeralMember: true }, add, 0));
      await m.until(() => founder.node.status().configuration.voters.includes(id));
      await m.clock.waitFor(Promise.all([store.dispatch(1), founder.dispatch(1), store.node.transferLeadership(id)]));
      await m.clock.waitFor(store.close());
      await m.clock.advance(5_000);
    }
  } finally {
    Map.prototype.set = set;
  }
  const grown = [...origins].filter(([map]) => map !== m.disks && [FIRST, LAST - 3].every((id) => map.has(id)));
  assertEquals([...new Set(grown.map(([, origin]) => origin))], []);
  assertGreater(origins.size, 10);
});
