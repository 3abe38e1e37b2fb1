// Log time: the highest timestamp applied since the last reset, or 0 before the first. It is the same on every replica,
// regardless of local clocks.
//
// Session expiry uses a separate `age`, which each timestamp advances by at most a tenth of the retention period, so
// that a clock jump cannot expire sessions early.
//
// The system record `time` holds the log time, the age, the retention, the number of resets and the reply cache limit.
// The record of a session ends with the age at which it was last used. In older records, a missing number of resets or
// age is 0.
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import type { Stamp } from "./stamp.ts";
import type { SystemRecord } from "../../machine/system_record.ts";

const RECORD_KEY = "time";

/** Clients may retry for this share of the retention period. The rest covers the way from a node to the log. */
const RETRY_SHARE = 0.8;

export class LogTime {
  #now = 0;
  #age = 0;
  #rememberMs = 0;
  #resets = 0;
  #replyBytes = Infinity;
  #isChanged = false;

  /** How often an operator has reset log time. */
  get resets(): number {
    return this.#resets;
  }

  /** The latest timestamp's limit on cached replies. */
  get replyBytes(): number {
    return this.#replyBytes;
  }

  /** Unix milliseconds, or 0 before the first timestamp. */
  get now(): number {
    return this.#now;
  }

  /** Applies a timestamp. Only a reset moves time backward, and timestamps written before a reset cannot undo it. */
  advance({ time, rememberMs, replyBytes = this.#replyBytes, resets = 0 }: Stamp): void {
    if (resets < this.#resets) return;
    if (this.#now > 0) this.#age += Math.min(Math.max(0, time - this.#now), maxAgeStep(rememberMs));
    this.#now = resets > this.#resets ? Math.max(1, time) : Math.max(this.#now, time);
    this.#resets = resets;
    this.#replyBytes = replyBytes;
    this.#rememberMs = rememberMs;
    this.#isChanged = true;
  }

  /** Milliseconds since the first timestamp, with jumps capped. */
  get age(): number {
    return this.#age;
  }

  /** Whether the retention period has passed for something last used at age `used`. */
  isOld(used: number): boolean {
    return this.#age > used + this.#rememberMs;
  }

  /**
   * For a retry that arrived at the time `arrivedAt`: the earliest age at which its first attempt may have been applied.
   * Returns null if everything used since then is still retained.
   */
  unretainedAge(arrivedAt: number): number | null {
    const earliest = this.#age - (this.#now - arrivedAt) - this.#rememberMs * RETRY_SHARE;
    return this.isOld(earliest) ? earliest : null;
  }

  /** For a retry that arrived when this replica had the age `age`: the earliest age of its first attempt. */
  earliestAttempt(age: number): number {
    return age - this.#rememberMs * RETRY_SHARE;
  }

  /** Everything that was last used at this age or later is still retained. */
  get retainedSince(): number {
    return this.#age - this.#rememberMs;
  }

  /** The log time of the next timestamp needed to age something last used at age `used`. */
  due(used: number): number {
    const left = Math.max(0, used + this.#rememberMs + 1 - this.#age);
    return this.#now + Math.min(left, maxAgeStep(this.#rememberMs));
  }

  /** Returns the record if it changed since the last call. */
  changes(): readonly SystemRecord[] {
    if (!this.#isChanged) return [];
    this.#isChanged = false;
    return this.records();
  }

  forgetChanges(): void {
    this.#isChanged = false;
  }

  /** There is no record before the first timestamp, to match releases without log time. */
  records(): readonly SystemRecord[] {
    if (this.#now === 0) return [];
    const writer = new Writer();
    writer.varint(this.#now);
    writer.varint(this.#age);
    writer.varint(this.#rememberMs);
    if (this.#replyBytes < Infinity) {
      writer.varint(this.#resets);
      writer.varint(this.#replyBytes);
    }
    return [{ key: RECORD_KEY, value: writer.copy() }];
  }

  restore(records: readonly SystemRecord[]): void {
    const value = records.find(({ key }) => key === RECORD_KEY)?.value;
    const reader = value === undefined || value === null ? null : new Reader(value);
    [this.#now, this.#age, this.#rememberMs] = reader === null
      ? [0, 0, 0]
      : [reader.varint(), reader.varint(), reader.varint()];
    [this.#resets, this.#replyBytes] = reader?.rest ? [reader.varint(), reader.varint()] : [0, Infinity];
    this.#isChanged = false;
  }
}

/** The maximum amount by which one timestamp advances the age. */
function maxAgeStep(rememberMs: number): number {
  return Math.max(1, Math.floor(rememberMs / 10));
}
