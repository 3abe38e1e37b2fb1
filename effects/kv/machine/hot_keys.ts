// A small cache of what the store says about recently used keys.
import type { Bytes } from "../../../core/entry.ts";
import { equalBytes } from "../../base/bytes.ts";
import { copyWord } from "../engine/words.ts";
import type { Attributes } from "./attributes.ts";

const MAX_HOT_KEYS = 2_048;
const MAX_HOT_KEY_BYTES = 256;

/** What is known about the rows of a key in the `default` family. Every write keeps it up to date. */
export interface HotKey {
  readonly key: Bytes;
  attributes: Attributes;
  isStored: boolean;
}

/** The recently described keys, including missing ones. A script uses few keys many times. */
export class HotKeys {
  readonly #byHash = new Map<number, HotKey>();

  get(key: Bytes): HotKey | undefined {
    if (this.#byHash.size === 0 || key.length > MAX_HOT_KEY_BYTES) return undefined;
    const found = this.#byHash.get(smallHash(key));
    return found !== undefined && equalBytes(found.key, key) ? found : undefined;
  }

  add(key: Bytes, attributes: Attributes, isStored: boolean): HotKey {
    if (key.length > MAX_HOT_KEY_BYTES) return { key, attributes, isStored };
    if (this.#byHash.size >= MAX_HOT_KEYS) this.clear();
    const added = { key: copyWord(key), attributes, isStored };
    this.#byHash.set(smallHash(key), added);
    return added;
  }

  clear(): void {
    this.#byHash.clear();
  }
}

/** FNV-1a, cut to a size that V8 stores without allocating. */
function smallHash(key: Bytes): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key[i], 0x01000193);
  return hash >>> 2;
}
