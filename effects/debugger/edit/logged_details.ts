// Restores details of a native message log that its timeline omits: each node's own clock, repeated states, and the
// `raftfold: applied` lines.
//
// `fork` and `export` write a new log from a timeline's events, and `replay` must find the same in that log as in the
// original. Each function here wraps the stream of events, and matches events to the original lines by file and line.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { type AppliedCommand, type Findings, isJustStarted } from "../../logs/mod.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { nodeOf, type RunEvent } from "./run_events.ts";

/** Identifies a line among all files of a run. */
type PlaceKey = string;

function placeKey(file: string, line: number): PlaceKey {
  return `${line} ${file}`;
}

/** Where a recorded step was logged. Null for other events, and for the steps of a fork after its first change. */
function placeOf({ line, type }: RunEvent, timeline: Timeline): PlaceKey | null {
  if (type !== "step" || line > timeline.length) return null;
  const { at, file } = timeline.step(line).place;
  return placeKey(file, at);
}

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
  const startOf = (ofNode: readonly RunEvent[]): { readonly fileIndex: number; readonly line: number } => {
    const first = ofNode.find((event) => placeOf(event, timeline) !== null);
    if (first === undefined) return { fileIndex: files.length, line: 0 };
    const { at, file } = timeline.step(first.line).place;
    return { fileIndex: files.indexOf(file), line: at };
  };
  const nodes = [...groupBy([...events], nodeOf).values()]
    .map((ofNode) => ({ ofNode, start: startOf(ofNode) }))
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
  const places = new Map<PlaceKey | null, StateLine>();
  for (const { story: { groups, locate } } of logs.filter(({ log }) => log.origin.kind !== "foreign")) {
    for (const { events } of groups) {
      /** The nodes that have had a state line, and no message since. */
      const pending = new Map<NodeId, StateLine>();
      for (const { happened, line: number, node } of events) {
        if (happened.kind === "state") pending.set(node, happened.isRepeated ? "afterGap" : "withoutGap");
        const stateLine = pending.get(node);
        if (happened.kind !== "message" || stateLine === undefined) continue;
        pending.delete(node);
        const { file, line } = locate(number);
        places.set(placeKey(file, line), stateLine);
      }
    }
  }
  return places;
}

/**
 * Adds the lines `raftfold: applied` of native logs to the events of their timeline. Each one follows the step before it
 * in its file.
 */
export function* withAppliedCommands(
  events: Iterable<RunEvent>,
  timeline: Timeline,
  logs: readonly Findings[],
): Generator<RunEvent> {
  const following = appliedCommandsByPlace(logs);
  for (const event of events) {
    yield event;
    const place = following.size === 0 ? null : placeOf(event, timeline);
    if (place === null) continue;
    for (const applied of following.get(place) ?? []) {
      yield { type: "applied", line: event.line, at: null, applied };
    }
    following.delete(place);
  }
}

/** The applied commands, by the place of the message that precedes them in their file. */
function appliedCommandsByPlace(logs: readonly Findings[]): Map<PlaceKey, AppliedCommand[]> {
  const commands = new Map<PlaceKey, AppliedCommand[]>();
  for (const { log: { origin }, story } of logs) {
    if (origin.kind === "foreign" || !origin.hasStatements) continue;
    const lastMessageLines = new Map<string, number>();
    // A host may apply entries when it starts. Those commands are attached to the first message of their file.
    const appliedAtStart = new Map<string, AppliedCommand[]>();
    for (const { events } of story.groups) {
      for (const { happened, line: number } of events) {
        const { file, line } = story.locate(number);
        const lastMessageLine = lastMessageLines.get(file);
        if (happened.kind === "applied") {
          if (lastMessageLine === undefined) pushTo(appliedAtStart, file, happened.applied);
          else pushTo(commands, placeKey(file, lastMessageLine), happened.applied);
        } else if (happened.kind === "message") {
          if (lastMessageLine === undefined) commands.set(placeKey(file, line), appliedAtStart.get(file) ?? []);
          lastMessageLines.set(file, line);
        }
      }
    }
  }
  return commands;
}
