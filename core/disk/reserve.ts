// The thresholds of free space, called levels. A node keeps a reserve free for elections, deletes and the writes that are in
// flight, and every level is a multiple of that reserve. A volume of unknown size, `undefined`, counts as large.

export interface Space {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

export interface Volume extends Space {
  readonly reserveBytes: number;
}

/** Two log segments and a command of the largest size. */
const BASE_RESERVE_BYTES = 40 << 20;
const MAX_RESERVE_BYTES = 512 << 20;

/** A larger state needs more room to change: for its write-ahead log, or because its next snapshot is larger. */
const STATE_SHARE = 0.25;
const MAX_VOLUME_SHARE = 0.1;

/** The levels, as free space in reserves. */
export const LEVELS = {
  /** Below this, every node compacts its log, so volumes with the same data differ by less. */
  ample: 2,
  /** Writes stop at the reserve and resume only here, because logs grow and shrink all the time. */
  resume: 1.125,
  /** A burst of writes between two measurements may go this far, and so may entries that a lagging member needs. */
  burst: 0.5,
  /** Commands and snapshots leave this much to deletes and the log. */
  usable: 0.25,
  /** Below this, the log takes only the entries that cannot commit without this node. */
  exhausted: 0.125,
} as const;

/** On a tight volume, a write-ahead log of more than this many reserves is reported as a cause. */
const MIN_FILLING_WAL = 0.25;

/** A written byte is stored in the log and in the state. */
export const AMPLIFICATION = 2;

/** Adds the reserve of a node whose state takes `stateBytes`. */
export function withReserve({ freeBytes, totalBytes }: Space, stateBytes: number): Volume {
  const needed = Math.min(BASE_RESERVE_BYTES + stateBytes * STATE_SHARE, MAX_RESERVE_BYTES);
  return { freeBytes, totalBytes, reserveBytes: Math.floor(Math.min(needed, totalBytes * MAX_VOLUME_SHARE)) };
}

/** The free bytes above a level, which are negative below it. */
export function roomAbove(level: number, disk: Volume | undefined): number {
  return disk === undefined ? Infinity : disk.freeBytes - level * disk.reserveBytes;
}

/** The bytes that commands and snapshots may still take. */
export function usableRoom(disk: Volume | undefined): number {
  return roomAbove(LEVELS.usable, disk);
}

export function isAmple(disk: Volume | undefined): boolean {
  return roomAbove(LEVELS.ample, disk) >= 0;
}

/** A volume that has refused a write at a quota is full, even if it reports free space above its reserve. */
export function atQuota(disk: Volume): Volume {
  return roomAbove(1, disk) >= 0 ? { ...disk, freeBytes: 0 } : disk;
}

/** Whether a write-ahead log that cannot be emptied is about to stop writes, or has a share in their stop. */
export function walFillsVolume(disk: Volume | undefined, walBytes: number): boolean {
  if (disk === undefined) return false;
  return walBytes > (isAmple(disk) ? disk.freeBytes : MIN_FILLING_WAL * disk.reserveBytes);
}
