// One line of a log as the parsers receive it, after `LineRestorer` has removed prefixes and joined wrapped parts. A
// line without text can also mark an interruption: a place where lines are, or may be, missing.
import type { Interruption, LineOrigin } from "../events/log_event.ts";

/** @ignore */
export interface SavedLine extends LineOrigin {
  /** What the program wrote. */
  readonly text: string;
  /** The part of `source` that certainly comes from a log collector, and not from the program's own output. */
  readonly certainSource?: string;
  /** Set on a marker for missing lines. If its `source` is null, lines of any source may be missing. */
  readonly interruption?: Interruption;
  /** Whether the missing line is in the file, but exceeds the limit. */
  readonly isTooLong?: true;
}

/** A line without a prefix, a source or a time. */
export function plainLine(text: string, line: number): SavedLine {
  return { text, line, prefix: "", source: null, at: null };
}

/** A marker for a line that is certainly lost. `cause` is a clause for the report. */
export function lossAt({ line, source }: LineOrigin, cause: string): SavedLine {
  return { ...plainLine("", line), source, interruption: { line, cause, isCertain: true } };
}

/** A marker for a place where lines are occasionally lost, such as the boundary between two rotated files. */
export function seamAt({ line, source }: LineOrigin, cause: string): SavedLine {
  return { ...plainLine("", line), source, interruption: { line, cause, isCertain: false } };
}
