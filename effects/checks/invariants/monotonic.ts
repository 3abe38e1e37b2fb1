// Monotonicity invariants: terms, indexes and committed entries never regress.
import type { Entry, EntryId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import { type Check, type HostView, violated } from "./check.ts";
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
      if (after.term < before.term) back(host, "term", before.term, after.term);
      if (after.commit < before.commit) back(host, "commit index", before.commit, after.commit);
      if (after.applied < before.applied) back(host, "applied index", before.applied, after.applied);
    },
  };

  function back({ id }: HostView, what: string, from: number, to: number): void {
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
      verify(host, node.log, node.log.first, node.commit);
    },
    stepped(step) {
      const { host, before, after } = step;
      const { log, commit } = after;
      if (commit !== before.commit) {
        committed.learn(step);
        verify(host, log, Math.max(before.commit + 1, log.first), commit);
      }
      if (log === before.log) return;
      if (log.last.index < commit) reportMismatch(host, log.last.index + 1, "nothing", committed);
      for (const entry of log.entriesSince(before.log)) {
        if (entry.index <= commit) assertMatchesCommitted(host, entry, committed);
      }
      if (log.snapshot !== before.log.snapshot) checkSnapshot(host, log);
    },
  };

  function verify(host: HostView, log: Log, from: number, to: number): void {
    for (let index = from; index <= to; index++) {
      if (index > log.last.index) reportMismatch(host, index, "nothing", committed);
      assertMatchesCommitted(host, log.at(index), committed);
    }
  }

  function checkSnapshot(host: HostView, { snapshot }: Log): void {
    const known = committed.at(snapshot.index);
    if (known !== undefined && known.entry.term !== snapshot.term) {
      reportMismatch(host, snapshot.index, `a snapshot of ${position(snapshot)}`, committed);
    }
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
