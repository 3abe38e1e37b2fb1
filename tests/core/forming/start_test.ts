import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { isStatic, numbered, withContacts } from "../../../core/forming/addresses.ts";
import type { Observation } from "../../../core/forming/observation.ts";
import { maxRedialMs } from "../../../core/forming/start.ts";
import { idle } from "../../../core/forming/state.ts";
import type { Config, Place } from "../../../core/forming/config.ts";
import type { GaveWay } from "../../../core/forming/stored.ts";
import { A, B, C, D, type Input, listOf, opened, placeOf, PROGRAM, running } from "./fixtures.ts";
import { table } from "./table.ts";

const THREE = { claim: O.some(placeOf(1, A, B, C)) };
const ONE = { claim: O.some(placeOf(1, A)) };
const SERVE = { ...THREE, isProgram: false, startsOver: "AfterGrowth" } as const;
const NODE = { isProgram: false, startsOver: "Never", acceptsJoins: false } as const;

const at =
  (config: Partial<Config>, observation: Observation): Input => () => [idle({ ...PROGRAM, ...config }), observation];
const started = (place?: Place, isRepeated = false): Observation => ({
  type: "Started",
  place: O.fromNullable(place),
  isRepeated,
});
const misplaced = (stored?: Place): Observation => ({
  type: "Misplaced",
  tried: placeOf(1, A, B, C),
  stored: O.fromNullable(stored),
  message: "why",
});
const cannotSearch = (sawCluster: boolean): Observation => ({ type: "CannotSearch", sawCluster, message: "why" });

table("the start", [
  ["an empty process without an id searches", at({}, started()), "Search"],
  ["one with data resumes", at({}, started(placeOf(4, A))), "StartNode", "id: 4"],
  ["an empty program with an id asks", at(THREE, started()), "Search"],
  ["not with its own clock", at({ ...THREE, mayWait: false }, started()), "StartNode"],
  ["not with one address", at(ONE, started()), "StartNode"],
  ["not in serve", at(SERVE, started()), "StartNode"],
  ["not with join", at({ ...THREE, isAddedByOperator: true }, started()), "StartNode"],
  ["not with an unlisted id", at({ claim: O.some(placeOf(3, A, B)) }, started()), "StartNode"],
  ["a repeated start asks even with one address", at(ONE, started(undefined, true)), "Search"],
  ["a grown list keeps its founders", at(THREE, started(placeOf(1, A))), "StartNode", `founders: {1: ${A}}`],
  ["an edited list does not", at(THREE, started(placeOf(1, A, D))), "StartNode", `3: ${C}`],
  ["a program keeps the id under which it rejoined", at(ONE, started(placeOf(4, A))), "StartNode", "id: 4"],
  ["but not another founder's", at(THREE, started(placeOf(2, A, B, C))), "StartNode", "id: 1"],
  ["serve keeps it after growth", at(SERVE, started(placeOf(4, A))), "StartNode", "id: 4"],
  ["and only then", at(SERVE, started(placeOf(4, A, B, C))), "StartNode", "id: 1"],
  ["growth that shows only in the open storage", at(SERVE, misplaced(placeOf(1, A))), "StartOver"],
  ["a new id that shows only there", at(THREE, misplaced(placeOf(4, A, B, C))), "StartOver"],
  ["a wrong directory fails", at(THREE, misplaced(placeOf(2, A, B, C))), "Fail"],
  ["so does a wrong id in an empty one", at(THREE, misplaced()), "Fail"],
  ["and a process that cannot start over", at({ ...THREE, startsOver: "Never" }, misplaced(placeOf(1, A))), "Fail"],
  ["or cannot search", at({ ...THREE, isAddedByOperator: true }, misplaced(placeOf(1, A))), "Fail"],
  ["a process that cannot ask keeps its id", at(THREE, cannotSearch(false)), "StartNode"],
  ["unless it has met a cluster", at(THREE, cannotSearch(true)), "Fail"],
  ["or has none", at({}, cannotSearch(false)), "Fail"],
  ["an idle process ignores a dial", at({}, { type: "Dialed", address: B }), ""],
  ["a running one ignores a start", () => [running(), started()], ""],
]);

const gaveWay = (more: Partial<GaveWay> = {}) =>
  opened({ stored: { contacts: [B], gaveWay: { clusterId: "x", message: "why", ...more } } });
const SOLE = { place: placeOf(1, A), isEmpty: true };
const MET = { stored: { sawCluster: true, contacts: [B] } };
const ALONE = { place: placeOf(1, A), known: [] };
const RUNS = "AllowCampaign -> Member";

table("the open storage", [
  ["a member runs", at({}, opened()), RUNS],
  ["an ephemeral one settles first", at({ isEphemeral: true }, opened()), "AllowCampaign -> Settling"],
  ["an empty founder waits for the others", at({}, opened({ isEmpty: true, isNew: true, known: [] })), "-> Founding"],
  ["also if it knows only some", at({}, opened({ isEmpty: true, known: [2, 4] })), "-> Founding"],
  ["not if it has met them all", at({}, opened({ isEmpty: true })), RUNS],
  ["nor with a log, as after a restore", at({}, opened({ known: [] })), RUNS],
  ["nor if it is no founder", at({}, opened({ isEmpty: true, known: [], place: placeOf(4, A, B, C) })), RUNS],
  ["a node that joins a sole founder does not listen", at({}, opened({ ...SOLE, ...MET, place: placeOf(2, A) })), RUNS],
  ["a sole founder listens", at({ electionMs: 50 }, opened(SOLE)), "Listen -> Listening", "ms: 300"],
  ["not on port 0", at({}, opened({ ...SOLE, place: placeOf(1, "127.0.0.1:0") })), RUNS],
  ["not with a log", at({}, opened({ ...ALONE, ...MET })), RUNS],
  ["not in a program with its own clock", at({ mayWait: false }, opened(SOLE)), RUNS],
  [
    "such a node listens for at most a timeout",
    at({ ...NODE, mayWait: false, electionMs: 50 }, opened(SOLE)),
    "Listen -> Listening",
    "ms: 50",
  ],
  ["an emptied sole founder starts over", at(ONE, opened({ ...SOLE, ...MET })), "StartOver", "LostData"],
  ["not in serve with an id", at(SERVE, opened({ ...SOLE, ...MET })), "Listen -> Listening"],
  [
    "a new directory that has met a cluster must search",
    at(SERVE, opened({ ...MET, isNew: true })),
    "StartOver",
    "none",
  ],
  ["not in startNode", at(NODE, opened({ ...MET, isNew: true })), RUNS],
  ["not with join", at({ ...THREE, isAddedByOperator: true }, opened({ ...MET, isNew: true })), RUNS],
  ["a premature node moves its data", at({}, gaveWay()), "StartOver", "raisesTerm: true"],
  ["and reports its requests", at({}, gaveWay({ acknowledged: 2, hadTerms: false })), "StartOver", "acknowledged: 2"],
  ["serve does so after growth", at(SERVE, gaveWay({ isGrowth: true })), "StartOver"],
  ["and otherwise fails", at(SERVE, gaveWay()), "Fail"],
  ["startNode always fails", at(NODE, gaveWay({ isGrowth: true })), "Fail"],
  [
    "an admitted member takes its new incarnation",
    at({}, gaveWay({ successor: "next" })),
    "StartOver",
    "incarnation: next",
  ],
]);

Deno.test("forming: addresses", () => {
  const [fixed, names] = [[A, "[fe80::1]:70", "localhost:70"], ["pod-1:70", "1.2:70x", "my-localhost:70"]];
  assertEquals([...fixed, ...names].filter(isStatic), fixed);
  assertEquals([...numbered(["n10:1", "n9:1", "n11:1", "m20:1"])], [[1, "m20:1"], [2, "n9:1"], [3, "n10:1"], [
    4,
    "n11:1",
  ]]);
  assertEquals(withContacts([..."abcdefgh"], ["h", "i"]), [..."bcdefghi"]);
});

Deno.test("forming: only a sole founder and its successor at that address are redialed quickly", () => {
  const delays = [maxRedialMs(listOf(A), 1, B), maxRedialMs(listOf(A), 4, A), maxRedialMs(listOf(A), 2, B)];
  assertEquals([...delays, maxRedialMs(listOf(A, B), 1, A)], [150, 150, Infinity, Infinity]);
});
