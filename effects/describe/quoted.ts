// Quotes a user's keys, values and commands for reports and the debugger. They are arbitrary bytes, so anything that is
// invisible, invalid or too long is escaped or truncated.
import type { Bytes } from "../../core/entry.ts";
import { many } from "./describe.ts";

/** Keys and values are truncated to this length. */
const MAX_SHOWN_BYTES = 32;
/** The same for commands. It fits any command of the playground. */
const MAX_COMMAND_BYTES = 120;

const UTF_8 = new TextDecoder();

/** Describes a command that is printable text. Returns null for any other. */
export function describeTextCommand(data: Bytes): string | null {
  return data.length === 0 || /[\p{Cc}\ufffd]/u.test(UTF_8.decode(data))
    ? null
    : `the command ${quotedUpTo(data, MAX_COMMAND_BYTES)}`;
}

/** Quotes bytes for display, escaping unprintable characters and truncating long input. */
export function quoted(bytes: Bytes): string {
  return quotedUpTo(bytes, MAX_SHOWN_BYTES);
}

function quotedUpTo(bytes: Bytes, maxBytes: number): string {
  const isTruncated = bytes.length > maxBytes;
  const head = bytes.subarray(0, maxBytes);
  // Streaming mode drops a character that the truncation split.
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(head, { stream: isTruncated });
  const pieces = text.includes("\u{fffd}") ? [...head].map(escapeByte) : [...text].map(escapeCharacter);
  return `"${pieces.join("")}${isTruncated ? "…" : ""}"${isTruncated ? ` (${many(bytes.length, "byte")})` : ""}`;
}

function escapeByte(byte: number): string {
  return byte < 0x80 ? escapeCharacter(String.fromCharCode(byte)) : hexadecimal(byte);
}

/** Escapes invisible characters, and those that affect how their neighbours render. */
function escapeCharacter(char: string): string {
  if (char === '"' || char === "\\") return `\\${char}`;
  if (char === " " || !/[\p{C}\p{Z}]/u.test(char)) return char;
  if (char === "\n") return "\\n";
  const code = char.codePointAt(0) ?? 0;
  return code < 0x80 ? hexadecimal(code) : `\\u{${code.toString(16)}}`;
}

function hexadecimal(byte: number): string {
  return `\\x${byte.toString(16).padStart(2, "0")}`;
}
