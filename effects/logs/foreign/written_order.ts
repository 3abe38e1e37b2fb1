// A collector mixes the lines of several processes in an order of its own, so they are merged by cause. A single program
// can print similar prefixes, such as `n2 | `. Its lines are in their true order, and merging them can hide a violation.
import { groupBy } from "../../base/group_by.ts";
import type { CheckedLog, ParsedLog } from "../check/checked_log.ts";
import { checkEvents } from "../check/check_log.ts";
import type { Note } from "../events/notes.ts";
import type { ReplayHooks } from "../check/group_options.ts";

/** Names each rule that only the written order of an interleaved log breaks. */
export function describeWrittenOrder(log: ParsedLog, merged: CheckedLog, { step, test }: ReplayHooks): readonly Note[] {
  if (!log.isInterleaved || log.isReordered) return [];
  const reported = new Set(merged.groups.flatMap(({ result }) => result.violations.map(({ rule }) => rule)));
  const { groups } = checkEvents({ ...log, isInterleaved: false }, { step, test });
  const hidden = groups.flatMap(({ result }) => result.violations).filter(({ rule }) => !reported.has(rule));
  return [...groupBy(hidden, ({ rule }) => rule)].map(([rule, [{ line }]]) => ({
    text: `In the written order, ${log.describeLine(line)} would break the rule ${rule}. ` +
      "The prefixes may name separate processes, so the lines were reordered. " +
      "If one process has printed them, remove the prefixes. Otherwise save a file for each node.",
    omission: "unchecked-lines",
  }));
}
