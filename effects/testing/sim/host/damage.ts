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
import type { Found } from "../../../runtime/storage/storage.ts";
import { FOLDER } from "./inspect.ts";

/** A byte on a disk. */
export interface Place {
  readonly path: string;
  readonly offset: number;
}

/** Maps `where`, from 0 to 1, to a byte in the data directory. Returns null if the directory is empty. */
export function placeOf(disk: MemoryDisk, where: number): Place | null {
  const files = disk.list(FOLDER).map((name) => `${FOLDER}/${name}`).map((path) => ({
    path,
    size: disk.open(path).size(),
  }));
  let offset = Math.floor(where * files.reduce((sum, { size }) => sum + size, 0));
  for (const { path, size } of files) {
    if (offset < size) return { path, offset };
    offset -= size;
  }
  return null;
}

/** Whether the recovered state has changed. */
export function hasLostState(before: Found, after: Found): boolean {
  return known(before) !== known(after);
}

/** The index of the first entry that differs between the logs, or null. */
export function firstAlteredIndex(before: Log, after: Log): number | null {
  const index = firstReplaced(before, after);
  return index > 0 && index <= after.last.index ? index : null;
}

function known({ hardState, log, peers, snapshot }: Found): string {
  return JSON.stringify([hardState, log.snapshot, log.last, [...peers], snapshot]);
}

/** Whether both disks have identical data directories. */
export function haveSameFiles(a: Disk, b: Disk): boolean {
  const names = a.list(FOLDER);
  if (names.join() !== b.list(FOLDER).join()) return false;
  return names.every((name) =>
    equalBytes(contentOf(a.open(`${FOLDER}/${name}`)), contentOf(b.open(`${FOLDER}/${name}`)))
  );
}
