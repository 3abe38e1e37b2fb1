// Converts between a connection's byte stream and packets, independently of the socket type. `pump` reads the socket
// and feeds a `Connection`, which splits the bytes into frames, decodes one packet from each, and passes it to a
// `ConnectionService`. Packets leave through `out`.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../../core/entry.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import { reasonOf } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import { decode } from "../../../wire/mod.ts";
import type { TransportLimits } from "../limits.ts";
import { FrameStream } from "./frame_stream.ts";
import { Outgoing } from "./outgoing.ts";
import { isConsumedImmediately, type Packet, readPacket } from "./packet.ts";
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
  /** Replaces `#frames` after the read in which the accepting side completed the handshake. */
  #opened: Option<FrameStream> = O.none;
  /** Whether the handshake has completed. */
  #isOpen = false;
  /** Whether `closeWith` is writing its last packet. */
  #isClosing = false;
  #isClosed = false;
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
      written: (messages) => {
        if (messages > 0) events.sent(messages, 0);
      },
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
