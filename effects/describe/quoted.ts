// Shows users' bytes in a report.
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
  const cut = bytes.length > maxBytes;
  const begin = bytes.subarray(0, maxBytes);
  // Streaming mode drops a character that the truncation split.
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(begin, { stream: cut });
  const signs = text.includes("\u{fffd}") ? [...begin].map(escapeByte) : [...text].map(escapeCharacter);
  return `"${signs.join("")}${cut ? "…" : ""}"${cut ? ` (${many(bytes.length, "byte")})` : ""}`;
}

function escapeByte(byte: number): string {
  return byte < 0x80 ? escapeCharacter(String.fromCharCode(byte)) : hexadecimal(byte);
}

/** Escapes invisible characters, and those that affect how their neighbours render. */
function escapeCharacter(sign: string): string {
  if (sign === '"' || sign === "\\") return `\\${sign}`;
  if (sign === " " || !/[\p{C}\p{Z}]/u.test(sign)) return sign;
  if (sign === "\n") return "\\n";
  const code = sign.codePointAt(0) ?? 0;
  return code < 0x80 ? hexadecimal(code) : `\\u{${code.toString(16)}}`;
}

function hexadecimal(byte: number): string {
  return `\\x${byte.toString(16).padStart(2, "0")}`;
}
