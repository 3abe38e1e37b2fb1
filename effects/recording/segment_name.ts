// Segment file names, which are zero-padded numbers so that they sort in order.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";

export const SEGMENT_SUFFIX = ".recording";

export function segmentName(sequence: number): string {
  return `${String(sequence).padStart(8, "0")}${SEGMENT_SUFFIX}`;
}

/** Parses a segment's file name. */
export function sequenceOf(name: string): Option<number> {
  const match = /^(\d{8,})\.recording$/.exec(name);
  return match === null ? O.none : O.some(Number(match[1]));
}
