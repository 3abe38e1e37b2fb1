import { assertEquals } from "@std/assert";
import { O } from "../../../core/fp_ts.ts";
import { awaitedMembers, dueCompaction, dueSwitch, oldestOwnVersion } from "../../../core/releases/rollout.ts";
import { advance, afterTrial, holdsCommands, IDLE, type Switching } from "../../../core/releases/switching.ts";

function rollout(inForce: number, declared: readonly number[], versions = [1, 2, 3], joining: readonly number[] = []) {
  return { versions, inForce, joining, declared: new Map(declared.map((version, i) => [i + 1, version])) };
}

Deno.test("a switch is due once every member and joiner has declared exactly the newest version", () => {
  const rollouts = [rollout(1, [3, 3]), rollout(0, [3, 3]), rollout(1, [3, 2]), rollout(1, [3, 4]), rollout(3, [3, 3])];
  assertEquals([...rollouts, rollout(1, [3, 3], [1, 3], [1])].map((one) => O.toNullable(dueSwitch(one))), [
    { from: 1, to: 3 },
    { from: 1, to: 3 },
    ...Array(4).fill(null),
  ]);
  assertEquals(rollouts.map(awaitedMembers), [[], [], [2], [1], []]);
});

Deno.test("the log is compacted through a switch once every peer has applied it, or after a minute", () => {
  const switches = [{ index: 10, from: 1, to: 2, at: 0 }];
  const due = (compacted: number, applied: number, now: number) =>
    O.toNullable(dueCompaction({ switches, compacted, appliedByPeers: [10, applied], now }));
  assertEquals([due(0, 10, 0), due(0, 9, 59_999), due(0, 9, 60_000), due(10, 10, 0)], [10, null, 10, null]);
  assertEquals([9, 10].map((snapshot) => oldestOwnVersion(switches, snapshot, 2)), [1, 2]);
});

const DUE = O.some({ from: 1, to: 2 });
const VIEW = { due: DUE, term: 1, isDrained: true, trial: 1, now: 0 };

function phases(start: Switching, ...views: readonly Partial<typeof VIEW>[]): readonly string[] {
  let switching = start;
  return views.map((view) => {
    const [next, action] = advance(switching, { ...VIEW, ...view });
    switching = next;
    return O.toNullable(action)?.type ?? next.type;
  });
}

Deno.test("a leader tries migrate on its drained log, and proposes the switch only after a trial of its own term", () => {
  assertEquals(phases(IDLE, {}, { isDrained: false }, {}, {}), ["Draining", "Draining", "Try", "Trying"]);
  const ended = (hasPassed: boolean, trial = 1) =>
    afterTrial({ type: "Trying", term: 1, trial: 1 }, { trial, hasPassed, durationMs: 1, now: 0 });
  assertEquals(phases(ended(true), {}, { term: 2 }, { due: O.none }), ["Propose", "Draining", "Idle"]);
  assertEquals(phases(ended(true, 2), {}), ["Trying"]);
  assertEquals(phases(ended(false), { now: 9_999 }, { now: 10_000 }), ["Failed", "Draining"]);
  assertEquals([IDLE, ended(true), ended(false)].map((one) => holdsCommands(one, DUE)[1]), [true, true, false]);
  assertEquals(holdsCommands(ended(true), O.none), [IDLE, false]);
});
