import { assertEquals, assertLess, assertStrictEquals, assertThrows } from "@std/assert";
import { runInNewContext } from "node:vm";
import { seededRandom, SimulatedClock } from "../../../effects/mod.ts";
import { TimeSlice } from "../../../effects/base/clock/clock.ts";
import { FrozenJson, NotJson, serialize } from "../../../effects/embedded/replicate/frozen_json.ts";
import { times } from "../../support/times.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

/** Equal for two values exactly if their contents, key order and shared objects are. */
const shape = (root: unknown): string => [...serialize({ root })].join("");

async function restored<A>(json: FrozenJson, root: A): Promise<A> {
  return (await json.deserialize(shape(root), new TimeSlice(new SimulatedClock())) as { root: A }).root;
}

function unfrozenParts(root: unknown): readonly unknown[] {
  const parts = new Set([root]);
  for (const part of parts) {
    if (typeof part === "object") Object.values(part ?? {}).forEach((child) => parts.add(child));
  }
  return [...parts].filter((part) => !Object.isFrozen(part));
}

const KEYS = ["a", "b", "c", "0", "7", "10", "01", "__proto__", "constructor", "length", "4294967295"];

/** Changes a value as reducers do. It also reuses parts of this state and of earlier ones. */
function mutator(seed: number): (state: unknown) => unknown {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random.next() * limit);
  const pick = <A>(items: readonly A[]): A => items[below(items.length)];
  const seen: unknown[] = [[]];
  const fresh = (depth: number): unknown => {
    const kind = below(depth > 2 ? 3 : 6);
    if (kind < 2) return pick([null, true, 0, 1, 2, "", "x", "\ud800\n,"]);
    if (kind === 2) return pick(seen.slice(-30));
    const items = Array.from({ length: below(depth === 0 ? 30 : 4) }, () => fresh(depth + 1));
    const made = kind === 3 ? Object.fromEntries(items.map((item) => [pick(KEYS), item])) : items;
    seen.push(made);
    return made;
  };
  const change = (value: unknown): unknown => {
    if (typeof value !== "object" || value === null || below(15) === 0) return fresh(below(3));
    seen.push(value);
    if (below(4) === 0) return structuredClone(value);
    if (below(20) === 0) return JSON.parse(JSON.stringify(value));
    const entries = Object.entries(value);
    for (let edits = 1 + below(3); edits > 0; edits--) {
      const at = below(entries.length);
      pick([
        () => entries.splice(at, 1),
        () => entries.splice(below(entries.length + 1), 0, [pick(KEYS), fresh(1)]),
        () => entries.push(...entries.splice(at, 1)),
        () => entries.reverse(),
        () => at < entries.length && (entries[at] = [entries[at][0], change(entries[at][1])]),
        () => at < entries.length && (entries[at] = [entries[at][0], change(entries[at][1])]),
      ])();
    }
    if (Array.isArray(value)) return entries.map(([, item]) => item);
    return Object.setPrototypeOf(Object.fromEntries(entries), below(5) === 0 ? null : Object.prototype);
  };
  return change;
}

describe("FrozenJson", () => {
  it("reproduces any change on another replica, with its key order and shared objects", LANDING, async () => {
    for (let seed = 1; seed <= 60; seed++) {
      const [writer, replica, change] = [new FrozenJson(), new FrozenJson(), mutator(seed)];
      let [here, there]: unknown[] = [null, null];
      for (let step = 0; step < 40; step++) {
        const next = change(step % 3 === 2 ? structuredClone(here) : here);
        const patch = writer.diff(here, next, "state");
        here = writer.apply(here, patch);
        there = replica.apply(
          step % 10 === 9 ? await restored(replica, there) : there,
          JSON.parse(JSON.stringify(patch)),
        );
        assertEquals([shape(here), shape(there)], [shape(next), shape(next)], `seed ${seed}, step ${step}`);
      }
    }
  });

  it("reaches the same frozen values through drafts, and never changes one that was handed out", LANDING, () => {
    for (let seed = 1; seed <= times(1_000, 150); seed++) {
      const [writer, replica, change] = [new FrozenJson(), new FrozenJson(), mutator(seed)];
      let [here, draft]: unknown[] = [null, null];
      const shown = new Map<unknown, string>();
      for (let step = 1; step <= 24; step++) {
        const patch = writer.diff(here, change(step % 5 === 0 ? structuredClone(here) : here), "state");
        here = writer.apply(here, patch);
        draft = replica.applyToDraft(draft, JSON.parse(JSON.stringify(patch)));
        assertEquals(shape(draft), shape(here), `seed ${seed}, step ${step}`);
        if (step % 8 > 0) continue;
        replica.freezeDrafts();
        assertEquals(unfrozenParts(draft), [], `seed ${seed}, step ${step}`);
        shown.set(draft, shape(draft));
      }
      for (const [state, then] of shown) assertEquals(shape(state), then, `seed ${seed}`);
    }
  });

  it("copies a draft's collections once, however often they change", () => {
    const [writer, replica] = [new FrozenJson(), new FrozenJson()];
    type State = { readonly queue: readonly { id: number }[]; readonly byId: Readonly<Record<string, unknown>> };
    const initial: State = { queue: [{ id: -1 }, { id: -2 }], byId: { a: 1, b: 2 } };
    let [here, draft] = [writer.freeze(initial, ""), replica.freeze(initial, "")];
    const collections = new Set<unknown>();
    for (let id = 0; id < 20; id++) {
      const [first, ...rest] = here.queue;
      const next = { queue: [...rest, { id }], byId: { ...here.byId, [`id ${first.id}`]: first } };
      const patch = writer.diff(here, next, "state");
      [here, draft] = [writer.apply(here, patch), replica.applyToDraft(draft, patch)] as State[];
      collections.add(draft.queue).add(draft.byId);
    }
    assertEquals([collections.size, draft], [2, here]);
  });

  it("gives a small change of a large state a small patch", () => {
    const json = new FrozenJson();
    const items = Array.from({ length: 2_000 }, (_, id) => ({ id, title: "x".repeat(200) }));
    const names = items.map(({ id }) => `name ${id}`);
    const old = json.freeze({
      done: [] as unknown[],
      items,
      names,
      byName: Object.fromEntries(names.map((n) => [n, 1])),
    }, "");
    const { "name 7": _, ...others } = old.byName;
    const changes = [
      { items: [...old.items, { id: -1 }] },
      { items: [{ id: -1 }, ...old.items] },
      { items: old.items.map((item) => item.id === 900 ? { ...item, id: -1 } : item) },
      { done: [old.items[900]], items: old.items.filter(({ id }) => id !== 900) },
      { selected: old.items[1_999] },
      { archive: old.items, items: [] },
      { names: [...old.names.slice(5), "new"] },
      { names: old.names.with(900, "new") },
      { names: old.names.toSpliced(900, 0, "a", "b") },
      { byName: { ...others, "name 9": 2, 5: 1, new: 1 } },
    ];
    for (const [i, change] of changes.entries()) {
      assertLess(JSON.stringify(json.diff(old, { ...old, ...change }, "state")).length, 100, `change ${i}`);
    }
  });

  it("gives a small change of a deep copy a small patch", () => {
    const json = new FrozenJson();
    const item = (id: number) => ({ id, tags: ["new"], owner: { id } });
    const items = Array.from({ length: 300 }, (_, id) => item(id));
    const byId = Object.fromEntries(items.map(({ id }) => [`id ${id}`, item(id)]));
    const old = json.freeze({ count: 0, items, byId, selected: items[200] }, "");
    const changes: ((copy: typeof old) => unknown)[] = [
      (copy) => copy.count++,
      (copy) => copy.items.unshift(item(-1), item(-2)),
      (copy) => copy.items.splice(100, 3),
      (copy) => copy.items.push(...copy.items.splice(50, 1)),
      (copy) => copy.items[250].tags.push("done"),
      (copy) => copy.selected = copy.items[9],
      (copy) => copy.byId["id 7"].owner.id = -1,
      (copy) => delete copy.byId["id 7"],
    ];
    for (const [i, change] of changes.entries()) {
      const copy = structuredClone(old);
      change(copy);
      const patch = json.diff(old, copy, "state");
      assertLess(JSON.stringify(patch).length, 300, `change ${i}`);
      assertEquals(shape(json.apply(old, patch)), shape(copy), `change ${i}`);
    }
  });

  it("does not merge equal objects, which a reducer that clones would then change together", () => {
    const json = new FrozenJson();
    const old = json.freeze({ board: Array.from({ length: 20 }, () => ({ n: 0 })), history: [] as unknown[] }, "");
    const grown = { ...old, board: [...structuredClone(old.board), { n: 0 }] };
    for (const next of [grown, { board: structuredClone(old.board), history: [old.board] }]) {
      assertEquals(shape(json.freeze(next, "state", old)), shape(next));
    }
  });

  it("accepts the plain values of another realm, but not its instances", () => {
    const json = new FrozenJson();
    assertEquals(json.freeze(runInNewContext("({ a: [{ b: 1 }] })"), "state"), { a: [{ b: 1 }] });
    const instances = ["new Date()", "new (class {})()", "new (class extends Array {})()", "Object.create({ a: 1 })"];
    for (const source of [...instances, "Object.create(Object.create(null))"]) {
      assertThrows(() => json.freeze({ at: runInNewContext(source) }, "state"), NotJson, "state.at");
    }
  });

  it("keeps an object without a prototype, except in the replay of an action", async () => {
    const json = new FrozenJson();
    const words = Object.assign(Object.create(null), { a: 1 });
    assertEquals((await restored(json, json.freeze({ words }, "state"))).words.constructor, undefined);
    assertEquals(json.diff(undefined, { words }, "state", "legacy"), { words: { a: 1 } });
  });

  it("edits a long array repeatedly, also from an earlier version of it", () => {
    const json = new FrozenJson();
    const versions = [json.freeze(Array.from({ length: 1_500 }, (_, i) => i), "state")];
    const edits = [(a: number[]) => [...a, -1], (a: number[]) => a.slice(3), (a: number[]) => [-2, ...a.with(9, -3)]];
    for (let i = 0; i < 12; i++) {
      const old = versions[i % 4 === 3 ? i - 1 : i];
      versions.push(json.freeze(edits[i % 3](old), "state", old));
      assertEquals(versions[i + 1], edits[i % 3](old));
    }
  });

  it("keeps the key order of a large object through repeated edits", () => {
    const json = new FrozenJson();
    let state = json.freeze(Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`k${i}`, i])), "state");
    for (const [i, key] of ["new", "k7", "5", "k9", "__proto__", "3", "k0", "5", "new"].entries()) {
      const { [key]: _, [`k${100 + i}`]: __, ...others } = state;
      const next = { ...i % 2 === 0 ? state : others, [key]: -1 - i };
      const patch = json.diff(state, next, "state");
      state = json.apply(state, patch) as typeof state;
      assertEquals([JSON.stringify(state), JSON.stringify(patch).length < 50], [JSON.stringify(next), true]);
    }
  });

  it("preserves shared objects and unusual keys in snapshots of several lines", async () => {
    const item = JSON.parse('{"__proto__":{"a":[0]},"text":"é\\ud800","zero":-0}');
    const long = [["\n,".repeat(50_000)], ["x".repeat(70_000)], []];
    const state = new FrozenJson().freeze({ items: [item], selected: item, long }, "state");
    const copy = await restored(new FrozenJson(), state);
    assertEquals(JSON.stringify(copy), JSON.stringify({ items: [item], selected: item, long }));
    assertStrictEquals(copy.selected, copy.items[0]);
    assertStrictEquals(copy.selected.zero, state.selected.zero);
    assertEquals(Object.isFrozen(copy.items), true);
  });
});
