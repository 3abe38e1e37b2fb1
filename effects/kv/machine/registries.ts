// The registries: replicated maps for the Redis state besides the keys, which is scripts, SCAN cursors and watched keys.
// Replicating this state lets a client continue on any node.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { readUint48, UINT48, withUint48 } from "../engine/words.ts";
import type { Pages } from "./pages.ts";
import { Tree } from "./tree.ts";

/** An entry counts as at least this large, which also bounds the number of entries. */
export const MIN_ENTRY_BYTES = 256;

/** The size to which a registry may grow even on a full disk. */
const MIN_REGISTRY_BYTES = 128 << 10;

/** A map of bounded size that evicts the entries written least recently. */
export class Registry {
  readonly #pages: Pages;
  /** name → sequence number · value. */
  readonly #entries: Tree;
  /** sequence number → name. The empty key holds the total size. */
  readonly #order: Tree;

  constructor(pages: Pages, root: number) {
    this.#pages = pages;
    this.#entries = new Tree(pages, root);
    this.#order = new Tree(pages, root + 1);
  }

  get size(): number {
    return this.#entries.size;
  }

  get(name: Bytes): Bytes | undefined {
    return this.#entries.get(name)?.subarray(UINT48);
  }

  /** Writes an entry, then evicts older ones until the total size is at most `maxBytes`, or fits the disk. */
  put(name: Bytes, value: Bytes, maxBytes: number): void {
    if (!this.#pages.mayCache(name.length + value.length)) {
      maxBytes = Math.min(maxBytes, Math.max(this.#bytes, MIN_REGISTRY_BYTES));
    }
    this.delete(name);
    const sequence = this.#pages.nextNumber();
    const key = name.slice();
    const entry = withUint48(sequence, value);
    this.#entries.put(key, entry);
    this.#order.put(withUint48(sequence), key);
    this.#addBytes(entrySize(name, entry));
    // Rank 0 holds the total size, so the oldest entry has rank 1.
    while (this.#bytes > maxBytes && this.size > 1) this.delete(this.#order.at(1).value);
  }

  delete(name: Bytes): void {
    const entry = this.#entries.delete(name);
    if (entry === undefined) return;
    this.#order.delete(entry.subarray(0, UINT48));
    this.#addBytes(-entrySize(name, entry));
  }

  clear(): void {
    this.#entries.clear();
    this.#order.clear();
  }

  *values(): Generator<Bytes> {
    for (const { value } of this.#entries.items()) yield value.subarray(UINT48);
  }

  get #bytes(): number {
    return readUint48(this.#order.get(NO_BYTES) ?? withUint48(0));
  }

  #addBytes(delta: number): void {
    this.#order.put(NO_BYTES, withUint48(this.#bytes + delta));
  }
}

function entrySize(name: Bytes, entry: Bytes): number {
  return Math.max(MIN_ENTRY_BYTES, name.length + entry.length);
}

export class Registries {
  /** Scripts from `SCRIPT LOAD` are kept apart, so that a stream of one-off `EVAL`s cannot evict them. */
  readonly loadedScripts: Registry;
  readonly evaluatedScripts: Registry;
  readonly cursors: Registry;
  /** A token per watched key. Writing the key deletes it. */
  readonly watches: Registry;

  /** The trees take eight reserved pages, from `root` on. */
  constructor(readonly pages: Pages, root = 1) {
    this.loadedScripts = new Registry(pages, root);
    this.evaluatedScripts = new Registry(pages, root + 2);
    this.cursors = new Registry(pages, root + 4);
    this.watches = new Registry(pages, root + 6);
  }
}
