// What a stage says about a log besides its events: notes on how it was read, and the lines that a hint quotes.
import type { ProofLine } from "../../checks/safety/rules.ts";

/**
 * A remark on how a log was read.
 *
 * @ignore
 */
export interface Note {
  /** One or more sentences. */
  readonly text: string;
  /** Whether it says that a part of the log was not checked. */
  readonly isOmission?: boolean;
  /** Whether it names its file even if the report has only one. */
  readonly namesFile?: boolean;
}

/** A line to quote and what it shows. Line 0 stands for a line that the log does not have. */
export type Quote = readonly [line: number, note: string];

const MAX_QUOTES = 6;

/** The lines to quote, in order. `quotes` has the most important ones first. */
export function evidenceOf(quotes: readonly Quote[]): readonly ProofLine[] {
  const notes = new Map(quotes.filter(([line]) => line > 0).slice(0, MAX_QUOTES).reverse());
  return [...notes].sort(([a], [b]) => a - b).map(([line, note]) => ({ line, note }));
}
