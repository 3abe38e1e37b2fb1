// Explores every order of marks, reports, timeouts, restarts and repairs among three voters, under both policies. The third
// voter may be silent at first. The numbers are those of the invariants in docs/maintainers/integrity.md.
import { assert, assertEquals, assertGreater } from "@std/assert";
import { O } from "../../../core/fp_ts.ts";
import * as guards from "../../../core/marks/guard.ts";
import { digestMark } from "../../../core/marks/mark.ts";
import { decodeGuard, encodeGuard } from "../../../effects/machine/marks/stored_marks.ts";
import { isFullRun, times } from "../../support/times.ts";
import { checked, mark, START } from "./guards.ts";

const VOTERS = [1, 2, 3];
const INDEX = 4;
const MAX_RESTARTS = times(2, 1);

type Policy = guards.Policy["type"];

interface Member {
  readonly guard: guards.Guard;
  readonly state: string;
  /** What its last `Store` has written. */
  readonly stored: guards.StoredGuard & guards.StoredRepair;
  /** The donors of its repair in progress. */
  readonly donors: readonly number[];
  /** The state with which it has been stopped or outvoted, or "". */
  readonly condemned: string;
}

interface World {
  readonly members: readonly Member[];
  readonly silent: readonly number[];
  readonly restarts: number;
}

function take(member: Member, [guard, actions]: guards.GuardStep): Member {
  return actions.reduce((after: Member, action): Member => {
    if (action.type === "Stop") return { ...after, condemned: after.condemned || after.state };
    if (action.type === "Repair") return { ...after, condemned: after.state, donors: action.donors };
    if (action.type !== "Store") return after;
    const { copiedAt, doubt } = guard.policy.type === "Repair" ? guard.policy : after.stored;
    return { ...after, stored: { ...decodeGuard(encodeGuard(guards.storedOf(guard))), copiedAt, doubt } };
  }, { ...member, guard });
}

function give(member: Member, ...events: readonly guards.GuardEvent[]): Member {
  return events.reduce((before, event) => take(before, guards.stepGuard(before.guard, event)), member);
}

function start(policy: Policy, id: number, before: Omit<Member, "donors" | "guard">): Member {
  const { copiedAt, doubt, ...stored } = before.stored;
  const step = policy === "Stop"
    ? guards.startGuard(stored, { ...START, id })
    : guards.startRepairing(id, { copiedAt, doubt }, true);
  return give(take({ ...before, donors: [], guard: step[0] }, step), checked(before.state));
}

/** Time is either 0, or late enough for every timeout. A wait that begins late is moved back to 0. */
function compare(member: Member, { silent }: World, now = 0): Member {
  const timing = { now, periodMs: 1, waitMs: 1, isHashing: false, isCatchingUp: false };
  const repair = { unreachable: silent, isReplacing: member.donors.length > 0 };
  return give(member, { type: "Compare", members: VOTERS, voters: VOTERS, ...timing, ...repair });
}

function runs({ guard }: Member, { silent }: World): boolean {
  return guard.standing.type !== "Refused" && !silent.includes(guard.id);
}

function answers({ donors, guard }: Member): boolean {
  return guard.standing.type === "Serving" && !guards.awaitsPeers(guard) && donors.length === 0;
}

/** What a running member does by itself, sooner or later. */
function* movesOf(member: Member, world: World): Generator<Member> {
  const { donors, guard, state } = member;
  const peers = world.members.filter((peer) => peer !== member && runs(peer, world));
  if (guard.marks.length === 0 && donors.length === 0) {
    const own = guard.policy.type === "Stop" ? mark(INDEX, { hash: state }) : digestMark(INDEX, state);
    yield compare(give(member, { type: "Marked", mark: own }), world);
  }
  for (const peer of peers) {
    const report = guards.reportOf(peer.guard);
    if (report.marks.length > 0 || guard.reports.has(peer.guard.id)) {
      yield compare(give(member, { type: "Heard", from: peer.guard.id, report }), world);
    }
    if (!donors.includes(peer.guard.id) || peer.donors.length > 0) continue;
    const copied = give(member, { type: "Copying", index: INDEX }, { type: "Restored", from: O.some(peer.guard.id) });
    yield { ...copied, donors: [], state: peer.state };
  }
  yield compare(compare(member, world), world, guards.RETRY_PERIODS);
}

/** A restart, also with the code of node 1, and the return of the silent voter. */
function* faultsIn(world: World, policy: Policy): Generator<World> {
  if (world.silent.length > 0) yield { ...world, silent: [] };
  if (world.restarts === MAX_RESTARTS) return;
  for (const member of world.members.filter(({ guard }) => !world.silent.includes(guard.id))) {
    const isRolledBack = policy === "Stop" && member.guard.standing.type === "Refused";
    for (const state of new Set([member.state, isRolledBack ? world.members[0].state : member.state])) {
      yield { ...replace(world, start(policy, member.guard.id, { ...member, state })), restarts: world.restarts + 1 };
    }
  }
}

function replace(world: World, member: Member): World {
  return { ...world, members: world.members.with(member.guard.id - 1, member) };
}

function keyOf(world: World): string {
  return JSON.stringify(world, (key, value) => {
    if (key === "divergence") return undefined; // It only words the alarm.
    if (key === "marks" || key === "sides") return value.map(({ hash }: { hash: string }) => hash).join();
    return value instanceof Map ? [...value].sort(([a], [b]) => a - b) : value;
  });
}

function hasMajority(state: string, states: readonly string[]): boolean {
  return states.filter((other) => other === state).length >= 2;
}

function checkAlways(world: World, initial: string, where: string): void {
  const states = world.members.map(({ state }) => state);
  for (const [i, member] of world.members.entries()) {
    if (new Set(initial).size === 1) assert(answers(member), `1: a healthy node does not answer in ${where}`);
    if (hasMajority(initial[i], [...initial])) assertEquals(member.condemned, "", `2: in ${where}`);
    if (member.donors.length > 0) {
      assert(member.donors.every((id) => hasMajority(initial[id - 1], [...initial])), where);
    }
    const keepsCondemned = member.condemned === member.state && !hasMajority(member.state, states);
    assert(!keepsCondemned || !answers(member), `4: a restart has ended a verdict in ${where}`);
  }
}

/** Nothing more happens without a fault. */
function checkAtRest(world: World, policy: Policy, where: string): void {
  const running = world.members.filter((member) => runs(member, world));
  const states = running.map(({ state }) => state);
  for (const member of running) {
    if (hasMajority(member.state, states)) assert(answers(member), `6: a majority does not answer in ${where}`);
    else if (new Set(states).size > 1) assert(!answers(member), `5: a minority answers in ${where}`);
  }
  if (policy === "Repair" && states.length === 3 && new Set(states).size === 2) assert(false, `no repair in ${where}`);
}

/** Returns the number of worlds. */
function explore(policy: Policy, initial: string, silent: readonly number[]): number {
  const stored = { ...guards.NOTHING_STORED, copiedAt: 0, doubt: O.none };
  const members = VOTERS.map((id) => start(policy, id, { condemned: "", state: initial[id - 1], stored }));
  const first: World = { members, restarts: 0, silent };
  const worlds = new Map([[keyOf(first), first]]);
  for (const [key, world] of worlds) {
    checkAlways(world, initial, key);
    const moved = world.members.filter((member) => runs(member, world))
      .flatMap((member) => [...movesOf(member, world)].map((next) => replace(world, next)))
      .map((next) => [keyOf(next), next] as const);
    if (moved.every(([next]) => next === key)) checkAtRest(world, policy, key);
    for (const [next, value] of [...moved, ...[...faultsIn(world, policy)].map((one) => [keyOf(one), one] as const)]) {
      if (!worlds.has(next)) worlds.set(next, value);
    }
  }
  return worlds.size;
}

for (const policy of ["Stop", "Repair"] as const) {
  for (const initial of ["aaa", "aba", ...isFullRun ? ["aab", "abc"] : []]) {
    Deno.test(`the guard keeps its invariants under the policy ${policy}, from the states ${initial}`, () => {
      assertGreater(explore(policy, initial, [3]), 50);
    });
  }
}

Deno.test("beside a voter that differs, a stored state is served until the third voter is unreachable", () => {
  const stored = { ...guards.NOTHING_STORED, copiedAt: 0, doubt: O.none };
  const report = { marks: [digestMark(INDEX, "b")], choice: "" };
  const member = give(
    start("Repair", 1, { condemned: "", state: "a", stored }),
    { type: "Marked", mark: digestMark(INDEX, "a") },
    { type: "Heard", from: 2, report },
  );
  const answersLater = (silent: readonly number[]): boolean => {
    const world = { members: [], restarts: 0, silent };
    return answers(compare(compare(member, world), world, guards.RETRY_PERIODS));
  };
  assertEquals([answersLater([]), answersLater([3])], [true, false]);
});
