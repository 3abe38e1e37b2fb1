// The replicated log (§5.3), as a persistent data structure.
//
// Entries are stored in chunks of 16, and full chunks in blocks of 256. No array is written once it is part of a log:
// an append copies the unfinished chunk, and each 16th entry also copies the last block and the list of blocks. With a
// million entries, that is about 30 words for each entry. A lookup takes three steps, and versions share the rest.
import { type Entry, type EntryId, NO_ENTRIES, ORIGIN } from "./entry.ts";
import type { Snapshot } from "./snapshot.ts";

const CHUNK_SIZE = 16;
const BLOCK_SIZE = 256;

type Chunk = readonly Entry[];
type Blocks = readonly (readonly Chunk[])[];

/** The part of a log that changes only when a chunk fills up, or when the log is truncated or compacted. */
interface Body {
  /** The position just before the first entry. */
  readonly snapshot: EntryId;
  /** The index of slot 0, the start of the first block. */
  readonly base: number;
  /** The full chunks. */
  readonly blocks: Blocks;
}

/**
 * An immutable log: the entries from `first` to `last`, after a snapshot. It uses `private` instead of `#` fields so
 * that deep equality checks see the entries.
 *
 * @category Reducer state
 */
export class Log {
  private constructor(
    private readonly body: Body,
    /** The entries after the last full chunk. */
    private readonly tail: Chunk,
    /** The index of the last entry, or of the snapshot if the log is empty. */
    readonly lastIndex: number,
    private readonly lastTerm: number,
    /** The entries appended by the operation that created this version. They must be persisted. */
    readonly written: readonly Entry[],
  ) {}

  /** An empty log that starts after `snapshot`. */
  static after(snapshot: EntryId = ORIGIN): Log {
    // A host may pass a whole `Snapshot`. Its data must not travel in the `prev` of an `Append`.
    const { index, term } = snapshot;
    return new Log({ snapshot: { index, term }, base: index + 1, blocks: [] }, NO_ENTRIES, index, term, NO_ENTRIES);
  }

  /** A log of `entries`, which follow `snapshot` without gaps. */
  static of(snapshot: EntryId, entries: readonly Entry[]): Log {
    return Log.after(snapshot).append(entries);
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

  /** Whether the term at `index` is known, from an entry or from the snapshot. */
  knows(index: number): boolean {
    return index >= this.snapshot.index && index <= this.lastIndex;
  }

  /** The term at `index`, or 0 where it is not known. */
  termAt(index: number): number {
    if (index === this.lastIndex) return this.lastTerm;
    if (index === this.snapshot.index) return this.snapshot.term;
    return this.knows(index) ? this.at(index).term : 0;
  }

  /** The index and term at `index`. Requires `knows(index)`. */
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

  /** The entry at `index`, which must be between `first` and `lastIndex`. */
  at(index: number): Entry {
    const slot = index - this.body.base;
    return (fullChunk(this.body.blocks, slot) ?? this.tail)[slot % CHUNK_SIZE];
  }

  /** The entries from `from` to `to`, inclusive. Both must be in the log. */
  slice(from: number, to: number): readonly Entry[] {
    if (from > to) return NO_ENTRIES;
    const { written } = this;
    if (written.length === to - from + 1 && written[0].index === from) return written;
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
    while (to < last && (size += this.at(to + 1).size) <= maxSize) to++;
    return this.slice(from, to);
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

  /** Appends consecutive entries, first truncating any existing entries from their first index on. */
  append(entries: readonly Entry[]): Log {
    if (entries.length === 0) return this;
    const { snapshot, base } = this.body;
    const slot = entries[0].index - base;
    const truncated = fullChunk(this.body.blocks, slot);
    let blocks = truncated === undefined ? this.body.blocks : chunksBefore(this.body.blocks, slot);
    let tail = join(truncated ?? this.tail, slot % CHUNK_SIZE, entries);
    if (tail.length >= CHUNK_SIZE) {
      const full = tail.length - tail.length % CHUNK_SIZE;
      for (let at = 0; at < full; at += CHUNK_SIZE) blocks = withChunk(blocks, tail.slice(at, at + CHUNK_SIZE));
      tail = tail.slice(full);
    }
    const { index, term } = entries[entries.length - 1];
    return new Log(blocks === this.body.blocks ? this.body : { snapshot, base, blocks }, tail, index, term, entries);
  }

  /** Discards the entries up to `index`, inclusive (§7). Requires `knows(index)`. */
  compact(index: number): Log {
    if (index <= this.snapshot.index) return this;
    const snapshot: EntryId = { index, term: this.termAt(index) };
    if (index === this.lastIndex) return Log.after(snapshot);
    const gone = blockOf(index + 1 - this.body.base);
    const base = this.body.base + gone * BLOCK_SIZE * CHUNK_SIZE;
    // The first block keeps its slots. Its discarded entries are replaced, or they would keep their data alive.
    const first = this.at(index + 1);
    const release = (chunk: Chunk): Chunk => {
      if (chunk.length === 0 || chunk[0].index > index + 1) return chunk;
      const isDiscarded = chunk[chunk.length - 1].index <= index;
      return isDiscarded ? NO_ENTRIES : chunk.map((entry) => entry.index > index ? entry : first);
    };
    const blocks = this.body.blocks.slice(gone).map((block, i) => i === 0 ? block.map(release) : block);
    return new Log({ snapshot, base, blocks }, release(this.tail), this.lastIndex, this.lastTerm, NO_ENTRIES);
  }

  /** An empty log that starts after a received snapshot (§7). */
  restore(snapshot: Snapshot): Log {
    return Log.after(snapshot);
  }
}

/** The number of the block that contains `slot`, an offset from `base`. */
function blockOf(slot: number): number {
  return Math.floor(slot / (BLOCK_SIZE * CHUNK_SIZE));
}

/** The position within its block of the chunk that contains `slot`. */
function chunkOf(slot: number): number {
  return Math.floor(slot / CHUNK_SIZE) % BLOCK_SIZE;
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
  return last === undefined || last.length === BLOCK_SIZE
    ? [...blocks, [chunk]]
    : blocks.with(-1, last.concat([chunk]));
}

/** The first `length` entries of `chunk`, followed by `entries`. A loop is several times faster than `concat` here. */
function join(chunk: Chunk, length: number, entries: readonly Entry[]): Chunk {
  const joined = new Array<Entry>(length + entries.length);
  for (let i = 0; i < length; i++) joined[i] = chunk[i];
  for (let i = 0; i < entries.length; i++) joined[length + i] = entries[i];
  return joined;
}
