// Parses inline commands: one line of words with shell-like quoting, as typed in a terminal.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { hexDigit } from "../../base/bytes.ts";

const SPACE = 0x20;
const DOUBLE_QUOTE = 0x22;
const SINGLE_QUOTE = 0x27;
const BACKSLASH = 0x5c;
const LOWERCASE_X = 0x78;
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
  const buffer = new Uint8Array(line.length); // Unescaping never makes a word longer.
  let at = 0;
  for (;;) {
    while (at < line.length && isSpace(line[at])) at++;
    if (at >= line.length) return O.some(words);
    const parsed = readWord(line, at, buffer);
    if (parsed === null) return O.none;
    words.push(parsed.word);
    at = parsed.end;
  }
}

/** Reads the word at `start`, using `buffer` as scratch space. Returns null if its quotes are invalid. */
function readWord(line: Bytes, start: number, buffer: Bytes): { word: Bytes; end: number } | null {
  let at = start;
  let length = 0;
  while (at < line.length && !endsWord(line[at]) && !isQuote(line[at])) buffer[length++] = line[at++];
  if (!isQuote(line[at])) return { word: buffer.slice(0, length), end: at };

  // A quote may open in the middle of a word, but the closing quote must end the word.
  const quote = line[at++];
  while (line[at] !== quote) {
    if (at >= line.length) return null;
    if (line[at] === BACKSLASH && isEscaped(line, at, quote)) {
      const width = escapeWidth(line, at, quote);
      buffer[length++] = unescape(line, at, width);
      at += width;
    } else buffer[length++] = line[at++];
  }
  const end = at + 1;
  return end < line.length && !isSpace(line[end]) ? null : { word: buffer.slice(0, length), end };
}

function isQuote(byte: number): boolean {
  return byte === DOUBLE_QUOTE || byte === SINGLE_QUOTE;
}

/** Whether the backslash at `at` starts an escape sequence. */
function isEscaped(line: Bytes, at: number, quote: number): boolean {
  if (at + 1 >= line.length) return false;
  return quote === DOUBLE_QUOTE || line[at + 1] === SINGLE_QUOTE;
}

function escapeWidth(line: Bytes, at: number, quote: number): number {
  const isHex = quote === DOUBLE_QUOTE && line[at + 1] === LOWERCASE_X && hexDigit(line[at + 2]) >= 0 &&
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
