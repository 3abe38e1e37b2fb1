// Reads a whole file from a `Disk`.
import type { Bytes } from "../../../core/entry.ts";
import type { DiskFile } from "./disk.ts";

/** Reads all of `file` and closes it. */
export function contentOf(file: DiskFile): Bytes {
  try {
    const bytes = new Uint8Array(file.size());
    return bytes.subarray(0, file.read(bytes, 0));
  } finally {
    file.close();
  }
}
