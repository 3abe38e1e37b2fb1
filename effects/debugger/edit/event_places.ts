// Relates the events of a timeline to the lines of the message logs that it was built from.
import type { Timeline } from "../timeline/timeline.ts";
import type { RunEvent } from "./run_events.ts";

/** Identifies a line among all files of a run. */
export type PlaceKey = string;

export function placeKey(file: string, line: number): PlaceKey {
  return `${line} ${file}`;
}

/** Where a recorded step was logged. Null for other events, and for the steps of a fork after its first change. */
export function placeOf({ line, type }: RunEvent, timeline: Timeline): PlaceKey | null {
  if (type !== "step" || line > timeline.length) return null;
  const { at, file } = timeline.step(line).place;
  return placeKey(file, at);
}
