// A file that needs only the permission to read. `systemDisk` opens every file for writing.
import fs from "node:fs";
import type { Bytes } from "../../../core/entry.ts";
import type { DiskFile } from "./disk.ts";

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

export const NO_WRITES: Pick<DiskFile, "write" | "sync" | "truncate"> = {
  write: refuseWrite,
  sync: refuseWrite,
  truncate: refuseWrite,
};

export function refuseWrite(): never {
  throw new Error("The file was opened only for reading.");
}
