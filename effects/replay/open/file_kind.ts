/**
 * Which kind of recording a file is, by what is in it: names say little.
 *
 * @module
 */
import { open, stat } from "node:fs/promises";
import type { Bytes } from "../../../core/entry.ts";
import { isGzip } from "../../runtime/input/gzip.ts";
import { readLines } from "../../runtime/input/reader.ts";
import { isBlank } from "../../runtime/input/text_lines.ts";
import { isFirstLine } from "../message_log/log_line.ts";
import { type FileKind, HEAD_BYTES, kindOfContent } from "./content_kind.ts";

export async function kindOfFile(path: string): Promise<FileKind> {
  const info = await stat(path);
  return info.isFile() && info.size > 0 ? await kindOfContent(await headOf(path), () => firstLineOf(path)) : "other";
}

/** Whether a file is certainly a message log, and not one of the many others with an object on each line. */
export async function hasFirstLine(path: string): Promise<boolean> {
  return isFirstLine(await firstLineOf(path));
}

/** The first line that is not empty. */
async function firstLineOf(path: string): Promise<string> {
  for await (const lines of readLines(path, undefined, { fatal: false })) {
    const first = lines.find((line) => !isBlank(line));
    if (first !== undefined) return first;
  }
  return "";
}

/** The first bytes of a file; of a compressed one, those that were compressed. */
async function headOf(path: string): Promise<Bytes> {
  const file = await open(path).catch(() => null);
  if (file === null) return new Uint8Array(0);
  try {
    const head = new Uint8Array(HEAD_BYTES);
    const { bytesRead: read } = await file.read(head);
    if (!isGzip(head)) return head.subarray(0, read);
    const beginning = new Uint8Array(1 << 16);
    beginning.set(head.subarray(0, read));
    const { bytesRead: more } = await file.read(beginning, read);
    return await inflated(beginning.subarray(0, read + more));
  } finally {
    await file.close();
  }
}

async function inflated(bytes: Uint8Array<ArrayBuffer>): Promise<Bytes> {
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
  try {
    for await (const chunk of stream) return chunk.subarray(0, HEAD_BYTES);
  } catch {
    // The end of what was read is in the middle of the file, or the file is damaged: reading all of it will show that.
  }
  return new Uint8Array(0);
}
