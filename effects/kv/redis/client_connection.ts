/**
 * Connects a client's socket to its request handler.
 *
 * @module
 */
import type { Clock } from "../../runtime/clock/clock.ts";
import type { CommandTable } from "../engine/command_table.ts";
import { error, NOTHING, type RespReply } from "../engine/reply.ts";
import type { UnreadReplies } from "./client_memory.ts";
import { isSubscribed } from "./client_state.ts";
import type { CommandContext, CommandSpec } from "./context.ts";
import type { Flusher } from "./flusher.ts";
import { RequestHandler } from "./request_handler.ts";
import { closeGracefully, ReadAhead, type Socket, writeAll } from "./socket.ts";

/** Reads requests and writes replies until either side closes the connection. */
export class Connection {
  readonly #socket: Socket;
  readonly #input: ReadAhead;
  readonly #context: CommandContext;
  readonly #flusher: Flusher;
  readonly #time: Pick<Clock, "now">;
  readonly #unread: UnreadReplies;
  readonly #handler: RequestHandler;
  #stopping = false;
  #closed = false;
  #flushing = false; // A flush is scheduled.
  #writing = false;
  #wake: () => void = () => {};

  constructor(socket: Socket, context: CommandContext, { commands, flusher, time, unread }: {
    readonly commands: CommandTable<CommandSpec>;
    readonly flusher: Flusher;
    readonly time: Pick<Clock, "now">;
    readonly unread: UnreadReplies;
  }) {
    this.#socket = socket;
    this.#context = context;
    this.#flusher = flusher;
    this.#time = time;
    this.#unread = unread;
    this.#handler = new RequestHandler(context, commands, () => this.#progress());
    context.client.push = (message) => this.#push(message);
    context.client.disconnect = () => this.close();
    this.#input = new ReadAhead(socket, context.server.limits.maxUnansweredBytes);
  }

  /** The client's address. */
  get client(): string {
    return this.#context.client.address;
  }

  /** Serves the client. Resolves when the connection is closed. */
  async run(): Promise<void> {
    const { client, server: { clock, logger } } = this.#context;
    try {
      const ending = await this.#serveRequests();
      client.unblock?.(NOTHING);
      while (!this.#closed && !this.#isDone()) await this.#nextProgress();
      if (ending === "closed by the server" && !this.#closed) {
        await closeGracefully(this.#socket, clock, () => this.close());
      }
    } catch (cause) {
      const fields = { client: client.address, cause: String(cause) };
      if (!this.#closed) logger.log("debug", "A client connection failed", fields);
    } finally {
      this.close();
    }
  }

  /** When the client last sent data, or the current time if it is subscribed or waiting for a reply. */
  get idleSince(): number {
    const { client, server } = this.#context;
    const isServed = isSubscribed(client) || this.#handler.unanswered > 0 && this.#handler.writer.unsent === 0;
    return isServed ? server.clock.now() : client.lastInputAt;
  }

  /** Stops reading, and closes once all started requests are answered. */
  stop(): void {
    this.#stopping = true;
    this.#context.client.unblock?.(NOTHING);
    this.#progress();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#context.server.requests.update(this);
    this.#socket.close();
    this.#leave();
    this.#wake();
  }

  flush(): void {
    this.#flushing = false;
    if (!this.#writing && !this.#closed && this.#handler.writer.size > 0) void this.#write();
  }

  async #serveRequests(): Promise<"closed by the server" | "closed by the client"> {
    const { client, server: { counters, requests } } = this.#context;
    for (;;) {
      const wants = this.#handler.advance();
      this.#reportMemory();
      this.#requestFlush();
      if (wants === "nothing") return "closed by the server";
      if (this.#stopping || this.#closed) return "closed by the client";
      if (wants === "bytes") {
        const turn = requests.turnOf(this, this.#handler.growth);
        if (turn !== undefined) await turn;
        const count = await this.#input.read(this.#handler.room());
        if (count === null) return "closed by the client"; // A half-closed client still gets its replies.
        counters.bytesReceived += count;
        client.lastInputAt = this.#time.now();
        this.#handler.received(count);
      } else {
        // A blocked client that has disconnected must not consume an element.
        if (client.unblock !== undefined) this.#input.watchForEnd((why) => this.#endBlocking(why));
        await this.#nextProgress();
      }
    }
  }

  async #write(): Promise<void> {
    const { writer } = this.#handler;
    this.#writing = true;
    try {
      while (writer.size > 0) {
        this.#context.server.counters.bytesSent += writer.size;
        this.#unread.begin(this, writer.size);
        for (const segment of writer.take(this.#context.server.requests.bufferBytes)) {
          const written = await this.#socket.write(segment);
          if (written < segment.length) await writeAll(this.#socket, segment.subarray(written));
        }
        writer.sent();
        this.#unread.end(this);
      }
    } catch {
      this.#unread.end(this);
      this.close(); // The client has disconnected.
    }
    this.#writing = false;
    if (!this.#closed) this.#handler.resume();
    this.#progress();
  }

  /** Wakes the read loop, or completes `stop`, after a reply was produced or written. */
  #progress(): void {
    this.#reportMemory();
    this.#requestFlush();
    if (this.#stopping && this.#isDone()) this.close();
    else this.#wake();
  }

  #endBlocking(why: "closed" | "full"): void {
    const { client, server: { limits: { maxUnansweredBytes } } } = this.#context;
    if (client.unblock === undefined) return;
    if (why === "closed") return this.#leave();
    client.unblock(
      error(`UNBLOCKED a waiting client may send at most ${maxUnansweredBytes} bytes of further requests`),
    );
  }

  #leave(): void {
    this.#context.client.hasLeft = true;
    this.#context.client.unblock?.(NOTHING);
  }

  #reportMemory(): void {
    if (!this.#closed) this.#context.server.requests.update(this, this.#handler.memory);
  }

  #push(message: RespReply): void {
    if (this.#closed) return;
    const { writer } = this.#handler;
    writer.push(message);
    if (this.#writing) this.#unread.grow(this, writer.unsent);
    this.#requestFlush();
  }

  #requestFlush(): void {
    if (this.#flushing || this.#writing || this.#handler.writer.size === 0) return;
    this.#flushing = true;
    this.#flusher.add(this);
  }

  #isDone(): boolean {
    return this.#handler.unanswered === 0 && this.#handler.writer.unsent === 0;
  }

  #nextProgress(): Promise<void> {
    return new Promise((resolve) => this.#wake = resolve);
  }
}
