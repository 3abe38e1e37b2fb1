// The guard's decisions. The exhaustive tests cover every division of up to five members into states.
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { O } from "../../../core/fp_ts.ts";
import { type Choice, formatChoice, parseChoice } from "../../../core/marks/choice.ts";
import {
  codeFor,
  DOUBT_PERIODS,
  type Guard,
  type GuardEvent,
  type GuardStep,
  isWaiting,
  NOTHING_STORED,
  reportOf,
  RETRY_PERIODS,
  SPLIT_PERIODS,
  startGuard,
  storedOf,
  WITNESS_PERIODS,
} from "../../../core/marks/guard.ts";
import type { Mark } from "../../../core/marks/mark.ts";
import { decodeGuard, encodeGuard } from "../../../effects/machine/marks/stored_marks.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { after, checked, mark, outcome, START } from "./guards.ts";

const SILENT = "-";

/** Every way to give each of `size` nodes a state or none, up to the names of the states. */
function divisions(size: number): readonly string[] {
  if (size === 0) return [""];
  return divisions(size - 1).flatMap((division) => {
    const used = new Set(division.replaceAll(SILENT, "")).size;
    return [SILENT, ..."abcde".slice(0, used + 1)].map((state) => division + state);
  });
}

function subsets<A>(items: readonly A[]): readonly (readonly A[])[] {
  return items.reduce((all: readonly (readonly A[])[], item) => [...all, ...all.map((some) => [...some, item])], [[]]);
}

function orders<A>(items: readonly A[]): readonly (readonly A[])[] {
  if (items.length <= 1) return [items];
  return items.flatMap((first, i) => orders(items.toSpliced(i, 1)).map((rest) => [first, ...rest]));
}

/** Every cluster of up to five members. The members after the first `voters` are learners. */
const CLUSTERS = [1, 2, 3, 4, 5].flatMap((size) => {
  const members = Array.from({ length: size }, (_, i) => i + 1);
  return divisions(size).flatMap((states) =>
    members.map((count) => ({ states, members, voters: members.slice(0, count) }))
  );
});
type Cluster = typeof CLUSTERS[number];

const compare = ({ members, voters }: Omit<Cluster, "states">, now = 0): GuardEvent => (
  { type: "Compare", members, voters, now, periodMs: 1, waitMs: 0.1, isHashing: false, isCatchingUp: false }
);
const marked = (index: number, hash: string): GuardEvent => ({ type: "Marked", mark: mark(index, { hash }) });
const heard = (peer: Guard): GuardEvent => ({ type: "Heard", from: peer.id, report: reportOf(peer) });

function running(id: number, state: string): Guard {
  return after(startGuard(NOTHING_STORED, { ...START, id }), ...state === SILENT ? [] : [marked(4, state)])[0];
}

/** The next start, with what has gone through the stored format. */
function restart(guard: Guard, choice?: Choice): GuardStep {
  const stored = decodeGuard(JSON.parse(JSON.stringify(encodeGuard(storedOf(guard)))));
  return startGuard(stored, { ...START, id: guard.id, choice: O.fromNullable(choice) });
}

/** The state that more than half of the voters have, or null. */
function majorityOf(states: string, voters: readonly number[]): string | null {
  const cast = [...states.slice(0, voters.length)].filter((state) => state !== SILENT);
  return cast.find((state) => 2 * cast.filter((other) => other === state).length > voters.length) ?? null;
}

/** Whether the silent voters can still give a state a majority. */
function canDecide(states: string, voters: readonly number[]): boolean {
  return [..."abcde"].some((state) => majorityOf(states.replaceAll(SILENT, state), voters) !== null);
}

releaseTest(
  "whichever peers a node hears, it stops exactly if it is outvoted, or if no state can have a majority",
  () => {
    const seen = new Set<string>();
    for (const { states, ...cluster } of CLUSTERS) {
      const guards = cluster.members.map((id) => running(id, states[id - 1]));
      for (const guard of guards) {
        for (const peers of subsets(guards.filter((peer) => peer !== guard))) {
          const own = states[guard.id - 1];
          const known = guards.map((one) => one === guard || peers.includes(one) ? states[one.id - 1] : SILENT).join(
            "",
          );
          const majority = majorityOf(known, cluster.voters);
          const isOpposed = [...known.slice(0, cluster.voters.length)].some((state) => ![own, SILENT].includes(state));
          const isOpen = majority === null && canDecide(known, cluster.voters);
          const expected = own === SILENT || majority === own || (isOpen && !isOpposed)
            ? ["Serving", "Serving"]
            : isOpen
            ? ["Suspended", "Suspended"]
            : majority === null
            ? ["Suspended", "Refused KeepState Store Stop"]
            : ["Refused Store Stop", "Refused Store Stop"];
          const early = after([guard, []], ...peers.map(heard), compare(cluster), compare(cluster, SPLIT_PERIODS - 1));
          const found = [outcome(early), outcome(after(early, compare(cluster, SPLIT_PERIODS)))];
          if (`${found}` !== `${expected}`) {
            assertEquals(found, expected, `node ${guard.id} of ${known}, ${cluster.voters}`);
          }
          // What a node does not know never stops a state that has a majority, and it serves once it knows all.
          if (majorityOf(states, cluster.voters) === own) {
            const all = guards.filter((peer) => peer !== guard).map(heard);
            const informed = after(early, compare(cluster, SPLIT_PERIODS), ...all, compare(cluster, SPLIT_PERIODS));
            assert(outcome(informed) === "Serving", states);
          }
          seen.add(found[0]);
        }
      }
    }
    assertEquals(seen.size, 3);
  },
);

Deno.test("a node in doubt serves briefly, and again once a majority has had its state at that or a later entry", () => {
  const cluster = { members: [1, 2, 3], voters: [1, 2, 3] };
  const doubting = after([running(1, "a"), []], heard(running(2, "b")), compare(cluster, 10));
  const suspended = after(doubting, compare(cluster, 10 + DOUBT_PERIODS));
  const confirmedAt = (index: number): GuardStep => {
    const [third] = after([running(3, SILENT), []], marked(index, "c"));
    const marks = [mark(4, { hash: "a" }), ...third.marks].toSorted((a, b) => a.index - b.index);
    return after([{ ...suspended[0], marks }, []], heard(third), compare(cluster, 20));
  };
  assertEquals([doubting, suspended, confirmedAt(3), confirmedAt(5)].map(outcome), [
    "Serving",
    "Suspended",
    "Suspended",
    "Serving",
  ]);
  assertEquals([doubting, confirmedAt(5)].map(([guard]) => isWaiting(guard)), [true, false]);
});

/** The guards after every node has heard all others, and has waited. */
function settled({ states, ...cluster }: Cluster): readonly Guard[] {
  const guards = cluster.members.map((id) => running(id, states[id - 1]));
  return guards.map((guard) => {
    const reports = guards.filter((peer) => peer !== guard).map(heard);
    return after([guard, []], ...reports, compare(cluster), compare(cluster, SPLIT_PERIODS))[0];
  });
}

landingTest("a stopped node starts again only with the majority's state, and a restart loop changes nothing", () => {
  for (const cluster of CLUSTERS) {
    for (const guard of settled(cluster).filter(({ standing }) => standing.type === "Refused")) {
      for (const hash of [..."abcde", null]) {
        const isRight = hash !== null && hash === majorityOf(cluster.states, cluster.voters);
        const isSide = hash !== null && cluster.states.includes(hash) && O.toNullable(guard.verdict)?.type === "Split";
        const otherwise = isSide ? "Suspended" : "Refused Stop";
        assertEquals(outcome(after(restart(guard), checked(hash))), isRight ? "Serving Store" : otherwise);
      }
    }
  }
});

Deno.test("after a split, a node that replays one of its sides serves only once a majority has that state", () => {
  const pair = { members: [1, 2], voters: [1, 2] };
  const [first, second] = settled({ ...pair, states: "ab" });
  const retry = (guard: Guard, hash: string): GuardStep => after(restart(guard), checked(hash), compare(pair));
  const beside = (hash: string): GuardStep => after(retry(first, "a"), heard(retry(second, hash)[0]), compare(pair));
  assertEquals(outcome(beside("a")), "Serving Store");
  assertEquals(storedOf(beside("a")[0]).verdict, O.none);
  assertEquals(outcome(after(beside("b"), compare(pair, SPLIT_PERIODS))), "Refused KeepState Store Stop");
  assertEquals(outcome(after(retry(first, "a"), compare(pair, RETRY_PERIODS - 1))), "Suspended");
  assertEquals(outcome(after(retry(first, "a"), compare(pair, RETRY_PERIODS))), "Refused Store Stop");
  assertEquals(outcome(startGuard(storedOf(first), { ...START, applied: 4 })), "Refused Stop");
});

releaseTest("the printed choice gives every node the chosen state, in whichever order the nodes restart", () => {
  let runs = 0;
  for (
    const cluster of CLUSTERS.filter(({ states, voters }) =>
      !states.includes(SILENT) && voters.length === states.length
    )
  ) {
    const before = settled(cluster);
    for (const { id: chosen, standing } of before) {
      if (standing.type !== "Refused") continue;
      const choice = { node: chosen, code: codeFor(before[chosen - 1], standing.refusal) };
      const state = cluster.states[chosen - 1];
      // The first three restarts decide everything, because they make a majority.
      for (const order of orders(cluster.members).filter((order) => !(order[3] > order[4]))) {
        const guards = [...before];
        for (const id of order) {
          guards[id - 1] = after(restart(guards[id - 1], choice), checked(cluster.states[id - 1]))[0];
          if (id === chosen) guards[id - 1] = after([guards[id - 1], []], marked(4, state))[0];
          for (const [i, guard] of guards.entries()) {
            if (guard.standing.type !== "Copying" || O.isNone(guards[chosen - 1].choice)) continue;
            guards[i] = after([guard, []], { type: "Restored", from: O.some(chosen) }, marked(4, state))[0];
          }
          for (const [i, guard] of guards.entries()) {
            const reports = guards.filter((peer) => peer !== guard).map(heard);
            [guards[i]] = after([guard, []], ...reports, compare(cluster), compare(cluster, SPLIT_PERIODS));
          }
        }
        const found = guards.map(({ marks, standing }) => `${standing.type} ${marks[0]?.hash}`);
        if (found.some((one) => one !== `Serving ${state}`)) {
          assertEquals(found, [], `${cluster.states}, ${chosen}, ${order}`);
        }
        // A variable that stays set copies nothing again.
        assert(guards.every((guard) => restart(guard, choice)[0].standing.type === "Checking"), cluster.states);
        runs++;
      }
    }
  }
  assert(runs > 10_000, `${runs} runs`);
});

const storing = (...marks: readonly Mark[]) => ({ ...NOTHING_STORED, marks });

Deno.test("a replay that misses a mark stops the node, and stores nothing", () => {
  const start = startGuard(storing(mark(3), mark(5)), START);
  const outcomes = ["h3", "h5", null].map((hash) => outcome(after(start, checked(hash))));
  assertEquals([outcome(start), ...outcomes], ["Checking", "Refused Stop", "Serving", "Serving"]);
  assertEquals([start, after(start, checked(null))].map(([guard]) => reportOf(guard).marks), [[], []]);
});

Deno.test("a hash of which one part has changed is stored anew", () => {
  const renewed = after(startGuard(storing(mark(5, { hash: "a:b" })), START), checked("a:c"));
  assertEquals([outcome(renewed), storedOf(renewed[0]).marks[0].hash], ["Serving Store", "a:c"]);
});

/** A node that was killed after its mark at entry 3, and has replayed entry 4. */
function killed(id: number, state: string, hasOtherReplies: boolean, choice?: Choice): GuardStep {
  const start = startGuard(storing(mark(3)), { ...START, id, lastReplied: 4, choice: O.fromNullable(choice) });
  return after(
    start,
    checked("h3"),
    { type: "Replayed", hasOtherReplies },
    ...state === SILENT ? [] : [marked(4, state)],
  );
}

landingTest("whichever peers a killed node hears, the voters that kept running decide, or else its replies", () => {
  const seen = new Set<string>();
  for (const { states, ...cluster } of CLUSTERS.filter(({ members }) => members.length <= 4)) {
    for (const victims of subsets(cluster.members)) {
      for (const hasOtherReplies of [false, true]) {
        const guards = cluster.members.map((id) =>
          victims.includes(id) ? killed(id, states[id - 1], hasOtherReplies)[0] : running(id, states[id - 1])
        );
        for (const guard of guards.filter(({ id }) => victims.includes(id))) {
          const own = states[guard.id - 1];
          const testimony = cluster.voters.filter((id) => !victims.includes(id)).map((id) => states[id - 1])
            .filter((state) => state !== SILENT && own !== SILENT);
          const isAcquitted = testimony.length > 0 ? testimony.includes(own) : !hasOtherReplies;
          const expected = isAcquitted ? "Serving Store" : testimony.length > 0 ? "Refused Store Stop" : "Refused Stop";
          // Nothing is stored or reported before the decision, and that never takes longer than the wait for a witness.
          assertEquals([storedOf(guard).marks, reportOf(guard).marks], [[mark(3)], []]);
          const early = after([guard, []], ...guards.filter((peer) => peer !== guard).map(heard), compare(cluster));
          const isOpen = outcome(early) === "Unverified";
          const found = outcome(isOpen ? after(early, compare(cluster, WITNESS_PERIODS)) : early);
          if (found !== expected) assertEquals(found, expected, `node ${guard.id} of ${states}, killed ${victims}`);
          assert(!isOpen || !testimony.includes(own), "a witness with the same state ends the wait at once");
          seen.add(found);
        }
      }
    }
  }
  assertEquals(seen.size, 3);
});

Deno.test("a killed node waits briefly if its replies are the same, and not at all as the only voter", () => {
  const three = { members: [1, 2, 3], voters: [1, 2, 3] };
  const waited = (hasOtherReplies: boolean) =>
    after(killed(1, "a", hasOtherReplies), compare(three), compare(three, 0.1));
  const alone = after(killed(1, "a", true), compare({ members: [1, 2], voters: [1] }));
  assertEquals([waited(false), waited(true), alone].map(outcome), ["Serving Store", "Unverified", "Refused Stop"]);
  assert(alone[0].standing.type === "Refused", "it is refused");
  const choice = { node: 1, code: codeFor(alone[0], alone[0].standing.refusal) };
  assertEquals(outcome(killed(1, SILENT, true, choice)), "Serving TakeSnapshot Store");
});

Deno.test("other replies stop no killed node that is still catching up for a comparison", () => {
  const three = { members: [1, 2, 3], voters: [1, 2, 3] };
  const late = (isCatchingUp: boolean) => ({ ...compare(three, WITNESS_PERIODS), isCatchingUp });
  const waited = [true, false].map((is) => outcome(after(killed(1, SILENT, true), compare(three), late(is))));
  assertEquals(waited, ["Unverified", "Refused Stop"]);
});

Deno.test("a choice passes one error of one node in one cluster", () => {
  const failing = (hash: string, choice?: Choice, cluster = START.cluster) =>
    after(startGuard(storing(mark(5, { hash })), { ...START, cluster, choice: O.fromNullable(choice) }), checked("x"));
  const [guard] = failing("a");
  assert(guard.standing.type === "Refused", guard.standing.type);
  const choice = { node: 1, code: codeFor(guard, guard.standing.refusal) };
  assertEquals(parseChoice(formatChoice(choice)), O.some(choice));
  assertEquals([failing("a", choice), failing("b", choice), failing("a", choice, "other")].map(outcome), [
    "Serving TakeSnapshot Store",
    "Refused Stop",
    "Refused Stop",
  ]);
  const peer = (start: Partial<typeof START>) =>
    startGuard(NOTHING_STORED, { ...START, id: 2, choice: O.some(choice), ...start });
  assertEquals([peer({}), peer({ commit: 0 }), peer({ cluster: "other" })].map(outcome), [
    "Copying",
    "Serving Store",
    "Serving",
  ]);
  assertEquals(outcome(after(peer({}), { type: "Restored", from: O.none })), "Copying");
  assertEquals(["1", "0@0123456789", "1@012345678", "1@012345678G"].map(parseChoice), Array(4).fill(O.none));
});

Deno.test("marks of another kind or entry, and digests of another appVersion, are no evidence", () => {
  const judge = (own: Partial<Mark>, theirs: Partial<Mark>) => {
    const report = { marks: [mark(4, { ...own, hash: "b", ...theirs })], choice: "" };
    const reports = [2, 3].map((from): GuardEvent => ({ type: "Heard", from, report }));
    const start = after(startGuard(NOTHING_STORED, START), { type: "Marked", mark: mark(4, own) });
    return after(start, ...reports, compare({ members: [1, 2, 3], voters: [1, 2, 3] }))[0].standing.type;
  };
  for (const theirs of [{ kind: "part" }, { term: 2 }, { index: 5 }] as const) {
    assertEquals(judge({}, theirs), "Serving");
  }
  assertEquals(judge({ kind: "digested" }, { appVersion: 1 }), "Serving");
  for (const type of [judge({}, { appVersion: 1 }), judge({ kind: "digested" }, {})]) assertNotEquals(type, "Serving");
});
