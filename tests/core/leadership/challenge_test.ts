import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { ofVoters } from "../../../core/configuration.ts";
import { whyIgnored } from "../../../core/leadership/decide.ts";
import { type Member, Run, type Scene, START, table, WITH_LEARNERS } from "./views.ts";

const slow = (more: Member = {}, ms = 400): Scene => ({ 2: { ms, to: { 1: ms, 3: ms, 4: ms }, ...more } });

/** When a node of priority 5 first complains, asks to lead and ignores its leader. */
function firstTimes(scene: Scene): string {
  const run = new Run(5).during(0, 4_300, scene);
  return (["Complain", "AskToLead", "Ignore"] as const).map((type) => run.timesOf(type).at(0) ?? "never").join(" ");
}

const [REPLACED, LEFT_TO_OTHERS, KEPT] = ["1200 1200 2200", "1200 never 2200", "never never never"];

table("a follower challenges a worse leader", firstTimes, [
  ["slow", slow(), REPLACED],
  ["without any report", { 2: null, 3: { to: { 2: 400 } } }, REPLACED],
  ["missing a member", { 2: { ms: [400, 1, 1], to: { 3: 400 } } }, "3200 3200 never"],
  ["applying late", { 2: { applied: 9 } }, "3200 3200 never"],
  ["in its turn", { ...slow(), id: 3 }, "1200 1900 2200"],
  ["not once it has recovered", slow({ ms: [400, 400, 1] }), KEPT],
  ["not without a leader", { ...slow(), following: O.none }, KEPT],
  ["not without a vote", { ...slow(), configuration: ofVoters(2, 3, 4) }, KEPT],
  ["not as a learner", { ...slow(), configuration: WITH_LEARNERS, id: 4 }, KEPT],
  ["learners take no turn", { ...slow(), configuration: WITH_LEARNERS, id: 3 }, "1200 1900 2200"],
  ["not as one of two", { 2: { applied: 9 }, configuration: ofVoters(1, 2) }, KEPT],
  ["if it keeps up", slow({ previouslyApplied: 10 }), REPLACED],
  ["a lagging follower does not ask", slow({ previouslyApplied: 11 }), LEFT_TO_OTHERS],
  ["nor does a tie-breaker", { ...slow(), isTieBreaker: true }, LEFT_TO_OTHERS],
]);

const [READY, FAILING] = [{ isFailing: false, interruptedForMs: 0 }, { isFailing: true, interruptedForMs: 7_000 }];
const PREFERRED: Member = { priority: 6, hasLeaderWork: true, work: READY };
const work = { isPresent: true };

table("a higher priority protects a leader unless its work cannot run", firstTimes, [
  ["equal", slow({ priority: 5 }), REPLACED],
  ["higher", { ...slow({ priority: 6 }, 1_500), work }, KEPT],
  ["higher than after a stall", { ...slow({ priority: 1 }), isOnProbation: true }, KEPT],
  [
    "an ally's is equal",
    { ...slow({ priority: 6 }), 4: { priority: 6 }, configuration: ofVoters(1, 2, 3, 4) },
    LEFT_TO_OTHERS,
  ],
  ["the lease can be renewed", { ...slow(PREFERRED, 315), work }, KEPT],
  ["it cannot", { ...slow(PREFERRED, 316), work }, REPLACED],
  ["some round trips are quick", { ...slow({ ...PREFERRED, to: { 3: { medianMs: 2_000 } } }), work }, KEPT],
  ["nobody else has work", slow(PREFERRED), KEPT],
  ["an ally has", { ...slow(PREFERRED), 3: { work: READY } }, LEFT_TO_OTHERS],
  ["which fails too", { ...slow(PREFERRED), 3: { work: FAILING } }, KEPT],
  ["the work is interrupted", { 2: { ...PREFERRED, work: FAILING }, work }, "0 0 1000"],
]);

Deno.test("a follower whose own job is stuck leaves interrupted work where it is", () => {
  assertEquals(new Run().on({ type: "RunStuck", isStuck: true }).at(0, { 2: { work: FAILING }, work }).actions, []);
});

Deno.test("a follower asks ever more seldom, and ignores a leader once", () => {
  const run = new Run().during(0, 10_400, slow());
  assertEquals([run.timesOf("AskToLead"), run.timesOf("Ignore")], [[1_200, 5_200, 10_400], [2_200]]);
  const about = { leader: 2, reason: "SlowToMajority" } as const;
  assertEquals(run.actions.filter(([ms]) => ms <= 1_200 || ms === 2_200).map(([, action]) => action), [
    { type: "Complain", ...about },
    { type: "AskToLead", ...about },
    { type: "Complain", ...about },
    { type: "Ignore", ...about, allies: [3] },
  ]);
});

const phaseAt = ([scene, ms]: [Scene, number]): unknown =>
  O.toUndefined(new Run().during(0, ms, scene).state.challenge.suspect)?.phase.type;

table("the phase of a challenge", phaseAt, [
  ["before the confirmation", [slow(), 1_100], "Watching"],
  ["without a majority", [{ 2: { applied: 9 } }, 3_200], "Asking"],
  ["with one", [slow(), 1_200], "Deposing"],
]);

Deno.test("a follower remembers only its recent applied indexes", () => {
  assertEquals(new Run().during(0, 5_000).state.challenge.appliedSince.length, 20);
});

const afterBreak = (ms: number): unknown =>
  new Run().during(0, 1_100, slow()).at(1_100 + ms).at(5_000, slow()).timesOf("AskToLead");

table("suspicion outlasts a break", afterBreak, [["a short one", 3_000, [5_000]], ["not a long one", 3_001, []]]);

/** Whether the successor of a slow leader is challenged, if spells of its own slowness are confirmed at these times. */
function isSuccessorChallenged([voters, ...times]: readonly [number[], ...number[]]): boolean {
  const next = { term: 6, configuration: ofVoters(...voters) };
  const run = new Run().at(-100, slow()).at(0, next);
  for (const ms of times) run.at(ms - 1_300, next).during(ms - 1_200, ms, { ...next, ...slow() });
  return run.actions.length > 0;
}

table("slowness that follows the leadership is blamed on the load", isSuccessorChallenged, [
  ["soon", [[1, 2, 3], 10_000], false],
  ["later", [[1, 2, 3], 10_001], true],
  ["and again within a minute", [[1, 2, 3], 2_000, 62_000], false],
  ["or after it", [[1, 2, 3], 2_000, 62_001], true],
  ["one of four may be faulty", [[1, 2, 3, 4], 2_000], false],
  ["two of five", [[1, 2, 3, 4, 5], 2_000], true],
]);

Deno.test("learners do not raise the number of leaders that may be faulty", () => {
  const next = { ...slow(), term: 6, configuration: WITH_LEARNERS };
  assertEquals(new Run().at(-100, slow()).during(0, 2_000, next).actions, []);
});

/** Whether a leader with these round trips, which is replaced `ms` later, challenges a slow successor. */
function challengesSuccessor([toOne, toOther, ms]: readonly [number, number, number]): boolean {
  const run = new Run().at(0, { leads: {}, 2: { ms: toOne }, 3: { ms: toOther } }).at(ms, { leads: {} });
  return run.during(ms + 100, ms + 2_000, { term: 6, ...slow() }).actions.length > 0;
}

table("a leader counts its own slowness", challengesSuccessor, [
  ["it was late to a majority", [181, 181, 3_000], false],
  ["but had recovered", [181, 181, 3_001], true],
  ["it was in time", [180, 181, 100], true],
]);

Deno.test("on request, a follower ignores the leader of its own term for four election timeouts", () => {
  const asked = (term: number, scene?: Scene): Run =>
    new Run().on({ type: "IgnoreRequested", term, reason: "R" }, scene);
  assertEquals([asked(4).actions, asked(5, { leads: {} }).actions], [[], []]);
  const { actions, state } = asked(5);
  assertEquals(actions, [[0, { type: "Ignore", leader: 2, reason: "R", allies: [] }]]);
  const why = (from: number, term: number, ms: number): unknown => whyIgnored(state, { from, to: 1, term }, START + ms);
  assertEquals([why(2, 5, 3_999), why(2, 5, 4_000), why(3, 5, 0), why(2, 6, 0)], [O.some("R"), O.none, O.none, O.none]);
  assertEquals(whyIgnored(asked(4).state, { from: 2, to: 1, term: 5 }, START), O.none);
});
