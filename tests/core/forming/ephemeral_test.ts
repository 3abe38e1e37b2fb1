import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { waitOf } from "../../../core/forming/ephemeral.ts";
import type { Presence } from "../../../core/forming/handshake.ts";
import type { NodeEvent } from "../../../core/forming/observation.ts";
import type { MemberView, View } from "../../../core/forming/node_view.ts";
import { clusterFacts, ownPresence } from "../../../core/forming/presence.ts";
import type { ProbeAnswer } from "../../../core/forming/probe.ts";
import { LOST_MAJORITY } from "../../../effects/runtime/findings/lost_majority.ts";
import type { Leaving, Stage } from "../../../core/forming/stages.ts";
import { describeMemberWait } from "../../../effects/runtime/node/forming/member_waits.ts";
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
    {
      type: "Leaving",
      remainingMs: 9_000,
      lingerMs: 500,
      transferMs: 0,
      known: [A, B, C],
      confirmations: new Map(),
      ...stage,
    },
    more,
  );
const FOLLOWER = { leader: O.some(2) };
const LEARNER = { isVoter: false };
const UPGRADING = { supports: { ephemeralMembers: false, presence: false } };
const declares = (more: Partial<Presence>): Partial<MemberView> => ({
  presence: O.some({ isYoung: false, isLeaving: false, dead: [], ...more }),
});
const YOUNG = declares({ isYoung: true });
const LONG_RUNNING = declares({ isYoung: true, isLongRunning: true });
const LEAVES = declares({ isLeaving: true });
const NEWCOMER = { ...YOUNG, ...LEARNER, isPromotable: true };
const CLOSING: NodeEvent = { type: "Closing" };

table("readiness", [
  ["a voter among the expected number is ready", inNode(tick(0), fleet({}, {}, DOWN), SETTLING), "-> Member"],
  ["a learner is not", inNode(tick(0), fleet(LEARNER, {}), SETTLING), ""],
  ["nor is a node that has not applied its addition", inNode(tick(0), { id: 4 }, SETTLING), ""],
  ["nor a voter of a joint configuration", inNode(tick(0), { isJoint: true }, SETTLING), ""],
  ["a demoted voter is no longer", inNode(tick(0), { awaitsPromotion: true }, MEMBER), "-> Settling"],
  ["a permanent learner never settles", inNode(tick(0), { awaitsPromotion: true }), ""],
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
    "Reconfigure",
    "2: Silent",
  ],
  ["not earlier", inNode(tick(99), fleet({}, DOWN, {}, {}), silentFor(9_900)), "", "9999"],
  ["a message resets the time", inNode(tick(1), fleet({}, {}, {}, {}), DUE), "", "silences = {}"],
  ["also between two ticks", inNode(tick(1), fleet({}, { silentMs: 1_500 }, {}, {}), DUE), "", "2: 1500"],
  [
    "a follower counts too",
    inNode(tick(1), { ...fleet({}, DOWN, {}, {}), leader: O.some(3) }, silentFor(9_999)),
    "",
    "2: 10000",
  ],
  ["an election pauses the count", inNode(tick(1), { ...fleet({}, DOWN), leader: O.none }, silentFor(5)), ""],
  ["so does a silent leader", inNode(tick(1), { ...fleet({}, DOWN), ...FOLLOWER }, silentFor(5)), ""],
  ["a new leader takes a peer's word", inNode(tick(0), fleet({}, DOWN, declares({ dead: [2] }), {})), "Reconfigure"],
  ["unless it has heard the member", inNode(tick(0), fleet({}, { silentMs: 9_999 }, declares({ dead: [2] }), {})), ""],
  ["or the peer is silent", inNode(tick(0), fleet({}, DOWN, { ...declares({ dead: [2] }), ...DOWN }, {}, {})), ""],
  ["an expected voter stays", inNode(tick(1), fleet({}, DOWN, {}, LEARNER), DUE), ""],
  ["a learner does not", inNode(tick(1), fleet({}, { ...DOWN, ...LEARNER }), DUE), "Reconfigure"],
  ["one change at a time", inNode(tick(1), { ...fleet({}, DOWN, {}, {}), isChangingMembers: true }, DUE), ""],
  ["including its second half", inNode(tick(1), { ...fleet({}, DOWN, {}, {}), isJoint: true }, DUE), ""],
]);

const JOINED = { ...fleet({}, {}, {}, {}), id: 4 };

table("ages", [
  ["a member is established after 30 s", inNode(tick(0), { ...JOINED, uptimeMs: 30_000 }, MEMBER), "Store"],
  ["not earlier", inNode(tick(0), { ...JOINED, uptimeMs: 29_999 }, MEMBER), ""],
  [
    "not while it cannot read the state",
    inNode(tick(0), { ...JOINED, uptimeMs: 90_000, canReadState: false }, MEMBER),
    "",
  ],
  ["only once", inNode(tick(0), { ...JOINED, uptimeMs: 30_000, isEstablished: true }, MEMBER), ""],
  ["a founder always is", inNode(tick(0), { uptimeMs: 30_000 }, MEMBER), ""],
  ["so is a permanent member", inNode(tick(0), { ...JOINED, uptimeMs: 30_000 }), ""],
  [
    "two of three newcomers get a vote",
    inNode(tick(0), fleet({}, {}, {}, NEWCOMER, NEWCOMER, NEWCOMER)),
    "Reconfigure",
    "promote: [4, 5]",
  ],
  [
    "a young leader counts itself",
    inNode(tick(0), { ...fleet({}, {}, {}, {}, YOUNG, NEWCOMER), id: 4, leader: O.some(4) }, MEMBER),
    "",
  ],
  [
    "long-running voters stand in for established ones",
    inNode(tick(0), fleet({}, LONG_RUNNING, LONG_RUNNING, NEWCOMER, NEWCOMER, NEWCOMER)),
    "Reconfigure",
    "promote: [4, 5]",
  ],
  ["a voter that was never heard counts as young", inNode(tick(0), fleet({}, {}, {}, DOWN, YOUNG, NEWCOMER)), ""],
  [
    "a learner that has just crashed gets no vote",
    inNode(tick(0), fleet({}, { ...NEWCOMER, isConnected: false }, {})),
    "",
  ],
  [
    "a demotion accompanies a removal",
    inNode(tick(0), fleet({}, {}, {}, LEAVES, YOUNG, YOUNG, YOUNG)),
    "Reconfigure",
    "demote: [7], remove: {4: Leaving}",
  ],
]);

Deno.test("forming: a member without a declaration is young only if it is ephemeral, has joined and was never heard", () => {
  const all = fleet({}, DOWN, {}, DOWN, { ...DOWN, ephemeralExpect: 0 }, { ...DOWN, silentMs: 60_000 }, {});
  assertEquals(clusterFacts(running(), view(all), 1).members.filter(({ isYoung }) => isYoung).map(({ id }) => id), [4]);
});

Deno.test("forming: an ephemeral member declares its age, its leaving and the dead members", () => {
  const state = running(leaving({}, { silences: new Map([[2, 10_000], [3, 9_999]]) }));
  assertEquals(ownPresence(state, view(JOINED)), { isYoung: true, isLeaving: true, dead: [2] });
  assertEquals(ownPresence(state, view({ ...JOINED, uptimeMs: 29_999 })).isLongRunning, undefined);
  assertEquals(ownPresence(state, view({ ...JOINED, uptimeMs: 30_000 })).isLongRunning, true);
  assertEquals(ownPresence(running(MEMBER), view({ uptimeMs: 30_000 })), {
    isYoung: false,
    isLeaving: false,
    dead: [],
  });
});

const asks = (address: string, isLeaving = true): NodeEvent => ({
  type: "Probed",
  request: O.some({ incarnation: `at ${address}`, address: null, isLeaving }),
});
const roster = (from: number, ...voters: number[]) => ({ from, voters, members: voters, highestId: 3 });
const reports = (from: number, voters: number[], more: Partial<ProbeAnswer> = {}) =>
  node(B, { roster: roster(from, ...voters), ...more });
const leavers = (...ids: number[]): Setup => ({ leavers: new Map(ids.map((id) => [id, 2_000])) });
const SURVEYS = "Survey Survey Survey Survey";
const CLOSES = "Close -> Idle";
const DECLARED: NodeEvent = { type: "Declared", roster: O.none };
const follows = (...peers: Partial<MemberView>[]) => ({ ...fleet({}, ...peers), ...FOLLOWER });
const ASKING = leaving({}, { sinceSurveyMs: 0 });

table("leaving", [
  ["a permanent member just closes", inNode(CLOSING), "Close", "Stays"],
  ["so does a founder that still listens", inNode(CLOSING, {}, inStage({ type: "Listening" })), "Close"],
  ["a connected follower sends no probe", inNode(CLOSING, FOLLOWER, MEMBER), "-> Leaving"],
  [
    "it asks a member that it does not reach",
    inNode(tick(100), follows({}, { isConnected: false }), ASKING),
    "Survey",
    C,
  ],
  ["or hear", inNode(tick(100), follows({}, { silentMs: 2_000 }), ASKING), "Survey", "isLeaving: true"],
  ["but no other leaver", inNode(tick(100), follows(LEAVES, { ...LEAVES, ...DOWN }), ASKING), ""],
  ["it asks the list if it reaches nobody", inNode(tick(100), follows(DOWN, LEAVES), ASKING), "Survey Survey", SHARED],
  [
    "or does not know a remaining voter",
    inNode(tick(100), FOLLOWER, leaving({ confirmations: new Map([[3, roster(3, 3, 4)]]) }, { sinceSurveyMs: 0 })),
    "Survey",
    SHARED,
  ],
  ["or leads", inNode(CLOSING, {}, MEMBER), "Survey -> Leaving", SHARED],
  ["a second close changes no deadline", inNode(CLOSING, FOLLOWER, leaving()), "", "9000"],
  ["a leader waits for its transfer", inNode(tick(4_999), {}, leaving()), ""],
  ["and removes itself if that fails", inNode(tick(5_000), {}, leaving()), "Reconfigure", "1: Leaving"],
  [
    "a learner cannot take over",
    inNode(tick(0), fleet({}, NEWCOMER), leaving()),
    "Reconfigure",
    "[2], demote: [], remove: {}",
  ],
  ["the leader removes a leaver", inNode(DECLARED, fleet({}, LEAVES, {})), "Reconfigure", "2: Leaving"],
  ["also one that asks in a probe", inNode(asks(B)), "Answer Reconfigure", "2: Leaving"],
  ["and a learner", inNode(asks(C), fleet({}, {}, LEARNER)), "Answer Reconfigure", "3: Leaving"],
  ["a learner is no remaining voter", inNode(asks(B), fleet({}, {}, DOWN, LEARNER)), "Answer"],
  [
    "a connection confirms the removal",
    inNode({ ...DECLARED, roster: O.some(roster(2, 2)) }, FOLLOWER, leaving()),
    CLOSES,
    "Left",
  ],
  [
    "not while the configuration is joint",
    inNode({ ...DECLARED, roster: O.some({ ...roster(2, 2), members: [1, 2, 3] }) }, FOLLOWER, leaving()),
    "",
  ],
  ["a follower only notes it", inNode(asks(C), FOLLOWER), "Answer", "leavers ="],
  ["not if the rest lacks a live majority", inNode(asks(B), fleet({}, {}, DOWN)), "Answer"],
  ["or has just lost it in a crash", inNode(asks(B), fleet({}, {}, { isConnected: false })), "Answer"],
  ["not itself", inNode(asks(A)), "Answer"],
  ["not a stranger", inNode(asks(D)), "Answer"],
  ["not before its own transfer", inNode(asks(B), {}, leaving()), "Answer"],
  ["unless all are leaving", inNode(asks(B), {}, leaving({}, leavers(3))), "Answer Reconfigure"],
  ["half of the rest is not enough", inNode(surveyed(reports(2, [2, 3]), reports(3, [1, 2, 3])), {}, leaving()), ""],
  [
    "a majority is",
    inNode(surveyed(reports(2, [2, 3])), {}, leaving({ confirmations: new Map([[3, roster(3, 3, 4, 5)]]) })),
    CLOSES,
    "Left",
  ],
  ["the wait ends at the deadline", inNode(tick(9_000), FOLLOWER, leaving()), CLOSES, "TimedOut"],
  ["not before", inNode(tick(8_999), { ...fleet({}, DOWN), isChangingMembers: true }, leaving()), ""],
  [
    "the last voter keeps watching a vacant list",
    inNode(tick(100), fleet({}), { ...ASKING, config: { isEphemeral: true, seeds: [D] } }),
    "Survey",
    "vacantList",
  ],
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

table("rejoining", [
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
  ["it keeps its data while it waits", inNode(surveyed(node(C)), {}, REJOINING), "", `extraAddresses = {${B}`],
  ["also if another cluster admits it", inNode(surveyed(node(C, { ...OTHER, assignedId: 4 })), {}, REJOINING), ""],
  [
    "its own cluster admits it",
    inNode(surveyed(node(C, { assignedId: 4 })), {}, REJOINING),
    "StoreGaveWay Stop -> Idle",
    "successor: next",
  ],
  [
    "before it had a log",
    inNode(surveyed(node(C, { assignedId: 4 })), { clusterId: O.none }, REJOINING),
    "StoreGaveWay Stop -> Idle",
  ],
]);

Deno.test("forming: a node says what it waits for", () => {
  const rows: readonly [Setup, Partial<View>, string?][] = [
    [MEMBER, {}],
    [inStage({ type: "Listening" }), {}, "members of an earlier cluster to dial it, before it founds a new one"],
    [leaving(), {}, "a majority to store its removal"],
    [leaving(), fleet({}), "a process that could take over"],
    [REJOINING, {}, `a leader to admit it again, because it has left or was removed. ${LOST_MAJORITY}`],
    [SETTLING, { leader: O.none }, `a leader. ${LOST_MAJORITY}`],
    [
      SETTLING,
      { ...fleet({}, {}, {}, YOUNG, YOUNG, LEARNER), id: 6 },
      "its promotion to a voter. Until it has run for 30 s, the majority must not depend on it",
    ],
    [SETTLING, {}, "its promotion to a voter"],
    [SETTLING, { ...fleet({}, {}, {}, DOWN), id: 5 }, "its promotion to a voter"],
    [SETTLING, fleet({}, {}, {}, DOWN, DOWN), "these voters to answer or to be removed: 4, 5"],
    [
      SETTLING,
      { ...members({}, {}, {}, DOWN), ...UPGRADING },
      "these voters to answer or to be removed: 4. If they are gone for good, remove them",
    ],
  ];
  for (const [setup, seen, expected] of rows) {
    assertEquals(O.toUndefined(O.map(describeMemberWait)(waitOf(running(setup), view(seen)))), expected);
  }
});
