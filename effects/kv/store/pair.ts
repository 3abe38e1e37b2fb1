// Key-value pairs and column families.
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Tagged } from "../../../core/message.ts";

/** The name of an independent key space. */
export type ColumnFamily = "default" | "lock" | "write";

/** All column families. */
export const COLUMN_FAMILIES: readonly ColumnFamily[] = ["default", "lock", "write"];

/**
 * A column family or an internal family. `attributes` holds metadata for the keys of `default`, and `due` indexes those
 * keys by expiry time. `elements` holds the contents of collections, and `system` the command engine's own state.
 */
export type StoredFamily = ColumnFamily | "attributes" | "due" | "elements" | "system";

/** All stored families. Stored formats identify a family by its index in this list. */
export const STORED_FAMILIES: readonly StoredFamily[] = [...COLUMN_FAMILIES, "attributes", "due", "elements", "system"];

/** A key and its value. */
export interface Pair {
  /** The key. */
  readonly key: Bytes;
  /** The value; it may be empty. */
  readonly value: Bytes;
}

/** One page of a scan, in key order. */
export interface Pairs extends Tagged<"Pairs"> {
  /** The pairs, up to the requested limit. */
  readonly pairs: readonly Pair[];
  /** The key at which the next page starts, or none on the last page. */
  readonly next: Option<Bytes>;
}
