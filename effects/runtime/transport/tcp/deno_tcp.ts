// Plain TCP on Deno's native sockets, which use a third less CPU time than its `node:net`.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { Address } from "../../storage/storage.ts";
import { formatAddress, type HostAndPort, parseAddress } from "../address.ts";
import type { Listener, Network, Socket } from "./socket.ts";

const READ_BYTES = 256 * 1024;

/** The delay before accepting again after a listener error, such as running out of file descriptors. */
const ACCEPT_PAUSE_MS = 100;

/** Unauthenticated TCP for Deno. */
export function denoTcp(clock: Clock): Network {
  return { dial, listen: (at) => Promise.resolve(listen(at, clock)), close: () => {} };
}

async function dial(address: Address, _id: NodeId, signal: AbortSignal): Promise<Socket> {
  const parsed = parseAddress(address);
  if (E.isLeft(parsed)) throw new Error(parsed.left);
  signal.throwIfAborted();
  // If the abort comes just as the connection opens, `Deno.connect` throws and never closes it. With a signal that does
  // not throw, it returns the connection instead.
  const cancelling = Object.assign(AbortSignal.any([signal]), { throwIfAborted(): void {} });
  const conn = await Deno.connect({ ...parsed.right, signal: cancelling });
  try {
    signal.throwIfAborted();
    return new TcpSocket(conn);
  } catch (error) {
    conn.close();
    throw error;
  }
}

function listen(at: HostAndPort, clock: Clock): Either<string, Listener> {
  try {
    return E.right(new TcpListener(Deno.listen({ ...at }), clock));
  } catch (error) {
    return E.left(reasonOf(error));
  }
}

class TcpSocket implements Socket {
  readonly #conn: Deno.TcpConn;
  readonly remote: string;
  readonly #buffer = new Uint8Array(READ_BYTES);
  #isClosed = false;

  constructor(conn: Deno.TcpConn) {
    this.#conn = conn;
    this.remote = conn.remoteAddr.hostname;
    conn.setNoDelay(true);
    conn.setKeepAlive(true);
  }

  async read(): Promise<Option<Bytes>> {
    const length = await this.#conn.read(this.#buffer);
    return length === null ? O.none : O.some(this.#buffer.subarray(0, length));
  }

  async write(bytes: Bytes): Promise<void> {
    let written = await this.#conn.write(bytes);
    while (written < bytes.length) written += await this.#conn.write(bytes.subarray(written));
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#conn.close();
  }

  certifies(): boolean {
    return true;
  }
}

class TcpListener implements Listener {
  readonly #listener: Deno.TcpListener;
  readonly #clock: Clock;
  readonly address: Address;
  #isClosed = false;
  #done: Promise<void> = Promise.resolve();
  #wake: () => void = () => {};

  constructor(listener: Deno.TcpListener, clock: Clock) {
    this.#listener = listener;
    this.#clock = clock;
    this.address = formatAddress(listener.addr);
  }

  start(accept: (socket: Socket) => void): void {
    this.#done = this.#loop(accept);
  }

  close(): Promise<void> {
    if (!this.#isClosed) {
      this.#isClosed = true;
      this.#listener.close();
      this.#wake();
    }
    return this.#done;
  }

  // `accept` throws if a connection was reset while queued, which would end a `for await` over the listener.
  async #loop(accept: (socket: Socket) => void): Promise<void> {
    while (!this.#isClosed) {
      try {
        handleAccepted(await this.#listener.accept(), accept);
      } catch (error) {
        if (!this.#isClosed && !isConnectionError(error)) await this.#pause();
      }
    }
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#clock.after(ACCEPT_PAUSE_MS, resolve);
      this.#wake = () => {
        cancel();
        resolve();
      };
    });
  }
}

// Setting socket options throws if the connection has already been reset.
function handleAccepted(conn: Deno.TcpConn, accept: (socket: Socket) => void): void {
  let socket: Socket;
  try {
    socket = new TcpSocket(conn);
  } catch {
    return conn.close();
  }
  accept(socket);
}

function isConnectionError(error: unknown): boolean {
  return error instanceof Deno.errors.NotConnected || error instanceof Deno.errors.ConnectionReset ||
    error instanceof Deno.errors.ConnectionAborted;
}
