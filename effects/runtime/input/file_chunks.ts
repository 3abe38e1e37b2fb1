/**
 * Streams the bytes of a plain or gzipped file.
 *
 * @module
 */
import type { Buffer } from "node:buffer";
import { createReadStream } from "node:fs";
import { createGunzip } from "node:zlib";
import type { ReadCount } from "./read_count.ts";

const CHUNK_BYTES = 1 << 18;

/** Yields the decompressed contents. The file is closed when the generator ends, even if the caller stops early. */
export async function* readChunks(
  path: string,
  compressed: boolean,
  count: ReadCount = { bytes: 0 },
): AsyncGenerator<Uint8Array> {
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
