// Detects the kind of a recording file from its content, not its name.
import { stat } from "node:fs/promises";
import type { Bytes } from "../../../core/entry.ts";
import { readFirstBytes } from "../../runtime/input/file_chunks.ts";
import { isGzip } from "../../runtime/input/gzip.ts";
import { readLines } from "../../runtime/input/reader.ts";
import { isBlank } from "../../runtime/input/text_lines.ts";
import { isHeaderLine, recordedHeaderStart } from "../message_log/native/log_line.ts";
import { type FileKind, HEAD_BYTES, kindOfContent } from "./content_kind.ts";

export async function kindOfFile(path: string): Promise<FileKind> {
  const info = await stat(path);
  return info.isFile() && info.size > 0
    ? await kindOfContent(await contentHead(path), () => readFirstLine(path))
    : "other";
}

/** Whether a file starts with a message log header, which distinguishes it from other JSON Lines. */
export async function hasLogHeader(path: string): Promise<boolean> {
  const line = await readFirstLine(path);
  return isHeaderLine(line) || recordedHeaderStart(line) >= 0;
}

/** The first line that is not empty. */
async function readFirstLine(path: string): Promise<string> {
  for await (const lines of readLines(path, undefined, { fatal: false })) {
    const first = lines.find((line) => !isBlank(line));
    if (first !== undefined) return first;
  }
  return "";
}

/** The first bytes of a file, decompressed if it is gzipped. An unreadable file has none. */
async function contentHead(path: string): Promise<Bytes> {
  const head = await readFirstBytes(path, HEAD_BYTES).catch(() => new Uint8Array(0));
  return isGzip(head) ? await gunzip(await readFirstBytes(path, 1 << 16)) : head;
}

async function gunzip(bytes: Uint8Array<ArrayBuffer>): Promise<Bytes> {
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
  try {
    for await (const chunk of stream) return chunk.subarray(0, HEAD_BYTES);
  } catch {
    // Only a prefix was read, so errors are expected. Real corruption is reported when the whole file is read.
  }
  return new Uint8Array(0);
}
