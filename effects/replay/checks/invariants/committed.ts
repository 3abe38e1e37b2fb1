// Tracks every entry that any node of the cluster has committed.
import type { Entry, EntryId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import type { Stepped } from "../check.ts";

/** A read-only view of the committed entries. */
export interface Commits {
  /** The highest commit index that any node has ever had. */
  readonly highest: number;
  /** The committed entry at `index`, if observed, and the term in which it was first seen committed. */
  at(index: number): { readonly entry: Entry | EntryId; readonly term: number } | undefined;
}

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
