// Detects the kind of a recording from its first bytes. Uses no file system, so it also runs in browsers.
import type { Bytes } from "../../../core/entry.ts";
import { describeOtherCompression } from "../../base/input/gzip.ts";
import { firstLinesOf } from "../../base/input/text_lines.ts";
import { FORMATS, startsWithMagic } from "../../wire/version.ts";
import { HEADER_FIELD } from "../../recording/mod.ts";

/**
 * A "segment" is a binary recording, "lines" is a recording exported as JSON Lines, and "log" is a message log. Any
 * unrecognized text counts as a "log", because messages may follow unrelated lines.
 */
export type FileKind = "segment" | "lines" | "log" | "other";

/** The number of leading bytes that {@linkcode kindOfContent} needs. */
export const HEAD_BYTES = 64;

/** The number of leading bytes that identify a compression format. */
export const SIGNATURE_BYTES = 8;

/** A file that was truncated under its writer begins with zero bytes. */
export function withoutLeadingZeros(bytes: Bytes): Bytes {
  const start = bytes.findIndex((byte) => byte !== 0);
  return bytes.subarray(start < 0 ? bytes.length : start);
}

/** `head` is the decompressed start of a file. */
export function kindOfContent(head: Bytes): FileKind {
  if (startsWithMagic(head, FORMATS.recording.magic, 4)) return "segment";
  const text = firstLinesOf(head).join("\n").trimStart();
  // The second line identifies a recording with a corrupt header, which would otherwise pass for a message log.
  if (text.startsWith(`{"${HEADER_FIELD}":{`) || text.includes('\n{"segment":{')) return "lines";
  if (text.includes("\0") || describeOtherCompression(head) !== null) return "other";
  // The transitions that were recorded from etcd-io/raft begin like this. They have messages, but are not a log.
  return text.startsWith('{"run"') ? "other" : "log";
}
