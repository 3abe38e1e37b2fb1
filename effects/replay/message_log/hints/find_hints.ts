// Suggests why a group has no leader or makes no progress.
//
// Lost messages, partitions and a log that stops in mid-flight are all normal. So a hint needs a pattern that repeats,
// and most hints also need it to last until the end of the log. A failed test lowers the thresholds.
import { FORMATS } from "../formats.ts";
import { type Hint, isUnreadable, type LogEvent, type LogGroup, peerMessageOf } from "../log_event.ts";
import { findCommitHints } from "./follower_commit.ts";
import { findElectionHints } from "./elections.ts";
import { findHandlerHints, isHandlerHint } from "./handlers.ts";
import { findLeaderChangeHints } from "./leader_changes.ts";
import { findReplicationHints } from "./replication.ts";
import { findComplaints, findLostDataHints } from "./self_reports.ts";

const MAX_HINTS = 4;

/** Returns the hints for one group, most important first. */
export function findHints(group: LogGroup): readonly Hint[] {
  // A node without lines of its own may get messages that the log does not show, as when the log is one node's.
  const logged = new Set(group.events.map(({ node }) => node));
  const played = new Set([...group.played, ...group.nodes.filter((node) => !logged.has(node))]);
  // The lines of merged files are not in event order, so the finders get positions, from 1, as line numbers.
  const events = group.events.map(({ at, happened, node }, i): LogEvent => ({ node, at, line: i + 1, happened }));
  const finders = showsAbsence(group)
    ? [findHandlerHints, findLeaderChangeHints, findElectionHints, findReplicationHints]
    : [];
  const hints = [findLostDataHints, findComplaints, ...finders].flatMap((find) => find({ ...group, events, played }));
  // Restarts leave the same trace, so it counts only where it explains a stalled commit, or nothing else does.
  if (finders.length > 0 && hints.every(({ kind }) => kind === "commit-stalled")) {
    hints.unshift(...findCommitHints({ ...group, events }));
  }
  // The stall that follows from a handler's wrong answer would suggest another cause.
  return (hints.some(isHandlerHint) ? hints.filter(isHandlerHint) : hints)
    .slice(0, MAX_HINTS)
    .map((hint) => {
      const notes = new Map(hint.evidence.map(({ line, note }) => [group.events.get(line - 1).line, note]));
      return { ...hint, evidence: [...notes].map(([line, note]) => ({ line, note })) };
    });
}

/** Whether the log can show that a message is missing. Most hints argue from one. */
function showsAbsence({ events, format, gap }: LogGroup): boolean {
  if (events.some(isUnreadable)) return false;
  if (!FORMATS[format].hasWholeCalls) return true;
  // Without times or complete causes, merging cannot restore the order of the nodes' messages.
  const isUnordered = gap !== null &&
    events.some(({ at, line }, i) => at === null && i > 0 && line < events.get(i - 1).line);
  // Every handler of an RPC returns a response, so a log without any has left them out.
  return !isUnordered &&
    events.some((event) => "remark" in event.happened || peerMessageOf(event)?.type.endsWith("Response"));
}
