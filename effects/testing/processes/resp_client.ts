// A small RESP client with pipelining and per-request deadlines.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Socket } from "../../kv/redis/socket.ts";
import type { Cancel, Clock } from "../../base/clock/clock.ts";
import { isInstance } from "../../base/realm.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { parseAddress } from "../../runtime/transport/address.ts";
import { type Reply, ReplyReader } from "./resp_reply.ts";

export type RespOutcome =
  /** The server answered, perhaps with an error. */
  | { readonly type: "Reply"; readonly reply: Reply }
  /** The deadline passed. The connection is closed, because a late reply would be mistaken for the next one. */
  | { readonly type: "Timeout" }
  /** The connection ended before there was a reply. `sent` is false if the request never left. */
  | { readonly type: "Closed"; readonly sent: boolean };

const READ_BUFFER_BYTES = 65_536;
interface PendingRequest {
  readonly answer: (outcome: RespOutcome) => void;
  readonly cancel: Cancel;
}

/** A connection to a RESP server. */
export class RespClient {
  readonly #connection: Socket;
  readonly #clock: Clock;
  readonly #waiting: PendingRequest[] = [];
  readonly #reading: Promise<void>;
  #writing: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(connection: Socket, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
    this.#reading = this.#read();
  }

  /** Connects to host:port, or returns an error message. */
  static async connect(address: Address, clock: Clock): Promise<Either<string, RespClient>> {
    const parsed = parseAddress(address);
    if (E.isLeft(parsed)) return E.left(`Cannot connect to ${address}: ${parsed.left}`);
    try {
      const connection = await Deno.connect({ ...parsed.right });
      connection.setNoDelay(true);
      return E.right(new RespClient(connection, clock));
    } catch (error) {
      return E.left(`Cannot connect to ${address}: ${isInstance(error, Error) ? error.message : error}`);
    }
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Sends a request and resolves with its outcome within `timeoutMs`. Never rejects. */
  ask(words: readonly string[], timeoutMs: number): Promise<RespOutcome> {
    if (this.#isClosed) return Promise.resolve({ type: "Closed", sent: false });
    const { promise, resolve } = Promise.withResolvers<RespOutcome>();
    const cancel = this.#clock.after(timeoutMs, () => {
      resolve({ type: "Timeout" });
      this.#disconnect();
    });
    this.#waiting.push({ answer: resolve, cancel });
    const bytes = encode(words);
    this.#writing = this.#writing.then(() => this.#write(bytes));
    return promise;
  }

  /** Closes the connection. Pending requests resolve as `Closed`. */
  async close(): Promise<void> {
    this.#disconnect();
    await this.#reading;
    await this.#writing;
  }

  async #write(bytes: Uint8Array<ArrayBuffer>): Promise<void> {
    try {
      for (let at = 0; at < bytes.length;) at += await this.#connection.write(bytes.subarray(at));
    } catch {
      this.#disconnect();
    }
  }

  async #read(): Promise<void> {
    const reader = new ReplyReader();
    const buffer = new Uint8Array(READ_BUFFER_BYTES);
    try {
      while (true) {
        const count = await this.#connection.read(buffer);
        if (count === null) break;
        for (const reply of reader.push(buffer.subarray(0, count))) this.#answer(reply);
      }
    } catch {
      // Treat a broken connection as closed.
    }
    this.#disconnect();
  }

  #answer(reply: Reply): void {
    const waiting = this.#waiting.shift();
    waiting?.cancel();
    waiting?.answer({ type: "Reply", reply });
  }

  #disconnect(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#connection.close();
    for (const { answer, cancel } of this.#waiting.splice(0)) {
      cancel();
      answer({ type: "Closed", sent: true });
    }
  }
}

function encode(words: readonly string[]): Uint8Array<ArrayBuffer> {
  const encoder = new TextEncoder();
  const parts = words.map((word) => `$${encoder.encode(word).length}\r\n${word}\r\n`);
  return encoder.encode(`*${words.length}\r\n${parts.join("")}`);
}
