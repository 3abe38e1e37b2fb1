import * as O from "fp-ts/lib/Option.js";
import type { Observation } from "../../../core/forming/observation.ts";
import type { ProbeAnswer, ProbeResult } from "../../../core/forming/probe.ts";
import { idle } from "../../../core/forming/state.ts";
import type { Config } from "../../../core/forming/config.ts";
import type { Stored } from "../../../core/forming/stored.ts";
import {
  A,
  after,
  B,
  C,
  D,
  E,
  empty,
  type Input,
  listOf,
  node,
  opened,
  placeOf,
  PROGRAM,
  SHARED,
  silent,
  standing,
} from "./fixtures.ts";
import { table } from "./table.ts";

type Start = Partial<Config> & { readonly stored?: Stored; readonly canResolve?: boolean };

/** The process at A begins a search, and sees the observations. The last step is tested. */
function search({ canResolve = true, stored, ...config }: Start, ...later: Observation[]): Input {
  const began: Observation = {
    type: "SearchBegan",
    stored: { incarnation: `at ${A}`, ...stored },
    boundAddress: A,
    canResolve,
  };
  const all = [began, ...later];
  return () => [after(idle({ ...PROGRAM, ...config }), ...all.slice(0, -1)), all.at(-1)!];
}

const roundAt = (waitedMs: number, ...results: ProbeResult[]): Observation => ({ type: "Round", results, waitedMs });
const round = (...results: ProbeResult[]): Observation => roundAt(0, ...results);
const dialed = (address: string): Observation => ({ type: "Dialed", address });
const visit = (...founders: string[]): Observation => ({
  type: "Visited",
  visit: { from: D, to: A, founders: listOf(...founders) },
});
const probedBy = (address: string): Observation => ({
  type: "Probed",
  request: O.some({ incarnation: `at ${address}`, address: null }),
});

const ID = { claim: O.some(placeOf(1, A, B, C)), address: O.some(A) };
const MET = { ...ID, stored: { sawCluster: true } };
const LIST = { seeds: [A, B, C] };
const NAME = { seeds: [SHARED] };
const PODS = ["pod-1:70", "pod-2:70"];
const [WAITS, MEETS, KEEPS, PLACED] = ["Wait Probe", "Store Wait Probe", "StartNode -> Idle", "Identify StartNode"];
const ORIGINAL = node(B, { founders: listOf(A, B) });

table("asking", [
  ["a process with an id asks the others", search(ID), "Ask -> Asking", "claimedId: 1"],
  ["unless it has met a cluster", search(MET), "Probe -> Searching"],
  ["nobody objects", search(ID, round(silent(B), node(C, { isIdTaken: false }))), KEEPS],
  ["the id is taken", search(ID, round(empty(B), node(C, { isIdTaken: true }))), "Store Probe -> Searching"],
  [
    "an older release knows its incarnation",
    search(ID, round(node(C, { incarnations: listOf("x") }))),
    "Store Probe -> Searching",
  ],
  ["the list has grown", search(ID, round(ORIGINAL)), "Store Probe -> Searching"],
  ["an empty node cannot object", search(ID, round(empty(B, { isIdTaken: true }))), KEEPS],
  ["nor can a foreign one", search(ID, round(node(B, { founders: listOf(A, D), isIdTaken: true }))), KEEPS],
  ["a caller is asked too", search(ID, dialed(D), dialed(E), round(silent(B), silent(E))), "Ask", D],
  ["but only once", search(ID, dialed(D), round(silent(B), silent(D))), KEEPS],
  ["it waits for 30 s", search(MET, roundAt(29_999, node(B))), WAITS],
  ["and then fails", search(MET, roundAt(30_000, node(B))), "Fail -> Idle", "has lost its data"],
  ["an appended process waits for 120 s", search(MET, round(empty(C), ORIGINAL), roundAt(119_999)), WAITS],
  ["and then fails too", search(MET, roundAt(120_000, ORIGINAL)), "Fail -> Idle", "was appended"],
  [
    "an original without a leader gets 30 s",
    search(MET, roundAt(30_000, node(B, { founders: listOf(A), leader: null }))),
    "Fail -> Idle",
  ],
  ["a process without an id waits for good", search(LIST, roundAt(1e9)), WAITS],
]);

const ALONE = { founders: listOf(A) };
const SELF = empty(A, { ...ALONE, incarnations: listOf(`at ${A}`) });

table("callers", [
  ["a caller becomes a contact", search(LIST, dialed(D)), "", `contacts = [${D}]`],
  ["a listed one need not", search(LIST, dialed(B)), ""],
  ["under names it may be foreign", search({ seeds: [A, PODS[0]] }, dialed(D)), ""],
  ["but a sole founder has nobody else", search({ seeds: PODS, expect: O.some(1) }, dialed(D)), "", D],
  ["also with an id", search({ ...MET, claim: O.some(placeOf(1, SHARED)) }, dialed(D)), "", D],
  ["a visitor with the same founders counts", search(LIST, visit(A, B, C)), "", D],
  ["another does not", search(LIST, visit(A, B)), ""],
  [
    "a caller's cluster is joined",
    search({ seeds: [A] }, dialed(D), round(SELF, node(D, ALONE), node(E, ALONE))),
    MEETS,
    `contacts: [${D}]`,
  ],
  [
    "a silent caller prevents the founding",
    search({ seeds: [A] }, round(SELF), dialed(D), round(SELF)),
    WAITS,
    "has dialed",
  ],
  [
    "a caller without a cluster does not",
    search({ seeds: [A] }, round(SELF), dialed(D), round(SELF, node(D, { ...ALONE, standing: undefined }))),
    PLACED,
  ],
  [
    "nor does a foreign node at its address",
    search({ seeds: [A] }, round(SELF), dialed(D), round(SELF, node(D, { founders: listOf(D) }))),
    PLACED,
  ],
  [
    "a prober that the list leads to",
    search(LIST, round(empty(B), empty(D)), probedBy(B)),
    "Answer",
    "hasFoundProber: true",
  ],
  ["another prober", search(LIST, round(empty(B), empty(D)), probedBy(D)), "Answer", "hasFoundProber: false"],
  ["an anonymous one", search(LIST, { type: "Probed", request: O.none }), "Answer"],
  ["other observations are ignored", search(LIST, opened()), ""],
]);

const OTHER = { standing: standing({ clusterId: "other" }) };
const under = (address: string, more: Partial<ProbeAnswer> = {}) =>
  empty(address, { names: [SHARED], hasFoundProber: true, ...more }, SHARED);
const nodeUnder = (address: string, more: Partial<ProbeAnswer> = {}) =>
  node(address, { names: [SHARED], ...more }, SHARED);
const atPod = (more: Partial<ProbeAnswer>) => round(node(B, { founders: listOf(D, E), ...more }, PODS[1]));

const COFOUNDER = { assignedId: 1, founders: listOf(A, B), leader: null, standing: undefined };

table("joining", [
  ["a founder without a log assigns an id", search(NAME, round(nodeUnder(B, COFOUNDER))), PLACED],
  [
    "also beside another node without one",
    search(NAME, round(nodeUnder(B, COFOUNDER), nodeUnder(C, { standing: undefined }))),
    PLACED,
  ],
  [
    "but an existing cluster comes first",
    search(NAME, round(nodeUnder(B, COFOUNDER), nodeUnder(C), nodeUnder(D, { standing: undefined }))),
    MEETS,
    "a cluster exists",
  ],
  [
    "unless that founder's cluster exists too",
    search(NAME, round(nodeUnder(D, COFOUNDER), nodeUnder(B, { ...COFOUNDER, ...OTHER }), nodeUnder(C))),
    PLACED,
  ],
  ["the members and the leader get the request", search(LIST, round(empty(A), node(C))), MEETS, "isConfigured: true"],
  [
    "an address from a lookup is not configured",
    search({ ...LIST, address: O.some(D) }, round(empty(A), node(C))),
    MEETS,
    "isConfigured: false",
  ],
  [
    "an ephemeral process declares its size",
    search({ ...LIST, isEphemeral: true }, round(empty(A), node(B))),
    MEETS,
    "ephemeralExpect: 3",
  ],
  [
    "an assigned id ends the search",
    search(LIST, round(empty(A), node(B, { assignedId: 4, incarnations: listOf("x") }))),
    PLACED,
    "incarnations: {}",
  ],
  [
    "a founder inherits the incarnations",
    search(LIST, round(node(B, { assignedId: 1, incarnations: listOf("x") }))),
    PLACED,
    "1: x",
  ],
  [
    "a wait names the cluster",
    search(MET, round(node(C, { leader: null }), node(B))),
    WAITS,
    `met: {address: ${B}, clusterId: ours, leader: ${B}}`,
  ],
  ["the leader objects", search(MET, round(node(C), node(B, { objection: "no" }))), WAITS, "reason: no"],
  ["there is no leader", search(MET, round(node(B, { leader: null }))), WAITS, "raftfold status"],
  [
    "nor among ephemeral members",
    search({ ...LIST, isEphemeral: true }, round(empty(A), node(B, { leader: null }))),
    MEETS,
    "scale to zero",
  ],
  ["two clusters get no request", search(MET, round(node(B), node(C, OTHER))), WAITS, "different clusters"],
  [
    "a node without a cluster id fits its name",
    search(MET, round(node(D, { ...OTHER, ...ALONE }), node(B, { standing: undefined }), node(C), node(E))),
    WAITS,
    "not added",
  ],
  [
    "an outdated program fails",
    search({ ...MET, versions: { appVersion: 1 } }, round(node(B), node(C, { minAppVersion: 2 }))),
    "Fail -> Idle",
  ],
  [
    "a current one does not",
    search({ ...MET, versions: { appVersion: 2 } }, round(node(C, { minAppVersion: 2 }))),
    WAITS,
  ],
  ["a cluster that has vanished gets no request", search(MET, round(node(B)), round()), WAITS, "members = []"],
  [
    "a shared name must lead back",
    search(NAME, round(under(A), nodeUnder(B, { hasFoundProber: false }))),
    WAITS,
    "Joining",
  ],
  ["from one member", search(NAME, round(nodeUnder(B, { hasFoundProber: false }), nodeUnder(C))), MEETS, "not certain"],
  ["a list need not", search(LIST, round(node(B, { hasFoundProber: false }))), MEETS],
  [
    "half of the names is a foreign cluster",
    search({ seeds: PODS }, atPod({ founders: listOf(PODS[0], D), names: undefined })),
    WAITS,
    "does not go by",
  ],
  ["most of them is ours", search({ seeds: PODS }, atPod({ names: [PODS[0]], leader: PODS[1] })), MEETS],
  ["so is one whose founders are listed", search({ seeds: PODS }, atPod({ founders: listOf(PODS[0]) })), MEETS],
  [
    "or that knows the configured name",
    search({ seeds: PODS, address: O.some("me:70") }, atPod({ names: ["me:70"] })),
    MEETS,
  ],
  ["but not one that does not", search({ seeds: PODS, address: O.some("me:70") }, atPod({})), WAITS],
  ["or only the IP address", search({ seeds: PODS, address: O.some(A) }, atPod({ names: [A] })), WAITS],
]);

const self = (name: string) => empty(A, {}, name);
const ONE = { ...NAME, expect: O.some(1) };

table("the own address", [
  ["a configured name", search({ ...LIST, address: O.some("me:70") }, round(self(A))), WAITS, "address = me:70"],
  ["a configured and listed address", search({ ...LIST, address: O.some(B) }, round(self(A))), WAITS, `address = ${B}`],
  ["an unlisted address", search({ ...LIST, address: O.some(D) }, round()), WAITS, `address = ${D}`],
  ["the listed address that leads here", search(LIST, round(self(A), self(D), empty(B))), WAITS, `address = ${A}`],
  ["none if two do", search(LIST, round(self(A), self(B), empty(C))), WAITS, "two listed addresses"],
  ["under a shared name, the IP address", search(NAME, round(self(SHARED))), WAITS, `address = ${A}`],
  [
    "or a configured name",
    search({ ...NAME, address: O.some("me:70") }, round(self(SHARED))),
    WAITS,
    "address = me:70",
  ],
  [
    "but not the shared one",
    search({ ...NAME, address: O.some(SHARED) }, round(self(SHARED))),
    WAITS,
    `address = ${A}`,
  ],
  [
    "a configured address that leads here",
    search({ ...NAME, address: O.some(D) }, round(self(SHARED), self(D))),
    WAITS,
    `address = ${D}`,
  ],
  ["one that does not", search({ ...NAME, address: O.some(D) }, round(self(SHARED))), WAITS, `address = ${A}`],
  ["unless the name does not either", search({ ...NAME, address: O.some(D) }, round(self(E))), WAITS, `address = ${D}`],
  ["a sole founder goes by the name", search(ONE, round(self(SHARED), empty(D))), WAITS, `address = ${SHARED}`],
  ["not beside another node", search(ONE, round(self(SHARED), under(B))), WAITS, `address = ${A}`],
  [
    "unless it is configured with the name, and the other has its own",
    search({ ...ONE, address: O.some(SHARED) }, round(self(SHARED), under(B, { address: "b:70" }))),
    WAITS,
    `address = ${SHARED}`,
  ],
  ["not if it is ephemeral", search({ ...ONE, isEphemeral: true }, round(self(SHARED))), WAITS, `address = ${A}`],
  [
    "a name that cannot be resolved is one address",
    search({ ...NAME, canResolve: false }, round(self(SHARED))),
    WAITS,
    `address = ${SHARED}`,
  ],
]);

const AGREED = { incarnations: listOf(...[A, B, C].map((address) => `at ${address}`)) };
const listed = (third: Partial<ProbeAnswer> = {}, ...more: ProbeResult[]) =>
  round(empty(A, AGREED), empty(B, AGREED), empty(C, { ...AGREED, ...third }), ...more);
const shared = (third: Partial<ProbeAnswer> = {}, ...more: ProbeResult[]) =>
  round(under(C, { ...AGREED, ...third }), under(A, AGREED), under(B, AGREED), ...more);
const advertising = (address: string | null) =>
  search(
    { seeds: [PODS[0], "other:70"], expect: O.some(1) },
    round(empty(B, { address, founders: listOf(PODS[0]) }, PODS[0])),
  );

table("founding", [
  [
    "a search begins with the list",
    search({ ...LIST, expect: O.some(2), stored: { contacts: [D] } }),
    "Probe -> Searching",
  ],
  ["the first round only proposes", search(LIST, listed()), WAITS, "Proposing"],
  ["the second founds", search(LIST, listed(), listed({ address: B }, empty(C))), PLACED],
  ["not if a founder proposes other nodes", search(LIST, listed(), listed({ incarnations: new Map() })), WAITS],
  [
    "an older release proposes none",
    search(LIST, listed(), listed({ incarnations: new Map(), names: undefined })),
    PLACED,
  ],
  [
    "a silent founder withdraws the proposal",
    search(LIST, listed(), round(empty(A), empty(B), silent(C))),
    WAITS,
    "incarnations = {}",
  ],
  ["a founder has met a cluster", search(LIST, listed({ sawCluster: true })), WAITS, "has met an existing cluster"],
  ["a founder has another list", search(LIST, listed({ founders: listOf(A, B, D) })), WAITS, "different peer list"],
  ["an address leads to two nodes", search(LIST, listed({}, empty(C), empty(D, {}, C))), WAITS, "several nodes"],
  ["a name leads to another listed node", advertising("other:70"), WAITS, "DNS is stale"],
  ["or to another ordinal", advertising("pod-17:80"), WAITS, "DNS is stale"],
  ["an alias is fine", advertising("pod-1.example:70"), WAITS, "are bootstrapping"],
  ["so is another port", advertising("pod-1:8080"), WAITS, "are bootstrapping"],
  ["and the name itself", advertising(PODS[0]), WAITS, "are bootstrapping"],
  ["and no address", advertising(null), WAITS, "are bootstrapping"],
  ["under a shared name, the first round proposes", search(NAME, shared()), WAITS, "proposed ="],
  ["and the second founds", search(NAME, shared(), shared({}, silent("[::1]:70", SHARED), silent(D))), PLACED, "id: 1"],
  ["not with other founders", search(NAME, shared(), shared({ founders: listOf(A, B) })), WAITS],
  ["a silent address may hold data", search(NAME, shared({}, silent(D, SHARED))), WAITS, `${D} has not`],
  ["so may a foreign node's", search(NAME, shared(), shared({ hasId: true, names: [] })), WAITS, "does not go by"],
  ["nobody answers", search(NAME, round(silent(A, SHARED))), WAITS, "every address"],
  ["too few answer", search(NAME, round(under(A), under(B))), WAITS, "--expect"],
  ["fewer than expected", search({ ...NAME, expect: O.some(4) }, shared()), WAITS, "3 of the 4"],
  [
    "a proposed founder has vanished",
    search(NAME, shared(), round(under(A), under(B), under(D))),
    WAITS,
    "may have started",
  ],
  [
    "it has only left the name",
    search(NAME, shared(), round(under(A), under(B), empty(C), empty(E))),
    WAITS,
    "2 of the 3",
  ],
  ["a node has another name", search(NAME, shared({ names: undefined })), WAITS, "older release"],
  ["a node has not found this one", search(NAME, shared({ hasFoundProber: false })), WAITS, "has not found"],
  ["or itself", search(NAME, shared({ address: null })), WAITS, "has not found"],
  ["two nodes have one address", search(NAME, shared({ address: A })), WAITS, "two nodes advertise"],
]);

const vacant = (to: string, ...vacantList: string[]): Observation => ({
  type: "Visited",
  visit: { from: D, to, founders: listOf(E), vacantList },
});
const AT_POD = round(self(PODS[0]));
const EPHEMERAL_LIST = { ...LIST, isEphemeral: true };
const listedAt = (ms: number): Observation => roundAt(ms, ...[A, B, C].map((address) => empty(address, AGREED)));

table("a cluster that has left its list", [
  ["draws in a process with that list", search({ seeds: PODS }, AT_POD, vacant(PODS[0], ...PODS)), "", D],
  ["not one with another", search({ seeds: PODS }, AT_POD, vacant(PODS[0], PODS[0])), ""],
  ["nor one that a stale name leads to", search({ seeds: PODS }, AT_POD, vacant(PODS[1], ...PODS)), ""],
  ["ephemeral founders wait for its visit", search(EPHEMERAL_LIST, listedAt(1_499), listedAt(1_750)), WAITS],
  ["for 1.5 s", search(EPHEMERAL_LIST, listedAt(1_500), listedAt(1_750)), PLACED],
]);

const EPHEMERAL = { ...NAME, isEphemeral: true };
const UNAWARE = { hasFoundProber: false, foundMembers: 2 };
const OUTSIDE = { ...NAME, address: O.some("me:70") };
const unrelatedFor = (unrelatedMs: number): Start => ({
  ...EPHEMERAL,
  stored: { sawCluster: true, unconfirmed: [{ cluster: "ours", addresses: [D], unrelatedMs }] },
});
const ALMOST = unrelatedFor(29_750);
const REQUESTS = "isConfigured: true}}";

table("another deployment", [
  ["an ephemeral process notes it", search(EPHEMERAL, round(under(A), nodeUnder(D, UNAWARE))), MEETS, "unrelatedMs: 0"],
  ["and forgets it after 30 s", search(ALMOST, roundAt(250, node(D, UNAWARE))), MEETS, "sawCluster: false"],
  ["not earlier", search(ALMOST, roundAt(249, node(D, UNAWARE))), WAITS],
  ["not after a pause", search(unrelatedFor(0), roundAt(60_000, node(D, UNAWARE))), WAITS, "unrelatedMs: 1000"],
  ["not while it is silent", search(ALMOST, roundAt(250, silent(D))), WAITS],
  ["or a third cluster has its address", search(ALMOST, roundAt(250, node(D, { ...UNAWARE, ...OTHER }))), WAITS],
  ["or it finds the process", search(ALMOST, roundAt(250, node(D))), WAITS, "unrelatedMs: 0"],
  ["or the name leads to it", search(ALMOST, roundAt(250, nodeUnder(D, UNAWARE))), WAITS, "unrelatedMs: 0"],
  ["both make it the own cluster", search(ALMOST, round(nodeUnder(D))), MEETS, "unconfirmed = []"],
  ["for good", search({ ...EPHEMERAL, stored: { sawCluster: true } }, round(nodeUnder(D, UNAWARE))), WAITS],
  [
    "a listed process does not ask it",
    search(OUTSIDE, roundAt(60_000, under(A), nodeUnder(C, UNAWARE), nodeUnder(D, UNAWARE))),
    WAITS,
    "another deployment",
  ],
  ["nor an unlisted one", search(OUTSIDE, roundAt(59_999, nodeUnder(D, UNAWARE))), WAITS, "another deployment"],
  ["until the caches have expired", search(OUTSIDE, roundAt(60_000, nodeUnder(D, UNAWARE))), WAITS, REQUESTS],
  ["or it finds most members", search(OUTSIDE, round(nodeUnder(C, UNAWARE), nodeUnder(D, UNAWARE))), WAITS, REQUESTS],
  [
    "a process raises the term that any member asks for",
    search(LIST, round(node(B, { assignedId: 4 }), node(C, { minTerm: 9 }), node(D, { ...OTHER, minTerm: 20 }))),
    `RaiseTerm ${PLACED}`,
    "minTerm: 9",
  ],
  [
    "unless another has reached it",
    search(LIST, round(node(B, { assignedId: 4, standing: standing({ term: 9 }) }), node(C, { minTerm: 9 }))),
    PLACED,
  ],
]);

const ahead = (count: number): ProbeResult[] =>
  Array.from({ length: count }, (_, i) => empty(`10.0.0.0:${70 + i}`, {}, SHARED));
const queued = (...others: ProbeResult[]): Input =>
  search(NAME, round(empty(A, {}, SHARED), node(B, { names: [SHARED] }, SHARED), ...others));

table("a queue of joining processes", [
  ["the third does not pause longer", queued(...ahead(2), empty(C, {}, SHARED)), MEETS, "ms: 250,"],
  ["the fourth does", queued(...ahead(3)), MEETS, "ms: 500,"],
  ["the fifth even more", queued(...ahead(4)), MEETS, "ms: 1000,"],
  ["up to a limit", queued(...ahead(9)), MEETS, "ms: 3000,"],
  ["members are not in the queue", queued(...ahead(2), node("10.0.0.0:1", {}, SHARED)), MEETS, "ms: 250,"],
  ["founders form no queue", search(NAME, round(empty(A, {}, SHARED), ...ahead(4))), WAITS, "ms: 250"],
]);
