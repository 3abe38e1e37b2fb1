// What `fork_simulation.ts` needs to know about the recorded timeline that it forks. All step numbers are recorded ones.
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import { isSelfAddressed } from "../../../core/message_origin.ts";
import { restartedStates } from "../timeline/index/disruptions.ts";
import { laterRun, latestRun } from "../timeline/index/runs.ts";
import { stepsWhere } from "../timeline/index/steps.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { ForkedNode } from "./forked_node.ts";
import { eventsOfTimeline } from "./run_events.ts";
import type { Reducer } from "../../recording/mod.ts";

/** The nodes after step `at`. A later restart depends on the snapshots and configurations from before the fork. */
export function hostsAfter(timeline: Timeline, at: number, reducer: Reducer): ReadonlyMap<NodeId, ForkedNode> {
  const hosts = new Map<NodeId, ForkedNode>();
  for (const node of timeline.state(0).values()) hosts.set(node.id, new ForkedNode(node, reducer));
  for (const event of eventsOfTimeline(timeline, at)) {
    if (event.type === "step") hosts.get(event.after.id)?.follow(event);
    else if ("state" in event) hosts.get(event.state.id)?.begin(event.state);
  }
  for (const [id, state] of restartedStates(timeline, at)) hosts.get(id)?.begin(state);
  return hosts;
}

/** The messages that a node has sent to itself up to step `last`, and receives in the same run from step `first` on. */
export function* recordedReports(timeline: Timeline, node: NodeId, last: number, first: number): Generator<Message> {
  const endOfRun = latestRun(timeline, node, first - 1)?.last ?? 0;
  for (const number of stepsWhere(timeline, { node, first, last: endOfRun })) {
    const step = timeline.step(number);
    // The cause is checked first, because reading the message may replay steps.
    if (step.cause !== null && step.cause <= last && isSelfAddressed(step.message)) yield step.message;
  }
}

export function restartsAfter(timeline: Timeline, node: NodeId, step: number): boolean {
  return laterRun(timeline, { node, last: step }) !== undefined;
}

/** Whether a node was down just before step `number`. */
export function isDown(timeline: Timeline, node: NodeId, number: number): boolean {
  const run = latestRun(timeline, node, number - 1);
  const hasStopped = run !== undefined && run.last < number && run.end !== "gap";
  return hasStopped && laterRun(timeline, run) !== undefined;
}

/** Whether a message reports completed work of the disk or state machine. */
export function isCompletion(message: Message): boolean {
  if (isSelfAddressed(message)) return true;
  switch (message.type) {
    case "Applied":
    case "ApplyConfChange":
    case "SnapshotAvailable":
    case "SnapshotUnavailable":
    case "Compact":
      return true;
    default: // requests from the host or clients
      return false;
  }
}
