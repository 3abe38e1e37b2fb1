// Decides whether an error means that there is no space left. Runtimes, systems and SQLite each report that differently.
import fs from "node:fs";
import process from "node:process";
import { reasonOf } from "../problem.ts";

/** What has run out: the space of the volume, or a quota of the user, project or dataset. */
export type SpaceLimit = "volume" | "quota";

/** Describes each limit for users. */
export const NO_SPACE: Readonly<Record<SpaceLimit, string>> = {
  volume: "the disk is full",
  quota: "the disk quota is exceeded",
};

type ErrorNumbers = Readonly<Record<number, SpaceLimit | undefined>>;

const LINUX: ErrorNumbers = { 28: "volume", 122: "quota" };
const MACOS_AND_BSD: ErrorNumbers = { 28: "volume", 69: "quota" };
/** ERROR_HANDLE_DISK_FULL, ERROR_DISK_FULL and ERROR_DISK_QUOTA_EXCEEDED. */
const WINDOWS: ErrorNumbers = { 39: "volume", 112: "volume", 1295: "quota" };

// Deno's `exec` has no result code, so only SQLite's messages identify these errors.
const SQLITE_FULL = "database or disk is full";
const SQLITE_IO_ERROR = /^(disk I\/O error|unable to open database file)/;

/** More than any single write of SQLite, so that a little space that was freed meanwhile does not hide the cause. */
const PROBE_BYTES = 1 << 20;

interface NoSpaceOptions {
  /** The directory that SQLite was writing to. If its error names no cause, a trial write there finds the cause. */
  readonly directory?: string;
  /** The system that the error comes from. Default: this one. */
  readonly platform?: string;
}

/** Returns the limit that caused `error`, or null if it has another cause. Call it before freeing any space. */
export function spaceLimitOf(error: unknown, options: NoSpaceOptions = {}): SpaceLimit | null {
  const { directory, platform = process.platform } = options;
  const { code, errno } = Object(error);
  const message = reasonOf(error);
  if (code === "ENOSPC" || message.startsWith(SQLITE_FULL)) return "volume";
  if (code === "EDQUOT") return "quota";
  if (isSqliteIoError(error)) return directory === undefined ? null : probe(directory);
  return errorNumbersOf(platform)[systemErrorNumber(message, errno, platform)] ?? null;
}

/** Without a name for the error, Deno puts the system's number into the message, and Node negates it, except on Windows. */
function systemErrorNumber(message: string, errno: number, platform: string): number {
  const inMessage = /\(os error (\d+)\)/.exec(message)?.[1];
  if (inMessage !== undefined) return Number(inMessage);
  return platform === "win32" ? 0 : -errno;
}

function errorNumbersOf(platform: string): ErrorNumbers {
  if (platform === "win32") return WINDOWS;
  return platform === "linux" ? LINUX : MACOS_AND_BSD;
}

/** Returns an error whose cause `spaceLimitOf` still finds after space has been freed. */
export function withSpaceCause(error: unknown, directory: string): unknown {
  const limit = isSqliteIoError(error) ? probe(directory) : null;
  if (limit === null) return error;
  return Object.assign(new Error(NO_SPACE[limit], { cause: error }), { code: limit === "quota" ? "EDQUOT" : "ENOSPC" });
}

/** Whether SQLite hides the system's error, as it does at a quota, and if it cannot extend its shared memory. */
export function isSqliteIoError(error: unknown): boolean {
  return SQLITE_IO_ERROR.test(reasonOf(error));
}

/** Writes a temporary file, to get the error of the system that SQLite has hidden. */
function probe(directory: string): SpaceLimit | null {
  const path = `${directory}/space-probe`;
  try {
    const file = fs.openSync(path, "w", 0o600);
    try {
      fs.unlinkSync(path); // A kill must not leave the space taken.
      // A file system that compresses would store zeros in no space.
      const block = crypto.getRandomValues(new Uint8Array(1 << 16));
      for (let written = 0; written < PROBE_BYTES;) written += fs.writeSync(file, block);
      fs.fsyncSync(file); // NFS reports a lack of space only now.
    } finally {
      fs.closeSync(file);
    }
    return null;
  } catch (error) {
    return spaceLimitOf(error);
  }
}
