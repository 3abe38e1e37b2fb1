// Reads parts of a file at given offsets, for the code that inspects SQLite's files without SQLite.
import fs from "node:fs";
import { withSpareFiles } from "../../../base/platform/spare_files.ts";

/** Reads `length` bytes at offset `at`, or returns null if the file ends before. */
export type Read = (at: number, length: number) => DataView | null;

/** Returns null if the file does not exist. */
export function withFile<A>(path: string, work: (read: Read, size: number) => A): A | null {
  let file: number;
  try {
    file = withSpareFiles(() => fs.openSync(path, "r"));
  } catch (error) {
    if (["ENOENT", "ENOTDIR"].includes(Object(error).code)) return null;
    throw error;
  }
  try {
    const read: Read = (at, length) => {
      const bytes = new Uint8Array(length);
      return fs.readSync(file, bytes, 0, length, at) === length ? new DataView(bytes.buffer) : null;
    };
    return work(read, fs.fstatSync(file).size);
  } finally {
    fs.closeSync(file);
  }
}
