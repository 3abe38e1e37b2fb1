// Lists a timeline's notable events: elections, crashes, leadership transfers, refusals and membership changes.
import type { NodeId } from "../../../core/entry.ts";
import { describeConfiguration, many } from "../common/describe.ts";
import { leadersOf, roleChangesOf, takeoverRequestAt } from "../timeline/index/leaders.ts";
import { isOver, laterRun } from "../timeline/index/runs.ts";
import { nodeAt, stepsWhere } from "../timeline/index/steps.ts";
import { MARKS, type Timeline } from "../timeline/timeline.ts";

/** The category by which events can be filtered. */
export type EventKind = "elections" | "stops" | "handovers" | "refusals" | "members" | "snapshots";

/** An entry of the event list. */
export interface TimelineEvent {
  readonly kind: EventKind;
  /** The step in which it happened, or the first of several in a row. */
  readonly number: number;
  readonly text: string;
  /** The number of consecutive repetitions. */
  readonly times: number;
}

/** All events in order. */
export function eventsOf(timeline: Timeline): readonly TimelineEvent[] {
  const all = [...eventsOfLeaders(timeline), ...eventsOfMarks(timeline), ...eventsOfRuns(timeline)]
    .sort((a, b) => a.number - b.number);
  const events: TimelineEvent[] = [];
  for (const event of all) {
    const last = events[events.length - 1];
    if (last?.text === event.text) events[events.length - 1] = { ...last, times: last.times + 1 };
    else events.push(event);
  }
  return events;
}

function* eventsOfLeaders(timeline: Timeline): Generator<TimelineEvent> {
  for (const number of stepsWhere(timeline, { types: ["TimeoutNow"] })) {
    const { message, node } = timeline.step(number);
    const purpose = takeoverRequestAt(timeline, number)?.purpose;
    const what = purpose === "transfer"
      ? `transfers leadership to node ${node}`
      : purpose === "nomination"
      ? `lost its quorum and nominates node ${node}`
      : `asks node ${node} to take over`;
    if ("from" in message) yield singleEvent("handovers", number, `Leader ${message.from} ${what}`);
  }
  for (const { from, node, step, to } of roleChangesOf(timeline)) {
    if (from === to || to === "leader") continue;
    // The later phases of a campaign are not listed.
    if (from === "follower") yield singleEvent("elections", step, `Node ${node} asks for votes`);
    if (from === "leader") yield singleEvent("elections", step, `Node ${node} steps down`);
  }
  const { inferred, leaderships } = leadersOf(timeline);
  const elected = leaderships.map(({ from, node, run, term }) => ({ node, term, step: from ?? run.first }));
  for (const { node, step, term } of [...elected, ...inferred.map((one) => ({ ...one, step: one.followed.first }))]) {
    if (step > 0) yield singleEvent("elections", step, `Node ${node} leads term ${term}`);
  }
}

function* eventsOfMarks(timeline: Timeline): Generator<TimelineEvent> {
  for (const [mark, kind, describe] of MARKED_EVENTS) {
    for (const number of stepsWhere(timeline, { marks: mark })) {
      if (kind === "members" && !changesMembers(timeline, number)) continue;
      yield singleEvent(kind, number, describe(nodeAt(timeline, number)));
    }
  }
}

const MARKED_EVENTS: readonly (readonly [mark: number, kind: EventKind, describe: (node: NodeId) => string])[] = [
  [MARKS.fault, "refusals", (node) => `Node ${node} refuses an input`],
  [MARKS.rejected, "refusals", (node) => `Node ${node} rejects a request`],
  [MARKS.configuration, "members", (node) => `Members change on node ${node}`],
  [MARKS.snapshot, "snapshots", (node) => `Snapshot on node ${node}`],
];

function* eventsOfRuns(timeline: Timeline): Generator<TimelineEvent> {
  for (const run of timeline.runs) {
    const { end, first, last, leftOut, node, why } = run;
    if (first === 0) continue;
    const next = laterRun(timeline, run);
    const missing = leftOut === 0 ? "Steps" : many(leftOut, "step");
    if (end === "gap") yield singleEvent("stops", last, `${missing} of node ${node} not recorded`);
    else if (why !== undefined) yield singleEvent("stops", last, `Node ${node} stops with an error`);
    else if (end === "closed") yield singleEvent("stops", last, `Node ${node} is shut down`);
    else if (isOver(timeline, run)) {
      yield singleEvent("stops", last, `Node ${node} ${next ? "crashes" : "stops abruptly"}`);
    }
    // After a gap, the same run continues.
    if (next !== undefined && next.run !== run.run) yield singleEvent("stops", next.first, `Node ${node} restarts`);
  }
}

/** Whether the step changes the membership, and not only an address. */
function changesMembers(timeline: Timeline, number: number): boolean {
  const [before, after] = [timeline.before(number), timeline.after(number)].map(({ configuration }) => configuration);
  return describeConfiguration(before) !== describeConfiguration(after);
}

function singleEvent(kind: EventKind, number: number, text: string): TimelineEvent {
  return { kind, number, text, times: 1 };
}
