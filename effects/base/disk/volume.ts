// The size and free space of a file system.
import { statfsSync, type StatsFs } from "node:fs";
import type { DiskSpace } from "./disk.ts";

const FUSE_TYPE = 0x65735546;
/** virtiofs (Docker Desktop, Colima, Lima) reports the transfer size of its macOS host, but counts in 4 KiB blocks. */
const VIRTIOFS = { transferBytes: [1 << 20, 2 << 20], blockBytes: 4_096 };

interface VolumeFigures {
  readonly type: number;
  readonly blocks: number;
  readonly bavail: number;
  /** The preferred size of a transfer, which is usually also the size of a block. */
  readonly bsize: number;
  /** The size of a block. Older runtimes do not report it, and Deno 2.9 repeats `bsize`. */
  readonly frsize?: number;
}

/** Converts the result of `statfs` to bytes. Returns null if the figures contradict each other. */
export function spaceOf({ bavail, blocks, bsize, frsize, type }: VolumeFigures): DiskSpace | null {
  const reported = frsize || bsize;
  const unit = type === FUSE_TYPE && VIRTIOFS.transferBytes.includes(reported) ? VIRTIOFS.blockBytes : reported;
  // BSD counts below zero when root has used its reserved blocks, which reads as a huge unsigned number.
  const free = bavail < 0 || bavail >= 2 ** 63 ? 0 : bavail;
  return blocks * unit > 0 && free <= blocks ? { freeBytes: free * unit, totalBytes: blocks * unit } : null;
}

/** Measures the volume that holds `path`. Returns null if the platform or a missing permission hides it. */
export function volumeSpace(path: string): DiskSpace | null {
  const figures = figuresOf(path);
  return figures && spaceOf(figures);
}

/** Whether the volume that holds `path` is known to have no free inode. Some file systems count none at all. */
export function lacksInodes(path: string): boolean {
  const figures = figuresOf(path);
  return figures !== null && figures.files > 0 && figures.ffree === 0;
}

/** The file systems that need free space to overwrite a file, by their type in `statfs` on Linux. */
const COPY_ON_WRITE: ReadonlyMap<number, string> = new Map([[0x9123683e, "btrfs"], [0x2fc12fc1, "ZFS"]]);

/** The name of the file system that holds `path`, if it is known to copy on write. */
export function copyOnWriteSystem(path: string, type: number | undefined = figuresOf(path)?.type): string | undefined {
  return COPY_ON_WRITE.get((type ?? 0) >>> 0); // A 32-bit system reports the type of btrfs as negative.
}

function figuresOf(path: string): StatsFs | null {
  // The query must not trigger a permission prompt.
  if ("Deno" in globalThis && Deno.permissions.querySync({ name: "sys", kind: "statfs" }).state !== "granted") {
    return null;
  }
  try {
    return statfsSync(path);
  } catch {
    return null;
  }
}
