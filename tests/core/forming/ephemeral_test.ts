import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { waitOf } from "../../../core/forming/ephemeral.ts";
import type { MemberView, NodeEvent, View } from "../../../core/forming/observation.ts";
import type { ProbeAnswer } from "../../../core/forming/probe.ts";
import { LOST_MAJORITY } from "../../../core/forming/search.ts";
import type { Leaving, Stage } from "../../../core/forming/state.ts";
import {
  A,
  B,
  C,
  D,
  DOWN,
  inNode,
  listOf,
  members,
  node,
  running,
  type Setup,
  SHARED,
  silent,
  standing,
  surveyed,
  tick,
  view,
} from "./fixtures.ts";
import { table } from "./table.ts";

const fleet = (...variations: Partial<MemberView>[]) =>
  members(...variations.map((more) => ({ ephemeralExpect: 3, ...more })));

/** The survey is not due, so that only the rules under test act. */
const inStage = (stage: Stage, more: Setup = {}): Setup => ({
  config: { isEphemeral: true, seeds: [SHARED] },
  sinceSurveyMs: -Infinity,
  stage,
  ...more,
});
const MEMBER = inStage({ type: "Member" });
const REJOINING = inStage({ type: "Rejoining" });
const SETTLING = inStage({ type: "Settling", voterMs: 500 });
const leaving = (stage: Partial<Leaving> = {}, more: Setup = {}): Setup =>
  inStage(
    { type: "Leaving", remainingMs: 9_000, lingerMs: 500, known: [A, B, C], confirmations: new Map(), ...stage },
    more,
  );
const FOLLOWER = { leader: O.some(2) };
const LEARNER = { isVoter: false };
const UPGRADING = { supports: { joins: true, ephemeralMembers: false } };
const CLOSING: NodeEvent = { type: "Closing" };

table("readiness", [
  ["a voter among the expected number is ready", inNode(tick(0), fleet({}, {}, DOWN), SETTLING), "-> Member"],
  ["a learner is not", inNode(tick(0), fleet(LEARNER, {}), SETTLING), ""],
  ["nor is a node that has not applied its addition", inNode(tick(0), { id: 4 }, SETTLING), ""],
  ["nor one without a leader", inNode(tick(0), { leader: O.none }, SETTLING), ""],
  [
    "among more, each must be heard since the promotion",
    inNode(tick(100), fleet({}, {}, {}, { silentMs: 501 }), SETTLING),
    "",
    "voterMs: 600",
  ],
  ["and be connected", inNode(tick(9_000), fleet({}, {}, {}, { isConnected: false }), SETTLING), "", "voterMs: 2000"],
  ["each is", inNode(tick(0), fleet({}, {}, {}, { silentMs: 500 }), SETTLING), "-> Member"],
  [
    "a permanent member is never due",
    inNode(tick(0), fleet({}, {}, {}, { ...DOWN, ephemeralExpect: 0 }), SETTLING),
    "-> Member",
  ],
  ["except during the upgrade", inNode(tick(0), { ...members({}, {}, {}, DOWN), ...UPGRADING }, SETTLING), ""],
  ["if there are too many", inNode(tick(0), { ...members({}, {}, DOWN), ...UPGRADING }, SETTLING), "-> Member"],
]);

const silentFor = (ms: number): Setup => ({ sinceSurveyMs: -Infinity, silences: new Map([[2, ms]]) });
const DUE = silentFor(10_000);

table("silence", [
  [
    "a surplus voter is removed after 10 s",
    inNode(tick(100), fleet({}, DOWN, {}, {}), silentFor(9_900)),
    "Remove",
    "id: 2",
  ],
  ["not earlier", inNode(tick(99), fleet({}, DOWN, {}, {}), silentFor(9_900)), "", "9999"],
  ["a message resets the time", inNode(tick(1), fleet({}, {}, {}, {}), DUE), "", "silences = {}"],
  [
    "so does a new leader",
    inNode(tick(1), { ...fleet({}, DOWN, {}, {}), leader: O.some(3) }, DUE),
    "",
    "silences = {}",
  ],
  ["an expected voter stays", inNode(tick(1), fleet({}, DOWN, {}, LEARNER), DUE), ""],
  ["a learner does not", inNode(tick(1), fleet({}, { ...DOWN, ...LEARNER }), DUE), "Remove"],
  ["a permanent member stays", inNode(tick(1), fleet({}, { ...DOWN, ephemeralExpect: 0 }, {}, {}), DUE), ""],
  ["the newest voter can lower the size", inNode(tick(1), fleet({}, DOWN, { ephemeralExpect: 2 }), DUE), "Remove"],
  ["or raise it", inNode(tick(1), fleet({}, DOWN, { ephemeralExpect: 4 }, { ephemeralExpect: 0 }), DUE), ""],
  ["the rest must have a live majority", inNode(tick(1), fleet({}, DOWN, {}, DOWN, DOWN), DUE), ""],
  ["one change at a time", inNode(tick(1), { ...fleet({}, DOWN, {}, {}), isChangingMembers: true }, DUE), ""],
]);

const asks = (address: string, isLeaving = true): NodeEvent => ({
  type: "Probed",
  request: O.some({ incarnation: `at ${address}`, address: null, isLeaving }),
});
const roster = (from: number, ...voters: number[]) => ({ from, voters, members: voters, highestId: 3 });
const reports = (from: number, voters: number[], more: Partial<ProbeAnswer> = {}) =>
  node(B, { roster: roster(from, ...voters), ...more });
const leavers = (...ids: number[]): Setup => ({ leavers: new Map(ids.map((id) => [id, 2_000])) });
const [SURVEYS, CLOSES] = ["Survey Survey Survey Survey", "Close -> Idle"];

table("leaving", [
  ["a permanent member just closes", inNode(CLOSING), "Close", "Stays"],
  ["so does a founder that still listens", inNode(CLOSING, {}, inStage({ type: "Listening" })), "Close"],
  ["a follower asks everybody", inNode(CLOSING, FOLLOWER, MEMBER), `${SURVEYS} -> Leaving`, "isLeaving: true"],
  ["ten times a second", inNode(tick(100), FOLLOWER, leaving({}, { sinceSurveyMs: 0 })), SURVEYS],
  ["a second close changes no deadline", inNode(CLOSING, FOLLOWER, leaving()), "", "9000"],
  [
    "a leader first transfers to the newest voter",
    inNode(CLOSING, {}, { ...MEMBER, transferDelayMs: 5 }),
    `Transfer ${SURVEYS} -> Leaving`,
    "to: 3",
  ],
  ["that is not leaving", inNode(tick(0), {}, leaving({}, leavers(3))), "Transfer", "to: 2"],
  [
    "and is alive",
    inNode(tick(0), fleet({}, {}, { isConnected: false }, { silentMs: 1_000 }, LEARNER), leaving()),
    "Transfer",
    "to: 2",
  ],
  [
    "a lower appVersion goes before it",
    inNode(tick(0), fleet({}, { appVersion: 2 }, { appVersion: 1 }, { appVersion: 2 }), leaving()),
    "Transfer",
    "to: 3",
  ],
  [
    "a higher priority before that",
    inNode(tick(0), fleet({}, {}, { priority: 1, appVersion: 1 }, {}), leaving()),
    "Transfer",
    "to: 3",
  ],
  [
    "and fitness first",
    inNode(tick(0), fleet({}, { isEligible: false }, {}, { isEligible: false, priority: 1 }), leaving()),
    "Transfer",
    "to: 3",
  ],
  ["a transfer is not repeated at once", inNode(tick(99), {}, leaving({}, { transferDelayMs: 100 })), ""],
  ["and waits for a change", inNode(tick(0), { isChangingMembers: true }, leaving()), ""],
  ["the leader removes a leaver", inNode(asks(B)), "Answer Remove", "id: 2"],
  ["a follower only notes it", inNode(asks(C), FOLLOWER), "Answer", "leavers ="],
  ["not if the rest lacks a live majority", inNode(asks(B), fleet({}, {}, DOWN)), "Answer"],
  ["or has just lost it in a crash", inNode(asks(B), fleet({}, {}, { isConnected: false })), "Answer"],
  ["not itself", inNode(asks(A)), "Answer"],
  ["not a stranger", inNode(asks(D)), "Answer"],
  ["not before its own transfer", inNode(asks(B), {}, leaving()), "Answer"],
  ["unless all are leaving", inNode(asks(B), {}, leaving({}, leavers(3))), "Answer Remove"],
  ["half of the rest is not enough", inNode(surveyed(reports(2, [2, 3]), reports(3, [1, 2, 3])), {}, leaving()), ""],
  [
    "a majority is",
    inNode(surveyed(reports(2, [2, 3])), {}, leaving({ confirmations: new Map([[3, roster(3, 3, 4, 5)]]) })),
    CLOSES,
    "Left",
  ],
  ["the wait ends at the deadline", inNode(tick(9_000), FOLLOWER, leaving()), CLOSES, "TimedOut"],
  ["not before", inNode(tick(8_999), { ...fleet({}, DOWN), isChangingMembers: true }, leaving()), ""],
  ["the last voter lingers", inNode(tick(499), fleet({}), leaving()), ""],
  ["and closes", inNode(tick(500), fleet({}, { ...LEARNER, ...DOWN }), leaving()), CLOSES, "LastVoter"],
  ["unless a learner catches up", inNode(tick(500), fleet({}, LEARNER), leaving()), "", "lingerMs: 2000"],
  ["or a process asks", inNode(asks(D, false), fleet({}), leaving()), "Answer", "lingerMs: 2000"],
  [
    "or the name lists a new address",
    inNode(surveyed(silent(B, SHARED), silent(D, SHARED)), fleet({}), leaving()),
    "",
    "lingerMs: 2000",
  ],
  [
    "old addresses do not count",
    inNode(
      surveyed(silent(B, SHARED), silent(D), silent(D, C), node(D, { leader: null }, SHARED)),
      fleet({}),
      leaving(),
    ),
    "",
  ],
]);

const OTHER = { standing: standing({ clusterId: "other" }) };
const AHEAD = { appVersion: 2 };

table("rejoining and rollouts", [
  [
    "a removed member asks under a new incarnation",
    inNode(tick(1_000), { ...FOLLOWER, isRemoved: true }, { ...MEMBER, sinceSurveyMs: 0 }),
    `${SURVEYS} -> Rejoining`,
    "incarnation: next",
  ],
  [
    "at its bound address if it has no other",
    inNode(tick(1_000), { id: 4 }, { ...REJOINING, sinceSurveyMs: 0 }),
    SURVEYS,
    "bound:70",
  ],
  ["a permanent one does not", inNode(tick(0), { isRemoved: true }), ""],
  ["a roster reveals the removal", inNode(surveyed(reports(2, [1, 2])), { id: 3 }, MEMBER), "-> Rejoining"],
  ["also to an empty node", inNode(surveyed(reports(2, [2])), { clusterId: O.none }, MEMBER), "-> Rejoining"],
  ["not one from before its addition", inNode(surveyed(reports(2, [2]), node(C)), { id: 4 }, MEMBER), ""],
  [
    "not that of another cluster",
    inNode(surveyed(reports(2, [2], OTHER), reports(2, [2], { standing: undefined })), {}, MEMBER),
    "",
  ],
  [
    "or of other founders",
    inNode(surveyed(reports(2, [2], { founders: listOf(D) })), { clusterId: O.none }, MEMBER),
    "",
  ],
  ["not to a permanent member", inNode(surveyed(reports(2, [2]))), ""],
  ["it keeps its data while it waits", inNode(surveyed(node(C)), {}, REJOINING), "", `leads = {${B}`],
  ["also if another cluster admits it", inNode(surveyed(node(C, { ...OTHER, assignedId: 4 })), {}, REJOINING), ""],
  [
    "its own cluster admits it",
    inNode(surveyed(node(C, { assignedId: 4 })), {}, REJOINING),
    "Store Stop -> Idle",
    "successor: next",
  ],
  [
    "before it had a log",
    inNode(surveyed(node(C, { assignedId: 4 })), { clusterId: O.none }, REJOINING),
    "Store Stop -> Idle",
  ],
  ["a leader that cannot write yet transfers", inNode(tick(0), fleet(AHEAD, {}, AHEAD), MEMBER), "Transfer", "to: 2"],
  ["not among equals", inNode(tick(0), fleet(AHEAD, AHEAD), MEMBER), ""],
  ["not against its priority", inNode(tick(0), fleet({ ...AHEAD, priority: 1 }, {}), MEMBER), ""],
  ["not to an unfit voter", inNode(tick(0), fleet(AHEAD, { isEligible: false }), MEMBER), ""],
  ["not if it is permanent", inNode(tick(0), fleet(AHEAD, {}), { transferDelayMs: 5 }), ""],
]);

Deno.test("forming: a node says what it waits for", () => {
  const rows: readonly [Setup, Partial<View>, string?][] = [
    [MEMBER, {}],
    [inStage({ type: "Listening" }), {}, "members of an earlier cluster to dial it, before it founds a new one"],
    [leaving(), {}, "a majority to store its removal"],
    [leaving(), fleet({}), "a process that could take over"],
    [REJOINING, {}, `a leader to admit it again, because it has left or was removed. ${LOST_MAJORITY}`],
    [SETTLING, { leader: O.none }, `a leader. ${LOST_MAJORITY}`],
    [SETTLING, {}, "its promotion to a voter"],
    [SETTLING, { ...fleet({}, {}, {}, DOWN), id: 5 }, "its promotion to a voter"],
    [SETTLING, fleet({}, {}, {}, DOWN, DOWN), "these voters to answer or to be removed: 4, 5"],
    [
      SETTLING,
      { ...members({}, {}, {}, DOWN), ...UPGRADING },
      "these voters to answer or to be removed: 4. If they are gone for good, remove them",
    ],
  ];
  for (const [setup, seen, expected] of rows) assertEquals(O.toUndefined(waitOf(running(setup), view(seen))), expected);
});
