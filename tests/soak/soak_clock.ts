// The clock of the soaked nodes: real timers, which it counts and shortens.
import { type Cancel, type Clock, systemClock } from "../../mod.ts";
import { waitFor } from "../support/wait.ts";

/** No other timer has these delays, so the clock recognizes the transport's backoff and handshake timeout by them. */
const BACKOFF_MS = 1e-9;
const HANDSHAKE_MS = 60_001;

export const MARKED_LIMITS = {
  firstBackoffMs: BACKOFF_MS,
  longestBackoffMs: BACKOFF_MS,
  refusedBackoffMs: BACKOFF_MS,
  handshakeMs: HANDSHAKE_MS,
};

export class SoakClock implements Clock {
  /** Whether a link dials again only when `redial` is called, which makes the attempts countable. */
  holdsRedials = false;
  readonly #redials = new Set<() => void>();
  readonly #timers = new Map<() => void, number>();
  readonly #handshakes = new Set<() => void>();
  #handshakeMs = HANDSHAKE_MS;
  #skippedMs = 0;

  get timers(): number {
    return this.#timers.size + this.#redials.size;
  }

  now(): number {
    return systemClock.now() + this.#skippedMs;
  }

  date(): number {
    return Date.now() + this.#skippedMs;
  }

  soon(callback: () => void): void {
    systemClock.soon(callback);
  }

  after(ms: number, callback: () => void): Cancel {
    if (ms === HANDSHAKE_MS) return this.#start(this.#handshakeMs, callback);
    if (ms < BACKOFF_MS / 2 || ms > BACKOFF_MS) return this.#start(ms, callback);
    if (!this.holdsRedials) return this.#start(20, callback);
    this.#redials.add(callback);
    return () => void this.#redials.delete(callback);
  }

  /** Waits until a link has failed, and lets it dial again. */
  async redial(): Promise<void> {
    const dial = await waitFor("a dial to fail", () => [...this.#redials].at(0));
    this.#redials.delete(dial);
    dial();
  }

  /** Times out the handshakes in flight, and every later one after `ms`. */
  shortenHandshakes(ms: number): void {
    this.#handshakeMs = ms;
    for (const fire of this.#handshakes) fire();
  }

  /** Moves the time forward, and fires the timers that are then due. */
  skip(ms: number): void {
    this.#skippedMs += ms;
    for (const [fire, due] of [...this.#timers]) if (due <= this.now() && this.#timers.has(fire)) fire();
  }

  #start(ms: number, callback: () => void): Cancel {
    const cancel = (): void => {
      this.#timers.delete(fire);
      this.#handshakes.delete(fire);
      clear();
    };
    const fire = (): void => {
      cancel();
      callback();
    };
    const clear = systemClock.after(ms, fire);
    this.#timers.set(fire, this.now() + ms);
    if (ms === HANDSHAKE_MS) this.#handshakes.add(fire);
    return cancel;
  }
}
