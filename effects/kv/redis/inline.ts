// Parses inline commands: one line of words with shell-like quoting, as typed in a terminal.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { hexDigit } from "../../base/bytes.ts";

const SPACE = 0x20;
const DOUBLE_QUOTE = 0x22;
const SINGLE_QUOTE = 0x27;
const BACKSLASH = 0x5c;
const ESCAPES: ReadonlyMap<number, number> = new Map(
  [["n", "\n"], ["r", "\r"], ["t", "\t"], ["b", "\b"], ["a", "\x07"]].map(([name, byte]) => [
    name.charCodeAt(0),
    byte.charCodeAt(0),
  ]),
);

/**
 * Splits a line into words. Returns none if a quote is unclosed or is not followed by a space. Double quotes allow
 * `\xHH` and the C escapes; single quotes allow only `\'`.
 */
export function splitInline(line: Bytes): Option<readonly Bytes[]> {
  const words: Bytes[] = [];
  const word = new Uint8Array(line.length); // Unescaping never makes a word longer.
  let at = 0;
  for (;;) {
    while (at < line.length && isSpace(line[at])) at++;
    if (at >= line.length) return O.some(words);
    let length = 0;
    let quote = 0;
    for (;; at++) {
      if (at >= line.length) {
        if (quote !== 0) return O.none;
        break;
      }
      const byte = line[at];
      if (quote !== 0) {
        if (byte === quote) {
          if (at + 1 < line.length && !isSpace(line[at + 1])) return O.none;
          at++;
          break;
        }
        if (byte === BACKSLASH && isEscaped(line, at, quote)) {
          const width = escapeWidth(line, at, quote);
          word[length++] = unescape(line, at, width);
          at += width - 1;
        } else word[length++] = byte;
      } else if (endsWord(byte)) break;
      else if (byte === DOUBLE_QUOTE || byte === SINGLE_QUOTE) quote = byte;
      else word[length++] = byte;
    }
    words.push(word.slice(0, length));
  }
}

/** Whether the backslash at `at` starts an escape sequence. */
function isEscaped(line: Bytes, at: number, quote: number): boolean {
  if (at + 1 >= line.length) return false;
  return quote === DOUBLE_QUOTE || line[at + 1] === SINGLE_QUOTE;
}

function escapeWidth(line: Bytes, at: number, quote: number): number {
  const isHex = quote === DOUBLE_QUOTE && line[at + 1] === 0x78 && hexDigit(line[at + 2]) >= 0 &&
    hexDigit(line[at + 3]) >= 0;
  return isHex ? 4 : 2;
}

function unescape(line: Bytes, at: number, width: number): number {
  if (width === 4) return hexDigit(line[at + 2]) * 16 + hexDigit(line[at + 3]);
  const byte = line[at + 1];
  return byte === SINGLE_QUOTE ? SINGLE_QUOTE : ESCAPES.get(byte) ?? byte;
}

/** Redis skips vertical tabs and form feeds between words, but they do not end a word. */
function endsWord(byte: number): boolean {
  return isSpace(byte) && byte !== 0x0b && byte !== 0x0c;
}

/** As C's `isspace`. */
function isSpace(byte: number): boolean {
  return byte === SPACE || (byte >= 0x09 && byte <= 0x0d);
}
