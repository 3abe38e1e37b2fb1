// Warns if reordering the lines of a log may have hidden a violation.
//
// Prefixes such as `n2 | ` usually mean that a collector has mixed the lines of several processes, in an order of its
// own. The check therefore reorders such an "interleaved" log by cause. But a single program can print the same
// prefixes, and its lines are in their true order. So the log is checked a second time, as it was written.
import type { CheckedLog, ParsedLog } from "../check/checked_log.ts";
import { checkEvents } from "../check/check_log.ts";
import type { Note } from "../events/notes.ts";
import type { ReplayHooks } from "../check/group_options.ts";

/** Returns a note for each rule that the written order breaks, and that the check of the `merged` order did not report. */
export function describeWrittenOrder(log: ParsedLog, merged: CheckedLog, { step, test }: ReplayHooks): readonly Note[] {
  if (!log.isInterleaved || log.isReordered) return [];
  const asWritten = checkEvents({ ...log, isInterleaved: false }, { step, test });
  const seenRules = new Set(merged.groups.flatMap(({ result }) => result.violations).map(({ rule }) => rule));

  const notes: Note[] = [];
  for (const { line, rule } of asWritten.groups.flatMap(({ result }) => result.violations)) {
    if (seenRules.has(rule)) continue;
    seenRules.add(rule);
    notes.push({
      text: `In the written order, ${log.describeLine(line)} would break the rule ${rule}. ` +
        "The prefixes may name separate processes, so the lines were reordered. " +
        "If one process has printed them, remove the prefixes. Otherwise save a file for each node.",
      omission: "unchecked-lines",
    });
  }
  return notes;
}
