// The stored type and deadline of a key. A string without a deadline has no attributes row. A collection also has an
// empty value in the `default` family, so that scans and counts include it.
//
// ```text
// attributes  type (1) · deadline in Unix milliseconds, or 0 (8) · collections only: root page id (6)
// due         deadline (8, big-endian, so that rows sort by deadline) · key
// ```
import type { Bytes } from "../../../core/entry.ts";
import { newWord, UINT48 } from "../engine/words.ts";
import { StoreFailure } from "../store/store.ts";

const TYPES = ["string", "hash", "list", "set", "zset", "stream"] as const;
const DEADLINE_BYTES = 8;

export type KeyType = (typeof TYPES)[number];

export interface Attributes {
  readonly type: KeyType;
  /** `Infinity` if the key does not expire. */
  readonly deadline: number;
  /** The root of a collection's first tree. Its second tree has the next id. */
  readonly root: number;
}

export const PLAIN_STRING: Attributes = { type: "string", deadline: Infinity, root: 0 };

export function encodeAttributes({ type, deadline, root }: Attributes): Bytes {
  const bytes = newWord(1 + DEADLINE_BYTES + (type === "string" ? 0 : UINT48));
  bytes[0] = TYPES.indexOf(type);
  writeNumber(bytes, 1, 1 + DEADLINE_BYTES, deadline === Infinity ? 0 : deadline);
  writeNumber(bytes, 1 + DEADLINE_BYTES, bytes.length, root);
  return bytes;
}

export function decodeAttributes(bytes: Bytes): Attributes {
  const type = TYPES.at(bytes[0]);
  if (type === undefined || bytes.length !== 1 + DEADLINE_BYTES + (type === "string" ? 0 : UINT48)) {
    throw new StoreFailure(`Cannot read a value of type ${bytes[0]}: it was stored by a newer version.`);
  }
  const root = type === "string" ? 0 : readNumber(bytes, 1 + DEADLINE_BYTES, bytes.length);
  return { type, deadline: readNumber(bytes, 1, 1 + DEADLINE_BYTES) || Infinity, root };
}

export function dueRow(deadline: number, key: Bytes): Bytes {
  const bytes = newWord(DEADLINE_BYTES + key.length);
  writeNumber(bytes, 0, DEADLINE_BYTES, deadline);
  bytes.set(key, DEADLINE_BYTES);
  return bytes;
}

export function decodeDueRow(row: Bytes): { readonly deadline: number; readonly key: Bytes } {
  return { deadline: readNumber(row, 0, DEADLINE_BYTES), key: row.slice(DEADLINE_BYTES) };
}

function writeNumber(bytes: Bytes, from: number, to: number, number: number): void {
  for (; to > from; number = Math.floor(number / 256)) bytes[--to] = number; // Storing keeps the low byte.
}

function readNumber(bytes: Bytes, from: number, to: number): number {
  let number = 0;
  while (from < to) number = number * 256 + bytes[from++];
  return number;
}
