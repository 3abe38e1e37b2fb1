// Reads a whole file from a `Disk`.
import type { Bytes } from "../../../core/entry.ts";
import type { DiskFile } from "./disk.ts";

/** Reads all of `file`, or its first `maxBytes`, and closes it. */
export function contentOf(file: DiskFile, maxBytes = Infinity): Bytes {
  try {
    const bytes = new Uint8Array(Math.min(file.size(), maxBytes));
    return bytes.subarray(0, file.read(bytes, 0));
  } finally {
    file.close();
  }
}
