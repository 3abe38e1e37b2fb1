// What a stage says about a log besides its events: notes on how it was read, and the lines that a hint quotes.
import type { ProofLine } from "../../checks/mod.ts";

/**
 * Why a part of a log was not checked:
 *
 * - `missing-lines`: lines or files are lost, as after a rotation or a crash.
 * - `unreadable-lines`: a message or a statement cannot be read.
 * - `unchecked-lines`: lines or files are there, but were left out or checked separately.
 * - `limited-format`: nothing is lost, but this way of logging cannot support some rules.
 */
export type Omission = "missing-lines" | "unreadable-lines" | "unchecked-lines" | "limited-format";

const OMISSIONS: readonly Omission[] = ["missing-lines", "unreadable-lines", "unchecked-lines", "limited-format"];

export function isOmission(cause: string): cause is Omission {
  return OMISSIONS.some((one) => one === cause);
}

/**
 * A remark on how a log was read.
 *
 * @ignore
 */
export interface Note {
  /** One or more sentences. */
  readonly text: string;
  /** Set if it says that a part of the log was not checked. */
  readonly omission?: Omission | undefined;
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
