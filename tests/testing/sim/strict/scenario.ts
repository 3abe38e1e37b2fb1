// The scenarios of the strict check: those of the lasting phase, and the conditions that it leaves out.
import {
  Draw,
  type LastingFault,
  type Scenario,
  scenarioOf,
} from "../../../../effects/testing/sim/lasting/scenario.ts";
import { describeScenario } from "../../../../effects/testing/sim/lasting/describe_scenario.ts";
import type { Plan } from "../../../../effects/testing/sim/plan/plan.ts";

export interface StrictScenario extends Scenario {
  /** Whether every node runs a job with `whileLeader`. */
  readonly hasJob: boolean;
  /** Which node gets the highest priority when the faults begin. */
  readonly preferred: "none" | "faulty" | "healthy";
  /** The minimum time for which service is watched once it is due. */
  readonly watchMs: number;
  /** When another program frees the full disk again. The state then takes over half of the volume. */
  readonly freedAfterMs?: number;
  /** What was drawn but left out, because it is beyond a limit. */
  readonly omitted?: "priorityOmitted" | "changeOmitted";
}

/** Longer than the minute for which nodes remember a slow leader or a stall, and than the move that could follow. */
const LONG_WATCH_MS = 75_000;

/** For how long a preferred node must be healthy to get leadership back, in election timeouts, less one to notice a spell. */
const STABLE_TIMEOUTS = 4;

export function drawStrictScenario(plan: Plan): StrictScenario {
  const scenario = drawConditions(plan);
  const { faults: [fault], hasJob, preferred } = scenario;
  if (preferred !== "faulty" || fault === undefined) return scenario;
  // These are exceptions in the manual. Without a job, a preferred node leads again after each spell.
  if (!hasJob && fault.type === "flapping" && fault.upMs > STABLE_TIMEOUTS * plan.electionMs) {
    return { ...scenario, preferred: "none", omitted: "priorityOmitted" };
  }
  // It also stays if it misses a member, which then learns of no change of members.
  if (!("peers" in fault) || scenario.operation.type === "none") return scenario;
  return { ...scenario, operation: { type: "none" }, omitted: "changeOmitted" };
}

function drawConditions(plan: Plan): StrictScenario {
  const draw = new Draw(plan, "strict scenario");
  const drawn: StrictScenario = {
    ...scenarioOf(plan)!,
    hasJob: draw.chance(0.6),
    preferred: draw.pick("none", "none", "none", "faulty", "faulty", "healthy"),
    watchMs: draw.chance(0.06) ? LONG_WATCH_MS : 0,
  };
  const only = (fault: LastingFault): StrictScenario => ({
    ...drawn,
    ...{ faults: [fault], everywhere: undefined, largeBytes: 0, clients: "steady", operation: { type: "none" } },
  });
  if (draw.chance(0.08)) {
    const [downMs, upMs] = [draw.timeouts(0.3, 1.5), draw.timeouts(0.5, 8)];
    return only({ type: "flapping", outage: { type: "paused" }, downMs, upMs });
  }
  if (draw.chance(0.06)) {
    return { ...only({ type: "fullDisk", reserveShare: draw.between(0.2, 0.3) }), freedAfterMs: draw.timeouts(2, 15) };
  }
  return drawn;
}

export function describeStrictScenario(scenario: StrictScenario): string {
  const { freedAfterMs, hasJob, preferred, watchMs } = scenario;
  return [
    ...describeScenario(scenario),
    ...freedAfterMs === undefined ? [] : [`the disk is freed after ${freedAfterMs} ms`],
    hasJob ? "there is a job" : "there is no job",
    ...preferred === "none" ? [] : [`a ${preferred} node has the highest priority`],
    ...watchMs === 0 ? [] : [`service is watched for ${watchMs} ms`],
  ].join("; ");
}
