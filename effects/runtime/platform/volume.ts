// The size and free space of a file system.
import { statfsSync } from "node:fs";
import type { DiskSpace } from "../disk/disk.ts";

/** Measures the volume that holds `path`. Returns null if the platform or a missing permission hides it. */
export function volumeSpace(path: string): DiskSpace | null {
  // The query must not trigger a permission prompt.
  if ("Deno" in globalThis && Deno.permissions.querySync({ name: "sys", kind: "statfs" }).state !== "granted") {
    return null;
  }
  try {
    const { bavail, blocks, bsize } = statfsSync(path);
    return blocks > 0 ? { freeBytes: bavail * bsize, totalBytes: blocks * bsize } : null;
  } catch {
    return null;
  }
}
