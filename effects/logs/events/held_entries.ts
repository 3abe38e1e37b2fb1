// Remembers which entries (index and term) each node has held, as a sparse bit set. A long log has millions of entries,
// so this takes about one bit for each.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import { entryOf } from "../../base/collections/entry_of.ts";

/** The bits per word. With 30, a word stays within V8's small integers, which need no allocation. */
const WORD_BITS = 30;

export class HeldEntries {
  /** Node → term → number of the word → one bit for each of its indexes. */
  readonly #words = new Map<NodeId, Map<number, Map<number, number>>>();

  add(node: NodeId, { index, term }: EntryId): void {
    const byTerm = entryOf(this.#words, node, () => new Map());
    const words = entryOf(byTerm, term, () => new Map<number, number>());
    const word = Math.floor(index / WORD_BITS);
    words.set(word, (words.get(word) ?? 0) | maskOf(index, word));
  }

  has(node: NodeId, { index, term }: EntryId): boolean {
    const word = Math.floor(index / WORD_BITS);
    const bits = this.#words.get(node)?.get(term)?.get(word) ?? 0;
    return (bits & maskOf(index, word)) !== 0;
  }
}

function maskOf(index: number, word: number): number {
  return 1 << (index - word * WORD_BITS);
}
