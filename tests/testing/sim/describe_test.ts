/** Formatting plans and failures. */
import { assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import {
  MESSAGE_TYPES,
  missingPairs,
  ROLES,
  unexpectedPairs,
  whyRare,
  whyUnreachable,
} from "../../../effects/testing/sim/observe/coverage.ts";
import { seedList } from "../../../effects/cli/testing/options.ts";
import { CALM } from "../../../effects/testing/trials/faults.ts";
import { makePlan } from "../../../effects/testing/sim/plan/make_plan.ts";
import type { Pair } from "../../../effects/testing/sim/observe/outcome.ts";
import type { Plan } from "../../../effects/testing/sim/plan/plan.ts";
import { PROFILES } from "../../../effects/testing/sim/plan/profiles.ts";
import { countSeeds, describeSeeds, seedRanges, seedsIn } from "../../../effects/testing/sim/plan/seeds.ts";
import { simulate, SimulationFailure } from "../../../effects/testing/sim/simulate.ts";
import { describePlan, tellFailure } from "../../../effects/testing/sim/observe/describe.ts";
import { counter } from "../../examples/counter.ts";
import { landingTest } from "../../support/tiers.ts";
import { runPlan } from "./strict_changes.ts";

const PLAN: Plan = {
  seed: 17,
  nodes: 3,
  clients: 1,
  ms: 4_000,
  electionMs: 500,
  heartbeatMs: 50,
  leaseReads: true,
  compaction: { entries: 20, keep: 5 },
  faults: { ...CALM, loss: 0.025, clockDrift: 0.05, syncMs: [2, 2] },
  events: [
    { type: "slowLinks", at: 100, node: 1, delayMs: 300, forMs: 800 },
    { type: "partitions", at: 200, mask: 0b101, forMs: 1_000 },
    { type: "oneWayCuts", at: 300, from: 1, to: "leader", forMs: 1_500 },
    { type: "partialCuts", at: 400, pairs: [[1, 2], [2, 3]], forMs: 800 },
    { type: "bridges", at: 500, bridge: 2, mask: 0b001, forMs: 800 },
    { type: "freezes", at: 600, node: "leader", forMs: 45 },
    { type: "slowNodes", at: 700, node: 3, delayMs: 20, forMs: 800 },
    { type: "crashes", at: 3_200, node: 2, forMs: 800 },
    { type: "blackouts", at: 3_300, forMs: 800 },
    { type: "failedSyncs", at: 3_400, node: 2, forMs: 800 },
    { type: "fullDisks", at: 3_500, node: 2, forMs: 800 },
    { type: "flippedBits", at: 3_600, node: 2, where: 0.5, forMs: 800 },
    { type: "wipedDisks", at: 3_700, node: 2, forMs: 800 },
    { type: "memberChanges", at: 3_800, node: 2, change: "remove" },
    { type: "memberChanges", at: 3_810, node: 2, change: "demote" },
    { type: "memberChanges", at: 3_820, node: 2, change: "swap" },
    { type: "memberChanges", at: 3_830, node: 2, change: "add" },
    { type: "transfers", at: 3_900, to: 3 },
    { type: "snapshots", at: 3_999, node: "leader" },
  ],
};

Deno.test("a plan is described by its size, continuous faults and events", () => {
  assertEquals(describePlan(PLAN), [
    "3 nodes, 1 client, 4 s, lease reads",
    "2.5 % of all messages are lost",
    "5 % maximum clock drift",
    "network latency 1 to 5 ms, fsync latency 2 ms, seed 17",
    "at 0.1 s messages from and to node 1 take up to 300 ms longer for 0.8 s",
    "at 0.2 s {1, 3} and {2} do not reach each other for 1 s",
    "at 0.3 s messages from node 1 to the leader are lost for 1.5 s",
    "at 0.4 s the pairs 1-2, 2-3 do not reach each other for 0.8 s",
    "at 0.5 s only node 2 reaches all others: {1} and {2, 3} do not reach each other for 0.8 s",
    "at 0.6 s the leader is paused for 0.045 s",
    "at 0.7 s node 3 handles every event up to 20 ms late for 0.8 s",
    "at 3.2 s node 2 loses power for 0.8 s",
    "at 3.3 s all nodes lose power for 0.8 s",
    "at 3.4 s the next fsync of node 2 fails, and it restarts after 0.8 s",
    "at 3.5 s the disk of node 2 is full for 0.8 s",
    "at 3.6 s a bit flips on the disk of node 2",
    "at 3.7 s node 2 loses its disk and is replaced after 0.8 s",
    "at 3.8 s node 2 is removed from the cluster",
    "at 3.81 s node 2 becomes a learner",
    "at 3.82 s node 2 is replaced by another node",
    "at 3.83 s another node joins the cluster",
    "at 3.9 s leadership is transferred to node 3",
    "at 3.999 s the leader takes a snapshot and compacts its log",
  ]);
});

Deno.test("every generated event has a description", () => {
  const plan = makePlan(1, { faults: PROFILES.chaos, seconds: 600 });
  for (const line of describePlan(plan).slice(-plan.events.length)) {
    assertMatch(line, /^at [\d.]+ s (?!.*undefined).+$/);
  }
});

Deno.test("a report shows the end of the trace, and the shrunk failure only if it differs", () => {
  const story = Array.from({ length: 100 }, (_, i) => `line ${i}`);
  const failure = { check: "Log Matching", sentence: "they differ", at: 3_210, story };
  const reference = tellFailure({ seed: 17, failure, repeat: "do it", smallest: null });
  assertEquals(reference.slice(0, 3), [
    'Seed 17: At 3.21 s "Log Matching" was violated: they differ.',
    "To repeat it: do it",
    "The last events:",
  ]);
  assertEquals([reference.length, reference.at(-1)], [28, "  line 99"]);
  const smaller = { ...failure, sentence: "they still differ", at: 100, story: [] };
  const told = tellFailure({
    seed: 17,
    failure,
    repeat: "do it",
    recording: "r",
    smallest: { plan: PLAN, failure: smaller, runs: 5 },
  });
  assertEquals(told[2], "The recording: deno task replay r --unfinished");
  assertEquals(told[3], "The smallest failing schedule found in 5 runs:");
  assertEquals(told.at(-1), 'How it fails: At 0.1 s "Log Matching" was violated: they still differ.');
});

landingTest("a non-reproducible run is reported without a repeat command or schedule", async () => {
  let drawn = 0; // as from Math.random
  const app = { machine: () => ({ ...counter(), query: () => drawn++ }), command: () => 1, query: () => null };
  const { message } = await assertRejects(() => simulate(app, { seeds: [1], seconds: 5 }), SimulationFailure);
  assertMatch(
    message,
    /^Seed 1: At .* was violated: .*\nThe run is not reproducible: .* uses a clock or random source other/,
  );
  assertEquals([message.includes("To repeat it"), message.includes("The smallest failing schedule")], [false, false]);
});

Deno.test("the trace marks the start of the recovery check and its clients", async () => {
  const plan = makePlan(1, { faults: CALM, seconds: 1, nodes: 2, clients: 4 });
  const { failure } = await runPlan({ machine: counter, command: () => 1, judge: () => "it is wrong" }, plan);
  const line = failure?.story.find((line) => line.includes("Every"));
  assertMatch(line ?? "", /^\d\.\d+ s {2}Every node is asked to write and to read, by clients 8 to 13\.$/);
});

Deno.test("seeds are a number, a list or a range, and are written as on a command line", () => {
  assertEquals([...seedsIn(seedRanges(3))], [1, 2, 3]);
  assertEquals([...seedsIn(seedRanges([7, 3]))], [7, 3]);
  assertEquals([...seedsIn(seedRanges({ from: 9, to: 11 }))], [9, 10, 11]);
  const ranges = seedList("1..10, 17,0..0");
  assertEquals(E.isRight(ranges) && [describeSeeds(ranges.right), countSeeds(ranges.right)], ["1..10,17,0", 12]);
});

Deno.test("invalid seeds are rejected before any run", async () => {
  for (const seeds of [0, 1.5, -1, [], [-1], [2 ** 32], { from: 3, to: 2 }]) {
    assertThrows(
      () => seedRanges(seeds),
      RangeError,
      "seeds must be a count, a list or a range",
    );
  }
  let message = "";
  await simulate({ machine: counter, command: () => 1 }, { seeds: 0 }).catch((error) => message = error.message);
  assertMatch(message, /^seeds must be/);
});

Deno.test("coverage distinguishes required, rare and unreachable pairs", () => {
  const { missing, rare } = missingPairs({});
  const never = MESSAGE_TYPES.flatMap((type) => ROLES.filter((role) => whyUnreachable(type, role) !== null));
  assertEquals(missing.length + rare.length + never.length, MESSAGE_TYPES.length * ROLES.length);
  const seen = (pairs: readonly Pair[]): Partial<Record<Pair, number>> =>
    Object.fromEntries(pairs.map((pair) => [pair, 1]));
  assertEquals(missingPairs(seen([...missing, ...rare])), { missing: [], rare: [] });
  assertEquals(missingPairs(seen(missing.slice(1))), { missing: [missing[0]], rare });
  assertEquals(missingPairs({ ...seen(missing), [missing[0]]: 0 }).missing, [missing[0]]);
  assertEquals(unexpectedPairs(seen([...missing, ...rare])), []);
  assertEquals(unexpectedPairs({ "CheckQuorum leader": 2, "ReadIndex candidate": 1, "ForgetLeader follower": 0 }), [
    "CheckQuorum leader",
    "ReadIndex candidate",
  ]);
  assertEquals([whyUnreachable("Tick", "leader"), whyRare("Tick", "leader")], [null, null]);
  assertMatch(whyUnreachable("ForwardedPropose", "leader") ?? "", /forward/);
  assertMatch(whyRare("InstallSnapshot", "leader") ?? "", /snapshot/);
  assertEquals(whyRare("ForwardedPropose", "leader"), null);
});
