/**
 * Bounds the total memory of replies that clients have not read. The per-connection limit is not enough: one value can
 * exceed it, and there can be thousands of connections.
 *
 * @module
 */

export interface Receiver {
  close(): void;
}

/** Writes up to this size are not tracked. */
const SMALL_REPLY_BYTES = 65_536;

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
