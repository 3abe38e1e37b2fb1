// Lists a timeline's notable events: elections, crashes, partitions, overwritten entries, leadership transfers,
// refusals and membership changes.
import type { NodeId } from "../../../core/entry.ts";
import { capital } from "../../base/words.ts";
import { firstReplaced } from "../../checks/invariants/mod.ts";
import { describeConfiguration, many, positions } from "../../describe/describe.ts";
import { describeLinks } from "../../recorder/mod.ts";
import { leadersOf, roleChangesOf, type TakeoverRequest, takeoverRequestAt } from "../timeline/index/leaders.ts";
import { isOver, laterRun } from "../timeline/index/runs.ts";
import { outlivesRecording } from "../timeline/index/unrecorded.ts";
import { nodeAt, stepsWhere } from "../timeline/index/steps.ts";
import { MARKS, type Timeline } from "../timeline/timeline.ts";

/** The category by which events can be filtered. */
export type EventKind =
  | "elections"
  | "stops"
  | "network"
  | "entries"
  | "handovers"
  | "refusals"
  | "members"
  | "snapshots";

/** An entry of the event list. */
export interface TimelineEvent {
  readonly kind: EventKind;
  /** The step in which it happened, or the first of several in a row. */
  readonly number: number;
  readonly text: string;
  /** The number of consecutive repetitions. */
  readonly times: number;
}

/** `position` is the sort key. It is a step number, plus one of `OFFSETS` for an event that happens between two steps. */
interface OrderedEvent extends TimelineEvent {
  readonly position: number;
}

const OFFSETS = { stop: 0.25, disruption: 0.5, restart: -0.25 } as const;
/** All events in order. */
export function eventsOf(timeline: Timeline): readonly TimelineEvent[] {
  const all = [
    ...timeline.disruptions === undefined ? eventsOfRuns(timeline) : eventsOfDisruptions(timeline),
    ...eventsOfLeaders(timeline),
    ...eventsOfMarks(timeline),
    ...eventsOfOverwrites(timeline),
  ].sort((a, b) => a.position - b.position);
  const events: TimelineEvent[] = [];
  for (const { position: _, ...event } of all) {
    const last = events[events.length - 1];
    if (last?.text === event.text) events[events.length - 1] = { ...last, times: last.times + 1 };
    else events.push(event);
  }
  return events;
}

function* eventsOfLeaders(timeline: Timeline): Generator<OrderedEvent> {
  for (const number of stepsWhere(timeline, { types: ["TimeoutNow"] })) {
    const { message, node } = timeline.step(number);
    const purpose = takeoverRequestAt(timeline, number)?.purpose;
    const what = describeTakeover(purpose, node);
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
  const followed = inferred.map(({ followed, node, term }) => ({ node, term, step: followed.first }));
  for (const { node, step, term } of [...elected, ...followed]) {
    if (step > 0) yield singleEvent("elections", step, `Node ${node} leads term ${term}`);
  }
}

function describeTakeover(purpose: TakeoverRequest["purpose"] | undefined, node: NodeId): string {
  if (purpose === "transfer") return `transfers leadership to node ${node}`;
  return purpose === "nomination" ? `lost its quorum and nominates node ${node}` : `asks node ${node} to take over`;
}

function* eventsOfMarks(timeline: Timeline): Generator<OrderedEvent> {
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

function* eventsOfRuns(timeline: Timeline): Generator<OrderedEvent> {
  for (const run of timeline.runs) {
    const { end, first, last, leftOut, node, why } = run;
    if (first === 0) continue;
    const next = laterRun(timeline, run);
    const missing = leftOut === 0 ? "Steps" : many(leftOut, "step");
    const ending = (text: string): OrderedEvent => singleEvent("stops", last, text, last + OFFSETS.stop);
    if (end === "gap") yield ending(`${missing} of node ${node} not recorded`);
    else if (why !== undefined) yield ending(`Node ${node} stops with an error`);
    else if (end === "closed") yield ending(`Node ${node} is shut down`);
    else if (next === undefined && outlivesRecording(timeline, run)) yield ending(`The recording of node ${node} ends`);
    else if (isOver(timeline, run)) {
      yield ending(`Node ${node} ${next ? "crashes" : "stops abruptly"}`);
    }
    // After a gap, the same run continues.
    if (next !== undefined && next.run !== run.run && next.before === 0) {
      yield singleEvent("stops", next.first, `Node ${node} restarts`, next.first + OFFSETS.restart);
    }
  }
}

/** Each is listed with the next step, which is the first to show its effect. */
function* eventsOfDisruptions({ disruptions = [], length, nodes }: Timeline): Generator<OrderedEvent> {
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

/** A leader overwrites a follower's entries with the first append that changes its log, so later ones need no replay. */
function* eventsOfOverwrites(timeline: Timeline): Generator<OrderedEvent> {
  const settledTerms = new Map<NodeId, number>();
  for (const number of stepsWhere(timeline, { types: ["Append"] })) {
    const node = nodeAt(timeline, number);
    const term = timeline.columns.term[number - 1];
    if (settledTerms.get(node) === term) continue;
    const before = timeline.before(number).log;
    const after = timeline.after(number).log;
    if (before === after) continue;
    settledTerms.set(node, term);
    const index = firstReplaced(before, after);
    if (index === 0) continue;
    const entries = before.slice(index, before.lastIndex);
    yield singleEvent(
      "entries",
      number,
      `Node ${node} overwrites ${entries.length === 1 ? "entry" : "entries"} ${positions(entries)}`,
    );
  }
}

/** Whether the step changes the membership, and not only an address. */
function changesMembers(timeline: Timeline, number: number): boolean {
  const [before, after] = [timeline.before(number), timeline.after(number)].map(({ configuration }) => configuration);
  return describeConfiguration(before) !== describeConfiguration(after);
}

function singleEvent(kind: EventKind, number: number, text: string, position: number = number): OrderedEvent {
  return { kind, number, text, times: 1, position };
}
