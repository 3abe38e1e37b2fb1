// One client's connection: it moves bytes between the socket and the `RequestHandler`, and applies backpressure.
//
// The read loop stops reading while too many replies are unsent. A client that sends its whole pipeline before it reads
// would then deadlock, so a client that has stopped reading is marked as stuck, and may buffer more while the server
// has memory to spare.
import type { Cancel, Clock } from "../../base/clock/clock.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { CommandTable } from "../engine/command_table.ts";
import { error, NOTHING, type RespReply } from "../engine/reply.ts";
import type { UnreadReplies } from "./unread_replies.ts";
import { isSubscribed, updateRights } from "./client_state.ts";
import type { CommandContext, CommandSpec } from "./context.ts";
import type { Flusher } from "./flusher.ts";
import { RequestHandler } from "./request_handler.ts";
import { closeGracefully, LINGER_MS, ReadAhead, type Socket } from "./socket.ts";

/** A client that reads nothing for this long may still be sending its pipeline. */
const NOT_READING_MS = 250;

/** How long a client may keep sending without reading, after the memory for its replies is used up. */
const DEADLOCK_MS = 30_000;
const DEADLOCKED = "it sent a pipeline whose replies do not fit into memory (maxUnreadBytes), and read none of them. " +
  "Make its pipelines shorter";

/** What all connections of a server share. */
interface SharedParts {
  readonly commands: CommandTable<CommandSpec>;
  readonly flusher: Flusher;
  readonly time: Pick<Clock, "now">;
  /** It must limit repeated messages. */
  readonly logger: Logger;
}

/** Reads requests and writes replies until either side closes the connection. */
export class Connection {
  readonly #socket: Socket;
  readonly #input: ReadAhead;
  readonly #context: CommandContext;
  readonly #flusher: Flusher;
  readonly #time: Pick<Clock, "now">;
  readonly #unread: UnreadReplies;
  readonly #logger: Logger;
  readonly #handler: RequestHandler;
  /** Set by `stop`. */
  #stopping = false;
  #closed = false;
  #isFlushScheduled = false;
  /** Whether `#write` runs. */
  #writing = false;
  /** Whether the client has read none of its many replies for a while. */
  #isStuck = false;
  /** Since when a stuck client has had no room for further replies. */
  #pausedAt: number | undefined;
  /** Whether the server has closed the connection with `drop`. */
  #wasDropped = false;
  #cancelReadCheck: Cancel | undefined;
  #cancelLinger: Cancel | undefined;
  /** Resolves the pending `#nextProgress`. */
  #wake: () => void = () => {};

  constructor(socket: Socket, context: CommandContext, { commands, flusher, logger, time }: SharedParts) {
    this.#socket = socket;
    this.#context = context;
    this.#flusher = flusher;
    this.#time = time;
    this.#unread = context.server.unread;
    this.#logger = logger;
    this.#handler = new RequestHandler(context, commands, () => this.#onProgress());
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
    const awaitsReply = this.#handler.unanswered > 0 && this.#handler.writer.unsent === 0;
    return isSubscribed(client) || awaitsReply ? server.clock.now() : client.lastInputAt;
  }

  /** Stops reading, and closes once all started requests are answered. */
  stop(): void {
    this.#stopping = true;
    this.#context.client.unblock?.(NOTHING);
    this.#onProgress();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#context.server.requests.update(this);
    this.#unread.sent(this);
    this.#endReadCheck(); // Its replies are no longer counted, so it must stay within its own limit.
    this.#cancelLinger?.();
    this.#socket.close();
    this.#leave();
    this.#putBackUnsent();
    this.#wake();
  }

  /** Closes the connection at once, and logs why. */
  drop(reason: string): void {
    if (this.#closed) return;
    this.#logger.log("warn", `Disconnected a client: ${reason}.`, { client: this.client });
    this.#wasDropped = true;
    this.close();
  }

  /** Starts to write the buffered replies. The `Flusher` calls this after `#requestFlush`. */
  flush(): void {
    this.#isFlushScheduled = false;
    if (!this.#writing && !this.#closed && this.#handler.writer.size > 0) void this.#write();
  }

  /** The read loop. */
  async #serveRequests(): Promise<"closed by the server" | "closed by the client"> {
    const { client, server: { counters, requests } } = this.#context;
    for (;;) {
      const wants = this.#handler.advance();
      this.#reportMemory();
      this.#requestFlush();
      if (wants === "nothing") return "closed by the server";
      if (this.#stopping || this.#closed) return "closed by the client";
      if (wants === "progress") {
        this.#watchPausedClient();
        if (!this.#closed) await this.#nextProgress();
        continue;
      }
      const memory = requests.reserveInput(this, this.#handler.growth);
      if (memory !== undefined) await memory;
      const count = await this.#input.read(this.#handler.room());
      if (count === null) return "closed by the client"; // A half-closed client still gets its replies.
      counters.bytesReceived += count;
      client.lastInputAt = this.#time.now();
      this.#handler.received(count);
    }
  }

  /** While no further request may start, the client may still disconnect, or send without reading. */
  #watchPausedClient(): void {
    // A blocked client that has disconnected must not consume an element.
    if (this.#context.client.unblock !== undefined) this.#input.watchForEnd((why) => this.#endBlocking(why));
    else if (this.#isStuck) this.#preventDeadlock();
    this.#startReadCheck();
  }

  /** Writes replies until none is left. */
  async #write(): Promise<void> {
    const { writer } = this.#handler;
    this.#writing = true;
    try {
      while (writer.size > 0) {
        this.#context.server.counters.bytesSent += writer.size;
        for (const segment of writer.take(this.#context.server.requests.bufferBytes)) {
          let at = 0;
          while (at < segment.length) {
            const count = await this.#socket.write(at === 0 ? segment : segment.subarray(at));
            at += count;
            writer.delivered(count);
            // The client is reading, so the check starts anew.
            this.#endReadCheck();
            if (at < segment.length) this.#startReadCheck();
          }
        }
        writer.sent();
        if (!this.#closed) this.#unread.sent(this, writer.unsent);
      }
    } catch {
      this.close(); // The client has disconnected.
    }
    this.#writing = false;
    if (!this.#closed) this.#handler.resume();
    this.#onProgress();
  }

  /** Sets `#isStuck` unless the client reads soon. It repeats, so that a stuck connection notices spare room. */
  #startReadCheck(): void {
    const { clock, limits: { maxUnwrittenBytes } } = this.#context.server;
    if (this.#closed || this.#handler.writer.unsent < maxUnwrittenBytes) return;
    this.#cancelReadCheck ??= clock.after(NOT_READING_MS, () => {
      this.#cancelReadCheck = undefined;
      this.#isStuck = true;
      this.#handler.resume();
      this.#onProgress();
    });
  }

  #endReadCheck(): void {
    this.#cancelReadCheck?.();
    this.#cancelReadCheck = undefined;
    this.#pausedAt = undefined;
    this.#isStuck = false;
    this.#handler.writer.mayExceedLimit = false;
  }

  /**
   * Many clients send a whole pipeline before they read, so pausing them until they read would deadlock. Reading ahead
   * lets a short pipeline end. If the client still sends after that, it may have more unread replies.
   */
  #preventDeadlock(): void {
    const { writer } = this.#handler;
    if (!writer.mayExceedLimit) {
      return this.#input.watchForEnd((why) => writer.mayExceedLimit = this.#isStuck && why === "full");
    }
    if (this.#unread.hasSpareRoom) return;
    const now = this.#context.server.clock.now();
    this.#pausedAt ??= now;
    if (now - this.#pausedAt >= DEADLOCK_MS) this.drop(DEADLOCKED);
  }

  /** Puts back the elements that were popped for replies that the client will never get. A pending write may deliver one. */
  #putBackUnsent(): void {
    if (this.#closed && !this.#writing) this.#handler.writer.abandon(this.#wasDropped);
  }

  /** Wakes the read loop, or completes `stop`, after a reply was produced or written. */
  #onProgress(): void {
    this.#putBackUnsent();
    this.#reportMemory();
    this.#requestFlush();
    if (this.#stopping && this.#isDone()) this.close();
    else if (this.#handler.shouldHangUp && this.#isDone()) this.#hangUp();
    this.#wake();
  }

  /** The read loop may be waiting for input. It ends when the client closes its side, or else after the linger time. */
  #hangUp(): void {
    if (this.#closed || this.#cancelLinger !== undefined) return;
    this.#cancelLinger = this.#context.server.clock.after(LINGER_MS, () => this.close());
    this.#socket.closeWrite().catch(() => this.close());
  }

  /** Ends a blocking command, because its client has closed the connection or has filled the input buffer. */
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
    if (this.#closed) return;
    this.#context.server.requests.update(this, this.#handler.memory);
    this.#unread.hold(this, this.#handler.writer.unsent);
  }

  /** Sends a pub/sub message. */
  #push(message: RespReply): void {
    if (this.#closed) return;
    const { client, server: { passwords, requests } } = this.#context;
    updateRights(client, passwords);
    if (client.rights === "none") return this.drop("its token was replaced");
    const { writer } = this.#handler;
    writer.push(message, requests.bufferBytes);
    if (this.#writing) this.#unread.hold(this, writer.unsent, "push");
    this.#requestFlush();
  }

  #requestFlush(): void {
    if (this.#isFlushScheduled || this.#writing || this.#handler.writer.size === 0) return;
    this.#isFlushScheduled = true;
    this.#flusher.add(this);
  }

  #isDone(): boolean {
    return this.#handler.unanswered === 0 && this.#handler.writer.unsent === 0;
  }

  #nextProgress(): Promise<void> {
    return new Promise((resolve) => this.#wake = resolve);
  }
}
