// The replicated log (§5.3), as a persistent data structure.
//
// Entries are stored in fixed-size chunks. The spine holds the full chunks. The tail is an append-only array shared
// between versions of the log, each of which knows its own last index. A version that ends at the end of the tail
// appends in place; any other version copies the tail first. Appends and lookups take constant time, and old versions
// stay valid.
import { type Entry, type EntryId, NO_ENTRIES, ORIGIN } from "./entry.ts";
import type { Snapshot } from "./snapshot.ts";

const CHUNK_BITS = 10;
const CHUNK = 1 << CHUNK_BITS;
const MASK = CHUNK - 1;

/** Storage shared between versions until a chunk fills up or the log is truncated or compacted. */
interface Chunks {
  /** The position just before the first entry. */
  readonly snapshot: EntryId;
  /** The index of the first slot of the first chunk. */
  readonly base: number;
  /** The full chunks. */
  readonly spine: readonly (readonly Entry[])[];
  /** The last chunk. Slots after a version's last index belong to other versions. */
  readonly tail: Entry[];
}

/**
 * An immutable log: the entries from `first` to `last`, after a snapshot. It uses `private` instead of `#` fields so
 * that deep equality checks see the entries.
 *
 * @category Reducer state
 */
export class Log {
  private constructor(
    private readonly chunks: Chunks,
    /** The index of the last entry, or of the snapshot if the log is empty. */
    readonly lastIndex: number,
    private readonly lastTerm: number,
    /** The entries appended by the operation that created this version. They must be persisted. */
    readonly written: readonly Entry[],
  ) {}

  /** An empty log that starts after `snapshot`. */
  static after(snapshot: EntryId = ORIGIN): Log {
    const chunks = { snapshot, base: snapshot.index + 1, spine: [], tail: [] };
    return new Log(chunks, snapshot.index, snapshot.term, NO_ENTRIES);
  }

  /** A log of `entries`, which follow `snapshot` without gaps. */
  static of(snapshot: EntryId, entries: readonly Entry[]): Log {
    return Log.after(snapshot).append(entries);
  }

  /** The index and term of the last compacted entry (§7). */
  get snapshot(): EntryId {
    return this.chunks.snapshot;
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
    const slot = index - this.chunks.base;
    return chunkAt(this.chunks, slot)[slot & MASK];
  }

  /** The entries from `from` to `to`, inclusive. Both must be in the log. */
  slice(from: number, to: number): readonly Entry[] {
    if (from > to) return NO_ENTRIES;
    const { written } = this;
    if (written.length === to - from + 1 && written[0].index === from) return written;
    if (from === to) return [this.at(from)];
    const first = from - this.chunks.base;
    const last = to - this.chunks.base;
    if (first >> CHUNK_BITS === last >> CHUNK_BITS) {
      return chunkAt(this.chunks, first).slice(first & MASK, (last & MASK) + 1);
    }
    const entries = [this.at(from)];
    for (let index = from + 1; index <= to; index++) entries.push(this.at(index));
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
    const { base } = this.chunks;
    let { spine, tail } = this.chunks;
    const slot = entries[0].index - base;
    const chunk = slot >> CHUNK_BITS;
    let length = slot & MASK;
    if (chunk < spine.length) { // truncation inside a full chunk
      tail = spine[chunk].slice(0, length);
      spine = spine.slice(0, chunk);
    } else if (chunk > spine.length) { // the tail is full
      spine = [...spine, tail];
      tail = [];
    } else if (tail.length !== length) { // another version has appended to the tail, or this is a truncation
      tail = tail.slice(0, length);
    }
    for (let i = 0; i < entries.length; i++) {
      if (length === CHUNK) {
        spine = [...spine, tail];
        tail = [];
        length = 0;
      }
      tail[length++] = entries[i];
    }
    const chunks = tail === this.chunks.tail ? this.chunks : { snapshot: this.chunks.snapshot, base, spine, tail };
    const { index, term } = entries[entries.length - 1];
    return new Log(chunks, index, term, entries);
  }

  /** Discards the entries up to `index`, inclusive (§7). Requires `knows(index)`. */
  compact(index: number): Log {
    if (index <= this.snapshot.index) return this;
    const snapshot: EntryId = { index, term: this.termAt(index) };
    if (index === this.lastIndex) return Log.after(snapshot);
    const { base, spine, tail } = this.chunks;
    const gone = (index + 1 - base) >> CHUNK_BITS;
    const [head, ...rest] = [...spine.slice(gone), tail];
    // Overwrite the discarded slots of the first chunk, which would otherwise keep their entries' data alive.
    const first = head.slice().fill(this.at(index + 1), 0, (index + 1 - base) & MASK);
    const kept = rest.length === 0 ? { spine: [], tail: first } : { spine: [first, ...rest.slice(0, -1)], tail };
    const chunks = { snapshot, base: base + (gone << CHUNK_BITS), spine: kept.spine, tail: kept.tail };
    return new Log(chunks, this.lastIndex, this.lastTerm, NO_ENTRIES);
  }

  /** An empty log that starts after a received snapshot (§7). */
  restore(snapshot: Snapshot): Log {
    return Log.after({ index: snapshot.index, term: snapshot.term });
  }
}

/** The chunk that contains `slot`, an offset from `base`. */
function chunkAt({ spine, tail }: Chunks, slot: number): readonly Entry[] {
  const chunk = slot >> CHUNK_BITS;
  return chunk < spine.length ? spine[chunk] : tail;
}
