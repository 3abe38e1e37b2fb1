/**
 * Helpers for injecting bit flips and comparing what a node recovers afterwards.
 *
 * @module
 */
import { contentOf } from "../../../runtime/disk/content_of.ts";
import type { Log } from "../../../../core/log.ts";
import type { Disk } from "../../../runtime/disk/disk.ts";
import type { MemoryDisk } from "../../../runtime/disk/memory_disk.ts";
import { firstReplaced } from "../../../replay/invariants/logs.ts";
import { equalBytes } from "../../../runtime/bytes.ts";
import { DATA_DIR } from "./inspect.ts";

/** A byte on a disk. */
export interface ByteLocation {
  readonly path: string;
  readonly offset: number;
}

/** The number of bytes at the end of the log that count as its tail: roughly one record. */
const TAIL_BYTES = 40;

/** Maps `where`, from 0 to 1, to a written byte of the files that match `pattern`. Returns null if there is none. */
export function pickByte(disk: MemoryDisk, where: number, pattern = /./): ByteLocation | null {
  const files = writtenFiles(disk, pattern);
  let offset = Math.floor(where * files.reduce((sum, { size }) => sum + size, 0));
  for (const { path, size } of files) {
    if (offset < size) return { path, offset };
    offset -= size;
  }
  return null;
}

export function pickSnapshotByte(disk: MemoryDisk, where: number): ByteLocation | null {
  return pickByte(disk, where, /\.snap$/);
}

/** A byte near the end of the log, where corruption most resembles a torn write. */
export function pickLogTailByte(disk: MemoryDisk, where: number): ByteLocation | null {
  const last = writtenFiles(disk, /\.seg$/).findLast(({ size }) => size > TAIL_BYTES);
  return last === undefined ? null : { path: last.path, offset: last.size - 1 - Math.floor(where * TAIL_BYTES) };
}

/** Sizes exclude the zeros that log segments are preallocated with. */
function writtenFiles(disk: MemoryDisk, pattern: RegExp): readonly { readonly path: string; readonly size: number }[] {
  return disk.list(DATA_DIR).filter((name) => pattern.test(name)).map((name) => {
    const path = `${DATA_DIR}/${name}`;
    return { path, size: contentOf(disk.open(path)).findLastIndex((byte) => byte !== 0) + 1 };
  });
}

/** The index of the first entry that differs between the logs, or null. */
export function firstAlteredIndex(before: Log, after: Log): number | null {
  const index = firstReplaced(before, after);
  return index > 0 && index <= after.last.index ? index : null;
}

/** Whether both disks have identical data directories. */
export function haveSameFiles(a: Disk, b: Disk): boolean {
  const names = a.list(DATA_DIR);
  if (names.join() !== b.list(DATA_DIR).join()) return false;
  return names.every((name) =>
    equalBytes(contentOf(a.open(`${DATA_DIR}/${name}`)), contentOf(b.open(`${DATA_DIR}/${name}`)))
  );
}
