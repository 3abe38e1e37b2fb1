/**
 * Bounds the total memory of a server's requests and replies. Limits per connection are not enough: one value can exceed
 * them, and there can be thousands of connections.
 *
 * @module
 */
import type { Cancel, Clock } from "../../runtime/clock/clock.ts";

export interface Receiver {
  close(): void;
}

/** Incomplete requests and unread replies up to these sizes are not tracked. */
const [SMALL_REQUEST_BYTES, SMALL_REPLY_BYTES] = [8_192, 65_536];

/** How long an incomplete request may stall while other clients wait for its memory. */
const STALL_MS = 5_000;

/** The memory of one connection's requests, in bytes. */
export interface RequestMemory {
  /** What the client has to complete: a partial request, an open transaction or a blocking command. */
  readonly incomplete: number;
  /** Requests that the node is working on. */
  readonly inFlight: number;
}

const NO_MEMORY: RequestMemory = { incomplete: 0, inFlight: 0 };

/**
 * Slows clients down while requests take too much memory. Each connection then has one request in flight, and large
 * requests wait in line for memory. The oldest one may exceed the limit, so that some request always completes.
 */
export class PendingRequests {
  readonly #max: number;
  readonly #clock: Clock;
  readonly #memory = new Map<Receiver, RequestMemory>();
  /** The connections with a large incomplete request, oldest first. */
  readonly #large = new Set<Receiver>();
  readonly #waiting = new Map<Receiver, { readonly bytes: number; readonly resolve: () => void }>();
  #inFlight = 0;
  #incomplete = 0;
  #cancelStallCheck: Cancel | undefined;

  constructor(max: number, clock: Clock) {
    this.#max = max;
    this.#clock = clock;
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
    if (this.#waiting.size === 0) return this.#stopStallCheck();
    for (const [waiter, { bytes }] of this.#waiting) {
      if (!this.#fits(bytes)) break;
      this.#resume(waiter);
    }
    const oldest = this.#oldest;
    if (oldest !== undefined && this.#mayExceed(oldest)) this.#resume(oldest);
  }

  /** Reserves `bytes` for more input. Returns a promise if the connection must wait for them. */
  turnOf(receiver: Receiver, bytes: number): Promise<void> | undefined {
    const { incomplete } = this.#memory.get(receiver) ?? NO_MEMORY;
    if (bytes === 0 || incomplete + bytes <= SMALL_REQUEST_BYTES) return undefined;
    this.#large.add(receiver);
    if (this.#waiting.size === 0 && this.#fits(bytes) || this.#mayExceed(receiver)) {
      return void this.#reserve(receiver, bytes);
    }
    if (this.#cancelStallCheck === undefined) this.#checkForStall();
    return new Promise((resolve) => this.#waiting.set(receiver, { bytes, resolve }));
  }

  #fits(bytes: number): boolean {
    return this.#inFlight + this.#incomplete + bytes <= this.#max;
  }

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
    } else if (this.#large.size > 0 && !this.#waiting.has(receiver)) this.#large.delete(receiver);
  }

  get #oldest(): Receiver | undefined {
    return this.#large.values().next().value;
  }

  /** Closes the oldest connection if it keeps the others waiting without completing its request. */
  #checkForStall(): void {
    const oldest = this.#oldest;
    this.#cancelStallCheck = this.#clock.after(STALL_MS, () => {
      this.#cancelStallCheck = undefined;
      if (oldest !== undefined && oldest === this.#oldest && !this.#waiting.has(oldest)) oldest.close();
      if (this.#waiting.size > 0) this.#checkForStall();
    });
  }

  #stopStallCheck(): void {
    this.#cancelStallCheck?.();
    this.#cancelStallCheck = undefined;
  }
}

export class UnreadReplies {
  readonly #max: number;
  /** Pending bytes per connection, oldest write first. */
  readonly #bytes = new Map<Receiver, number>();
  #total = 0;

  /** Above `max` bytes, the connections with the oldest writes are closed. */
  constructor(max: number) {
    this.#max = max;
  }

  /** Call when a write starts. */
  begin(receiver: Receiver, bytes: number): void {
    this.#hold(receiver, bytes, false);
  }

  /** Call when pushed messages pile up during a write. This may close `receiver` itself. */
  grow(receiver: Receiver, bytes: number): void {
    this.#hold(receiver, bytes, true);
  }

  #hold(receiver: Receiver, bytes: number, mayClose: boolean): void {
    if (bytes <= SMALL_REPLY_BYTES) return;
    this.#total += bytes - (this.#bytes.get(receiver) ?? 0);
    this.#bytes.set(receiver, bytes);
    for (const longest of this.#bytes.keys()) {
      if (this.#total <= this.#max || longest === receiver && !mayClose) return;
      this.end(longest);
      longest.close();
    }
  }

  /** Call when the write completes or the connection closes. */
  end(receiver: Receiver): void {
    if (this.#bytes.size === 0) return;
    this.#total -= this.#bytes.get(receiver) ?? 0;
    this.#bytes.delete(receiver);
  }
}
