import { assertEquals } from "@std/assert";
import { waitsOf } from "../../../core/blocking.ts";
import {
  isLateWithoutBlock,
  linkOf,
  type Pause,
  timingOf,
  type Trip,
  withTrip,
} from "../../../core/leadership/links.ts";
import { isCalm } from "../../../core/leadership/reach.ts";
import { type Scene, START, table, TIMING, tripsOf, viewOf } from "./views.ts";

function timingWith(tickMs: number, electionMs: number, promiseMs: number) {
  return timingOf({ tickMs, electionMs, waits: waitsOf(electionMs) }, promiseMs);
}

Deno.test("the limits for round trips follow the promise and the election timeout", () => {
  assertEquals(timingWith(100, 1_000, 900), TIMING);
  const limits = [timingWith(10, 999, 495), timingWith(10, 1_001, 505)].map((one) => [one.lateMs, one.timeoutMs]);
  assertEquals(limits, [[100, 2_000], [101, 2_002]]);
});

const QUICK = tripsOf([1, 1, 1]);
const pauses = (...ages: number[]): Pause[] => ages.map((age, i) => ({ ms: 600 + i, at: START - age }));
const apart = (ms: number): Trip[] => [...tripsOf([5], START - ms), ...tripsOf([7])];

function summary([trips, pauses = []]: readonly [readonly Trip[] | undefined, Pause[]?]): unknown {
  const link = linkOf(trips, { now: START, timing: TIMING, pauses });
  return [link.quickestMs, link.medianMs, link.slowestMs, link.hasRecovered];
}

table("a link's quickest, median and slowest round trip, and whether it has recovered", summary, [
  ["never reached", [undefined], [2_000, 2_000, 2_000, false]],
  ["only three probes count", [tripsOf([1, 30, 9, 20])], [9, 20, 30, false]],
  ["too short a span", [apart(1_899)], [0, 0, 2_000, false]],
  ["just enough", [apart(1_900)], [5, 5, 7, false]],
  ["in flight", [tripsOf([1, 2, 3, null], START - 180)], [1, 2, 3, false]],
  ["in flight and late", [tripsOf([1, 2, 3, null], START - 181)], [2, 3, 181, false]],
  ["in flight behind slower ones", [tripsOf([900, 800, null], START - 181)], [800, 800, 900, false]],
  ["all in flight", [tripsOf([null, null, null], START - 181)], [2_000, 1_181, 2_000, false]],
  ["in time again", [tripsOf([400, 400, 180])], [180, 400, 400, true]],
  ["still late", [tripsOf([400, 1, 181])], [1, 181, 400, false]],
  ["failed", [tripsOf([1, 1, Infinity])], [1, 1, 2_000, false]],
  ["one loss", [tripsOf(["lost", 1, 1, 1])], [1, 1, 2_000, true]],
  ["two losses", [tripsOf(["lost", "lost", 1, 1, 1])], [1, 2_000, 2_000, false]],
  ["three pauses", [QUICK, pauses(5_000, 2_000, 0)], [1, 600, 602, false]],
  ["one of them too old", [QUICK, pauses(5_001, 2_000, 0)], [1, 1, 602, false]],
]);

function backlogAfter(ms: number): number {
  const trips = withTrip(
    [{ ...QUICK[2], sentAt: START - ms, backlogBytes: 9 }],
    { ...QUICK[2], backlogBytes: 4 },
    TIMING,
  );
  return linkOf(trips, viewOf()).backlogBytes;
}

table("a link's backlog is the largest that is remembered", backlogAfter, [["kept", 6_680, 9], [
  "forgotten",
  6_681,
  4,
]]);

table("a cluster is calm", (scene: Scene) => isCalm(viewOf(scene)), [
  ["with links in time", { 2: { ms: 180, to: { 3: 180 } }, 3: { ageMs: null } }, true],
  ["not with a late probe", { 3: { ms: [181, 1, 1] } }, false],
  ["not with a late report", { 2: { to: { 3: 181 } } }, false],
  ["with a follower that is down", { 2: { to: { 3: 2_000 } }, 3: { ms: Infinity } }, true],
  ["with a follower that was never reached", { 2: { to: { 3: 2_000 } }, 3: null }, true],
  ["not with a follower that has just gone down", { 3: { ms: [1, Infinity, Infinity] } }, false],
  ["not with a follower that has just returned", { 3: { ms: [Infinity, Infinity, 1] } }, false],
  ["not with a late report beside a follower that is down", { 2: { to: { 1: 181 } }, 3: { ms: Infinity } }, false],
  ["not with a leader that is down", { 2: { ms: Infinity } }, false],
  ["not with a majority that is down", { leads: {}, 2: { ms: Infinity }, 3: { ms: Infinity } }, false],
  ["not just after a restart", { 2: { connectedMs: 0 } }, false],
  ["not with failing work", { 2: { work: { isFailing: true, interruptedForMs: 0 } } }, false],
]);

Deno.test("with a long timeout, five late round trips in a row count unless a block explains one", () => {
  const slow = (...ms: number[]): Trip[] => tripsOf(ms).map((trip) => ({ ...trip, isSlowWithoutBlock: true }));
  const uneven = slow(7_000, 11_000, 6_500, 9_000);
  const isLate = (last: readonly Trip[]) => isLateWithoutBlock([...uneven, ...last], timingWith(100, 30_000, 30_000));
  assertEquals([slow(6_001), slow(6_000), [], tripsOf([7_000])].map(isLate), [true, false, false, false]);
});
