// Selects findings by time.
import type { Finding } from "../../runtime/findings/finding.ts";
import { findingsOf } from "../findings/findings_of.ts";
import type { Timeline } from "../timeline/timeline.ts";
import type { TimeRange } from "./format_time.ts";
import { overlap } from "./parse_time.ts";

/** The findings that overlap with any of `ranges`. */
export function findingsInRanges(timeline: Timeline, ranges: readonly TimeRange[]): readonly Finding[] {
  if (ranges.length === 0) return [];
  return findingsOf(timeline).filter(({ from, to }) =>
    ranges.some((range) => overlap({ from, to: to ?? Infinity }, range))
  );
}
