// Restores details of a native message log that its timeline omits: each node's own clock, and repeated states.
//
// `fork` and `export` write a new log from a timeline's events, and `replay` must find the same in that log as in the
// original. Each function here wraps the stream of events, and matches events to the original lines by file and line.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { type Findings, isJustStarted, type LogEvent, type LogStory } from "../../logs/mod.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { nodeOf, type RunEvent } from "./run_events.ts";
import { type PlaceKey, placeKey, placeOf } from "./event_places.ts";

/**
 * Sorts the events of a joined run by node, in the order of the files, and gives each node its own clock again. The
 * join orders concurrent steps by those two, and some hints depend on that order.
 */
export function* asLoggedByProcesses(
  events: Iterable<RunEvent>,
  timeline: Timeline,
  logs: readonly Findings[],
): Generator<RunEvent> {
  const times = timesByPlace(logs);
  const files = logs.flatMap(({ story }) => story.joining.files);
  const nodes = [...groupBy([...events], nodeOf).values()]
    .map((ofNode) => ({ ofNode, start: firstPlaceOf(ofNode, timeline, files) }))
    .sort((a, b) => a.start.fileIndex - b.start.fileIndex || a.start.line - b.start.line);

  for (const { ofNode } of nodes) {
    // How far the node's own clock is ahead of the timeline's.
    let aheadMs = 0;
    for (const event of ofNode) {
      const logged = times.get(placeOf(event, timeline));
      if (event.at !== null && logged !== undefined) aheadMs = logged - event.at;
      yield event.at === null ? event : { ...event, at: event.at + aheadMs };
    }
  }
}

/** Where the first of `events` was logged. Events that are in no file sort after all files. */
function firstPlaceOf(
  events: readonly RunEvent[],
  timeline: Timeline,
  files: readonly string[],
): { readonly fileIndex: number; readonly line: number } {
  const first = events.find((event) => placeOf(event, timeline) !== null);
  if (first === undefined) return { fileIndex: files.length, line: 0 };
  const { at, file } = timeline.step(first.line).place;
  return { fileIndex: files.indexOf(file), line: at };
}

function timesByPlace(logs: readonly Findings[]): ReadonlyMap<PlaceKey | null, number> {
  const times = new Map<string, number>();
  for (const { story: { groups, locate } } of logs) {
    for (const { events } of groups) {
      for (const { at, line: number } of events) {
        const { file, line } = locate(number);
        if (at !== null) times.set(placeKey(file, line), at);
      }
    }
  }
  return times;
}

/**
 * Adds the states that native logs repeat although the node already has them. A timeline omits them, because they prove no
 * restart. But a new process may begin there, so `replay` assumes nothing about the host across such a line. It also
 * marks the states that follow a gap in numbered lines.
 */
export function* withRepeatedStates(
  events: Iterable<RunEvent>,
  timeline: Timeline,
  logs: readonly Findings[],
): Generator<RunEvent> {
  const places = placesAfterStates(logs);
  /** The nodes whose latest event was a step. Any other node has just had its state, which needs no repetition. */
  const hasStepped = new Set<NodeId>();
  for (const event of events) {
    if (event.type === "step") {
      const { after: { id }, at, before: state, line } = event;
      const place = placeOf(event, timeline);
      const repeated = places.get(place);
      places.delete(place);
      const stateLine = line - 0.5; // a state comes half a line before the step that it precedes
      if (repeated === "afterGap") {
        yield { type: "jump", line: stateLine, at, state, isRepeated: true };
      } else if (repeated === "withoutGap" && hasStepped.has(id)) {
        yield { type: isJustStarted(state) ? "restart" : "jump", line: stateLine, at, state };
      }
      hasStepped.add(id);
    } else if (event.type !== "applied") hasStepped.delete(event.state.id);
    yield event;
  }
}

/** Whether steps are missing before a line that gives a node's state. */
type StateLine = "afterGap" | "withoutGap";

/** The place of each node's first message after a line that gives its state. */
function placesAfterStates(logs: readonly Findings[]): Map<PlaceKey | null, StateLine> {
  const nativeLogs = logs.filter(({ log }) => log.origin.kind !== "foreign");
  return new Map(
    nativeLogs.flatMap(({ story }) => story.groups.flatMap(({ events }) => [...messagesAfterStates(events, story)])),
  );
}

function* messagesAfterStates(events: Iterable<LogEvent>, { locate }: LogStory): Generator<[PlaceKey, StateLine]> {
  /** The nodes that have had a state line, and no message since. */
  const pending = new Map<NodeId, StateLine>();
  for (const { happened, line: number, node } of events) {
    if (happened.kind === "state") pending.set(node, happened.isRepeated ? "afterGap" : "withoutGap");
    const stateLine = pending.get(node);
    if (happened.kind !== "message" || stateLine === undefined) continue;
    pending.delete(node);
    const { file, line } = locate(number);
    yield [placeKey(file, line), stateLine];
  }
}
