// A hash of a node's whole log, which the recorder and the replay update after every step.
//
// It is the sum of the entries' 64-bit hashes, so an append adds and a truncation or compaction subtracts, without
// rehashing the rest. Each entry's hash is cached for that. A long initial log is hashed in slices, from its end to its
// beginning, so the hashed entries always form a suffix of the log.
import type { Entry } from "../../core/entry.ts";
import { Log } from "../../core/log.ts";
import { EntryHasher } from "./entry_hash.ts";
import type { Hasher } from "../wire/hash.ts";
import type { Payloads } from "../wire/payload.ts";

const INITIAL_CAPACITY = 1024;

export class LogHash {
  #log: Log = Log.after();
  readonly #hasher: EntryHasher;
  /** The range of hashed entries, which is a suffix of the log. */
  #from = 1;
  #to = 0;
  /** The sum of their hashes, in two halves. */
  #high = 0;
  #low = 0;
  /** The sum of entries appended and replaced since {@linkcode restart}. Compaction does not change it. */
  #changedHigh = 0;
  #changedLow = 0;
  /** A ring buffer with the two hash words of each entry, addressed by log index. */
  #words = new Int32Array(2 * INITIAL_CAPACITY);
  #mask = INITIAL_CAPACITY - 1;

  /** An empty log. With `payloads` "none", payloads count by their length only. */
  constructor(payloads: Payloads) {
    this.#hasher = new EntryHasher(payloads);
  }

  get complete(): boolean {
    return this.#from === this.#log.first && this.#to === this.#log.last.index;
  }

  /** Switches to `log`, with no entries hashed yet. */
  reset(log: Log): void {
    this.#log = log;
    this.#from = log.last.index + 1;
    this.#to = log.last.index;
    this.#high = 0;
    this.#low = 0;
    this.restart();
  }

  /** Resets the sum of changes. */
  restart(): void {
    this.#changedHigh = 0;
    this.#changedLow = 0;
  }

  /** Hashes earlier entries, up to `count` of them or `bytes` of payload. Returns whether all are hashed. */
  advance(count = Infinity, bytes = Infinity): boolean {
    let remainingEntries = count;
    let remainingBytes = bytes;
    while (this.#from > this.#log.first && remainingEntries > 0 && remainingBytes > 0) {
      const entry = this.#log.at(this.#from - 1);
      this.#growToFit(this.#from - 1, this.#to);
      this.#from--;
      this.#add(entry);
      remainingEntries--;
      remainingBytes -= entry.data.length;
    }
    return this.complete;
  }

  /** Updates the hash to `log`, the result of one step. */
  follow(log: Log): void {
    const before = this.#log;
    if (log === before) return;
    this.#log = log;
    const written = log.entriesSince(before);
    // Written entries replace the log from their first index on.
    const kept = written.length > 0 ? written[0].index - 1 : log.last.index;
    this.#truncateAfter(before, Math.min(kept, this.#to));
    if (log.snapshot.index !== before.snapshot.index) this.#subtractUpTo(Math.min(log.snapshot.index, this.#to));
    // A step makes one contiguous change. Any other change requires rehashing the log.
    if (written.length > 0 && written[0].index !== this.#to + 1) return this.reset(log);
    for (let i = 0; i < written.length; i++) this.#append(written[i]);
    if (this.#to !== log.last.index) this.reset(log);
  }

  /** Adds the hash of the whole log to `hasher`. Requires {@linkcode complete}. */
  sum(hasher: Hasher): void {
    hasher.number(this.#log.snapshot.index);
    hasher.number(this.#log.snapshot.term);
    hasher.number(this.#log.last.index);
    hasher.number(this.#log.last.term);
    hasher.word(this.#high);
    hasher.word(this.#low);
  }

  /** Adds the sum of changes to `hasher`. */
  changes(hasher: Hasher): void {
    hasher.word(this.#changedHigh);
    hasher.word(this.#changedLow);
  }

  /** Adds the hash of `entry` to `hasher`, using the cached value if the entry is in the log. */
  entry(hasher: Hasher, entry: Entry): void {
    const { index } = entry;
    if (index >= this.#from && index <= this.#to && this.#log.at(index) === entry) {
      const at = 2 * (index & this.#mask);
      hasher.word(this.#words[at]);
      hasher.word(this.#words[at + 1]);
    } else {
      this.#hasher.entry(entry);
      hasher.word(this.#hasher.high);
      hasher.word(this.#hasher.low);
    }
  }

  #append(entry: Entry): void {
    if (this.#to < this.#from) this.#from = entry.index;
    this.#growToFit(this.#from, entry.index);
    this.#to = entry.index;
    this.#add(entry);
    this.#addToChanges(this.#hasher.high, this.#hasher.low);
  }

  #add(entry: Entry): void {
    this.#hasher.entry(entry);
    const { high, low } = this.#hasher;
    const at = 2 * (entry.index & this.#mask);
    this.#words[at] = high;
    this.#words[at + 1] = low;
    this.#high = (this.#high + high) | 0;
    this.#low = (this.#low + low) | 0;
  }

  /** Removes the entries after `index`. Those that were not hashed yet are read from the previous log. */
  #truncateAfter(before: Log, index: number): void {
    for (; this.#to > index; this.#to--) {
      if (this.#to >= this.#from) {
        this.#subtract(this.#to);
        const at = 2 * (this.#to & this.#mask);
        this.#addToChanges(-this.#words[at], -this.#words[at + 1]);
      } else if (this.#to >= before.first) {
        this.#hasher.entry(before.at(this.#to));
        this.#addToChanges(-this.#hasher.high, -this.#hasher.low);
      }
    }
    if (this.#to < this.#from) this.#clearRange(index);
  }

  #subtractUpTo(index: number): void {
    while (this.#from <= index && this.#from <= this.#to) this.#subtract(this.#from++);
    if (this.#to < this.#from) this.#clearRange(this.#to);
  }

  #subtract(index: number): void {
    const at = 2 * (index & this.#mask);
    this.#high = (this.#high - this.#words[at]) | 0;
    this.#low = (this.#low - this.#words[at + 1]) | 0;
  }

  #addToChanges(high: number, low: number): void {
    this.#changedHigh = (this.#changedHigh + high) | 0;
    this.#changedLow = (this.#changedLow + low) | 0;
  }

  /** Makes the hashed range empty, at index `to` or at the snapshot. */
  #clearRange(to: number): void {
    this.#to = Math.max(to, this.#log.snapshot.index);
    this.#from = this.#to + 1;
  }

  /**
   * Doubles the ring buffer if it cannot hold these indexes. The range grows by one entry at a time, so once suffices.
   */
  #growToFit(from: number, to: number): void {
    const capacity = this.#mask + 1;
    if (to - from < capacity) return;
    const mask = 2 * capacity - 1;
    const words = new Int32Array(4 * capacity);
    for (let index = this.#from; index <= this.#to; index++) {
      words[2 * (index & mask)] = this.#words[2 * (index & this.#mask)];
      words[2 * (index & mask) + 1] = this.#words[2 * (index & this.#mask) + 1];
    }
    this.#words = words;
    this.#mask = mask;
  }
}
