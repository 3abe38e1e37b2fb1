// Finds the connections of a Redis server that have *stalled*: they hold memory for a whole interval without making
// progress, while other connections wait for it. Such connections are dropped. The limits for requests
// (`client_memory.ts`) and for replies (`unread_replies.ts`) each have one check.
import type { Cancel, Clock } from "../../base/clock/clock.ts";

/** A connection, as far as these limits are concerned. */
export interface Receiver {
  /** Closes the connection, and logs why. */
  drop(reason: string): void;
}

/** Drops the connections that hold memory for a whole interval while others wait for it. */
export class StallCheck {
  /** The connections that have held memory since the interval began. */
  #suspects = new Set<Receiver>();
  #cancel: Cancel | undefined;

  constructor(
    readonly clock: Clock,
    readonly ms: number,
    readonly reason: string,
    readonly holders: () => Receiver[],
  ) {}

  /** Call when a connection begins to wait. */
  start(): void {
    if (this.#cancel !== undefined) return;
    this.#suspects = new Set(this.holders());
    this.#cancel = this.clock.after(this.ms, () => {
      for (const receiver of [...this.#suspects]) receiver.drop(this.reason);
      if (this.#cancel === undefined) return; // Nobody waits any more.
      this.stop();
      this.start();
    });
  }

  /** Call when a connection has released its memory, or has to wait for more. */
  clear(receiver: Receiver): void {
    if (this.#suspects.size > 0) this.#suspects.delete(receiver);
  }

  /** Call when nobody waits any more. */
  stop(): void {
    if (this.#cancel === undefined) return;
    this.#cancel();
    this.#cancel = undefined;
    this.#suspects.clear();
  }
}
