// An outbound connection to one peer on an in-memory network. It behaves like `tcp/link.ts`: it connects after a
// handshake, batches messages until `flush`, loses what is in flight when it breaks, and reconnects. Latency and faults
// come from its two `MemoryPath`s, one per direction.
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { Cancel } from "../../../base/clock/clock.ts";
import type { Address } from "../../storage/storage.ts";
import { decodePeerMessage, writeMessage, Writer } from "../../../wire/mod.ts";
import { connectionAbilities } from "../abilities.ts";
import { checkMessage } from "../check_message.ts";
import { HeartbeatEcho } from "../heartbeat_echo.ts";
import { DEFAULT_LIMITS } from "../limits.ts";
import type { Counters, LinkState, Reachability } from "../peer_state.ts";
import { type ConnectionKind, identity, type Introduction, match, noteDialer } from "../tcp/handshake.ts";
import { PendingPeerRequests } from "../tcp/message_sender.ts";
import type { LocalNode, Transport, TransportHandler, WhyUnsent } from "../transport.ts";
import { MemoryPath, type PathNetwork } from "./memory_path.ts";
import type { Filter, LinkConditions, NetworkFaults, Parcel, Where } from "./network_conditions.ts";

/** An in-memory network with fault injection. */
export interface MemoryNetwork {
  /** The number of messages dropped, duplicated and reordered so far. */
  readonly faults: Readonly<NetworkFaults>;
  /** Creates a transport that listens at `address`, any string of the form host:port. */
  transport(address: Address): Transport;
  /** Sets the conditions of the links selected by `where` (default: all links). */
  set(conditions: Partial<LinkConditions>, where?: Where): void;
  /** Silently drops all traffic from `from` to `to`. */
  cut(from: NodeId, to: NodeId): void;
  /** Undoes `cut` for one direction. */
  heal(from: NodeId, to: NodeId): void;
  /** Partitions the network into `groups`. A node that is in no group is isolated. */
  partition(groups: readonly (readonly NodeId[])[]): void;
  /** Removes all cuts and partitions. */
  healAll(): void;
  /** Sets a predicate that decides, for all later traffic, whether it is delivered. */
  setFilter(filter: Filter): void;
}

/** The network as its transports and links use it. */
export interface NetworkInternals extends PathNetwork {
  /** The transport that listens at `address`. */
  at(address: Address): Option<MemoryPeer>;
  /** Releases `address`. */
  leave(address: Address): void;
}

/** A node's end of the network, as its peers see it. */
export interface MemoryPeer {
  readonly id: NodeId;
  readonly closed: boolean;
  readonly count: Counters;
  readonly handler: TransportHandler;
  readonly reachability: Reachability;
  /** Received snapshots that are being finalized, by sender. */
  readonly finishing: Map<NodeId, Promise<void>>;
  /** This node's handshake for a connection to `to`. */
  introduce(to: NodeId, kind: ConnectionKind): Introduction;
  readonly local: LocalNode;
  /** A peer has connected over `link`. */
  called(introduction: Introduction, link: InboundLink): void;
}

/** A link, as the node at its other end sees it. */
export interface InboundLink {
  readonly connected: boolean;
  /** Closes the connection from the remote end. Goes unnoticed while the return path is cut. */
  hangUp(): void;
}

/** The delay before reconnecting. */
const RETRY_MS = 100;

/** The delay before reconnecting after a refused handshake. */
const REFUSED_RETRY_MS = 1_000;

interface Queued {
  readonly bytes: Bytes;
  readonly parcel: Parcel;
}

export class MemoryLink implements LinkState {
  readonly #network: NetworkInternals;
  readonly #from: MemoryPeer;
  readonly #peer: { readonly id: NodeId; readonly address: Address };
  #target: Option<MemoryPeer> = O.none;
  /** Counts disconnects, so that a delayed hang-up cannot close a later connection. */
  #connection = 0;
  #requests = new PendingPeerRequests();
  #attempt: Option<Promise<void>> = O.none;
  #endAttempt: () => void = () => {};
  #retry: Option<Cancel> = O.none;
  /** Cancels the delivery of each message in flight. */
  readonly #inFlight = new Set<Cancel>();
  #queue: Queued[] = [];
  #bytes = 0;
  #isClosed = false;
  /** Whether the remote end has closed the connection unnoticed. As over TCP, the next parcel then finds that out. */
  #isHalfOpen = false;
  refusal: string | undefined;
  readonly #writer = new Writer();
  #echo: HeartbeatEcho;
  readonly #outbound: MemoryPath;
  readonly #inbound: MemoryPath;

  /** Connects `from` to `peer` and reconnects whenever the connection breaks. */
  constructor(network: NetworkInternals, from: MemoryPeer, peer: { readonly id: NodeId; readonly address: Address }) {
    this.#network = network;
    this.#from = from;
    this.#peer = peer;
    this.#echo = new HeartbeatEcho(network.clock);
    this.#outbound = new MemoryPath(network, from.id, peer.id, () => this.#progressed());
    this.#inbound = new MemoryPath(network, peer.id, from.id);
    from.count.of(peer.id);
    this.#connect();
  }

  get id(): NodeId {
    return this.#peer.id;
  }

  get address(): Address {
    return this.#peer.address;
  }

  get connected(): boolean {
    return O.isSome(this.#target);
  }

  /** Bytes that wait for `flush` or for bandwidth. */
  get queuedBytes(): number {
    return this.#bytes + this.#outbound.queuedBytes;
  }

  /** The remote end, while connected. */
  get other(): Option<MemoryPeer> {
    return this.#target;
  }

  send(message: PeerMessage): void {
    if (!this.connected || message.type === "InstallSnapshot" || this.queuedBytes >= DEFAULT_LIMITS.queueBytes) {
      this.#from.count.of(this.id).dropped++;
      return this.#from.reachability.lost(this.id);
    }
    this.#writer.reset();
    writeMessage(this.#writer, message);
    const bytes = this.#writer.view().slice();
    this.#bytes += bytes.length;
    this.#queue.push({ bytes, parcel: { type: "Message", message } });
  }

  /** Sends the queued messages as one batch. */
  flush(): void {
    if (this.#queue.length === 0) return;
    const queue = this.#queue;
    this.#queue = [];
    this.#bytes = 0;
    this.#from.count.of(this.id).sent += queue.length;
    this.#from.reachability.restored(this.id);
    const batch: Bytes[] = [];
    for (const { bytes, parcel } of queue) {
      this.#outbound.forEachCopy(parcel, (isLate) => {
        if (isLate) this.#transmit(this.#outbound, bytes.length, true, () => this.#deliver([bytes]));
        else batch.push(bytes);
      });
    }
    const size = batch.reduce((sum, { length }) => sum + length, 0);
    if (batch.length > 0) this.#transmit(this.#outbound, size, false, () => this.#deliver(batch));
  }

  async request(payload: Bytes, signal: AbortSignal, unsent?: (why: WhyUnsent) => void): Promise<Option<Bytes>> {
    if (!this.connected && O.isSome(this.#attempt) && unsent === undefined) await this.#attempt.value;
    const requests = this.#requests;
    if (!this.connected || requests.size >= DEFAULT_LIMITS.requests) {
      unsent?.(this.connected ? "QueueFull" : "NoConnection");
      return O.none;
    }
    return await requests.add(signal, (id) => {
      const copy = payload.slice();
      this.#outbound.forEachCopy({ type: "Request" }, (isLate) => {
        this.#transmit(this.#outbound, copy.length, isLate, () => this.#deliverRequest(id, copy.slice(), requests));
      });
      return true;
    });
  }

  /** Skips the reconnect delay, because the peer is known to be up. */
  wake(): void {
    if (O.isSome(this.#retry)) this.#connect();
  }

  hangUp(): void {
    const connection = this.#connection;
    if (this.#inbound.isCut) {
      this.#isHalfOpen = this.connected;
      return;
    }
    this.#network.clock.soon(() => {
      if (connection === this.#connection) this.#disconnect();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#endAttempt();
    this.#disconnect();
  }

  #connect(): void {
    this.#cancelRetry();
    this.#attempt = O.some(
      new Promise((resolve) => {
        const cancel = this.#network.clock.after(this.#outbound.delay() + this.#inbound.delay(), () => {
          this.#endAttempt();
          this.#tryToConnect();
        });
        this.#endAttempt = () => {
          cancel();
          this.#attempt = O.none;
          resolve();
        };
      }),
    );
  }

  #tryToConnect(): void {
    const { id, address } = this;
    const from = this.#from;
    const target = this.#network.at(address);
    this.refusal = undefined;
    if (O.isNone(target) || this.#outbound.isCut || this.#inbound.isCut) return this.#retryAfter(RETRY_MS);
    const refusal = handshake(from, id, target.value);
    if (this.#isClosed) return; // The handshake runs the node's code, which may have closed this link.
    if (E.isLeft(refusal)) {
      this.refusal = refusal.left;
      return this.#retryAfter(Math.min(REFUSED_RETRY_MS, connectionAbilities(from.handler).maxRedialMs(id)));
    }
    this.#target = target;
    this.#requests = new PendingPeerRequests();
    this.#echo = new HeartbeatEcho(this.#network.clock);
    from.reachability.restored(id);
    target.value.called(from.introduce(id, "messages"), this);
  }

  #retryAfter(ms: number): void {
    this.#retry = O.some(this.#network.clock.after(ms, () => this.#connect()));
  }

  #cancelRetry(): void {
    if (O.isSome(this.#retry)) this.#retry.value();
    this.#retry = O.none;
  }

  #disconnect(): void {
    this.#cancelRetry();
    const wasConnected = this.connected;
    this.#connection++;
    this.#isHalfOpen = false;
    for (const cancel of this.#inFlight) cancel();
    this.#inFlight.clear();
    this.#target = O.none;
    this.#from.count.of(this.id).dropped += this.#queue.length;
    this.#queue = [];
    this.#bytes = 0;
    this.#requests.end();
    if (this.#isClosed) return;
    if (wasConnected) this.#from.reachability.lost(this.id);
    this.#retryAfter(RETRY_MS);
  }

  // Messages in flight are lost when the connection breaks.
  #transmit(path: MemoryPath, bytes: number, isLate: boolean, arrive: () => void): void {
    if (this.#isClosed) return;
    const cancel = path.transmit(bytes, isLate, () => {
      this.#inFlight.delete(cancel);
      if (!path.isCut) arrive();
    });
    this.#inFlight.add(cancel);
  }

  #deliver(batch: readonly Bytes[]): void {
    const target = this.#liveTarget();
    if (target === null) return;
    const messages: PeerMessage[] = [];
    for (const bytes of batch) {
      const message = decodePeerMessage(bytes.slice());
      const wrong = E.isLeft(message) ? message.left.message : checkMessage(message.right, this.#from.id, target.id);
      if (wrong !== "") return this.#violate(target);
      if (E.isRight(message)) messages.push(message.right);
    }
    target.count.of(this.#from.id).received += messages.length;
    this.#echo.delivered(messages);
    target.handler.receive(this.#from.id, messages, () => this.#violate(target));
  }

  /** Another part of a large parcel has arrived. */
  #progressed(): void {
    const target = this.#outbound.isCut ? null : this.#liveTarget();
    if (target === null) return;
    const echo = this.#echo.progressed();
    if (echo.length === 0) return;
    target.count.of(this.#from.id).received += echo.length;
    target.handler.receive(this.#from.id, echo, () => this.#violate(target));
  }

  #deliverRequest(id: number, payload: Bytes, requests: PendingPeerRequests): void {
    const target = this.#liveTarget();
    if (target === null) return;
    const respond = (answer: Option<Bytes>) => {
      if (target.closed) return;
      this.#inbound.forEachCopy({ type: "Response" }, (isLate) => {
        this.#transmit(
          this.#inbound,
          O.toNullable(answer)?.length ?? 0,
          isLate,
          () => void requests.settle(id, answer),
        );
      });
    };
    const asked = new Promise<Bytes>((resolve) => resolve(target.handler.request(this.#from.id, payload)));
    asked.then((answer) => respond(O.some(answer.slice())), () => respond(O.none));
  }

  #liveTarget(): MemoryPeer | null {
    const target = this.#target;
    if (O.isNone(target)) return null;
    if (!target.value.closed && !this.#isHalfOpen) return target.value;
    this.hangUp();
    return null;
  }

  #violate(target: MemoryPeer): void {
    target.count.violations++;
    this.hangUp();
  }
}

/** Runs the handshake in both directions. A refusal counts as a violation on the node that refuses. */
function handshake(
  from: MemoryPeer,
  to: NodeId,
  target: MemoryPeer,
): E.Either<string, void> {
  const hello = from.introduce(to, "messages");
  noteDialer(target.local, hello);
  const welcome = target.introduce(from.id, "messages");
  const accepted = admit(target, welcome, hello);
  if (E.isRight(accepted)) return admit(from, hello, welcome);
  from.local.refusedBy?.(identity(target.introduce(from.id, "messages")));
  return accepted;
}

/** One side of the handshake: whether `node`, which introduced itself as `own`, accepts `other`. */
function admit(node: MemoryPeer, own: Introduction, other: Introduction): E.Either<string, void> {
  const matched = match(own, other);
  const admitted = E.isLeft(matched) ? matched : node.handler.admit(identity(other));
  if (E.isLeft(admitted)) node.count.violations++;
  return admitted;
}
