// An acquired file lock, and the parts that all ways of locking in `lock_file.ts` share.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import fs from "node:fs";
import process from "node:process";
import { isInstance } from "../realm.ts";
import { fsyncDescriptor } from "./fsync.ts";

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
export type Lock = Option<OpenLock>;

export const CREATE = fs.constants.O_RDWR | fs.constants.O_CREAT;

/** The kernel locks that a holder may have. Two processes that share one exclude each other, even across containers. */
export type KernelLock = "native" | "sqlite";

export interface HeldLock extends OpenLock {
  readonly kinds: readonly KernelLock[];
}

const WARNINGS = new Set<string>();

/** Callers poll, so each warning appears only once. */
export function warnOnce(text: string): void {
  if (!WARNINGS.has(text)) process.emitWarning(text);
  WARNINGS.add(text);
}

export const NO_LOCK: HeldLock = { kinds: [], release: () => {} };

/** A lock that lasts until the descriptor is closed. */
export function heldBy(descriptor: number): OpenLock {
  return { release: closer(descriptor), file: lockedFileOf(descriptor) };
}

export function lockedFileOf(descriptor: number): LockedFile {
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
export function releaser(unlock: () => unknown, close: () => void): () => void {
  return () => {
    O.tryCatch(unlock); // If it fails, closing still releases the lock.
    close();
  };
}

export function closer(file: number): () => void {
  return () => fs.closeSync(file);
}

/** Unlike `existsSync`, it does not take a failure for a missing file. */
export function exists(path: string): boolean {
  return fs.statSync(path, { throwIfNoEntry: false }) !== undefined;
}

export function codeOf(error: unknown): unknown {
  return isInstance(error, Error) && "code" in error ? error.code : undefined;
}
