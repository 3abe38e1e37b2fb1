// Reads and verifies snapshot files.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import type { DiskFile } from "../../disk/disk.ts";
import type { Folder } from "../folder.ts";
import { damaged, isCorruption } from "../health.ts";
import {
  MAX_FRAME_BYTES,
  NO_CHUNKS,
  readSnapshotEnd,
  readSnapshotHeader,
  readSnapshotPart,
  SNAPSHOT_END,
  type SnapshotPart,
  snapshotSize,
} from "./snapshot_format.ts";
import { type StorageError, StorageFailure } from "../storage.ts";

/** Yields to the event loop. */
export type Pause = () => Promise<void>;

/** Bytes to read before yielding to the event loop. */
const SLICE_BYTES = 1 << 21;

/** Metadata from a snapshot file's header and end frame. */
export interface SnapshotEnds {
  readonly snapshot: Snapshot;
  /** The offset of the first chunk. */
  readonly begin: number;
  /** The file size in bytes. */
  readonly size: number;
}

/** Validates a file's header, end frame and size without reading its chunks. `path` is used in errors. */
export function readEnds(file: DiskFile, path: string): Either<StorageError, SnapshotEnds> {
  const size = file.size();
  const header = readSnapshotHeader(readAt(file, 0, Math.min(size, MAX_FRAME_BYTES)));
  if (header.type === "UnknownVersion") {
    return E.left({ type: "UnknownVersion", path, message: `Cannot open ${path}: ${header.message}` });
  }
  if (header.type === "NoHeader") return E.left(damaged(path, 0, "the snapshot header is corrupt"));
  const at = Math.max(size - SNAPSHOT_END, 0);
  const end = readSnapshotEnd(readAt(file, at, SNAPSHOT_END));
  if (E.isLeft(end)) return E.left(damaged(path, at, "the end of the snapshot is damaged"));
  if (snapshotSize(header.next, end.right) !== size) {
    return E.left(damaged(path, at, "the snapshot has the wrong size"));
  }
  return E.right({ snapshot: header.snapshot, begin: header.next, size });
}

/**
 * Yields the chunks of `file`, verifying checksums, order and count. Throws {@linkcode StorageFailure} on corruption.
 */
export async function* readChunks(
  file: Pick<DiskFile, "read">,
  { begin, size }: SnapshotEnds,
  { path, pause }: { readonly path: string; readonly pause: Pause },
): AsyncGenerator<Bytes, void, void> {
  let total = NO_CHUNKS;
  let unpaused = 0;
  for (let at = begin; at < size;) {
    const buffer = new Uint8Array(Math.min(MAX_FRAME_BYTES, size - at)); // Not reused: callers may keep the chunks.
    const bytes = buffer.subarray(0, file.read(buffer, at));
    let read = 0;
    for (;;) {
      const part = readSnapshotPart(bytes, read, total);
      if (part.type === "End" && at + part.next === size) return;
      if (part.type === "CutShort" && read > 0) break;
      if (part.type !== "Chunk") throw new StorageFailure(damaged(path, at + read, reason(part)));
      total = part.total;
      read = part.next;
      yield part.bytes;
    }
    at += read;
    unpaused += read;
    if (unpaused >= SLICE_BYTES) {
      unpaused = 0;
      await pause();
    }
  }
  throw new StorageFailure(damaged(path, size, "the end of the snapshot is missing"));
}

function reason(part: SnapshotPart): string {
  return part.type === "Damaged" ? part.message : "the snapshot ends too early or too late";
}

function readAt(file: DiskFile, at: number, length: number): Bytes {
  const bytes = new Uint8Array(length);
  return bytes.subarray(0, file.read(bytes, at));
}

/** Reads a whole snapshot file and verifies every checksum. */
export async function verifySnapshot(
  folder: Folder,
  name: string,
  pause: Pause,
): Promise<Either<StorageError, Snapshot>> {
  const [file, path] = [folder.open(name), folder.show(name)];
  try {
    const ends = readEnds(file, path);
    if (E.isLeft(ends)) return ends;
    for await (const _ of readChunks(file, ends.right, { path, pause }));
    return E.right(ends.right.snapshot);
  } catch (error) {
    if (isCorruption(error)) return E.left(error.reason);
    throw error;
  } finally {
    file.close();
  }
}
