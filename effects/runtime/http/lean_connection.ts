// Serves one connection of Deno through `node:http`, in little memory.
//
// Deno's native server keeps buffers of 90 to 300 KiB for each busy connection, and nothing can limit them. Here a connection
// reads into one small buffer, and writes the response's own bytes, which watchers share. That is about half as fast, so a
// listener uses it only for the connections that exceed its memory budget.
import { Buffer } from "node:buffer";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { Duplex } from "node:stream";
import { concatBytes } from "../../base/bytes.ts";
import type { ConnectionOptions } from "./deno_connection.ts";
import { answerNodeRequest, type Handler, MAX_HEADER_BYTES } from "./node_request.ts";
import { CLOSING, problemReply } from "./reply.ts";

const READ_BYTES = 8_192;
/** Pieces are joined up to this size, so that a small response needs one system call. */
const MAX_JOINED_BYTES = 16_384;
/** How the preface of HTTP/2 begins. */
const HTTP2_START = "PRI";

type Emitter = Pick<Server, "emit">;

/** The lean connections of one listener. Its servers never listen, so they have no timers, and need no closing. */
export class LeanServer {
  readonly #handler: Handler;
  readonly #connections = new WeakMap<object, LeanConnection>();
  readonly #http1: Emitter;

  constructor(handler: Handler, { isClosed, onError }: ConnectionOptions) {
    this.#handler = (request) =>
      isClosed?.() ? Promise.resolve(problemReply(CLOSING)) : handler(request).catch(onError);
    this.#http1 = this.#createHttp1();
  }

  serve(socket: Deno.TcpConn): LeanConnection {
    const connection = new LeanConnection(socket);
    this.#connections.set(connection.stream, connection);
    this.#start(connection).catch(() => connection.destroy());
    return connection;
  }

  async #start(connection: LeanConnection): Promise<void> {
    const start = await connection.readStart(HTTP2_START.length);
    const isHttp2 = start.startsWith(HTTP2_START);
    const server = isHttp2 ? await this.#createHttp2(connection) : this.#http1;
    if (connection.stream.destroyed) return;
    connection.stream.push(Buffer.from(isHttp2 ? start : withStrictHead(start), "latin1"));
    server.emit("connection", connection.stream);
  }

  #createHttp1(): Emitter {
    const options = { maxHeaderSize: MAX_HEADER_BYTES, keepAliveTimeout: 0, requireHostHeader: false };
    const answer = (request: IncomingMessage, response: ServerResponse): void =>
      this.#connections.get(request.socket)?.answerInOrder(request, response, this.#handler);
    const server = createServer(options, answer).on("checkExpectation", answer);
    // Unlike Node, Deno closes each connection after its first response unless the server claims to listen.
    return Object.defineProperty(server, "listening", { value: true });
  }

  /** A request of HTTP/2 does not reveal its socket, so each such connection has its own server. */
  async #createHttp2(connection: LeanConnection): Promise<Emitter> {
    const http2 = await import("node:http2");
    return http2.createServer((request, response) =>
      // These classes imitate those of `node:http`.
      connection.answer(request as unknown as IncomingMessage, response as unknown as ServerResponse, this.#handler)
    );
  }
}

/**
 * The native server accepts handwritten requests, such as a probe by `printf | nc`, and `node:http` does not. This adds the
 * carriage returns and encodes the target's raw bytes. It changes only a head that is complete in `start`.
 */
function withStrictHead(start: string): string {
  const encoded = (line: string): string =>
    line.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`);
  return start.replace(/^.*?\n\r?\n/s, (head) => head.replace(/\r?\n/g, "\r\n").replace(/^.*/, encoded));
}

export class LeanConnection {
  readonly stream: Duplex;
  /** Resolves when the connection is closed. */
  readonly closed: Promise<void>;
  readonly #socket: Deno.TcpConn;
  #buffer: Uint8Array | null = null;
  #requests = 0;
  #lastAnswer: Promise<unknown> = Promise.resolve();
  #isDraining = false;

  constructor(socket: Deno.TcpConn) {
    this.#socket = socket;
    this.stream = new Duplex({
      readableHighWaterMark: 1, // a request inherits it, so each holds only one read
      writableHighWaterMark: MAX_JOINED_BYTES,
      read: () => void this.#read().then((bytes) => this.stream.push(bytes), () => this.destroy()),
      writev: (pieces, done) => void this.#write(pieces.map(({ chunk }) => chunk)).then(() => done(), done),
      final: (done) => void socket.closeWrite().then(() => done(), done),
      destroy(error, done): void {
        socket.close();
        done(error);
      },
    }).on("error", () => {}); // the client has disconnected
    this.closed = new Promise((resolve) => this.stream.once("close", resolve));
  }

  /** Reads at least `length` bytes as Latin-1, before the stream is used. Rejects if the client disconnects before. */
  async readStart(length: number): Promise<string> {
    this.#socket.setNoDelay(true);
    let start = Buffer.alloc(0);
    while (start.length < length) {
      const bytes = await this.#read();
      if (bytes === null) throw new Error("The connection has ended before its first request.");
      start = Buffer.concat([start, bytes]);
    }
    return start.toString("latin1");
  }

  /** `node:http` reports pipelined requests at once, but each must see the effects of the earlier ones. */
  answerInOrder(request: IncomingMessage, response: ServerResponse, handler: Handler): void {
    const previous = this.#lastAnswer;
    this.#lastAnswer = new Promise((resolve) => response.once("close", resolve));
    this.answer(request, response, (given) => previous.then(() => handler(given)));
  }

  answer(request: IncomingMessage, response: ServerResponse, handler: Handler): void {
    this.#requests++;
    response.once("close", () => {
      this.#requests--;
      if (this.#isDraining) this.drain();
    });
    answerNodeRequest(request, response, (given) =>
      handler(given).finally(() => {
        if (this.#isDraining) response.shouldKeepAlive = false;
      }));
  }

  /** Closes the connection as soon as it is idle, and has written all its responses. */
  drain(): void {
    this.#isDraining = true;
    if (this.#requests === 0 && !this.stream.writableEnded) this.stream.end(() => this.destroy());
  }

  destroy(): void {
    this.stream.destroy();
  }

  async #read(): Promise<Buffer | null> {
    const buffer = this.#buffer ??= new Uint8Array(READ_BYTES);
    const count = await this.#socket.read(buffer);
    if (count === null) return null;
    if (count < READ_BYTES) return Buffer.from(buffer.subarray(0, count));
    this.#buffer = null; // a full buffer is passed on without a copy
    return Buffer.from(buffer.buffer);
  }

  async #write(pieces: readonly Uint8Array[]): Promise<void> {
    const isSmall = pieces.reduce((sum, { length }) => sum + length, 0) <= MAX_JOINED_BYTES;
    for (const piece of isSmall && pieces.length > 1 ? [concatBytes(pieces)] : pieces) {
      for (let at = 0; at < piece.length;) at += await this.#socket.write(piece.subarray(at));
    }
  }
}
