// Waits for the host under test to finish its work. `rerun` cannot see inside the host, so it counts the host's calls
// of `Surroundings`: a host whose count has stopped growing is waiting for something.
import { setImmediate, setTimeout } from "node:timers";

/** Longer than a usual fsync or linger time. */
const REAL_WAIT_MS = 100;

/** A host that polls with `setImmediate` never comes to rest. */
const MAX_TURNS = 1_000;

const POLL_INTERVAL_MS = 2;
export class Pace {
  /** The number of calls that the host has made. */
  calls = 0;
  /** Whether the host was seen to wait for a real timer or for I/O. */
  usesRealTime = false;
  #hasWaitedInRealTime = false;

  /** Lets the host work until it waits. It may defer work with `setImmediate`, which takes one more turn. */
  async settle(): Promise<void> {
    await nextTurn();
    for (let turn = 0; turn < MAX_TURNS; turn++) {
      const callsBefore = this.calls;
      await nextTurn();
      if (this.calls === callsBefore) return;
    }
  }

  /**
   * Like `actsLater`, but does not wait again for a host that has never acted in real time. A host whose mistake was
   * fixed skips many recorded steps, and each would cost a wait.
   */
  async resumes(): Promise<boolean> {
    return (this.usesRealTime || !this.#hasWaitedInRealTime) && await this.actsLater();
  }

  /** Whether the host makes a call by itself, in real time. */
  async actsLater(): Promise<boolean> {
    const { calls } = this;
    this.#hasWaitedInRealTime = true;
    if (!await pollUntil(() => this.calls !== calls, REAL_WAIT_MS)) return false;
    this.usesRealTime = true;
    return true;
  }
}

/** Counts timers instead of reading the clock, so a busy machine extends the wait. */
export async function pollUntil(isDone: () => boolean, minMs: number): Promise<boolean> {
  for (let ms = 0; ms < minMs && !isDone(); ms += POLL_INTERVAL_MS) {
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
  return isDone();
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
