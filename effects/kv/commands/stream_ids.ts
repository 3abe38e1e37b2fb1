// The ids of stream entries. Clients write them as `milliseconds-sequence`. Here, an id is one 128-bit integer with the
// time in the high half and the sequence number in the low half, so that ids compare and increment as numbers.
import type { Bytes } from "../../../core/entry.ts";
import { fail } from "../engine/errors.ts";
import { asLatin1, copyWord, fromLatin1, isWord } from "../engine/words.ts";

export const MAX_SEQUENCE: bigint = (1n << 64n) - 1n;
export const MAX_ID: bigint = (1n << 128n) - 1n;

/** Scratch space for converting between an id and its 16 bytes. */
const ID = new DataView(new ArrayBuffer(16));
const ID_BYTES = new Uint8Array(ID.buffer);

const ID_PATTERN = /^\+?(\d{1,60})(?:-\+?(\d{1,60}))?$/;

/** Parses `ms-seq`, or `ms` with a default sequence number. */
export function parseId(word: Bytes, defaultSequence = 0n): bigint {
  const [, ms, sequence = defaultSequence] = ID_PATTERN.exec(asLatin1(word, 128)) ?? [];
  if (ms === undefined || BigInt(ms) > MAX_SEQUENCE || BigInt(sequence) > MAX_SEQUENCE) {
    fail("Invalid stream ID specified as stream command argument");
  }
  return BigInt(ms) << 64n | BigInt(sequence);
}

/** Parses a bound of `XRANGE` as an inclusive id. */
export function parseBound(word: Bytes, side: "start" | "end"): bigint {
  if (isWord(word, "-")) return 0n;
  if (isWord(word, "+")) return MAX_ID;
  const sequence = side === "start" ? 0n : MAX_SEQUENCE;
  const isExclusive = asLatin1(word, 1) === "(";
  if (!isExclusive) return parseId(word, sequence);
  const id = parseId(word.subarray(1), sequence) + (side === "start" ? 1n : -1n);
  return id < 0n || id > MAX_ID ? fail(`invalid ${side} ID for the interval`) : id;
}

export function formatId(id: bigint): Bytes {
  return fromLatin1(`${id >> 64n}-${id & MAX_SEQUENCE}`);
}

/** Big-endian, so that byte order is id order. */
export function encodeId(id: bigint): Bytes {
  ID.setBigUint64(0, id >> 64n);
  ID.setBigUint64(8, id);
  return copyWord(ID_BYTES);
}

export function decodeId(bytes: Bytes): bigint {
  ID_BYTES.set(bytes);
  return ID.getBigUint64(0) << 64n | ID.getBigUint64(8);
}
