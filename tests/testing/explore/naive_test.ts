import { assertEquals, assertGreater } from "@std/assert";
import { type Bounds, explore, type ExploreOptions, type WorldView } from "../../../effects/testing/explore/mod.ts";
import { ghostKey } from "../../../effects/testing/explore/ghost.ts";
import { naiveStates, orbits, textOnce, withoutMessages } from "./naive.ts";
import { releaseTest } from "../../support/tiers.ts";

const SWAP = [[1, 2], [2, 1]];
const PERMUTATIONS = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];

const PAIRS: readonly Bounds[] = [
  { nodes: 2, terms: 2, proposals: 1 },
  { nodes: 2, terms: 1, proposals: 0, duplicates: 1, crashes: 1 },
  { nodes: 2, terms: 2, proposals: 1, crashes: 1, inFlight: 1 },
  { nodes: 2, terms: 1, proposals: 2, inFlight: 2 },
  { nodes: 2, terms: 2, proposals: 2, ordered: true },
  { nodes: 2, terms: 1, proposals: 1, duplicates: 1, crashes: 1, ordered: true },
  { nodes: 2, terms: 1, proposals: 0, crashes: 1, delayedWrites: true, delayedApplies: true },
];

for (const [i, bounds] of PAIRS.entries()) {
  const test = i === 1 ? Deno.test : releaseTest; // the smallest
  test(`${JSON.stringify(bounds)} has the reference checker's state count, with and without symmetry`, async () => {
    const naive = naiveStates(bounds);
    const plain = await explore(bounds, { symmetry: false, keepUseless: true });
    assertEquals([plain.exhausted, plain.counterexample], [true, null]);
    assertEquals(plain.states, naive.size);
    const symmetric = await explore(bounds, { keepUseless: true });
    assertEquals(symmetric.symmetries, 2);
    assertEquals(symmetric.states, orbits(naive.values(), SWAP, bounds.ordered));
  });

  test(`discarding stale messages in ${JSON.stringify(bounds)} hides no host state`, async () => {
    const everything = withoutMessages(naiveStates(bounds, true).values());
    const seen = await machinesOf(bounds, { symmetry: false });
    assertEquals([seen.size, [...everything].filter((text) => !seen.has(text)).length], [everything.size, 0]);
  });
}

releaseTest("three nodes have the reference checker's state count, with and without symmetry", async () => {
  const bounds: Bounds = { nodes: 3, terms: 1, proposals: 0 };
  const naive = naiveStates(bounds);
  const options: ExploreOptions = { keepUseless: true };
  assertEquals((await explore(bounds, { ...options, symmetry: false })).states, naive.size);
  const symmetric = await explore(bounds, options);
  assertEquals([symmetric.symmetries, symmetric.states], [6, orbits(naive.values(), PERMUTATIONS)]);
  assertGreater(naive.size, 1000);
});

// The keys of the hosts and history in every state.
async function machinesOf(bounds: Bounds, options: ExploreOptions): Promise<ReadonlySet<string>> {
  const texts = new Set<string>();
  const invariant = ({ hosts, past }: WorldView): null => {
    texts.add(`${hosts.map(textOnce)} ${ghostKey(past)}`);
    return null;
  };
  await explore(bounds, { ...options, invariant });
  return texts;
}
