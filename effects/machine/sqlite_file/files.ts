// Creates, reads and overwrites SQLite's files, and the small ones beside them, without SQLite.
import fs from "node:fs";
import { dirname } from "node:path";
import { isMissing } from "../../base/disk/unlinked.ts";
import { fsyncDescriptor, fsyncDirectory } from "../../base/platform/fsync.ts";
import { withSpareFiles } from "../../base/platform/spare_files.ts";

/** The files that make up a database, in the order in which to delete them. */
export const FILE_SUFFIXES: readonly string[] = ["-wal", "-shm", "-journal", "", "-mark"];

/** Reads `length` bytes at offset `at`, or returns null if the file ends before. */
export type Read = (at: number, length: number) => DataView | null;

/** Returns null if the file does not exist. */
export function withFile<A>(path: string, work: (read: Read, size: number) => A): A | null {
  let file: number;
  try {
    file = withSpareFiles(() => fs.openSync(path, "r"));
  } catch (error) {
    if (["ENOENT", "ENOTDIR"].includes(Object(error).code)) return null;
    throw error;
  }
  try {
    const read: Read = (at, length) => {
      const bytes = new Uint8Array(length);
      return fs.readSync(file, bytes, 0, length, at) === length ? new DataView(bytes.buffer) : null;
    };
    return work(read, fs.fstatSync(file).size);
  } finally {
    fs.closeSync(file);
  }
}

/**
 * Creates an empty file with owner-only permissions. An existing file is not opened, because closing it would release
 * the POSIX locks that SQLite holds on it in this process.
 */
export function createFile(path: string): void {
  if (!fs.existsSync(path)) fs.closeSync(fs.openSync(path, "a", 0o600));
}

/** Durably writes a small file in place, which needs no free space once the file exists. */
export function overwrite(path: string, bytes: Uint8Array): void {
  const isNew = isMissing(path);
  const file = withSpareFiles(() => fs.openSync(path, fs.constants.O_RDWR | fs.constants.O_CREAT, 0o600));
  try {
    fs.writeSync(file, bytes, 0, bytes.length, 0);
    fsyncDescriptor(file);
  } finally {
    fs.closeSync(file);
  }
  if (isNew) fsyncDirectory(dirname(path));
}

/** The first of the paths for the numbers from 1 that is not in use. */
export function firstUnused(pathOf: (number: number) => string, isUsed: (path: string) => boolean): string {
  let number = 1;
  while (isUsed(pathOf(number))) number++;
  return pathOf(number);
}
