// Decodes the contents of a quoted string, as Go, Rust and protobuf print it. The result is bytes, because an entry's
// data need not be valid UTF-8.
import { utf8Of } from "./fields.ts";

/** The escapes of Go, Rust and protobuf: octal, `\x`, `\u`, `\U`, and a single character. */
const ESCAPE = /\\(?:([0-7]{1,3})|x([\da-fA-F]{1,2})|u([\da-fA-F]{4})|U(00(?:0[\da-fA-F]|10)[\da-fA-F]{4})|(.))/gs;

const CONTROLS: Readonly<Record<string, string>> = { a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" };

const UTF_8 = new TextEncoder();

/** The bytes of a quoted string's contents. */
export function unescape(text: string): Uint8Array {
  if (!text.includes("\\")) return utf8Of(text);
  // An escape is never shorter than the bytes that it stands for, so the result fits into an array of this size.
  const bytes = UTF_8.encode(text);
  let length = 0;
  let from = 0;
  for (const match of text.matchAll(ESCAPE)) {
    length += write(text.slice(from, match.index), bytes, length);
    length += write(valueOfEscape(match), bytes, length);
    from = match.index + match[0].length;
  }
  length += write(text.slice(from), bytes, length);
  return bytes.subarray(0, length);
}

/** An octal or `\x` escape stands for one byte, and any other for a character. */
function valueOfEscape([, octal, hex, short, long, other]: RegExpExecArray): string | number {
  if (octal !== undefined) return parseInt(octal, 8);
  if (hex !== undefined) return parseInt(hex, 16);
  if (other !== undefined) return CONTROLS[other] ?? other;
  return String.fromCodePoint(parseInt(short ?? long, 16));
}

/** Writes a byte, or a string as UTF-8, at `offset`. Returns the number of bytes written. */
function write(value: string | number, bytes: Uint8Array, offset: number): number {
  if (value === "") return 0;
  if (typeof value === "string") return UTF_8.encodeInto(value, bytes.subarray(offset)).written;
  bytes[offset] = value;
  return 1;
}
