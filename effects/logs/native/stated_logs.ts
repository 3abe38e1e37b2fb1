// Deduplicates the Raft logs in the node states that a message log states. Each restart writes a node's whole log, so
// if the host never compacts, the decoded copies would take memory in proportion to the entries times the restarts.
// `Log` is a persistent structure, so a new log can instead share its prefix with an earlier one.
import type { Entry } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import { isSameEntry } from "../../wire/same_entry.ts";
import { LeftOut } from "../../wire/left_out.ts";

/** The number of entries from which sharing them saves more than it costs. */
export const MIN_SHARED_ENTRIES = 2_000;

export class StatedLogs {
  /** The longest log seen since the latest compaction. */
  #longest = Log.after();

  /** Returns a log with the same entries, which shares as long a prefix as it can with an earlier one. */
  share(log: Log): Log {
    if (log.length < MIN_SHARED_ENTRIES) return log;
    const known = this.#longest;
    const lastCommon = lastCommonIndex(known, log);
    if (lastCommon === null) {
      this.#longest = log;
      return log;
    }
    // The slice begins with the last common entry, because appending that again truncates the rest of `known`.
    const shared = known.append(log.slice(lastCommon, log.lastIndex));
    if (shared.length > known.length) this.#longest = shared;
    return shared;
  }
}

/** The end of the longest common prefix of two logs, or null if they do not begin with the same entry. */
function lastCommonIndex(a: Log, b: Log): number | null {
  const start = b.snapshot.index;
  if (a.snapshot.index !== start || a.snapshot.term !== b.snapshot.term) return null;
  const end = Math.min(a.lastIndex, b.lastIndex);
  let index = start;
  while (index < end && isCopy(a.at(index + 1), b.at(index + 1))) index++;
  return index === start ? null : index;
}

/** Whether one entry can stand for the other. A placeholder for a payload cannot stand for the payload. */
export function isCopy(a: Entry, b: Entry): boolean {
  return a.size === b.size && a.data instanceof LeftOut === b.data instanceof LeftOut && isSameEntry(a, b);
}
