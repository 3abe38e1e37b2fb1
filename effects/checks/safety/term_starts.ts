// Reconstructs logs from their last entries, for `commit_proof.ts`.
//
// By Log Matching, an entry's index and term determine all entries before it. So it is enough to know, for each term,
// at which index its entries begin and which term precedes them. Following those links back from any entry gives the
// terms of its whole log, as far as messages have shown them.
import type { EntryId } from "../../../core/entry.ts";
import { MAX_TERMS_SEARCHED } from "./leader_logs.ts";

/** Where the entries of a term begin. One leader has created them all, so this holds in every log that has any. */
interface TermStart {
  /** The lowest index at which the term was seen. */
  readonly index: number;
  /** The term of the entry before it, or null if unknown. */
  readonly previousTerm: number | null;
}

export class TermStarts {
  readonly #byTerm = new Map<number, TermStart>();

  /** Adds consecutive entries of some log, which follow `prev`. */
  add(prev: EntryId, entries: readonly EntryId[]): void {
    this.#addStart(prev, null);
    let last = prev;
    for (const entry of entries) {
      const follows = entry.index === last.index + 1 && last.term > 0 && last.term < entry.term;
      if (entry.term !== last.term) this.#addStart(entry, follows ? last.term : null);
      last = entry;
    }
  }

  #addStart({ index, term }: EntryId, previousTerm: number | null): void {
    const known = this.#byTerm.get(term);
    const isNew = known === undefined || index < known.index || (index === known.index && known.previousTerm === null);
    if (isNew) this.#byTerm.set(term, { index, previousTerm });
  }

  /** The entry at `index` in a log that ends at `last`, or `last` itself if that is lower. Null if unknown. */
  entryAt(last: EntryId, index: number): EntryId | null {
    if (index >= last.index) return last;
    let term: number | null = last.term;
    for (let i = 0; i < MAX_TERMS_SEARCHED && term !== null; i++) {
      const start: TermStart | undefined = this.#byTerm.get(term);
      if (start !== undefined && start.index <= index) return { index, term };
      term = start?.previousTerm ?? null;
    }
    return null;
  }

  /** An index at which the logs that end at `a` and `b` certainly have different terms, or null. */
  conflictOf(a: EntryId, b: EntryId): number | null {
    for (let i = 0; i < MAX_TERMS_SEARCHED && a.term !== b.term; i++) {
      if (a.term < b.term) [a, b] = [b, a];
      // Terms never fall within a log, so the older one cannot have the newer term at any of its indexes.
      const { index = a.index, previousTerm = null } = this.#byTerm.get(a.term) ?? {};
      if (Math.min(index, a.index) <= b.index) return Math.min(index, a.index);
      if (previousTerm === null) return null;
      a = { index: index - 1, term: previousTerm };
    }
    return null;
  }
}
