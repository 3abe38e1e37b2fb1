// Manages the log's files: appends to the current segment, switches to the next when it is full, and deletes compacted
// ones. `segment.ts` has the layout of a file.
//
// A segment is first preallocated (`next_segment.ts`), then current, then previous until the switch is durable, and
// then closed until compaction makes it obsolete.
import type { DiskFile } from "../../../base/disk/disk.ts";
import { isUnlinked } from "../../../base/disk/unlinked.ts";
import { announcedLength, FRAME_HEADER } from "../../../wire/frame.ts";
import { Writer } from "../../../wire/writer.ts";
import type { Folder } from "../folder.ts";
import { frameChecksum } from "../file_header.ts";
import { isDiskFull, type StorageHealth } from "../health.ts";
import { StorageFailure } from "../storage.ts";
import { segmentKind } from "./list_segments.ts";
import { createSegment, NextSegment } from "./next_segment.ts";
import { beginRecord, recordAt, sealRecord } from "./record.ts";
import {
  SEGMENT_HEADER,
  type SegmentEnd,
  segmentHeader,
  segmentName,
  sequenceOf,
  writeSegmentFooter,
} from "./segment.ts";
import { ORIGIN } from "../../../../core/entry.ts";
import { writeBasePart } from "./record_parts.ts";

/** The segment that records are added to. */
export interface CurrentSegment {
  readonly sequence: number;
  readonly file: DiskFile;
  /** The log position of the segment's first byte. */
  readonly start: number;
  /** The file offset just past the last record. */
  readonly end: number;
  /** The checksum of its last record. */
  readonly chain: number;
  /** Whether the last record marks a clean shutdown. */
  readonly sealed: boolean;
}

/** The log metadata needed to start a new segment. */
export interface LogAtRotation {
  /** The fingerprint of the directory's identity. */
  readonly owner: number;
  /** The last index of the log. */
  readonly last: number;
  /** Writes the first record of the segment. */
  writeBase(writer: Writer): void;
}

/** The size of the first segment. Segments grow geometrically, so that a small log uses little disk space. */
const FIRST_SEGMENT = 1 << 16;

const GROWTH = 4;

/** The share of the volume's free space that a new segment may take. A state machine needs the rest to apply deletes. */
const MAX_FREE_SHARE = 1 / 4;

/** The preallocated size of the segment with this number. */
function segmentSize(sequence: number, maxBytes: number): number {
  return sequence > 16 ? maxBytes : Math.min(maxBytes, FIRST_SEGMENT * GROWTH ** (sequence - 1));
}

/** The previous segment, which stays open until the current one has been synced once. */
interface PreviousSegment extends SegmentEnd, ClosedSegment {
  readonly file: DiskFile;
  readonly isSynced: boolean;
}

export class Segments {
  readonly #folder: Folder;
  readonly #health: StorageHealth;
  readonly #maxBytes: number;
  /** The position up to which everything is durable. */
  synced: number;
  readonly #closed: ClosedSegments;
  #sequence: number;
  #file: DiskFile;
  #start: number;
  #end: number;
  #chain: number;
  /** The size at which the current segment is full. */
  #limit: number;
  /** The file offset just past the current segment's first record. */
  #baseEnd: number;
  #previous: PreviousSegment | null = null;
  /** Resolves when the previous segment's footer has been synced or has failed. */
  #footer: Promise<void> | null = null;
  #next: NextSegment | null = null;
  /** Whether the last record marks a clean shutdown. */
  #sealed: boolean;
  /** The buffer of `checkSoleWriter`. */
  readonly #nextHeader = new Uint8Array(FRAME_HEADER);

  /** Resumes appending to `current`, which must be durable up to its end. */
  constructor(
    folder: Folder,
    health: StorageHealth,
    maxBytes: number,
    { closed, current }: { readonly closed: readonly ClosedSegment[]; readonly current: CurrentSegment },
  ) {
    this.#folder = folder;
    this.#health = health;
    this.#maxBytes = maxBytes;
    this.#closed = new ClosedSegments(folder, closed);
    this.#sequence = current.sequence;
    this.#limit = Math.min(segmentSize(current.sequence, maxBytes), current.file.size());
    this.#file = current.file;
    this.#start = current.start;
    this.#baseEnd = current.end;
    this.#end = this.#baseEnd;
    this.#chain = current.chain;
    this.#sealed = current.sealed;
    this.synced = this.position;
  }

  /** The position of the next record. */
  get position(): number {
    return this.#start + this.#end;
  }

  /** The bytes that can be appended to the current segment without taking space from the volume. */
  get headroom(): number {
    return Math.max(0, this.#limit - this.#end);
  }

  /** Whether the current segment was deleted, moved or replaced. Writes to it still succeed. */
  isUnlinked(isQuick = false): boolean {
    return isUnlinked(this.#file, isQuick);
  }

  /** The checksum of the last record. */
  get chain(): number {
    return this.#chain;
  }

  /** The number of the current segment. */
  get sequence(): number {
    return this.#sequence;
  }

  /** Whether the switch from this segment to the next is durable. */
  isClosed(sequence: number): boolean {
    return this.#sequence > sequence + (this.#previous === null ? 0 : 1);
  }

  /** The index whose compaction makes all closed segments obsolete. */
  get lastClosedIndex(): number {
    return this.#closed.lastIndex;
  }

  hasObsolete(index: number): boolean {
    return this.#closed.hasObsolete(index);
  }

  /** Preallocates a slice of the next segment. Once that is complete, the segment `sequence` counts as full. */
  endEarly(sequence: number): Promise<void> {
    if (this.#sequence > sequence) return Promise.resolve();
    const next = this.#preallocate(1);
    if (next.isReady) this.#limit = Math.min(this.#limit, this.#end);
    return next.settle();
  }

  /** The files of the earlier segments that the log still needs. */
  get closedNames(): readonly string[] {
    return this.#closed.names;
  }

  /**
   * Throws if another process has continued the log, which happens on a file system whose locks do not exclude. Every start
   * appends a record, so the process that was first finds that before it would overwrite it.
   */
  checkSoleWriter(): void {
    const header = this.#nextHeader;
    if (this.#file.read(header, this.#end) < header.length || header.every((byte) => byte === 0)) return;
    const length = announcedLength(header, this.#file.size() - this.#end);
    if (typeof length !== "number") return;
    const bytes = new Uint8Array(FRAME_HEADER + length);
    this.#file.read(bytes, this.#end);
    const record = recordAt(bytes, 0);
    if (record?.previous !== this.#chain || record.position !== this.position) return;
    const path = this.#folder.show(segmentName(this.#sequence));
    const message = `Another process has written to ${path} although this one holds the lock, so file locks do not ` +
      "exclude processes on this file system. Give each node its own directory on a local disk.";
    throw new StorageFailure({ type: "Locked", path, message });
  }

  /** Seals the record in `writer` and writes it to the current segment. */
  append(writer: Writer): void {
    this.checkSoleWriter();
    const { position, synced } = this;
    const previous = this.#chain;
    const record = sealRecord(writer, { previous, position, synced });
    this.#write(record);
    this.#chain = frameChecksum(record, 0);
    this.#end += record.length;
    this.#sealed = false;
    this.#preallocateNext();
  }

  /** Switches to the next segment if the current one is full and the next is preallocated. */
  rotate(writer: Writer, log: LogAtRotation): void {
    const next = this.#next;
    const chain = this.#chain;
    const end = this.#end;
    if (end < this.#limit || next === null || !next.isReady || this.#previous !== null) return;
    this.checkSoleWriter();
    const { sequence, size, file } = next;
    const start = this.position;
    file.write(segmentHeader({ sequence, chain, owner: log.owner, start, size }), 0);

    const { last } = log;
    this.#previous = {
      file: this.#file,
      sequence: this.#sequence,
      start: this.#start,
      end,
      chain,
      last,
      isSynced: false,
    };
    this.#sequence = sequence;
    this.#limit = size;
    this.#file = file;
    this.#start = start;
    this.#end = SEGMENT_HEADER;
    this.#next = null;

    beginRecord(writer);
    log.writeBase(writer);
    this.append(writer);
    this.#baseEnd = this.#end;
  }

  /** Resolves when everything that was added before `rotate` is durable. */
  async sync(): Promise<void> {
    const { position } = this;
    const previous = this.#previous;
    if (previous === null || previous.isSynced) {
      await this.#syncUpTo(position, this.#file);
      this.#finishPrevious();
    } else {
      await this.#syncUpTo(this.#start, previous.file);
      this.#closePrevious();
    }
  }

  /** Call when a snapshot at `index` replaces the log, which makes all earlier segments obsolete. */
  replaced(index: number): void {
    const previous = this.#previous;
    this.#closed.replaced(index);
    if (previous !== null) this.#previous = { ...previous, last: Math.min(previous.last, index) };
  }

  /** Deletes at most one segment that durable compaction up to `index` has made obsolete. */
  removeOne(index: number): void {
    // The last closed segment holds the only durable copy of the metadata until the current one's first record is synced.
    if (this.#closed.count === 1 && this.synced < this.#start + this.#baseEnd) return;
    if (this.#closed.hasObsolete(index) && !this.isUnlinked()) this.#closed.removeFirst();
  }

  /** Appends the empty record that marks a clean shutdown, unless the log already ends with one. */
  seal(writer: Writer): void {
    if (this.#sealed) return;
    beginRecord(writer);
    this.append(writer);
    this.#sealed = true;
  }

  /** Waits for background syncs and closes the files. */
  async close(): Promise<void> {
    await this.#next?.settle();
    await this.#footer;
    this.#next?.file.close();
    this.#previous?.file.close();
    this.#file.close();
  }

  // A record that extends the file needs the space more than the next segment does.
  #write(record: Uint8Array): void {
    try {
      this.#file.write(record, this.#end);
    } catch (error) {
      if (!isDiskFull(error) || this.#next === null) throw error;
      this.#next.release();
      this.#file.write(record, this.#end);
    }
  }

  async #syncUpTo(position: number, file: DiskFile): Promise<void> {
    if (position > this.synced) await file.sync();
    this.synced = position;
  }

  // Reads `#previous` again, because a snapshot may have replaced the log during the sync.
  #closePrevious(): void {
    const previous = this.#previous;
    if (previous === null) return;
    this.#closed.add(previous);
    this.#previous = { ...previous, isSynced: true };
  }

  #finishPrevious(): void {
    const previous = this.#previous;
    const footer = this.#footer;
    if (previous === null) return;
    this.#previous = null;
    this.#footer = this.#writeFooter(previous, footer);
  }

  // Runs in the background. The next storage operation reports a failure.
  async #writeFooter(segment: PreviousSegment, before: Promise<void> | null): Promise<void> {
    try {
      writeSegmentFooter(segment.file, segment, this.synced);
      await segment.file.sync();
    } catch (error) {
      this.#health.fail(error);
    }
    segment.file.close();
    await before;
  }

  #sizeOfNext(): number {
    const size = segmentSize(this.#sequence + 1, this.#maxBytes);
    if (size <= GROWTH * FIRST_SEGMENT) return size; // too small to matter
    const share = MAX_FREE_SHARE * (this.#folder.space()?.freeBytes ?? Infinity);
    const fitting = Math.max(1, Math.floor(share / FIRST_SEGMENT)) * FIRST_SEGMENT;
    return Math.min(size, fitting);
  }

  // Preallocation starts when the current segment is half full and finishes at three quarters.
  #preallocateNext(): void {
    const half = this.#limit / 2;
    if (this.#end < half) return;
    // Without its directory, the node must keep running, so the current segment grows instead.
    if (this.#next === null && this.isUnlinked()) return;
    try {
      this.#preallocate((this.#end - half) / (half / 2));
    } catch (error) {
      if (!isDiskFull(error)) throw error; // The next append tries again.
    }
  }

  #preallocate(share: number): NextSegment {
    try {
      this.#next ??= new NextSegment(this.#folder, this.#health, this.#sequence + 1, this.#sizeOfNext());
      this.#next.advance(share);
      return this.#next;
    } catch (error) {
      if (isDiskFull(error)) this.#next?.release(); // A partial file is useless.
      throw error;
    }
  }
}

/** Durably creates the first segment, after removing the leftovers of an interrupted attempt. */
export async function createLog(folder: Folder, maxBytes: number): Promise<CurrentSegment> {
  for (const name of folder.list()) {
    if (sequenceOf(name) > 0 && ["own", "blank"].includes(segmentKind(folder, name))) folder.remove(name);
  }
  const sequence = 1;
  const size = segmentSize(sequence, maxBytes);
  const file = createSegment(folder, sequence);
  try {
    file.write(new Uint8Array(size), 0);
    await file.sync();
    const writer = new Writer();
    beginRecord(writer);
    writeBasePart(writer, { compacted: ORIGIN, covered: ORIGIN, last: ORIGIN });
    const record = sealRecord(writer, { previous: 0, position: SEGMENT_HEADER, synced: 0 });
    file.write(segmentHeader({ sequence, chain: 0, owner: 0, start: 0, size }), 0);
    file.write(record, SEGMENT_HEADER);
    await file.sync();
    folder.sync();
    const end = SEGMENT_HEADER + record.length;
    return { sequence, file, start: 0, end, chain: frameChecksum(record, 0), sealed: false };
  } catch (error) {
    file.close();
    throw error;
  }
}

/** A segment that is no longer appended to. */
export interface ClosedSegment {
  readonly sequence: number;
  /** The last log index when the segment was closed. It can be deleted once that index is compacted. */
  readonly last: number;
}

/** The closed segments, oldest first. */
class ClosedSegments {
  readonly #folder: Folder;
  #segments: readonly ClosedSegment[];

  constructor(folder: Folder, segments: readonly ClosedSegment[]) {
    this.#folder = folder;
    this.#segments = segments;
  }

  get count(): number {
    return this.#segments.length;
  }

  get lastIndex(): number {
    return Math.max(0, ...this.#segments.map(({ last }) => last));
  }

  get names(): readonly string[] {
    return this.#segments.map(({ sequence }) => segmentName(sequence));
  }

  add({ sequence, last }: ClosedSegment): void {
    this.#segments = [...this.#segments, { sequence, last }];
  }

  /** Call when a snapshot at `index` replaces the log, which makes all earlier segments obsolete. */
  replaced(index: number): void {
    this.#segments = this.#segments.map(({ sequence, last }) => ({ sequence, last: Math.min(last, index) }));
  }

  /** Whether compaction up to `index` has made the oldest segment obsolete. */
  hasObsolete(index: number): boolean {
    return this.#segments.length > 0 && this.#segments[0].last <= index;
  }

  removeFirst(): void {
    this.#folder.remove(segmentName(this.#segments[0].sequence));
    this.#segments = this.#segments.slice(1);
  }
}
