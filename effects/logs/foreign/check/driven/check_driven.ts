// Applies the rules that need the exact order of a run of `fuzz`.
import type { FoundViolation, SkippedRules } from "../../../../checks/mod.ts";
import type { Events } from "../../../events/log_event.ts";
import { ApplyOrder } from "./apply_order.ts";
import type { DrivenRun } from "../../test_output/driven_run.ts";
import { refusesInOwnTerm, TermOrder } from "./term_order.ts";

interface CheckedOrder {
  /** The first of each order, because the later ones follow from it. */
  readonly violations: readonly FoundViolation[];
  readonly skipped: readonly SkippedRules[];
}

export function checkOrder(events: Events, run: DrivenRun, indexOffset: number): CheckedOrder {
  const hasExactAcks = !events.some(({ happened }) => happened.kind === "gap");
  const steps = [...events, ...run.facts].sort((a, b) => a.line - b.line);
  const applications = new ApplyOrder(events, indexOffset);
  const orders = [applications, ...run.isComplete ? [new TermOrder(hasExactAcks, refusesInOwnTerm(steps))] : []];
  const violations = orders.flatMap((order) => {
    for (const step of steps) {
      const found = "happened" in step ? order.takeEvent(step) : order.takeFact(step);
      if (found !== null) return [found];
    }
    return [];
  });
  if (run.isComplete) return { violations, skipped: [] };
  const kind = applications.hasExcusedRepeat ? "possibleSnapshot" : "unknownMessage";
  // If the nodes report their snapshots, no message can excuse a command that is applied again.
  const reportsSnapshots = run.facts.some(({ kind }) => kind === "reportsSnapshots");
  const rules = reportsSnapshots ? ["figure-2" as const] : ["figure-2" as const, "invariant" as const];
  return { violations, skipped: [{ rules, gap: { kind, line: run.unknownLine }, isPartial: false }] };
}
