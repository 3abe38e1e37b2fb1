import { assertEquals, assertLess, assertRejects, assertStringIncludes } from "@std/assert";
import { memoryStorage, runOnLeader, StartFailure } from "../../../effects/mod.ts";
import { type MemberOptions, replicate, type ReplicateOptions } from "../../../effects/embedded/mod.ts";
import { simulatedWorld } from "./world.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

const add = (sum: number, by: number): number => sum + by;

/** Three processes with the state 7, which are hand-numbered or use discovery. */
async function started(isNumbered: boolean) {
  const world = simulatedWorld(3);
  const storages = [1, 2, 3, 4].map(() => memoryStorage());
  const reports: string[] = [];
  const start = (n: number, more: Partial<ReplicateOptions<number>> = {}) => {
    const address = `10.0.0.${n}:1`;
    const options = {
      ...world.options(1),
      id: isNumbered && n <= 3 ? n : undefined,
      cluster: ["10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1"],
      address,
      storage: storages[n - 1],
      transport: world.network.transport(address),
      logger: { log: (level, _, fields) => level === "error" && reports.push(Object.values(fields ?? {}).join(" ")) },
      ...more,
    } as ReplicateOptions<number>;
    return replicate(options, add, 0);
  };
  const stores = await world.run(Promise.all([1, 2, 3].map((n) => start(n))));
  await world.run(stores[0].dispatch(7));
  await world.clock.advance(2_000);
  const wipe = async (n: number): Promise<void> => {
    await world.run(stores[n - 1].close());
    storages[n - 1] = memoryStorage();
  };
  const voters = () => stores[2].node.status().configuration.voters;
  return { ...world, reports, start, stores, voters, wipe };
}

for (const isNumbered of [true, false]) {
  describe(isNumbered ? "a hand-numbered member" : "a member that uses discovery", LANDING, () => {
    it("rejoins each time that it loses its directory, and keeps its new id", async () => {
      const { clock, reports, run, start, stores, voters, wipe } = await started(isNumbered);
      for (const newId of [4, 5]) {
        await wipe(1);
        stores[0] = await run(start(1));
        await clock.advance(5_000);
        assertEquals([await run(stores[0].read()), voters()], [7, [2, 3, newId]]);
      }
      await run(stores[0].close());
      const restarted = await run(start(1));
      assertEquals([restarted.node.id, await run(restarted.dispatch(1)), reports], [5, 8, []]);
    });

    it("neither joins nor replaces a member with an outdated appVersion, so the next rollout completes", async () => {
      const { clock, run, start, stores, wipe } = await started(isNumbered);
      const rollOut = async (appVersion: number): Promise<void> => {
        for (const n of [1, 2, 3]) {
          await run(stores[n - 1].close());
          stores[n - 1] = await run(start(n, { appVersion }));
        }
        await clock.advance(5_000);
      };
      await rollOut(1);
      const refusal = await run(start(4).then(({ stopped }) => stopped).catch((error) => error));
      await rollOut(2);
      assertEquals([await run(stores[0].dispatch(1)), refusal instanceof StartFailure], [8, true]);
      await wipe(1);
      await run(assertRejects(() => start(1, { appVersion: 1 }), StartFailure, "version 2, but `appVersion` is 1"));
      await clock.advance(5_000);
      assertEquals(stores[2].node.status().members.map(({ id }) => id), [1, 2, 3]);
      assertEquals(await run((await run(start(1, { appVersion: 2 }))).read()), 8);
    });

    for (const losesLeader of [false, true]) {
      const fault = losesLeader ? ", even if the leader restarts meanwhile" : "";
      it(`does not complete a rollout by replacing the last old process${fault}`, async () => {
        const { clock, run, start, stores, voters, wipe } = await started(isNumbered);
        const restart = async (n: number, appVersion: number): Promise<void> => {
          await run(stores[n - 1].close());
          stores[n - 1] = await run(start(n, { appVersion }));
        };
        for (const n of [2, 3]) await restart(n, 1);
        await clock.advance(5_000);
        await wipe(1);
        const rejoining = start(1);
        rejoining.catch(() => {});
        if (losesLeader) {
          await clock.runUntil(() => !voters().includes(1), 20_000);
          await restart(stores[1].isLeader ? 2 : 3, 1);
        }
        stores[0] = await run(rejoining);
        await clock.advance(30_000);
        assertEquals([await run(stores[0].dispatch(1)), stores[2].node.status().appVersion], [8, 0]);
        await restart(1, 1);
        assertEquals([await run(stores[0].dispatch(1)), stores[2].node.status().appVersion], [9, 1]);
      });
    }

    it("accepts a fourth process, which stops when it is removed", async () => {
      const { clock, run, start, stores, voters } = await started(isNumbered);
      const fourth = await run(start(4));
      await clock.advance(5_000);
      assertEquals([await run(fourth.dispatch(1)), voters()], [8, [1, 2, 3, 4]]);
      assertEquals([...stores, fourth].filter(({ isLeader }) => isLeader).length, 1);
      await run(stores[0].node.changeMembers({ remove: [4] }));
      await run(assertRejects(() => fourth.stopped, Error, "It was removed"));
    });
  });
}

describe("a member without a leader", () => {
  it("reports each outage once, with the missing peers", LANDING, async () => {
    const { clock, reports, run, start, stores } = await started(true);
    for (const count of [1, 2]) {
      for (const n of [2, 3]) await run(stores[n - 1].close());
      await clock.advance(40_000);
      assertEquals(reports.length, count, reports.join("\n"));
      assertStringIncludes(reports[count - 1], "node 2 at 10.0.0.2:1 or node 3 at 10.0.0.3:1. Start a majority");
      for (const n of [2, 3]) stores[n - 1] = await run(start(n));
      await clock.advance(5_000);
    }
  });

  it("fails to start if a majority has lost its data", LANDING, async () => {
    const { run, start, wipe } = await started(true);
    for (const n of [1, 2]) await wipe(n);
    await run(Promise.all([1, 2].map((n) => assertRejects(() => start(n), StartFailure, "cannot rejoin"))));
  });

  it("names the probes that failed when it gives up rejoining", LANDING, async () => {
    const { run, start, stores, wipe } = await started(true);
    await wipe(1);
    await run(stores[2].close());
    const { message } = await run(assertRejects(() => start(1), StartFailure, "cannot rejoin"));
    assertEquals(message.match(/(?<=The last probe of )\S+(?= failed: \w)/g), ["10.0.0.3:1"]);
  });

  it("stops if its peers, which were down when it started, know that it has lost its data", async () => {
    const { run, start, stores, wipe } = await started(true);
    await wipe(1);
    for (const n of [2, 3]) await run(stores[n - 1].close());
    const lost = await run(start(1));
    for (const n of [2, 3]) await run(start(n));
    await run(assertRejects(() => lost.stopped, Error, "delete this process's data directory"));
  });

  it("stops if the cluster has moved to a higher appVersion", LANDING, async () => {
    const { clock, run, start, stores } = await started(true);
    for (const n of [1, 2, 3]) {
      await run(stores[n - 1].close());
      stores[n - 1] = await run(start(n, { appVersion: 2 }));
    }
    await clock.advance(5_000);
    // With `join` there is no discovery, which would have refused the start.
    const outdated = await run(start(4, { id: 4, join: true }));
    await run(stores[0].node.changeMembers({ learners: new Map([[4, "10.0.0.4:1"]]) }));
    await run(assertRejects(() => outdated.stopped, Error, "the cluster requires 2"));
  });
});

describe("three processes", () => {
  it("say once for whom they wait if the last one starts late", LANDING, async () => {
    const { clock, errors, options, run } = simulatedWorld(3);
    for (const ids of [[1, 2], [3]]) {
      await run(Promise.all(ids.map((id) => runOnLeader(options(id), () => {}))));
      await clock.advance(25_000);
    }
    assertEquals(errors.map((error) => error.startsWith("This process waits for node 3 at n3:1,")), [true, true]);
  });

  it("name a remedy for going back to one", async () => {
    const { run, start, stores } = await started(true);
    for (const store of stores) await run(store.close());
    await run(assertRejects(() => start(1, { cluster: ["10.0.0.1:1"] }), StartFailure, "use another data directory"));
  });

  it("also if they began as one", async () => {
    const { clock, first, run, start } = await startedAlone();
    const added = await run(Promise.all([start(2, 3), start(3, 3)]));
    await clock.advance(3_000);
    for (const store of [first, ...added]) await run(store.close());
    const remedies: unknown[] = [];
    await run(start(1, 1, { logger: { log: (_level, _message, fields) => remedies.push(fields?.remedy) } }));
    await clock.advance(12_000);
    assertStringIncludes(remedies.join(), "use another data directory");
  });
});

/** One process with the state 7, and a function that starts process `id` with a list of the given length. */
async function startedAlone() {
  const world = simulatedWorld(3);
  const addresses = world.ids.map((n) => `10.0.0.${n}:1`);
  const start = (id: number, size: number, more: Partial<MemberOptions> = {}) => {
    const [address, cluster] = [addresses[id - 1], addresses.slice(0, size)];
    const transport = world.network.transport(address);
    return replicate({ ...world.options(id), address, cluster, transport, ...more }, add, 0);
  };
  const first = await world.run(start(1, 1));
  await world.run(first.dispatch(7));
  return { ...world, first, start };
}

describe("appending processes to cluster", () => {
  for (const restartsFirst of [true, false]) {
    it(
      `makes them join, ${restartsFirst ? "after" : "before"} the original process has the new list`,
      LANDING,
      async () => {
        const { clock, errors, first, ids, run, start } = await startedAlone();
        const restart = () => run(first.close().then(() => start(1, 3)));
        const stores = restartsFirst ? [await restart()] : [];
        stores.push(...await run(Promise.all([start(3, 3), start(2, 3)])));
        await clock.advance(20_000);
        if (!restartsFirst) stores.push(await restart());
        for (const store of stores) await run(store.close());
        const restarted = await run(Promise.all(ids.map((id) => start(id, 3))));
        assertEquals(await run(Promise.all(restarted.map((store) => store.read()))), [7, 7, 7]);
        assertEquals([restarted[0].node.status().configuration.voters, errors], [ids, []]);
      },
    );
  }

  it("holds their writes back for the original process if it starts a moment later", async () => {
    const { first, run, start } = await startedAlone();
    await run(first.close());
    const [second] = await run(Promise.all([start(2, 3), start(3, 3)]));
    const original = await run(start(1, 3));
    assertEquals([await run(second.dispatch(1)), await run(original.read())], [8, 8]);
  });
});

describe("a member whose predecessor still runs", () => {
  it("reports that it waits for the directory, and starts when that is free", async () => {
    const { clock, errors, first, run, start } = await startedAlone();
    const starting = start(1, 1);
    await clock.advance(10_000);
    await run(first.close());
    assertEquals(await run((await run(starting)).dispatch(1)), 8);
    assertEquals(errors, ["Waiting up to 30 seconds for a predecessor to stop."]);
  });

  it("also waits for a port that is released after the directory", async () => {
    const { clock, first, network, run, start } = await startedAlone();
    const listen = () => network.transport("10.0.0.9:1");
    const holder = await run(start(1, 1, { storage: memoryStorage(), transport: listen() }));
    const starting = start(1, 1, { transport: listen() });
    for (const store of [first, holder]) {
      await clock.advance(5_000);
      await run(store.close());
    }
    assertEquals(await run((await run(starting)).dispatch(1)), 8);
  });

  it("gives up after 30 seconds", async () => {
    const { clock, run, start } = await startedAlone();
    const began = clock.now();
    await run(assertRejects(() => start(1, 3), StartFailure, "before a hot reload"));
    assertLess(clock.now() - began, 31_000);
  });
});

it("a member whose directory is free fails at once on a busy port", async () => {
  const { clock, errors, run, start } = await startedAlone();
  const began = clock.now();
  for (const size of [1, 3]) {
    await run(assertRejects(() => start(1, size, { storage: memoryStorage() }), StartFailure, "in use"));
  }
  assertLess(clock.now() - began, 1_000);
  assertEquals(errors, []);
});

it("a member refuses duplicate and padded TCP addresses", async () => {
  const start = (...cluster: string[]) => replicate({ id: 1, cluster }, add, 0);
  await assertRejects(() => start("a:1", "b:1", "a:1"), StartFailure, "a:1 twice");
  await assertRejects(() => start("a:1", " b:1"), StartFailure, "whitespace");
});
