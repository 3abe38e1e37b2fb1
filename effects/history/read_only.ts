// Files that need only the permission to read. `systemDisk` opens every file for writing.
import fs from "node:fs";
import type { Bytes } from "../../core/entry.ts";
import type { Disk, DiskFile } from "../base/disk/disk.ts";
import { Folder } from "../runtime/storage/folder.ts";

/** Opens the file at `path`. On Unix, it stays readable if a running node deletes it. */
export function openReadOnly(path: string): DiskFile {
  const descriptor = fs.openSync(path, "r");
  const read = (into: Bytes, at: number): number => {
    let total = 0;
    while (total < into.length) {
      const count = fs.readSync(descriptor, into, total, into.length - total, at + total);
      if (count === 0) break;
      total += count;
    }
    return total;
  };
  return { ...NO_WRITES, read, size: () => fs.fstatSync(descriptor).size, close: () => fs.closeSync(descriptor) };
}

/** A directory with the contents in `files`, by name. `path` is shown in messages. */
export function folderOf(files: ReadonlyMap<string, Bytes>, path: string): Folder {
  const disk: Disk = {
    list: () => [...files.keys()].sort(),
    open: (name) => fileOf(files.get(name) ?? new Uint8Array()),
    makeFolder: refuseWrite,
    rename: refuseWrite,
    remove: refuseWrite,
    syncFolder: refuseWrite,
    lock: refuseWrite,
  };
  return new Folder(disk, "", path);
}

function fileOf(bytes: Bytes): DiskFile {
  const read = (into: Bytes, at: number): number => {
    const part = bytes.subarray(at, at + into.length);
    into.set(part);
    return part.length;
  };
  return { ...NO_WRITES, read, size: () => bytes.length, close() {} };
}

const NO_WRITES: Pick<DiskFile, "write" | "sync" | "truncate"> = {
  write: refuseWrite,
  sync: refuseWrite,
  truncate: refuseWrite,
};

function refuseWrite(): never {
  throw new Error("A history is read-only.");
}
