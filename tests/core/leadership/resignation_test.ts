// Who may take over from a leader that leaves, is removed or cannot write.
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { isEligible } from "../../../core/leadership/decide.ts";
import { hasAnsweredSince } from "../../../core/leadership/reach.ts";
import { resign } from "../../../core/leadership/resignation.ts";
import type { ConnectedMember, LeadershipEvent } from "../../../core/leadership/view.ts";
import { JOINT, Run, type Scene, START, successor, table, viewOf, WITH_LEARNERS } from "./views.ts";

const STORE: LeadershipEvent = { type: "EphemeralStoreAdded" };
const LEAVER = { isLeaving: true, isHealthy: false };
const TIE_BREAKER = { isTieBreaker: true, isHealthy: false };
const OLD = { appVersion: 0 };

/** Node 1 leads, and is connected to nodes 2, 3 and so on. */
function leading(...members: Partial<ConnectedMember>[]): Scene {
  return { leads: { connected: members.map((changes, i) => successor(i + 2, changes)) } };
}

function firstResignation({ actions }: Run): string {
  const [ms, action] = actions.find(([, { type }]) => type === "Resign") ?? [];
  return action?.type === "Resign" ? `${action.reason} to ${O.toUndefined(action.among) ?? "any"} at ${ms}` : "never";
}

function leave([scene, ...events]: [Scene, ...LeadershipEvent[]]): string {
  const run = events.reduce((run, event) => run.on(event), new Run()).on({ type: "Leaving" }, scene);
  return firstResignation([0, 179, 180, 999, 1_000].reduce((run, ms) => run.at(ms, scene), run));
}

table("a leaving leader resigns", leave, [
  ["to the newest voter first", [leading({}, {})], "Deploy to 3,2 at 0"],
  ["whatever release runs a job", [leading(OLD, {})], "Deploy to 3,2 at 0"],
  ["to a store's writer first", [leading(OLD, {}), STORE], "Deploy to 2,3 at 0"],
  ["later beside another leaver", [leading({}, LEAVER)], "Deploy to 2 at 180"],
  ["not to a deaf voter", [{ ...leading({}, {}), 3: { ms: Infinity } }], "Deploy to 2 at 180"],
  ["not to one that was never reached", [{ ...leading({}, {}), 3: null }], "Deploy to 2 at 180"],
  ["without waiting for a dead voter", [leading({})], "Deploy to 2 at 0"],
  ["or for a tie-breaker", [leading({}, TIE_BREAKER)], "Deploy to 3,2 at 0"],
  ["to a tie-breaker as the last resort", [leading(LEAVER, TIE_BREAKER)], "Deploy to 3 at 1000"],
  ["not to a learner", [{ ...leading(LEAVER, LEAVER, {}), configuration: WITH_LEARNERS }], "never"],
  ["not to an outgoing voter", [{ ...leading({}, {}, {}), configuration: JOINT }], "Deploy to 4 at 0"],
  ["not during a change of members", [{ leads: { isChangingMembers: true } }], "never"],
]);

Deno.test("a leaving leader polls again after a failed transfer, a change of members or an election", () => {
  for (const interruption of [{ leads: { isTransferring: true } }, { leads: { isChangingMembers: true } }, {}]) {
    const scene = leading({}, LEAVER);
    const run = new Run().on({ type: "Leaving" }, scene).at(100, interruption).on({ type: "Closing" }).at(200, scene);
    assertEquals(run.actions, [[0, { type: "Probe", peers: [2] }], [200, { type: "Probe", peers: [2] }]]);
  }
});

Deno.test("a leaving leader tries the last resort once, and then waits for a healthy voter", () => {
  const run = new Run().on({ type: "Leaving" }).during(0, 5_000, leading(TIE_BREAKER));
  assertEquals(run.at(5_100, leading(TIE_BREAKER, {})).timesOf("Resign"), [1_000, 5_100]);
});

Deno.test("only the answer to a probe of the poll counts", () => {
  assertEquals([START, START + 1].map((since) => hasAnsweredSince(viewOf(), 2, since)), [true, false]);
});

Deno.test("a closing process keeps leadership for its job, but is not eligible", () => {
  const run = new Run().at(0, { leads: {} });
  assertEquals(isEligible(run.state), true);
  assertEquals(isEligible(run.on({ type: "Closing" }, { leads: {} }).state), false);
  assertEquals(run.during(0, 200, { leads: {} }).actions, []);
});

const stay = ([scene, ...events]: [Scene, ...LeadershipEvent[]]): Run =>
  events.reduce((run, event) => run.on(event), new Run()).at(0, scene);

table("a leader that stays resigns", (input: Parameters<typeof stay>[0]) => firstResignation(stay(input)), [
  ["to a store's writer", [leading(OLD, {}), STORE], "Deploy to 2 at 0"],
  ["not for a job alone", [leading(OLD, OLD)], "never"],
  ["not to an unhealthy writer", [leading({ ...OLD, isHealthy: false }), STORE], "never"],
  ["not to a leaving one", [leading({ ...OLD, isLeaving: true }), STORE], "never"],
  ["not to one whose job has just failed", [leading({ ...OLD, sinceJobFailedMs: 59_999 }), STORE], "never"],
  ["until a minute later", [leading({ ...OLD, sinceJobFailedMs: 60_000 }), STORE], "Deploy to 2 at 0"],
  ["not to a lower priority", [{ leads: { ...leading(OLD).leads, priority: 1 } }, STORE], "never"],
  ["not during a change", [{ leads: { ...leading(OLD).leads, isChangingMembers: true } }, STORE], "never"],
  ["not to a learner", [{ ...leading({}, {}, OLD), configuration: WITH_LEARNERS }, STORE], "never"],
  ["as a tie-breaker", [{ ...leading({}, {}), isTieBreaker: true }], "TieBreaker to any at 0"],
  ["to the server that stays", [{ ...leading(LEAVER, {}), isTieBreaker: true }], "TieBreaker to 3 at 0"],
  ["not if none stays", [{ ...leading(LEAVER, TIE_BREAKER), isTieBreaker: true }], "never"],
]);

Deno.test("a leader that cannot write pauses after a failed transfer, but not in its next term", () => {
  const failed = (): Run => stay([{ leads: { isTransferring: true } }, STORE]);
  assertEquals(failed().at(9_999, leading(OLD)).at(10_000, leading(OLD)).timesOf("Resign"), [10_000]);
  assertEquals(failed().at(1, { ...leading(OLD), term: 7 }).timesOf("Resign"), [1]);
});

table("an idle leader keeps looking", (input: Parameters<typeof stay>[0]) => stay(input).state.nextAt === START, [
  ["while it leaves", [leading(), { type: "Leaving" }], true],
  ["while it cannot write", [leading({ ...OLD, isHealthy: false }), STORE], true],
  ["not after the rollout", [leading({}), STORE], false],
]);

function among([scene, ...removed]: [Scene, ...number[]]): unknown {
  const view = viewOf(scene);
  return O.toNullable(resign("Removal", view, O.toUndefined(view.leading)!, removed).among);
}

table("a requested transfer is restricted", among, [
  ["not without a cause", [leading({}, {})], null],
  ["by a voter that is not connected", [leading({})], [2]],
  ["by a leaver", [leading(LEAVER, {})], [3]],
  ["by a removal", [leading({}, {}), 3], [2]],
  ["also of a voter that is not connected", [leading({}), 3], [2]],
  ["not if nobody would remain", [leading(LEAVER, {}), 3], null],
]);
