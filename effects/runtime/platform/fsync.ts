// Fsyncs by path on every operating system.
import fs from "node:fs";
import process from "node:process";

/** Makes SQLite flush the drive's cache on macOS, which a plain fsync does not do. Other systems ignore the pragmas. */
export const SQLITE_FULL_FSYNC = "PRAGMA fullfsync = ON; PRAGMA checkpoint_fullfsync = ON";

/** Makes a file's contents durable. It is opened for writing because Windows cannot sync a read-only handle. */
export function fsyncFile(path: string): void {
  fsyncPath(path, fs.constants.O_RDWR);
}

/** Makes a directory's entries durable. Windows has no equivalent call and relies on the NTFS journal. */
export function fsyncDirectory(path: string): void {
  if (process.platform !== "win32") fsyncPath(path, fs.constants.O_RDONLY);
}

function fsyncPath(path: string, flags: number): void {
  const file = fs.openSync(path, flags);
  try {
    fs.fsyncSync(file);
  } finally {
    fs.closeSync(file);
  }
}
