// One node's open transport on an in-memory network. Like `tcp/open_tcp_transport.ts`, it keeps one outbound link per
// peer, and dials an unlisted peer back.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { InstallSnapshot, PeerMessage } from "../../../../core/message.ts";
import type { Address, SnapshotFile } from "../../storage/storage.ts";
import { FORMATS } from "../../../wire/version.ts";
import { Counters, PerPeerQueue, Reachability } from "../peer_state.ts";
import { DEFAULT_LIMITS } from "../limits.ts";
import type { ConnectionKind, Introduction } from "../tcp/handshake.ts";
import type { LocalNode, OpenTransport, PeerCounters, TransportHandler, WhyUnsent } from "../transport.ts";
import { UNACCEPTED_OFFERS } from "../unaccepted_offers.ts";
import { type InboundLink, MemoryLink, type MemoryPeer, type NetworkInternals } from "./memory_link.ts";
import { sendSnapshotInMemory } from "./memory_snapshot.ts";

export interface MemoryMember {
  readonly address: Address;
  readonly session: string;
  readonly local: LocalNode;
  readonly handler: TransportHandler;
}

export class OpenMemoryTransport implements OpenTransport, MemoryPeer {
  readonly #network: NetworkInternals;
  readonly #member: MemoryMember;
  readonly count = new Counters();
  readonly reachability: Reachability;
  readonly finishing = new Map<NodeId, Promise<void>>();
  readonly #links = new Map<NodeId, MemoryLink>();
  // Inbound connections, by peer.
  readonly #inbound = new Map<NodeId, InboundLink>();
  readonly #transfers = new PerPeerQueue();
  #peers: ReadonlyMap<NodeId, Address> = new Map();
  readonly #closing = new AbortController();

  constructor(network: NetworkInternals, member: MemoryMember) {
    this.#network = network;
    this.#member = member;
    this.reachability = new Reachability(network.clock, DEFAULT_LIMITS.unreachableEveryMs, (peer) => {
      member.handler.unreachable(peer);
    });
  }

  get address(): Address {
    return this.#member.address;
  }

  get id(): NodeId {
    return this.#member.local.id;
  }

  get handler(): TransportHandler {
    return this.#member.handler;
  }

  get closed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Connects to these peers and disconnects from peers that are no longer listed. */
  setPeers(addresses: ReadonlyMap<NodeId, Address>): void {
    if (this.closed) return;
    for (const id of this.#peers.keys()) if (!addresses.has(id)) this.#drop(id);
    // As over TCP, an unlisted peer is dialed back only while it dials this node.
    for (const [id, { connected }] of this.#inbound) if (!addresses.has(id) && !connected) this.#drop(id);
    this.#peers = new Map(addresses);
    for (const [id, address] of addresses) this.#connectTo(id, address);
  }

  send(message: PeerMessage): void {
    const link = this.#links.get(message.to);
    if (link !== undefined) return link.send(message);
    this.count.of(message.to).dropped++;
    this.reachability.lost(message.to);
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

  /** Sends a snapshot, in simulated time. */
  sendSnapshot(message: InstallSnapshot, file: SnapshotFile, signal: AbortSignal): Promise<boolean> {
    UNACCEPTED_OFFERS.add(message);
    const link = this.#links.get(message.to);
    if (link === undefined) return Promise.resolve(false);
    const both = AbortSignal.any([signal, this.#closing.signal]);
    return this.#transfers.run(message.to, () => {
      return sendSnapshotInMemory(this.#network, { from: this, link, message, file }, both);
    });
  }

  counters(): ReadonlyMap<NodeId, PeerCounters> {
    return this.count.report(this.#links);
  }

  violations(): number {
    return this.count.violations;
  }

  /** Closes all links. Messages in flight are lost. */
  close(): Promise<void> {
    if (this.closed) return Promise.resolve();
    this.#closing.abort();
    this.reachability.stop();
    this.#network.leave(this.address);
    for (const link of this.#links.values()) link.close();
    for (const link of this.#inbound.values()) link.hangUp();
    return Promise.resolve();
  }

  introduce(to: NodeId, kind: ConnectionKind): Introduction {
    const { local: { cluster, id, incarnation, address, last = 0, profile }, session } = this.#member;
    const own = O.isSome(address) ? address : O.some(this.address);
    const { minor } = FORMATS.handshake.newest;
    return { kind, cluster, from: id, to, incarnation, session, address: own, last, minor, profile: profile?.(to) };
  }

  get local(): LocalNode {
    return this.#member.local;
  }

  probe(address: Address, payload: string): Promise<Either<string, string>> {
    const { conditions } = this.#network;
    const target = O.toUndefined(this.#network.at(address));
    const isReachable = target && !conditions.isCut(this.id, target.id) && !conditions.isCut(target.id, this.id);
    return Promise.resolve(isReachable ? E.right(target.local.probed?.(payload) ?? "") : E.left("unreachable"));
  }

  /** Accepts an inbound connection. An unlisted peer is dialed back at the address it advertises. */
  called({ from, address }: Introduction, link: InboundLink): void {
    this.#inbound.set(from, link);
    if (!this.#peers.has(from) && O.isSome(address)) this.#connectTo(from, address.value);
    this.#links.get(from)?.wake();
  }

  #connectTo(id: NodeId, address: Address): void {
    if (id === this.id || this.closed) return;
    const link = this.#links.get(id);
    if (link?.address === address) return;
    link?.close();
    this.#links.set(id, new MemoryLink(this.#network, this, { id, address }));
  }

  #drop(id: NodeId): void {
    this.#links.get(id)?.close();
    this.#links.delete(id);
    this.#inbound.get(id)?.hangUp();
    this.#inbound.delete(id);
  }
}
