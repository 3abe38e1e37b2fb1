// The scan cursor for a key that is too long for a URL: a prefix of the key and a digest of the whole key.
//
// ```text
// position   "~" · prefix of the key in base64 · "." · digest of the key in base64
// ```
//
// With `encoding=utf8`, a key could also start with `~`, so the cursor is preceded by a NUL byte.
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import type { Bytes } from "../../../core/entry.ts";
import type { Encoding } from "./encoding.ts";

export interface ScanCursor {
  readonly prefix: Bytes;
  readonly digest: string;
}

/** The number of key bytes in a cursor. */
const PREFIX_BYTES = 2_048;

const ASCII = new TextDecoder("latin1");
const CURSOR_PATTERN = /^~([\w-]+)\.([\w-]{43})$/;

/** Formats the cursor for a key that is longer than {@linkcode PREFIX_BYTES}. */
export function formatCursor(key: Bytes, encoding: Encoding): string {
  const prefix = Buffer.from(key.subarray(0, PREFIX_BYTES)).toString("base64url");
  return `${cursorMarker(encoding)}~${prefix}.${digestOfKey(key)}`;
}

/** Parses a decoded `start` parameter as a cursor. Returns undefined for an ordinary key. */
export function parseCursor(start: Bytes, encoding: Encoding): ScanCursor | undefined {
  const text = ASCII.decode(start);
  const mark = cursorMarker(encoding);
  const match = text.startsWith(mark) ? CURSOR_PATTERN.exec(text.slice(mark.length)) : null;
  if (match === null || match[1].length % 4 === 1) return undefined;
  return { prefix: Buffer.from(match[1], "base64url"), digest: match[2] };
}

/** Whether the cursor refers to `key`. */
export function matchesCursor({ digest }: ScanCursor, key: Bytes): boolean {
  return key.length > PREFIX_BYTES && digestOfKey(key) === digest;
}

function cursorMarker(encoding: Encoding): string {
  return encoding === "utf8" ? "\0" : "";
}

function digestOfKey(key: Bytes): string {
  return createHash("sha256").update(key).digest("base64url");
}
