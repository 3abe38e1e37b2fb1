// The room that a durable store needs to write changed rows. Admission and the store both use this calculation, so that
// the store can apply whatever a node has accepted.
//
// On a nearly full volume, the store first saves a compressed copy of the changed rows, and then writes them in small
// transactions. It needs room for the copy, and for one transaction or the growth of its tables.

export interface FlushSize {
  /** The compressed copy of the changed rows. */
  readonly copyBytes: number;
  /** The most that a transaction cannot divide, such as the largest row. */
  readonly stepBytes: number;
  /** The net growth of the rows. */
  readonly growthBytes: number;
}

/** Even a transaction with one small row writes the pages above it, and the store's own facts. */
const TRANSACTION_BYTES = 128 << 10;

/** The size of the parts in which the copy is stored, before compression. A larger row gets a part of its own. */
export const PART_BYTES = 64 << 10;

/** The parts do not fill all of their pages. */
const COPY_SLACK_SHARE = 1 / 8;

export function roomToFlush({ copyBytes, growthBytes, stepBytes }: FlushSize): number {
  // A part passes through the write-ahead log while the others are already stored.
  const copyingBytes = Math.min(copyBytes, copyBytes * COPY_SLACK_SHARE + PART_BYTES);
  return copyBytes + Math.max(copyingBytes, stepBytes, growthBytes) + TRANSACTION_BYTES;
}

/** The room for rows of which only the total size is known. At worst, they are one row that cannot be compressed. */
export function roomToRewrite(bytes: number): number {
  return roomToFlush({ copyBytes: bytes, stepBytes: bytes, growthBytes: bytes });
}

/** The largest size for which `roomToRewrite` is at most `freeBytes`. It is negative if not even a small row fits. */
export function maxRewriteBytes(freeBytes: number): number {
  const fixedBytes = roomToRewrite(0);
  return (freeBytes - fixedBytes) / (roomToRewrite(1) - fixedBytes);
}
