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
import { fsyncDescriptor } from "./fsync.ts";
import { promptsToRead } from "./permissions.ts";
import { FlockFailure, isOutOfFiles, isReadShortage } from "./shortage.ts";

/** Access to a lock file through the descriptor that holds the lock. On Windows and SMB, no other descriptor has any. */
export interface LockedFile {
  /** Returns up to `length` bytes from the start. */
  read(length: number): Uint8Array;
  /** Writes at the start. */
  write(bytes: Uint8Array): void;
  /** Durably empties the file. */
  clear(): void;
}

export interface OpenLock {
  readonly release: () => void;
  /** It must not be used after `release`. */
  readonly file?: LockedFile;
}

/** None if the lock is already held. */
type Lock = Option<OpenLock>;

/** Open flags that `node:fs` passes through but does not export. */
const O_EXLOCK = 0x20;
const UV_FS_O_EXLOCK = 0x1000_0000;

const CREATE = fs.constants.O_RDWR | fs.constants.O_CREAT;
const IS_DENO = "Deno" in globalThis;

/** How starting a program fails, and how `flock` exits, if the system has no usable one. */
const FLOCK_IS_MISSING: readonly unknown[] = [
  "ENOENT",
  "ENOTDIR",
  "EACCES",
  "EPERM",
  "ENOEXEC",
  "ENOSYS",
  64,
  126,
  127,
];

/** The kernel locks that a holder may have. Two processes that share one exclude each other, even across containers. */
export type KernelLock = "native" | "sqlite";

export interface HeldLock extends OpenLock {
  readonly kinds: readonly KernelLock[];
}

const WARNINGS = new Set<string>();

/** Callers poll, so each warning appears only once. */
function warnOnce(text: string): void {
  if (!WARNINGS.has(text)) process.emitWarning(text);
  WARNINGS.add(text);
}

/** Locks the file at `path`, creating it with permissions `mode`. Only tests pass `isDeno`. */
export function openLock(path: string, mode: number, isDeno: boolean = IS_DENO): Lock {
  try {
    return acquireLock(path, mode, isDeno);
  } catch (error) {
    if (!(error instanceof FlockFailure)) throw error;
    warnOnce(`The lock ${path} counts as held, because ${error.message}.`);
    return O.none;
  }
}

/** Like `openLock`, but also returns which locks it took, and throws a `FlockFailure`. */
export function acquireLock(path: string, mode: number, isDeno: boolean = IS_DENO): Option<HeldLock> {
  const native = isDeno ? lockInDeno(path, mode) : lockInNode(path, mode);
  if (native !== null && O.isNone(native)) return native;
  const { file, release: unlock } = native === null ? heldBy(fs.openSync(path, CREATE, mode)) : native.value;
  let fallback: Option<HeldLock> = O.none;
  try {
    // The fallback and the native lock do not exclude each other, so a directory that has used the fallback needs both.
    fallback = native === null || usesFallbackLock(path) ? fallbackLock(path, mode, native !== null) : O.some(NO_LOCK);
  } finally {
    if (O.isNone(fallback)) unlock();
  }
  return O.map(({ kinds, release }: HeldLock): HeldLock => ({
    kinds: native === null ? kinds : ["native", ...kinds],
    file,
    release(): void {
      release();
      unlock();
    },
  }))(fallback);
}

const NO_LOCK: HeldLock = { kinds: [], release: () => {} };

/** An open lock file, whose lock can be tested even after the file was deleted or replaced. */
export interface LockProbe {
  /** Once it has returned false, the probe holds a shared lock and must be closed. */
  isHeld(): boolean;
  close(): void;
}

/** Returns undefined if this runtime cannot test the lock of an open file. */
export function openLockProbe(path: string): LockProbe | undefined {
  // On Windows, an open probe would keep Node and Bun from opening the file exclusively, which is their lock.
  if (process.platform === "win32") return undefined;
  if (IS_DENO) {
    const file = Deno.openSync(path, { read: true });
    return { isHeld: () => !file.tryLockSync(false), close: () => file.close() };
  }
  if (process.platform !== "linux") return undefined;
  const file = fs.openSync(path, fs.constants.O_RDONLY);
  return { isHeld: () => runFlock(["-s", "-n", "0"], file) === "held", close: closer(file) };
}

function lockInDeno(path: string, mode: number): Lock {
  const file = Deno.openSync(path, { read: true, write: true, create: true, mode });
  let locked = false;
  try {
    locked = file.tryLockSync(true);
  } finally {
    if (!locked) file.close();
  }
  if (!locked) return O.none;
  return O.some({ release: releaser(() => file.unlockSync(), () => file.close()), file: lockedInDeno(file) });
}

function lockedInDeno(file: Deno.FsFile): LockedFile {
  return {
    read(length): Uint8Array {
      const bytes = new Uint8Array(length);
      file.seekSync(0, Deno.SeekMode.Start);
      return bytes.subarray(0, file.readSync(bytes) ?? 0);
    },
    write(bytes): void {
      file.seekSync(0, Deno.SeekMode.Start);
      file.writeSync(bytes);
    },
    clear(): void {
      file.truncateSync(0);
      file.syncSync();
    },
  };
}

/** A lock that lasts until the descriptor is closed. */
function heldBy(descriptor: number): OpenLock {
  return { release: closer(descriptor), file: lockedFileOf(descriptor) };
}

function lockedFileOf(descriptor: number): LockedFile {
  return {
    read(length): Uint8Array {
      const bytes = new Uint8Array(length);
      return bytes.subarray(0, fs.readSync(descriptor, bytes, 0, length, 0));
    },
    write: (bytes) => void fs.writeSync(descriptor, bytes, 0, bytes.length, 0),
    clear(): void {
      fs.ftruncateSync(descriptor, 0);
      fsyncDescriptor(descriptor);
    },
  };
}

/**
 * Closing alone may not release a lock at once: a child process that another thread is starting shares the descriptor
 * until it executes its program. A node that opens its directory again would then find it locked.
 */
function releaser(unlock: () => unknown, close: () => void): () => void {
  return () => {
    O.tryCatch(unlock); // If it fails, closing still releases the lock.
    close();
  };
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
  second.value.release();
  lock.value.release();
  return null;
}

function tryOpen(path: string, flags: number, mode: number): Lock {
  try {
    return O.some(heldBy(fs.openSync(path, flags, mode)));
  } catch (error) {
    if (codeOf(error) === "EAGAIN" || codeOf(error) === "EBUSY") return O.none;
    throw error;
  }
}

function lockWithFlock(path: string, mode: number): Lock | null {
  // A system on which `flock` never works has used the fallback since it created the file.
  const mayFallBack = !exists(path) || usesFallbackLock(path);
  const file = fs.openSync(path, CREATE, mode);
  let isLocked = false;
  try {
    const result = runFlock(["-n", "0"], file);
    if (result !== "locked") return result === "held" ? O.none : null;
    const lock = ownedByThread(file);
    isLocked = true;
    return O.some(lock);
  } catch (error) {
    if (mayFallBack && error instanceof FlockFailure && !isOutOfFiles(error.cause)) return null;
    throw error;
  } finally {
    if (!isLocked) fs.closeSync(file);
  }
}

function runFlock(args: readonly string[], file: number): "locked" | "held" | "missing" {
  const { error, signal, status } = childProcess.spawnSync("flock", args, { stdio: [file, "ignore", "ignore"] });
  if (status === 0 || status === 1) return status === 0 ? "locked" : "held";
  const outcome = codeOf(error) ?? signal ?? status;
  if (FLOCK_IS_MISSING.includes(outcome)) return "missing";
  throw new FlockFailure(`the program \`flock\` failed (${outcome})`, { cause: error });
}

/**
 * Bun leaves the descriptors of an ended worker thread open, so its locks would stay. It does close the duplicate that a
 * writer makes. That duplicate is undocumented, so it replaces the original only if `/proc` shows it.
 */
function ownedByThread(file: number): OpenLock {
  const bun = Reflect.get(globalThis, "Bun");
  const path = bun?.isMainThread === false ? inspect(() => fs.readlinkSync(`/proc/self/fd/${file}`)) : undefined;
  if (path === undefined) {
    return {
      ...heldBy(file),
      release: releaser(() => runFlock(["-u", "0"], file), closer(file)),
    };
  }
  const writer = bun.file(file).writer();
  const holdsLock = (link: string): boolean =>
    inspect(() => fs.readFileSync(link.replace("/fd/", "/fdinfo/"), "utf8").includes("FLOCK")) ?? false;
  let isDuplicated: boolean;
  try {
    isDuplicated = descriptorsOf(process.pid, path).filter(holdsLock).length > 1;
  } catch (error) {
    writer.end(); // A shortage fails this attempt, because a lock on the original would outlast the thread.
    throw error;
  }
  if (isDuplicated) fs.closeSync(file);
  return {
    file: reopenedFile(path),
    release(): void {
      writer.end();
      if (!isDuplicated) fs.closeSync(file);
    },
  };
}

/** For a lock whose descriptor is hidden. On Linux, a lock does not keep other descriptors from using the file. */
function reopenedFile(path: string): LockedFile {
  function use<A>(operation: (file: LockedFile) => A): A {
    const descriptor = fs.openSync(path, fs.constants.O_RDWR);
    try {
      return operation(lockedFileOf(descriptor));
    } finally {
      fs.closeSync(descriptor);
    }
  }
  return {
    read: (length) => use((file) => file.read(length)),
    write: (bytes) => use((file) => file.write(bytes)),
    clear: () => use((file) => file.clear()),
  };
}

function closer(file: number): () => void {
  return () => fs.closeSync(file);
}

/** Unlike `existsSync`, it does not take a failure for a missing file. */
function exists(path: string): boolean {
  return fs.statSync(path, { throwIfNoEntry: false }) !== undefined;
}

function codeOf(error: unknown): unknown {
  return isInstance(error, Error) && "code" in error ? error.code : undefined;
}

// ---- Fallback lock ----
// Locking for systems without `flock`, such as distroless images. It combines two partial checks:
//
// - An exclusive SQLite transaction is a kernel lock that also works across containers. Node 20 has no SQLite.
// - `/proc` shows which processes have the lock file open, in any runtime, but only within one container.

/** Whether any process has ever locked `path` with the fallback. */
export function usesFallbackLock(path: string): boolean {
  return exists(`${path}.db`);
}

/** Locks `path`, which the caller must keep open. Returns none if the lock is held. */
function fallbackLock(path: string, mode: number, hasNativeLock: boolean): Option<HeldLock> {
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
