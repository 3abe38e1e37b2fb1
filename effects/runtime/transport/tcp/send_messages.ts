/**
 * Sends messages and requests to a peer.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../../core/entry.ts";
import type { Count } from "../counters.ts";
import type { WhyUnsent } from "../transport.ts";
import type { Connection } from "./connection.ts";
import type { ConnectionService } from "./connection_service.ts";
import { SilenceTimeout } from "./keepalive.ts";
import type { Outgoing } from "./outgoing.ts";
import type { Packet } from "./packet.ts";
import { PendingRequests } from "./pending_requests.ts";
import type { TransportContext } from "./transport_context.ts";

/** The state and callbacks that a link passes to its sender. */
export interface MessageSenderOptions {
  /** The session name of the peer's process. */
  readonly session: string;
  readonly count: Count;
  /** Called when the send queue becomes empty. */
  readonly drained: () => void;
  readonly closed: (reason: string) => void;
}

/** The dialing side of a message connection. */
export class MessageSender implements ConnectionService {
  readonly #context: TransportContext;
  readonly #connection: Connection;
  readonly #options: MessageSenderOptions;
  /** The session name of the peer's process. */
  readonly session: string;
  readonly #requests = new PendingRequests();
  readonly #silence: SilenceTimeout;
  #isFlushing = false;

  constructor(context: TransportContext, connection: Connection, options: MessageSenderOptions) {
    this.#context = context;
    this.#connection = connection;
    this.#options = options;
    this.session = options.session;
    this.#silence = new SilenceTimeout(context.local.clock, context.limits.silenceMs, () => {
      connection.close("the peer stopped responding");
    });
  }

  get out(): Outgoing {
    return this.#connection.out;
  }

  /** Resolves with the response, or with none if the request cannot be sent or gets no response. */
  request(payload: Bytes, signal: AbortSignal, unsent?: (why: WhyUnsent) => void): Promise<Option<Bytes>> {
    const { out } = this;
    const { limits } = this.#context;
    if (this.#requests.size >= limits.requests || out.queued >= limits.queueBytes) {
      unsent?.("QueueFull");
      return Promise.resolve(O.none);
    }
    this.#flushSoon();
    const { writes } = out;
    return this.#requests.add(signal, (id) => {
      const isQueued = out.packet({ type: "Request", id, payload });
      if (!isQueued) unsent?.("TooLarge");
      return isQueued;
    }, () => out.writes === writes && unsent?.("NoConnection"));
  }

  close(reason: string): void {
    this.#connection.close(reason);
  }

  packet(packet: Packet): void {
    switch (packet.type) {
      case "Response":
        return this.#settle(packet.id, O.some(packet.payload));
      case "NoResponse":
        return this.#settle(packet.id, O.none);
      case "Alive":
        return;
      default:
        return this.#connection.violate(`Unexpected ${packet.type} packet on this connection.`);
    }
  }

  readDone(): void {
    this.#silence.received();
  }

  writing(): void {
    this.#silence.expect();
  }

  sent(written: number, lost: number): void {
    this.#options.count.sent += written;
    this.#options.count.dropped += lost;
    if (written > 0 && this.out.queued === 0) this.#options.drained();
  }

  closed(reason: string): void {
    this.#silence.stop();
    this.#requests.end();
    this.#options.closed(reason);
  }

  #settle(id: number, answer: Option<Bytes>): void {
    if (!this.#requests.settle(id, answer)) this.#connection.violate("The peer responded to an unknown request.");
  }

  // Batches the requests of one event loop turn into one write.
  #flushSoon(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    this.#context.local.clock.soon(() => {
      this.#isFlushing = false;
      this.out.flush();
    });
  }
}
