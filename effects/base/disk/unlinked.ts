// Detects that an open file was deleted, moved or replaced. Writes to such a file still succeed, but the next start
// would not find them, so a node that kept running would acknowledge writes that are already lost.
//
// A file on the real file system reports this through the optional method `[IS_UNLINKED]`.
import fs from "node:fs";
import { resolve } from "node:path";
import { orNull } from "../or_null.ts";

/** The key of the method. A symbol cannot collide with a field of a user's disk. */
export const IS_UNLINKED: unique symbol = Symbol("raftfold.isUnlinked");

interface WithUnlinked {
  [IS_UNLINKED]?(isQuick: boolean): boolean;
}

/**
 * Whether the next start is known not to find this file. An exception proves nothing:
 * a program's wrapper of a file may be unable to forward a method whose key is a symbol.
 *
 * With `isQuick`, any file with the name passes. That suits each batch of writes, which a `stat` would slow by a fifth.
 */
export function isUnlinked(opened: object & WithUnlinked, isQuick = false): boolean {
  try {
    return opened[IS_UNLINKED]?.(isQuick) ?? false;
  } catch {
    return false;
  }
}

/**
 * The paths that may still find a file which is being opened. The absolute one does so after the program has changed its
 * working directory, and a relative one after that directory was renamed.
 */
export function namesOf(path: string): readonly string[] {
  return [resolve(path), path];
}

/** Whether nothing has this name. A lack of permission proves nothing. */
export function isMissing(path: string): boolean {
  try {
    // `existsSync` is several times as fast, but returns false after any error.
    return !fs.existsSync(path) && fs.statSync(path, { throwIfNoEntry: false }) === undefined;
  } catch {
    return false;
  }
}

export function isSameInode(a: fs.BigIntStats, b: fs.BigIntStats): boolean {
  return a.dev === b.dev && a.ino === b.ino;
}

/**
 * For an open file whose descriptor is out of reach, as that of SQLite is. Returns a function that finds out whether the file
 * that is now at `path` has since been deleted, moved or replaced.
 */
export function watchPath(path: string): () => boolean {
  const names = namesOf(path);
  const own = fs.statSync(path, { bigint: true });
  function isGoneFrom(name: string): boolean {
    const named = fs.statSync(name, { bigint: true, throwIfNoEntry: false });
    // Some file systems renumber inodes, but that changes no time of creation.
    return named === undefined || (!isSameInode(own, named) && own.birthtimeNs !== named.birthtimeNs);
  }
  // An error, such as a lack of permission, proves nothing.
  return () => orNull(() => names.every(isGoneFrom)) ?? false;
}
