/**
 * When the requests that have queued go on together. Clients that were answered together ask again within moments of each
 * other. Those that miss the others cost every node messages of their own, and a write also a sync; and they miss them again and
 * again. So a batch that lacks many of the clients that are expected waits for them, but not for long.
 *
 * @module
 */
import type { Cancel, Clock } from "../../clock/clock.ts";

/** How long a batch waits, and for whom. */
export interface GatheringRules {
  /**
   * A batch waits if it has less than this part of the requests that are expected. Clients that do not wait for each other's
   * answers come by chance, a few more or less each time, and are not to wait for others.
   */
  readonly tooFew: number;
  /** A batch that waits goes on with this part of them, since some clients may have stopped asking. */
  readonly enough: number;
  /** Milliseconds that it waits at most. */
  readonly patienceMs: number;
  /** If fewer are expected, nobody waits. */
  readonly least: number;
}

/**
 * Writes wait for the disks of a majority anyway. With half of the defaultTimeout, half of the gain is left. As many are expected as
 * went on last, and nobody knows whether those come again.
 */
export const WRITES: GatheringRules = { tooFew: 0.5, enough: 0.95, patienceMs: 4, least: 0 };

/** Writes of clients that are known to ask again at once. */
export const RETURNING_WRITES: GatheringRules = { tooFew: 0.9, enough: 0.8, patienceMs: 4, least: 0 };

/** A round for reads takes a fraction of a millisecond, so only many clients gain by waiting for each other. */
export const READS: GatheringRules = { tooFew: 0.9, enough: 0.9, patienceMs: 1, least: 16 };

/** The clients of a batch that went on so many milliseconds ago are not expected any more. */
const RECENT_MS = 100;

/** Decides when a batch is complete. */
export class Gathering {
  readonly #rules: GatheringRules;
  readonly #clock: Pick<Clock, "after" | "now" | "soon">;
  readonly #wake: () => void;
  #expected = { count: 0, at: -Infinity };
  #waits: Cancel | null = null;
  #hasWaited = false;

  /** `wake` is called when a batch has waited long enough. */
  constructor(rules: GatheringRules, clock: Pick<Clock, "after" | "now" | "soon">, wake: () => void) {
    this.#rules = rules;
    this.#clock = clock;
    this.#wake = wake;
  }

  /** So many requests are expected next; if nobody says that, as many as went on last. */
  expect(count: number): void {
    this.#expected = { count, at: this.#clock.now() };
  }

  /** Whether the batch waits already, and goes on waiting with `count` requests. */
  lacks(count: number): boolean {
    return this.#waits !== null && !this.#hasWaited && count < Math.floor(this.#expected.count * this.#rules.enough);
  }

  /** Whether the next batch goes on now, with `count` requests; if so, the one after it begins to gather. */
  isComplete(count: number): boolean {
    if (this.#waits === null ? this.#isTooSmall(count) : this.lacks(count)) {
      this.#waits ??= this.#wait();
      return false;
    }
    this.#waits?.();
    this.#waits = null;
    this.#hasWaited = false;
    this.expect(count);
    return true;
  }

  /**
   * The time begins when what is under way is done: mostly it is the answers to the others that are still being written, which on a
   * busy machine takes longer than anybody is to wait.
   */
  #wait(): Cancel {
    let cancel: Cancel | null = null;
    let isOver = false;
    this.#clock.soon(() => {
      if (isOver) return;
      cancel = this.#clock.after(this.#rules.patienceMs, () => {
        this.#hasWaited = true;
        this.#wake();
      });
    });
    return () => {
      isOver = true;
      cancel?.();
    };
  }

  #isTooSmall(count: number): boolean {
    const { count: expected, at } = this.#expected;
    const { least, tooFew } = this.#rules;
    return expected >= least && count < Math.floor(expected * tooFew) && this.#clock.now() - at < RECENT_MS;
  }
}
