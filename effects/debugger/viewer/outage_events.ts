// The entries of the event list about nodes that stop or restart, and about the network. A test's log states these
// disruptions. In any other timeline, they are inferred from how each run ends.
import { capital } from "../../base/words.ts";
import { many } from "../../describe/describe.ts";
import { describeLinks } from "../../recorder/mod.ts";
import { isOver, laterRun } from "../timeline/index/runs.ts";
import { outlivesRecording } from "../timeline/index/unrecorded.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import { type EventKind, OFFSETS, type OrderedEvent, singleEvent } from "./timeline_event.ts";

export function* eventsOfRuns(timeline: Timeline): Generator<OrderedEvent> {
  for (const run of timeline.runs) {
    const hasSteps = run.first > 0;
    if (!hasSteps) continue;
    const next = laterRun(timeline, run);
    const ending = describeEnding(timeline, run, next);
    if (ending !== null) yield singleEvent("stops", run.last, ending, run.last + OFFSETS.stop);
    // After a gap, the same run continues.
    const isRestart = next !== undefined && next.run !== run.run && next.before === 0;
    if (isRestart) yield singleEvent("stops", next.first, `Node ${run.node} restarts`, next.first + OFFSETS.restart);
  }
}

/** Null if the node is still running at the end of the timeline. */
function describeEnding(timeline: Timeline, run: TimelineRun, next: TimelineRun | undefined): string | null {
  const { end, leftOut, node, why } = run;
  if (end === "gap") return `${leftOut === 0 ? "Steps" : many(leftOut, "step")} of node ${node} not recorded`;
  if (why !== undefined) return `Node ${node} stops with an error`;
  if (end === "closed") return `Node ${node} is shut down`;
  if (next === undefined && outlivesRecording(timeline, run)) return `The recording of node ${node} ends`;
  if (!isOver(timeline, run)) return null;
  return next === undefined ? `Node ${node} stops abruptly` : `Node ${node} crashes`;
}

/** Each is listed with the next step, which is the first to show its effect. */
export function* eventsOfDisruptions({ disruptions = [], length, nodes }: Timeline): Generator<OrderedEvent> {
  for (const disruption of disruptions) {
    const event = (kind: EventKind, text: string): OrderedEvent =>
      singleEvent(kind, Math.min(disruption.after + 1, length), text, disruption.after + OFFSETS.disruption);
    if (disruption.type === "stop") yield event("stops", `Node ${disruption.node} stops`);
    if (disruption.type === "restart") yield event("stops", `Node ${disruption.node} restarts`);
    if (disruption.type === "links") yield event("network", capital(describeLinks(disruption.blocked, nodes)));
    if (disruption.type === "loss" && disruption.reason === "dropped") {
      yield event(
        "network",
        `${disruption.message.type} from ${disruption.message.from} to ${disruption.message.to} is dropped`,
      );
    }
  }
}
