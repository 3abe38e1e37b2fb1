// Reads the bytes of a plain or gzipped file.
import type { Buffer } from "node:buffer";
import { createReadStream } from "node:fs";
import { open } from "node:fs/promises";
import { createGunzip } from "node:zlib";
import { BadInput } from "./bad_input.ts";
import { describeFileError } from "./file_error.ts";
import { isGzip } from "./gzip.ts";
import type { ReadCount } from "./read_count.ts";

const CHUNK_BYTES = 1 << 18;

/** A shorter file is read at once, which takes a fraction of the time of a stream. */
const HEAD_BYTES = 1 << 14;

/** Reads up to `length` bytes from the start of a file, without decompressing them. Throws {@linkcode BadInput}. */
export async function readFirstBytes(path: string, length: number = HEAD_BYTES): Promise<Uint8Array<ArrayBuffer>> {
  try {
    const file = await open(path);
    const { buffer, bytesRead } = await file.read(new Uint8Array(length)).finally(() => file.close());
    return buffer.subarray(0, bytesRead);
  } catch (error) {
    throw new BadInput(`${path}: this file cannot be read (${describeFileError(error)}). Check its permissions.`);
  }
}

/**
 * Yields the decompressed contents of the file whose `head` {@linkcode readFirstBytes} has returned by default. Pass null for
 * a pipe, whose start can be read only once. The file is closed when the generator ends, even if the caller stops early.
 */
export async function* readChunks(
  path: string,
  head: Uint8Array | null,
  count: ReadCount = { bytes: 0 },
): AsyncGenerator<Uint8Array> {
  const compressed = head !== null && isGzip(head);
  if (head !== null && !compressed && head.length < HEAD_BYTES) {
    count.bytes += head.length;
    return yield head;
  }
  const file = createReadStream(path, { highWaterMark: CHUNK_BYTES });
  const closed = new Promise<void>((resolve) => file.once("close", resolve));
  file.on("data", (chunk: string | Buffer) => count.bytes += chunk.length);
  try {
    if (!compressed) return yield* file;
    const gunzip = createGunzip({ chunkSize: CHUNK_BYTES });
    file.on("error", (error: Error) => gunzip.destroy(error));
    yield* file.pipe(gunzip);
  } finally {
    // The stream reads ahead, so a read may still be in flight.
    file.destroy();
    await closed;
  }
}
