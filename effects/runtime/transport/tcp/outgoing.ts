// A double-buffered send queue. While one buffer is being written, the other collects the data for the next write.
import type { PeerMessage } from "../../../../core/message.ts";
import { beginFrame, endFrame, FRAME_HEADER, WireError, writeMessage, Writer } from "../../../wire/mod.ts";
import { beginMessages, type Packet, writePacket } from "./packet.ts";
import type { Sink } from "./socket.ts";

/** Callbacks for the progress of writes. */
export interface OutgoingEvents {
  /** Called when a socket write starts. */
  writing(): void;
  /** Called with the number of messages in a completed write. */
  written(messages: number): void;
  /** Called last, with the number of messages lost when the connection broke. */
  broke(messages: number, error: unknown): void;
}

/** Once a frame of messages exceeds this size, the next message starts a new frame. */
const TARGET_FRAME_BYTES = 1024 * 1024;

/** The initial buffer size, in bytes. */
const INITIAL_CAPACITY = 4 * 1024;

/** A buffer that grows beyond this size is released after use. */
const MAX_RETAINED_BYTES = 2 * TARGET_FRAME_BYTES;

const NO_FRAME = -1;

/** The sending half of a connection. */
export class Outgoing {
  readonly #sink: Pick<Sink, "write">;
  readonly #frameBytes: number;
  readonly #events: OutgoingEvents;
  #pending = new Writer(INITIAL_CAPACITY);
  #writing = new Writer(INITIAL_CAPACITY);
  // The offset of the unfinished frame of messages in the pending buffer.
  #frame = NO_FRAME;
  #messages = 0;
  #messagesInWrite = 0;
  #bytesInWrite = 0;
  /** The number of writes started. If it is unchanged since data was queued, that data was not sent. */
  writes = 0;
  #isFlushRequested = false;
  #ended = false;
  #waiting: (() => void)[] = [];

  /** `frameBytes` is the maximum payload size. */
  constructor(sink: Pick<Sink, "write">, frameBytes: number, events: OutgoingEvents) {
    this.#sink = sink;
    this.#frameBytes = frameBytes;
    this.#events = events;
  }

  /** The number of bytes that are not written yet. */
  get queued(): number {
    return this.#pending.length + this.#bytesInWrite;
  }

  /** Queues a message. Returns false if it is too large or cannot be encoded. */
  message(message: PeerMessage): boolean {
    if (this.#ended) return false;
    const pending = this.#pending;
    if (this.#frame !== NO_FRAME && pending.length - this.#frame > TARGET_FRAME_BYTES) this.#closeFrame();
    const isFirst = this.#frame === NO_FRAME;
    if (isFirst) this.#openFrame();

    const before = pending.length;
    const isEncoded = this.#tryToWrite(message);
    if (isEncoded && pending.length - this.#frame - FRAME_HEADER <= this.#frameBytes) {
      this.#messages++;
      return true;
    }

    // Take the message back, and the frame too if it holds nothing else.
    if (isFirst) {
      pending.reset(this.#frame);
      this.#frame = NO_FRAME;
      return false;
    }
    pending.reset(before);
    if (!isEncoded) return false;
    // It may still fit in a frame of its own.
    this.#closeFrame();
    return this.message(message);
  }

  /** Queues a packet. Returns false if it is too large. */
  packet(packet: Packet): boolean {
    if (this.#ended) return false;
    this.#closeFrame();
    const pending = this.#pending;
    const at = beginFrame(pending);
    writePacket(pending, packet);
    if (pending.length - at - FRAME_HEADER > this.#frameBytes) {
      pending.reset(at);
      return false;
    }
    endFrame(pending, at);
    return true;
  }

  /** Writes the queued data now, or after the write in flight. */
  flush(): void {
    this.#isFlushRequested = true;
    if (this.#bytesInWrite === 0) this.#begin();
  }

  /** Resolves when everything that was flushed is written, or the connection is gone. */
  drained(): Promise<void> {
    if (this.#ended || (this.#bytesInWrite === 0 && !this.#isFlushRequested)) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Discards all queued data after the connection has closed. */
  end(error: unknown): void {
    if (this.#ended) return;
    this.#ended = true;
    const lost = this.#messages + this.#messagesInWrite;
    this.#messages = 0;
    this.#messagesInWrite = 0;
    this.#bytesInWrite = 0;
    this.#pending = new Writer(0);
    this.#frame = NO_FRAME;
    this.#wake();
    this.#events.broke(lost, error);
  }

  #begin(): void {
    this.#isFlushRequested = false;
    this.#closeFrame();
    if (this.#pending.length === 0 || this.#ended) return this.#wake();
    const full = this.#pending;
    this.#pending = this.#writing;
    this.#writing = full;
    this.#messagesInWrite = this.#messages;
    this.#messages = 0;
    this.#bytesInWrite = full.length;
    this.writes++;
    this.#events.writing();
    this.#sink.write(full.view()).then(this.#done, this.#failed);
  }

  readonly #done = (): void => {
    if (this.#ended) return;
    const messagesInWrite = this.#messagesInWrite;
    if (this.#bytesInWrite > MAX_RETAINED_BYTES) this.#writing = new Writer(INITIAL_CAPACITY);
    this.#writing.reset();
    this.#bytesInWrite = 0;
    this.#messagesInWrite = 0;
    this.#events.written(messagesInWrite);
    if (this.#isFlushRequested) this.#begin();
    else this.#wake();
  };

  readonly #failed = (error: unknown): void => this.end(error);

  #openFrame(): void {
    this.#frame = beginFrame(this.#pending);
    beginMessages(this.#pending);
  }

  #closeFrame(): void {
    if (this.#frame === NO_FRAME) return;
    endFrame(this.#pending, this.#frame);
    this.#frame = NO_FRAME;
  }

  #tryToWrite(message: PeerMessage): boolean {
    try {
      writeMessage(this.#pending, message);
      return true;
    } catch (error) {
      if (error instanceof WireError) return false;
      throw error;
    }
  }

  #wake(): void {
    const waiting = this.#waiting;
    if (waiting.length === 0) return;
    this.#waiting = [];
    for (const resolve of waiting) resolve();
  }
}
