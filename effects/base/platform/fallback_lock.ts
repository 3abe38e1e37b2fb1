// Locking for systems without `flock`, such as distroless images. It combines two partial checks:
//
// - An exclusive SQLite transaction is a kernel lock that also works across containers. Node 20 has no SQLite.
// - `/proc` shows which processes have the lock file open, in any runtime, but only within one container.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import fs from "node:fs";
import process from "node:process";
import { reasonOf } from "../problem.ts";
import { promptsToRead } from "./permissions.ts";
import { isReadShortage } from "./shortage.ts";
import { exists, type HeldLock, NO_LOCK, warnOnce } from "./open_lock.ts";

/** Whether any process has ever locked `path` with the fallback. */
export function usesFallbackLock(path: string): boolean {
  return exists(`${path}.db`);
}

/** Locks `path`, which the caller must keep open. Returns none if the lock is held. */
export function fallbackLock(path: string, mode: number, hasNativeLock: boolean): Option<HeldLock> {
  // Closing an existing file would release the POSIX lock that SQLite may hold on it in this process.
  if (!usesFallbackLock(path)) fs.closeSync(fs.openSync(`${path}.db`, "a", mode));
  const descriptors = countDescriptors(fs.realpathSync(path));
  if (descriptors > 1) return O.none;
  const sqlite = process.getBuiltinModule?.("node:sqlite");
  if (sqlite === undefined) {
    if (hasNativeLock) return O.some(NO_LOCK);
    const advice = "Install `flock` or use Node 22.13 or later";
    if (descriptors === 0) throw new Error(`file locking is not available. ${advice}`);
    warnOnce(`The lock ${path} does not exclude other containers or users. ${advice}.`);
    return O.some(NO_LOCK);
  }
  const database = new sqlite.DatabaseSync(`${path}.db`);
  try {
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE");
    return O.some({ kinds: ["sqlite"], release: () => database.close() });
  } catch (error) {
    database.close();
    if (reasonOf(error).includes("is locked")) return O.none;
    throw error;
  }
}

/** Counts the open descriptors of `path`. Processes that exit meanwhile or cannot be inspected are skipped. */
function countDescriptors(path: string): number {
  return list("/proc").filter((name) => /^\d+$/.test(name)).flatMap((pid) => descriptorsOf(Number(pid), path)).length;
}

/** The links in `/proc` of a process's descriptors for the real path `path`, except the read-only ones of probes. */
export function descriptorsOf(pid: number, path: string): readonly string[] {
  return list(`/proc/${pid}/fd`).map((file) => `/proc/${pid}/fd/${file}`).filter((link) =>
    inspect(() => fs.readlinkSync(link)) === path && inspect(() => fs.lstatSync(link).mode & OWNER_WRITE) !== 0
  );
}

const OWNER_WRITE = 0o200;

function list(directory: string): readonly string[] {
  return promptsToRead(directory) ? [] : inspect(() => fs.readdirSync(directory)) ?? [];
}

/** Reads from `/proc`. Returns undefined for what is gone or forbidden, but a lack of resources must hide no holder. */
export function inspect<A>(read: () => A): A | undefined {
  try {
    return read();
  } catch (error) {
    if (isReadShortage(error)) throw error;
    return undefined;
  }
}
