// Waits for a host to finish its work. Only its calls of the surroundings show that it is working.
import { setImmediate, setTimeout } from "node:timers";

/** Longer than a usual fsync or linger time. */
const REAL_WAIT_MS = 100;

/** A host that polls with `setImmediate` never comes to rest. */
const MAX_TURNS = 1_000;

export class Pace {
  /** The number of calls that the host has made. */
  calls = 0;
  /** Whether the host was seen to wait for a real timer or for I/O. */
  usesRealTime = false;
  #hasWaited = false;

  /** Lets the host work until it waits. It may defer work with `setImmediate`, which takes one more turn. */
  async settle(): Promise<void> {
    await nextTurn();
    let calls = -1;
    for (let turn = 0; calls !== this.calls && turn < MAX_TURNS; turn++) {
      calls = this.calls;
      await nextTurn();
    }
  }

  /** Like `actsLater`, but waits only once for a host that shows no such habit, because a fixed host skips many steps. */
  async resumes(): Promise<boolean> {
    return (this.usesRealTime || !this.#hasWaited) && await this.actsLater();
  }

  /** Whether the host makes a call by itself, in real time. */
  async actsLater(): Promise<boolean> {
    const { calls } = this;
    this.#hasWaited = true;
    if (!await pollUntil(() => this.calls !== calls, REAL_WAIT_MS)) return false;
    this.usesRealTime = true;
    return true;
  }
}

/** Counts timers instead of reading the clock, so a busy machine extends the wait. */
export async function pollUntil(isDone: () => boolean, minMs: number): Promise<boolean> {
  for (let ms = 0; ms < minMs && !isDone(); ms += 2) await new Promise((resolve) => setTimeout(resolve, 2));
  return isDone();
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
