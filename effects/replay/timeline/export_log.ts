// Exports a timeline as a message log.
import type { Timeline } from "./timeline.ts";
import { LogWriter } from "../message_log/native/log_writer.ts";

/**
 * Yields the lines of a log with all steps of `timeline`, in batches. With `late`, each node starts just before its
 * first step instead of at the header.
 */
export function* timelineToLog(timeline: Timeline, late: boolean): Generator<readonly string[]> {
  const writer = new LogWriter();
  const begins = new Set(timeline.runs.map(({ first }) => first));
  for (let number = 1; number <= timeline.length; number++) {
    const { at: about, message, node } = timeline.step(number);
    const at = about === null ? null : Math.round(about);
    const begun = begins.has(number) ? writer.begin(timeline.before(number), at, late) : [];
    yield [...begun, writer.message(node, message, at)];
  }
}
