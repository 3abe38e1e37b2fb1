// Fake sockets and listeners.
import type { Bytes } from "../../../core/entry.ts";
import type { AcceptedSocket, Listener } from "../../../effects/kv/redis/listener.ts";
import { bytes, characters } from "./test_client.ts";

/** The server's end of a connection. A test supplies its input and inspects its output. */
export class FakeSocket implements AcceptedSocket {
  readonly remoteAddr = { hostname: "10.0.0.9", port: 5_000 };
  /** Every write, in order. */
  readonly writes: string[] = [];
  /** The number of reads. */
  reads = 0;
  /** The maximum number of bytes that one write accepts. */
  takes = Infinity;
  /** While true, writes do not complete. */
  stuck = false;
  /** Whether writes fail. */
  refuses = false;
  closed = false;
  halfClosed = false;
  /** Makes socket setup fail, as after a reset by the peer. */
  reset = false;
  readonly #arrived: Bytes[] = [];
  #ended = false;
  #wake: () => void = () => {};
  #unstick: () => void = () => {};

  get written(): string {
    return this.writes.join("");
  }

  /** Supplies input. */
  give(text: string): void {
    this.#arrived.push(bytes(text));
    this.#wake();
  }

  /** Ends the input. */
  end(): void {
    this.#ended = true;
    this.#wake();
  }

  /** Completes the stalled writes. */
  unstick(): void {
    this.stuck = false;
    this.#unstick();
  }

  async read(into: Bytes): Promise<number | null> {
    this.reads++;
    while (this.#arrived.length === 0 && !this.#ended && !this.closed) {
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
    if (this.closed) throw new Deno.errors.BadResource("closed");
    const [first] = this.#arrived;
    if (first === undefined) return null;
    const part = first.subarray(0, into.length);
    into.set(part);
    if (part.length === first.length) this.#arrived.shift();
    else this.#arrived[0] = first.subarray(part.length);
    return part.length;
  }

  async write(piece: Bytes): Promise<number> {
    if (this.refuses || this.closed) throw new Deno.errors.BrokenPipe("gone");
    const count = Math.min(piece.length, this.takes);
    this.writes.push(characters(piece.subarray(0, count)));
    if (this.stuck) await new Promise<void>((resolve) => this.#unstick = resolve);
    if (this.closed) throw new Deno.errors.BadResource("closed");
    return count;
  }

  closeWrite(): Promise<void> {
    this.halfClosed = true;
    return Promise.resolve();
  }

  close(): void {
    if (this.closed) throw new Deno.errors.BadResource("closed twice");
    this.closed = true;
    this.#wake();
    this.#unstick();
  }

  setNoDelay(): void {
    if (this.reset) throw new Deno.errors.NotConnected("reset");
  }

  setKeepAlive(): void {}
}

/** Accepts the connections that a test supplies. */
export class FakeListener implements Listener {
  readonly addr = { hostname: "10.0.0.1", port: 6_379 };
  closed = false;
  readonly #queue: (FakeSocket | Error)[] = [];
  #wake: () => void = () => {};

  /** Supplies a connection or an accept error. */
  give(next: FakeSocket | Error): void {
    this.#queue.push(next);
    this.#wake();
  }

  /** Whether the accept queue is empty. */
  get isIdle(): boolean {
    return this.#queue.length === 0;
  }

  async accept(): Promise<FakeSocket> {
    while (this.#queue.length === 0 && !this.closed) await new Promise<void>((resolve) => this.#wake = resolve);
    const next = this.#queue.shift();
    if (next === undefined) throw new Deno.errors.BadResource("closed");
    if (next instanceof Error) throw next;
    return next;
  }

  close(): void {
    this.closed = true;
    this.#wake();
  }
}
