/**
 * Script limits. They count instructions and bytes, never time, so every replica aborts a script at the same point.
 * Changing a limit or a cost changes the meaning of log entries and needs a new cluster version.
 *
 * @module
 */
import { LimitExceeded } from "../engine/errors.ts";

const MAX_INSTRUCTIONS = 10_000_000;
/** Includes garbage, because the time of a collection differs between replicas. */
const MAX_ALLOCATED_MIB = 256;
const MAX_STRING_MIB = 16;
const BYTES_PER_INSTRUCTION = 16;
const PAUSE_INTERVAL = 10_000;

/** The resources that one script has used. */
export class Meter {
  #instructions: number;
  #bytes: number;
  #pausedAt = 0;

  constructor(start = 0) {
    this.#instructions = this.#bytes = start;
  }

  execute(instructions: number): void {
    if ((this.#instructions += instructions) > MAX_INSTRUCTIONS) {
      throw new LimitExceeded(`the script executed more than ${MAX_INSTRUCTIONS} instructions`);
    }
  }

  /** Charges for reading `bytes` in native code. */
  scan(bytes: number): void {
    this.execute(bytes / BYTES_PER_INSTRUCTION);
  }

  allocate(bytes: number): void {
    if ((this.#bytes += bytes) > MAX_ALLOCATED_MIB << 20) {
      throw new LimitExceeded(`the script allocated more than ${MAX_ALLOCATED_MIB} MiB of memory`);
    }
  }

  /** Call before building a string. */
  checkLength(length: number): void {
    if (length > MAX_STRING_MIB << 20) {
      throw new LimitExceeded(`the script built a string of more than ${MAX_STRING_MIB} MiB`);
    }
  }

  /** Becomes true after about a millisecond of work. */
  get isPauseDue(): boolean {
    return this.#instructions + this.#bytes / BYTES_PER_INSTRUCTION >= this.#pausedAt + PAUSE_INTERVAL;
  }

  /** Like `isPauseDue`, and starts the next interval. */
  shouldPause(): boolean {
    if (!this.isPauseDue) return false;
    this.#pausedAt = this.#instructions + this.#bytes / BYTES_PER_INSTRUCTION;
    return true;
  }
}

/** The meter of the running script. It is global because the interpreter's callbacks carry no context. */
export let meter: Meter = new Meter(-Infinity);

/** Charges synchronous `work` to `current`. */
export function metered<A>(current: Meter, work: () => A): A {
  const previous = meter;
  meter = current;
  try {
    return work();
  } finally {
    meter = previous;
  }
}
