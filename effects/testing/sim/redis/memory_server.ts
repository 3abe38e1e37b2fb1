// Runs RaftKV's production Redis server on in-memory sockets, so that a simulation covers it without real I/O.
import { type AcceptedSocket, Acceptor } from "../../../kv/redis/server.ts";
import type { RespServerOptions } from "../../../kv/redis/options.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import { silentLogger } from "../../../base/logging/logger.ts";
import { RespClient } from "../../processes/resp_client.ts";

const ADDRESS = { hostname: "simulated", port: 6379 };

export class MemoryServer {
  readonly #incoming = new Channel<AcceptedSocket>();
  readonly #sockets: AcceptedSocket[] = [];
  readonly #acceptor: Acceptor;
  readonly #clock: Clock;
  readonly #isUp: () => boolean;

  /** Nothing that the server writes reaches a client once `isUp` returns false. */
  constructor(options: Required<Pick<RespServerOptions, "clock" | "node">>, isUp: () => boolean) {
    this.#clock = options.clock;
    this.#isUp = isUp;
    const accept = async () => await this.#incoming.take() ?? Promise.reject(new Error("The listener is closed."));
    const listener = { addr: ADDRESS, accept, close: () => this.#incoming.close() };
    this.#acceptor = new Acceptor(listener, { ...options, listen: "simulated:6379", logger: silentLogger });
  }

  /** `onSent` sees everything that the server writes to this client. */
  connect(onSent?: (bytes: Uint8Array) => void): RespClient {
    const requests = new Channel<Uint8Array>();
    const replies = new Channel<Uint8Array>();
    const socket = socketOf(requests, replies, this.#isUp, onSent);
    this.#sockets.push(socket);
    this.#incoming.put(socket);
    return new RespClient(socketOf(replies, requests, this.#isUp), this.#clock);
  }

  close(): Promise<void> {
    for (const socket of this.#sockets) socket.close();
    return this.#acceptor.close();
  }
}

/** One end of a connection, which reads from `input` and writes to `output`. */
function socketOf(
  input: Channel<Uint8Array>,
  output: Channel<Uint8Array>,
  isUp: () => boolean,
  onSent?: (bytes: Uint8Array) => void,
): AcceptedSocket {
  let unread: Uint8Array | null = null;
  return {
    remoteAddr: ADDRESS,
    setNoDelay() {},
    setKeepAlive() {},
    async read(into) {
      const chunk = unread ?? await input.take();
      if (chunk === null) return null;
      into.set(chunk.subarray(0, into.length));
      unread = chunk.length > into.length ? chunk.subarray(into.length) : null;
      return Math.min(chunk.length, into.length);
    },
    write(bytes) {
      if (isUp()) {
        onSent?.(bytes);
        output.put(bytes.slice());
      } else {
        output.close();
      }
      return Promise.resolve(bytes.length);
    },
    closeWrite: () => Promise.resolve(output.close()),
    close() {
      input.close();
      output.close();
    },
  };
}

/** An unbounded queue with one consumer. */
class Channel<A> {
  readonly #items: A[] = [];
  #isClosed = false;
  #wake = (): void => {};

  put(item: A): void {
    if (!this.#isClosed) this.#items.push(item);
    this.#wake();
  }

  close(): void {
    this.#isClosed = true;
    this.#wake();
  }

  /** Resolves with null once the channel is closed and empty. */
  async take(): Promise<A | null> {
    while (this.#items.length === 0 && !this.#isClosed) await new Promise<void>((resolve) => this.#wake = resolve);
    return this.#items.shift() ?? null;
  }
}
