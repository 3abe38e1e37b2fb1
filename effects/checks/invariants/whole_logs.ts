// Checks that compare whole logs entry by entry, for runs with short logs. The other checks trust `entriesSince`.
import type { NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import { type Check, violated } from "./check.ts";
import { isSameEntry, position, quoteEntry } from "../entries.ts";
import { firstMismatch, firstReplaced } from "./logs.ts";
import { COMMITTED_STAYS } from "./monotonic.ts";

/** The name of the invariant that {@linkcode assertLogsMatch} checks. */
export const WHOLE_LOGS_MATCH = "Whole logs match";

export function assertLogsMatch(id: NodeId, log: Log, otherId: NodeId, other: Log): void {
  const index = firstMismatch(log, other);
  if (index === 0) return;
  const entries = `${quoteEntry(log.at(index))} and ${quoteEntry(other.at(index))}`;
  violated(WHOLE_LOGS_MATCH, `the logs of nodes ${id} and ${otherId} match at a later index, but have ${entries}`);
}

/** A log changes only at the indexes that it reports as written. */
export function logWritesAreReported(): Check {
  const name = "A log says what was written";
  return {
    name,
    stepped({ host, before, after }) {
      const { log } = after;
      if (before.log === log) return;
      const written = log.entriesSince(before.log);
      const last = log.last;
      const end = written.at(-1) ?? (log.length > 0 ? before.log.last : log.snapshot);
      if (end.index !== last.index || end.term !== last.term) {
        violated(
          name,
          `the log of node ${host.id} ends at ${position(last)}, but its last reported write ends at ${position(end)}`,
        );
      }

      // The entries before the first reported write must be unchanged.
      const kept = Math.min(before.log.last.index, written.length > 0 ? written[0].index - 1 : last.index);
      for (let index = Math.max(log.first, before.log.first); index <= kept; index++) {
        if (isSameEntry(before.log.at(index), log.at(index))) continue;
        violated(name, `node ${host.id} replaced ${quoteEntry(before.log.at(index))} without reporting the write`);
      }

      for (const entry of written) {
        if (log.at(entry.index) !== entry) {
          violated(name, `node ${host.id} reported writing ${quoteEntry(entry)}, but lacks it`);
        }
      }
    },
  };
}

/** A node never overwrites entries up to its own commit index. This is the stateless part of `committedStays`. */
export function ownCommitsAreImmutable(): Check {
  return {
    name: COMMITTED_STAYS,
    stepped({ host, before, after }) {
      if (before.log === after.log) return;
      const replaced = firstReplaced(before.log, after.log);
      const lost = after.log.last.index < before.commit ? after.log.last.index + 1 : 0;
      const index = replaced > 0 && replaced <= before.commit ? replaced : lost;
      if (index > 0) violated(COMMITTED_STAYS, `node ${host.id} replaced or removed its committed entry ${index}`);
    },
  };
}
