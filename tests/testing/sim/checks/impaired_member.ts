// Makes one administrative request while a voter is impaired. That fault excuses neither a pause nor an unconfirmed
// change, and the expected outcome does not depend on the member that is asked.
import { assert, assertEquals, assertGreaterOrEqual } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import type { MemberChanges, ProposeError } from "../../../../effects/runtime/node/contract/raft_node.ts";
import { DEFAULT_REQUEST_TIMEOUT } from "../../../../effects/testing/sim/plan/plan.ts";
import { runWorld } from "../../../../effects/testing/sim/run_plan.ts";
import { World } from "../../../../effects/testing/sim/world.ts";
import { counterApp, planOf } from "../setup.ts";
import { withStrictChanges } from "../strict_changes.ts";
import { at, type Ids, KINDS } from "./change_kinds.ts";

type CounterWorld = World<number, number, null, number>;
type Outcome = E.Either<ProposeError, unknown>;

const TIMINGS = {
  startNode: { electionMs: 1_000, heartbeatMs: 100 },
  startJob: { electionMs: 30_000, heartbeatMs: 1_000 },
};

/** A deaf member sends, but receives nothing. */
const FAULTS = ["silent", "stopped", "slow", "deaf"] as const;

/** The target of each kind of transfer. The second follower is the impaired one. */
const TRANSFERS: Readonly<Record<string, (ids: Ids) => number | undefined>> = {
  "transfer to any voter": () => undefined,
  "transfer to the healthy voter": ({ first }) => first,
  "transfer to the impaired voter": ({ second }) => second,
};

const CLOSE = "close the leader";

/** A newcomer starts after the default request timeout, but within the caller's. */
const NEWCOMER_DELAY_MS = 7_000;
const TIMEOUT_MS = 20_000;

/** The one-way delay of a slow member's links. */
const SLOW_MS = 150;

export interface Trial {
  readonly seed: number;
  readonly kind: string;
  readonly asked: "leader" | "first";
  readonly fault: typeof FAULTS[number];
  readonly timing: keyof typeof TIMINGS;
}

/** Every kind of request, at the leader and at a follower. Eight consecutive seeds cover all faults and timings. */
export function trialsOf(seed: number): readonly Trial[] {
  const fault = FAULTS[(seed >> 1) % FAULTS.length];
  const timing = seed % 2 === 0 ? "startNode" : "startJob";
  const trial = (kind: string, asked: Trial["asked"]): Trial => ({ seed, kind, asked, fault, timing });
  const kinds = Object.keys({ ...TRANSFERS, ...KINDS });
  return [trial(CLOSE, "leader"), ...kinds.flatMap((kind) => [trial(kind, "leader"), trial(kind, "first")])];
}

/** Returns what went wrong, if anything did. */
export async function runTrial(trial: Trial): Promise<string | undefined> {
  const { kind, seed, timing } = trial;
  const plan = { ...planOf([], { seed }), ...TIMINGS[timing], [DEFAULT_REQUEST_TIMEOUT]: true };
  const world = new World(counterApp, withStrictChanges(plan), {});
  const { failure } = await runWorld(world, async () => {
    const random = world.chance(kind);
    const ids = await form(world, random.next() < 0.5);
    // Only a request polls the voters. A closing leader relies on its periodic probes.
    const noticeMs = kind === CLOSE || random.next() < 0.5 ? 1_500 + 3 * plan.heartbeatMs : 0;
    impair(world, ids.second, trial.fault);
    if (random.next() < 0.5) world.watch(keepWriting(world, ids));
    await world.sleep(noticeMs + random.next() * plan.heartbeatMs);
    await (kind in KINDS ? change(world, ids, trial) : transfer(world, ids, trial));
    while (world.changePauses.counted.verified === 0 && !world.failed) await world.sleep(plan.heartbeatMs);
    assertEquals([world.changePauses.counted.excused, world.confirmedChanges.counted.excused], [0, 0]);
  }, 600_000);
  return failure === null ? undefined : `${JSON.stringify(trial)}: ${failure.check}: ${failure.sentence}`;
}

async function form(world: CounterWorld, isReversed: boolean): Promise<Ids> {
  const learner = world.newHost();
  await Promise.all(world.hosts.map((host) => host.start()));
  while (world.leader === null) await world.sleep(100);
  await world.leader.raft?.changeMembers({ learners: at(learner.id) });
  await world.sleep(1_500);
  const leader = world.leader.id;
  const [first, second] = (isReversed ? [3, 2, 1] : [1, 2, 3]).filter((id) => id !== leader);
  return { leader, first, second, learner: learner.id, newcomer: world.newHost().id };
}

function impair({ changePauses, hosts, network }: CounterWorld, id: number, fault: Trial["fault"]): void {
  changePauses.impaired = id;
  if (fault === "stopped") return hosts[id - 1].crash();
  if (fault === "silent") return hosts[id - 1].freeze();
  for (const { id: peer } of hosts.filter((host) => host.id !== id)) {
    if (fault === "deaf") network.cut(peer, id);
    else {
      for (const link of [{ from: id, to: peer }, { from: peer, to: id }]) {
        network.set({ minDelayMs: SLOW_MS, maxDelayMs: SLOW_MS }, link);
      }
    }
  }
}

async function keepWriting(world: CounterWorld, { first }: Ids): Promise<void> {
  while (world.changePauses.counted.verified === 0 && !world.failed) {
    void world.hosts[first - 1].raft?.propose(1);
    await world.sleep(3 * world.plan.heartbeatMs);
  }
}

async function transfer(world: CounterWorld, ids: Ids, { asked, fault, kind }: Trial): Promise<void> {
  const { raft } = world.hosts[ids[asked] - 1];
  assert(raft !== null, `node ${ids[asked]} has stopped`);
  if (kind === CLOSE) {
    await world.changePauses.during({}, () => raft.close());
    return assertEquals(world.leader?.id, ids.first);
  }
  const [to, startedAt] = [TRANSFERS[kind](ids), world.clock.now()];
  if (to === ids.second && fault === "slow") allowForSlowLinks(world);
  const outcome = await world.changePauses.during({}, () => raft.transferLeadership(to, { timeoutMs: TIMEOUT_MS }));
  if (to !== ids.second || fault === "slow") return assertEquals(outcome, E.right(to ?? ids.first));
  assertRefused(world, outcome, "TransferTimedOut", startedAt);
  assertEquals(world.leader?.id, ids.leader);
}

async function change(world: CounterWorld, ids: Ids, { asked, fault, kind }: Trial): Promise<void> {
  const [changes, startedAt] = [KINDS[kind](ids), world.clock.now()];
  const voters = votersAfter(changes);
  const needsImpaired = voters.includes(ids.second) && voters.length <= 2;
  if (needsImpaired && fault === "slow") allowForSlowLinks(world);
  // A leader takes any message for a sign of life when it checks the quorum of a change.
  if (needsImpaired && fault === "deaf") impair(world, ids.second, "silent");
  if (changes.add) world.watch(world.sleep(NEWCOMER_DELAY_MS).then(() => world.hosts[ids.newcomer - 1].start()));
  await world.sleep(2 * world.plan.faults.delayMs[1]); // the impaired member's last messages arrive
  const outcomes: Outcome[] = [];
  await world.changePauses.during(
    changes,
    () => world.confirmedChanges.change(world.hosts[ids[asked] - 1], changes, TIMEOUT_MS, (one) => outcomes.push(one)),
  );
  if (needsImpaired && fault !== "slow") {
    assertRefused(world, outcomes[0], "InvalidChange", startedAt);
    assertEquals(world.configuration?.voters, [1, 2, 3]);
    if (!changes.remove?.includes(ids.leader)) assertEquals(world.leader?.id, ids.leader, "leadership has moved");
  } else {
    assert(E.isRight(outcomes[0]), `${JSON.stringify(outcomes[0])} after ${world.clock.now() - startedAt} ms`);
    assertEquals(world.configuration?.voters, voters);
  }
}

/** The limit of a pause follows from the longest delay. The slow member's counts only if the request depends on it. */
function allowForSlowLinks({ plan }: CounterWorld): void {
  Object.assign(plan, { faults: { ...plan.faults, delayMs: [plan.faults.delayMs[0], SLOW_MS] } });
}

function votersAfter({ add, learners, promote = [], remove = [] }: MemberChanges): number[] {
  return [1, 2, 3, ...promote, ...add?.keys() ?? []].filter((id) => !remove.includes(id) && !learners?.has(id));
}

/** A leader waits an election timeout for a member before it refuses, so a long timeout ends at the deadline instead. */
function assertRefused({ clock, plan }: CounterWorld, outcome: Outcome, reason: string, startedAt: number): void {
  assert(E.isLeft(outcome), "the request has succeeded");
  const actual = outcome.left.type === "Rejected" ? outcome.left.reason : "undecided";
  assertEquals(actual, plan.electionMs < TIMEOUT_MS ? reason : "undecided");
  if (actual === "undecided") assertGreaterOrEqual(clock.now() - startedAt, TIMEOUT_MS - plan.heartbeatMs);
}
