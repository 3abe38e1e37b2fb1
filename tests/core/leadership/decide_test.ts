// A node's fitness, priority and resignations, their reasons, and when it must decide again.
import { assertEquals } from "@std/assert";
import { initialLeadership, reasonBehind } from "../../../core/leadership/decide.ts";
import { silenceLimitMs } from "../../../core/leadership/fitness.ts";
import type { Condition, LeadershipEvent } from "../../../core/leadership/view.ts";
import type { WhyTransfer } from "../../../core/node.ts";
import { Run, type Scene, START, successor, table, TIMING, viewOf, WITH_LEARNERS } from "./views.ts";

Deno.test("before its first tick, a node is eligible unless it is a tie-breaker", () => {
  const { demoted, isFit, nextAt, priority } = initialLeadership(3, false);
  assertEquals([demoted, isFit, nextAt, priority], [[], true, -Infinity, 3]);
  assertEquals(initialLeadership(0, true).isFit, false);
});

function fitness({ electionMs = 500, ...condition }: Partial<Condition> & { electionMs?: number }): string {
  const { isFit, stalled } = new Run().at(0, { condition, timing: { ...TIMING, electionMs } }).state;
  return isFit ? "eligible" : stalled ?? "ineligible";
}

table("a node's fitness", fitness, [
  ["short delays", { syncingMs: 749, unappliedMs: 749 }, "eligible"],
  ["a longer one", { unappliedMs: 750 }, "ineligible"],
  ["impaired", { isImpaired: true }, "ineligible"],
  ["an fsync at the limit", { syncingMs: 3_000 }, "ineligible"],
  ["above it", { syncingMs: 3_001, hasAppliedDurable: false }, "disk"],
  ["at three election timeouts", { syncingMs: 6_000, electionMs: 2_000 }, "ineligible"],
  ["above them", { syncingMs: 6_001, electionMs: 2_000 }, "disk"],
  ["entries wait for the disk", { unappliedMs: 3_001 }, "disk"],
  ["or for apply", { unappliedMs: 3_001, syncingMs: 3_000, hasAppliedDurable: false }, "stateMachine"],
]);

const ended = (ms: number, hasFailed: boolean): LeadershipEvent => ({ type: "RunEnded", ms, hasFailed });
const FAILED = ended(0, true);
const SET: LeadershipEvent = { type: "PrioritySet", priority: 2 };
const [JOB, STUCK, FINISHING, TICK, RESTART, OUTRUN] = [
  { type: "JobAdded", bonus: 100 },
  { type: "RunStuck", isStuck: true },
  { type: "RunFinishing", isFinishing: true },
  { type: "Tick" },
  { type: "RestartDue" },
  { type: "SnapshotOutrun" },
] as const;

function after(events: readonly LeadershipEvent[], scene?: Scene): Run {
  return events.reduce((run, event) => run.on(event, scene), new Run(7));
}

function priorityAndMinutes(events: LeadershipEvent[]): unknown {
  const { nextAt, priority } = after([...events, TICK]).state;
  return [priority, (nextAt - START) / 60_000];
}

table("a node's priority, and the minutes until it changes", priorityAndMinutes, [
  ["with a job", [JOB, ended(0, false)], [107, Infinity]],
  ["the largest", [JOB, { type: "PrioritySet", priority: 2 ** 53 - 1 }], [2 ** 53 - 1, Infinity]],
  ["a failure", [JOB, FAILED], [100, 1]],
  ["another", [FAILED, ended(59_999, true)], [0, 2]],
  ["after a long run", [FAILED, ended(60_000, false), FAILED], [0, 1]],
  ["many", Array(6).fill(FAILED), [0, 16]],
  ["set again", [FAILED, SET], [2, Infinity]],
  ["stuck", [JOB, STUCK], [0, Infinity]],
  ["set while stuck", [JOB, STUCK, SET], [2, Infinity]],
  ["set before it is stuck", [JOB, SET, STUCK], [0, Infinity]],
  ["stuck again", [JOB, STUCK, SET, { ...STUCK, isStuck: false }, STUCK], [0, Infinity]],
  ["finishing", [JOB, FAILED, FINISHING], [2 ** 53 - 1, 1]],
  ["finished", [JOB, FINISHING, { ...FINISHING, isFinishing: false }], [107, Infinity]],
  ["stuck before it is closed", [JOB, STUCK, FINISHING], [0, Infinity]],
  ["returned", [JOB, STUCK, { ...STUCK, isStuck: false }], [107, Infinity]],
]);

table("a suspension ends", (ms: number) => after([FAILED]).at(ms).state.priority, [["not yet", 59_999, 0], [
  "now",
  60_000,
  7,
]]);

const resignations = ([scene, ...events]: [Scene, ...LeadershipEvent[]]): unknown =>
  after(events, { leads: {}, ...scene }).actions.map(([, action]) => action.type === "Resign" && action.reason);

const UNREADABLE: LeadershipEvent = { type: "StateChecked", isReadable: false };
const beside = (changes: Parameters<typeof successor>[1]): Scene => ({ leads: { connected: [successor(2, changes)] } });

table("a leader that cannot read the state resigns", resignations, [
  ["for a voter of its version", [beside({}), UNREADABLE], ["UnreadableState"]],
  ["for an older one", [beside({ appVersion: 0 }), UNREADABLE], ["UnreadableState"]],
  ["not for a newer one", [beside({ appVersion: 2 }), UNREADABLE], []],
  ["not for an unhealthy one", [beside({ isHealthy: false }), UNREADABLE], []],
  ["not for one that leaves", [beside({ isLeaving: true }), UNREADABLE], []],
  ["not for one that has not reported", [{ ...beside({}), 2: null }, UNREADABLE], []],
  ["not while members change", [{ leads: { isChangingMembers: true } }, UNREADABLE], []],
  ["only until it can", [{}, UNREADABLE, { type: "StateChecked", isReadable: true }, TICK], ["UnreadableState"]],
]);

table("a leader resigns", resignations, [
  ["not while all is well", [{}, TICK, { type: "OwnTermApplied" }], []],
  ["once if it is outrun", [{}, OUTRUN, OUTRUN], ["SnapshotOutrun"]],
  ["not as a follower", [{ leads: undefined }, OUTRUN, RESTART, STUCK], []],
  ["as a tie-breaker", [{ isTieBreaker: true, 2: null, 3: null }, TICK], ["TieBreaker"]],
  ["not before its term has an entry", [{ isTieBreaker: true, leads: { hasAppliedOwnTerm: false } }, TICK], []],
  ["not during a transfer", [{ isTieBreaker: true, leads: { isTransferring: true } }, TICK], []],
  ["not for a learner", [
    { isTieBreaker: true, configuration: WITH_LEARNERS, leads: { connected: [successor(4)] } },
    TICK,
  ], []],
  ["for another process with the job", [{ 2: { ageMs: null }, 3: { priority: 100 } }, JOB, RESTART], ["JobFailed"]],
  ["not for one without", [{ 3: { priority: 99 } }, JOB, RESTART], []],
  ["with a stuck job", [{}, STUCK], ["JobStuck"]],
]);

Deno.test("a leader with a stuck job pauses for a second between transfers", () => {
  const run = after([STUCK], { leads: { isTransferring: true } }).at(999, { leads: {} }).at(1_000, { leads: {} });
  assertEquals(run.timesOf("Resign"), [1_000]);
});

const WITH_JOB = { priority: 1_000_000_000, hasLeaderWork: true };
const reason = ([why, scene, ...events]: [WhyTransfer, Scene, ...LeadershipEvent[]]): string =>
  reasonBehind(after([...events, TICK], scene).state, why, 2, viewOf(scene));

table("the reason behind a transfer that the reducer starts", reason, [
  ["a revoked lease", ["LeaseRevoked", {}, FAILED], "LeaseRevoked"],
  ["a hung disk", ["LeaderImpaired", { condition: { syncingMs: 4_000 } }], "DiskStalled"],
  [
    "a hung apply",
    ["LeaderImpaired", { condition: { unappliedMs: 4_000, hasAppliedDurable: false } }],
    "StateMachineStalled",
  ],
  ["a full disk", ["LeaderImpaired", { condition: { isDiskFull: true } }], "DiskFull"],
  ["corruption", ["LeaderImpaired", {}], "Damaged"],
  ["a priority", ["HigherPriority", {}], "HigherPriority"],
  ["only the successor has the job", ["HigherPriority", { 2: WITH_JOB }], "JobAbsent"],
  ["both have it", ["HigherPriority", { 2: WITH_JOB, work: { isPresent: true } }, JOB], "HigherPriority"],
  ["work without a bonus", ["HigherPriority", { 2: { ...WITH_JOB, priority: 999_999_999 } }], "HigherPriority"],
  ["a large priority without work", ["HigherPriority", { 2: { ...WITH_JOB, hasLeaderWork: false } }], "HigherPriority"],
  ["lost by a failure", ["HigherPriority", {}, FAILED], "JobFailed"],
  ["lost by a stuck run", ["HigherPriority", {}, STUCK], "JobStuck"],
  ["lost by a stall", ["HigherPriority", { isOnProbation: true }], "RecentStall"],
]);

const needsNextTick = (scenes: Scene[]): boolean =>
  scenes.reduce((run, scene) => run.at(0, scene), new Run()).state.nextAt === START;

table("a node needs the next tick", needsNextTick, [
  ["not as an idle follower", [{ isTieBreaker: true }], false],
  ["not as an idle leader", [{ leads: {} }], false],
  ["as a leading tie-breaker", [{ leads: {}, isTieBreaker: true }], true],
  ["while impaired", [{ condition: { isImpaired: true } }], true],
  ["during an fsync", [{ condition: { syncingMs: 1 } }], true],
  ["with entries to apply", [{ condition: { unappliedMs: 1 } }], true],
  ["ahead of its leader", [{ 2: { applied: 9 } }], true],
  ["without its leader's report", [{ 2: { ageMs: null } }], true],
  ["with a late link", [{ 3: { ms: 181 } }], true],
  ["with a suspect", [{ 2: { to: { 3: 400 } } }, {}], true],
]);

Deno.test("a leader that needs a successor notices a silent member before its transfer times out", () => {
  assertEquals([silenceLimitMs(TIMING, false), silenceLimitMs(TIMING, true)], [1_000, 750]);
});
