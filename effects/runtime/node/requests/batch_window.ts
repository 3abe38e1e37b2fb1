// Decides when a leader starts its next batch. Every batch costs each node an fsync and several messages, so the next
// one accumulates until the previous one has committed.
import type { Cancel, Clock } from "../../../base/clock/clock.ts";
import type { Engine } from "../state/engine.ts";

/** Batches overlap if a commit takes longer, so that a slow network or disk delays a write by at most this much. */
const MAX_WAIT_MS = 5;

export class BatchWindow {
  readonly #engine: Pick<Engine, "node" | "wake">;
  readonly #clock: Pick<Clock, "after" | "now">;
  /** The last index and the end of the wait for the previous batch. */
  #previous = { index: 0, until: 0 };
  #cancelTimer: Cancel | null = null;

  constructor(engine: Pick<Engine, "node" | "wake">, clock: Pick<Clock, "after" | "now">) {
    this.#engine = engine;
    this.#clock = clock;
  }

  /** Call when the leader has appended a batch. */
  appended(): void {
    this.stop();
    this.#previous = { index: this.#engine.node.log.last.index, until: this.#clock.now() + MAX_WAIT_MS };
  }

  /** Whether the next batch must wait. If so, the engine is woken when the wait times out. */
  isClosed(): boolean {
    const { index, until } = this.#previous;
    const remainingMs = this.#engine.node.commit < index ? until - this.#clock.now() : 0;
    if (remainingMs <= 0) return false;
    this.#cancelTimer ??= this.#clock.after(remainingMs, () => {
      this.#previous.until = 0;
      this.#engine.wake();
    });
    return true;
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }
}
