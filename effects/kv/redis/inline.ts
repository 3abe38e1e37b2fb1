// Parses inline commands: one line of words with shell-like quoting, as typed in a terminal.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { hexDigit } from "../../base/bytes.ts";

const TAB = 0x09;
const VERTICAL_TAB = 0x0b;
const FORM_FEED = 0x0c;
const CARRIAGE_RETURN = 0x0d;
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

interface Word {
  readonly word: Bytes;
  /** The offset just past the word. */
  readonly end: number;
}

/** Reads the word at `start`, using `buffer` as scratch space. Returns null if its quotes are invalid. */
function readWord(line: Bytes, start: number, buffer: Bytes): Word | null {
  let at = start;
  while (at < line.length && !endsWord(line[at]) && !isQuote(line[at])) {
    buffer[at - start] = line[at];
    at++;
  }
  // A quote may open in the middle of a word.
  return isQuote(line[at]) ? readQuoted(line, at, buffer, at - start) : { word: buffer.slice(0, at - start), end: at };
}

/** Reads the rest of a word from its opening quote. `buffer` already holds the `prefixLength` bytes before the quote. */
function readQuoted(line: Bytes, quoteAt: number, buffer: Bytes, prefixLength: number): Word | null {
  const quote = line[quoteAt];
  let at = quoteAt + 1;
  let length = prefixLength;
  while (line[at] !== quote) {
    if (at >= line.length) return null;
    const escape = line[at] === BACKSLASH ? escapeAt(line, at, quote) : null;
    buffer[length] = escape?.byte ?? line[at];
    length++;
    at += escape?.width ?? 1;
  }
  // The closing quote must end the word.
  const end = at + 1;
  return end < line.length && !isSpace(line[end]) ? null : { word: buffer.slice(0, length), end };
}

function isQuote(byte: number): boolean {
  return byte === DOUBLE_QUOTE || byte === SINGLE_QUOTE;
}

/** The byte that the escape sequence at `at` stands for, and the width of the sequence. Null for a literal backslash. */
function escapeAt(line: Bytes, at: number, quote: number): { byte: number; width: number } | null {
  if (at + 1 >= line.length) return null;
  const next = line[at + 1];
  if (quote === SINGLE_QUOTE) return next === SINGLE_QUOTE ? { byte: next, width: 2 } : null;
  const high = hexDigit(line[at + 2]);
  const low = hexDigit(line[at + 3]);
  if (next === LOWERCASE_X && high >= 0 && low >= 0) return { byte: high * 16 + low, width: 4 };
  return { byte: ESCAPES.get(next) ?? next, width: 2 };
}

/** Redis skips vertical tabs and form feeds between words, but they do not end a word. */
function endsWord(byte: number): boolean {
  return isSpace(byte) && byte !== VERTICAL_TAB && byte !== FORM_FEED;
}

/** As C's `isspace`. */
function isSpace(byte: number): boolean {
  return byte === SPACE || (byte >= TAB && byte <= CARRIAGE_RETURN);
}
