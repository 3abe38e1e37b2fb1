// Runs a plan: starts the cluster, runs clients under faults, heals the cluster and checks that it recovers. If the
// plan asks for it, the lasting phase (`lasting/`) comes before the final checks.
//
// After the healing, these steps must finish one after the other. E is the election timeout.
//
// ```text
// a leader exists                                             10 E of the slowest node + 2 s
// operator actions finish, all members run, all requests end  60 E + 2 s each
// every node serves every kind of request                     30 E
// the next deadline fires without writes                      60 E + 22 s
// leader work runs, a watch catches up, replicas converge     60 E + 2 s each
// with `hungDisks`, slow disks elect a new leader             60 E + 2 s + 40 fsyncs
// every node closes                                           60 E
// ```
import process from "node:process";
import { isFit } from "../../../core/campaign.ts";
import type { App } from "./app.ts";
import { checkSlowElection } from "./checks/slow_election.ts";
import { Clients, clientWorkload } from "./clients/workload.ts";
import { LastingPhase } from "./lasting/phase.ts";
import { scenarioOf } from "./lasting/scenario.ts";
import { SimulatedNemesis } from "./nemesis/nemesis.ts";
import { rollOut } from "./nemesis/rollout.ts";
import type { RunOutcome } from "./observe/outcome.ts";
import type { Plan } from "./plan/plan.ts";
import { watchQueues } from "./observe/queues.ts";
import type { RunHooks, Workload } from "./workload.ts";
import { World } from "./world.ts";

/** The time allowed to elect a leader after healing, in election timeouts. */
const LEADER_TIMEOUTS = 10;

/** The time allowed for each later recovery step, in election timeouts. */
const STEP_TIMEOUTS = 60;

/** Added to both limits. */
const SLACK_MS = 2_000;

/**
 * Runs `plan` and reports violations in the outcome's `failure` instead of throwing. Runs in one thread must not
 * overlap.
 */
export function runPlan<Command, Reply, Query = unknown, Answer = unknown>(
  app: App<Command, Reply, Query, Answer>,
  plan: Plan,
  hooks: RunHooks<Command, Reply, Query, Answer> = {},
): Promise<RunOutcome> {
  // A last resort, well above the sum of the steps' own limits.
  const limitMs = plan.ms + 10 * STEP_TIMEOUTS * plan.electionMs + 60 * SLACK_MS;
  return runWorld(new World(app, plan, hooks), (world) => simulatePlan(world, hooks), limitMs);
}

/** Advances simulated time until `work` finishes, a check fails or `limitMs` has passed. Then closes all nodes. */
export async function runWorld<Command, Reply, Query, Answer>(
  world: World<Command, Reply, Query, Answer>,
  work: (world: World<Command, Reply, Query, Answer>) => Promise<void>,
  limitMs: number,
): Promise<RunOutcome> {
  const onUnhandled = (reason: unknown): void => world.failWith(reason);
  process.on("unhandledRejection", onUnhandled);
  try {
    let isFinished = false;
    world.watch(work(world).then(() => isFinished = true));
    await world.clock.runUntil(() => isFinished || world.failed, limitMs).catch(onUnhandled); // a timer may throw
    if (!isFinished) world.fail("The run ends", `it is still running after ${limitMs} simulated ms`);
    await closeAll(world);
  } finally {
    process.off("unhandledRejection", onUnhandled);
  }
  return outcomeOf(world);
}

async function simulatePlan<Command, Reply, Query, Answer>(
  world: World<Command, Reply, Query, Answer>,
  hooks: RunHooks<Command, Reply, Query, Answer>,
): Promise<void> {
  const workload = (hooks.workload ?? clientWorkload)(world);
  world.workload = workload;
  const nemesis = new SimulatedNemesis(world);
  nemesis.start();
  await Promise.all(world.hosts.map((host) => host.start()));
  world.watch(watchQueues(world));
  workload.start(world);
  const versions = world.hosts.find((host) => host.versions.length > 0)?.versions ?? [];
  const rollout = rollOut(world, versions);
  world.watch(rollout);
  await world.sleep(world.plan.ms - world.clock.now());

  world.tell("The faults are over.");
  nemesis.heal();
  const slowest = Math.max(1, ...world.hosts.map(({ timeScale }) => timeScale));
  await waitUntil(world, "a leader", slowest * LEADER_TIMEOUTS, () => world.leader !== null);
  await waitUntil(world, "the operator's changes to finish", STEP_TIMEOUTS, () => nemesis.idle);
  if (versions.length > 0) {
    await withTimeLimit(world, "the rollout", rollout);
    const hasSwitched = (): boolean => world.leader?.raft?.status().machine?.version === versions.at(-1);
    await waitUntil(world, "the machine's newest version", STEP_TIMEOUTS, hasSwitched);
  }
  await runLastingPhase(world, workload);
  await runFinalChecks(world, workload);
  if (!world.failed && world.plan.events.some(({ type }) => type === "hungDisks")) await checkSlowElection(world);
}

async function runLastingPhase<Command, Reply, Query, Answer>(
  world: World<Command, Reply, Query, Answer>,
  workload: Workload<Command, Reply, Query, Answer>,
): Promise<void> {
  const scenario = scenarioOf(world.plan);
  if (scenario === null) return;
  // The phase's requests have to be part of the history that the workload checks.
  if (!(workload instanceof Clients)) throw new RangeError("A plan with `lasting` requires `clientWorkload`.");
  await waitUntil(world, "every member to be fit", STEP_TIMEOUTS, () => areMembersFit(world));
  if (!world.failed) await new LastingPhase(world, workload, scenario).run();
}

/** Whether all members follow the leader, and no earlier fault is left on any of them. */
function areMembersFit<Command, Reply, Query, Answer>(world: World<Command, Reply, Query, Answer>): boolean {
  const members = membersIfAllRunning(world);
  const leader = world.leader?.node;
  return members.length > 0 &&
    members.every(({ diskFaults, faults, node, raft }) =>
      raft !== null && node !== null && node.term === leader?.term && node.log.termAt(node.applied) === node.term &&
      isFit(node) && faults.corruption === "none" && !diskFaults.has("failedSyncs")
    );
}

/** Waits for the healed cluster to serve clients and converge, then runs the workload's final checks. */
export async function runFinalChecks<Command, Reply, Query, Answer>(
  world: World<Command, Reply, Query, Answer>,
  workload: Pick<Workload<Command, Reply, Query, Answer>, "settle" | "checkLiveness" | "conclude">,
): Promise<void> {
  await waitUntil(world, "every member to run", STEP_TIMEOUTS, () => membersIfAllRunning(world).length > 0);
  await withTimeLimit(world, "every request to be answered", workload.settle());
  if (typeof workload.checkLiveness === "function") await workload.checkLiveness();
  await waitUntil(world, "the replicas to converge", STEP_TIMEOUTS, () => hasConverged(world));
  await workload.conclude();
}

/** Polls `condition`, and fails the run after `timeouts` election timeouts. */
async function waitUntil<Command, Reply, Query, Answer>(
  world: World<Command, Reply, Query, Answer>,
  what: string,
  timeouts: number,
  condition: () => boolean,
): Promise<void> {
  const { electionMs } = world.plan;
  const deadline = world.clock.now() + timeouts * electionMs + SLACK_MS;
  while (!condition()) {
    if (world.clock.now() > deadline) return failRecovery(world, what);
    await world.sleep(electionMs / 10);
  }
}

async function withTimeLimit<Command, Reply, Query, Answer>(
  world: World<Command, Reply, Query, Answer>,
  what: string,
  work: Promise<void>,
): Promise<void> {
  const cancel = world.clock.after(STEP_TIMEOUTS * world.plan.electionMs + SLACK_MS, () => failRecovery(world, what));
  await work;
  cancel();
}

function failRecovery<Command, Reply, Query, Answer>(world: World<Command, Reply, Query, Answer>, what: string): void {
  const nodes = world.up.map(({ id, node }) =>
    `${id} (${node?.role}, term ${node?.term}, last ${node?.log.last.index}, commit ${node?.commit}, applied ${node?.applied})`
  );
  const voters = world.configuration?.voters.join(", ") ?? "unknown";
  world.fail("The cluster recovers", `timed out waiting for ${what}; voters: ${voters}; running: ${nodes.join(", ")}`);
}

/** The members of the leader's configuration, if all of them are running. */
function membersIfAllRunning<Command, Reply, Query, Answer>(
  { hosts, leader }: World<Command, Reply, Query, Answer>,
): World<Command, Reply, Query, Answer>["hosts"] {
  const members = leader?.node?.configuration.members ?? [];
  const present = hosts.filter(({ id, node }) => node !== null && members.includes(id));
  return present.length === members.length ? present : [];
}

function hasConverged<Command, Reply, Query, Answer>(world: World<Command, Reply, Query, Answer>): boolean {
  const members = membersIfAllRunning(world);
  const last = world.leader?.log().last.index;
  return members.length > 0 && members.every(({ node }) => node?.applied === last);
}

/** Closes the nodes, even after a failure, so that no task leaks into the next run. */
async function closeAll<Command, Reply, Query, Answer>(world: World<Command, Reply, Query, Answer>): Promise<void> {
  let closed = false;
  const close = async (): Promise<void> => {
    await Promise.all(world.hosts.map((host) => host.close()));
    closed = true;
  };
  world.watch(close());
  await world.clock.runUntil(() => closed, STEP_TIMEOUTS * world.plan.electionMs).catch((error) =>
    world.failWith(error)
  );
  if (!closed) world.fail("Every node can be closed", "close() did not resolve");
}

function outcomeOf<Command, Reply, Query, Answer>(world: World<Command, Reply, Query, Answer>): RunOutcome {
  const { trace, clock, failure, network, plan, observer, workload } = world;
  const { lost, doubled, overtaken } = network.faults;
  const { commits, elections, faults, snapshotsRestored, steps } = observer.counted;
  return {
    plan,
    failure,
    hash: trace.hash,
    tally: {
      runs: 1,
      simulatedMs: clock.now(),
      steps,
      elections,
      commits,
      snapshotsRestored,
      requests: workload?.told?.() ?? { answered: 0, rejected: 0, unknown: 0 },
      faults: { ...faults, loss: lost, duplication: doubled, reordering: overtaken },
      coverage: observer.coverage,
    },
  };
}
