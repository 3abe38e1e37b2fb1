// Copies replies and reads, so that no caller holds the live state. Copying a large state takes longer than a heartbeat's
// interval, so the host yields to its timers and its network after each slice of that work.
import { type Cancel, systemClock } from "../../base/clock/clock.ts";
import type { Replica } from "../../machine/replica.ts";
import type { Copied } from "../../machine/values/copier.ts";
import type { Settings, Warn } from "./settings.ts";

/** Work is counted in copied values, so that it pauses at the same places under a simulated clock. */
const VALUES_PER_MS = 4_000;
const VALUES_PER_SLICE = 10 * VALUES_PER_MS;
/** A single copy of this many values causes a warning. */
const SLOW_VALUES = 250_000;

export type Select = (state: never) => unknown;

interface CopiesHost {
  /** Whether any caller waits for a reply. */
  hasCallers(): boolean;
  /** Takes a turn after a pause. */
  resume(): void;
  readonly warn: Warn;
}

export class Copies {
  readonly #replica: Replica;
  readonly #clock: Settings["clock"];
  readonly #host: CopiesHost;
  /** The values that were copied in the current slice. */
  #work = 0;
  #cancelPause: Cancel | null = null;
  #hasWarned = false;

  constructor(replica: Replica, { clock }: Settings, host: CopiesHost) {
    this.#replica = replica;
    this.#clock = clock;
    this.#host = host;
  }

  /** Begins a pause if the slice is used up, and returns whether there is one. The host takes a turn after it. */
  pauseIfDue(): boolean {
    if (this.#work < VALUES_PER_SLICE) return false;
    this.#cancelPause ??= this.#clock.after(0, () => {
      this.#cancelPause = null;
      this.#work = 0;
      this.#host.resume();
    });
    return true;
  }

  /** Like `pauseIfDue`, before a command whose reply may have to be copied. */
  pauseApplyingIfDue(): boolean {
    return this.#work >= VALUES_PER_SLICE && this.#host.hasCallers() && this.pauseIfDue();
  }

  /** The reply may share objects with the state, so call this before the next command changes them. */
  copyReply(reply: unknown): unknown {
    if (Object(reply) !== reply || !this.#host.hasCallers()) return reply;
    return this.#count(this.#replica.copy("reply", reply), "a reply", "Let apply reply with less.");
  }

  /** Throws if `select` or the machine's codec does. */
  copyRead(select: Select | undefined): unknown {
    const replica = this.#replica;
    const advice = "Pass read a function that selects only the part that you need.";
    if (select === undefined) return this.#count(replica.copyState(), "a read", advice);
    // Only time shows how much work the program's function does.
    const began = this.#clock === systemClock ? systemClock.now() : null;
    const selected = select(replica.state as never);
    if (began !== null) this.#work += (systemClock.now() - began) * VALUES_PER_MS;
    return this.#count(replica.copy("answer", selected), "a read", advice);
  }

  /**
   * A pause ends by a timer. A test may await one read after another without advancing its simulated clock, and would then
   * hang. So under such a clock, each turn begins a new slice.
   */
  endTurn(): void {
    if (this.#clock !== systemClock && this.#cancelPause === null) this.#work = 0;
  }

  close(): void {
    this.#cancelPause?.();
  }

  /** Adds a copy to the work of the slice, warns once if it was slow, and returns it. */
  #count({ copy, size }: Copied<unknown>, subject: string, advice: string): unknown {
    this.#work += size;
    if (size >= SLOW_VALUES && !this.#hasWarned) {
      this.#hasWarned = true;
      this.#host.warn(`has copied ${Math.round(size)} values for ${subject}, and was blocked meanwhile. ${advice}`);
    }
    return copy;
  }
}
