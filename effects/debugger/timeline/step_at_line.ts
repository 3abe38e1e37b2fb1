// Finds the step of a timeline that a line of its message log refers to.
import { countUpTo } from "../../base/collections/binary_search.ts";
import type { Timeline } from "./timeline.ts";

/** The step that delivers the message on `line`, or else the nearest earlier step, in the timeline of a single log. */
export function stepAtLine(timeline: Timeline, line: number): number {
  const last = Math.max(1, countUpTo(timeline.length, (i) => timeline.step(i + 1).place.at, line));
  for (let number = last; number > 0 && timeline.step(number).place.at === line; number--) {
    const { message } = timeline.step(number);
    if ("from" in message && message.from !== message.to) return number;
  }
  return last;
}

/** The same in the timeline of joined logs, whose lines are not in order. A line without a step gets the next one. */
export function stepAtPlace(timeline: Timeline, file: string, line: number): number {
  let found = 0;
  let foundLine = Infinity;
  for (let number = 1; number <= timeline.length && foundLine !== line; number++) {
    const { place } = timeline.step(number);
    if (place.file === file && place.at >= line && place.at < foundLine) {
      found = number;
      foundLine = place.at;
    }
  }
  return found;
}
