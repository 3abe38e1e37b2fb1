import { assertEquals, assertLess, assertRejects, assertStrictEquals } from "@std/assert";
import { spy } from "@std/testing/mock";
import { discoverCluster, StartFailure } from "../../../effects/mod.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { replicate, type ReplicateOptions, StoreError } from "../../../effects/embedded/mod.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import { simulatedWorld } from "./world.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

const add = (sum: number, by: number): number => sum + by;

async function started<S, A>(reducer: (state: S, action: A) => S, initial: S, world = simulatedWorld(3)) {
  const stores = await world.run(Promise.all(world.ids.map((id) => replicate(world.options(id), reducer, initial))));
  await world.run(Promise.all(stores.map((store) => store.read())));
  const leader = stores.filter(({ node }) => node.status().role === "leader")[0];
  return { ...world, stores, leader, follower: stores.filter((store) => store !== leader)[0] };
}

describe("replicate", () => {
  it("returns each action's own result and notifies subscribers on other replicas", async () => {
    const { errors, run, stores: [a, b] } = await started(add, 0);
    const seen: number[] = [];
    const unsubscribe = b.subscribe((state) => seen.push(state));
    b.subscribe((state) => state === 1 && Promise.reject(new Error("failed")));
    assertEquals(await run(Promise.all([1, 2, 0, 3].map((by) => a.dispatch(by)))), [1, 3, 3, 6]);
    assertEquals(await run(b.read()), 6);
    unsubscribe();
    await run(b.dispatch(1));
    assertEquals([seen, b.state, errors], [[1, 3, 6], 7, ["A store subscriber threw an error."]]);
  });

  it("accepts only the actions that add no data while the disks are nearly full", LANDING, async () => {
    const world = simulatedWorld(3);
    const disks = world.ids.map(() => memoryDisk({ capacity: 1_000_000 }));
    const options = (id: number) => ({
      ...world.options(id),
      storage: fileStorage("data", { disk: disks[id - 1], clock: world.clock, segmentBytes: 2_048 }),
    });
    const toggle = (names: readonly string[], name: string) =>
      names.includes(name) ? names.filter((other) => other !== name) : name === "" ? names : [...names, name];
    const { clock, follower, leader, run } = await started(toggle, ["a", "b", "c", "d"], { ...world, options });
    await run(leader.dispatch("e"));
    const fillers = disks.map((disk) => disk.open("filler", { create: true }));
    const excess = new Uint8Array((leader.node.status().disk?.freeBytes ?? 0) - 80_000);
    for (const filler of fillers) filler.write(excess, 0);
    await clock.advance(3_000);
    const outcomes = (store: typeof leader, ...names: readonly string[]) =>
      run(Promise.all(names.map((name) => store.dispatch(name).then((all) => all.join(""), (error) => error.reason))));
    assertEquals(await outcomes(leader, "a", ""), ["bcde", "bcde"]);
    // A delete does not pay for an insert in the same batch, and does not fail with it either.
    assertEquals(await outcomes(follower, "x", "b", "c", "y"), ["DiskFull", "cde", "de", "DiskFull"]);
    for (const filler of fillers) filler.truncate(0);
    await clock.advance(3_000);
    assertEquals(await outcomes(follower, "x"), ["dex"]);
  });

  it("blames its own full disk, not the majority, if it has fallen behind", LANDING, async () => {
    const world = simulatedWorld(3);
    const disks = world.ids.map(() => memoryDisk({ capacity: 1_000_000 }));
    const options = (id: number) => ({
      ...world.options(id),
      storage: fileStorage("data", { disk: disks[id - 1], clock: world.clock, segmentBytes: 2_048 }),
    });
    const { clock, follower, leader, run } = await started(add, 0, { ...world, options });
    const filler = disks[follower.node.id - 1].open("filler", { create: true });
    filler.truncate(980_000);
    await clock.advance(3_000);
    await run(leader.dispatch(1));
    const failure = (request: Promise<unknown>) => run(assertRejects(() => request, StoreError, "disk is nearly full"));
    assertEquals((await failure(follower.dispatch(1))).reason, "DiskFull");
    assertEquals((await failure(follower.read())).reason, "Timeout");
    filler.truncate(0);
    assertEquals(await run(follower.dispatch(1)), 2);
  });

  it("applies an action once, whenever the leader fails", LANDING, async () => {
    for (let ms = 0; ms < 12; ms++) {
      const { clock, follower, isolate, leader, run } = await started(add, 0, simulatedWorld(3, ms + 1));
      await run(follower.dispatch(0));
      const result = follower.dispatch(1);
      await clock.advance(ms);
      isolate(leader.node.id);
      assertEquals([await run(result), await run(follower.read())], [1, 1], `after ${ms} ms`);
    }
  });

  it("applies an action once if its first attempt committed but timed out", async () => {
    const { clock, follower, isolate, leader, network, run } = await started(add, 0);
    await run(follower.dispatch(0));
    const { last } = leader.node.status();
    const result = follower.dispatch(1);
    await clock.runUntil(() => leader.node.status().last > last, 1_000);
    isolate(follower.node.id);
    await clock.advance(8_000);
    assertEquals(leader.state, 1);
    network.healAll();
    assertEquals([await run(result), await run(follower.read())], [1, 1]);
  });

  it("distinguishes an unknown outcome from a rejection", LANDING, async () => {
    const { isolate, leader, run } = await started(add, 0);
    await run(leader.dispatch(0));
    const reason = async () => (await run(assertRejects(() => leader.dispatch(1), StoreError))).reason;
    isolate(leader.node.id);
    assertEquals([await reason(), await reason()], ["OutcomeUnknown", "NoLeader"]);
    await run(leader.close());
    assertEquals(await reason(), "Aborted");
  });

  it("rejects only the action if the reducer throws, mutates or returns invalid state", async () => {
    const thrown = new RangeError("sold out");
    const raise = (error: unknown): never => {
      throw error;
    };
    const faults: Record<string, (state: number[]) => unknown> = {
      "sold out": () => raise(thrown),
      "unknown error": () => raise(Object.create(null)),
      "must return a new state": (state) => state.push(1),
      "state[0].at must be JSON": () => [{ at: new Date(0) }],
      "got undefined": () => {},
      "instance of Promise": () => Promise.reject(thrown),
    };
    const { follower, run, stores } = await started(
      (state: number[], name: string) => name === "ok" ? [...state, 7] : faults[name](state) as number[],
      [],
    );
    for (const name of Object.keys(faults)) {
      const error = await run(assertRejects(() => follower.dispatch(name), StoreError, name));
      if (name === "sold out") assertStrictEquals(error.cause, thrown);
    }
    await run(follower.dispatch("ok"));
    assertEquals(await run(Promise.all(stores.map((store) => store.read()))), [[7], [7], [7]]);
  });

  it("refuses keyed actions and initial states that JSON would change", async () => {
    const { leader, options } = await started((_: unknown, next: unknown) => next, null, simulatedWorld(1));
    const cycle: unknown[] = [];
    cycle.push(cycle);
    const deep = JSON.parse("[".repeat(300) + "]".repeat(300));
    const objects = [new Map(), new Uint8Array(1), new Array(1), "a".match(/a/), { [Symbol()]: 1 }, cycle, deep];
    for (const value of [[undefined], NaN, Infinity, 1n, Symbol(), add, ...objects]) {
      await assertRejects(() => leader.dispatch({ value }, { idempotencyKey: "k" }), StoreError, "action.value");
      await assertRejects(() => replicate(options(1), (state) => state, { value }), StartFailure, "initialState.value");
    }
  });

  it("takes an undefined property for an absent one, in the state, a result and a keyed action", async () => {
    type Todo = { title?: string; due?: number };
    const edit = (todo: Todo, changes: Todo): Todo => ({ ...todo, ...changes });
    const { follower, leader, run } = await started(edit, { title: undefined, due: 1 });
    const options = { idempotencyKey: "k", result: ({ due, title }: Todo) => ({ due, title }) };
    const results = [
      await run(leader.dispatch({ title: "a", due: undefined }, options)),
      await run(follower.dispatch({ title: "a" }, options)),
      await run(follower.read()),
    ];
    assertEquals(results.map(Object.entries), Array(3).fill([["title", "a"]]));
  });

  it("passes an action that is not JSON to the reducer, and copies one that is", async () => {
    const { leader, run } = await started((_: number, { at }: { at: Date | number }) => +at, 0, simulatedWorld(1));
    assertEquals(await run(leader.dispatch({ at: new Date(7) })), 7);
    const action = { at: 8 };
    const result = leader.dispatch(action);
    action.at = 9;
    assertEquals(await run(result), 8);
  });

  it("reads one initial state in every process from the first call, and delays no dispatch for it", async () => {
    const { clock, ids, options, run } = simulatedWorld(3);
    const stores = await run(Promise.all(ids.map((id) => replicate(options(id), add, 100 * id))));
    const seen = stores.map(({ state }) => [state]);
    stores.forEach((store, i) => store.subscribe((state) => seen[i].push(state)));
    const [first, ...others] = await run(Promise.all(stores.map((store) => store.read())));
    assertEquals(others, [first, first]);
    assertEquals(seen, ids.map((id) => [...new Set([100 * id, first])]));
    for (const store of stores) await run(store.dispatch(1, { timeoutMs: 100 }));
    await clock.advance(200);
    assertEquals(stores.map(({ state }) => state), Array(3).fill(first + 3));
  });

  it("agrees on the initial state without a request", async () => {
    const { clock, ids, options, run } = simulatedWorld(3);
    const stores = await run(Promise.all(ids.map((id) => replicate(options(id), add, id))));
    await clock.advance(5_000);
    assertEquals(new Set(stores.map(({ state }) => state)).size, 1);
  });

  it("resumes with its last state, without a quorum or a running clock, and repeats no old state", async () => {
    const { options, run, stores } = await started(add, 0);
    for (let i = 0; i < 20; i++) await run(stores[0].dispatch(1));
    await run(stores[2].read());
    for (const store of stores) await run(store.close());
    const restarted = await replicate(options(3), add, 0);
    assertEquals(restarted.state, 20);
    const seen: number[] = [];
    restarted.subscribe((state) => seen.push(state));
    await run(replicate(options(1), add, 0));
    await run(restarted.dispatch(1));
    assertEquals(seen, [20, 21]);
  });

  it("gives subscribers the stored state once after a restart without a quorum", async () => {
    const { clock, options, run, stores } = await started(add, 0);
    await run(stores[2].dispatch(7));
    await run(Promise.all(stores.map((store) => store.close())));
    const restarted = await run(replicate(options(3), add, 0));
    const [early, late]: number[][] = [[], []];
    restarted.subscribe((state) => early.push(state));
    await clock.advance(600);
    assertEquals(early, [7]);
    restarted.subscribe((state) => late.push(state));
    await run(replicate(options(1), add, 0));
    await run(restarted.read());
    await clock.advance(200);
    assertEquals([early, late], [[7], [7]]);
  });

  for (const missed of [0, 1]) {
    it(`gives subscribers the current state once after a restart that missed ${missed} changes`, async () => {
      const { clock, options, run, stores } = await started(add, 0);
      await run(stores[2].dispatch(7));
      await run(stores[2].close());
      if (missed > 0) await run(stores[0].dispatch(missed));
      const restarted = await run(replicate(options(3), add, 0));
      const seen: number[] = [];
      restarted.subscribe((state) => seen.push(state));
      await run(restarted.read());
      assertEquals(seen, [7 + missed]);
      restarted.subscribe((state) => seen.push(state));
      await clock.advance(10_000);
      assertEquals(seen, [7 + missed]);
    });
  }

  for (const source of ["log", "snapshot"]) {
    it(`recovers from the ${source}, even with a different initial state`, async () => {
      const { leader, options, run } = await started(add, 10, simulatedWorld(1));
      await run(leader.dispatch(1));
      if (source === "snapshot") await run(leader.node.compact());
      await run(leader.close());
      const restarted = await run(replicate(options(1), add, 500));
      assertEquals(await run(restarted.dispatch(1)), 12);
    });
  }

  it("freezes only the state that it shows after a restart, however long the log is", async () => {
    const world = simulatedWorld(1);
    const start = () =>
      world.run(replicate(world.options(1), (all: { n: number }[], n: number) => [...all, { n }], []));
    const first = await start();
    for (let n = 0; n < 50; n++) await world.run(first.dispatch(n));
    await world.run(first.close());
    using freeze = spy(Object, "freeze");
    const { state } = await start();
    const arrays = freeze.calls.filter(({ args: [value] }) => Array.isArray(value) && value[0]?.n === 0);
    assertEquals([state.length, arrays.length, [state, ...state].every(Object.isFrozen)], [50, 1, true]);
  });

  it("keeps replicas equal with a reducer that is not deterministic", LANDING, async () => {
    let calls = 0;
    const { clock, errors, follower, run, stores } = await started((_: number, __: null) => ++calls, 0);
    const result = await run(follower.dispatch(null));
    await clock.advance(70_000);
    assertEquals([stores.map(({ state }) => state), errors], [[result, result, result], []]);
  });

  it("accepts the settings from discoverCluster", async () => {
    const { ids, options, run } = simulatedWorld(3);
    const peers = ids.map((id) => `n${id}:1`);
    const sums = await run(Promise.all(ids.map(async (id) => {
      const { id: _id, cluster: _cluster, ...own } = options(id);
      return (await replicate({ ...own, ...await discoverCluster({ ...own, peers }) }, add, 0)).dispatch(1);
    })));
    assertEquals(sums.sort(), [1, 2, 3]);
  });

  it("gives every process its turn while the leader writes constantly", LANDING, async () => {
    const { clock, run, stores } = await started(add, 0);
    const end = clock.now() + 1_000;
    const counts = await run(Promise.all(stores.map(async (store) => {
      let count = 0;
      for (; clock.now() < end; count++) await store.dispatch(1);
      return count;
    })));
    assertLess(Math.max(...counts), 2 * Math.min(...counts));
    assertLess(25, Math.min(...counts));
    assertEquals(await run(stores[0].read()), counts.reduce(add));
  });

  it("skips the turn of a process that has gone", LANDING, async () => {
    const { clock, follower, isolate, leader, run } = await started(add, 0);
    await run(leader.dispatch(1));
    const { last } = leader.node.status();
    follower.dispatch(1).catch(() => {}); // stale, so it loses and queues
    await run(leader.dispatch(1));
    await clock.runUntil(() => leader.node.status().last === last + 2, 100);
    isolate(follower.node.id);
    await clock.advance(20);
    assertEquals(await run(leader.dispatch(1, { timeoutMs: 400 })), 3);
  });

  it("does not report a refusal that rests on a stale replica", async () => {
    const withdraw = (sum: number, by: number): number => {
      if (sum + by < 0) throw new Error("overdrawn");
      return sum + by;
    };
    const { follower, isolate, leader, network, run } = await started(withdraw, 0);
    await run(follower.dispatch(1));
    isolate(follower.node.id);
    await run(leader.dispatch(10));
    const result = follower.dispatch(-5);
    network.healAll();
    assertEquals(await run(result), 6);
  });

  it("commits a change that is larger than a command, across a snapshot and a new leader", LANDING, async () => {
    const world = simulatedWorld(3);
    const options = (id: number) => ({ ...world.options(id), maxCommandBytes: 500, compaction: { entries: 6 } });
    const repeat = (_: string, count: number): string => "🙂\ufeffé".repeat(count);
    const { clock, follower, isolate, leader, network, run, stores } = await started(repeat, "", { ...world, options });
    const result = follower.dispatch(2_000);
    await clock.advance(100);
    isolate(leader.node.id);
    await clock.advance(2_100);
    network.healAll();
    await run(result);
    for (const store of stores) assertEquals(await run(store.read()), repeat("", 2_000));
  });

  it("applies an idempotency key once and repeats its result, in any process and after a snapshot", async () => {
    const { leader, options, run, stores } = await started(add, 0);
    const keyed = { idempotencyKey: "order 1", result: (sum: number, before: number) => ({ before, sum }) };
    const expected = { before: 0, sum: 5 };
    const results = await run(Promise.all([...stores, leader].map((store) => store.dispatch(5, keyed))));
    assertEquals(results, [expected, expected, expected, expected]);
    await run(leader.dispatch(1).then(() => leader.node.compact()).then(leader.close));
    const restarted = await run(replicate(options(leader.node.id), add, 0));
    assertEquals([await run(restarted.dispatch(5, keyed)), await run(restarted.read())], [expected, 6]);
    assertEquals((await run(assertRejects(() => restarted.dispatch(7, keyed), StoreError))).reason, "KeyReused");
    await run(assertRejects(() => restarted.dispatch(1, { result: () => new Date() }), StoreError, "result must be"));
    assertEquals(await run(restarted.read()), 6);
  });

  it("never answers a repeated action with a later state", async () => {
    const { run, stores: [a, b] } = await started((ticket: number, _: null) => ticket + 1, 0);
    assertEquals(await run(a.dispatch(null, { idempotencyKey: "ann" })), 1);
    assertEquals(await run(a.dispatch(null, { idempotencyKey: "bob" })), 2);
    const repeated = await run(b.dispatch(null, { idempotencyKey: "ann" }));
    // @ts-expect-error: the type admits undefined
    const ticket: number = repeated;
    assertEquals<unknown>(ticket, undefined);
    assertEquals(await run(b.dispatch(null, { timeoutMs: 1_000 })) satisfies number, 3);
  });

  it("recognizes a repeated action whose properties come in another order", async () => {
    const { run, stores: [a, b] } = await started((count: number, _: unknown) => count + 1, 0);
    const options = { idempotencyKey: "k" };
    const action = (json: string): unknown => JSON.parse(json);
    await run(a.dispatch(action('{"x":[1,{"p":1,"q":2}],"__proto__":1}'), options));
    assertEquals(await run(b.dispatch(action('{"__proto__":1,"x":[1,{"q":2,"p":1}]}'), options)), undefined);
    for (const other of ['{"x":[{"p":1,"q":2},1],"__proto__":1}', '{"x":[1,{"p":1,"q":2}],"__proto__":2}']) {
      assertEquals(
        (await run(assertRejects(() => b.dispatch(action(other), options), StoreError))).reason,
        "KeyReused",
      );
    }
  });

  it("forgets only the keys that are both old and in excess", async () => {
    const world = simulatedWorld(1);
    const options = (id: number) => ({ ...world.options(id), sessions: { entries: 1e6, sessions: 2 } });
    const { clock, leader, run } = await started(add, 0, { ...world, options });
    const send = async (...keys: string[]): Promise<number> => {
      for (const idempotencyKey of keys) await run(leader.dispatch(1, { idempotencyKey }));
      return leader.state;
    };
    assertEquals(await send("a", "b", "c", "d", "a"), 4);
    await clock.advance(60_000);
    assertEquals([await send("e", "c", "d"), await send("a")], [5, 6]);
  });

  it("finishes the dispatches in flight when it closes", async () => {
    const { follower, run } = await started(add, 0);
    assertEquals(await run(Promise.all([follower.dispatch(1), follower.close()])), [1, undefined]);
  });
});

it("a dispatch is applied once if its writer learns of the commit from a snapshot", async () => {
  const world = simulatedWorld(3);
  const options = (id: number) => ({ ...world.options(id), compaction: { entries: 4, keep: 0 } });
  const { clock, follower, isolate, leader, network, run } = await started(add, 0, { ...world, options });
  await run(follower.dispatch(0));
  const { last } = leader.node.status();
  const result = follower.dispatch(1);
  await clock.runUntil(() => leader.node.status().last > last, 1_000);
  isolate(follower.node.id);
  await clock.advance(8_000);
  for (let i = 0; i < 10; i++) await run(leader.dispatch(10));
  await run(leader.node.compact());
  await clock.advance(1_000);
  assertLess(follower.node.status().last + 1, leader.node.status().first);
  network.healAll();
  assertEquals([await run(result), await run(follower.read())], [1, 101]);
});

describe("a new release of a replicate program", () => {
  async function deployment() {
    const world = await started(add, 0);
    await world.run(world.leader.dispatch(7));
    const deploy = async (id: number, more: Partial<ReplicateOptions<number>>, reducer = add) => {
      await world.run(world.stores[id - 1].close());
      return world.stores[id - 1] = await world.run(replicate({ ...more, ...world.options(id) }, reducer, 0));
    };
    const readAll = () => world.run(Promise.all(world.stores.map((store) => store.read())));
    return { ...world, deploy, readAll };
  }

  it("handles its own actions during the rollout, and does not replay the old ones", async () => {
    const { deploy, readAll, run, stores } = await deployment();
    await deploy(1, {}, (sum, by) => sum * by);
    assertEquals([await run(stores[0].dispatch(3)), await run(stores[1].dispatch(3))], [21, 24]);
    for (const id of [1, 2, 3]) await deploy(id, {}, () => NaN);
    assertEquals(await readAll(), [24, 24, 24]);
  });

  it("with a higher appVersion, writes nothing that an older reducer could undo", LANDING, async () => {
    const { clock, deploy, readAll, run, stores } = await deployment();
    await deploy(2, {}, (sum, by) => sum % 100 + by);
    await deploy(1, { appVersion: 1 });
    const held = stores[0].dispatch(100);
    await clock.advance(3_000);
    await run(stores[1].dispatch(1));
    for (const id of [2, 3]) await deploy(id, { appVersion: 1 });
    assertEquals([await run(held), await readAll()], [108, [108, 108, 108]]);
  });

  it("migrates once, when the last process has been upgraded", LANDING, async () => {
    const { deploy, readAll, run, stores } = await deployment();
    const cents = { appVersion: 2, migrate: (dollars: number, from: number) => from < 2 ? 100 * dollars : NaN };
    await deploy(1, cents);
    await run(stores[1].dispatch(1));
    assertEquals(await readAll(), [800, 8, 8]);
    await run(assertRejects(() => stores[0].dispatch(1, { timeoutMs: 3_000 }), StoreError, "these nodes: 2, 3."));
    const held = stores[0].dispatch(5);
    for (const id of [2, 3]) await deploy(id, cents);
    assertEquals(await run(held), 805);
    await readAll();
    await run(stores[0].node.compact()); // one process restarts from a snapshot, the others from the log
    for (const id of [1, 2, 3]) await deploy(id, cents);
    assertEquals(await readAll(), [805, 805, 805]);
  });

  it("stores a migration without an action, so that the next release need not repeat it", LANDING, async () => {
    const { clock, deploy, readAll } = await deployment();
    for (const id of [1, 2, 3]) await deploy(id, { appVersion: 1, migrate: (dollars) => 100 * dollars });
    await clock.advance(8_000);
    for (const id of [1, 2, 3]) await deploy(id, { appVersion: 2 });
    assertEquals(await readAll(), [700, 700, 700]);
  });

  it(
    "raises an alarm as soon as a release cannot read the state, and lets the previous one return",
    LANDING,
    async () => {
      const { clock, deploy, readAll, run, stores } = await deployment();
      const alarmsOf = (id: number): string[] => stores[id - 1].node.journal.alarms().map(({ code }) => code);
      for (const id of [1, 2, 3]) {
        await deploy(id, { appVersion: 1, migrate: (state) => state.missing.field });
        await run(stores[id - 1].node.barrier());
        assertEquals(alarmsOf(id), ["UnreadableState"]);
      }
      await clock.advance(3_000);
      for (const id of [1, 2, 3]) await deploy(id, {});
      await run(stores[0].dispatch(1));
      assertEquals([await readAll(), alarmsOf(1)], [[8, 8, 8], []]);
    },
  );

  it("keeps the state if migrate throws, until a corrected release arrives", LANDING, async () => {
    const { clock, deploy, errors, readAll, run, stores } = await deployment();
    for (const id of [1, 2, 3]) await deploy(id, { appVersion: 1, migrate: (state) => state.missing.field });
    await clock.advance(10_000);
    await run(assertRejects(() => stores[0].dispatch(1), StoreError, "migrate failed"));
    assertEquals(errors.filter((error) => error.includes("cannot read the state: migrate failed")).length, 3);
    for (const id of [1, 2, 3]) await deploy(id, { appVersion: 1, migrate: (dollars) => 100 * dollars });
    assertEquals(await readAll(), [700, 700, 700]);
  });
});
