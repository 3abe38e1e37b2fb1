// Moves a database between a file and the chunks of a snapshot.
import fs from "node:fs";
import type { Bytes } from "../../../../core/entry.ts";
import { requireSqliteSnapshot } from "../database/open.ts";

export const CHUNK_BYTES = 1 << 20;

/** A file is synced in steps, because one large fsync would delay those of the Raft log. */
const SYNC_BYTES = 16 << 20;

/** No connection may have the file open: closing a second descriptor would release SQLite's locks. */
export async function* readChunks(path: string): AsyncGenerator<Bytes, void> {
  const file = await fs.promises.open(path, "r");
  try {
    for (;;) {
      const { buffer, bytesRead } = await file.read(new Uint8Array(CHUNK_BYTES), 0, CHUNK_BYTES, null);
      if (bytesRead === 0) return;
      yield buffer.subarray(0, bytesRead);
    }
  } finally {
    await file.close();
  }
}

/** Durably fills an empty file. */
export async function writeChunks(path: string, chunks: AsyncIterable<Bytes>): Promise<void> {
  const file = await fs.promises.open(path, "r+");
  try {
    let size = 0;
    let synced = 0;
    for await (const chunk of chunks) {
      if (size === 0) requireSqliteSnapshot(chunk);
      for (let at = 0; at < chunk.length;) {
        at += (await file.write(chunk, at, chunk.length - at, size + at)).bytesWritten;
      }
      size += chunk.length;
      if (size - synced < SYNC_BYTES) continue;
      await file.datasync();
      synced = size;
    }
    if (size === 0) requireSqliteSnapshot(new Uint8Array());
    await file.sync();
  } finally {
    await file.close();
  }
}
