// Makes a recovered log durable before the node relies on it, and removes the files that it no longer needs.
//
// After a kill or a failed fsync, the last records may exist only in the page cache, possibly marked clean. Everything
// not known to be synced is therefore written again.
import type { DiskFile } from "../../../base/disk/disk.ts";
import type { Folder } from "../folder.ts";
import type { RecoveredLog } from "./recover_log.ts";
import type { RecoveredSegment } from "./read_segments.ts";
import { endOfData, hasSegmentFooter, segmentName, writeSegmentFooter } from "./segment.ts";

const SLICE_BYTES = 1 << 20;

/** Repairs `folder`, removes `obsolete` files, and returns the open file of the current segment. */
export async function repairFolder(
  folder: Folder,
  log: RecoveredLog,
  obsolete: readonly string[],
): Promise<DiskFile> {
  const { segments, current, synced } = log;
  for (const segment of segments) {
    if (segment === current || segment.start + segment.end <= synced) continue;
    const file = folder.open(segmentName(segment.sequence));
    try {
      await rewrite(file, segment, synced);
    } finally {
      file.close();
    }
  }
  const file = folder.open(segmentName(current.sequence));
  try {
    fillWithZeros(file, current.end, endOfData(current.bytes, current.end));
    await rewrite(file, current, synced);
    await finishPrevious(folder, log);
    for (const name of [...log.obsolete, ...obsolete]) folder.remove(name);
    folder.sync();
    for (const name of log.beyond) {
      folder.remove(name);
      folder.sync();
    }
  } catch (error) {
    file.close();
    throw error;
  }
  return file;
}

async function rewrite(file: DiskFile, { bytes, start, end }: RecoveredSegment, synced: number): Promise<void> {
  const from = Math.max(synced - start, 0);
  file.write(bytes.subarray(from, end), from);
  await file.sync();
}

// A crash may have left the previous segment without its footer.
async function finishPrevious(folder: Folder, { segments, current }: RecoveredLog): Promise<void> {
  const before = segments.at(-2);
  if (before === undefined || hasSegmentFooter(before.bytes, before)) return;
  const file = folder.open(segmentName(before.sequence));
  try {
    writeSegmentFooter(file, before, current.start + current.end);
    await file.sync();
  } finally {
    file.close();
  }
}

function fillWithZeros(file: DiskFile, from: number, to: number): void {
  for (let at = from; at < to; at += SLICE_BYTES) file.write(new Uint8Array(Math.min(SLICE_BYTES, to - at)), at);
}
