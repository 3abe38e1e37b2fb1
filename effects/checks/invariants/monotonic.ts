// Monotonicity invariants: terms, indexes and committed entries never regress.
import type { Entry, EntryId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import { type Check, type HostView, type Stepped, violated } from "./check.ts";
import { type Commits, CommittedEntries, type CommitTracker } from "./committed.ts";
import { entriesMatch, position, quoteEntry } from "../entries.ts";

/** The name of {@linkcode nothingGoesBack}. */
export const NOTHING_GOES_BACK = "Term, commit and applied never go back";

/** A running node's term, commit index and applied index never decrease (Figure 2). */
export function nothingGoesBack(): Check {
  const name = NOTHING_GOES_BACK;
  return {
    name,
    stepped({ host, before, after }) {
      if (after.term < before.term) reportDecrease(host, "term", before.term, after.term);
      if (after.commit < before.commit) reportDecrease(host, "commit index", before.commit, after.commit);
      if (after.applied < before.applied) reportDecrease(host, "applied index", before.applied, after.applied);
    },
  };

  function reportDecrease({ id }: HostView, what: string, from: number, to: number): void {
    violated(name, `the ${what} of node ${id} decreased from ${from} to ${to}`);
  }
}

/** No node has applied more than is committed and durable. */
export function onlyDurableIsApplied(): Check {
  const name = "Only what is durable is applied";
  return {
    name,
    stepped({ before, after }) {
      const { id, applied, commit, stable } = after;
      if (after === before || (applied <= commit && applied <= stable)) return;
      violated(
        name,
        `node ${id} applied index ${applied}, but its commit index is ${commit} and its last durable index is ${stable}`,
      );
    },
  };
}

/** The name of {@linkcode committedStays}. */
export const COMMITTED_STAYS = "What is committed stays";

/** A committed entry is never replaced or removed in the committed part of any log (§5.3). */
export function committedStays(committed: CommittedEntries = new CommittedEntries()): Check {
  return committedStaysIn(committed);
}

/** Like {@linkcode committedStays}, with any store of the committed entries. */
export function committedStaysIn(committed: CommitTracker): Check {
  return {
    name: COMMITTED_STAYS,
    started(host, node) {
      committed.learnStart(node);
      checkRange(host, node.log, node.log.first, node.commit, committed);
    },
    stepped(step) {
      const { host, before, after } = step;
      if (after.commit !== before.commit) {
        committed.learn(step);
        checkRange(host, after.log, Math.max(before.commit + 1, after.log.first), after.commit, committed);
      }
      if (after.log !== before.log) checkLogChange(step, committed);
    },
  };
}

/** Asserts that `log` has the committed entries at the indexes `first` to `last`. */
function checkRange(host: HostView, log: Log, first: number, last: number, committed: Commits): void {
  for (let index = first; index <= last; index++) {
    if (index > log.last.index) reportMismatch(host, index, "nothing", committed);
    assertMatchesCommitted(host, log.at(index), committed);
  }
}

/** Asserts that a step has not removed or replaced a committed entry by truncating, appending or compacting. */
function checkLogChange({ host, before, after: { commit, log } }: Stepped, committed: Commits): void {
  if (log.last.index < commit) reportMismatch(host, log.last.index + 1, "nothing", committed);
  for (const entry of log.entriesSince(before.log)) {
    if (entry.index <= commit) assertMatchesCommitted(host, entry, committed);
  }
  if (log.snapshot !== before.log.snapshot) checkSnapshot(host, log, committed);
}

function checkSnapshot(host: HostView, { snapshot }: Log, committed: Commits): void {
  const known = committed.at(snapshot.index);
  if (known !== undefined && known.entry.term !== snapshot.term) {
    reportMismatch(host, snapshot.index, `a snapshot of ${position(snapshot)}`, committed);
  }
}

/** Asserts that `entry` equals the entry already committed at its index. */
export function assertMatchesCommitted(node: Pick<HostView, "id">, entry: Entry | EntryId, committed: Commits): void {
  const known = committed.at(entry.index);
  if (known === undefined || !entriesMatch(entry, known.entry)) {
    reportMismatch(node, entry.index, quoteEntry(entry), committed);
  }
}

function reportMismatch({ id }: Pick<HostView, "id">, index: number, has: string, committed: Commits): never {
  const known = committed.at(index);
  const entry = known === undefined ? "unknown" : quoteEntry(known.entry);
  return violated(COMMITTED_STAYS, `node ${id} has ${has} at index ${index}, but the committed entry is ${entry}`);
}
