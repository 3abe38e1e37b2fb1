// The `setTimeout` and `setInterval` of fuzzed nodes, on simulated time. Timer ids are unique within a run.
import type { Cancel, Clock } from "../../base/clock/clock.ts";
import type { RaftHost } from "./host.ts";

interface TimerOwner {
  /** False once the node has crashed, which ends its intervals. */
  readonly isUp: () => boolean;
  /** Runs a callback as one step of the node. */
  readonly run: (callback: () => unknown) => void;
}

export class Timers {
  readonly #clock: Clock;
  readonly #cancels = new Map<unknown, Cancel>();
  #lastId = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  clockFor(owner: TimerOwner): RaftHost["clock"] {
    const clear = (id: unknown): void => this.#cancels.get(id)?.();
    return {
      now: () => this.#clock.now(),
      setTimeout: (callback, ms) => this.#set(owner, callback, ms, "once"),
      setInterval: (callback, ms) => this.#set(owner, callback, ms, "repeating"),
      clearTimeout: clear,
      clearInterval: clear,
    };
  }

  #set(owner: TimerOwner, callback: () => unknown, ms: number | undefined, kind: "once" | "repeating"): number {
    this.#lastId++;
    const id = this.#lastId;
    // A loop of immediate timers must not stop time.
    const arm = (): unknown => this.#cancels.set(id, this.#clock.after(Math.max(1, Math.ceil(ms || 0)), fire));
    const fire = (): void => {
      if (kind === "repeating" && owner.isUp()) arm();
      owner.run(callback);
    };
    arm();
    return id;
  }
}
