// Runs a simulator detector.
import { redisSubject } from "../../../effects/testing/sim/batch/kv_subject.ts";
import { clientWorkload } from "../../../effects/testing/sim/clients/workload.ts";
import { subject as deployments } from "../../../effects/testing/sim/deployment/run_deployment.ts";
import { kvApp } from "../../../effects/testing/sim/kv_app.ts";
import { makePlan } from "../../../effects/testing/sim/plan/make_plan.ts";
import type { RunOutcome } from "../../../effects/testing/sim/observe/outcome.ts";
import type { Plan } from "../../../effects/testing/sim/plan/plan.ts";
import { PROFILES } from "../../../effects/testing/sim/plan/profiles.ts";
import { runPlan } from "../../../effects/testing/sim/run_plan.ts";
import type { Found, Simulation } from "./detector.ts";
import { withStrictChanges } from "../sim/strict_changes.ts";

const nobody = { start: () => {}, settle: () => Promise.resolve(), conclude: () => Promise.resolve() };

/** Runs seeds until a check fails. */
export async function runDetector(simulation: Simulation): Promise<Found> {
  const { compaction, durable, events, faults, idle, limit, plan, profile, scenario, scripts, twice } = simulation;
  const workload = idle === true ? () => nobody : clientWorkload;
  const run = async (plan: Plan): Promise<RunOutcome> =>
    simulation.deployments
      ? (await deployments.run(plan)).outcome
      : scripts
      ? (await redisSubject.run(plan)).outcome
      : await runPlan(kvApp({ durable }), plan, { workload });
  for (const seed of simulation.seeds ?? Array.from({ length: limit }, (_, i) => i + 1)) {
    const drawn = makePlan(seed, {
      ...plan,
      faults: { ...PROFILES[profile], ...faults },
    });
    const made = {
      ...withStrictChanges(drawn),
      compaction: compaction ?? drawn.compaction,
      events: events ?? drawn.events,
      ...scenario && { scenario },
    };
    const { failure, hash } = await run(made);
    if (failure !== null) return { check: failure.check, sentence: failure.sentence, count: seed };
    if (twice !== true) continue;
    const again = await run(made);
    if (again.hash === hash) continue;
    return { check: "One seed is one run", sentence: `it was ${hash}, and then ${again.hash}`, count: seed };
  }
  return { check: null, sentence: "", count: limit };
}
