// The entries that each node holds, in about one bit per entry.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import { entryOf } from "../../base/collections/entry_of.ts";

/** A word stays within V8's small integers. */
const WORD_BITS = 30;

export class HeldEntries {
  /** By node, term and word: a bit for each index. */
  readonly #words = new Map<NodeId, Map<number, Map<number, number>>>();

  add(node: NodeId, { index, term }: EntryId): void {
    const words = entryOf(entryOf(this.#words, node, () => new Map()), term, () => new Map<number, number>());
    const word = Math.floor(index / WORD_BITS);
    words.set(word, (words.get(word) ?? 0) | 1 << (index - word * WORD_BITS));
  }

  has(node: NodeId, { index, term }: EntryId): boolean {
    const word = Math.floor(index / WORD_BITS);
    return ((this.#words.get(node)?.get(term)?.get(word) ?? 0) & 1 << (index - word * WORD_BITS)) !== 0;
  }
}
