/**
 * Time in the log. Whoever leads stamps what it appends with its clock, and the time of the replicated state is the highest
 * stamp so far: the same on every node, never going back, whatever the clock of the one that applies says.
 *
 * Clocks jump, and nothing may be forgotten too early for that. So the age of what is remembered is counted apart: between two
 * stamps it grows by a tenth of the time for which things are remembered, at the most.
 *
 * A log has no time before its first stamp, which a leader writes when every member can read it.
 *
 * @module
 */
import { Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";
import type { SystemRecord } from "./system_record.ts";
import type { Stamp } from "./stamp.ts";

/** The name of its record. */
const KEY = "time";

/** The time as of the last entry that was applied. */
export class LogTime {
  #now = 0;
  #age = 0;
  #rememberMs = 0;
  #isChanged = false;

  /** Milliseconds since 1970; 0 before the first stamp. */
  get now(): number {
    return this.#now;
  }

  /** The log goes on with this stamp. A lower one than before does not turn the time back. */
  advance({ time, rememberMs }: Stamp): void {
    if (this.#now > 0) this.#age += Math.min(Math.max(0, time - this.#now), stepOf(rememberMs));
    this.#now = Math.max(this.#now, time);
    this.#rememberMs = rememberMs;
    this.#isChanged = true;
  }

  /** For how many milliseconds the log has had time, without the jumps of clocks. */
  get age(): number {
    return this.#age;
  }

  /** Whether that may be forgotten which was used last at the age `used`. */
  isOld(used: number): boolean {
    return this.#age > used + this.#rememberMs;
  }

  /** When time has to pass next, so that it becomes old. */
  due(used: number): number {
    const left = Math.max(0, used + this.#rememberMs + 1 - this.#age);
    return this.#now + Math.min(left, stepOf(this.#rememberMs));
  }

  /** The record of the time, if it has changed since it was last taken. */
  changes(): readonly SystemRecord[] {
    if (!this.#isChanged) return [];
    this.#isChanged = false;
    return this.records();
  }

  /** What has changed need not be stored. */
  forgetChanges(): void {
    this.#isChanged = false;
  }

  /** The record of the time; none before the first stamp, as in versions that know no time. */
  records(): readonly SystemRecord[] {
    if (this.#now === 0) return [];
    const writer = new Writer();
    writer.varint(this.#now);
    writer.varint(this.#age);
    writer.varint(this.#rememberMs);
    return [{ key: KEY, value: writer.copy() }];
  }

  /** Takes the time out of these records. */
  restore(records: readonly SystemRecord[]): void {
    const value = records.find(({ key }) => key === KEY)?.value;
    const reader = value === undefined || value === null ? null : new Reader(value);
    [this.#now, this.#age, this.#rememberMs] = reader === null
      ? [0, 0, 0]
      : [reader.varint(), reader.varint(), reader.varint()];
    this.#isChanged = false;
  }
}

/** By so much a stamp makes things older, at the most. */
function stepOf(rememberMs: number): number {
  return Math.max(1, Math.floor(rememberMs / 10));
}
