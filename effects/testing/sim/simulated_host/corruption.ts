// Chooses where on a simulated disk to flip a bit, and compares what a node recovers afterwards. A choice is made by
// `where`, a fraction from 0 to 1, so that a plan can fix it before the files exist.
import { contentOf } from "../../../base/disk/content_of.ts";
import type { Log } from "../../../../core/log.ts";
import type { Disk } from "../../../base/disk/disk.ts";
import type { MemoryDisk } from "../../../base/disk/memory_disk.ts";
import { firstReplaced } from "../../../checks/invariants/mod.ts";
import { equalBytes } from "../../../base/bytes.ts";
import { DATA_DIR } from "./inspect.ts";
import * as O from "fp-ts/lib/Option.js";
import type { EntryId } from "../../../../core/entry.ts";
import { LogMetadata } from "../../../runtime/storage/log/log_metadata.ts";
import { readParts } from "../../../runtime/storage/log/record_parts.ts";
import { intactRecords } from "../../../runtime/storage/log/segment.ts";
import { Reader } from "../../../wire/reader.ts";

/** A byte on a disk. */
export interface ByteLocation {
  readonly path: string;
  readonly offset: number;
}

const SEGMENT_FILES = /\.seg$/;
/** The number of bytes at the end of the log that count as its tail: roughly one record. */
const TAIL_BYTES = 40;

/** Maps `where`, from 0 to 1, to a written byte of the files that match `pattern`. Returns null if there is none. */
export function pickByte(disk: MemoryDisk, where: number, pattern = /./): ByteLocation | null {
  const files = writtenFiles(disk, pattern);
  let offset = Math.floor(where * files.reduce((sum, { size }) => sum + size, 0));
  for (const { path, size } of files) {
    if (offset < size) return { path, offset };
    offset -= size;
  }
  return null;
}

export function pickSnapshotByte(disk: MemoryDisk, where: number): ByteLocation | null {
  return pickByte(disk, where, /\.snapshot$/);
}

/** A byte near the end of the log, where corruption most resembles a torn write. */
export function pickLogTailByte(disk: MemoryDisk, where: number): ByteLocation | null {
  const last = writtenFiles(disk, SEGMENT_FILES).findLast(({ size }) => size > TAIL_BYTES);
  return last === undefined ? null : { path: last.path, offset: last.size - 1 - Math.floor(where * TAIL_BYTES) };
}

/** A byte in a log record that holds the entries `first` to `last`. */
export interface EntryRecord extends ByteLocation {
  readonly first: number;
  readonly last: number;
}

/**
 * The records whose loss leaves no doubt about the log, even without a sync point: the entries around them have their
 * term, and later records hold a vote and show that they were synced.
 */
export function entryRecords(disk: MemoryDisk): readonly EntryRecord[] {
  const records = writtenFiles(disk, SEGMENT_FILES).flatMap(({ path }) => recordsIn(disk, path));
  const withEntries = records.filter(({ entries }) => entries.length > 0);
  const lastVote = records.findLast(({ hasVote }) => hasVote)?.position ?? 0;
  const synced = Math.max(0, ...records.map((record) => record.synced));
  return withEntries.flatMap(({ entries, isPlain, next, path, position, size }, i) => {
    const before = withEntries[i - 1]?.entries.at(-1);
    const after = withEntries[i + 1]?.entries[0];
    const isWithinTerm = before !== undefined && before.term === after?.term;
    const isKnownSynced = position < lastVote && position + size <= synced;
    if (!isPlain || !isWithinTerm || !isKnownSynced) return [];
    const middle = next - (size >> 1);
    return [{ path, offset: middle, first: entries[0].index, last: entries[entries.length - 1].index }];
  });
}

/** The intact records of a log segment, with a summary of what each holds. A plain one has no peers and no compaction. */
function recordsIn(disk: MemoryDisk, path: string) {
  const bytes = contentOf(disk.open(path));
  return [...intactRecords(bytes, 0, { start: null, min: 0 })].map((record) => {
    const entries: EntryId[] = [];
    const parts = Object.assign(new LogMetadata(), { entry: (entry: EntryId) => void entries.push(entry) });
    readParts(new Reader(record.parts), parts);
    const isPlain = parts.peers.size === 0 && parts.position.compacted.index === 0;
    return { ...record, path, entries, isPlain, hasVote: O.isSome(parts.hard) };
  });
}

/** Crashes a host at a moment when the operating system has just written its sync point to disk. */
export async function crashKeepingMark<A>(host: { readonly disk: MemoryDisk; holdDown(): A }): Promise<A> {
  const path = `${DATA_DIR}/synced`;
  const mark = host.disk.list(DATA_DIR).includes("synced") ? contentOf(host.disk.open(path)) : null;
  const held = host.holdDown();
  if (mark === null) return held;
  const file = host.disk.open(path);
  file.write(mark, 0);
  await file.sync();
  return held;
}

/** Sizes exclude the zeros that log segments are preallocated with. */
function writtenFiles(disk: MemoryDisk, pattern: RegExp): readonly { readonly path: string; readonly size: number }[] {
  return disk.list(DATA_DIR).filter((name) => pattern.test(name)).map((name) => {
    const path = `${DATA_DIR}/${name}`;
    return { path, size: contentOf(disk.open(path)).findLastIndex((byte) => byte !== 0) + 1 };
  });
}

/** The index of the first entry that differs between the logs, or null. */
export function firstAlteredIndex(before: Log, after: Log): number | null {
  const index = firstReplaced(before, after);
  return index > 0 && index <= after.last.index ? index : null;
}

/** Whether both disks have identical data directories. */
export function haveSameFiles(a: Disk, b: Disk): boolean {
  const names = a.list(DATA_DIR);
  if (names.join() !== b.list(DATA_DIR).join()) return false;
  return names.every((name) =>
    equalBytes(contentOf(a.open(`${DATA_DIR}/${name}`)), contentOf(b.open(`${DATA_DIR}/${name}`)))
  );
}
