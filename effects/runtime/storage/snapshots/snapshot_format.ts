// Everything about snapshot files on disk: their layout, their names, and a reader that verifies them.
//
// ```text
// file     file header with the snapshot (see wire/snapshot.ts), without data · chunks · end
// chunk    frame of: 1 · the bytes
// end      frame of: 2 · number of chunks (8) · their bytes (8) · checksum of the checksums of their frames (4)
// ```
//
// The end frame has a fixed size, so a file can be validated quickly from its header and end. Chunks are verified when
// they are read.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import { crc32 } from "node:zlib";
import { type Bytes, type EntryId, NO_BYTES, type NodeId } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import type { DiskFile } from "../../../base/disk/disk.ts";
import { beginFrame, endFrame, FRAME_HEADER, frameAt } from "../../../wire/frame.ts";
import { decode, Reader } from "../../../wire/reader.ts";
import { readSnapshot, writeSnapshot } from "../../../wire/snapshot.ts";
import type { Writer } from "../../../wire/writer.ts";
import { frameChecksum, hasMagic, readFileHeader, writeFileHeader } from "../file_header.ts";
import type { Folder } from "../folder.ts";
import { damaged, isCorruption } from "../health.ts";
import { type StorageError, StorageFailure } from "../storage.ts";

export const MAX_CHUNK_BYTES = 1 << 20;

/** The maximum size in bytes of a frame or of the file header. */
export const MAX_FRAME_BYTES = FRAME_HEADER + 1 + MAX_CHUNK_BYTES;

/** The size of the end frame in bytes. */
export const SNAPSHOT_END = FRAME_HEADER + 21;

const CHUNK = 1;
const END = 2;

/** Running totals over a file's chunks. */
interface Total {
  readonly chunks: number;
  readonly bytes: number;
  /** A CRC-32 over the chunks' checksums, which detects missing or reordered chunks. */
  readonly digest: number;
}

export const NO_CHUNKS: Total = { chunks: 0, bytes: 0, digest: 0 };

/** The result of parsing a snapshot header. */
type SnapshotHeader =
  | { readonly type: "Header"; readonly snapshot: Snapshot; readonly next: number }
  | { readonly type: "UnknownVersion"; readonly message: string }
  | { readonly type: "NoHeader" };

/** The result of parsing one frame after the header. */
export type SnapshotPart =
  | { readonly type: "Chunk"; readonly bytes: Bytes; readonly next: number; readonly total: Total }
  | { readonly type: "End"; readonly next: number }
  | { readonly type: "CutShort" }
  | { readonly type: "Damaged"; readonly message: string };

export function writeSnapshotHeader(writer: Writer, snapshot: Snapshot): void {
  writeFileHeader(writer, "snapshot", (writer) => writeSnapshot(writer, { ...snapshot, data: NO_BYTES }));
}

export function readSnapshotHeader(bytes: Bytes): SnapshotHeader {
  const found = readFileHeader(bytes, "snapshot");
  if (found.type !== "Header") return found;
  const snapshot = decode(found.fields, readSnapshot);
  if (E.isLeft(snapshot)) return { type: "NoHeader" };
  return { type: "Header", snapshot: { ...snapshot.right, data: NO_BYTES }, next: found.next };
}

/** Writes a chunk to an empty `writer` and returns the updated totals. */
export function writeChunk(writer: Writer, chunk: Bytes, total: Total): Total {
  const at = beginFrame(writer);
  writer.u8(CHUNK);
  writer.raw(chunk);
  endFrame(writer, at);
  return addChunk(total, chunk, frameChecksum(writer.view(), at));
}

/** Writes the end frame to an empty `writer`. */
export function writeSnapshotEnd(writer: Writer, { chunks, bytes, digest }: Total): void {
  const at = beginFrame(writer);
  writer.u8(END);
  writer.f64(chunks);
  writer.f64(bytes);
  writer.u32(digest);
  endFrame(writer, at);
}

/** Parses the frame at offset `at`. `total` covers the preceding chunks. */
export function readSnapshotPart(bytes: Bytes, at: number, total: Total): SnapshotPart {
  const frame = frameAt(bytes, at, 1 + MAX_CHUNK_BYTES);
  if (frame.type === "CutShort") return frame;
  if (frame.type !== "Frame") return { type: "Damaged", message: frame.message };
  const { payload, next } = frame;
  if (payload.length > 0 && payload[0] === CHUNK) {
    const chunk = payload.subarray(1);
    return { type: "Chunk", bytes: chunk, next, total: addChunk(total, chunk, frameChecksum(bytes, at)) };
  }
  const end = readEnd(payload);
  const complete = E.isRight(end) && end.right.chunks === total.chunks && end.right.bytes === total.bytes &&
    end.right.digest === total.digest;
  return complete ? { type: "End", next } : { type: "Damaged", message: "Chunks are missing or out of order." };
}

/** Parses the totals from the last `SNAPSHOT_END` bytes of a file. */
export function readSnapshotEnd(bytes: Bytes): Either<string, Total> {
  const frame = frameAt(bytes, 0, SNAPSHOT_END);
  return frame.type === "Frame" ? readEnd(frame.payload) : E.left("it has no end");
}

/** The expected file size, given the header size and the totals. */
export function snapshotSize(header: number, { chunks, bytes }: Total): number {
  return header + bytes + chunks * (FRAME_HEADER + 1) + SNAPSHOT_END;
}

function readEnd(payload: Bytes): Either<string, Total> {
  if (payload.length !== SNAPSHOT_END - FRAME_HEADER || payload[0] !== END) return E.left("it has no end");
  const reader = new Reader(payload, 1);
  return E.right({ chunks: reader.f64(), bytes: reader.f64(), digest: reader.u32() });
}

function addChunk({ chunks, bytes, digest }: Total, chunk: Bytes, checksum: number): Total {
  return { chunks: chunks + 1, bytes: bytes + chunk.length, digest: crc32(bytesOf(checksum), digest) };
}

function bytesOf(checksum: number): Bytes {
  return Uint8Array.of(checksum, checksum >>> 8, checksum >>> 16, checksum >>> 24);
}

// ---- File names, which encode each file's origin and state ----

/** A parsed snapshot file name. */
export type SnapshotName =
  /** A complete snapshot. A received one is used for recovery only if the log records its installation. */
  | { readonly type: "Made" | "Received"; readonly at: EntryId }
  /** A local snapshot that is still being written. */
  | { readonly type: "Making" }
  /** A peer's snapshot that is still being received. */
  | { readonly type: "Incoming" };

/** The extension must not be `.snap`, because `jest -u` deletes such files. Releases up to 0.15.0 used it. */
export function completeName(type: "Made" | "Received" | "Replaced", { index, term }: EntryId): string {
  if (type === "Replaced") return `replaced-${index}-${term}.backup`;
  return `${type === "Made" ? "snapshot" : "received"}-${index}-${term}.snapshot`;
}

/** The temporary name of a local snapshot. `count` keeps concurrent ones apart. */
export function partialSnapshotName(count: number): string {
  return `making-${count}.part`;
}

/** The temporary name of an incoming snapshot. It is deterministic so that a transfer can resume. */
export function incomingName(from: NodeId, { index, term }: EntryId, size: number): string {
  return `incoming-${from}-${index}-${term}-${size}.part`;
}

/** Parses a file name, with either extension. Returns null if the file is not a snapshot. */
export function snapshotName(name: string): SnapshotName | null {
  const complete = /^(snapshot|received)-(0|[1-9]\d*)-(0|[1-9]\d*)\.snap(?:shot)?$/.exec(name);
  if (complete !== null) {
    const at = { index: Number(complete[2]), term: Number(complete[3]) };
    return { type: complete[1] === "snapshot" ? "Made" : "Received", at };
  }
  if (/^making-\d+\.part$/.test(name)) return { type: "Making" };
  return /^incoming-\d+-\d+-\d+-\d+\.part$/.test(name) ? { type: "Incoming" } : null;
}

/**
 * Whether a file with the name of the snapshot `at` is someone else's: it holds another snapshot, as a copy does, or has
 * neither the start nor the end of any. A blank file counts as our own, corrupt one if the log has the entry `at`.
 */
export function isStraySnapshot(folder: Folder, name: string, at: EntryId, isInLog: boolean): boolean {
  const file = folder.open(name);
  try {
    const head = readAt(file, 0, Math.min(file.size(), MAX_FRAME_BYTES));
    const header = readSnapshotHeader(head);
    if (header.type === "Header") return header.snapshot.index !== at.index || header.snapshot.term !== at.term;
    const hasEnd = E.isRight(readSnapshotEnd(readAt(file, Math.max(file.size() - SNAPSHOT_END, 0), SNAPSHOT_END)));
    const isOwnButBlank = isInLog && head.every((byte) => byte === 0);
    return !hasMagic(head, "snapshot") && !hasEnd && !isOwnButBlank;
  } finally {
    file.close();
  }
}

// ---- Reading and verifying a file ----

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

/** A finished snapshot file in the data directory. */
export interface CompleteSnapshot extends SnapshotEnds {
  readonly name: string;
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

/** A snapshot file or a backup. One that ignores the argument is only slower. */
export interface ChunkSource {
  chunks(isTransient?: boolean): AsyncIterable<Bytes>;
}

/** Reads the whole file, which verifies its checksums. Throws {@linkcode StorageFailure} on corruption. */
export async function verifyChunks(source: ChunkSource, signal?: AbortSignal): Promise<void> {
  for await (const _ of source.chunks(true)) if (signal?.aborted) return;
}

interface ReadOptions {
  /** The name of the file in errors. */
  readonly path: string;
  readonly pause: Pause;
  /** Whether the caller is done with each chunk before it takes the next. A new buffer costs more than its checksum. */
  readonly isTransient?: boolean;
}

/**
 * Yields the chunks of `file`, verifying checksums, order and count. Throws {@linkcode StorageFailure} on corruption.
 */
export async function* readChunks(
  file: Pick<DiskFile, "read">,
  { begin, size }: SnapshotEnds,
  { isTransient = false, path, pause }: ReadOptions,
): AsyncGenerator<Bytes, void, void> {
  const shared = isTransient ? new Uint8Array(Math.min(MAX_FRAME_BYTES, size)) : null;
  let total = NO_CHUNKS;
  let bytesSincePause = 0;
  for (let at = begin; at < size;) {
    const length = Math.min(MAX_FRAME_BYTES, size - at);
    const buffer = shared?.subarray(0, length) ?? new Uint8Array(length);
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
    bytesSincePause += read;
    if (bytesSincePause >= SLICE_BYTES) {
      bytesSincePause = 0;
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
  const file = folder.open(name);
  const path = folder.show(name);
  try {
    const ends = readEnds(file, path);
    if (E.isLeft(ends)) return ends;
    for await (const _ of readChunks(file, ends.right, { path, pause, isTransient: true }));
    return E.right(ends.right.snapshot);
  } catch (error) {
    if (isCorruption(error)) return E.left(error.reason);
    throw error;
  } finally {
    file.close();
  }
}
