import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { ofVoters } from "../../../core/configuration.ts";
import { compare, type TrackRecord } from "../../../core/leadership/comparison.ts";
import type { SpeedTest } from "../../../core/leadership/view.ts";
import { JOINT, type Member, type Scene, START, table, viewOf, WITH_LEARNERS } from "./views.ts";

const OWN: TrackRecord = { appliedEarlier: 10, canWork: true, troubledAt: -Infinity };

/** The defect, the allies, and the sizes of the speed tests that are wanted. */
function outcome(scene: Scene & Partial<TrackRecord>): string {
  const [verdict, tests] = compare(viewOf(scene), 2, { ...OWN, ...scene });
  const found = O.isSome(verdict) ? [verdict.value.defect, ...verdict.value.allies] : [];
  return [...found, ...tests.map((test) => test.type === "TestSpeed" ? `test ${test.bytes}` : "?")].join(" ");
}

const slow = (ms: number, more: Member = {}): Member => ({ ms, to: { 3: ms }, ...more });
const FIVE = { configuration: ofVoters(1, 2, 3, 4, 5) };

table("a leader is slow to a majority", outcome, [
  ["healthy", {}, ""],
  ["at the limit", { 2: slow(360) }, ""],
  ["above it", { 2: slow(361) }, "SlowToMajority 3"],
  ["while all nodes migrate", { 2: slow(361), condition: { isMigrating: true } }, ""],
  ["at the limit for work", { 2: slow(180, { hasLeaderWork: true }) }, ""],
  ["above it", { 2: slow(181, { hasLeaderWork: true }) }, "SlowToMajority 3"],
  ["four times slower", { 2: slow(400), 3: { ms: 100 } }, "SlowToMajority 3"],
  ["not quite", { 2: slow(400), 3: { ms: [1, 101, 1] } }, ""],
  ["only to this node", { 2: { ms: 400, to: { 3: 300 } } }, ""],
  ["by its own report", { 2: { to: { 1: 400, 3: 400 }, ageMs: 1_999 } }, "SlowToMajority 3"],
  ["which is overdue", { 2: slow(400, { ageMs: 2_000 }) }, ""],
  ["by the other end", { 2: null, 3: { to: { 2: 400 } } }, "SlowToMajority 3"],
  ["to two of five", { ...FIVE, 2: slow(400) }, ""],
  ["to three of five", { ...FIVE, 2: { ms: 400, to: { 3: 400, 5: 400 } } }, "SlowToMajority 3 5"],
  ["learners make no majority", { configuration: WITH_LEARNERS, 2: { ms: 400, to: { 4: 400, 5: 400 } } }, ""],
  ["and are not needed for one", { configuration: WITH_LEARNERS, 2: slow(400) }, "SlowToMajority 3"],
  ["to the new voters alone", { configuration: JOINT, 2: { ms: 400, to: { 4: 400, 5: 400 } } }, ""],
  ["to the old voters alone", { configuration: JOINT, 2: slow(400) }, ""],
  ["to both", { configuration: JOINT, 2: { ms: 400, to: { 3: 400, 4: 400 } } }, "SlowToMajority 3 4"],
]);

table("a leader misses a member, or applies late", outcome, [
  ["always late", { 2: { to: { 3: 2_000 } }, 3: { ms: 360 } }, "MissesMember"],
  ["a learner serves too", { configuration: WITH_LEARNERS, 2: { to: { 4: 2_000 } } }, "MissesMember"],
  ["this node too", { 2: { to: { 3: 2_000 } }, 3: { ms: 361 } }, ""],
  ["a lossy follower", { 2: { to: { 3: { medianMs: 2_000 } } } }, ""],
  ["this node misses another", { ...FIVE, 2: { to: { 3: 2_000 } }, 4: { ms: 361 } }, ""],
  ["which is down", { ...FIVE, 2: { to: { 3: 2_000, 4: 2_000 } }, 4: null }, "MissesMember"],
  ["lags", { 2: { applied: 9 } }, "AppliesLate"],
  ["in a snapshot or a switch", { 2: { applied: 9, isPaused: true } }, ""],
  ["after one late probe", { 2: { applied: 9, ms: [1, 400, 1] } }, "AppliesLate"],
  ["but this node misses a member", { 2: { applied: 9 }, 3: { ms: 361 } }, ""],
]);

const busy = (backlogBytes: number, test?: Partial<SpeedTest>): Scene => ({
  2: { ms: 400, to: { 3: { medianMs: 400, backlogBytes } } },
  speedTests: new Map(test && [[3, { bytes: 1_000, ms: 100, at: START, isRunning: false, ...test }]]),
});

table("a follower proves its speed with the leader's backlog", outcome, [
  ["untested", busy(1_000), "test 1000"],
  ["running", busy(1_000, { bytes: 0, isRunning: true }), ""],
  ["quick enough", busy(1_000, { at: START - 60_000 }), "SlowToMajority 3"],
  ["outdated", busy(1_000, { at: START - 60_001 }), "test 1000"],
  ["too slow, also for fewer bytes", busy(500, { ms: 101 }), ""],
  ["extrapolated", busy(3_999, { ms: 25 }), "SlowToMajority 3"],
  ["extrapolated and too slow", busy(3_999, { ms: 26 }), ""],
  ["too small to extrapolate", busy(4_000, { ms: 1 }), "test 4000"],
  ["the largest test", busy(1e9), "test 4194304"],
  ["for the largest queue", busy(1e9, { bytes: 4_194_304, ms: 25 }), "SlowToMajority 3"],
  ["and too slow", busy(1e9, { bytes: 4_194_304, ms: 25.1 }), ""],
]);

Deno.test("a new speed test starts from nothing", () => {
  const test = { bytes: 0, ms: 0, at: START, isRunning: false };
  assertEquals(compare(viewOf(busy(9)), 2, OWN)[1], [{ type: "TestSpeed", peer: 3, test, bytes: 9, limitMs: 100 }]);
});

const FAILING: Member = { hasLeaderWork: true, work: { isFailing: true, interruptedForMs: 7_000 } };

table("a leader's work is interrupted", outcome, [
  ["while this node was steady", { 2: FAILING, troubledAt: START - 9_001 }, "WorkInterrupted 3"],
  ["on a busy machine", { 2: FAILING, troubledAt: START - 9_000 }, ""],
  ["but this node has no work", { 2: FAILING, canWork: false }, ""],
  ["some time ago", { 2: { work: { isFailing: true, interruptedForMs: 0 } } }, ""],
  ["and this node's quorum is in time", { 2: FAILING, 3: { ms: 180 } }, "WorkInterrupted 3"],
  ["or late", { 2: FAILING, 3: { ms: 181 } }, ""],
  ["by large commands", { 2: { ...FAILING, to: { 3: { backlogBytes: 9 } } } }, "test 9"],
  ["beside another defect", { 2: { ...FAILING, applied: 9, to: { 3: 200 } }, 3: null }, "AppliesLate"],
]);
