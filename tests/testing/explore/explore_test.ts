import { assert, assertEquals, assertGreaterOrEqual, assertRejects, assertThrows } from "@std/assert";
import {
  assertExplored,
  type Bounds,
  type Budget,
  ExplorationFailure,
  explore,
  type ExploreProgress,
} from "../../../effects/testing/explore/mod.ts";
import { BUDGETS } from "../../../effects/testing/explore/bounds.ts";
import { Fingerprints, PairTable, UNKNOWN } from "../../../effects/testing/explore/tables.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";

// State counts, up to symmetry, of small explorations that each exercise one kind of event.
const SMALL: readonly { readonly bounds: Bounds; readonly states: number }[] = [
  { bounds: { proposals: 0 }, states: 14_835 },
  { bounds: { terms: 1, proposals: 2, inFlight: 1 }, states: 11_303 },
  { bounds: { terms: 1, proposals: 0, duplicates: 1, crashes: 1, inFlight: 1 }, states: 8_126 },
  { bounds: { terms: 1, proposals: 0, beats: 1, checks: 1, unreachable: 1, inFlight: 1 }, states: 14_730 },
  { bounds: { terms: 1, proposals: 1, snapshots: 1, inFlight: 1 }, states: 5_064 },
  { bounds: { terms: 1, proposals: 0, reads: 1, inFlight: 1 }, states: 1_374 },
  { bounds: { terms: 1, proposals: 0, reads: 1, forwarding: true, inFlight: 1 }, states: 2_797 },
  { bounds: { terms: 2, proposals: 0, transfers: 1, inFlight: 1 }, states: 46_196 },
  { bounds: { nodes: 2, spares: 1, proposals: 0, changes: 1 }, states: 25_928 },
  { bounds: { nodes: 2, terms: 1, crashes: 1, delayedWrites: true, delayedApplies: true }, states: 6_208 },
  {
    bounds: { terms: 1, timeouts: 2, proposals: 0, options: { preVote: true, checkQuorum: true }, inFlight: 1 },
    states: 18_125,
  },
];

for (const { bounds, states } of SMALL) {
  const test = states > 6_000 ? landingTest : Deno.test;
  test(`${JSON.stringify(bounds)} has no violation and the expected state count`, async () => {
    const exploration = await explore(bounds);
    assertExplored(exploration, { states });
  });
}

releaseTest("no event exceeds its budget", async () => {
  const bounds: Partial<Record<Budget, number>> = {
    ...{ proposals: 1, duplicates: 1, crashes: 1, beats: 1, reads: 1, transfers: 1, checks: 1, unreachable: 1 },
    ...{ snapshots: 1, changes: 1, drops: 1, timeouts: 2, corruptions: 1, losses: 1 },
  };
  const least = new Map<Budget, number>();
  const highest = { term: 0, inFlight: 0 };
  await explore({ nodes: 2, terms: 2, inFlight: 2, ...bounds }, {
    maxStates: 60_000,
    invariant: ({ left, nodes, messages }) => {
      for (const name of BUDGETS) least.set(name, Math.min(left[name], least.get(name) ?? Infinity));
      for (const { term } of nodes) highest.term = Math.max(highest.term, term);
      for (const { from, to } of messages) {
        const same = messages.filter((other) => other.from === from && other.to === to).length;
        highest.inFlight = Math.max(highest.inFlight, same);
      }
      return null;
    },
  });
  assertEquals(highest, { term: 2, inFlight: 2 });
  assertEquals([...least.values()], BUDGETS.map(() => 0));
});

landingTest("goals get a shortest path, and an unreached goal is a failure", async () => {
  const exploration = await explore({ proposals: 0 }, {
    goals: [
      {
        name: "two nodes campaign",
        holds: ({ nodes }) => nodes.filter(({ role }) => role === "candidate").length === 2,
      },
      { name: "pigs fly", holds: () => false },
    ],
  });
  const lengths = exploration.goals.map(({ name, trace }) => [name, trace === null ? null : trace.story.length]);
  assertEquals(lengths, [
    ["a leader is elected in term 1", 3],
    ["a leader is elected in term 2", 4],
    ["two nodes campaign", 2],
    ["pigs fly", null],
  ]);
  assertThrows(() => assertExplored(exploration), ExplorationFailure, "Goals not reached: pigs fly.");
});

releaseTest("an exploration that stops early is reported as incomplete", async () => {
  const seen: ExploreProgress[] = [];
  const exploration = await explore({ proposals: 2 }, { maxStates: 100_000, progress: (now) => void seen.push(now) });
  assertEquals([exploration.exhausted, exploration.counterexample], [false, null]);
  assertEquals(exploration.states, 100_000);
  assertGreaterOrEqual(seen.length, 3);
  assertEquals(seen.filter(({ frontier, states }) => frontier > states), []);
  assertThrows(() => assertExplored(exploration), ExplorationFailure, "these bounds allow more");
  assertExplored(exploration, { partial: true });
  const narrow = await explore({ proposals: 2 }, { maxBytes: 2 ** 21 });
  assertEquals(narrow.exhausted, false);
});

landingTest("maxStates limits the search, which is complete if all states fit", async () => {
  const bounds: Bounds = { proposals: 0 };
  for (const maxStates of [1, 100, 14_834]) {
    const { states, exhausted } = await explore(bounds, { maxStates });
    assertEquals([states, exhausted], [maxStates, false]);
  }
  const { states, exhausted } = await explore(bounds, { maxStates: 14_835 });
  assertEquals([states, exhausted], [14_835, true]);
});

Deno.test("an unexpected number of states is a failure", async () => {
  const exploration = await explore({ nodes: 1, terms: 1, proposals: 0 });
  assertThrows(() => assertExplored(exploration, { states: 7 }), ExplorationFailure, "Expected 7 distinct states");
});

releaseTest("a state takes at most 200 bytes, and collisions are improbable", async () => {
  const { bytesPerState, collisionProbability, states } = await explore({ terms: 2, proposals: 1 });
  assert(bytesPerState <= 200, `${bytesPerState} bytes`);
  assertEquals(collisionProbability, states ** 2 / 2 ** 65);
});

Deno.test("invalid bounds are an error", async () => {
  await assertRejects(() => explore({ nodes: 0 }), RangeError, "from 1 to 9");
  await assertRejects(() => explore({ terms: 0 }), RangeError, "`terms` must be an integer from 1");
  await assertRejects(() => explore({ crashes: -1 }), RangeError, "`crashes` must be an integer");
  await assertRejects(() => explore({ inFlight: 0 }), RangeError, "`inFlight` must be at least 1");
  await assertRejects(() => explore({}, { maxStates: 0 }), RangeError, "`maxStates` must be at least 1");
  await assertRejects(() => explore({}, { maxBytes: NaN }), RangeError, "`maxBytes` must be at least 1");
  await assertRejects(() => explore({ crash: 1 } as never), RangeError, "Did you mean `crashes`?");
  await assertRejects(() => explore({}, { invariants: () => null } as never), RangeError, "Did you mean `invariant`?");
  await assertRejects(() => explore({ options: { electionTick: 1 } }), RangeError, "electionTick");
});

Deno.test("the fingerprint set contains exactly the added states", () => {
  const set = new Fingerprints();
  const words = new Int32Array(3);
  for (let i = 0; i < 300_000; i++) {
    words[i % 3] = i;
    assert(set.add(words, 3), "it was there already");
  }
  assertEquals([set.size, set.add(words, 3), set.add(words, 2)], [300_000, false, true]);
});

Deno.test("the pair table returns the stored values", () => {
  const table = new PairTable();
  for (let i = 0; i < 5_000; i++) table.set(i % 71, i, i + 1);
  for (let i = 0; i < 5_000; i++) assertEquals(table.get(i % 71, i), i + 1);
  assertEquals([table.get(70, 0), table.size], [UNKNOWN, 5_000]);
});
