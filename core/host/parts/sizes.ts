// How large messages and parts are as UTF-8 of their JSON (PART-1).
import type { Bytes } from "../../entry.ts";

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
/** Upper bounds for the JSON of a message's header, and of an entry without its data. */
const MAX_HEADER_BYTES = 512;
const MAX_ENTRY_BYTES = 128;

/** An upper bound for a message with these entries or commands, so that the usual one need not be converted to text. */
export function maxBytesOf(payloads: readonly Bytes[]): number {
  return payloads.reduce((sum, { length }) => sum + MAX_ENTRY_BYTES + 2 * length, MAX_HEADER_BYTES);
}

export function utf8Length(json: string): number {
  let bytes = 0;
  for (let i = 0; i < json.length; i++) bytes += bytesOfUnit(json.charCodeAt(i));
  return bytes;
}

/**
 * Where a part of `json` that begins at `start` must end, if it may take `maxBytes` as a JSON string. Only quotes and backslashes
 * need escapes, because `JSON.stringify` has left no control characters or lone surrogates.
 */
export function endOfPart(json: string, start: number, maxBytes: number): number {
  let bytes = 0;
  for (let i = start; i < json.length; i++) {
    const unit = json.charCodeAt(i);
    bytes += unit === QUOTE || unit === BACKSLASH ? 2 : bytesOfUnit(unit);
    if (bytes > maxBytes) return i;
  }
  return json.length;
}

/** The first half of a surrogate pair counts for both, so that no part ends between them. */
function bytesOfUnit(unit: number): number {
  if (unit < 0x80) return 1;
  if (unit < 0x800) return 2;
  if (unit < 0xd800 || unit > 0xdfff) return 3;
  return unit < 0xdc00 ? 4 : 0;
}
