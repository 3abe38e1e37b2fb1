// Shares entries among the states of a run. Each restart states a node's whole log, so if the host never compacts, the
// copies would take memory in proportion to the entries times the restarts.
import type { Entry } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import { isSameEntry } from "../../checks/entries.ts";
import { LeftOut } from "../../wire/left_out.ts";

/** The number of entries from which sharing them saves more than it costs. */
export const MIN_SHARED_ENTRIES = 2_000;

export class StatedLogs {
  /** The longest one since the latest compaction. */
  #longest = Log.after();

  /** Returns a log with the same entries, which shares as long a prefix as it can with an earlier one. */
  share(log: Log): Log {
    if (log.length < MIN_SHARED_ENTRIES) return log;
    const known = this.#longest;
    const { index, term } = log.snapshot;
    const hasSameStart = known.snapshot.index === index && known.snapshot.term === term;
    const end = hasSameStart ? Math.min(known.lastIndex, log.lastIndex) : index;
    let agreed = index;
    while (agreed < end && isCopy(known.at(agreed + 1), log.at(agreed + 1))) agreed++;
    // Appending the last common entry again truncates the rest.
    const shared = agreed === index ? log : known.append(log.slice(agreed, log.lastIndex));
    if (agreed === index || shared.length > known.length) this.#longest = shared;
    return shared;
  }
}

/** Whether one entry can stand for the other. A placeholder for a payload cannot stand for the payload. */
export function isCopy(a: Entry, b: Entry): boolean {
  return a.size === b.size && a.data instanceof LeftOut === b.data instanceof LeftOut && isSameEntry(a, b);
}
