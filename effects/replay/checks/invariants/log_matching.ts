// Log Matching (§5.3).
import type { Entry, NodeId } from "../../../../core/entry.ts";
import type { Log } from "../../../../core/log.ts";
import { type Check, violated } from "../check.ts";
import { describeEntry, isSameEntry } from "./entries.ts";

/** An entry that was observed in some node's log. */
interface SeenEntry {
  readonly entry: Entry;
  /** The term of the entry before it. */
  readonly previousTerm: number;
  /** The first node whose log contained the entry. */
  readonly by: NodeId;
  /** The next entry seen at the same index with a different term. */
  readonly next: SeenEntry | undefined;
}

/**
 * If two logs have an entry with the same index and term, they are identical up to there (§5.3).
 *
 * It is enough to check that an index and term always identify the same entry and the same preceding term; the rest
 * follows by induction. Each entry is therefore checked only when it is appended.
 */
export function logMatching(): Check {
  const name = "Log Matching";
  const seen = new Map<number, SeenEntry>();
  return {
    name,
    started: ({ id }, { log }) => verify(id, log, log.slice(log.first, log.last.index)),
    stepped({ host, before, after }) {
      if (before.log !== after.log && after.log.written.length > 0) verify(host.id, after.log, after.log.written);
    },
  };

  function verify(by: NodeId, log: Log, entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    let previousTerm = log.termAt(entries[0].index - 1);
    for (const entry of entries) {
      const first = seen.get(entry.index);
      let known = first;
      while (known !== undefined && known.entry.term !== entry.term) known = known.next;
      if (known === undefined) seen.set(entry.index, { entry, previousTerm, by, next: first });
      else if (known.previousTerm !== previousTerm || !isSameEntry(known.entry, entry)) {
        const theirs = `node ${known.by} has entry ${describeEntry(known.entry)} after term ${known.previousTerm}`;
        violated(name, `${theirs}, but node ${by} has ${describeEntry(entry)} after term ${previousTerm}`);
      }
      previousTerm = entry.term;
    }
  }
}
