// Runs one seed of the `simulate` command.
import { makePlan } from "../plan/make_plan.ts";
import type { Job, SeedResult } from "./job.ts";
import type { Subject } from "./subject.ts";

/** The specifier of the simulated deployments. It is not their module's URL, because a bundle has no such file. */
export const DEPLOYMENTS = "raftfold:deployments";

export async function runSeed({ subject, plan, histories }: Job, seed: number): Promise<SeedResult> {
  const { run } = await loadSubject(subject);
  const { outcome, history } = await run(makePlan(seed, plan));
  return { seed, outcome, history: histories ? history() : "" };
}

/** Imports the `subject` export of the module at `specifier`, or RaftKV if `specifier` is null. */
export async function loadSubject(specifier: string | null): Promise<Subject> {
  if (specifier === DEPLOYMENTS) return (await import("../deployment/run_deployment.ts")).subject;
  const module: unknown = specifier === null ? await import("./kv_subject.ts") : await import(specifier);
  if (hasSubject(module)) return module.subject;
  throw new Error(`Cannot simulate ${specifier}: it exports no subject.`);
}

function hasSubject(module: unknown): module is { readonly subject: Subject } {
  return typeof module === "object" && module !== null && "subject" in module;
}
