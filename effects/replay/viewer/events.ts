// Extracts a timeline's notable events: elections, crashes, leadership transfers, refusals and membership changes.
import { MESSAGE_TYPES } from "../../runtime/wire/message_table.ts";
import { describeConfiguration, many } from "../common/describe.ts";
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

const FOLLOWER = 0;
const LEADER = 3;

/** All events in order. It reads the columns and replays only configuration changes. */
export function eventsOf(timeline: Timeline): readonly TimelineEvent[] {
  const all = [...eventsOfSteps(timeline), ...eventsOfRuns(timeline)].sort((a, b) => a.number - b.number);
  const events: TimelineEvent[] = [];
  for (const event of all) {
    const last = events[events.length - 1];
    if (last?.text === event.text) events[events.length - 1] = { ...last, times: last.times + 1 };
    else events.push(event);
  }
  return events;
}

function* eventsOfRuns({ runs }: Timeline): Generator<TimelineEvent> {
  const seen = new Set<number>();
  for (const [i, { end, first, last, leftOut, node }] of runs.entries()) {
    if (first === 0) continue;
    const isLast = !runs.some((run, j) => j > i && run.node === node && run.first > 0);
    if (seen.has(node)) yield singleEvent("stops", first, `Node ${node} restarts`);
    seen.add(node);
    if (end === "closed") yield singleEvent("stops", last, `Node ${node} is shut down`);
    else if (end === "gap") yield singleEvent("stops", last, `${many(leftOut, "step")} of node ${node} not recorded`);
    else if (!isLast) yield singleEvent("stops", last, `Node ${node} crashes`);
  }
}

function* eventsOfSteps(timeline: Timeline): Generator<TimelineEvent> {
  const { columns, length, nodes, runs } = timeline;
  const roles = nodes.map(() => FOLLOWER);
  const starts = new Set(runs.map(({ first }) => first));
  for (let number = 1; number <= length; number++) {
    const marks = columns.marks[number - 1];
    const lane = columns.node[number - 1];
    const [node, role] = [nodes[lane], columns.role[number - 1]];
    if (columns.message[number - 1] === TIMEOUT_NOW) {
      const cause = columns.cause[number - 1];
      const by = cause === 0 ? "The leader" : `Leader ${nodes[columns.node[cause - 1]]}`;
      yield singleEvent("handovers", number, `${by} transfers leadership to node ${node}`);
    }
    if (role !== roles[lane]) {
      const from = starts.has(number) ? FOLLOWER : roles[lane];
      const text = describeRoleEvent(from, role, columns.term[number - 1]);
      if (text !== null) yield singleEvent("elections", number, `Node ${node} ${text}`);
      roles[lane] = role;
    }
    if ((marks & MARKS.fault) !== 0) yield singleEvent("refusals", number, `Node ${node} refuses an input`);
    if ((marks & MARKS.rejected) !== 0) yield singleEvent("refusals", number, `Node ${node} rejects a request`);
    if ((marks & MARKS.configuration) !== 0 && changesMembers(timeline, number)) {
      yield singleEvent("members", number, `Members change on node ${node}`);
    }
    if ((marks & MARKS.snapshot) !== 0) yield singleEvent("snapshots", number, `Snapshot on node ${node}`);
  }
}

/** Whether the step changes the membership, and not only an address. */
function changesMembers(timeline: Timeline, number: number): boolean {
  const [before, after] = [timeline.before(number), timeline.after(number)].map(({ configuration }) => configuration);
  return describeConfiguration(before) !== describeConfiguration(after);
}

const TIMEOUT_NOW = MESSAGE_TYPES.code("TimeoutNow");

function singleEvent(kind: EventKind, number: number, text: string): TimelineEvent {
  return { kind, number, text, times: 1 };
}

/** Describes a role change. Returns null for later phases of a campaign that is already listed. */
function describeRoleEvent(from: number, to: number, term: number): string | null {
  if (to === LEADER) return `leads term ${term}`;
  if (to === FOLLOWER) return from === LEADER ? "steps down" : null;
  return from === FOLLOWER ? "asks for votes" : null;
}
