// How much a request may write whose effect is known only once it runs. The proposing node decides that from the disk that
// limits writes, and the log carries the result, so a change here does not affect committed entries.
//
// While more than a quarter of the reserve is free, the requests of the last two seconds may together add half of the
// space above that level. Below it, a request may add no more than it frees. All replicas use the same estimate of what
// a request adds, which counts a small value at up to four times its size, because the database may need that much.
// Down to an eighth of the reserve, scripts may still add up to 256 bytes, a few times per second.
//
// The rows that one request rewrites may take the largest of these sizes:
// - half of the space above a quarter of the reserve;
// - a quarter of the free space;
// - 256 KiB. Five seconds after the free space has fallen below 640 KiB, this shrinks with it, down to 32 KiB.
import { maxRewriteBytes } from "./flush.ts";
import { roomAbove, usableRoom, type Volume } from "./reserve.ts";

/** No replica can write this much between two measurements, so requests need no allowance. */
export const AMPLE_BYTES = 1 << 30;

/** The share of the room for the requests since the last measurement. Each row takes room twice, in the WAL and after it. */
const GROWTH_SHARE = 1 / 2;

/** One request's share of the free space for rewriting, even within the reserve. */
const WRITE_SHARE = 1 / 4;

/** What a request may rewrite while the store has room for that, and the few pages that a delete gets in any case. */
const USUAL_WRITE_BYTES = 256 << 10;
const MIN_WRITE_BYTES = 32 << 10;

/** A script that cleans up may first have to write a flag. Scripts get this much more, down to this level. */
const SMALL_GROWTH_BYTES = 4 << 10;
const SMALL_GROWTH_LEVEL = 1 / 8;

/** How long a small allowance outlasts its room. The flush of a delete can take all free space for a moment. */
const GRACE_MS = 5_000;

/** When the disk was last seen with room for each of the small allowances. */
export interface RoomHistory {
  readonly smallGrowthAt: number;
  readonly usualWriteAt: number;
}

export const NO_ROOM_HISTORY: RoomHistory = { smallGrowthAt: -Infinity, usualWriteAt: -Infinity };

export function withMeasurement(history: RoomHistory, disk: Volume | undefined, now: number): RoomHistory {
  return {
    smallGrowthAt: roomAbove(SMALL_GROWTH_LEVEL, disk) > 0 ? now : history.smallGrowthAt,
    usualWriteAt: maxRewriteBytes(disk?.freeBytes ?? Infinity) >= USUAL_WRITE_BYTES ? now : history.usualWriteAt,
  };
}

export interface RequestLimits {
  /** The space that the requests of the last two seconds may add together. */
  readonly growthBytes: number;
  /** Further space for a script that adds very little. */
  readonly smallGrowthBytes: number;
  /** The total size of the rows that one request may write, even if they replace others. */
  readonly writeBytes: number;
}

export function requestLimits(disk: Volume, history: RoomHistory, now: number): RequestLimits {
  const growthBytes = Math.floor(Math.max(0, usableRoom(disk)) * GROWTH_SHARE);
  const share = Math.max(USUAL_WRITE_BYTES, disk.freeBytes * WRITE_SHARE, growthBytes);
  const minBytes = now < history.usualWriteAt + GRACE_MS ? USUAL_WRITE_BYTES : MIN_WRITE_BYTES;
  return {
    growthBytes,
    smallGrowthBytes: now < history.smallGrowthAt + GRACE_MS ? SMALL_GROWTH_BYTES : 0,
    writeBytes: Math.floor(Math.max(minBytes, Math.min(share, maxRewriteBytes(disk.freeBytes)))),
  };
}

/**
 * Whether a request needs a log entry of its own. A store writes all rows of an entry together, and each request in it
 * may rewrite `writeBytes`. They cannot rewrite more than the whole state, though.
 */
export function needsOwnEntry({ writeBytes }: RequestLimits, stateBytes: number): boolean {
  return stateBytes > writeBytes;
}
