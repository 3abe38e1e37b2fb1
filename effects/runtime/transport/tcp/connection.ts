// Converts between a connection's byte stream and packets, independently of the socket type.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../../core/entry.ts";
import type { Cancel, Clock } from "../../../base/clock/clock.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import { reasonOf } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import { announcedLength, FRAME_HEADER, frameAt, type FrameError } from "../../../wire/frame.ts";
import { decode } from "../../../wire/mod.ts";
import type { TransportLimits } from "../limits.ts";
import { Outgoing } from "./outgoing.ts";
import { ALIVE_PACKET, isConsumedImmediately, type Packet, readPacket } from "./packet.ts";
import type { Sink, Socket } from "./socket.ts";

/** Handles the packets that follow the handshake. */
export interface ConnectionService {
  packet(packet: Packet): void;
  /** Called after all packets of one socket read have been delivered. */
  readDone(): void;
  /** Called when a socket write starts. */
  writing(): void;
  /** Reports how many messages were written and how many were lost. */
  sent(written: number, lost: number): void;
  /** Always the last callback. */
  closed(reason: string): void;
}

/** Callbacks for a connection's packets and state changes. */
export interface ConnectionEvents extends ConnectionService {
  /** Called on a protocol violation. `closed` follows. */
  violated(reason: string): void;
}

const DATA_BEFORE_HANDSHAKE = "The peer sent more data before the handshake was answered.";

/** One end of a connection. Malformed input closes it and never throws. */
export class Connection {
  readonly #sink: Sink;
  readonly #limits: TransportLimits;
  readonly #events: ConnectionEvents;
  readonly out: Outgoing;
  #frames: FrameStream;
  #opened: Option<FrameStream> = O.none;
  #isClosed = false;
  #isClosing = false;
  #isOpen = false;
  #isClosedLocally = false;
  #reason = "the connection was lost";

  /** Frames are limited to `helloBytes` until the handshake completes. */
  constructor(sink: Sink, limits: TransportLimits, events: ConnectionEvents) {
    this.#sink = sink;
    this.#limits = limits;
    this.#events = events;
    this.#frames = new FrameStream(limits.helloBytes);
    this.out = new Outgoing(sink, limits.frameBytes, {
      writing: () => events.writing(),
      written: (messages) => messages > 0 && events.sent(messages, 0),
      broke: (messages, error) => this.#broke(messages, error),
    });
  }

  get closed(): boolean {
    return this.#isClosed;
  }

  /** Whether the stream has ended or broken, although this end did not close it. */
  get isClosedByPeer(): boolean {
    return this.#isClosed && !this.#isClosedLocally && !this.#isClosing;
  }

  /** Whether only a part of a frame has arrived. */
  get isWithinFrame(): boolean {
    return this.#frames.waiting > 0;
  }

  /** Completes the handshake on the dialing side. More packets may follow in the same read. */
  welcomed(): void {
    this.#isOpen = true;
    this.#frames.allow(this.#limits.frameBytes);
  }

  /** Completes the handshake on the accepting side. Any further data in the same read is a violation. */
  open(): void {
    this.#isOpen = true;
    this.#opened = O.some(new FrameStream(this.#limits.frameBytes));
  }

  /** Processes received bytes. The caller may reuse `chunk` afterwards. */
  feed(chunk: Bytes): void {
    if (this.#isClosed || this.#isClosing) return;
    const error = this.#frames.push(chunk, this.#take);
    if (this.#isClosed || this.#isClosing) return;
    if (O.isSome(error)) return this.violate(error.value.message);
    if (O.isSome(this.#opened)) {
      if (this.#frames.waiting > 0) return this.violate(DATA_BEFORE_HANDSHAKE);
      this.#frames = this.#opened.value;
      this.#opened = O.none;
    }
    this.#events.readDone();
  }

  /**
   * Handles the end of the stream. A partial frame is a violation only during the handshake, since a peer may be killed
   * mid-write.
   */
  finish(reason: string): void {
    if (this.#isClosed) return;
    if (this.#frames.waiting > 0 && !this.#isOpen && !this.#isClosing) this.violate("The stream ended within a frame.");
    else this.#end(reason);
  }

  /** Reports a protocol violation and closes the connection. */
  violate(reason: string): void {
    if (this.#isClosed) return;
    this.#events.violated(reason);
    this.close(reason);
  }

  /** Closes the connection and discards unsent data. */
  close(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosedLocally = true;
    this.#end(reason);
  }

  /** Sends a final packet and closes once it is written. Further input is ignored. */
  closeWith(packet: Packet, reason: string): void {
    if (this.#isClosed) return;
    this.#isClosing = true;
    this.out.packet(packet);
    this.out.flush();
    this.out.drained().then(() => this.close(reason));
  }

  #end(reason: string): void {
    this.#reason = reason;
    this.out.end(reason);
  }

  // Returns whether to continue with the next frame.
  readonly #take = (payload: Bytes): boolean => {
    if (O.isSome(this.#opened)) {
      this.violate(DATA_BEFORE_HANDSHAKE);
    } else {
      const packet = decode(isConsumedImmediately(payload) ? payload : payload.slice(), readPacket);
      if (E.isLeft(packet)) this.violate(packet.left.message);
      else this.#events.packet(packet.right);
    }
    return !this.#isClosed && !this.#isClosing;
  };

  #broke(lost: number, error: unknown): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (isInstance(error, Error)) this.#reason = error.message;
    this.#sink.close();
    this.#events.sent(0, lost);
    this.#events.closed(this.#reason);
  }
}

// ---- Frame stream ----
// Splits a byte stream into frames. Partial frames share one reused buffer, so that receiving a multi-gigabyte snapshot
// creates no garbage.

/** The initial buffer size, in bytes. */
const INITIAL_CAPACITY = 4 * 1024;

/** A buffer that grows beyond this size is released after use. */
const MAX_RETAINED_BYTES = 1024 * 1024;

/** Reads the frames of one connection. */
export class FrameStream {
  #maximum: number;
  #pending: Bytes = new Uint8Array(0);
  #filled = 0;

  /** `maximum` is the payload size limit, in bytes. */
  constructor(maximum: number) {
    this.#maximum = maximum;
  }

  /** Changes the payload size limit, starting with the next frame. */
  allow(maximum: number): void {
    this.#maximum = maximum;
  }

  /** The number of buffered bytes of an incomplete frame. */
  get waiting(): number {
    return this.#filled;
  }

  /**
   * Calls `take` for each payload that `chunk` completes, until `take` returns false. Payloads are views that are valid
   * only during the call. Returns the first framing error, after which the stream is unusable.
   */
  push(chunk: Bytes, take: (payload: Bytes) => boolean): Option<FrameError> {
    let at = 0;
    if (this.#filled > 0) {
      at = this.#fill(chunk, at, FRAME_HEADER);
      if (this.#filled < FRAME_HEADER) return O.none;
      const length = announcedLength(this.#pending, this.#maximum);
      if (typeof length !== "number") return O.some(length);
      at = this.#fill(chunk, at, FRAME_HEADER + length);
      if (this.#filled < FRAME_HEADER + length) return O.none;
      const frame = frameAt(this.#pending.subarray(0, this.#filled), 0, this.#maximum);
      this.#filled = 0;
      if (frame.type !== "Frame") return frame.type === "CutShort" ? O.none : O.some(frame);
      if (!take(frame.payload)) return O.none;
      if (this.#pending.length > MAX_RETAINED_BYTES) this.#pending = new Uint8Array(0);
    }
    return this.#pushWhole(chunk, at, take);
  }

  #pushWhole(chunk: Bytes, from: number, take: (payload: Bytes) => boolean): Option<FrameError> {
    for (let at = from; at < chunk.length;) {
      const frame = frameAt(chunk, at, this.#maximum);
      if (frame.type === "CutShort") {
        this.#fill(chunk, at, chunk.length - at);
        break;
      }
      if (frame.type !== "Frame") return O.some(frame);
      at = frame.next;
      if (!take(frame.payload)) break;
    }
    return O.none;
  }

  // Copies from the chunk until `size` bytes are buffered. The buffer grows with the data received, not with the
  // announced length, so a header alone cannot force a large allocation.
  #fill(chunk: Bytes, from: number, size: number): number {
    const to = Math.min(chunk.length, from + Math.max(0, size - this.#filled));
    const filled = this.#filled + to - from;
    if (filled > this.#pending.length) {
      const grown = new Uint8Array(Math.max(INITIAL_CAPACITY, filled, 2 * this.#pending.length));
      grown.set(this.#pending.subarray(0, this.#filled));
      this.#pending = grown;
    }
    this.#pending.set(chunk.subarray(from, to), this.#filled);
    this.#filled = filled;
    return to;
  }
}

// ---- Pump ----
// The read loop of a connection.

/** Feeds data from `socket` to `connection` until either closes. Never rejects. */
export async function pump(socket: Pick<Socket, "read">, connection: Connection, log: Logger): Promise<void> {
  let reason = "the peer closed the connection";
  try {
    while (!connection.closed) {
      const chunk = await socket.read();
      if (O.isNone(chunk)) break;
      feed(connection, chunk.value, log);
    }
  } catch (error) {
    reason = reasonOf(error);
  }
  connection.finish(reason);
}

// The connection itself never throws, but the transport handler might.
function feed(connection: Connection, chunk: Uint8Array, log: Logger): void {
  try {
    connection.feed(chunk);
  } catch (error) {
    const reason = reasonOf(error);
    log.log("error", "Failed to handle data from a peer.", { reason });
    connection.close(reason);
  }
}

// ---- Keepalive ----
// Detects half-open connections. The receiver of data periodically sends `Alive` unless it has a response to send, and
// the sender closes the connection if nothing comes back.

/** Acknowledges received data with one delayed `Alive` packet. */
export class Keepalive {
  readonly #connection: Connection;
  readonly #clock: Clock;
  readonly #ms: number;
  #cancel: Option<Cancel> = O.none;

  constructor(connection: Connection, clock: Clock, ms: number) {
    this.#connection = connection;
    this.#clock = clock;
    this.#ms = ms;
  }

  schedule(): void {
    if (O.isSome(this.#cancel)) return;
    this.#cancel = O.some(this.#clock.after(this.#ms, () => {
      this.#cancel = O.none;
      this.#connection.out.packet(ALIVE_PACKET);
      this.#connection.out.flush();
    }));
  }

  stop(): void {
    if (O.isSome(this.#cancel)) this.#cancel.value();
    this.#cancel = O.none;
  }
}

/** Detects that sent data goes unanswered. */
export class SilenceTimeout {
  readonly #clock: Clock;
  readonly #ms: number;
  readonly #silent: () => void;
  #cancel: Option<Cancel> = O.none;
  #heard = false;
  #sent = false;

  /** `silent` is called after between `ms` and twice `ms` without an answer. */
  constructor(
    clock: Clock,
    ms: number,
    silent: () => void,
  ) {
    this.#clock = clock;
    this.#ms = ms;
    this.#silent = silent;
  }

  /** Call when data is sent. */
  expect(): void {
    this.#sent = true;
    if (O.isNone(this.#cancel)) this.#watch();
  }

  received(): void {
    this.#heard = true;
    this.#sent = false;
  }

  stop(): void {
    if (O.isSome(this.#cancel)) this.#cancel.value();
    this.#cancel = O.none;
  }

  // A single timer avoids resetting one on every read and write.
  #watch(): void {
    this.#heard = false;
    this.#cancel = O.some(this.#clock.after(this.#ms, () => {
      this.#cancel = O.none;
      if (!this.#heard) this.#silent();
      else if (this.#sent) this.#watch();
    }));
  }
}

// ---- Connection service ----
