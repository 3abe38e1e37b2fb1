// How far the WAL may run ahead of the database. A node stops if a write finds no space, so less free space means smaller steps.

const MAX_WAL_BYTES = 32 << 20;
/** The share of the free space by which the WAL may grow. */
const WAL_SHARE = 1 / 8;

/** Below this much free space, the pace is tight. The commands between two regular commits can write about half as much. */
const TIGHT_BYTES = 128 << 20;

/** One commit moves a page to shrink the file for each of this many bytes that the WAL may grow. */
const WAL_BYTES_PER_VACUUM_PAGE = 32 << 10;

export interface Pace {
  /** Whether each command is committed alone, and waits while a checkpoint is due. */
  readonly isTight: boolean;
  /** A checkpoint is due when the WAL has grown by this much. */
  readonly maxWalGrowth: number;
  /** It is also due this long after a change, which removes deleted rows from the files, and returns their space. */
  readonly maxUnsyncedMs: number;
  readonly vacuumPages: number;
  /** Above this size of the WAL, reports leave a moment in which it can be emptied. */
  readonly longWalBytes: number;
}

export function paceFor(freeBytes: number): Pace {
  const maxWalGrowth = Math.min(MAX_WAL_BYTES, freeBytes * WAL_SHARE);
  return {
    isTight: freeBytes < TIGHT_BYTES,
    maxWalGrowth,
    maxUnsyncedMs: maxWalGrowth < MAX_WAL_BYTES ? 200 : 10_000,
    vacuumPages: Math.ceil(maxWalGrowth / WAL_BYTES_PER_VACUUM_PAGE),
    longWalBytes: 2 * maxWalGrowth,
  };
}
