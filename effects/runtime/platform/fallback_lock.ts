/**
 * Locking for systems without `flock`, such as distroless images. It combines two partial checks:
 *
 * - An exclusive SQLite transaction is a kernel lock that also works across containers. Node 20 has no SQLite.
 * - `/proc` shows which processes have the lock file open, in any runtime, but only within one container.
 *
 * @module
 */
import fs from "node:fs";
import process from "node:process";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { reasonOf } from "../problem.ts";

/** Whether any process has ever locked `path` with the fallback. */
export function usesFallbackLock(path: string): boolean {
  return fs.existsSync(`${path}.db`);
}

/** Locks `path`, which the caller must keep open. Returns the unlock function, or none if the lock is held. */
export function fallbackLock(path: string, mode: number, hasNativeLock: boolean): Option<() => void> {
  // Closing an existing file would release the POSIX lock that SQLite may hold on it in this process.
  if (!usesFallbackLock(path)) fs.closeSync(fs.openSync(`${path}.db`, "a", mode));
  const descriptors = countDescriptors(fs.realpathSync(path));
  if (descriptors > 1) return O.none;
  const sqlite = process.getBuiltinModule?.("node:sqlite");
  if (sqlite === undefined) {
    if (hasNativeLock) return O.some(() => {});
    const advice = "Install `flock` or use Node 22.13 or later";
    if (descriptors === 0) throw new Error(`file locking is not available. ${advice}`);
    process.emitWarning(`The lock ${path} does not exclude other containers or users. ${advice}.`);
    return O.some(() => {});
  }
  const database = new sqlite.DatabaseSync(`${path}.db`);
  try {
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE");
    return O.some(() => database.close());
  } catch (error) {
    database.close();
    if (reasonOf(error).includes("is locked")) return O.none;
    throw error;
  }
}

/** Counts the open descriptors of `path`. Processes that exit meanwhile or cannot be inspected are skipped. */
function countDescriptors(path: string): number {
  const list = (folder: string): string[] => O.toNullable(O.tryCatch(() => fs.readdirSync(folder))) ?? [];
  return list("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => list(`/proc/${pid}/fd`).map((file) => `/proc/${pid}/fd/${file}`))
    .filter((link) => O.toNullable(O.tryCatch(() => fs.readlinkSync(link))) === path)
    .length;
}
