// Bounds the total memory of the replies that a Redis server's clients have yet to read. A limit per connection is not
// enough: one value can exceed it, and there can be thousands of connections. At the limit, reads wait for memory in
// arrival order, and connections that hold memory without reading are dropped (`stall_check.ts`).
import type { Clock } from "../../base/clock/clock.ts";
import { type Receiver, StallCheck } from "./stall_check.ts";

/** Unread replies up to this size are not tracked. */
export const SMALL_REPLY_BYTES = 65_536;

/** How long an unread reply may hold memory that other clients wait for. */
const REPLY_STALL_MS = 500;

/** The reason for dropping a connection. */
const UNREAD = "it did not read its replies, and the memory for unread replies is used up (maxUnreadBytes)";

/**
 * A read with a large reply waits in line until there is room for it. Replies to writes and pushed messages cannot wait,
 * so at the limit the clients that have not read for the longest time are dropped.
 */
export class UnreadReplies {
  readonly #max: number;
  readonly #stalls: StallCheck;
  /** Pending bytes per connection, oldest write first. */
  readonly #bytes = new Map<Receiver, number>();
  /** The reads that wait for room, in arrival order. */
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

  /**
   * Records a connection's unsent bytes, and drops the slowest readers while the total exceeds the limit. A reply never drops
   * its own `receiver`. A pushed message can, because a subscriber that does not read would collect messages without end.
   */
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
