// Checks that compare whole logs entry by entry, for runs with short logs. The other checks trust `entriesSince`.
import type { Entry, NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import { type Check, violated } from "./check.ts";
import { isSameEntry, position, quoteEntry } from "../entries.ts";
import { firstMismatch, firstReplaced } from "./logs.ts";
import { COMMITTED_STAYS } from "./monotonic.ts";

/** The name of the invariant that {@linkcode assertLogsMatch} checks. */
export const WHOLE_LOGS_MATCH = "Whole logs match";

export function assertLogsMatch(id: NodeId, log: Log, otherId: NodeId, other: Log): void {
  const index = firstMismatch(log, other);
  if (index === 0) return; // the logs match
  const entries = `${quoteEntry(log.at(index))} and ${quoteEntry(other.at(index))}`;
  violated(WHOLE_LOGS_MATCH, `the logs of nodes ${id} and ${otherId} match at a later index, but have ${entries}`);
}

/** A log changes only at the indexes that it reports as written. */
export function logWritesAreReported(): Check {
  return {
    name: REPORTED_WRITES,
    stepped({ host, before, after }) {
      if (before.log === after.log) return;
      const change = { id: host.id, before: before.log, after: after.log, written: after.log.entriesSince(before.log) };
      assertEndsAtLastWrite(change);
      assertEarlierEntriesUnchanged(change);
      assertHasWrittenEntries(change);
    },
  };
}

const REPORTED_WRITES = "A log says what was written";

/** A node's log before and after a step, and the entries that the new log reports as written. */
interface LogChange {
  readonly id: NodeId;
  readonly before: Log;
  readonly after: Log;
  readonly written: readonly Entry[];
}

function assertEndsAtLastWrite({ id, before, after, written }: LogChange): void {
  // Without a write, the log ends where it did, unless a snapshot has replaced all of its entries.
  const expected = written.at(-1) ?? (after.length > 0 ? before.last : after.snapshot);
  const { last } = after;
  if (expected.index === last.index && expected.term === last.term) return;
  violated(
    REPORTED_WRITES,
    `the log of node ${id} ends at ${position(last)}, but its last reported write ends at ${position(expected)}`,
  );
}

function assertEarlierEntriesUnchanged({ id, before, after, written }: LogChange): void {
  const lastKept = Math.min(before.last.index, written.length > 0 ? written[0].index - 1 : after.last.index);
  for (let index = Math.max(after.first, before.first); index <= lastKept; index++) {
    if (isSameEntry(before.at(index), after.at(index))) continue;
    violated(REPORTED_WRITES, `node ${id} replaced ${quoteEntry(before.at(index))} without reporting the write`);
  }
}

function assertHasWrittenEntries({ id, after, written }: LogChange): void {
  const missing = written.find((entry) => !after.has(entry.index) || after.at(entry.index) !== entry);
  if (missing !== undefined) {
    violated(REPORTED_WRITES, `node ${id} reported writing ${quoteEntry(missing)}, but lacks it`);
  }
}

/** A node never overwrites entries up to its own commit index. This is the stateless part of `committedStays`. */
export function ownCommitsAreImmutable(): Check {
  return {
    name: COMMITTED_STAYS,
    stepped({ host, before, after }) {
      if (before.log === after.log) return;
      const index = firstLostCommit(before.log, after.log, before.commit);
      if (index !== null) violated(COMMITTED_STAYS, `node ${host.id} replaced or removed its committed entry ${index}`);
    },
  };
}

/** The first index up to `commit` whose entry `after` has replaced or removed, or null if there is none. */
function firstLostCommit(before: Log, after: Log, commit: number): number | null {
  const replaced = firstReplaced(before, after); // 0 if no entry was replaced
  if (replaced > 0 && replaced <= commit) return replaced;
  return after.last.index < commit ? after.last.index + 1 : null;
}
