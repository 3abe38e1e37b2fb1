// The running hash of the rows that commands have changed (docs/maintainers/confirmation.md). It is part of the replicated state,
// so it continues across restarts and snapshots. It is stored and compared, so any change here needs a new cluster version.
import { NO_RESULT, type Result } from "../../../../core/confirm/confirmer.ts";
import { mix } from "../../../machine/marks/hash_words.ts";
import type { SystemRecord } from "../../../machine/system_record.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";

const RECORD_KEY = "results";

/** The hashes of this many entries are kept. A node that is further ahead of a peer waits for its later votes. */
const RECENT_ENTRIES = 1 << 16;

const WORD = 2 ** 32;

/** With 21 bits above the low word, a hash is a safe integer. */
const HIGH_BITS = 0x1fffff;

export class Results {
  /** The index of the last hashed command, or 0. */
  index = 0;
  hash = 0;
  /** The index at which the recent hashes begin. */
  #origin = 0;
  /** Null until a command is hashed, so that other machines pay nothing. */
  #recent: Float64Array | null = null;
  #isChanged = false;

  get latest(): Result {
    return { index: this.index, hash: this.hash };
  }

  /** Adds the command at `index`. `rows` is the hash of its changes, a safe integer. */
  add(index: number, rows: number): void {
    const recent = this.#recent ??= new Float64Array(RECENT_ENTRIES);
    for (let before = Math.max(this.index, index - RECENT_ENTRIES); before < index; before++) {
      recent[before % RECENT_ENTRIES] = this.hash;
    }
    const low = mix(mix(this.hash | 0, rows | 0), index | 0);
    const high = mix(mix(this.hash / WORD | 0, rows / WORD | 0), low);
    this.hash = (high & HIGH_BITS) * WORD + (low >>> 0);
    this.index = index;
    this.#isChanged = true;
  }

  /** The hash after the entry at `index`, which must be applied. Null if that entry is too old. */
  at(index: number): number | null {
    if (index >= this.index) return this.hash;
    const isKept = index >= this.#origin && index > this.index - RECENT_ENTRIES;
    return isKept ? this.#recent?.[index % RECENT_ENTRIES] ?? null : null;
  }

  /** Returns the record if it has changed since the last call. */
  changes(): readonly SystemRecord[] {
    if (!this.#isChanged) return [];
    this.#isChanged = false;
    return this.records();
  }

  forgetChanges(): void {
    this.#isChanged = false;
  }

  records(): readonly SystemRecord[] {
    if (this.index === 0) return [];
    const writer = new Writer(16);
    writer.varint(this.index);
    writer.varint(this.hash);
    return [{ key: RECORD_KEY, value: writer.copy() }];
  }

  restore(records: readonly SystemRecord[]): void {
    const value = records.find(({ key }) => key === RECORD_KEY)?.value ?? null;
    const { hash, index } = value === null ? NO_RESULT : readResult(new Reader(value));
    this.index = index;
    this.hash = hash;
    this.#origin = index;
    this.#isChanged = false;
  }
}

export function readResult(reader: Reader): Result {
  return { index: reader.varint(), hash: reader.varint() };
}
