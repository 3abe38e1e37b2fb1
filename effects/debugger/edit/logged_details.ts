// A timeline drops some details of a native message log that `replay` uses. These functions add them to the events of the
// timeline again, so that `replay` finds the same in a log that is written from those events.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { type AppliedCommand, type Findings, isJustStarted } from "../../logs/mod.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { nodeOf, type RunEvent } from "./run_events.ts";

/** The line and the file of a recorded step. Null for other events, and for the steps of a fork after its first change. */
function placeOf({ line, type }: RunEvent, timeline: Timeline): string | null {
  if (type !== "step" || line > timeline.length) return null;
  const { at, file } = timeline.step(line).place;
  return `${at} ${file}`;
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
  const startOf = (own: readonly RunEvent[]): readonly [file: number, line: number] => {
    const first = own.find((event) => placeOf(event, timeline) !== null);
    if (first === undefined) return [files.length, 0];
    const { at, file } = timeline.step(first.line).place;
    return [files.indexOf(file), at];
  };
  const byNode = [...groupBy([...events], nodeOf).values()].map((own) => ({ own, start: startOf(own) }));
  for (const { own } of byNode.sort(({ start: a }, { start: b }) => a[0] - b[0] || a[1] - b[1])) {
    let aheadMs = 0;
    for (const event of own) {
      const logged = times.get(placeOf(event, timeline));
      if (event.at !== null && logged !== undefined) aheadMs = logged - event.at;
      yield event.at === null ? event : { ...event, at: event.at + aheadMs };
    }
  }
}

function timesByPlace(logs: readonly Findings[]): ReadonlyMap<string | null, number> {
  const times = new Map<string, number>();
  for (const { story: { groups, locate } } of logs) {
    for (const { events } of groups) {
      for (const { at, line: number } of events) {
        const { file, line } = locate(number);
        if (at !== null) times.set(`${line} ${file}`, at);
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
      const isRepeated = places.get(place);
      if (places.delete(place) && isRepeated) yield { type: "jump", line: line - 0.5, at, state, isRepeated };
      else if (isRepeated === false && hasStepped.has(id)) {
        yield { type: isJustStarted(state) ? "restart" : "jump", line: line - 0.5, at, state };
      }
      hasStepped.add(id);
    } else if (event.type !== "applied") hasStepped.delete(event.state.id);
    yield event;
  }
}

/** The line and the file of each node's first message after a stated state, and whether that state follows a gap. */
function placesAfterStates(logs: readonly Findings[]): Map<string | null, boolean> {
  const places = new Map<string | null, boolean>();
  for (const { story: { groups, locate } } of logs.filter(({ log }) => log.origin.kind !== "foreign")) {
    for (const { events } of groups) {
      const stated = new Map<NodeId, boolean>();
      for (const { happened, line: number, node } of events) {
        if (happened.kind === "state") stated.set(node, happened.isRepeated === true);
        const isRepeated = stated.get(node) === true;
        if (happened.kind !== "message" || !stated.delete(node)) continue;
        const { file, line } = locate(number);
        places.set(`${line} ${file}`, isRepeated);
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

function appliedCommandsByPlace(logs: readonly Findings[]): Map<string, AppliedCommand[]> {
  const commands = new Map<string, AppliedCommand[]>();
  for (
    const { story: { groups, locate } } of logs.filter(({ log }) =>
      log.origin.kind !== "foreign" && log.origin.hasStatements
    )
  ) {
    // A host may apply entries when it starts, before the first step in its file.
    const latest = new Map<string, number>();
    const early = new Map<string, AppliedCommand[]>();
    for (const { events } of groups) {
      for (const { happened, line: number } of events) {
        const { file, line } = locate(number);
        if (happened.kind === "applied" && !latest.has(file)) pushTo(early, file, happened.applied);
        else if (happened.kind === "applied") pushTo(commands, `${latest.get(file)} ${file}`, happened.applied);
        else if (happened.kind === "message") {
          if (!latest.has(file)) commands.set(`${line} ${file}`, early.get(file) ?? []);
          latest.set(file, line);
        }
      }
    }
  }
  return commands;
}
