/**
 * Detects a file's format from its first bytes. It needs no file system, so it also runs in browsers.
 *
 * @module
 */
import type { Bytes } from "../../../core/entry.ts";
import { encodingOf } from "../../runtime/input/text_lines.ts";
import { beginsWith, FORMATS } from "../../runtime/wire/version.ts";
import { isEtcdHeader } from "../etcd/translate.ts";
import { HEADER_MEMBER } from "../recording/read_jsonl.ts";

/** `head` must be decompressed and include the first line. Anything unrecognized may be a message log. */
export function kindOfHead(head: Bytes): "segment" | "lines" | "etcd" | "log" {
  if (beginsWith(head, FORMATS.recording.magic, 4)) return "segment";
  const [line] = new TextDecoder(encodingOf(head)).decode(head).trimStart().split("\n", 1);
  if (line.startsWith(`{"${HEADER_MEMBER}":{`)) return "lines";
  return isEtcdHeader(line) ? "etcd" : "log";
}
