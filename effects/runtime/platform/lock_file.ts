// Exclusive file locks that the kernel releases when the process exits, even if it is killed.
//
// Deno has an API for them. Node and Bun lock while opening on Windows, macOS and BSD. On Linux they pass the
// descriptor to the `flock` program, whose lock outlives it, or use a fallback if that program is missing.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import childProcess from "node:child_process";
import fs from "node:fs";
import process from "node:process";
import { reasonOf } from "../problem.ts";
import { isInstance } from "../realm.ts";

/** The unlock function, or none if the lock is already held. */
type Lock = Option<() => void>;

/** Open flags that `node:fs` passes through but does not export. */
const O_EXLOCK = 0x20;
const UV_FS_O_EXLOCK = 0x1000_0000;

const CREATE = fs.constants.O_RDWR | fs.constants.O_CREAT;
const IS_DENO = "Deno" in globalThis;

/** Locks the file at `path`, creating it with permissions `mode`. Only tests pass `isDeno`. */
export function lockFile(path: string, mode: number, isDeno: boolean = IS_DENO): Lock {
  const native = isDeno ? lockInDeno(path, mode) : lockInNode(path, mode);
  if (native !== null && (O.isNone(native) || !usesFallbackLock(path))) return native;
  // The fallback and the native lock do not exclude each other, so a directory that has used the fallback needs both.
  const unlock = native === null ? closer(fs.openSync(path, CREATE, mode)) : native.value;
  let fallback: Lock = O.none;
  try {
    fallback = fallbackLock(path, mode, native !== null);
  } finally {
    if (O.isNone(fallback)) unlock();
  }
  return O.map((release: () => void) => () => {
    release();
    unlock();
  })(fallback);
}

function lockInDeno(path: string, mode: number): Lock {
  const file = Deno.openSync(path, { read: true, write: true, create: true, mode });
  let locked = false;
  try {
    locked = file.tryLockSync(true);
  } finally {
    if (!locked) file.close();
  }
  return locked ? O.some(() => file.close()) : O.none;
}

/** Returns null if no native lock is available. */
function lockInNode(path: string, mode: number): Lock | null {
  const isBsd = process.platform === "darwin" || process.platform.endsWith("bsd");
  if (!isBsd && process.platform !== "win32") return lockWithFlock(path, mode);
  const flags = CREATE | (isBsd ? fs.constants.O_NONBLOCK | O_EXLOCK : UV_FS_O_EXLOCK);
  const lock = tryOpen(path, flags, mode);
  if (O.isNone(lock)) return lock;
  // A runtime may silently drop the flag, so check that a second attempt fails.
  const second = tryOpen(path, flags, mode);
  if (O.isNone(second)) return lock;
  second.value();
  lock.value();
  return null;
}

function tryOpen(path: string, flags: number, mode: number): Lock {
  try {
    return O.some(closer(fs.openSync(path, flags, mode)));
  } catch (error) {
    if (isInstance(error, Error) && "code" in error && (error.code === "EAGAIN" || error.code === "EBUSY")) {
      return O.none;
    }
    throw error;
  }
}

function lockWithFlock(path: string, mode: number): Lock | null {
  const file = fs.openSync(path, CREATE, mode);
  const { status } = childProcess.spawnSync("flock", ["-n", "0"], { stdio: [file, "ignore", "ignore"] });
  if (status === 0) return O.some(ownedByThread(file));
  fs.closeSync(file);
  return status === 1 ? O.none : null;
}

/**
 * Bun leaves the descriptors of an ended worker thread open, so its locks would stay. It does close the duplicate that a
 * writer makes. That duplicate is undocumented, so it replaces the original only if `/proc` shows it.
 */
function ownedByThread(file: number): () => void {
  const bun = Reflect.get(globalThis, "Bun");
  const path = bun?.isMainThread === false ? linkTarget(`/proc/self/fd/${file}`) : null;
  if (path === null) return closer(file);
  const writer = bun.file(file).writer();
  const holdsLock = (link: string): boolean =>
    O.toNullable(O.tryCatch(() => fs.readFileSync(link.replace("/fd/", "/fdinfo/"), "utf8").includes("FLOCK"))) ??
      false;
  const isDuplicated = descriptorsOf(process.pid, path).filter(holdsLock).length > 1;
  if (isDuplicated) fs.closeSync(file);
  return () => {
    writer.end();
    if (!isDuplicated) fs.closeSync(file);
  };
}

function closer(file: number): () => void {
  return () => fs.closeSync(file);
}

// ---- Fallback lock ----
// Locking for systems without `flock`, such as distroless images. It combines two partial checks:
//
// - An exclusive SQLite transaction is a kernel lock that also works across containers. Node 20 has no SQLite.
// - `/proc` shows which processes have the lock file open, in any runtime, but only within one container.

/** Whether any process has ever locked `path` with the fallback. */
function usesFallbackLock(path: string): boolean {
  return fs.existsSync(`${path}.db`);
}

/** Locks `path`, which the caller must keep open. Returns the unlock function, or none if the lock is held. */
function fallbackLock(path: string, mode: number, hasNativeLock: boolean): Option<() => void> {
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
  return list("/proc").filter((name) => /^\d+$/.test(name)).flatMap((pid) => descriptorsOf(Number(pid), path)).length;
}

/** The links in `/proc` of the descriptors with which a process has opened the real path `path`. */
export function descriptorsOf(pid: number, path: string): readonly string[] {
  return list(`/proc/${pid}/fd`).map((file) => `/proc/${pid}/fd/${file}`).filter((link) => linkTarget(link) === path);
}

export function linkTarget(link: string): string | null {
  return O.toNullable(O.tryCatch(() => fs.readlinkSync(link)));
}

function list(directory: string): readonly string[] {
  return O.toNullable(O.tryCatch(() => fs.readdirSync(directory))) ?? [];
}
