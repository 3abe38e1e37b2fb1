/**
 * Maintains the outbound connection to one peer, which carries this node's messages and requests.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { Cancel } from "../../clock/clock.ts";
import type { Address } from "../../storage/storage.ts";
import type { Count, LinkState } from "../counters.ts";
import type { WhyUnsent } from "../transport.ts";
import { Backoff } from "./backoff.ts";
import type { Connection } from "./connection.ts";
import { DialedConnection, type DialFailure } from "./dialed_connection.ts";
import type { Introduction } from "./handshake.ts";
import { MessageSender } from "./send_messages.ts";
import type { Network } from "./socket.ts";
import type { TransportContext } from "./transport_context.ts";

/** An outbound connection that reconnects with backoff. */
export class Link implements LinkState {
  readonly #context: TransportContext;
  #target: Address;
  readonly #network: Pick<Network, "dial">;
  readonly #count: Count;
  readonly #backoff: Backoff;
  #dial: Option<DialedConnection> = O.none;
  #service: MessageSender | null = null;
  #retry: Option<Cancel> = O.none;
  #openedAt = 0;
  #isClosed = false;
  refusal: string | undefined;

  /** Dials immediately. */
  constructor(
    context: TransportContext,
    readonly id: NodeId,
    target: Address,
    network: Pick<Network, "dial">,
  ) {
    this.#context = context;
    this.#target = target;
    this.#network = network;
    this.#count = context.counters.of(id);
    this.#backoff = new Backoff(context.local.random, context.limits.firstBackoffMs);
    this.#connect();
  }

  get address(): Address {
    return this.#target;
  }

  get connected(): boolean {
    return this.#service !== null;
  }

  get queuedBytes(): number {
    return this.#service === null ? 0 : this.#service.out.queued;
  }

  /** Queues a message, or drops it if the peer is disconnected or the queue is full. */
  send(message: PeerMessage): void {
    const service = this.#service;
    if (service !== null && this.#queue(message, service)) return;
    this.#count.dropped++;
    this.#context.reachability.lost(this.id);
  }

  flush(): void {
    this.#service?.out.flush();
  }

  /** Sends a request. Without `unsent`, it first waits for a connection attempt in progress. */
  async request(payload: Bytes, signal: AbortSignal, unsent?: (why: WhyUnsent) => void): Promise<Option<Bytes>> {
    if (this.#service === null && O.isSome(this.#dial) && unsent === undefined) {
      await settled(this.#dial.value.answered, signal);
    }
    if (this.#service !== null) return await this.#service.request(payload, signal, unsent);
    unsent?.("NoConnection");
    return O.none;
  }

  /** Call when the peer connects to this node. Skips the backoff, and reconnects if the peer has restarted. */
  wake(session: string): void {
    if (O.isSome(this.#retry)) {
      this.#connect();
    } else if (this.#service !== null && this.#service.session !== session) {
      this.#service.close("the peer restarted");
      this.#connect();
    }
  }

  /** Reconnects at a new address. */
  move(address: Address): void {
    if (address === this.#target) return;
    this.#target = address;
    this.#backoff.reset();
    this.#disconnect("the peer's address changed");
    this.#connect();
  }

  /** Closes the link, allowing `graceMs` for flushed data to be written. */
  async close(graceMs: number): Promise<void> {
    this.#isClosed = true;
    this.#cancelRetry();
    if (this.#service !== null) await this.#drain(this.#service, graceMs);
    const dial = this.#dial;
    this.#disconnect("this node closed the connection");
    if (O.isSome(dial)) await dial.value.ended;
  }

  #queue(message: PeerMessage, { out }: MessageSender): boolean {
    const { limits, log } = this.#context;
    if (message.type === "InstallSnapshot" || out.queued >= limits.queueBytes) return false;
    if (out.message(message)) return true;
    if (!this.#isClosed) {
      log.log("error", "Dropped a message that is too large or cannot be encoded.", {
        peer: this.id,
        type: message.type,
      });
    }
    return false;
  }

  #connect(): void {
    this.#cancelRetry();
    if (this.#isClosed) return;
    const { id } = this;
    const address = this.#target;
    const dial = new DialedConnection(
      this.#context,
      { id, address, kind: "messages", network: this.#network },
      (connection, peer) => {
        return this.#opened(connection, peer);
      },
    );
    this.#dial = O.some(dial);
    dial.answered.then((answer) => {
      if (E.isLeft(answer) && this.#isCurrent(dial)) this.#failed(answer.left);
    });
  }

  #opened(connection: Connection, peer: Introduction): MessageSender {
    const { id } = this;
    const context = this.#context;
    const service: MessageSender = new MessageSender(context, connection, {
      session: peer.session,
      count: this.#count,
      drained: () => context.reachability.restored(id),
      closed: (reason) => this.#lost(service, reason),
    });
    this.#service = service;
    this.refusal = undefined;
    this.#openedAt = context.local.clock.now();
    context.reachability.restored(id);
    context.local.logger.log("info", "Connected to a peer.", { peer: id, address: this.#target });
    return service;
  }

  #failed({ refused, reason }: DialFailure): void {
    const { id } = this;
    const { log, limits } = this.#context;
    this.refusal = refused ? reason : undefined;
    const message = refused ? "The handshake with a peer was refused." : "Cannot connect to a peer.";
    log.log("warn", message, { peer: id, address: this.#target, reason });
    this.#connectLater(refused ? limits.refusedBackoffMs : limits.longestBackoffMs);
  }

  #lost(service: MessageSender, reason: string): void {
    if (this.#service !== service) return;
    const { id } = this;
    const { local: { logger, clock }, limits } = this.#context;
    this.#service = null;
    this.#dial = O.none;
    if (clock.now() - this.#openedAt > 2 * limits.longestBackoffMs) this.#backoff.reset();
    if (this.#isClosed) return;
    logger.log("info", "Lost the connection to a peer.", { peer: id, address: this.#target, reason });
    this.#context.reachability.lost(this.id);
    this.#connectLater(limits.longestBackoffMs);
  }

  #connectLater(maxMs: number): void {
    this.#dial = O.none;
    this.#retry = O.some(this.#context.local.clock.after(this.#backoff.next(maxMs), () => this.#connect()));
  }

  #cancelRetry(): void {
    if (O.isSome(this.#retry)) this.#retry.value();
    this.#retry = O.none;
  }

  #disconnect(reason: string): void {
    const dial = this.#dial;
    this.#dial = O.none;
    if (O.isSome(dial)) dial.value.close(reason);
    this.#cancelRetry();
  }

  #isCurrent(dial: DialedConnection): boolean {
    return O.isSome(this.#dial) && this.#dial.value === dial && !this.#isClosed;
  }

  #drain(service: MessageSender, graceMs: number): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#context.local.clock.after(graceMs, resolve);
      service.out.drained().then(() => {
        cancel();
        resolve();
      });
    });
  }
}

// Resolves when `answer` resolves or `signal` aborts.
function settled(answer: Promise<unknown>, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const done = () => {
      signal.removeEventListener("abort", done);
      resolve();
    };
    signal.addEventListener("abort", done);
    answer.then(done);
  });
}
