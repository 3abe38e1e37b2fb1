// Key-value operations on in-memory maps, without batches or snapshots.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { OrderedMap } from "./ordered_map.ts";
import type { Pairs, StoredFamily } from "./pair.ts";
import { firstPairs, type PairStore } from "./store.ts";

/** One ordered map per family. */
export type Families = { readonly [CF in StoredFamily]: OrderedMap<Bytes> };

/** Stores pairs by reference, without copying them. */
export class PairsInMemory implements PairStore {
  readonly keepsAttributes = true;
  readonly keepsCollections = true;
  protected families: Families;

  constructor(families: Families = emptyFamilies()) {
    this.families = families;
  }

  get(cf: StoredFamily, key: Bytes): Option<Bytes> {
    return O.fromNullable(this.families[cf].get(key));
  }

  lengthOf(cf: StoredFamily, key: Bytes): Option<number> {
    return O.fromNullable(this.families[cf].get(key)?.length);
  }

  scan(cf: StoredFamily, start: Bytes, limit: number): Pairs {
    return firstPairs(this.families[cf].from(start), limit);
  }

  count(cf: StoredFamily): number {
    return this.families[cf].size;
  }

  put(cf: StoredFamily, key: Bytes, value: Bytes): void {
    this.families[cf].set(key, value);
  }

  remove(cf: StoredFamily, key: Bytes): void {
    this.families[cf].delete(key);
  }

  clear(cf: StoredFamily): () => void {
    const before = this.families;
    this.families = { ...before, [cf]: new OrderedMap() };
    return () => this.families = { ...this.families, [cf]: before[cf] };
  }
}

export function emptyFamilies(): Families {
  return {
    default: new OrderedMap(),
    lock: new OrderedMap(),
    write: new OrderedMap(),
    attributes: new OrderedMap(),
    due: new OrderedMap(),
    elements: new OrderedMap(),
    system: new OrderedMap(),
  };
}
