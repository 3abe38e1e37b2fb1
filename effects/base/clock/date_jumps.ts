// The monotonic clock stops while a machine is suspended, so only a jump of the date reveals that time.

export class DateJumps {
  /** The date minus the monotonic time, at the last reading. */
  #offset: number | undefined;

  /** How much further than the monotonic clock the date has moved since the last call, in milliseconds. */
  measure(date: number, now: number): number {
    const before = this.#offset;
    this.#offset = date - now;
    return before === undefined ? 0 : this.#offset - before;
  }
}
