// The facts that recordings state outright, without a heuristic: leadership transfers, a full disk, and inputs that the
// reducer has refused.
//
// A fact is a cause with the span of time in which it held. A span that ends at infinity is still ongoing.
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { describeMessage, describeObjection } from "../../describe/describe.ts";
import { laterRun, runAt } from "../timeline/index/runs.ts";
import { timeAt } from "../timeline/index/steps.ts";
import { ignoredIn, objectionsIn } from "../timeline/index/step_contents.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";

/** The leader changes that were leadership transfers. */
export function* transfers({ elections, timeline }: RecordedCluster): Iterable<TimedCause> {
  for (const { before, moveReason, node, transferStep } of elections) {
    if (transferStep === null || before === null) continue;
    const { cause: sendingStep } = timeline.step(transferStep);
    const at = timeAt(timeline, sendingStep ?? transferStep);
    const transfer = { type: "HandedOver", from: before, to: node } as const;
    // Without its send or a reason, the recordings do not prove that the old leader has asked for the campaign.
    const mayBeNomination = sendingStep === null && moveReason === undefined;
    yield fact(mayBeNomination ? { ...transfer, mayBeNomination } : transfer, { from: at, to: at });
  }
}

/** A recording shows a nearly full disk only if the node had to ignore entries. */
export function* fullDisks({ span, timeline, timeoutMs }: RecordedCluster): Iterable<TimedCause> {
  for (const [{ node, number }, { reason }] of ignoredIn(timeline)) {
    if (reason !== "DiskFull") continue;
    const from = timeAt(timeline, number);
    const isOngoing = from > span.to - THRESHOLDS.recoveryTimeouts * timeoutMs;
    const what = "its disk is nearly full, so it takes no entries";
    yield fact({ type: "Alert", node, what, code: "DiskFull" }, { from, to: isOngoing ? Infinity : from });
  }
}

/** Inputs that the reducer rejected, one fact per node and reason, and one for each outage that they cause. */
export function invalidInputs({ timeline, timeoutMs }: RecordedCluster): Iterable<TimedCause> {
  const facts = new Map<string, TimedCause>();
  for (const [{ message, node, number }, { reason, type }] of objectionsIn(timeline)) {
    const faultedRun = type === "Fault" ? runAt(timeline, number) : null;
    // `endFact` reports a fault that was recorded as the reason for a stop.
    if (faultedRun?.last === number && faultedRun.why !== undefined) continue;

    const at = timeAt(timeline, number);
    // If the fault has crashed the node, this fact replaces that of the crash, and so lasts until the restart.
    const hasCrashed = faultedRun?.end === "cut" && timeAt(timeline, faultedRun.last) - at < timeoutMs;
    const restart = hasCrashed ? laterRun(timeline, faultedRun) : undefined;
    const to = timeAt(timeline, restart?.first ?? number);

    const key = `${node} ${type} ${reason.type} ${restart?.first ?? "running"}`;
    const what = `${describeObjection(reason)} (${describeMessage(message)})`;
    const first = facts.get(key) ?? { cause: { type: "Refused", node, what, stopped: type === "Fault" }, from: at };
    facts.set(key, { ...first, to });
  }
  return facts.values();
}
