// Healthy replicas may encode one reply differently. After a restore, an object is no longer shared with a constant of the
// program, and a snapshot of 0.15.0 has dropped the `undefined` fields. Comparisons of replies ignore that, as marks do.
import type { Bytes } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import { equalBytes } from "../../base/bytes.ts";
import { decodeValue } from "../values/decode.ts";
import { isTagged } from "../values/format.ts";
import { findJsonLoss, toJsonBytes } from "../values/plain_json.ts";
import { hashGraph, hashValue, isTreeWithin } from "./state_hash.ts";

/** A small reply with shared objects can unfold to a tree of any size. */
const MAX_TREE_VALUES = 1_000_000;

/** Each mark covers all cached replies, so most of them come again. */
const converted = new WeakMap<Bytes, Bytes>();

/** Returns the bytes to compare in place of an encoded reply. Marks store their hash, so the result must not change. */
export function comparableReply(data: Bytes): Bytes {
  if (!isTagged(data)) return data;
  // The reply of another codec may begin like the tagged format.
  const comparable = converted.get(data) ?? O.toNullable(O.tryCatch(() => convert(decodeValue(data)))) ?? data;
  converted.set(data, comparable);
  return comparable;
}

export function equalReplies(a: Bytes, b: Bytes): boolean {
  return equalBytes(a, b) || equalBytes(comparableReply(a), comparableReply(b));
}

function convert(reply: unknown): Bytes {
  if (!isTreeWithin(reply, MAX_TREE_VALUES)) return toJsonBytes(hashGraph(reply));
  // Another replica may have written such a reply as plain JSON.
  return toJsonBytes(findJsonLoss(reply, "none") === null ? reply : hashValue(reply, "whole", 0));
}
