// Suggests why a group has no leader or makes no progress.
//
// Lost messages, partitions and a log that stops in mid-flight are all normal. So a hint needs a pattern that repeats,
// and most hints also need it to last until the end of the log. A failed test lowers the thresholds.
import { FORMATS } from "../formats.ts";
import type { Hint, LogGroup } from "../log_event.ts";
import { findElectionHints } from "./elections.ts";
import { findLeaderChangeHints } from "./leader_changes.ts";
import { findLostDataHints } from "./lost_data.ts";
import { findReplicationHints } from "./replication.ts";

const MAX_HINTS = 4;

/** Most hints argue from a missing message, which could be on an unreadable line. */
const MAX_UNREADABLE_SHARE = 0.02;

/** Returns the hints for one group, most important first. */
export function findHints(group: LogGroup): readonly Hint[] {
  // A node without lines of its own may get messages that the log does not show, as when the log is one node's.
  const logged = new Set(group.events.map(({ node }) => node));
  const played = new Set([...group.played, ...group.nodes.filter((node) => !logged.has(node))]);
  // The lines of merged files are not in event order, so the finders get positions as line numbers.
  const events = group.events.map((event, i) => ({ ...event, line: i + 1 }));
  const unreadable = events.filter(({ happened }) => "marker" in happened && happened.marker === "unreadable");
  // Without times or complete causes, merging cannot restore the order of the nodes' messages.
  const isUnordered = group.gap !== null && FORMATS[group.format].hasWholeCalls &&
    group.events.some(({ at, line }, i) => at === null && line < (group.events[i - 1]?.line ?? 0));
  if (isUnordered || unreadable.length > Math.max(1, MAX_UNREADABLE_SHARE * events.length)) return [];
  return [findLostDataHints, findLeaderChangeHints, findElectionHints, findReplicationHints]
    .flatMap((find) => find({ ...group, events, played }))
    .slice(0, MAX_HINTS)
    .map((hint) => {
      const notes = new Map(hint.evidence.map(({ line, note }) => [group.events[line - 1].line, note]));
      return { ...hint, evidence: [...notes].map(([line, note]) => ({ line, note })) };
    });
}
