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
  return [findLostDataHints, findLeaderChangeHints, findElectionHints, findReplicationHints]
    .flatMap((find) => find(group))
    .slice(0, MAX_HINTS);
}
