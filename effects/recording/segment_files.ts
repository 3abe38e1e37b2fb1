// Manages a recording's segment files: appends to the newest and deletes the oldest.
//
// Files are never fsynced. A recording is a debugging aid, and may lose its last moments in a power failure.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../core/entry.ts";
import { type Disk, DiskError, type DiskFile, vacate } from "../base/disk/disk.ts";
import { contentOf } from "../base/disk/content_of.ts";
import type { Logger } from "../base/logging/logger.ts";
import { FORMATS } from "../wire/version.ts";
import { SegmentDecoder } from "./segment_decoder.ts";
import { segmentName, sequenceOf } from "./segment_name.ts";
import { orNull } from "../base/or_null.ts";

const LOCK_FILE = "lock";

/** Enough for the first record of a segment. */
const HEAD_BYTES = 1_024;

interface ClosedSegment {
  readonly name: string;
  readonly bytes: number;
}

/** The segment files in one recording's directory. */
export class SegmentFiles {
  #closed: ClosedSegment[] = [];
  /** The number of the next file. */
  #next = 1;
  /** The number of the file that was begun last. */
  #begun = 0;
  #name = "";
  #file: DiskFile | null = null;
  #written = 0;
  #unlock: (() => void) | null = null;

  readonly #disk: Disk;
  readonly #folder: string;
  readonly #logger: Logger;

  constructor(disk: Disk, folder: string, logger: Logger) {
    this.#disk = disk;
    this.#folder = folder;
    this.#logger = logger;
  }

  /** The size of the current segment. */
  get length(): number {
    return this.#written;
  }

  /** Locks the directory and lists the existing segments. Throws {@linkcode DiskError}. */
  open(): void {
    if (this.#unlock !== null) return;
    this.#disk.makeFolder(this.#folder);
    const lock = this.#disk.lock(this.#path(LOCK_FILE));
    if (O.isNone(lock)) {
      const which = this.#folder === "" ? "" : ` (${this.#folder})`;
      throw new DiskError("Failed", this.#folder, `Another process is recording into this directory${which}`);
    }
    this.#unlock = lock.value;
    const sequences = this.#ownSequences();
    this.#closed = sequences.map(segmentName).map((name) => ({ name, bytes: this.#sizeOf(name) }));
    this.#next = (sequences.at(-1) ?? 0) + 1;
  }

  /** The size on disk of the last closed segment, if any. Throws {@linkcode DiskError}. */
  found(): Option<number> {
    const last = this.#closed.at(-1);
    return last === undefined ? O.none : O.some(this.#sizeOf(last.name));
  }

  /** Begins a new file, and returns its number. Throws {@linkcode DiskError}. */
  begin(): number {
    this.end();
    const sequence = this.#next;
    this.#name = segmentName(sequence);
    // Numbers must be consecutive, so a stray file with this one has to move.
    if (sequence !== this.#begun) vacate(this.#disk, this.#folder, this.#name);
    this.#begun = sequence;
    this.#file = this.#disk.open(this.#path(this.#name), { create: true });
    this.#file.truncate(0); // a failed attempt may have left data
    this.#written = 0;
    this.#next++;
    return sequence;
  }

  /** Appends to the current segment. Throws {@linkcode DiskError}. */
  append(bytes: Bytes): void {
    if (this.#file === null) return;
    this.#file.write(bytes, this.#written);
    this.#written += bytes.length;
  }

  /** After a failed write, truncates the partial data and closes the segment. */
  abandon(): void {
    const file = this.#file;
    if (file === null) return;
    try {
      file.truncate(this.#written);
    } catch {
      // Readers will report the torn record.
    }
    if (this.#written === 0) this.#next--; // nothing was ever written, so the name can be used again
    this.end();
  }

  /**
   * Deletes the oldest segment if the total size exceeds the limit, and returns whether it did. Deletes one per call,
   * because large files take time. The last closed segment is always kept.
   */
  prune(maxBytes: number): boolean {
    const bytes = this.#closed.reduce((sum, { bytes }) => sum + bytes, this.#written);
    if (bytes <= maxBytes || this.#closed.length < 2) return false;
    try {
      this.#disk.remove(this.#path(this.#closed[0].name));
      this.#closed.shift();
      return true;
    } catch (error) {
      this.#logger.log("warn", "Cannot delete an old recording segment", { error: String(error) });
      return false;
    }
  }

  /** Closes the current segment. */
  end(): void {
    const file = this.#file;
    if (file === null) return;
    this.#file = null;
    if (this.#written > 0) this.#closed.push({ name: this.#name, bytes: this.#written });
    this.#written = 0;
    try {
      file.close();
    } catch (error) {
      this.#logger.log("warn", "Cannot close a recording segment", { error: String(error) });
    }
  }

  /** Closes the current segment and unlocks the directory. */
  close(): void {
    this.end();
    this.#unlock?.();
    this.#unlock = null;
  }

  /**
   * The numbers of this recording's segments, in order. A stray file may have a segment's name, such as a copy that is
   * named by a date. Its first record then states another number, and it is never deleted.
   */
  #ownSequences(): readonly number[] {
    const own = new Set<number>();
    const unfinished = new Set<number>();
    for (const name of this.#disk.list(this.#folder)) {
      const sequence = O.toUndefined(sequenceOf(name));
      if (sequence === undefined || name !== segmentName(sequence)) continue;
      const head = contentOf(this.#disk.open(this.#path(name)), HEAD_BYTES);
      const stated = statedSequence(head);
      if (stated === sequence) own.add(sequence);
      else if (stated === undefined && beginsLikeSegment(head)) unfinished.add(sequence);
    }
    return withAdjacent(own, unfinished).sort((a, b) => a - b);
  }

  #sizeOf(name: string): number {
    const file = this.#disk.open(this.#path(name));
    try {
      return file.size();
    } finally {
      file.close();
    }
  }

  #path(name: string): string {
    return this.#folder === "" ? name : `${this.#folder}/${name}`;
  }
}

/**
 * Adds the `unfinished` segments that continue the numbering of the `own` ones, or that begin it. A crash can leave a
 * segment without its first record, and only its number then shows that it belongs to this recording.
 */
function withAdjacent(own: ReadonlySet<number>, unfinished: ReadonlySet<number>): number[] {
  const all = new Set(own);
  if (unfinished.has(1)) all.add(1);
  // The loop also visits the numbers that it adds.
  for (const sequence of all) {
    if (unfinished.has(sequence - 1)) all.add(sequence - 1);
    if (unfinished.has(sequence + 1)) all.add(sequence + 1);
  }
  return [...all];
}

/** The number in the first record, if that can be read. */
function statedSequence(head: Bytes): number | undefined {
  const record = orNull(() => new SegmentDecoder("").push(head))?.at(0)?.record;
  return record?.type === "Segment" ? record.sequence : undefined;
}

/** A power failure can leave zeros in place of the first bytes. */
function beginsLikeSegment(head: Bytes): boolean {
  const { magic } = FORMATS.recording;
  return head.subarray(0, magic.length).every((byte, i) => byte === 0 || byte === magic.charCodeAt(i));
}
