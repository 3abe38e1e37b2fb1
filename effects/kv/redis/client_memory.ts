// Bounds the total memory of a server's requests (`PendingRequests`) and replies (`UnreadReplies`). Limits per
// connection are not enough: one value can exceed them, and there can be thousands of connections. At a limit,
// connections wait for memory in arrival order, and those that hold memory without making progress are dropped.
import type { Cancel, Clock } from "../../base/clock/clock.ts";

/** A connection, as far as these limits are concerned. */
export interface Receiver {
  /** Closes the connection, and logs why. */
  drop(reason: string): void;
}

/** Incomplete requests and unread replies up to these sizes are not tracked. */
export const SMALL_REQUEST_BYTES = 8_192;
export const SMALL_REPLY_BYTES = 65_536;

/** How long an incomplete request, and an unread reply, may hold memory that other clients wait for. */
const REQUEST_STALL_MS = 5_000;
const REPLY_STALL_MS = 500;

/** Drops the connections that hold memory for a whole interval while others wait for it. */
class StallCheck {
  /** The connections that have held memory since the interval began. */
  #suspects = new Set<Receiver>();
  #cancel: Cancel | undefined;

  constructor(
    readonly clock: Clock,
    readonly ms: number,
    readonly reason: string,
    readonly holders: () => Receiver[],
  ) {}

  /** Call when a connection begins to wait. */
  start(): void {
    if (this.#cancel !== undefined) return;
    this.#suspects = new Set(this.holders());
    this.#cancel = this.clock.after(this.ms, () => {
      for (const receiver of [...this.#suspects]) receiver.drop(this.reason);
      if (this.#cancel === undefined) return; // Nobody waits any more.
      this.stop();
      this.start();
    });
  }

  /** Call when a connection has released its memory, or has to wait for more. */
  clear(receiver: Receiver): void {
    if (this.#suspects.size > 0) this.#suspects.delete(receiver);
  }

  /** Call when nobody waits any more. */
  stop(): void {
    if (this.#cancel === undefined) return;
    this.#cancel();
    this.#cancel = undefined;
    this.#suspects.clear();
  }
}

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
  readonly #stalls: StallCheck;
  readonly #memory = new Map<Receiver, RequestMemory>();
  /** The connections with a large incomplete request, oldest first. */
  readonly #large = new Set<Receiver>();
  readonly #waiting = new Map<Receiver, { readonly bytes: number; readonly resolve: () => void }>();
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

/**
 * A read with a large reply waits in line until there is room for it. Replies to writes and pushed messages cannot wait,
 * so at the limit the clients that have not read for the longest time are dropped.
 */
export class UnreadReplies {
  readonly #max: number;
  readonly #stalls: StallCheck;
  /** Pending bytes per connection, oldest write first. */
  readonly #bytes = new Map<Receiver, number>();
  readonly #waiting: { readonly bytes: number; readonly resume: () => void }[] = [];
  #total = 0;
  /** The room of the reads that have left the line and are being repeated. */
  #reserved = 0;

  constructor(max: number, clock: Clock) {
    this.#max = max;
    this.#stalls = new StallCheck(clock, REPLY_STALL_MS, UNREAD, () => [...this.#bytes.keys()]);
  }

  /** Whether connections may buffer more than their own limit. */
  get hasSpareRoom(): boolean {
    return this.#total < this.#max / 2;
  }

  /** Whether the reply to a read can be kept. If not, the read must be repeated after `reserve`. */
  accepts(bytes: number): boolean {
    return this.#waiting.length === 0 && this.#fits(bytes);
  }

  /** Calls `resume` once room for `bytes` is reserved. The caller must `release` it. */
  reserve(bytes: number, resume: () => void): void {
    this.#waiting.push({ bytes, resume });
    this.#stalls.start();
    this.#resumeWaiters();
  }

  release(bytes: number): void {
    this.#reserved -= bytes;
    this.#resumeWaiters();
  }

  /** Records a connection's unsent bytes. Only pushed messages, which never end, can drop `receiver` itself. */
  hold(receiver: Receiver, bytes: number, source: "reply" | "push" = "reply"): void {
    if (bytes <= SMALL_REPLY_BYTES) return;
    const growth = bytes - (this.#bytes.get(receiver) ?? 0);
    this.#total += growth;
    this.#bytes.set(receiver, bytes);
    if (growth <= 0) return;
    for (const slowest of this.#bytes.keys()) {
      if (this.#total <= this.#max || (slowest === receiver && source === "reply")) return;
      slowest.drop(UNREAD);
    }
  }

  /** Call when a write has completed, with the bytes that are left, and when the connection closes. */
  sent(receiver: Receiver, left = 0): void {
    if (this.#bytes.size === 0) return;
    this.#total -= this.#bytes.get(receiver) ?? 0;
    this.#bytes.delete(receiver);
    this.#stalls.clear(receiver);
    this.hold(receiver, left);
    this.#resumeWaiters();
  }

  /** A quarter of the limit is left for the replies that cannot wait. */
  #fits(bytes: number): boolean {
    const used = this.#total + this.#reserved;
    return used === 0 || used + bytes <= 0.75 * this.#max;
  }

  #resumeWaiters(): void {
    while (this.#waiting.length > 0 && this.#fits(this.#waiting[0].bytes)) {
      const [next] = this.#waiting.splice(0, 1);
      this.#reserved += next.bytes;
      next.resume();
    }
    if (this.#waiting.length === 0) this.#stalls.stop();
  }
}

const UNREAD = "it did not read its replies, and the memory for unread replies is used up (maxUnreadBytes)";
