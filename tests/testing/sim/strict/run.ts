// Runs the lasting phase alone under the strict check, followed by the simulator's final checks.
import * as E from "fp-ts/lib/Either.js";
import type { ClientContext } from "../../../../effects/testing/sim/clients/simulated_nodes.ts";
import { Clients } from "../../../../effects/testing/sim/clients/workload.ts";
import type { AppHost } from "../../../../effects/testing/sim/simulated_host/host.ts";
import { VOLUME_BYTES } from "../../../../effects/testing/sim/simulated_host/inspect.ts";
import { CHANGES_COMPLETE } from "../../../../effects/testing/sim/lasting/operator.ts";
import { LastingPhase } from "../../../../effects/testing/sim/lasting/phase.ts";
import { boundMs, type ServiceTerms } from "../../../../effects/testing/sim/lasting/service.ts";
import { CALM } from "../../../../effects/testing/trials/faults.ts";
import { kvApp } from "../../../../effects/testing/sim/kv_app.ts";
import { makePlan } from "../../../../effects/testing/sim/plan/make_plan.ts";
import type { Plan, RunOutcome } from "../../../../effects/testing/sim/mod.ts";
import { HEALED_NETWORK } from "../../../../effects/testing/sim/nemesis/conditions.ts";
import { runFinalChecks, runWorld } from "../../../../effects/testing/sim/run_plan.ts";
import { World } from "../../../../effects/testing/sim/world.ts";
import { StrictCheck } from "./check.ts";
import { STATE_BYTES, withLargeState } from "./large_state.ts";
import { delaysChanges, type Excuse } from "./limits.ts";
import { drawStrictScenario, type StrictScenario } from "./scenario.ts";
import { withStrictChanges } from "../strict_changes.ts";

export const FREED_NODE_SERVES = "A node serves once its disk is freed";

const MAX_RUN_MS = 900_000;

export interface StrictPlan extends Plan {
  readonly scenario: StrictScenario;
  /** A step of the wall clock ends a lease, so no job would finish. */
  readonly exactClocks: true;
}

/** The plan of a seed. A test can pass its own scenario. */
export function strictPlan(seed: number, written?: StrictScenario): StrictPlan {
  const size = written && { nodes: 3, electionMs: 1_000 };
  const plan = makePlan(seed, { faults: CALM, seconds: 2, clients: 1, lasting: true, ...size });
  return { ...plan, scenario: written ?? drawStrictScenario(plan), exactClocks: true };
}

export interface StrictOutcome extends RunOutcome {
  /** One item for each time that a limit has applied. */
  readonly excuses: readonly Excuse[];
}

type Ledger = Pick<StrictCheck<unknown, unknown, unknown, unknown>, "excuses" | "injected">;

/** A change of members may wait for a slow leader that has the highest priority. The seed then runs again without it. */
export async function runStrict(plan: StrictPlan): Promise<StrictOutcome> {
  const { scenario } = plan;
  const world = new World(
    kvApp({ durable: plan.seed % 3 === 0 || scenario.freedAfterMs !== undefined }),
    withStrictChanges(plan),
    {},
  );
  const fail = world.fail.bind(world);
  let ledger: Ledger | undefined;
  let mustRerun = false;
  world.fail = (check, ...rest) => {
    if (!world.failed && check === CHANGES_COMPLETE && ledger !== undefined) {
      mustRerun = delaysChanges(ledger.injected) && world.leader?.id === ledger.injected.preferred;
    }
    fail(check, ...rest);
  };
  const outcome = await runWorld(world, (world) => simulate(world, scenario, (check) => ledger = check), MAX_RUN_MS);
  const excuses = [...scenario.omitted === undefined ? [] : [scenario.omitted], ...ledger?.excuses ?? []];
  if (!mustRerun) return { ...outcome, excuses };
  const again = await runStrict({ ...plan, scenario: { ...scenario, operation: { type: "none" } } });
  return { ...again, excuses: [...excuses, "rerun", ...again.excuses] };
}

async function simulate<C, R, Q, A>(
  world: World<C, R, Q, A>,
  scenario: StrictScenario,
  onCheck: (check: Ledger) => void,
): Promise<void> {
  const clients = world.workload = new Clients(world);
  if (scenario.freedAfterMs !== undefined) {
    const instrument = clients.machine.bind(clients);
    clients.machine = (id, machine) => withLargeState(instrument(id, machine), world.hosts[id - 1]);
  }
  world.network.set(HEALED_NETWORK);
  await Promise.all(world.hosts.map((host) => host.start()));
  clients.start();
  await world.sleep(world.plan.ms);
  await Promise.all(world.running.map((node) => node.barrier()));
  clients.stop(); // The phase has clients of its own.
  class StrictPhase extends LastingPhase<C, R, Q, A> {
    protected override createCheck(context: ClientContext<C, R, Q, A>, terms: ServiceTerms): StrictCheck<C, R, Q, A> {
      const check = new StrictCheck(context, terms, scenario);
      const faulty = terms.faulty.map(({ node }) => world.hosts[node - 1]);
      const healthy = world.hosts.findLast((host) => !faulty.includes(host));
      const preferred = { none: undefined, faulty: faulty.at(0), healthy }[scenario.preferred];
      if (preferred !== undefined) {
        [preferred.priority, check.preferred] = [1, preferred.id];
        preferred.raft?.setLeaderPriority(1);
      }
      if (scenario.freedAfterMs !== undefined) world.watch(freeDisk(world, faulty[0], check, scenario.freedAfterMs));
      onCheck(check);
      return check;
    }
  }
  await new StrictPhase(world, clients, scenario).run();
  await runFinalChecks(world, clients);
}

/** Gives a full node as much room as its state leaves. It must serve within the bound. */
async function freeDisk<C, R, Q, A>(
  world: World<C, R, Q, A>,
  host: AppHost<C, R, Q, A>,
  check: StrictCheck<C, R, Q, A>,
  afterMs: number,
): Promise<void> {
  check.isWaiting = true;
  await world.sleep(afterMs);
  world.tell(`The disk of node ${host.id} is freed.`);
  host.limitDisk(VOLUME_BYTES - STATE_BYTES);
  const timeoutMs = boundMs(world.plan.electionMs);
  const ready = await host.raft?.barrier({ timeoutMs });
  if (ready === undefined || E.isLeft(ready)) {
    world.fail(FREED_NODE_SERVES, `node ${host.id} has not caught up after ${timeoutMs} ms`);
  }
  await world.sleep(world.plan.electionMs); // It rejects writes until it has measured its disk.
  check.add(host);
  check.isWaiting = false;
}
