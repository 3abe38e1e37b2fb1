import { assertEquals, assertGreater } from "@std/assert";
import { type Message, type Node, type Step, step } from "../../../core/mod.ts";
import { type Bounds, explore, type ExploreOptions } from "../../../effects/testing/explore/mod.ts";
import { landingTest } from "../../support/tiers.ts";

const BOUNDS: Bounds = { terms: 2, proposals: 0, inFlight: 1 };

/** Counts votes from earlier terms. */
function countsStaleVotes(before: Node, message: Message): Step {
  const stale = message.type === "RequestVoteResponse" && message.term < before.term && before.role === "candidate";
  return step(before, stale ? { ...message, term: before.term } : message);
}

/** Node 3 never votes for others. */
function dislikesVoting(before: Node, message: Message): Step {
  if (message.type === "RequestVote" && before.id === 3) return [before, []];
  return step(before, message);
}

landingTest("the reductions are sound for the production reducer", async () => {
  const { keptUseless, symmetries } = await explore(BOUNDS);
  assertEquals([keptUseless, symmetries], [false, 6]);
});

landingTest("stale messages are kept for a reducer that reacts to them", async () => {
  const { keptUseless, counterexample } = await explore(BOUNDS, { step: countsStaleVotes });
  assertEquals([keptUseless, counterexample?.check], [true, "Election Safety"]);
});

landingTest("symmetry is disabled for a reducer that depends on node IDs", async () => {
  const { symmetries, states } = await explore(BOUNDS, { step: dislikesVoting });
  assertEquals(symmetries, 1);
  assertEquals(states, (await explore(BOUNDS, { step: dislikesVoting, symmetry: false })).states);
});

Deno.test("nodes with different options are not symmetric", async () => {
  const { symmetries } = await explore({ ...BOUNDS, terms: 1, optionsOf: { 2: { maxSizePerMsg: 0 } } });
  assertEquals(symmetries, 2);
});

Deno.test("a configuration change that names a node breaks its symmetry", async () => {
  const remove3 = { transition: "auto", changes: [{ type: "removeNode", id: 3 }], context: new Uint8Array() } as const;
  const { symmetries } = await explore({ ...BOUNDS, terms: 1, changes: 1, alphabet: [remove3] });
  assertEquals(symmetries, 2);
});

Deno.test("detects a cluster that can no longer elect a leader", async () => {
  const deaf: ExploreOptions["step"] = (before, message) =>
    before.term > 0 && message.type === "Tick" ? [before, []] : step(before, message);
  const exploration = await explore({ terms: 1, proposals: 0 }, { step: deaf, recovery: true });
  assertEquals(exploration.counterexample?.check, "The cluster can always make progress");
  assertEquals(exploration.counterexample?.story.length, 2);
  const sound = await explore({ terms: 1, proposals: 0 }, { recovery: true });
  assertEquals(sound.counterexample, null);
  assertGreater(sound.recoveries, 20);
});
