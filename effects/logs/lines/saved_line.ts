// A line as the readers get it, whatever the form in which its log was saved.
import type { Interruption, LineOrigin } from "../events/log_event.ts";

/** @ignore */
export interface SavedLine extends LineOrigin {
  /** What the program wrote. */
  readonly text: string;
  /** The part of `source` that only a collector can have written. */
  readonly certainSource?: string;
  /** If set, this stands for lines that may be missing, and has no text. Without a source, it concerns all sources. */
  readonly interruption?: Interruption;
  /** Whether the missing line is in the file, but exceeds the limit. */
  readonly isTooLong?: true;
}

export function plainLine(text: string, line: number): SavedLine {
  return { text, line, prefix: "", source: null, at: null };
}

/** Stands for a line that is lost. */
export function lossAt({ line, source }: LineOrigin, cause: string): SavedLine {
  return { ...plainLine("", line), source, interruption: { line, cause, isCertain: true } };
}

/** Marks a place at which lines are rarely lost. */
export function seamAt({ line, source }: LineOrigin, cause: string): SavedLine {
  return { ...plainLine("", line), source, interruption: { line, cause, isCertain: false } };
}
