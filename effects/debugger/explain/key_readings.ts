// Interprets a key that a user has typed or pasted. It may be quoted, escaped as in `redis-cli`, URL-encoded, or in another
// Unicode normalization than the stored one. Keys are bytes, and are compared as Latin-1 strings, one character per byte.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { asLatin1 } from "../../kv/engine/words.ts";
import { splitInline } from "../../kv/redis/inline.ts";

const UTF_8 = new TextEncoder();

/** The possible interpretations of `typed` as Latin-1 strings, likeliest first. */
export function keyInterpretations(typed: string): readonly string[] {
  const trimmed = typed.trim();
  const inner = /^(["'`“„«‘‚])(.*)["'`”“»’‘]$/su.exec(trimmed)?.[2];
  const withoutQuotes = inner === undefined ? [] : [parseQuoted(`"${inner}"`), inner];
  const reencoded = [typed, trimmed].flatMap((text) => [text.normalize("NFC"), text.normalize("NFD"), urlDecode(text)]);
  const readings = [typed, parseQuoted(trimmed), ...withoutQuotes, trimmed, ...reencoded, parseQuoted(`"${trimmed}"`)];
  return [...new Set(readings.flatMap((key) => key === null || key.length === 0 ? [] : [toLatin1(key)]))];
}

/** Converts a key to a Latin-1 string, for comparison and lookup. */
export function keyText(key: Bytes): string {
  return asLatin1(key);
}

function toLatin1(key: string | Bytes): string {
  return keyText(typeof key === "string" ? UTF_8.encode(key) : key);
}

/**
 * Parses one quoted word as `redis-cli` does. Also accepts `\u{…}`, which `explain` prints for invisible characters.
 */
function parseQuoted(text: string): Bytes | null {
  if (!text.startsWith('"')) return null;
  const line = text.replaceAll(/\\u\{([0-9a-f]{1,6})\}/gi, (escape, code) => {
    const point = parseInt(code, 16);
    return point > 0x10ffff ? escape : String.fromCodePoint(point);
  });
  const words = splitInline(UTF_8.encode(line));
  return O.isSome(words) && words.value.length === 1 ? words.value[0] : null;
}

function urlDecode(text: string): string | null {
  try {
    return decodeURIComponent(text);
  } catch {
    return null;
  }
}
