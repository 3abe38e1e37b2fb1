// Writes and reads the files of an archive. Every call is asynchronous, unlike those of a `Disk`, so that a volume which hangs
// cannot block a node. A node must also pass its `WorkerFiles` as `files`.
import * as E from "fp-ts/lib/Either.js";
import fs from "node:fs";
import { basename, dirname, join } from "node:path";
import process from "node:process";
import type { Span } from "../../../core/archive/plan.ts";
import type { Bytes } from "../../../core/entry.ts";
import { codeOf } from "../../base/input/file_error.ts";
import { flushDriveCache } from "../../base/platform/drive_cache.ts";
import { restrictOnWindows } from "../../base/platform/windows_access.ts";
import { Problem } from "../../base/problem.ts";
import { announcedLength, FRAME_HEADER, frameAt } from "../../wire/frame.ts";
import {
  checkSpanHeader,
  clusterIdIn,
  countEntries,
  decodeRun,
  MAX_HEADER_BYTES,
  MAX_RUN_BYTES,
  type Run,
} from "./format.ts";
import type { FileOpener, VolumeFile } from "./worker_files.ts";

/** A file is synced in steps, because one large fsync could delay those of the Raft log. */
const SYNC_BYTES = 16 << 20;

/** Creates a private folder, but not its parent, so that a volume which is not mounted is noticed. */
export async function ensureFolder(folder: string, files: FileOpener): Promise<void> {
  try {
    await fs.promises.mkdir(folder, { mode: 0o700 });
  } catch (error) {
    if (codeOf(error) === "EEXIST") return;
    throw error;
  }
  if (process.platform === "win32") restrictOnWindows(folder);
  await syncDirectory(dirname(folder), files);
}

/**
 * Writes a private file under the name `part`, and durably renames it to `path`. So `path` is whole even after a power
 * failure. Resolves with its size.
 */
export async function publish(
  path: string,
  part: string,
  pieces: AsyncIterable<Bytes> | Iterable<Bytes>,
  files: FileOpener = fs.promises,
): Promise<number> {
  let size = 0;
  try {
    const file = await files.open(part, "w", 0o600);
    try {
      let synced = 0;
      for await (const piece of pieces) {
        for (let at = 0; at < piece.length;) {
          at += (await file.write(piece, at, piece.length - at, size + at)).bytesWritten;
        }
        size += piece.length;
        if (size - synced < SYNC_BYTES) continue;
        await file.datasync();
        synced = size;
      }
      await file.sync();
      if (file.fd !== undefined) flushDriveCache(file.fd);
    } finally {
      await file.close();
    }
    await fs.promises.rename(part, path);
  } catch (error) {
    await fs.promises.rm(part, { force: true }).catch(() => {}); // The first error says more.
    throw error;
  }
  await syncDirectory(dirname(path), files);
  return size;
}

/** Windows has no such call, and relies on the journal of NTFS. */
async function syncDirectory(path: string, files: FileOpener): Promise<void> {
  if (process.platform === "win32") return;
  const directory = await files.open(path, "r");
  await directory.sync().finally(() => directory.close());
}

/** A file of entries that is damaged, misplaced or too new. */
export class UnreadableSpan extends Problem {
  constructor(readonly span: Span, path: string, at: number, why: string) {
    super(`Cannot read ${path} at byte ${at}: ${why.replace(/\.$/, "")}.`, { file: path, at, unit: "byte" });
  }
}

/** Yields each run, and holds only one in memory. Throws an {@linkcode UnreadableSpan}. */
export async function* readSpan(folder: string, span: Span): AsyncGenerator<Run, void> {
  for await (const { at, first, frame } of readFrames(folder, span)) {
    const run = decodeRun(frame.subarray(FRAME_HEADER), first);
    if (E.isLeft(run)) throw new UnreadableSpan(span, join(folder, span.name), at, run.left);
    yield run.right;
  }
}

/** Like `readSpan`, but only verifies the frame of each run. It begins at the offset `at`, with the entry `first`. */
export async function* readFrames(
  folder: string,
  span: Span,
  files: FileOpener = fs.promises,
): AsyncGenerator<{ readonly frame: Bytes; readonly at: number; readonly first: number }, void> {
  const path = join(folder, span.name);
  const file = await files.open(path, "r");
  let at = 0;
  const unreadable = (why: string): UnreadableSpan => new UnreadableSpan(span, path, at, why);
  try {
    const { size } = await file.stat();
    const expected = { ...span, clusterId: clusterIdIn(basename(folder)) ?? "" };
    const begin = checkSpanHeader(await readAt(file, 0, Math.min(size, MAX_HEADER_BYTES)), expected);
    if (E.isLeft(begin)) throw unreadable(begin.left);
    let next = span.first;
    for (at = begin.right; at < size;) {
      if (size - at < FRAME_HEADER) throw unreadable("it is truncated");
      const length = announcedLength(await readAt(file, at, FRAME_HEADER), MAX_RUN_BYTES);
      if (typeof length !== "number") throw unreadable("the length of a run is damaged");
      if (at + FRAME_HEADER + length > size) throw unreadable("it is truncated");
      const frame = await readAt(file, at, FRAME_HEADER + length);
      const found = frameAt(frame, 0, MAX_RUN_BYTES);
      if (found.type !== "Frame") throw unreadable("the checksum of a run is wrong");
      const first = next;
      next += countEntries(found.payload);
      if (next > span.last + 1) throw unreadable(`it continues after entry ${span.last}`);
      yield { frame, at, first };
      at += frame.length;
    }
    if (next <= span.last || at === begin.right) throw unreadable("it is truncated");
  } finally {
    await file.close();
  }
}

async function readAt(file: VolumeFile, at: number, length: number): Promise<Bytes> {
  const bytes = new Uint8Array(length);
  let filled = 0;
  while (filled < length) {
    const { bytesRead } = await file.read(bytes, filled, length - filled, at + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return bytes.subarray(0, filled);
}
