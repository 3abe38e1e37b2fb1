// Guards the raw bytes of a snapshot file that leave the node as a backup.
//
// A snapshot's own checksums cover frames of varying length, which `read` cannot verify at an arbitrary offset. So this
// records a checksum for each fixed block, and then verifies the frames. From then on, a block is intact exactly if it
// still has its checksum.
import type { Bytes } from "../../../../core/entry.ts";
import { type Clock, wait } from "../../../base/clock/clock.ts";
import { checksum } from "../../../wire/checksum.ts";
import { damaged, isCorruption } from "../health.ts";
import { type SnapshotFile, StorageFailure } from "../storage.ts";
import { verifyChunks } from "./snapshot_format.ts";

const BLOCK_BYTES = 256 * 1024;

/** The event loop gets a turn after this many blocks. */
const BLOCKS_PER_TURN = 8;

/**
 * Takes over `file`, and returns one whose `read` throws a `StorageFailure` instead of returning damaged bytes. Returns
 * null, and closes `file`, if it is corrupt already.
 */
export async function verifiedFile(file: SnapshotFile, clock: Clock): Promise<SnapshotFile | null> {
  if (file.prefetch !== undefined) return file; // It is produced from the state, and is never on disk.
  try {
    const checksums = await checksumsOf(file, clock);
    await verifyChunks(file);
    return withChecksums(file, checksums);
  } catch (error) {
    file.close();
    if (isCorruption(error)) return null;
    throw error;
  }
}

async function checksumsOf(file: SnapshotFile, clock: Clock): Promise<readonly number[]> {
  const checksums: number[] = [];
  const buffer = new Uint8Array(BLOCK_BYTES);
  for (let block = 0; block * BLOCK_BYTES < file.size; block++) {
    checksums.push(checksum(readBlock(file, block, buffer)));
    if (checksums.length % BLOCKS_PER_TURN === 0) await wait(0, clock);
  }
  return checksums;
}

function withChecksums(file: SnapshotFile, checksums: readonly number[]): SnapshotFile {
  const { size, snapshot } = file;
  const buffer = new Uint8Array(BLOCK_BYTES);
  /** Spares a caller that reads in small pieces a whole block for each. */
  let latest: { readonly block: number; readonly bytes: Bytes } | null = null;

  function verifiedBlock(block: number): Bytes {
    if (latest?.block === block) return latest.bytes;
    latest = null;
    const bytes = readBlock(file, block, buffer);
    if (checksum(bytes) !== checksums[block]) {
      throw new StorageFailure(damaged(`snapshot ${snapshot.index}`, block * BLOCK_BYTES, "the file has changed"));
    }
    latest = { block, bytes };
    return bytes;
  }

  function read(into: Bytes, at: number): number {
    const length = Math.max(0, Math.min(into.length, size - at));
    for (let copied = 0; copied < length;) {
      const start = (at + copied) % BLOCK_BYTES;
      const piece = verifiedBlock(Math.floor((at + copied) / BLOCK_BYTES)).subarray(start, start + length - copied);
      into.set(piece, copied);
      copied += piece.length;
    }
    return length;
  }

  return { snapshot, size, read, chunks: () => file.chunks(), close: () => file.close() };
}

/** Bytes that a truncated file lacks are zero, which the checksums expose. */
function readBlock(file: SnapshotFile, block: number, buffer: Bytes): Bytes {
  const start = block * BLOCK_BYTES;
  const bytes = buffer.subarray(0, file.size - start);
  for (let filled = 0; filled < bytes.length;) {
    const count = file.read(bytes.subarray(filled), start + filled);
    if (count === 0) return bytes.fill(0, filled);
    filled += count;
  }
  return bytes;
}
