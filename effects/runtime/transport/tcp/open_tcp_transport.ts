// Implements `OpenTransport` over TCP. Each node dials one `Link` per peer for what it sends, and accepts the peers'
// connections for what it receives. Snapshots and probes use short-lived connections of their own.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { InstallSnapshot, PeerMessage } from "../../../../core/message.ts";
import { withAnySignal } from "../../../base/abortable.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { Address, SnapshotFile } from "../../storage/storage.ts";
import type { HostAndPort } from "../address.ts";
import { PerPeerQueue } from "../peer_state.ts";
import type { CertificateValidity, OpenTransport, PeerCounters, WhyUnsent } from "../transport.ts";
import { UNACCEPTED_OFFERS } from "../unaccepted_offers.ts";
import { AcceptedConnections } from "./accepted_connections.ts";
import { FormerAddress } from "./former_address.ts";
import type { Introduction } from "./handshake.ts";
import { Link } from "./link.ts";
import { probe } from "./probe.ts";
import { sendSnapshot } from "./snapshot_transfer.ts";
import type { Listener, Network, Socket } from "./socket.ts";
import type { TransportContext } from "./transport_context.ts";

/** How long `close` waits for flushed data to be written. */
const GRACE_MS = 1_000;

/** Owns the listener, the inbound connections and one link per peer. */
export class OpenTcpTransport implements OpenTransport {
  readonly #context: TransportContext;
  readonly #network: Network;
  readonly #listener: Listener;
  readonly address: Address;
  readonly #inbound: AcceptedConnections;
  readonly #links = new Map<NodeId, Link>();
  #peers: ReadonlyMap<NodeId, Address> = new Map();
  readonly #closing = new AbortController();
  readonly #snapshotQueue = new PerPeerQueue();
  readonly #former: FormerAddress | null;
  /** The probes and DNS lookups in flight. */
  readonly #inquiries = new Set<AbortController>();
  readonly #closingLinks = new Set<Promise<void>>();

  /** `former` is the node's previous address, if it has moved and may still listen there. */
  constructor(context: TransportContext, network: Network, listener: Listener, former: Option<HostAndPort> = O.none) {
    this.#context = context;
    this.#network = network;
    this.#listener = listener;
    this.address = listener.address;
    this.#inbound = new AcceptedConnections(context, {
      admitted: (peer) => this.#onAdmitted(peer),
      closed: (peer) => this.#onClosed(peer),
    });
    const accept = (socket: Socket) => this.#inbound.accept(socket);
    listener.start(accept);
    this.#former = O.isSome(former) ? new FormerAddress(context, network, former.value, accept) : null;
  }

  setPeers(addresses: ReadonlyMap<NodeId, Address>): void {
    if (this.#closing.signal.aborted) return;
    // An unlisted peer is dialed back only while it dials this node, or every former member would be dialed for good.
    for (const id of this.#links.keys()) {
      if (!addresses.has(id) && (this.#peers.has(id) || !this.#inbound.has(id))) this.#drop(id);
    }
    for (const id of this.#context.counters.prune(this.#links)) this.#context.reachability.restored(id);
    this.#peers = new Map(addresses);
    this.#former?.setPeers([...addresses.keys()]);
    for (const [id, address] of addresses) this.#reach(id, address);
  }

  send(message: PeerMessage): void {
    const link = this.#links.get(message.to);
    if (link !== undefined) return link.send(message);
    this.#context.counters.of(message.to).dropped++;
    this.#context.reachability.lost(message.to);
  }

  flush(peers?: ReadonlySet<NodeId>): void {
    for (const [id, link] of this.#links) if (peers === undefined || peers.has(id)) link.flush();
  }

  request(
    to: NodeId,
    payload: Bytes,
    signal: AbortSignal,
    unsent?: (why: WhyUnsent) => void,
  ): Promise<Option<Bytes>> {
    const link = this.#links.get(to);
    if (link !== undefined) return link.request(payload, signal, unsent);
    unsent?.("NoConnection");
    return Promise.resolve(O.none);
  }

  /** Each snapshot gets its own connection, and a peer receives one snapshot at a time. */
  sendSnapshot(message: InstallSnapshot, file: SnapshotFile, signal: AbortSignal): Promise<boolean> {
    UNACCEPTED_OFFERS.add(message);
    return withAnySignal(
      [signal, this.#closing.signal],
      (both) => this.#snapshotQueue.run(message.to, () => this.#sendSnapshotNow(message, file, both)),
    );
  }

  probe(address: Address, payload: string): Promise<Either<string, string>> {
    return this.#inquire((closing) => probe(this.#context, this.#network, { address, payload, closing }));
  }

  certificate(): CertificateValidity | undefined {
    return this.#network.certificate?.();
  }

  async resolve(address: Address): Promise<Either<string, readonly Address[]>> {
    try {
      return E.right(await this.#inquire((closing) => this.#network.resolve?.(address, closing)) ?? [address]);
    } catch (error) {
      return E.left(reasonOf(error));
    }
  }

  counters(): ReadonlyMap<NodeId, PeerCounters> {
    return this.#context.counters.report(this.#links);
  }

  violations(): number {
    return this.#context.counters.violations;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    for (const inquiry of this.#inquiries) inquiry.abort();
    for (const link of this.#links.values()) this.#endLink(link, GRACE_MS);
    await Promise.all([
      this.#inbound.close(),
      this.#listener.close(),
      this.#former?.close(),
      this.#snapshotQueue.done(),
      ...this.#closingLinks,
    ]);
    this.#network.close();
    this.#context.reachability.stop();
  }

  #sendSnapshotNow(message: InstallSnapshot, file: SnapshotFile, signal: AbortSignal): Promise<boolean> {
    const link = this.#links.get(message.to);
    if (link === undefined) return Promise.resolve(false);
    const target = { id: link.id, address: link.address, kind: "snapshot", network: this.#network } as const;
    return sendSnapshot(this.#context, target, { message, file }, signal);
  }

  /** Gives `work` its own signal for the close, because Node warns of a leak if one signal has over ten listeners. */
  async #inquire<A>(work: (closing: AbortSignal) => A): Promise<Awaited<A>> {
    const inquiry = new AbortController();
    if (this.#closing.signal.aborted) inquiry.abort();
    this.#inquiries.add(inquiry);
    try {
      return await work(inquiry.signal);
    } finally {
      this.#inquiries.delete(inquiry);
    }
  }

  // An unlisted peer is dialed back at the address it advertises.
  #onAdmitted(peer: Introduction): void {
    const { from, address, session } = peer;
    if (this.#closing.signal.aborted) return;
    if (peer.kind === "messages") this.#context.exits.reconnected(peer);
    if (!this.#peers.has(from) && O.isSome(address)) this.#reach(from, address.value);
    this.#links.get(from)?.wake(session);
    this.#former?.onAdmitted(from);
  }

  #onClosed(peer: Introduction): void {
    const { exits } = this.#context;
    const link = this.#links.get(peer.from);
    exits.closed(peer);
    if (link === undefined) exits.gone(peer.from);
    else if (exits.isSuspect(peer.from)) link.checkPeer();
  }

  #reach(id: NodeId, address: Address): void {
    if (id === this.#context.local.id) return;
    const link = this.#links.get(id);
    if (link === undefined) this.#links.set(id, new Link(this.#context, id, address, this.#network));
    else link.move(address);
  }

  #drop(id: NodeId): void {
    const link = this.#links.get(id);
    this.#links.delete(id);
    this.#inbound.end(id);
    this.#context.exits.gone(id);
    if (link !== undefined) this.#endLink(link, 0);
  }

  #endLink(link: Link, graceMs: number): void {
    const ending = link.close(graceMs).then(() => void this.#closingLinks.delete(ending));
    this.#closingLinks.add(ending);
  }
}
