// The simulator with the stricter checks of membership changes, which only raftfold's own runs have.
import { type Plan, STRICT_CHANGES } from "../../../effects/testing/sim/plan/plan.ts";
import { runPlan as runUsersPlan } from "../../../effects/testing/sim/run_plan.ts";

export function withStrictChanges<P extends Plan>(plan: P): P {
  return { ...plan, [STRICT_CHANGES]: true };
}

export const runPlan: typeof runUsersPlan = (app, plan, hooks) => runUsersPlan(app, withStrictChanges(plan), hooks);
