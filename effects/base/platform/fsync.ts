// Makes changes to files durable by path, on every operating system: fsync and rename.
import fs from "node:fs";
import process from "node:process";
import { isInstance } from "../realm.ts";
import { flushDriveCache } from "./drive_cache.ts";
import { withSpareFiles } from "./spare_files.ts";

/** Makes SQLite flush the drive's cache on macOS, which a plain fsync does not do. Other systems ignore the pragmas. */
export const SQLITE_FULL_FSYNC = "PRAGMA fullfsync = ON; PRAGMA checkpoint_fullfsync = ON";

/** Makes the writes to an open file durable. */
export function fsyncDescriptor(file: number): void {
  fs.fsyncSync(file);
  flushDriveCache(file);
}

/** Makes a file's contents durable. It is opened for writing because Windows cannot sync a read-only handle. */
export function fsyncFile(path: string): void {
  fsyncPath(path, fs.constants.O_RDWR);
}

/** Makes a directory's entries durable. Windows has no equivalent call and relies on the NTFS journal. */
export function fsyncDirectory(path: string): void {
  if (process.platform !== "win32") fsyncPath(path, fs.constants.O_RDONLY);
}

/** The pauses between the attempts of a rename on Windows, about a second in all. */
const RENAME_PAUSES_MS = [1, 4, 15, 30, 50, 100, 200, 300, 300];
const SHARING_ERRORS: readonly unknown[] = ["EACCES", "EBUSY", "EPERM"];

/**
 * Renames a file. On Windows, a virus scanner or indexer that briefly opens a new file blocks its rename, so the call
 * is retried there. The thread waits meanwhile, which is better than the failure that would stop the node.
 */
export function renameFile(from: string, to: string): void {
  for (const ms of process.platform === "win32" ? RENAME_PAUSES_MS : []) {
    try {
      return fs.renameSync(from, to);
    } catch (error) {
      if (!(isInstance(error, Error) && "code" in error && SHARING_ERRORS.includes(error.code))) throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
    }
  }
  fs.renameSync(from, to);
}

function fsyncPath(path: string, flags: number): void {
  const file = withSpareFiles(() => fs.openSync(path, flags));
  try {
    fsyncDescriptor(file);
  } finally {
    fs.closeSync(file);
  }
}
