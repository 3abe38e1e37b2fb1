import { assertEquals, assertRejects, assertStrictEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { discoverCluster, StartFailure } from "../../../effects/mod.ts";
import { FrozenJson, serialize } from "../../../effects/runtime/quickstart/frozen_json.ts";
import { replicate, StoreError } from "../../../effects/runtime/quickstart/mod.ts";
import { simulatedWorld } from "./world.ts";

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

  it("applies an action once, whenever the leader fails", async () => {
    for (let ms = 0; ms < 12; ms++) {
      const { clock, follower, isolate, leader, run } = await started(add, 0, simulatedWorld(3, ms + 1));
      const result = follower.dispatch(1);
      await clock.advance(ms);
      isolate(leader.node.id);
      assertEquals([await run(result), await run(follower.read())], [1, 1], `after ${ms} ms`);
    }
  });

  it("applies an action once if its first attempt committed but timed out", async () => {
    const { clock, follower, isolate, leader, network, run } = await started(add, 0);
    const { last } = leader.node.status();
    const result = follower.dispatch(1);
    await clock.runUntil(() => leader.node.status().last > last, 1_000);
    isolate(follower.node.id);
    await clock.advance(8_000);
    assertEquals(leader.state, 1);
    network.healAll();
    assertEquals([await run(result), await run(follower.read())], [1, 1]);
  });

  it("distinguishes an unknown outcome from a rejection", async () => {
    const { isolate, leader, run } = await started(add, 0);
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

  it("refuses actions and initial states that JSON would change", async () => {
    const { leader, options } = await started((_: unknown, next: unknown) => next, null, simulatedWorld(1));
    const cycle: unknown[] = [];
    cycle.push(cycle);
    const deep = JSON.parse("[".repeat(300) + "]".repeat(300));
    const objects = [new Map(), new Uint8Array(1), new Array(1), "a".match(/a/), { [Symbol()]: 1 }, cycle, deep];
    for (const value of [undefined, NaN, Infinity, 1n, Symbol(), add, ...objects]) {
      await assertRejects(() => leader.dispatch({ value }), StoreError, "action.value");
      await assertRejects(() => replicate(options(1), (state) => state, { value }), StartFailure, "initialState.value");
    }
  });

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

  it("reports a reducer that is not deterministic", async () => {
    let calls = 0;
    const { clock, errors, leader, run } = await started((_: number, __: null) => ++calls, 0);
    await run(leader.dispatch(null));
    assertEquals(await clock.runUntil(() => errors.some((error) => /deterministic/.test(error)), 120_000), true);
  });

  it("accepts the settings from discoverCluster", async () => {
    const { ids, options, run } = simulatedWorld(3);
    const peers = ids.map((id) => `n${id}:1`);
    const sums = await run(Promise.all(ids.map(async (id) => {
      const own = options(id);
      return (await replicate({ ...own, ...await discoverCluster({ ...own, peers }) }, add, 0)).dispatch(1);
    })));
    assertEquals(sums.sort(), [1, 2, 3]);
  });

  it("preserves shared objects and unusual keys in snapshots", () => {
    const item = JSON.parse('{"__proto__":{"a":[0]},"text":"é\\ud800","zero":-0}');
    const state = new FrozenJson().freeze({ items: [item], selected: item }, "state");
    const restored = new FrozenJson().deserialize(serialize(state)) as typeof state;
    assertEquals(JSON.stringify(restored.selected), JSON.stringify(item));
    assertStrictEquals(restored.selected, restored.items[0]);
    assertStrictEquals(restored.selected.zero, state.selected.zero);
    assertEquals(Object.isFrozen(restored.items), true);
  });
});
