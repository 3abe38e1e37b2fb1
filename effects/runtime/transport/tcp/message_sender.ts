// Sends messages and requests to a peer on an established connection, matches responses to their requests, and closes
// the connection if the peer falls silent. `message_receiver.ts` is the other side.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../../core/entry.ts";
import type { Count } from "../peer_state.ts";
import type { WhyUnsent } from "../transport.ts";
import type { DialTarget } from "./dialed_connection.ts";
import type { Connection, ConnectionService } from "./connection.ts";
import type { Outgoing } from "./outgoing.ts";
import type { Packet } from "./packet.ts";
import { SilenceWatch } from "./silence.ts";
import type { TransportContext } from "./transport_context.ts";

/** The state and callbacks that a link passes to its sender. */
export interface MessageSenderOptions {
  readonly target: DialTarget;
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
  readonly out: Outgoing;
  readonly #requests = new PendingPeerRequests();
  readonly #silence: SilenceWatch;
  #isFlushing = false;

  constructor(context: TransportContext, connection: Connection, options: MessageSenderOptions) {
    this.#context = context;
    this.#connection = connection;
    this.#options = options;
    this.session = options.session;
    this.out = connection.out;
    this.#silence = new SilenceWatch(context, options.target, () => connection.close("the peer stopped responding"));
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
    const send = (id: number): boolean => {
      const isQueued = out.packet({ type: "Request", id, payload });
      if (!isQueued) unsent?.("TooLarge");
      return isQueued;
    };
    const lost = (): void => {
      // If no write has started since, the request has certainly not left this node.
      if (out.writes === writes) unsent?.("NoConnection");
    };
    return this.#requests.add(signal, send, lost);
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

interface Waiting {
  /** Called if the connection closes before the response. */
  readonly lost: () => void;
  readonly settle: (answer: Option<Bytes>) => void;
}

/** The requests on one connection. Each settles once: by its response, its abort signal or a disconnect. */
export class PendingPeerRequests {
  readonly #waiting = new Map<number, Waiting>();
  #last = 0;

  get size(): number {
    return this.#waiting.size;
  }

  /**
   * Registers a request. `send` transmits it under a new id and returns false on failure. `lost` is called if the
   * connection closes before the response.
   */
  add(signal: AbortSignal, send: (id: number) => boolean, lost: () => void = () => {}): Promise<Option<Bytes>> {
    const id = this.#last + 1;
    if (signal.aborted || !send(id)) return Promise.resolve(O.none);
    this.#last = id;
    return new Promise((resolve) => {
      const abort = () => this.settle(id, O.none);
      signal.addEventListener("abort", abort, { once: true });
      this.#waiting.set(id, {
        lost,
        settle: (answer) => {
          signal.removeEventListener("abort", abort);
          resolve(answer);
        },
      });
    });
  }

  /** Settles a request if it is still pending. Returns false if the id was never issued. */
  settle(id: number, answer: Option<Bytes>): boolean {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    waiting?.settle(answer);
    return id > 0 && id <= this.#last;
  }

  /** Settles all pending requests without a response. */
  end(): void {
    for (const [id, { lost }] of [...this.#waiting]) {
      lost();
      this.settle(id, O.none);
    }
  }
}
