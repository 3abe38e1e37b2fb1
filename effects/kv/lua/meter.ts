// Enforces the limits of a Lua script, and decides when it should pause. The limits count instructions and bytes, never
// time, so every replica aborts a script at the same point. Changing a limit or a cost changes the meaning of log
// entries, and needs a new cluster version.
//
// An allocation has two sizes. The nominal size is the estimate of the first releases, which old log entries still
// depend on. The real size is the estimate that counts towards `request-max-memory`.
import { LimitExceeded } from "../engine/errors.ts";
import { Journal } from "../machine/journal.ts";
import { DEFAULT_INSTRUCTIONS } from "../machine/cluster_limits.ts";

/** The limit on nominal allocations, which is all that applies before the cluster has stored its limits. */
const BASE_ALLOCATED_MIB = 256;
const MAX_STRING_MIB = 16;
const BYTES_PER_INSTRUCTION = 16;
const PAUSE_INTERVAL = 10_000;

/**
 * Each element of a command's reply raises the instruction limit by this much, up to `MAX_EARNED_FACTOR` times the base
 * limit. A script can thus process a long reply, while an endless loop still ends early.
 */
const INSTRUCTIONS_PER_ELEMENT = 1_000;
const MAX_EARNED_FACTOR = 10;

/** The resources that one script has used. */
export class Meter {
  readonly journal: Journal;
  #instructions: number;
  #bytes: number;
  #maxInstructions: number;
  #pausedAt = 0;

  /** Memory is charged to `journal`. Without one, nothing is limited. */
  constructor(journal?: Journal) {
    this.journal = journal ?? new Journal();
    // A count that starts at minus infinity never reaches a limit.
    const initialCount = journal === undefined ? -Infinity : 0;
    this.#bytes = initialCount;
    this.#instructions = initialCount;
    this.#maxInstructions = journal?.limits?.instructions ?? DEFAULT_INSTRUCTIONS;
  }

  /** Charges for instructions. Throws `LimitExceeded` above the limit. */
  execute(instructions: number): void {
    this.#instructions += instructions;
    if (this.#instructions > this.#maxInstructions) {
      const setting = this.journal.limits === undefined ? "" : " (script-max-instructions)";
      throw new LimitExceeded(`the script executed more than ${this.#maxInstructions} instructions${setting}`);
    }
  }

  /** Call when a command has replied with this many elements. */
  received(elements: number): void {
    const base = this.journal.limits?.instructions;
    if (base === undefined) return;
    const earned = Math.min(base + INSTRUCTIONS_PER_ELEMENT * elements, MAX_EARNED_FACTOR * base);
    this.#maxInstructions = Math.max(this.#maxInstructions, earned);
  }

  /** Charges for reading `bytes` in native code. */
  scan(bytes: number): void {
    this.execute(bytes / BYTES_PER_INSTRUCTION);
  }

  /**
   * Charges for an allocation of `real` bytes. The `nominal` size paces the pauses and counts towards the base limit.
   * Both include garbage, because the time of a collection differs between replicas.
   */
  allocate(nominal: number, real: number = nominal): void {
    this.#bytes += nominal;
    if (this.#bytes > BASE_ALLOCATED_MIB << 20 && this.journal.limits === undefined) {
      throw new LimitExceeded(`the script allocated more than ${BASE_ALLOCATED_MIB} MiB of memory`);
    }
    this.journal.borrow(real);
    if (this.#bytes > BASE_ALLOCATED_MIB << 20 || this.#instructions > DEFAULT_INSTRUCTIONS) this.journal.exceedBase();
  }

  /** Charges for memory that has no nominal size. */
  hold(bytes: number): void {
    this.allocate(0, bytes);
  }

  /** Checks that there is room for memory which is released again at once. */
  reserve(bytes: number): void {
    this.hold(bytes);
    this.journal.borrow(-bytes);
  }

  /** Call before building a string. */
  checkLength(length: number): void {
    if (length > MAX_STRING_MIB << 20) {
      throw new LimitExceeded(`the script built a string of more than ${MAX_STRING_MIB} MiB`);
    }
  }

  /** Becomes true after about a millisecond of work. */
  get isPauseDue(): boolean {
    return this.#work >= this.#pausedAt + PAUSE_INTERVAL;
  }

  /** Like `isPauseDue`, and starts the next interval. */
  shouldPause(): boolean {
    if (!this.isPauseDue) return false;
    this.#pausedAt = this.#work;
    return true;
  }

  /** All work so far, in instructions. */
  get #work(): number {
    return this.#instructions + this.#bytes / BYTES_PER_INSTRUCTION;
  }
}

/** The memory of a string besides its characters. */
export const STRING_BYTES = 48;

/** The memory that compiling takes per byte of source, at worst. */
export const COMPILED_BYTES = 80;

/** The meter of the running script. It is global because the interpreter's callbacks carry no context. */
export let meter: Meter = new Meter();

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
