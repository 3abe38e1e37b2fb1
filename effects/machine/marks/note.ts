// The *note* that accompanies the ordinary messages between a leader and its followers, and its text form in a host's JSON.
// `reply_exchange.ts` writes and reads notes. It is a tuple, because one is made for almost every message.
import { SCHEME, type Scheme, SCHEMES } from "./reply_hash.ts";

export type Note = readonly [
  /** Changes when the sender restarts, or loads a snapshot. */
  run: number,
  /** A range of replies and its hash, in the form of `packRange`. */
  from: number,
  to: number,
  sum: number,
  /** The sender wants the states compared at this index or a later one. 0 if it does not. */
  wanted: number,
  /** The last index that a leader has named for that, or 0. */
  named: number,
];

/** The replies after `from`, up to and including `to`, have the hash `sum`. */
export interface Range {
  readonly from: number;
  readonly to: number;
  readonly sum: number;
  readonly scheme: Scheme;
}

const SUM_LIMIT = 2 ** 32;

/**
 * 0.17.0 reads only the low 32 bits of a sum, so the higher ones name the scheme, and show that the sender knows schemes. It
 * also skips a range that ends before it begins, so that is the form of every scheme that it must not compare.
 */
export function packRange({ from, scheme, sum, to }: Range): readonly [from: number, to: number, sum: number] {
  const named = sum + (scheme + 1) * SUM_LIMIT;
  return scheme === SCHEME.former ? [from, to, named] : [to, from, named];
}

/** Returns null for an empty range, and for a scheme of a later release. */
export function rangeIn([, first, second, named]: Note): Range | null {
  const scheme = SCHEMES.at(Math.max(0, Math.floor(named / SUM_LIMIT) - 1));
  if (scheme === undefined) return null;
  const [from, to] = scheme === SCHEME.former ? [first, second] : [second, first];
  return from < to ? { from, to, sum: named % SUM_LIMIT, scheme } : null;
}

export function knowsSchemes([, , , sum]: Note): boolean {
  return sum >= SUM_LIMIT;
}

const NOTE_TEXT = /^(\d{1,15}) (\d{1,15}) (\d{1,15}) (\d{1,15}) (\d{1,15}) (\d{1,15})$/;

/** The length of the longest text that `parseNote` accepts. */
export const MAX_NOTE_LENGTH = 95;

export function formatNote(note: Note): string {
  return note.join(" ");
}

export function parseNote(text: string): Note | null {
  const match = NOTE_TEXT.exec(text);
  if (match === null) return null;
  const [, run, from, to, sum, wanted, named] = match;
  return [Number(run), Number(from), Number(to), Number(sum), Number(wanted), Number(named)];
}
