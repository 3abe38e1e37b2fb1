// Interprets a key from the command line: verbatim, quoted, escaped as by `redis-cli` or `explain`, or URL-encoded.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { asLatin1 } from "../../kv/engine/words.ts";
import { splitInline } from "../../kv/redis/inline.ts";

/** The possible interpretations of `typed` as Latin-1 strings, likeliest first. */
export function keyInterpretations(typed: string): readonly string[] {
  const trimmed = typed.trim();
  const inner = /^(["'`“„«‘‚])(.*)["'`”“»’‘]$/su.exec(trimmed)?.[2];
  const readings = [
    typed,
    parseQuoted(trimmed),
    ...(inner === undefined ? [] : [parseQuoted(`"${inner}"`), inner]),
    trimmed,
  ];
  readings.push(...[typed, trimmed].flatMap((text) => [text.normalize("NFC"), text.normalize("NFD"), urlDecode(text)]));
  readings.push(parseQuoted(`"${trimmed}"`));
  return [...new Set(readings.flatMap((key) => key === null || key.length === 0 ? [] : [toLatin1(key)]))];
}

/** Converts a key to a Latin-1 string, for comparison and lookup. */
export function keyText(key: Bytes): string {
  return asLatin1(key);
}

const UTF_8 = new TextEncoder();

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
