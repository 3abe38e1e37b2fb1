// Exclusive file locks that the kernel releases when the process exits, even if it is killed.
//
// Deno has an API for them. Node and Bun lock while opening on Windows, macOS and BSD. On Linux they use the `flock` program
// (`flock_program.ts`), or a fallback if that program is missing (`fallback_lock.ts`). All but the fallback are *native* locks.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import fs from "node:fs";
import process from "node:process";
import { FlockFailure } from "./shortage.ts";
import {
  closer,
  codeOf,
  CREATE,
  heldBy,
  type HeldLock,
  type Lock,
  type LockedFile,
  NO_LOCK,
  releaser,
  warnOnce,
} from "./open_lock.ts";
import { fallbackLock, usesFallbackLock } from "./fallback_lock.ts";
import { lockWithFlock, runFlock } from "./flock_program.ts";

/** Open flags that `node:fs` passes through but does not export. */
const O_EXLOCK = 0x20;
const UV_FS_O_EXLOCK = 0x1000_0000;

const IS_DENO = "Deno" in globalThis;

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
