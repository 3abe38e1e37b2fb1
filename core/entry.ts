// Log entries and their positions (§5.3).

import type { Option } from "fp-ts/lib/Option.js";
import { O } from "./fp_ts.ts";

/** A node's permanent ID: a positive integer that is never reused. */
export type NodeId = number;

/** Converts an ID to an `Option`. As in etcd, 0 means none. */
export function idOrNone(id: NodeId): Option<NodeId> {
  return id === 0 ? O.none : O.some(id);
}

/** Whether two optional IDs are equal. */
export function sameId(a: Option<NodeId>, b: Option<NodeId>): boolean {
  return a === b || (O.isSome(a) ? O.isSome(b) && a.value === b.value : O.isNone(b));
}

/** Whether `n` is a non-negative safe integer, as terms and indexes must be. */
export function isWhole(n: number): boolean {
  return Number.isSafeInteger(n) && n >= 0;
}

/** Opaque bytes. They are shared, so they must not be modified. */
export type Bytes = Uint8Array;

/** An entry's index and term. Together they identify the whole log up to that entry (§5.3). */
export interface EntryId {
  /** Position in the log, counted from 1; 0 is the position before the first entry. */
  readonly index: number;
  /** The term in which a leader created the entry. */
  readonly term: number;
}

/**
 * The kind of an entry. `empty` replaces a rejected configuration change; it differs from `normal` only in its encoded
 * size.
 */
export type EntryType = "normal" | "confChange" | "confChangeV2" | "empty";

/** An {@linkcode Entry} before a leader has assigned its term and index. */
export interface Proposal {
  /** The kind of entry. */
  readonly type: EntryType;
  /** The payload: a command, or an encoded configuration change. */
  readonly data: Bytes;
  /** Encoded size in bytes, without term and index. */
  readonly size: number;
}

/**
 * An entry of the replicated log.
 *
 * @category Reducer state
 */
export interface Entry extends EntryId {
  /** The kind of entry. */
  readonly type: EntryType;
  /** The payload: a command, or an encoded configuration change. */
  readonly data: Bytes;
  /** Encoded size in bytes. It counts towards `maxSizePerMsg`. */
  readonly size: number;
}

/**
 * An empty byte array.
 *
 * @category Reducer state
 */
export const NO_BYTES: Bytes = /* @__PURE__ */ Object.freeze(new Uint8Array(0));

/**
 * The position before the first entry of a log that was never compacted.
 *
 * @category Reducer state
 */
export const ORIGIN: EntryId = /* @__PURE__ */ Object.freeze({ index: 0, term: 0 });

/**
 * Creates a proposal and computes its encoded size. Empty data is omitted from the encoding.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { proposal } from "@raftfold/raftfold/core";
 *
 * assertEquals(proposal(new Uint8Array([1, 2, 3])).size, 5);
 * ```
 *
 * @category Reducer state
 */
export function proposal(data: Bytes, type: EntryType = "normal"): Proposal {
  return { type, data, size: typeSize(type) + dataSize(data) };
}

/**
 * Replaces a rejected configuration change in the log.
 *
 * @category Reducer state
 */
export const EMPTY_PROPOSAL: Proposal = proposal(NO_BYTES, "empty");

/**
 * Creates the entry for `proposal` at an index and term.
 *
 * @category Reducer state
 */
export function entryAt(proposal: Proposal, index: number, term: number): Entry {
  const { type, data, size } = proposal;
  return { index, term, type, data, size: size + 2 + varintSize(index) + varintSize(term) };
}

/** The empty list of anything. Like every constant that becomes part of a state or an outbox, it is frozen. */
export const NONE: readonly never[] = /* @__PURE__ */ Object.freeze([]);

/** An empty entry list. */
export const NO_ENTRIES: readonly Entry[] = NONE;

/**
 * Whether the entry changes the configuration when it is applied (§6).
 *
 * @category Reducer state
 */
export function isConfChange(entry: Proposal): boolean {
  return entry.type === "confChange" || entry.type === "confChangeV2";
}

/** Total payload bytes, as counted by `maxInflightBytes` and `maxUncommittedSize`. */
export function payloadSize(entries: readonly Proposal[]): number {
  let sum = 0;
  for (let i = 0; i < entries.length; i++) sum += entries[i].data.length;
  return sum;
}

/** The number of bytes that `n` takes as a base-128 varint. */
export function varintSize(n: number): number {
  if (n < 128) return 1;
  if (n < 16_384) return 2;
  if (n < 2_097_152) return 3;
  let size = 4;
  for (let limit = 268_435_456; n >= limit; limit *= 128) size++;
  return size;
}

function typeSize(type: EntryType): number {
  return type === "normal" ? 0 : 2;
}

function dataSize(data: Bytes): number {
  return data.length === 0 ? 0 : 1 + varintSize(data.length) + data.length;
}
