// A subject is what the `simulate` command tests: an application together with its clients. A worker thread loads it from
// a module that exports it as `subject`.
import type { App } from "../app.ts";
import type { ClientOperation } from "../../history/client_operation.ts";
import { type ClientWorkload, clientWorkload } from "../clients/workload.ts";
import type { RunOutcome } from "../observe/outcome.ts";
import type { Plan } from "../plan/plan.ts";
import { runPlan } from "../run_plan.ts";
import type { SimWorld } from "../workload.ts";
import type { RunRecording } from "./recording.ts";

export interface SubjectRun {
  readonly outcome: RunOutcome;
  /** The client history as JSON Lines. */
  history(): string;
}

/** Runs plans of an application. */
export interface Subject {
  /** Runs a plan, recording its nodes if `recording` is given. */
  run(plan: Plan, recording?: RunRecording): Promise<SubjectRun>;
}

export interface SubjectOptions<Command, Reply, Query, Answer> {
  /** Formats the client history as JSON Lines. Default: no output. */
  readonly toLines?: (operations: readonly ClientOperation<Command, Reply, Query, Answer>[]) => string;
}

/** A subject whose clients are the simulator's standard ones. */
export function subjectOf<Command, Reply, Query, Answer>(
  app: (plan: Plan) => App<Command, Reply, Query, Answer>,
  { toLines = () => "" }: SubjectOptions<Command, Reply, Query, Answer> = {},
): Subject {
  return {
    async run(plan, recording) {
      let clients: ClientWorkload<Command, Reply, Query, Answer> | null = null;
      const workload = (world: SimWorld<Command, Reply, Query, Answer>) => {
        clients = clientWorkload(world);
        return clients;
      };
      const outcome = await runPlan(app(plan), plan, recording?.hooks(workload) ?? { workload });
      return { outcome, history: () => toLines(clients?.operations ?? []) };
    },
  };
}
