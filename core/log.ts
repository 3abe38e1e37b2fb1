// The replicated log (§5.3), as a persistent data structure.
//
// Entries are stored in chunks of 16, and full chunks in blocks of 256. No array is written once it is part of a log:
// an append copies the unfinished chunk, and each 16th entry also copies the last block and the list of blocks. With a
// million entries, that is about 30 words for each entry. A lookup takes three steps, and versions share the rest.
//
// An entry's place depends only on its index: entries 1 to 16 form a chunk, 17 to 32 the next, and so on. Compaction
// drops whole blocks, and blanks the places of the other compacted entries. Two logs with the same snapshot position
// and entries therefore have the same layout, however they were made, and compare as deeply equal.
import { equalBytes } from "./bytes.ts";
import { type Entry, type EntryId, ORIGIN } from "./entry.ts";
import type { Snapshot } from "./snapshot.ts";

const CHUNK_SIZE = 16;
const CHUNKS_PER_BLOCK = 256;
const ENTRIES_PER_BLOCK = CHUNK_SIZE * CHUNKS_PER_BLOCK;

/** A compacted entry is null. A full chunk that has only compacted entries is empty. */
type Chunk = readonly (Entry | null)[];
type Blocks = readonly (readonly Chunk[])[];

/** The part of a log that changes only when a chunk fills up, or when the log is truncated or compacted. */
interface Body {
  /** The position just before the first entry. */
  readonly snapshot: EntryId;
  /** The index at which the first block begins. An entry's distance from it is the entry's slot. */
  readonly base: number;
  /** The full chunks. */
  readonly blocks: Blocks;
}

/**
 * An immutable log: the entries from `first` to `last`, after a snapshot. Logs with the same contents are deeply equal.
 *
 * @category Reducer state
 */
export class Log {
  /** The entries of the latest append, which `slice` returns without a copy. Deep equality ignores `#` fields. */
  readonly #latest: readonly Entry[];
  /** The tail of the log to whose end `#latest` was appended. It identifies that log, but does not keep it alive. */
  readonly #previousTail: Chunk | null;

  private constructor(
    private readonly body: Body,
    /** The entries after the last full chunk. */
    private readonly tail: Chunk,
    /** The index of the last entry, or of the snapshot if the log is empty. */
    readonly lastIndex: number,
    private readonly lastTerm: number,
    latest: readonly Entry[] = [],
    previousTail: Chunk | null = null,
  ) {
    this.#latest = latest;
    this.#previousTail = previousTail;
  }

  /** An empty log that starts after `snapshot`. */
  static after(snapshot: EntryId = ORIGIN): Log {
    // A host may pass a whole `Snapshot`. Its data must not travel in the `prev` of an `Append`.
    const { index, term } = snapshot;
    const firstSlot = index % ENTRIES_PER_BLOCK;
    const compacted: readonly Chunk[] = Array.from({ length: chunkOf(firstSlot) }, () => []);
    const blocks = compacted.length === 0 ? [] : [compacted];
    const tail = Array.from({ length: firstSlot % CHUNK_SIZE }, () => null);
    return new Log({ snapshot: { index, term }, base: index + 1 - firstSlot, blocks }, tail, index, term);
  }

  /** A log of `entries`, which follow `snapshot` without gaps. `start` refuses a log that has a gap. */
  static of(snapshot: EntryId, entries: readonly Entry[]): Log {
    return Log.after(snapshot).writeFrom(snapshot.index + 1, entries);
  }

  /** The index and term of the last compacted entry (§7). */
  get snapshot(): EntryId {
    return this.body.snapshot;
  }

  /** The index and term of the last entry, or of the snapshot if the log is empty. */
  get last(): EntryId {
    return { index: this.lastIndex, term: this.lastTerm };
  }

  /** The first index after the snapshot. */
  get first(): number {
    return this.snapshot.index + 1;
  }

  /** The number of entries after the snapshot. */
  get length(): number {
    return this.lastIndex - this.snapshot.index;
  }

  /** Whether the log has an entry at `index`. */
  has(index: number): boolean {
    return this.slotAt(index)?.index === index;
  }

  /** Whether the term at `index` is known, from an entry or from the snapshot. */
  knows(index: number): boolean {
    return index >= this.snapshot.index && index <= this.lastIndex && Number.isInteger(index);
  }

  /** The term at `index`, or 0 where it is not known. */
  termAt(index: number): number {
    if (index === this.lastIndex) return this.lastTerm;
    if (index === this.snapshot.index) return this.snapshot.term;
    return this.knows(index) ? this.at(index).term : 0;
  }

  /** The index and term at `index`. Throws a `RangeError` unless `knows(index)`. */
  idAt(index: number): EntryId {
    if (index === this.lastIndex) return this.last;
    return index === this.snapshot.index ? this.snapshot : { index, term: this.at(index).term };
  }

  /** Whether this log has an entry at `index` with `term` (the Log Matching Property, §5.3). */
  matches(index: number, term: number): boolean {
    return this.knows(index) && this.termAt(index) === term;
  }

  /** Whether a log that ends at `theirs` is at least as up-to-date as this one (§5.4.1). */
  isUpToDate(theirs: EntryId): boolean {
    return theirs.term > this.last.term || (theirs.term === this.last.term && theirs.index >= this.last.index);
  }

  /** The entry at `index`. Throws a `RangeError` unless `has(index)`. */
  at(index: number): Entry {
    const entry = this.slotAt(index);
    if (entry?.index !== index) throw this.missing(index);
    return entry;
  }

  /** The entries from `from` to `to`, inclusive. Throws a `RangeError` if the log lacks one of them. */
  slice(from: number, to: number): readonly Entry[] {
    if (from > to) return [];
    const latest = this.#latest;
    const isLatestAppend = to === this.lastIndex && latest.length === to - from + 1 && latest[0].index === from;
    if (isLatestAppend) return latest;
    // The negated comparison also rejects NaN.
    if (!(from >= this.first)) throw this.missing(from);
    if (!this.knows(to)) throw this.missing(to);
    const entries = new Array<Entry>(to - from + 1);
    for (let index = from; index <= to; index++) entries[index - from] = this.at(index);
    return entries;
  }

  /** The entries starting at `from`, up to `maxSize` bytes in total. The first entry is included whatever its size. */
  page(from: number, maxSize: number): readonly Entry[] {
    const last = this.lastIndex;
    if (maxSize === Infinity || from >= last) return this.slice(from, last);
    let to = from;
    let size = this.at(from).size;
    while (to < last) {
      size += this.at(to + 1).size;
      if (size > maxSize) break;
      to++;
    }
    return this.slice(from, to);
  }

  /** The entries that were appended to `before` to make this log: the first one that `before` lacks, and all later ones. */
  entriesSince(before: Log): readonly Entry[] {
    if (this === before) return [];
    return this.#previousTail === before.tail ? this.#latest : this.slice(this.firstNotIn(before), this.lastIndex);
  }

  /** The length of the prefix of `entries` that this log already contains. The rest conflict or are new (§5.3). */
  agreement(entries: readonly Entry[]): number {
    let count = 0;
    while (count < entries.length && this.matches(entries[count].index, entries[count].term)) count++;
    return count;
  }

  /** The last position up to `index` whose term is at most `term`; term 0 where the term is not known (end of §5.3). */
  lastWithTermUpTo(term: number, index: number): EntryId {
    for (let i = index; i > 0; i--) {
      if (!this.knows(i)) return { index: i, term: 0 };
      const ours = this.termAt(i);
      if (ours <= term) return { index: i, term: ours };
    }
    return ORIGIN;
  }

  /**
   * Appends consecutive entries, first truncating any existing entries from their first index on. Throws a `RangeError`
   * unless the log knows the index before them.
   */
  append(entries: readonly Entry[]): Log {
    if (entries.length === 0) return this;
    const { index } = entries[0];
    if (!this.knows(index - 1)) throw this.missing(index - 1);
    return this.writeFrom(index, entries);
  }

  /** Discards the entries up to `index`, inclusive (§7). Throws a `RangeError` if `index` is beyond the log. */
  compact(index: number): Log {
    if (index <= this.snapshot.index) return this;
    const snapshot = this.idAt(index);
    if (index === this.lastIndex) return Log.after(snapshot);
    const droppedBlocks = blockOf(index + 1 - this.body.base);
    const base = this.body.base + droppedBlocks * ENTRIES_PER_BLOCK;
    const blocks = this.body.blocks.slice(droppedBlocks)
      .map((block, i) => i === 0 ? block.map((chunk) => withoutEntriesUpTo(index, chunk)) : block);
    const tail = withoutEntriesUpTo(index, this.tail);
    return new Log({ snapshot, base, blocks }, tail, this.lastIndex, this.lastTerm);
  }

  /** An empty log that starts after a received snapshot (§7). */
  restore(snapshot: Snapshot): Log {
    return Log.after(snapshot);
  }

  /** Replaces the entries from `first` on, which is at most one after the last index. */
  private writeFrom(first: number, entries: readonly Entry[]): Log {
    if (entries.length === 0) return this;
    const { snapshot, base } = this.body;
    const slot = first - base;
    // If `first` lies in a full chunk, that chunk becomes the tail, and all later chunks are dropped.
    const truncated = fullChunk(this.body.blocks, slot);
    let blocks = truncated === undefined ? this.body.blocks : chunksBefore(this.body.blocks, slot);
    let tail = join(truncated ?? this.tail, slot % CHUNK_SIZE, entries);
    // Full chunks move from the tail to the blocks.
    if (tail.length >= CHUNK_SIZE) {
      const full = tail.length - tail.length % CHUNK_SIZE;
      for (let at = 0; at < full; at += CHUNK_SIZE) blocks = withChunk(blocks, tail.slice(at, at + CHUNK_SIZE));
      tail = tail.slice(full);
    }
    const body = blocks === this.body.blocks ? this.body : { snapshot, base, blocks };
    const previousTail = first > this.lastIndex ? this.tail : null;
    return new Log(body, tail, first + entries.length - 1, entries[entries.length - 1].term, entries, previousTail);
  }

  /** The first index of this log that `other` has neither compacted nor filled with the same entry. */
  private firstNotIn(other: Log): number {
    const first = Math.max(this.first, other.first);
    const last = Math.min(this.lastIndex, other.lastIndex);
    // Logs that share a chunk also share all earlier ones, so only the chunks after it need to be compared.
    let start = last + 1 - last % CHUNK_SIZE; // the start of the chunk that holds the index after `last`
    while (start > first && this.chunkAt(start - 1) !== other.chunkAt(start - 1)) start -= CHUNK_SIZE;
    for (; start <= last; start += CHUNK_SIZE) {
      const ours = this.chunkAt(start);
      const theirs = other.chunkAt(start);
      const end = Math.min(CHUNK_SIZE, last + 1 - start);
      for (let i = Math.max(first - start, 0); i < end; i++) if (!isSameEntry(ours[i], theirs[i])) return start + i;
    }
    return Math.max(first, last + 1);
  }

  /** The chunk that has the place of `index`. It is the tail for any index outside the full chunks. */
  private chunkAt(index: number): Chunk {
    return fullChunk(this.body.blocks, index - this.body.base) ?? this.tail;
  }

  /** What is stored in the place of `index`. For an index outside the log, that may be another entry. */
  private slotAt(index: number): Entry | null | undefined {
    return this.chunkAt(index)[(index - this.body.base) % CHUNK_SIZE];
  }

  /** The error for an index outside the log. */
  private missing(index: number): RangeError {
    const contents = this.length === 0
      ? `It is empty after index ${this.lastIndex}`
      : `It has the indexes ${this.first} to ${this.lastIndex}`;
    return new RangeError(`The log has no entry at index ${index}. ${contents}.`);
  }
}

/** The number of the block that contains `slot`. */
function blockOf(slot: number): number {
  return Math.floor(slot / ENTRIES_PER_BLOCK);
}

/** The position within its block of the chunk that contains `slot`. */
function chunkOf(slot: number): number {
  return Math.floor(slot / CHUNK_SIZE) % CHUNKS_PER_BLOCK;
}

/** The chunk that contains `slot`, unless the slot is in the tail. */
function fullChunk(blocks: Blocks, slot: number): Chunk | undefined {
  return blocks[blockOf(slot)]?.[chunkOf(slot)];
}

/** The chunks before the one that contains `slot`. */
function chunksBefore(blocks: Blocks, slot: number): Blocks {
  const whole = blocks.slice(0, blockOf(slot));
  return chunkOf(slot) === 0 ? whole : [...whole, blocks[blockOf(slot)].slice(0, chunkOf(slot))];
}

function withChunk(blocks: Blocks, chunk: Chunk): Blocks {
  const last = blocks.at(-1);
  return last === undefined || last.length === CHUNKS_PER_BLOCK
    ? [...blocks, [chunk]]
    : blocks.with(-1, last.concat([chunk]));
}

/** The first `length` entries of `chunk`, followed by `entries`. A loop is several times faster than `concat` here. */
function join(chunk: Chunk, length: number, entries: readonly Entry[]): Chunk {
  const joined = new Array<Entry | null>(length + entries.length);
  for (let i = 0; i < length; i++) joined[i] = chunk[i];
  for (let i = 0; i < entries.length; i++) joined[length + i] = entries[i];
  return joined;
}

/** Blanks the compacted entries, which would otherwise keep their data alive. */
function withoutEntriesUpTo(index: number, chunk: Chunk): Chunk {
  const isKept = (entry: Entry | null): boolean => entry !== null && entry.index > index;
  if (chunk.length === 0 || isKept(chunk[0])) return chunk;
  return isKept(chunk[chunk.length - 1]) ? chunk.map((entry) => isKept(entry) ? entry : null) : [];
}

function isSameEntry(a: Entry | null, b: Entry | null): boolean {
  return a === b || (a !== null && b !== null && a.term === b.term && a.type === b.type && equalBytes(a.data, b.data));
}
