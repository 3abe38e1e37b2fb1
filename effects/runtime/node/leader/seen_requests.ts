/**
 * Deduplicates peer requests, which the network may deliver more than once.
 *
 * @module
 */
import type { NodeId } from "../../../../core/entry.ts";
import type { RequestId } from "./leader_requests.ts";

/** How many recent requests are tracked per peer process. Older ones count as duplicates. */
const WINDOW = 4096;

/** The maximum number of peer processes tracked. */
const MAX_RUNS = 1024;

/** The request counters seen from one peer process. */
interface ProcessRequests {
  highest: number;
  /** The counter of the latest `Propose` request. */
  lastProposals: number;
  readonly seen: Set<number>;
}

export class SeenRequests {
  readonly #runs = new Map<string, ProcessRequests>();

  /**
   * Whether a later batch from the same sender has already arrived. Appending this one would reorder a client's writes.
   * Dropping it is safe: a node sends the next batch only after giving up on the previous one.
   */
  isOvertaken(from: NodeId, { run, counter }: RequestId): boolean {
    const window = this.#window(`${from}/${run}`);
    if (counter < window.lastProposals) return true;
    window.lastProposals = counter;
    return false;
  }

  /** Whether the request is seen for the first time. Very old ones count as seen. */
  isFirst(from: NodeId, { run, counter }: RequestId): boolean {
    const window = this.#window(`${from}/${run}`);
    if (counter <= window.highest - WINDOW || window.seen.has(counter)) return false;
    window.seen.add(counter);
    if (counter > window.highest) window.highest = counter;
    if (window.seen.size > 2 * WINDOW) {
      for (const old of window.seen) if (old <= window.highest - WINDOW) window.seen.delete(old);
    }
    return true;
  }

  #window(run: string): ProcessRequests {
    let window = this.#runs.get(run);
    if (window === undefined) {
      window = { highest: 0, lastProposals: 0, seen: new Set() };
      this.#runs.set(run, window);
      for (const oldest of this.#runs.keys()) {
        if (this.#runs.size <= MAX_RUNS) break;
        this.#runs.delete(oldest);
      }
    }
    return window;
  }
}
