// A read-only directory in memory.
import type { Bytes } from "../../core/entry.ts";
import type { Disk, DiskFile } from "../base/disk/disk.ts";
import { NO_WRITES, refuseWrite } from "../base/disk/read_only_file.ts";
import { Folder } from "../runtime/storage/folder.ts";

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
