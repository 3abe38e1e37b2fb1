// A `Disk` on the real file system, for Deno, Node and Bun.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import fs from "node:fs";
import { dirname, resolve } from "node:path";
import type { Bytes } from "../../../core/entry.ts";
import { makeDirectory } from "../input/data_dir.ts";
import { codeOf, describeFileError, isForbidden, withAccessAdvice } from "../input/file_error.ts";
import { NO_SPACE, spaceLimitOf } from "../input/no_space.ts";
import { type Disk, DiskError, type DiskFile, NoSpaceError } from "./disk.ts";
import { flushDriveCache } from "../platform/drive_cache.ts";
import { fsyncDirectory, renameFile } from "../platform/fsync.ts";
import { openLock } from "../platform/lock_file.ts";
import type { OpenLock } from "../platform/open_lock.ts";
import { mayRead } from "../platform/permissions.ts";
import { removeFile, withoutRemoved } from "./large_removals.ts";
import { LockedDirectories } from "./locked_directories.ts";
import { SYSTEM_PATHS } from "./system_paths.ts";
import { IS_UNLINKED, isSameInode } from "./unlinked.ts";
import { lacksInodes, volumeSpace } from "./volume.ts";
import { holdSpareFiles, withSpareFiles } from "../platform/spare_files.ts";

// The files hold client data, so only their owner may read them.
const OWNER_FILE = 0o600;

/**
 * Returns the file system under `root`. The path `""` is `root` itself, so `makeFolder("")` creates it.
 *
 * @category Custom components
 */
export function systemDisk(root: string): Disk {
  const locked = new LockedDirectories();
  const given = (path: string): string => path === "" ? root : `${root}/${path}`;
  const at = (path: string): string => locked.find(given(path));
  return {
    makeFolder: (folder) => attempt(at(folder), makeFolder),
    list: (folder) => attempt(at(folder), (path) => withoutRemoved(path, names(path))),
    open(path, options) {
      const flags = fs.constants.O_RDWR | (options?.create ? fs.constants.O_CREAT : 0);
      return attempt(at(path), (found) => new SystemFile(found, flags, locked.namesOf(given(path))));
    },
    rename: (from, to) => attempt(at(from), (from) => renameFile(from, at(to))),
    remove: (path) => attempt(at(path), removeFile),
    syncFolder: (folder) => attempt(at(folder), fsyncDirectory),
    lock: (path) => O.map(({ release }: OpenLock) => locked.add(dirname(given(path)), release))(systemLock(at(path))),
    space: (folder) => volumeSpace(at(folder)),
  };
}

/** A storage holds its lock for as long as it may open files, so the reserve of descriptors lasts as long. */
export function systemLock(path: string): Option<OpenLock> {
  const lock = attempt(path, () => openLock(path, OWNER_FILE));
  if (O.isNone(lock)) return lock;
  const releaseSpares = holdSpareFiles(dirname(path));
  return O.some({
    file: lock.value.file,
    release(): void {
      releaseSpares();
      lock.value.release();
    },
  });
}

/** An invalid file descriptor, on which every operation fails. */
const CLOSED = -1;

class SystemFile implements DiskFile {
  #file: number;
  /**
   * The descriptor for fsync. Deno duplicates it for each call. If that fails, Deno rejects every other use of it until
   * the call returns, so there it is a second descriptor. It is opened before any write, to see all write errors.
   */
  #syncFile: number;
  readonly #path: string;
  /** Returns the paths at which the next start would look for this file. */
  readonly #names: () => readonly string[];

  constructor(path: string, flags: number, names: () => readonly string[]) {
    this.#path = path;
    this.#names = names;
    SYSTEM_PATHS.set(this, resolve(path));
    this.#file = fs.openSync(path, flags, OWNER_FILE);
    try {
      this.#syncFile = "Deno" in globalThis ? fs.openSync(path, fs.constants.O_RDWR) : this.#file;
    } catch (error) {
      fs.closeSync(this.#file);
      throw error;
    }
  }

  size(): number {
    return attempt(this.#path, () => fs.fstatSync(this.#file).size);
  }

  read(into: Bytes, at: number): number {
    try {
      let done = 0;
      while (done < into.length) {
        const read = fs.readSync(this.#file, into, done, into.length - done, at + done);
        if (read === 0) break;
        done += read;
      }
      return done;
    } catch (error) {
      throw diskError(this.#path, error);
    }
  }

  write(bytes: Bytes, at: number): void {
    try {
      let done = 0;
      while (done < bytes.length) done += fs.writeSync(this.#file, bytes, done, bytes.length - done, at + done);
    } catch (error) {
      throw diskError(this.#path, error);
    }
  }

  sync(): Promise<void> {
    return new Promise((resolve, reject) => {
      fs.fdatasync(this.#syncFile, (error) => {
        try {
          if (error) throw error;
          if (this.#syncFile !== CLOSED) flushDriveCache(this.#syncFile);
          resolve();
        } catch (failure) {
          reject(diskError(this.#path, failure));
        }
      });
    });
  }

  truncate(size: number): void {
    attempt(this.#path, () => fs.ftruncateSync(this.#file, size));
  }

  [IS_UNLINKED](isQuick = false): boolean {
    return this.#names().every((name) => !(isQuick && fs.existsSync(name)) && this.#isGoneFrom(name));
  }

  #isGoneFrom(name: string): boolean {
    try {
      const named = fs.statSync(name, { bigint: true });
      const own = fs.fstatSync(this.#file, { bigint: true });
      if (isSameInode(own, named)) return false;
      // Some file systems renumber inodes. The file then still has a link and the same times, which no copy has.
      return own.nlink === 0n || own.ctimeNs !== named.ctimeNs || own.birthtimeNs !== named.birthtimeNs;
    } catch (error) {
      return codeOf(error) === "ENOENT" || codeOf(error) === "ENOTDIR"; // A lack of permission proves nothing.
    }
  }

  // Forget the descriptors, because the operating system reuses them for the next files.
  close(): void {
    const file = this.#file;
    const syncFile = this.#syncFile;
    this.#file = CLOSED;
    this.#syncFile = CLOSED;
    try {
      attempt(this.#path, () => fs.closeSync(file));
    } finally {
      if (syncFile !== file) attempt(this.#path, () => fs.closeSync(syncFile));
    }
  }
}

// Each directory is made durable before its child is created. After a crash, only the deepest existing directory can
// therefore be unsynced.
function makeFolder(folder: string): void {
  const parent = dirname(folder);
  if (isFolder(folder)) return syncIfAllowed(parent);
  if (parent === folder) throw new Error("the drive or working directory does not exist");
  if (mayRead(parent)) makeFolder(parent);
  makeDirectory(folder, makeFolder);
  if (mayRead(parent)) fsyncDirectory(parent);
}

function isFolder(path: string): boolean {
  try {
    if (fs.statSync(path).isDirectory()) return true;
  } catch (error) {
    if (codeOf(error) === "ENOENT") return false;
    throw error;
  }
  throw new Error("it is not a directory");
}

// A process that may use only its own directory cannot sync the parent, and must not prompt for it.
function syncIfAllowed(folder: string): void {
  try {
    if (mayRead(folder)) fsyncDirectory(folder);
  } catch (error) {
    if (!isForbidden(error)) throw error;
  }
}

function names(folder: string): readonly string[] {
  try {
    return fs.readdirSync(folder).sort();
  } catch (error) {
    if (codeOf(error) === "ENOENT") return [];
    throw error;
  }
}

function attempt<A>(path: string, operation: (path: string) => A): A {
  try {
    return withSpareFiles(() => operation(path));
  } catch (error) {
    throw diskError(path, error);
  }
}

/** The system reports this like a lack of space, although `df` shows free bytes. */
const NO_INODES = "the disk is full: it has no free inodes";

/** Converts an error of the file system at `path`. */
export function diskError(path: string, error: unknown): DiskError {
  const limit = spaceLimitOf(error);
  if (limit === null) {
    const kind = codeOf(error) === "ENOENT" ? "NotFound" : "Failed";
    return new DiskError(kind, path, withAccessAdvice(`${describeFileError(error)} (${path})`, error, path));
  }
  return new NoSpaceError(path, limit === "volume" && lacksInodes(dirname(path)) ? NO_INODES : NO_SPACE[limit]);
}
