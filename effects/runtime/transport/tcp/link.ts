// Maintains the outbound connection to one peer, which carries this node's messages and requests. A `Link` dials, hands
// the established connection to a `MessageSender`, and dials again with backoff when it breaks. Messages are dropped
// while it is disconnected, because Raft resends them.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { Cancel } from "../../../base/clock/clock.ts";
import type { Address } from "../../storage/storage.ts";
import { connectionAbilities } from "../abilities.ts";
import type { Count, LinkState } from "../peer_state.ts";
import { decodeRefusal, DISCOVERING } from "../refusal.ts";
import type { WhyUnsent } from "../transport.ts";
import { Backoff, DialedConnection, type DialFailure, type DialTarget } from "./dialed_connection.ts";
import type { Connection } from "./connection.ts";
import type { Introduction } from "./handshake.ts";
import { MessageSender } from "./message_sender.ts";
import type { Network } from "./socket.ts";
import type { TransportContext } from "./transport_context.ts";

/** A healthy deploy makes a peer unreachable, or puts another node at its address, for less than this. */
const MAX_RESTART_MS = 60_000;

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
  /** When the first of the current failures to connect occurred. */
  #failingSince: number | undefined;
  #isClosed = false;
  /** Whether the next loss of the connection skips the backoff. */
  #isCheckPending = false;
  refusal: string | undefined;

  /** Dials immediately. */
  constructor(context: TransportContext, readonly id: NodeId, target: Address, network: Pick<Network, "dial">) {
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

  /**
   * Call when the peer has closed its own connection. Dials as soon as this one has closed too, to learn whether the
   * peer has exited. Closing this one would make a live peer suspect this node in turn.
   */
  checkPeer(): void {
    if (O.isSome(this.#retry)) this.#connect();
    else this.#isCheckPending = true;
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
    const target: DialTarget = { id: this.id, address: this.#target, kind: "messages", network: this.#network };
    const dial = new DialedConnection(
      this.#context,
      target,
      (connection, peer) => this.#opened(connection, peer, target),
    );
    this.#dial = O.some(dial);
    dial.answered.then((answer) => {
      if (E.isLeft(answer) && this.#isCurrent(dial)) this.#failed(answer.left);
    });
  }

  #opened(connection: Connection, peer: Introduction, target: DialTarget): MessageSender {
    const { id } = this;
    const context = this.#context;
    const service: MessageSender = new MessageSender(context, connection, {
      target,
      session: peer.session,
      count: this.#count,
      drained: () => context.reachability.restored(id),
      closed: (reason) => this.#lost(service, reason),
    });
    this.#service = service;
    this.refusal = undefined;
    this.#failingSince = undefined;
    this.#openedAt = context.local.clock.now();
    context.exits.answered(peer);
    context.reachability.restored(id);
    context.local.logger.log("info", "Connected to a peer.", { peer: id, address: this.#target });
    return service;
  }

  #failed({ isGone, reason, refused }: DialFailure): void {
    const { id } = this;
    const { log, limits, local: { clock } } = this.#context;
    this.#failingSince ??= clock.now();
    this.refusal = refused ? reason : undefined;

    const message = refused ? "The handshake with a peer was refused." : "Cannot connect to a peer.";
    const isBarred = reason !== DISCOVERING && decodeRefusal(reason) !== undefined;
    const needsOperator = isBarred || clock.now() - this.#failingSince >= MAX_RESTART_MS;
    log.log(needsOperator ? "warn" : "info", message, { peer: id, address: this.#target, reason });

    // A process that has just been added soon has its id. It knows only the founders, so it may never dial this node.
    const isLasting = refused && reason !== DISCOVERING;
    this.#connectLater(isLasting ? limits.refusedBackoffMs : limits.longestBackoffMs);
    if (refused || isGone) this.#context.exits.gone(id);
  }

  #lost(service: MessageSender, reason: string): void {
    if (this.#service !== service) return;
    const { id } = this;
    const { local: { logger, clock }, limits } = this.#context;
    this.#service = null;
    this.#dial = O.none;
    // Only a connection that breaks right after its handshake counts as a failed attempt.
    if (clock.now() - this.#openedAt > 10 * limits.firstBackoffMs) this.#backoff.reset();
    if (this.#isClosed) return;
    logger.log("info", "Lost the connection to a peer.", { peer: id, address: this.#target, reason });
    this.#context.reachability.lost(this.id);
    if (this.#isCheckPending && this.#context.exits.isSuspect(id)) this.#connect();
    else this.#connectLater(limits.longestBackoffMs);
    this.#isCheckPending = false;
    this.#context.watcher?.outboundClosed(id);
  }

  #connectLater(maxMs: number): void {
    const { handler, local: { clock } } = this.#context;
    this.#dial = O.none;
    const limitMs = Math.min(maxMs, connectionAbilities(handler).maxRedialMs(this.id));
    this.#retry = O.some(clock.after(this.#backoff.next(limitMs), () => this.#connect()));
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
