// The undo log and the resource accounting of one request. Commands report what they read, write and allocate to the
// `Journal`, which throws `LimitExceeded` at a limit. The caller then rolls the request back.
//
// Memory is estimated from sizes and counts, never measured, so every replica aborts a request at the same point.
// Changing a cost changes the meaning of log entries and needs a new cluster version. The estimate is the sum of three
// bytes for each written byte, the size of the value that is replaced, about 250 bytes for each element that is read,
// 384 bytes for each word of the request, and all that a script allocates.
//
// Calls that share a log entry share the memory limit. `COPY`, `SORT`, `BITOP` and the `STORE` commands always get an
// entry of their own.
import { LimitExceeded } from "../engine/errors.ts";
import { mapSteps, type Steps } from "../engine/steps.ts";
import type { ClusterLimits } from "./query.ts";

/** The limits on data that applied before memory was counted. They still bound the time that a request takes. */
const BASE_MIB = 256;
const BASE_ELEMENTS = 2_000_000;
/** With this much memory or more per element, a higher memory limit also raises the limit on elements. */
const MEMORY_PER_ELEMENT = 128;

/** A written byte is held by the batch, by the memtable, and by the copy that is being flushed. */
export const WRITE_COPIES = 3;

/** A call gets at least this share of the limit, however much the calls before it in its log entry have used. */
const MIN_CALL_SHARE = 1 / 256;

/** How the error begins if a call would have fitted into a log entry of its own. */
export const SHARED_LIMIT = "the request and those that arrived with it need";

/** What writers report to a `GrowthMeter`. */
export interface Meter {
  /** Notes that a row's size has changed. A missing row has the size 0. */
  changed(row: string | number, before: number, after: number): void;
  /** Notes that the pages below a page will be deleted. */
  discarded(page: number): void;
  /** Whether a registry may grow by `bytes`. Otherwise it must evict as much, because a read may need the new entry. */
  mayCache(bytes: number): boolean;
  /** Limits the call to a small growth, however large its allowance is. */
  requireSmall(): void;
}

/** The stored size of a row besides its key and value. */
export const ROW_OVERHEAD = 24;

export class Journal {
  /** The actions that revert the writes so far; null when no rollback is possible. */
  undo: (() => void)[] | null = null;
  /** The limits in effect. Undefined before the cluster has stored any, when only the base limits apply. */
  limits: ClusterLimits | undefined;
  /** Measures the request's growth of the store, if it has a disk allowance. */
  meter: Meter | null = null;
  /** The bytes that the request has read and written. */
  bytes = 0;
  /** Memory that the request needs for now: its arguments, what it has read, and the values of a script. */
  borrowed = 0;
  /** Memory that stays in use until the log entry has been applied: writes, events and a script's reply. */
  #kept = 0;
  #elements = 0;
  #isBeyondBase = false;
  #maxBytes = Infinity;
  #maxElements = Infinity;
  #maxMemory = Infinity;

  /** Starts a call. `used` is the memory that earlier calls of the same log entry still hold. */
  beginCall(limits: ClusterLimits | undefined, used = 0): void {
    const memory = limits?.memoryBytes ?? 0;
    this.beginTyped(limits);
    this.limits = limits;
    this.#maxBytes = Math.max(BASE_MIB << 20, memory);
    this.#maxElements = Math.max(BASE_ELEMENTS, Math.floor(memory / MEMORY_PER_ELEMENT));
    if (limits === undefined) return;
    this.#maxMemory = limits.isStrict ? Math.max(memory - used, memory * MIN_CALL_SHARE) : memory;
  }

  /** Starts a typed command, which only a strict memory limit applies to. */
  beginTyped(limits: ClusterLimits | undefined): void {
    this.undo = [];
    this.limits = limits;
    this.bytes = 0;
    this.borrowed = 0;
    this.#kept = 0;
    this.#elements = 0;
    this.#isBeyondBase = false;
    this.#maxMemory = limits?.isStrict ? limits.memoryBytes : Infinity;
  }

  /** The memory that the request holds. */
  get memory(): number {
    return this.#kept + this.borrowed;
  }

  /** Counts values or elements of this total size that were read or written. */
  charge(bytes: number, elements = 1): void {
    if (this.#maxBytes === Infinity) return;
    this.bytes += bytes;
    this.#elements += elements;
    if (this.bytes <= BASE_MIB << 20 && this.#elements <= BASE_ELEMENTS) return;
    if (this.bytes > this.#maxBytes) {
      throw new LimitExceeded(`the request reads and writes more than ${inMib(this.#maxBytes)} MiB`);
    }
    if (this.#elements > this.#maxElements) {
      throw new LimitExceeded(`the request reads and writes more than ${this.#maxElements} elements`);
    }
    this.exceedBase();
  }

  /** Notes that a base limit was passed, after which even a memory limit that is not strict applies. */
  exceedBase(): void {
    this.#isBeyondBase = true;
    this.#check();
  }

  /** Counts memory that stays in use until the log entry has been applied. */
  keep(bytes: number): void {
    this.#kept += bytes;
    if (this.memory > this.#maxMemory) this.#check();
  }

  /** Counts memory that is needed only while the request runs. A negative number releases it. */
  borrow(bytes: number): void {
    this.borrowed += bytes;
    if (this.memory > this.#maxMemory) this.#check();
  }

  commit(): void {
    this.undo = null;
    this.meter = null;
    this.limits = undefined;
    this.#maxBytes = Infinity;
    this.#maxElements = Infinity;
    this.#maxMemory = Infinity;
  }

  *rollBack(): Steps<void> {
    const undo = this.undo ?? [];
    this.commit();
    this.borrowed = 0;
    this.#kept = 0;
    yield* mapSteps(undo.reverse(), (revert) => revert());
  }

  #check(): void {
    const { limits } = this;
    if (limits === undefined || this.memory <= this.#maxMemory) return;
    const isEnforced = limits.isStrict || this.#isBeyondBase;
    if (!isEnforced) return;
    // If earlier calls of the log entry have taken much of the limit, a retry may succeed.
    const subject = this.#maxMemory > 0.9 * limits.memoryBytes ? "the request needs" : SHARED_LIMIT;
    throw new LimitExceeded(`${subject} more than ${inMib(limits.memoryBytes)} MiB of memory (request-max-memory)`);
  }
}

function inMib(bytes: number): number {
  return Math.floor(bytes / 2 ** 20);
}
