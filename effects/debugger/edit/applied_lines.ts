// Restores the `raftfold: applied` lines of a native message log, which its timeline omits. `fork` and `export` write a new
// log from a timeline's events, and `replay` must find the same applied commands in that log as in the original.
import { pushTo } from "../../base/collections/push_to.ts";
import type { AppliedCommand, Findings, LogStory } from "../../logs/mod.ts";
import type { Timeline } from "../timeline/timeline.ts";
import type { RunEvent } from "./run_events.ts";
import { type PlaceKey, placeKey, placeOf } from "./event_places.ts";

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
  const withStatements = logs.filter(({ log: { origin } }) => origin.kind !== "foreign" && origin.hasStatements);
  return new Map(withStatements.flatMap(({ story }) => [...appliedCommandsIn(story)]));
}

function appliedCommandsIn({ groups, locate }: LogStory): ReadonlyMap<PlaceKey, AppliedCommand[]> {
  const commands = new Map<PlaceKey, AppliedCommand[]>();
  /** By file, the place of the latest message. */
  const latestMessages = new Map<string, PlaceKey>();
  /** By file, the commands that a host applied when it started. They are attached to the file's first message. */
  const appliedAtStart = new Map<string, AppliedCommand[]>();
  for (const { events } of groups) {
    for (const { happened, line: number } of events) {
      const { file, line } = locate(number);
      const latest = latestMessages.get(file);
      if (happened.kind === "applied" && latest === undefined) pushTo(appliedAtStart, file, happened.applied);
      if (happened.kind === "applied" && latest !== undefined) pushTo(commands, latest, happened.applied);
      if (happened.kind !== "message") continue;
      if (latest === undefined) commands.set(placeKey(file, line), appliedAtStart.get(file) ?? []);
      latestMessages.set(file, placeKey(file, line));
    }
  }
  return commands;
}
