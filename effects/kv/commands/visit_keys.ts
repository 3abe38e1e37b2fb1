// Iterates over the keys of the default column family in byte order, reading the store page by page.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { compareBytes } from "../../base/bytes.ts";
import { isInstance } from "../../base/realm.ts";
import type { Context } from "../engine/context.ts";
import { awaited, type Steps } from "../engine/steps.ts";
import { commonPrefix } from "../engine/words.ts";

export const KEYS_PER_PAGE = 256;

interface KeyRange {
  readonly start: Bytes;
  readonly prefix: Bytes;
  /** How many keys the caller is likely to visit, which sizes the reads from the store. */
  readonly expectedCount: number;
}

/** Visits the unexpired keys that have `prefix`, from `start` on, until `visit` returns false. */
export function* visitKeys(
  { space }: Context,
  { start, prefix, expectedCount }: KeyRange,
  visit: (key: Bytes) => boolean,
): Steps<void> {
  let next = O.some(compareBytes(start, prefix) > 0 ? start : prefix);
  while (O.isSome(next)) {
    const found = space.store.scan("default", next.value, Math.min(expectedCount, KEYS_PER_PAGE));
    const page = isInstance(found, Promise) ? yield* awaited(found) : found;
    for (const { key } of page.pairs) {
      if (commonPrefix(prefix, key) < prefix.length) return;
      yield;
      if (space.isExpired("default", key)) continue;
      if (!visit(key.slice())) return;
    }
    next = page.next;
  }
}
