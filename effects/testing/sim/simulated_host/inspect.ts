// The storage of simulated nodes, and a way for checks to see what a node would recover from it without disturbing the
// node: they open a copy of its disk.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Clock } from "../../../base/clock/clock.ts";
import type { MemoryDisk } from "../../../base/disk/memory_disk.ts";
import { seededRandom } from "../../../base/random/random.ts";
import { fileStorage } from "../../../runtime/storage/file_storage.ts";
import { isCorruption } from "../../../runtime/storage/health.ts";
import type { Found, Storage } from "../../../runtime/storage/storage.ts";

/** The data directory of every simulated node. */
export const DATA_DIR = "data";

/** Log segments are small, so that runs create and delete many of them. */
export const SEGMENT_BYTES = 16_384;

/** The size of a node's volume once its free space is limited. Other programs use the rest. */
export const VOLUME_BYTES = 80 * SEGMENT_BYTES;

export function storageOn(disk: MemoryDisk, clock: Clock): Storage {
  const space = (folder: string) => {
    const limited = disk.space?.(folder) ?? null;
    return limited && { freeBytes: limited.freeBytes, totalBytes: Math.max(limited.totalBytes, VOLUME_BYTES) };
  };
  return fileStorage(DATA_DIR, { disk: { ...disk, space }, clock, segmentBytes: SEGMENT_BYTES });
}

/** Opens a copy of `disk` and returns the recovered state, or an error if its log or snapshot is corrupt. */
export async function inspectDisk(
  disk: MemoryDisk,
  clock: Clock,
): Promise<Either<{ readonly message: string }, Found>> {
  const copy = disk.crash(seededRandom(1)); // an exact copy unless there are unsynced writes
  const opened = await storageOn(copy, clock).open();
  if (E.isLeft(opened)) return opened;
  const { found } = opened.right;
  const file = O.isSome(found.snapshot) ? O.toNullable(opened.right.openSnapshot(found.snapshot.value)) : null;
  try {
    for await (const _chunk of file?.chunks() ?? []) {
      // Reading a chunk verifies its checksum.
    }
    return E.right(found);
  } catch (error) {
    if (isCorruption(error)) return E.left(error);
    throw error;
  } finally {
    file?.close();
    await opened.right.close();
  }
}

/** The highest index that a restarted node knows to be committed. */
export function commitOf({ hardState, log }: Found): number {
  return Math.max(O.isSome(hardState) ? hardState.value.commit : 0, log.snapshot.index);
}
