// Detects the kind of a recording file from its content, not its name.
import { stat } from "node:fs/promises";
import type { Bytes } from "../../../core/entry.ts";
import { readChunks, readFirstBytes } from "../../base/input/file_chunks.ts";
import { isGzip } from "../../base/input/gzip.ts";
import { readLines } from "../../base/input/reader.ts";
import { isBlank } from "../../base/input/text_lines.ts";
import { isHeaderLine, recordedHeaderStart } from "../../logs/mod.ts";
import { type FileKind, HEAD_BYTES, kindOfContent, withoutLeadingZeros } from "./content_kind.ts";
import { EXACT_MARKER } from "../../recorder/mod.ts";

export async function kindOfFile(path: string): Promise<FileKind> {
  const info = await stat(path);
  return info.isFile() && info.size > 0 ? kindOfContent(await contentHead(path)) : "other";
}

/** Whether a file starts with the header of a log without numbers, which distinguishes it from other JSON Lines. */
export async function hasLogHeader(path: string): Promise<boolean> {
  const line = await readFirstLine(path);
  return !EXACT_MARKER.test(line) && (isHeaderLine(line) || recordedHeaderStart(line) >= 0);
}

/** The first line that is not empty. */
async function readFirstLine(path: string): Promise<string> {
  for await (const lines of readLines(path, undefined, { fatal: false })) {
    const first = lines.find((line) => !isBlank(line));
    if (first !== undefined) return first;
  }
  return "";
}

/** The first bytes of a file's contents. An unreadable file has none, and is reported when it is read in full. */
export async function contentHead(path: string, length: number = HEAD_BYTES): Promise<Bytes> {
  try {
    const head = await readFirstBytes(path);
    if (!isGzip(head) && head[0] !== 0) return head.subarray(0, length);
    for await (const chunk of readChunks(path, head)) {
      const rest = withoutLeadingZeros(chunk);
      if (rest.length > 0) return rest.subarray(0, length);
    }
    return new Uint8Array(0);
  } catch {
    return new Uint8Array(0);
  }
}
