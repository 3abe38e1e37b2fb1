// The commands on which the cluster has given up (docs/maintainers/runaways.md). They are part of the replicated state, so that a
// node that has got a snapshot can tell its peers too.
import type { SystemRecord } from "../../../machine/system_record.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";

const RECORD_KEY = "runaways";

/** The indexes travel in each handshake. An older one matters only if a log still has its entry. */
const MAX_INDEXES = 100;

/** Stands for the changed rows of such a command. It must differ from 0, the hash of one that has finished and changed none. */
export const ABANDONED_HASH = 1;

export class RunawayRecord {
  /** The log indexes, in ascending order. */
  indexes: readonly number[] = [];
  #isChanged = false;

  has(index: number): boolean {
    return this.indexes.length > 0 && this.indexes.includes(index);
  }

  add(index: number): void {
    this.indexes = [...this.indexes, index].slice(-MAX_INDEXES);
    this.#isChanged = true;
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
    if (this.indexes.length === 0) return [];
    const writer = new Writer();
    writer.varint(this.indexes.length);
    for (const index of this.indexes) writer.varint(index);
    return [{ key: RECORD_KEY, value: writer.copy() }];
  }

  restore(records: readonly SystemRecord[]): void {
    const value = records.find(({ key }) => key === RECORD_KEY)?.value ?? null;
    const reader = value === null ? null : new Reader(value);
    this.indexes = reader === null ? [] : Array.from({ length: reader.count() }, () => reader.varint());
    this.#isChanged = false;
  }
}
