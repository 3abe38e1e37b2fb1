// Tracks every entry that any node of the cluster has committed. The checks of Leader Completeness, durability and
// reads compare nodes against this record. `CommittedEntries` keeps the whole entries, and `CommittedTerms` bounds its
// memory.
import type { Entry, EntryId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import type { Stepped } from "./check.ts";
import { footprintOf } from "../entries.ts";
import { IndexWords } from "./index_words.ts";

/** A read-only view of the committed entries. */
export interface Commits {
  /** The highest commit index that any node has ever had. */
  readonly highest: number;
  /** The committed entry at `index`, if observed, and the term in which it was first seen committed. */
  at(index: number): { readonly entry: Entry | EntryId; readonly term: number } | undefined;
}

/** Committed entries that a check can add to. */
export type CommitTracker = Commits & Pick<CommittedEntries, "learn" | "learnStart">;

/** A committed entry. */
export interface Committed {
  /** The log entry that was committed. */
  readonly entry: Entry;
  /** The term of the first node seen to commit it: the leader, unless the commit was read from disk at startup. */
  readonly term: number;
}

/** The committed entries by index. Several checks can share one instance. */
export class CommittedEntries implements Commits {
  readonly #byIndex = new Map<number, Committed>();
  #highest = 0;

  /** The highest commit index that any node has ever had. */
  get highest(): number {
    return this.#highest;
  }

  /** Records the entries that a starting node already has committed. */
  learnStart(node: Node): void {
    this.#add(node, node.log.snapshot.index);
  }

  /** Records the entries that a step commits. */
  learn({ before, after }: Stepped): void {
    if (after.commit !== before.commit) this.#add(after, Math.max(before.commit, after.log.snapshot.index));
  }

  /** The committed entry at `index`, if observed. */
  at(index: number): Committed | undefined {
    return this.#byIndex.get(index);
  }

  #add({ log, term, commit }: Node, after: number): void {
    const to = Math.min(commit, log.last.index);
    for (let index = after + 1; index <= to; index++) {
      if (!this.#byIndex.has(index)) this.#byIndex.set(index, { entry: log.at(index), term });
    }
    this.#highest = Math.max(this.#highest, commit);
  }
}

/**
 * The committed entries of a long run. It forgets their data whenever they take more than `maxBytes`, and keeps their
 * terms. By Log Matching, which needs its own check, an index and a term determine the data.
 */
export class CommittedTerms implements CommitTracker {
  highest = 0;
  readonly #maxBytes: number;
  /** The entries whose data is still kept, and their size. */
  readonly #latest = new Map<number, Committed>();
  #bytes = 0;
  /** For each index, its position in `#runs`, from 1. */
  readonly #runNumbers = new IndexWords();
  /** Runs of consecutive entries that have the same term, and were committed in the same term. */
  readonly #runs: { readonly entryTerm: number; readonly term: number }[] = [];

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  learnStart(node: Node): void {
    this.#add(node, node.log.snapshot.index);
  }

  learn({ before, after }: Stepped): void {
    if (after.commit !== before.commit) this.#add(after, Math.max(before.commit, after.log.snapshot.index));
  }

  at(index: number): ReturnType<Commits["at"]> {
    const latest = this.#latest.get(index);
    if (latest !== undefined) return latest;
    const runNumber = this.#runNumbers.get(index);
    if (runNumber === 0) return undefined;
    const { entryTerm, term } = this.#runs[runNumber - 1];
    return { entry: { index, term: entryTerm }, term };
  }

  #add({ log, term, commit }: Node, after: number): void {
    for (let index = after + 1; index <= Math.min(commit, log.lastIndex); index++) {
      if (this.#runNumbers.get(index) !== 0) continue;
      const entry = log.at(index);
      const run = this.#runs.at(-1);
      if (run?.entryTerm !== entry.term || run.term !== term) this.#runs.push({ entryTerm: entry.term, term });
      this.#runNumbers.set(index, this.#runs.length);
      if (this.#bytes > this.#maxBytes) {
        this.#latest.clear();
        this.#bytes = 0;
      }
      this.#latest.set(index, { entry, term });
      this.#bytes += footprintOf(entry);
    }
    this.highest = Math.max(this.highest, commit);
  }
}
