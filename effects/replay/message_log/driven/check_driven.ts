// Applies the facts of a run of `fuzz` to the safety rules.
import type { NodeId } from "../../../../core/entry.ts";
import { type SafetyViolation, violation } from "../../checks/safety/rules.ts";
import { endOf } from "../foreign/pair_responses.ts";
import { type Events, peerMessageOf } from "../log_event.ts";
import { ApplyOrder } from "./apply_order.ts";
import type { DrivenRun } from "./driven_run.ts";
import { TermOrder } from "./term_order.ts";

/** Returns the first violation of each order, because the later ones follow from it. */
export function checkOrder(events: Events, run: DrivenRun, indexOffset: number): readonly SafetyViolation[] {
  const hasExactAcks = !events.some(({ happened }) => "gap" in happened);
  const steps = [...events, ...run.facts].sort((a, b) => a.line - b.line);
  return [new ApplyOrder(events, indexOffset), ...run.isComplete ? [new TermOrder(hasExactAcks)] : []].flatMap(
    (order) => {
      for (const step of steps) {
        const found = "happened" in step ? order.takeEvent(step) : order.takeFact(step);
        if (found !== null) return [found];
      }
      return [];
    },
  );
}

/** Adds what happened to a node between a promise and the message that breaks it, which is often the cause. */
export function withLossExplained(
  found: SafetyViolation,
  node: NodeId,
  events: Events,
  { facts }: DrivenRun,
): SafetyViolation {
  const { cause, evidence, line, message, rule } = found;
  const isBetween = (one: { readonly node: NodeId; readonly line: number }): boolean =>
    one.node === node && one.line > (evidence.at(0)?.line ?? line) && one.line < line;
  const latest = (kind: string): number | undefined =>
    facts.findLast((one) => one.kind === kind && isBetween(one))?.line;
  const snapshot = events.findLast((event) => isBetween(event) && peerMessageOf(event)?.type === "InstallSnapshot");
  const state = rule === "two-votes" ? "vote" : "log";
  const suspects = [
    {
      line: latest("crash"),
      note: "crashes",
      advice: `its ${state} must be persisted before it sends or answers, and read after a restart`,
    },
    ...state === "vote" ? [] : [{
      line: snapshot?.line,
      note: "gets a snapshot",
      advice: "it must ignore a stale one, and keep the entries that follow one whose last entry it has",
    }, {
      line: latest("compaction"),
      note: "compacts its log",
      advice:
        "it must keep the later entries, and use the snapshot's index and term as its last ones if no entry remains",
    }],
  ].flatMap((one) => one.line === undefined ? [] : [{ ...one, line: one.line }]);
  if (suspects.length === 0) return found;
  const proof = suspects.map(({ line, note }) => ({ line, note: `node ${node} ${note}` }));
  const causes = suspects.map(({ advice, note }) => `Node ${node} ${note} in between: ${advice}.`);
  const ordered = prefersLongerLog(found, events) ? [cause, causes.join(" ")] : [causes.join(" "), cause];
  return violation(rule, line, message, [...evidence, ...proof], ordered.join(" Otherwise: "));
}

/** Whether a wrong vote went to an older log that is at least as long, which points at the comparison and not a loss. */
function prefersLongerLog({ evidence, rule }: SafetyViolation, events: Events): boolean {
  if (rule !== "vote-for-stale-log") return false;
  let [candidateIndex, voterIndex] = [0, Infinity];
  for (const event of events) {
    const message = evidence.some(({ line }) => line === event.line) ? peerMessageOf(event) : null;
    if (message?.type === "RequestVote") candidateIndex = message.last.index;
    if (message?.type === "Append") voterIndex = endOf(message);
    if (message?.type === "AppendResponse") voterIndex = message.index;
  }
  return candidateIndex >= voterIndex;
}
