import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { JoinRequest, NodeEvent } from "../../../core/forming/observation.ts";
import type { View } from "../../../core/forming/node_view.ts";
import type { ClusterSummary, ProbeAnswer, ProbeRequest, ProbeResult } from "../../../core/forming/probe.ts";
import { isAtRest } from "../../../core/forming/running.ts";
import type { Rival } from "../../../core/forming/state.ts";
import {
  A,
  B,
  C,
  D,
  DOWN,
  E,
  empty,
  inNode,
  type Input,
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
} from "./fixtures.ts";
import { table } from "./table.ts";

const SOLE = { founders: listOf(A), ...members({}) };
const EMPTY = { isEmpty: true, leader: O.none, clusterId: O.none };
const FOLLOWER = { leader: O.some(2) };
const ONE_DOWN = members({}, {}, DOWN);
const LISTENING: Setup = { stage: { type: "Listening" } };
const seeds = (...seeds: string[]): Setup => ({ config: { seeds } });
const MET: NodeEvent = { type: "MetCluster", address: O.some(B) };
const visit = (to: string, ...founders: string[]): NodeEvent => ({
  type: "Visited",
  visit: { from: D, to, founders: listOf(...founders) },
});
const outage = (refusal?: "Outdated" | "WrongData"): NodeEvent => ({
  type: "Outage",
  refusal: O.fromNullable(refusal),
});
const LATER = { from: 2, voters: [2, 4], members: [2, 4], highestId: 4 };
const STOPS = "Store Stop -> Idle";

table("the node's own data", [
  ["listening ends", inNode({ type: "Listened" }, {}, LISTENING), "AllowCampaign -> Member"],
  ["only once", inNode({ type: "Listened" }), ""],
  [
    "a sole founder that meets its cluster starts over",
    inNode(MET, { ...SOLE, ...EMPTY }, LISTENING),
    STOPS,
    "restarts: true",
  ],
  ["also if it is dialed for a later id", inNode({ type: "Dialed", address: B }, { ...SOLE, ...EMPTY }), STOPS],
  ["or is visited", inNode(visit(A, A), { ...SOLE, ...EMPTY }), STOPS],
  [
    "startNode stops at each start",
    inNode(tick(0), { ...SOLE, ...EMPTY, sawCluster: true }, { config: { startsOver: "Never" } }),
    "Stop -> Idle",
    "restarts: false",
  ],
  ["a new sole founder runs", inNode(tick(0), { ...SOLE, ...EMPTY }), ""],
  ["so does one with a log", inNode(tick(0), { ...SOLE, sawCluster: true }), ""],
  ["one of three founders only remembers", inNode({ type: "MetCluster", address: O.none }, EMPTY), "Store"],
  ["and only once", inNode(MET, { ...EMPTY, sawCluster: true }), ""],
  ["a node with a log need not", inNode(MET), ""],
  ["founders may swap addresses", inNode({ type: "Dialed", address: B }, EMPTY), ""],
  ["a visitor is followed up", inNode(visit(A, A), SOLE), "", `extraAddresses = {${D}: 10000}`],
  [
    "one with a longer list proves no cluster",
    inNode(visit(A, A, B), { ...SOLE, ...EMPTY }, { extraAddresses: new Map([[D, 20_000]]) }),
    "",
  ],
  ["a foreign one is ignored", inNode(visit(A, D, A), SOLE), ""],
  ["so is one that meant another address", inNode(visit(B, A), SOLE), ""],
  [
    "an old copy that leads alone stops",
    inNode(tick(0), { ...members({}, { isVoter: false }), isOldCopy: true }),
    "Stop -> Idle",
  ],
  ["also if it was removed", inNode(tick(0), { ...SOLE, isRemoved: true }), "Store Stop -> Idle"],
  [
    "or sees a later roster without it",
    inNode(surveyed(node(C), node(B, { roster: LATER })), SOLE),
    "Store Stop -> Idle",
  ],
  ["not an earlier one", inNode(surveyed(node(B, { roster: LATER })), { ...SOLE, highestId: 4 }), ""],
  ["not one that has it", inNode(surveyed(node(B, { roster: { ...LATER, members: [1, 4] } })), SOLE), ""],
  ["not another cluster's", inNode(surveyed(node(B, { roster: LATER })), { ...SOLE, clusterId: O.none }), ""],
  [
    "a sole founder with a log follows up a dial for a later id",
    inNode({ type: "Dialed", address: B }, SOLE),
    "",
    "extraAddresses =",
  ],
  ["not while it replays its log", inNode(tick(0), { ...SOLE, isRemoved: true, leader: O.none }), ""],
  ["among others, they refuse it", inNode(tick(0), { isOldCopy: true }), ""],
  ["an outage alone excludes nobody", inNode(outage()), ""],
  ["a refusal does", inNode(outage("WrongData")), "Exclude", "WrongData"],
  ["so does a removal", inNode(outage("Outdated"), { isRemoved: true }), "Exclude", "Removed"],
  ["not with join", inNode(outage(), { isRemoved: true }, { config: { isAddedByOperator: true } }), ""],
  ["not in an ephemeral member", inNode(outage(), { isRemoved: true }, { config: { isEphemeral: true } }), ""],
  ["whose old id may be refused", inNode(outage("WrongData"), {}, { stage: { type: "Rejoining" } }), ""],
]);

const probed = (more: Partial<ProbeRequest> = {}): NodeEvent => ({
  type: "Probed",
  request: O.some({ incarnation: "new", address: null, ...more }),
});
const ANONYMOUS: NodeEvent = { type: "Probed", request: O.none };
const NO = { type: "Outdated", gap: { kind: "cluster", actual: 8, required: 9 } } as const;
const OBJECTED = { objections: new Map([["new", NO], ["other", NO]]) };
const FOUND = { ...seeds(SHARED), joiners: new Map([[SHARED, ["new"]], [A, []]]) };
const removed = (upTo: number, ...ids: number[]) => ({ removed: { upTo, ids: new Set(ids) } });
const rival = (more: Partial<Rival>): Setup => ({
  rivals: new Map([["other", { address: C, ageMs: 0, remainingMs: 5_000, standing: O.none, ...more }]]),
});
const rivalWith = (more: Partial<ClusterSummary>) =>
  rival({ standing: O.some(standing({ clusterId: "other", hasCommands: false, ...more })) });
const UNCHANGED = { content: "Unchanged" } as const;

table("answers", [
  [
    "a leader's",
    inNode(probed(), members({}, {}, {}, {}), { ...FOUND, ...OBJECTED, ownNewAddress: O.some(E) }),
    "Answer",
    `leader: ${E}`,
  ],
  [
    "a follower's",
    inNode(probed(), FOLLOWER, { ...OBJECTED, config: { address: O.some(D) } }),
    "Answer",
    `leader: ${B}`,
  ],
  ["an empty node's", inNode(ANONYMOUS, EMPTY), "Answer", "leader: null"],
  ["a removed node's", inNode(ANONYMOUS, { id: 4 }, { stage: { type: "Rejoining" } }), "Answer", "successor: next"],
  ["to a member", inNode(probed({ incarnation: `at ${B}`, address: B })), "Answer", "assignedId: 2"],
  ["a member's id is taken", inNode(probed({ claimedId: 2 })), "Answer", "isIdTaken: true"],
  [
    "unless nobody has met it",
    inNode(probed({ claimedId: 2 }), { incarnations: new Map(), ...removed(4) }),
    "Answer",
    "isIdTaken: false",
  ],
  ["a removed id is taken", inNode(probed({ claimedId: 4 }), removed(0, 4)), "Answer", "isIdTaken: true"],
  ["so is an ephemeral one", inNode(probed({ claimedId: 4 }), removed(4)), "Answer", "isIdTaken: true"],
  ["a higher one is not", inNode(probed({ claimedId: 5 }), removed(4)), "Answer", "isIdTaken: false"],
  ["a rival without writes may give way", inNode(ANONYMOUS, {}, rivalWith({})), "Answer", "met: [other]"],
  ["one with writes may not", inNode(ANONYMOUS, {}, rivalWith({ hasCommands: true })), "Answer", "met: []"],
  [
    "without writes, a younger one may",
    inNode(ANONYMOUS, UNCHANGED, rivalWith({ foundedAt: 51 })),
    "Answer",
    "met: [other]",
  ],
  ["one of the same age may not", inNode(ANONYMOUS, UNCHANGED, rivalWith({})), "Answer", "met: []"],
  [
    "a node that is behind does not say",
    inNode(ANONYMOUS, { ...UNCHANGED, isCurrent: false }, rivalWith({ foundedAt: 51 })),
    "Answer",
    "met: []",
  ],
  [
    "nor does one that cannot tell",
    inNode(ANONYMOUS, { content: "Unknown" }, rivalWith({ foundedAt: 51 })),
    "Answer",
    "met: []",
  ],
]);

const JOIN = probed({ address: D });
const joiner = (name: string) => empty(D, { incarnation: "new" }, name);
const verified = (
  address: string,
  results: ProbeResult[] = [joiner(address)],
  more: Partial<JoinRequest> = {},
): NodeEvent => ({ type: "Verified", request: { incarnation: "new", address, ...more }, results });
const NAMED_DOWN = members({}, {}, { ...DOWN, address: "pod-3:70" });
const [HOLDS, OBJECTS] = ["Answer HoldVersions", "ReportObjection"];

table("adding and replacing", [
  [
    "the leader probes the node and the silent members",
    inNode(JOIN, members({}, { silentMs: 999 }, { silentMs: 1_000 })),
    `${HOLDS} Verify`,
    `names: [${D}, ${C}]`,
  ],
  ["a request without an address holds the versions", inNode(probed({ appVersion: 1 })), HOLDS],
  ["so does a follower", inNode(JOIN, FOLLOWER), HOLDS],
  ["and a leader that accepts no joins", inNode(JOIN, {}, { config: { acceptsJoins: false } }), HOLDS],
  ["a request for other founders", inNode(probed({ address: D, cluster: "other" })), HOLDS],
  ["a request for another cluster id", inNode(probed({ address: D, clusterId: "other" })), "Answer"],
  [
    "an older release is not added",
    inNode(probed({ address: D, version: 10 }), { minVersion: 11 }),
    `${HOLDS} ${OBJECTS}`,
    "Upgrade the node",
  ],
  [
    "unless the cluster still has its version",
    inNode(probed({ address: D, version: 6 }), { minVersion: 6 }),
    `${HOLDS} Verify`,
  ],
  [
    "nor is an older program",
    inNode(probed({ address: D, appVersion: 1 }), { minAppVersion: 2 }),
    `${HOLDS} ${OBJECTS}`,
  ],
  ["a current one is", inNode(probed({ address: D, appVersion: 2 }), { minAppVersion: 2 }), `${HOLDS} Verify`],
  ["a shared name must lead to the node", inNode(JOIN, {}, seeds(SHARED)), `${HOLDS} ${OBJECTS}`],
  ["it does", inNode(JOIN, {}, FOUND), `${HOLDS} Verify`],
  ["it need not if the node has a name", inNode(probed({ address: "me:70" }), {}, seeds(SHARED)), `${HOLDS} Verify`],
  ["or if it is a member's own name", inNode(JOIN, members({ address: SHARED }, {}), seeds(SHARED)), `${HOLDS} Verify`],
  ["a verified node gets the next id", inNode(verified(D), ONE_DOWN, OBJECTED), "Add", "id: 4"],
  [
    "even if a live member's name leads to it",
    inNode(verified(D, [joiner(D), joiner(B)]), {}, { highestRemovedId: 7 }),
    "Add",
    "id: 8",
  ],
  ["a removed member answers for its successor", inNode(verified(D, [node(D, { successor: "new" })])), "Add"],
  ["not after the leader has changed", inNode(verified(D), FOLLOWER), ""],
  ["not during another change", inNode(verified(D), { isChangingMembers: true }), ""],
  ["not twice", inNode(verified(D), { incarnations: listOf("new") }), ""],
  ["not if another node answers", inNode(verified(D, [empty(D), silent(D)]), {}, OBJECTED), OBJECTS],
  [
    "an objection is reported once",
    inNode(verified(D, []), {}, { objections: new Map([["new", { type: "Unreachable", address: D }]]) }),
    "",
  ],
  [
    "the oldest of 100 is forgotten",
    inNode(verified(D, []), {}, { objections: new Map(Array.from({ length: 100 }, (_, i) => [`${i}`, NO])) }),
    OBJECTS,
    "objections = {1:",
  ],
  ["a live member keeps its address", inNode(verified(C)), OBJECTS, "is running"],
  [
    "a silent one at a fixed address is replaced",
    inNode(verified(C), ONE_DOWN, seeds(A)),
    "Remove",
    "highestRemovedId = 3",
  ],
  ["also at a listed one", inNode(verified(C), ONE_DOWN, seeds(SHARED, C)), "Remove"],
  ["other IP addresses are reused", inNode(verified(C), ONE_DOWN, seeds(SHARED, A)), OBJECTS, "REMOVE 3"],
  [
    "which does not protect an ephemeral member",
    inNode(verified(C), members({}, {}, { ...DOWN, ephemeralExpect: 3 }), seeds(SHARED)),
    "Remove",
  ],
  ["a configured name replaces", inNode(verified("pod-3:70", undefined, { isConfigured: true }), NAMED_DOWN), "Remove"],
  ["one from a lookup does not", inNode(verified("pod-3:70"), NAMED_DOWN), OBJECTS, "--advertise"],
  [
    "nor does a name that merely leads there",
    inNode(verified(D, [joiner(D), joiner("pod-3:70")]), NAMED_DOWN),
    OBJECTS,
  ],
]);

const INCOMPLETE = { hasMetAllListed: false };
const UNMET = { ...ONE_DOWN, incarnations: listOf("a", "b") };
const selfAt = (address: string, name = SHARED) => node(address, { incarnation: `at ${A}` }, name);
const CALM = tick(10_000);
const OTHER: Rival = { address: D, ageMs: 0, remainingMs: 10_000, standing: O.none };
const besideFounder = (address: string | null) =>
  inNode(surveyed(selfAt(A), empty(B, { address }, SHARED)), members({ address: SHARED }), {
    config: { seeds: [SHARED], address: O.some(SHARED) },
  });

table("the survey", [
  ["a healthy list is not probed", inNode(CALM, {}, seeds(A, B, C)), ""],
  ["a shared name is, after 10 s", inNode(CALM, members({}, { address: SHARED }), seeds(SHARED)), "Survey"],
  ["not earlier", inNode(tick(9_999), {}, seeds(SHARED)), ""],
  [
    "after a probe, 1 s is enough",
    inNode(tick(500), {}, { ...seeds(SHARED), hasNewProber: true, sinceSurveyMs: 500 }),
    "Survey",
  ],
  ["less is not", inNode(tick(999), ONE_DOWN, seeds(A)), ""],
  ["a missing member is visited", inNode(tick(1_000), ONE_DOWN, seeds(A)), "Survey", `from: ${A}`],
  ["a shared name is not", inNode(CALM, {}, seeds(SHARED)), "Survey", `{name: ${SHARED}}`],
  ["unless a member is missing", inNode(CALM, ONE_DOWN, seeds(SHARED)), "Survey Survey", `to: ${SHARED}`],
  [
    "or another cluster has answered",
    inNode(tick(1_000), {}, { ...seeds(SHARED), rivals: new Map([["theirs", OTHER]]) }),
    "RaiseAlarm Survey",
    `to: ${SHARED}`,
  ],
  ["without discovery only if it was never met", inNode(CALM, UNMET, INCOMPLETE), "Survey"],
  [
    "and otherwise not",
    inNode(CALM, { ...ONE_DOWN, incarnations: new Map([[2, "b"], [3, "c"]]) }, INCOMPLETE),
    "",
    "hasMetAllListed = true",
  ],
  ["a cluster stays complete", inNode(CALM, UNMET), ""],
  ["a listed address without a member", inNode(CALM, {}, { ...seeds(A, D), ...INCOMPLETE }), "Survey"],
  [
    "one with a later member",
    inNode(CALM, members({}, {}, {}, {}), { ...seeds(A, D), ...INCOMPLETE }),
    "",
    "hasMetAllListed = true",
  ],
  [
    "the node's own name",
    inNode(CALM, members({ address: "a:70" }, { address: "b:70" }), seeds("a:70", "b:70")),
    "Survey",
    "name: a:70",
  ],
  ["an empty node does not visit", inNode(CALM, EMPTY, seeds(D)), "Survey", `{name: ${D}}`],
  ["nor does one without an address", inNode(CALM, { id: 4 }, seeds(D)), "Survey", `{name: ${D}}`],
  [
    "a follow-up is probed until it expires",
    inNode(tick(1_000), {}, { extraAddresses: new Map([[D, 1_001], [E, 1_000]]) }),
    "Survey",
    `{name: ${D}}`,
  ],
  [
    "a seed's joiners are noted",
    inNode(surveyed(empty(D, {}, SHARED), node(B, {}, SHARED), node(E, { successor: "x" }, SHARED)), {}, seeds(SHARED)),
    "",
    `[at ${D}, x]`,
  ],
  [
    "a new IP address",
    inNode(surveyed(node(B, {}, SHARED), selfAt(D)), {}, seeds(SHARED)),
    "Announce",
    `address: ${D}`,
  ],
  ["a second one", inNode(surveyed(selfAt(D), selfAt(A)), {}, seeds(SHARED)), ""],
  ["a configured one stays", inNode(surveyed(selfAt(D)), {}, { config: { seeds: [SHARED], address: O.some(A) } }), ""],
  ["so does a name", inNode(surveyed(selfAt(D)), members({ address: "a:70" }), seeds(SHARED)), ""],
  [
    "the shared name stays while the node is alone",
    inNode(surveyed(selfAt(A)), members({ address: SHARED }), seeds(SHARED)),
    "",
  ],
  [
    "and no longer",
    inNode(surveyed(selfAt(A), empty(B, {}, SHARED)), members({ address: SHARED }), seeds(SHARED)),
    "Announce",
  ],
  ["a configured name stays beside a process with its own", besideFounder("b:70"), ""],
  ["or one that does not know its address yet", besideFounder(null), ""],
  ["not beside one that goes by its IP address", besideFounder(B), "Announce"],
  ["or by the same name", besideFounder(SHARED), "Announce"],
  ["a node without an address takes one", inNode(surveyed(selfAt(D)), { id: 4 }, seeds(SHARED)), "Announce"],
  [
    "from a list only when it rejoins",
    inNode(surveyed(selfAt(D, E)), { id: 4 }, { ...seeds(E), stage: { type: "Rejoining" } }),
    "Announce",
    `address: ${E}`,
  ],
  ["and has found itself", inNode(surveyed(empty(E)), { id: 4 }, { ...seeds(E), stage: { type: "Rejoining" } }), ""],
  ["and has none", inNode(surveyed(selfAt(D, E)), {}, { ...seeds(E), stage: { type: "Rejoining" } }), ""],
  ["not as a member", inNode(surveyed(selfAt(D, E)), { id: 4 }, seeds(E)), ""],
  ["a member has moved", inNode(surveyed(node(D, { incarnation: `at ${C}` })), ONE_DOWN), "Announce", "id: 3"],
  ["and does not know where", inNode(surveyed(node(C, { address: null })), ONE_DOWN), ""],
  ["an empty node has a member's address", inNode(surveyed(joiner(C)), ONE_DOWN), "ReportEmpty"],
  ["it is that member", inNode(surveyed(empty(C)), ONE_DOWN), ""],
  ["that member has never run", inNode(surveyed(joiner(C)), UNMET), ""],
]);

const SUCCESSORS = members({}, {}, {}).members!.slice(1);
const VACANT = { id: 2, founders: listOf(A), members: SUCCESSORS };
const BY_NAME = { ...VACANT, founders: listOf(SHARED) };
const WATCHING = { ...seeds(SHARED), listVacantMs: 1 };
const LONG_VACANT = { ...seeds(D, E), listVacantMs: 3_600_000 };
const UNWATCHED = "sinceSurveyMs = 100";

table("a list that leads to no member", [
  ["is visited every 100 ms", inNode(tick(100), VACANT, seeds(A)), "Survey", `to: ${A}`],
  ["not more often", inNode(tick(99), VACANT, seeds(A)), "", "listVacantMs = 99"],
  ["also under a name", inNode(tick(100), BY_NAME, seeds(SHARED)), "Survey", `to: ${SHARED}`],
  ["for an hour", inNode(tick(100), VACANT, { ...seeds(A), listVacantMs: 3_599_899 }), "Survey"],
  ["and no longer", inNode(tick(100), VACANT, { ...seeds(A), listVacantMs: 3_599_999 }), "", "listVacantMs = 3600000"],
  ["not if the list has grown", inNode(tick(100), VACANT, seeds(A, B)), "", UNWATCHED],
  ["or names another address", inNode(tick(100), VACANT, seeds(B)), "", UNWATCHED],
  ["each of several addresses", inNode(tick(100), {}, seeds(D, E)), "Survey Survey", `vacantList: [${D}, ${E}]`],
  ["also that of a member that is down", inNode(tick(100), ONE_DOWN, seeds(C, D)), "Survey Survey"],
  ["later, the leader visits one a second", inNode(tick(1_000), {}, LONG_VACANT), "Survey", "nextVisit = 1"],
  ["in turn", inNode(tick(1_000), {}, { ...LONG_VACANT, nextVisit: 1 }), "Survey", `to: ${E}`],
  ["and a follower none", inNode(tick(10_000), FOLLOWER, LONG_VACANT), ""],
  ["unless something is amiss", inNode(tick(1_000), FOLLOWER, { ...LONG_VACANT, hasNewProber: true }), "Survey Survey"],
  ["a shared name is not watched", inNode(tick(100), {}, seeds(SHARED)), "", UNWATCHED],
  ["nor a member's alias", inNode(tick(100), {}, { ...seeds(D), membersBySeed: new Map([[D, [3]]]) }), "", UNWATCHED],
  ["until that member has left", inNode(tick(100), {}, { ...seeds(D), membersBySeed: new Map([[D, [4]]]) }), "Survey"],
  [
    "or once a successor has its address",
    inNode(tick(100), { ...VACANT, founders: listOf(B) }, { ...seeds(B), listVacantMs: 1 }),
    "",
    "listVacantMs = 0",
  ],
  [
    "the watch ends if the name leads to a member",
    inNode(surveyed(empty(D, {}, SHARED), node(C, {}, SHARED)), BY_NAME, WATCHING),
    "",
    `membersBySeed = {${SHARED}: [3]}`,
  ],
  ["not to a stranger", inNode(surveyed(node(D, {}, SHARED)), BY_NAME, WATCHING), ""],
]);

const older = (more: Partial<ClusterSummary> = {}, answer: Partial<ProbeAnswer> = {}, name = C): NodeEvent =>
  surveyed(
    node(C, { standing: standing({ clusterId: "other", foundedAt: 49, met: ["ours"], ...more }), ...answer }, name),
  );
const SHORTER = surveyed(node(A, { founders: listOf(A), standing: undefined, leader: null }));
const stranger = (clusterId?: string): NodeEvent => ({
  type: "MetStranger",
  address: C,
  clusterId: O.fromNullable(clusterId),
});
const SOLE_UNCHANGED: Partial<View> = { ...SOLE, ...UNCHANGED };
const SAME = { founders: listOf(A) };
const NAMES = { ...seeds(A, "b:70"), ...INCOMPLETE };
const AGED = { ...seeds(SHARED), ...rival({ ageMs: 60_000 }) };

const elsewhere = (address: string, more: Partial<ProbeAnswer> = {}) =>
  surveyed(node(address, { founders: listOf(D, E), standing: standing({ clusterId: "other" }), ...more }));

const GIVES_WAY = "StoreGaveWay Stop -> Idle";

table("two clusters", [
  ["an empty founder follows a fellow founder into another cluster", inNode(elsewhere(B), EMPTY), GIVES_WAY],
  ["not a stranger", inNode(elsewhere(D), EMPTY), ""],
  ["nor into one without a log", inNode(elsewhere(B, { standing: undefined }), EMPTY), ""],
  ["it stays in its own", inNode(elsewhere(B, { founders: listOf(A, B, C) }), EMPTY), ""],
  ["and so does a founder with a log", inNode(elsewhere(B)), ""],
  [
    "a longer list gives way at once",
    inNode(SHORTER, { ...UNCHANGED, ...EMPTY, hadTerms: false }, INCOMPLETE),
    GIVES_WAY,
    "isGrowth: true",
  ],
  ["not after a change", inNode(SHORTER, {}, INCOMPLETE), ""],
  ["not once it has had all its members", inNode(SHORTER, UNCHANGED), ""],
  ["not to an empty node", inNode(surveyed(empty(A, SAME)), UNCHANGED, INCOMPLETE), ""],
  ["the shorter list never does", inNode(older(), SOLE_UNCHANGED), "", "rivals ="],
  ["unless its seeds lead to the other", inNode(older(), SOLE_UNCHANGED, seeds(A, B, C)), GIVES_WAY],
  [
    "a younger cluster gives way and counts its requests",
    inNode(older(), { ...UNCHANGED, requestCount: 1 }, INCOMPLETE),
    GIVES_WAY,
    "acknowledged: 1",
  ],
  ["not with a change", inNode(older(), {}, INCOMPLETE), ""],
  ["not if it is established", inNode(older(), UNCHANGED), ""],
  ["not at the same age", inNode(older({ foundedAt: 50 }), UNCHANGED, INCOMPLETE), ""],
  ["not before the other has met it", inNode(older({ met: [] }), UNCHANGED, INCOMPLETE), ""],
  ["not to a node that is behind", inNode(older({ hasCommands: undefined }), UNCHANGED, INCOMPLETE), ""],
  ["not to a foreign cluster", inNode(older({}, { founders: listOf(D), leader: D }), UNCHANGED, INCOMPLETE), ""],
  ["not without a cluster id", inNode(older(), EMPTY), ""],
  [
    "a write speaks for its cluster",
    inNode(older({ hasCommands: false }), {}, rivalWith({ hasCommands: true })),
    "",
    "hasCommands: true",
  ],
  [
    "a sole founder gives way by the dates",
    inNode(older({ restoredAt: undefined }, SAME), SOLE_UNCHANGED, seeds("a:70", "b:70")),
    GIVES_WAY,
  ],
  ["not to a restore drill", inNode(older({ restoredAt: 50 }, SAME), SOLE_UNCHANGED), ""],
  ["nor to that of an older release", inNode(older({ foundedAt: 0, restoredAt: undefined }, SAME), SOLE_UNCHANGED), ""],
  ["names need a minute", inNode(older(), UNCHANGED, { ...NAMES, ...rival({ ageMs: 59_999 }) }), ""],
  ["which has passed", inNode(older(), UNCHANGED, { ...NAMES, ...rival({ ageMs: 60_000 }) }), GIVES_WAY],
  ["a shared name must still lead there", inNode(older(), UNCHANGED, AGED), ""],
  ["it does", inNode(older({}, {}, SHARED), UNCHANGED, AGED), GIVES_WAY],
  ["a refused peer is followed up", inNode(stranger()), "", "45000"],
  ["one with the same founders is a rival", inNode(stranger("other")), "", "rivals ="],
  [
    "a refusal does not prolong a rival that probes reach",
    inNode(stranger("other"), {}, {
      rivals: new Map([["other", { ...OTHER, remainingMs: 1, standing: O.some(standing({})) }]]),
    }),
    "",
    "remainingMs: 10000",
  ],
  ["a rival raises the alarm", inNode(tick(5_000), {}, rival({})), "RaiseAlarm", "ageMs: 5000"],
  ["until it is forgotten", inNode(tick(5_001), {}, rival({})), "", "rivals = {}"],
]);

const terms = (current: number, min: number): Partial<View> => ({ terms: { current, min } });

table("the fences of another cluster", [
  ["its date is stored", inNode(older(), terms(2, 0)), "Store", "minTerm: 50"],
  ["or its later term", inNode(older({ term: 70 }), terms(2, 50)), "Store", "minTerm: 71"],
  ["only once", inNode(older(), terms(2, 50)), ""],
  ["not below the own term", inNode(older(), terms(50, 0)), ""],
  ["not without a job", inNode(older(), terms(2, 0), { config: { isProgram: false } }), ""],
  ["not that of a foreign cluster", inNode(older({}, { founders: listOf(D), leader: D }), terms(2, 0)), ""],
  ["the term of an old copy", inNode({ type: "MetRefusedTerm", term: 70 }, terms(2, 0)), "Store", "minTerm: 70"],
  ["unless no fence could hold it", inNode({ type: "MetRefusedTerm", term: 2 ** 51 }, terms(2, 0)), ""],
  ["a joining process learns it", inNode(ANONYMOUS, terms(49, 50)), "Answer", "minTerm: 50"],
  ["until the term has risen", inNode(ANONYMOUS, terms(50, 50)), "Answer", "hasFoundProber: false, minAppVersion"],
]);

const OUTDATED: Setup = { stage: { type: "Rejoining" }, config: { versions: { appVersion: 1 } } };

table("a removed member after a rollout", [
  ["stops if it is outdated", inNode(surveyed(node(B, { minAppVersion: 2 })), {}, OUTDATED), "Stop -> Idle"],
  ["not if it is current", inNode(surveyed(node(B, { minAppVersion: 1 })), {}, OUTDATED), ""],
  ["nor for another cluster", inNode(elsewhere(D, { minAppVersion: 2 }), {}, OUTDATED), ""],
]);

Deno.test("forming: a member is at rest unless a rule waits for the time", () => {
  const waiting: Setup[] = [
    LISTENING,
    { hasNewProber: true },
    { extraAddresses: new Map([[D, 1]]) },
    { listVacantMs: 1 },
    { leavers: new Map([[2, 1]]), extraAddresses: new Map([[D, 1]]) },
    { rivals: new Map([["theirs", OTHER]]), extraAddresses: new Map([[D, 1]]) },
  ];
  assertEquals([isAtRest(running()), waiting.map(running).some(isAtRest)], [true, false]);
});

/** Under a shared name, the survey has found these empty processes. */
const found = (...joiners: string[]) => ({ ...seeds(SHARED), joiners: new Map([[SHARED, joiners]]) });
const CROWD = found("a", "b", "c", "d");
const inquiry = (incarnation: string) => ({ type: "Probed", request: O.some({ incarnation, address: null }) }) as const;

table("a crowd under a shared name", [
  ["does not hurry for a missing member", inNode(tick(1_000), ONE_DOWN, CROWD), ""],
  ["unless half are missing", inNode(tick(1_000), members({}, {}, DOWN, DOWN), CROWD), "Survey Survey Survey"],
  ["six processes are no crowd", inNode(tick(1_000), ONE_DOWN, found("a", "b", "c", `at ${B}`)), "Survey Survey"],
  ["nor is a list", inNode(tick(1_000), ONE_DOWN, { ...CROWD, ...seeds(A) }), "Survey"],
  ["its leader hurries to find a new process", inNode(inquiry("e"), {}, CROWD), "Answer", "hasNewProber = true"],
  ["but not one that it has found", inNode(inquiry("a"), {}, CROWD), "Answer"],
  ["which cancels no survey", inNode(inquiry("a"), {}, { ...CROWD, hasNewProber: true }), "Answer"],
  ["a follower does not hurry", inNode(inquiry("e"), { leader: O.some(2) }, CROWD), "Answer"],
]);

function meetsCopy(answer: Partial<ProbeAnswer> = {}, seen: Partial<View> = {}): Input {
  const copy = { incarnation: `at ${A}`, startToken: "other", founders: listOf(A), names: [SHARED], ...answer };
  return inNode(surveyed(node(B, copy, SHARED)), { ...SOLE, ...seen }, {
    config: { seeds: [SHARED], address: O.some(A) },
  });
}

table("copies of a directory", [
  ["a sole voter stops beside its copy, and stores nothing", meetsCopy(), "Stop -> Idle", B],
  ["it may answer at several addresses itself", meetsCopy({ startToken: "latest" }), ""],
  ["an older release proves nothing", meetsCopy({ startToken: undefined }), ""],
  ["another directory is no copy", meetsCopy({ incarnation: "learner" }), ""],
  ["a recovered copy is another cluster", meetsCopy({ standing: standing({ clusterId: "other" }) }), "", "rivals"],
  ["stale DNS may lead to a copy in another deployment", meetsCopy({ names: ["staging:70"] }), ""],
  ["among several voters, the peers refuse a copy", meetsCopy({}, members({}, {}, {})), ""],
  ["a copy without a leader is watched", meetsCopy({ leader: null }), "", "extraAddresses"],
  ["a node stops before it leads, if it can", meetsCopy({}, { leader: O.none }), "Stop -> Idle"],
]);

const FOUNDING: Setup = { stage: { type: "Founding" } };
const UNFOUNDED = { isEmpty: true, hadTerms: false, leader: O.none };
const ONE_ABSENT = { ...UNFOUNDED, ...members({}, {}, { isConnected: false }) };
const FOUNDS = "RememberFounders AllowCampaign -> Member";

table("the first start", [
  ["all founders have met", inNode(tick(0), UNFOUNDED, FOUNDING), FOUNDS],
  ["one is absent", inNode(tick(0), ONE_ABSENT, FOUNDING), ""],
  ["one misses another", inNode(tick(0), { ...UNFOUNDED, ...members({}, { missesFounders: true }, {}) }, FOUNDING), ""],
  ["another founder has campaigned", inNode(tick(0), { ...ONE_ABSENT, hadTerms: true }, FOUNDING), FOUNDS],
  ["another founder has the data", inNode(tick(0), { ...ONE_ABSENT, sawCluster: true }, FOUNDING), FOUNDS],
]);
