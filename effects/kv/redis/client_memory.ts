// Bounds the total memory of the requests that a Redis server's clients have sent. A limit per connection is not
// enough: one value can exceed it, and there can be thousands of connections. At the limit, connections wait for memory
// in arrival order, and those that hold memory without completing their request are dropped (`stall_check.ts`).
// `unread_replies.ts` does the same for replies.
import type { Clock } from "../../base/clock/clock.ts";
import { type Receiver, StallCheck } from "./stall_check.ts";

/** Incomplete requests up to this size are not tracked. */
const SMALL_REQUEST_BYTES = 8_192;

/** How long an incomplete request may hold memory that other clients wait for. */
const REQUEST_STALL_MS = 5_000;

/** The memory of one connection's requests, in bytes. */
export interface RequestMemory {
  /** What the client has to complete: a partial request, an open transaction or a blocking command. */
  readonly incomplete: number;
  /** Requests that the node is working on. */
  readonly inFlight: number;
}

/** Stands for a connection that has closed, or is not known. It is compared by identity. */
const NO_MEMORY: RequestMemory = { incomplete: 0, inFlight: 0 };

/**
 * Slows clients down while requests take too much memory. Each connection then has one request in flight, and large
 * requests wait in line for memory. The oldest one may exceed the limit, so that some request always completes.
 */
export class PendingRequests {
  readonly #max: number;
  readonly #stalls: StallCheck;
  readonly #memory = new Map<Receiver, RequestMemory>();
  /** The connections with a large incomplete request, oldest first. */
  readonly #large = new Set<Receiver>();
  /** The connections that wait for memory, in arrival order. */
  readonly #waiting = new Map<Receiver, { readonly bytes: number; readonly resolve: () => void }>();
  /** The totals over all connections. `#incomplete` counts only large requests. */
  #inFlight = 0;
  #incomplete = 0;

  constructor(max: number, clock: Clock) {
    this.#max = max;
    const holders = (): Receiver[] => [...this.#large].filter((receiver) => !this.#waiting.has(receiver));
    const reason = "it did not complete a large request while others waited for memory (maxPendingBytes)";
    this.#stalls = new StallCheck(clock, REQUEST_STALL_MS, reason, holders);
  }

  get isFull(): boolean {
    return !this.#fits(0);
  }

  /** The size that each of a connection's buffers may keep, so that they shrink when there are many connections. */
  get bufferBytes(): number {
    return Math.floor(this.#max / Math.max(1, this.#memory.size));
  }

  /** Records the memory of a connection, or none after it has closed. */
  update(receiver: Receiver, memory: RequestMemory = NO_MEMORY): void {
    if (memory === NO_MEMORY) this.#resume(receiver);
    this.#record(receiver, memory);
    if (this.#waiting.size > 0) this.#resumeWaiters();
    if (this.#waiting.size === 0) this.#stalls.stop();
  }

  #resumeWaiters(): void {
    for (const [waiter, { bytes }] of this.#waiting) {
      if (!this.#fits(bytes)) break;
      this.#resume(waiter);
    }
    const oldest = this.#oldest;
    if (oldest !== undefined && this.#mayExceed(oldest)) this.#resume(oldest);
  }

  /** Reserves `bytes` for more input. Returns a promise if the connection must wait for them. */
  reserveInput(receiver: Receiver, bytes: number): Promise<void> | undefined {
    const { incomplete } = this.#memory.get(receiver) ?? NO_MEMORY;
    if (bytes === 0 || incomplete + bytes <= SMALL_REQUEST_BYTES) return undefined;
    this.#large.add(receiver);
    const hasRoomNow = this.#waiting.size === 0 && this.#fits(bytes);
    if (hasRoomNow || this.#mayExceed(receiver)) {
      this.#reserve(receiver, bytes);
      return;
    }
    const turn = new Promise<void>((resolve) => this.#waiting.set(receiver, { bytes, resolve }));
    this.#stalls.clear(receiver);
    this.#stalls.start();
    return turn;
  }

  #fits(bytes: number): boolean {
    return this.#inFlight + this.#incomplete + bytes <= this.#max;
  }

  /** Whether the connection may take memory beyond the limit, so that its request can complete. */
  #mayExceed(receiver: Receiver): boolean {
    return this.#inFlight <= this.#max && this.#oldest === receiver;
  }

  #resume(receiver: Receiver): void {
    const waiter = this.#waiting.get(receiver);
    if (waiter === undefined) return;
    this.#waiting.delete(receiver);
    this.#reserve(receiver, waiter.bytes);
    waiter.resolve();
  }

  #reserve(receiver: Receiver, bytes: number): void {
    const { incomplete, inFlight } = this.#memory.get(receiver) ?? NO_MEMORY;
    this.#record(receiver, { incomplete: incomplete + bytes, inFlight });
  }

  #record(receiver: Receiver, memory: RequestMemory): void {
    const before = this.#memory.get(receiver) ?? NO_MEMORY;
    if (memory === NO_MEMORY) this.#memory.delete(receiver);
    else this.#memory.set(receiver, memory);
    this.#inFlight += memory.inFlight - before.inFlight;
    if (before.incomplete > SMALL_REQUEST_BYTES) this.#incomplete -= before.incomplete;
    if (memory.incomplete > SMALL_REQUEST_BYTES) {
      this.#incomplete += memory.incomplete;
      this.#large.add(receiver);
    } else if (this.#large.size > 0 && !this.#waiting.has(receiver)) {
      this.#large.delete(receiver);
      this.#stalls.clear(receiver);
    }
  }

  get #oldest(): Receiver | undefined {
    return this.#large.values().next().value;
  }
}
