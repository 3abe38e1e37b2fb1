// Coalesces the replies of one event-loop turn into one write per connection.
import type { Clock } from "../../base/clock/clock.ts";

export interface Flushable {
  flush(): void;
}

export class Flusher {
  readonly #clock: Clock;
  #waiting: Flushable[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Schedules a flush at the end of this turn. */
  add(connection: Flushable): void {
    this.#waiting.push(connection);
    if (this.#waiting.length === 1) this.#clock.soon(() => this.#flush());
  }

  #flush(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const connection of waiting) connection.flush();
  }
}
