// Applies the rules that need the exact order of events, which only a log written by `fuzz` (a "driven" run) has.
// `ApplyOrder` checks the order in which each node applies commands, and `TermOrder` how its term changes.
import type { FoundViolation, SkippedRules } from "../../../../checks/mod.ts";
import type { Events, LogEvent } from "../../../events/log_event.ts";
import { ApplyOrder } from "./apply_order.ts";
import type { DrivenRun, Fact } from "../../test_output/driven_run.ts";
import { TermOrder } from "./term_order.ts";
import { refusesInOwnTerm } from "./refusal_terms.ts";

interface CheckedOrder {
  /** At most one for each checker, because later violations follow from the first. */
  readonly violations: readonly FoundViolation[];
  readonly skipped: readonly SkippedRules[];
}

type Step = LogEvent | Fact;

export function checkOrder(events: Events, run: DrivenRun, indexOffset: number): CheckedOrder {
  const steps: readonly Step[] = [...events, ...run.facts].sort((a, b) => a.line - b.line);
  const applyOrder = new ApplyOrder(events, indexOffset);
  const violations = firstViolation(applyOrder, steps);
  if (!run.isComplete) return { violations, skipped: [skippedRules(run, applyOrder)] };

  const hasExactAcks = !events.some(({ happened }) => happened.kind === "gap");
  const termOrder = new TermOrder(hasExactAcks, refusesInOwnTerm(steps));
  return { violations: [...violations, ...firstViolation(termOrder, steps)], skipped: [] };
}

function firstViolation(checker: ApplyOrder | TermOrder, steps: readonly Step[]): readonly FoundViolation[] {
  for (const step of steps) {
    const found = "happened" in step ? checker.takeEvent(step) : checker.takeFact(step);
    if (found !== null) return [found];
  }
  return [];
}

/** The rules that cannot be checked in a run with an unrecognized message, which may have had any effect. */
function skippedRules(run: DrivenRun, { hasExcusedRepeat }: ApplyOrder): SkippedRules {
  // If the nodes report their snapshots, no message can excuse a command that is applied again.
  const reportsSnapshots = run.facts.some(({ kind }) => kind === "reportsSnapshots");
  return {
    rules: reportsSnapshots ? ["figure-2"] : ["figure-2", "invariant"],
    gap: { kind: hasExcusedRepeat ? "possibleSnapshot" : "unknownMessage", line: run.unknownLine },
    isPartial: false,
  };
}
