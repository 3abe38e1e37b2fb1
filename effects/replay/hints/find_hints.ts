/**
 * Suggests why a group has no leader or makes no progress.
 *
 * Lost messages, partitions and a log that stops in mid-flight are all normal. So a hint needs a pattern that repeats,
 * and most hints also need it to last until the end of the log. A failed test lowers the thresholds.
 *
 * @module
 */
import type { Hint, LogGroup } from "../message_log/log_event.ts";
import { findElectionHints } from "./elections.ts";
import { findLeaderChangeHints } from "./leader_changes.ts";
import { findLostDataHints } from "./lost_data.ts";
import { findReplicationHints } from "./replication.ts";

const MAX_HINTS = 4;

/** Returns the hints for one group, most important first. */
export function findHints(group: LogGroup): readonly Hint[] {
  // The lines of merged files are not in event order, so the finders get positions as line numbers.
  const ordered = { ...group, events: group.events.map((event, i) => ({ ...event, line: i + 1 })) };
  return [findLostDataHints, findLeaderChangeHints, findElectionHints, findReplicationHints]
    .flatMap((find) => find(ordered))
    .slice(0, MAX_HINTS)
    .map((hint) => {
      const notes = new Map(hint.evidence.map(({ line, note }) => [group.events[line - 1].line, note]));
      return { ...hint, evidence: [...notes].map(([line, note]) => ({ line, note })) };
    });
}
