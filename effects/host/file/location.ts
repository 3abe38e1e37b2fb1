// What the file storage needs of a file system, and how the real one provides it.
import type { Option } from "fp-ts/lib/Option.js";
import fs from "node:fs";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { O } from "../../../core/fp_ts.ts";
import { type Disk, DiskError } from "../../base/disk/disk.ts";
import { pinDirectory } from "../../base/disk/pinned_directory.ts";
import { diskError, systemDisk, systemLock } from "../../base/disk/system_disk.ts";
import { codeOf, describeFileError, isForbidden } from "../../base/input/file_error.ts";
import { renameFile } from "../../base/platform/fsync.ts";
import type { OpenLock } from "../../base/platform/open_lock.ts";
import { mayRead } from "../../base/platform/permissions.ts";
import { withSpareFiles } from "../../base/platform/spare_files.ts";
import { copyAccess, linkIfShared } from "./access.ts";

/** As in Linux, which then reports a loop. */
const MAX_LINKS = 40;

export interface Place {
  /** The file's directory. */
  readonly disk: Pick<Disk, "open" | "rename" | "remove"> & { syncFolder(folder: ""): void | Promise<void> };
  readonly name: string;
}

export interface FoundFile {
  /** The device and the inode. Some file systems change them, or give all files the same. */
  readonly id: string;
  readonly size: number;
  readonly place: () => Place;
}

export interface Location extends Place {
  /** The file as the user has named it, for errors. */
  readonly path: string;
  /** Locks `PATH.lock`. Returns none if that lock is held. */
  readonly lock: () => Option<OpenLock>;
  /** Finds the file that a start would open now. */
  readonly find: () => FoundFile | "missing" | "forbidden";
  /** Gives another file of the directory the mode and owner of this one, as far as `access.ts` allows. */
  readonly copyAccess: (replacement: string) => void;
  /** Gives this file the second name `link` and returns true, if only its inode can keep its access rights. */
  readonly linkIfShared: (replacement: string, link: string) => boolean;
}

export function systemLocation(path: string): Location {
  // An absolute path still finds the file after the program has changed its working directory.
  const given = resolve(path);
  const target = followLinks(given);
  const real = O.toNullable(O.tryCatch(() => join(fs.realpathSync(dirname(target)), basename(target)))) ?? target;
  // A deploy may delete a link for a moment, or with an old release, or rename the working directory. That loses no data,
  // so each later path counts while the earlier ones lead nowhere.
  const paths = [...new Set([given, target, real, path])].filter((one) => one === target || mayRead(one));
  const directory = pinDirectory(dirname(target), [dirname(path)]);
  const name = basename(target);
  const pathOf = (file: string): string => join(directory(), file);
  return {
    ...placeIn(directory, name),
    path,
    lock: () => systemLock(`${directory()}/${name}.lock`),
    find: () => findFirst(paths),
    copyAccess: (replacement) => copyAccess(pathOf(name), pathOf(replacement)),
    linkIfShared: (replacement, link) => linkIfShared(pathOf(name), pathOf(replacement), pathOf(link)),
  };
}

function placeOf(path: string): Place {
  return placeIn(() => dirname(path), basename(path));
}

function placeIn(directory: () => string, name: string): Place {
  const disk: Place["disk"] = {
    open: (file, options) => systemDisk(directory()).open(file, options),
    remove: (file) => systemDisk(directory()).remove(file),
    rename: (from, to) => replaceFile(`${directory()}/${from}`, `${directory()}/${to}`),
    syncFolder: () => syncDirectory(directory()),
  };
  return { disk, name };
}

function replaceFile(from: string, to: string): void {
  try {
    renameFile(from, to);
  } catch (error) {
    // This process has just created `from` in the same directory, so advice about its user would mislead.
    if (codeOf(error) === "EACCES") throw new DiskError("Failed", from, `${describeFileError(error)} (${from})`);
    throw diskError(from, error);
  }
}

function findFirst(paths: readonly string[]): ReturnType<Location["find"]> {
  for (const path of paths) {
    try {
      // This runs after every write, and in Deno, node:fs takes three times as long.
      const { dev, ino, size } = "Deno" in globalThis ? Deno.statSync(path) : fs.statSync(path);
      return { id: `${dev}:${ino}`, size, place: () => placeOf(followLinks(path)) };
    } catch (error) {
      // After a change of the working directory, the relative path may lead anywhere.
      if (isForbidden(error)) return isAbsolute(path) ? "forbidden" : "missing";
      if (codeOf(error) !== "ENOENT" && codeOf(error) !== "ENOTDIR") throw diskError(path, error);
    }
  }
  return "missing";
}

/**
 * The file to which a symbolic link leads, even if that does not exist yet. Otherwise the link would have a lock of its own,
 * and a snapshot would replace the link and leave its target outdated.
 */
function followLinks(path: string, followed = 0): string {
  const target = O.tryCatch(() => fs.readlinkSync(path)); // opening the file reports any real problem
  if (O.isNone(target) || followed === MAX_LINKS) return path;
  return followLinks(resolve(fs.realpathSync(dirname(path)), target.value), followed + 1);
}

/** Unlike `syncFolder` of `systemDisk`, this does not block the host's heartbeats while it waits for the disk. */
async function syncDirectory(path: string): Promise<void> {
  if (process.platform === "win32") return; // Windows cannot open a directory, and relies on the NTFS journal
  try {
    const directory = withSpareFiles(() => fs.openSync(path, fs.constants.O_RDONLY));
    await promisify(fs.fsync)(directory).finally(() => fs.closeSync(directory));
  } catch (error) {
    throw diskError(path, error);
  }
}
