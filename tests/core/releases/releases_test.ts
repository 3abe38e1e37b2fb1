import { assertEquals } from "@std/assert";
import { O } from "../../../core/fp_ts.ts";
import { afterOutcome, afterPeerFailures, isRehearsalDue, PENDING } from "../../../core/releases/rehearsal.ts";
import { awaitedMembers, dueCompaction, dueSwitch, oldestOwnVersion } from "../../../core/releases/rollout.ts";
import {
  advance,
  afterPassedTrial,
  compareResults,
  holdsCommands,
  IDLE,
  leaderPlan,
  NO_PLAN,
  type Opening,
  shouldJoinTrial,
  type Switching,
  type TrialResult,
} from "../../../core/releases/switching.ts";

function rollout(inForce: number, declared: readonly number[], versions = [1, 2, 3], joining: readonly number[] = []) {
  return {
    versions,
    inForce,
    joining,
    unproven: [],
    declared: new Map(declared.map((version, i) => [i + 1, version])),
  };
}

Deno.test("a switch is due once every member and joiner has declared exactly the newest version", () => {
  const rollouts = [rollout(1, [3, 3]), rollout(0, [3, 3]), rollout(1, [3, 2]), rollout(1, [3, 4]), rollout(3, [3, 3])];
  assertEquals([...rollouts, rollout(1, [3, 3], [1, 3], [1])].map((one) => O.toNullable(dueSwitch(one))), [
    { from: 1, to: 3 },
    { from: 1, to: 3 },
    ...Array(4).fill(null),
  ]);
  assertEquals(rollouts.map(awaitedMembers), [[], [], [2], [1], []]);
});

Deno.test("the log is compacted through a switch once every peer has applied it, or after a minute", () => {
  const switches = [{ index: 10, from: 1, to: 2, at: 0 }];
  const due = (compacted: number, applied: number, now: number) =>
    O.toNullable(dueCompaction({ switches, compacted, appliedByPeers: [10, applied], now }));
  assertEquals([due(0, 10, 0), due(0, 9, 59_999), due(0, 9, 60_000), due(10, 10, 0)], [10, null, 10, null]);
  assertEquals([9, 10].map((snapshot) => oldestOwnVersion(switches, snapshot, 2)), [1, 2]);
});

const DUE = O.some({ from: 1, to: 2 });
const VIEW = { due: DUE, term: 1, isDrained: true, trial: 1 };

function phases(start: Switching, ...views: readonly Partial<typeof VIEW>[]): readonly string[] {
  let switching = start;
  return views.map((view) => {
    const [next, action] = advance(switching, { ...VIEW, ...view });
    switching = next;
    return O.toNullable(action)?.type ?? next.type;
  });
}

Deno.test("a leader tries migrate on its drained log, and proposes the switch only after a trial of its own term", () => {
  assertEquals(phases(IDLE, {}, { isDrained: false }, {}, {}), ["Draining", "Draining", "Try", "Trying"]);
  const passed = (trial = 1) => afterPassedTrial({ type: "Trying", term: 1, trial: 1 }, trial);
  assertEquals(phases(passed(), {}, { term: 2 }, { due: O.none }), ["Propose", "Draining", "Idle"]);
  assertEquals(phases(passed(2), {}), ["Trying"]);
  assertEquals([IDLE, passed()].map((one) => holdsCommands(one, { ...NO_PLAN, due: DUE })[1]), [true, true]);
  assertEquals(holdsCommands(passed(), NO_PLAN), [IDLE, false]);
});

Deno.test("a member whose rehearsal has not passed holds the switch back", () => {
  const waiting = { ...rollout(1, [3, 3]), unproven: [2] };
  assertEquals([dueSwitch(waiting), awaitedMembers(waiting)], [O.none, [2]]);
});

Deno.test("only a leader's first command waits for rehearsals, and only a new cluster switches without one", () => {
  const opening = { isNewCluster: false, hasServed: false, hasFailure: false, waitedTimeouts: 1.9, hasOwnPass: true };
  const plan = (changes: Partial<Opening>): string => {
    const { awaitsRehearsals, due } = leaderPlan({ ...rollout(1, [3, 3]), unproven: [2] }, { ...opening, ...changes });
    return O.isSome(due) ? "switch" : awaitsRehearsals ? "wait" : "serve";
  };
  assertEquals([{}, { hasServed: true }, { waitedTimeouts: 2 }, { hasFailure: true }].map(plan), [
    "wait",
    "serve",
    "serve",
    "serve",
  ]);
  const overdue = [{}, { hasOwnPass: false }, { hasFailure: true }];
  assertEquals(overdue.map((one) => plan({ isNewCluster: true, waitedTimeouts: 2, ...one })), [
    "switch",
    "wait",
    "serve",
  ]);
});

Deno.test("a follower runs an announced trial once, when it has the leader's state", () => {
  const views = [
    { applied: 6, newest: 2, last: O.none },
    { applied: 7, newest: 2, last: O.none },
    { applied: 7, newest: 2, last: O.some({ index: 7, to: 2, time: 100 }) },
    { applied: 8, newest: 2, last: O.some({ index: 7, to: 2, time: 50 }) },
    { applied: 7, newest: 2, last: O.some({ index: 5, to: 2, time: 100 }) },
    { applied: 7, newest: 3, last: O.none },
  ];
  const joins = views.map((view) => shouldJoinTrial({ index: 7, to: 2, time: 100 }, view));
  assertEquals(joins, [false, true, false, true, true, false]);
});

Deno.test("a leader compares only the results of its own trial", () => {
  const own = { index: 7, to: 2, time: 100, hash: "a:b" };
  const compare = (...results: (TrialResult | undefined)[]) =>
    compareResults(own, new Map(results.map((result, i) => [i + 2, result])));
  assertEquals(compare({ ...own, hash: "c:b" }, { index: 7, to: 2, time: 100 }), { differing: [], isComplete: true });
  assertEquals(compare(undefined, { ...own, hash: "c:d" }), { differing: [3], isComplete: false });
  assertEquals(compare({ ...own, time: 50, hash: "c:d" }), { differing: [], isComplete: false });
});

Deno.test("a failed rehearsal is repeated, and a pass is withdrawn if a peer fails on a later state", () => {
  const failure = { index: 5, failure: O.some("it throws"), durationMs: 1, now: 0 };
  const failed = afterOutcome(PENDING, failure);
  const slow = afterOutcome(failed, { ...failure, index: 9, durationMs: 1_000 });
  assertEquals([9_999, 10_000].map((now) => isRehearsalDue(failed, true, now)), [false, true]);
  assertEquals(slow, { type: "Failed", index: 5, reason: "it throws", retryAt: 100_000 });
  assertEquals([true, false].map((isCaughtUp) => isRehearsalDue(PENDING, isCaughtUp, 0)), [true, false]);
  const passed = afterOutcome(failed, { ...failure, failure: O.none });
  assertEquals([[], [5], [2, 6]].map((indexes) => afterPeerFailures(passed, indexes)), [passed, passed, PENDING]);
});
