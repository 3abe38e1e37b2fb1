// One node's open transport on an in-memory network.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { InstallSnapshot, PeerMessage } from "../../../../core/message.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { Address, SnapshotFile, SnapshotReceiver } from "../../storage/storage.ts";
import { decode, encode, readPeerMessage, writeMessage } from "../../../wire/mod.ts";
import { FORMATS } from "../../../wire/version.ts";
import { Counters, PerPeerQueue, Reachability } from "../peer_state.ts";
import { DEFAULT_LIMITS } from "../limits.ts";
import type { ConnectionKind, Introduction } from "../tcp/handshake.ts";
import type { LocalNode, OpenTransport, PeerCounters, TransportHandler, WhyUnsent } from "../transport.ts";
import { UNACCEPTED_OFFERS } from "../unaccepted_offers.ts";
import { type InboundLink, MemoryLink, type MemoryPeer, type NetworkInternals } from "./memory_link.ts";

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

// ---- Memory snapshot ----
// Snapshot transfer on an in-memory network. Like a TCP transfer, it takes time, can break and resumes.

/** A snapshot to send, with its sender and link. */
export interface SnapshotTransfer {
  readonly from: MemoryPeer;
  readonly link: MemoryLink;
  readonly message: InstallSnapshot;
  readonly file: SnapshotFile;
}

/** How long the sender waits before it tries again. */
const RETRY_MS = 100;

type Outcome = { readonly type: "Arrived" | "Declined" } | { readonly type: "Broken"; readonly offset: number };

/** Sends a snapshot; resolves with whether all of it arrived. */
async function sendSnapshotInMemory(
  network: NetworkInternals,
  transfer: SnapshotTransfer,
  signal: AbortSignal,
): Promise<boolean> {
  let furthest = -1;
  for (let failures = 0; !signal.aborted && failures < DEFAULT_LIMITS.snapshotAttempts;) {
    const outcome = await send(network, transfer, signal);
    if (outcome.type !== "Broken") return outcome.type === "Arrived";
    failures = outcome.offset > furthest ? 1 : failures + 1;
    furthest = Math.max(furthest, outcome.offset);
    await wait(RETRY_MS, network.clock, signal);
  }
  return false;
}

async function send(network: NetworkInternals, transfer: SnapshotTransfer, signal: AbortSignal): Promise<Outcome> {
  const { from, link, message, file } = transfer;
  const target = O.toNullable(link.other);
  if (target === null || !passes(network, transfer, 0)) return { type: "Broken", offset: -1 };
  await target.finishing.get(from.id);
  await transmit(network, transfer, signal);
  const copy = decode(encode(message, writeMessage), readPeerMessage);
  if (E.isLeft(copy) || copy.right.type !== "InstallSnapshot") return { type: "Declined" };
  const received = copy.right;
  if (target.closed) return { type: "Broken", offset: -1 };
  const accepted = attempt(() => target.handler.offerSnapshot(from.id, received, file.size));
  if (accepted === null) return { type: "Broken", offset: -1 };
  if (E.isLeft(accepted)) return { type: "Declined" };
  UNACCEPTED_OFFERS.delete(message);
  const receiver = accepted.right;
  const { offset } = receiver;
  if (!await stream(network, transfer, { target, receiver }, signal)) {
    receiver.pause();
    return { type: "Broken", offset };
  }
  const isComplete = await finish(target, transfer, receiver, received);
  await transmit(network, transfer, signal);
  const isAcknowledged = !network.conditions.isCut(link.id, from.id) && !signal.aborted;
  return isComplete && isAcknowledged ? { type: "Arrived" } : { type: "Broken", offset };
}

/** The sender sees an exception in the receiver as a broken connection, as it would over TCP. */
function attempt<A>(work: () => A): A | null {
  try {
    return work();
  } catch {
    return null;
  }
}

interface Receiving {
  readonly target: MemoryPeer;
  readonly receiver: SnapshotReceiver;
}

// Returns false if the connection broke.
async function stream(
  network: NetworkInternals,
  transfer: SnapshotTransfer,
  { target, receiver }: Receiving,
  signal: AbortSignal,
): Promise<boolean> {
  const { from, link, file } = transfer;
  const buffer = new Uint8Array(DEFAULT_LIMITS.chunkBytes);
  for (let at = receiver.offset; at < file.size;) {
    if (typeof file.prefetch === "function" && !await file.prefetch(at).then(() => true, () => false)) return false;
    const length = attempt(() => file.read(buffer.subarray(0, Math.min(buffer.length, file.size - at)), at)) ?? 0;
    const { bytesPerMs = Infinity, snapshotBytesPerMs, snapshotBreaks } = network.conditions.of(from.id, link.id);
    await wait(length / Math.min(bytesPerMs, snapshotBytesPerMs), network.clock, signal);
    const breaks = snapshotBreaks > 0 && network.random.next() < snapshotBreaks;
    const isConnected = O.toNullable(link.other) === target && !target.closed && passes(network, transfer, at);
    if (length === 0 || breaks || signal.aborted || !isConnected) return false;
    const written = attempt(() => {
      receiver.write(buffer.slice(0, length));
      return true;
    });
    if (written === null) return false;
    at += length;
  }
  return !signal.aborted;
}

async function finish(
  target: MemoryPeer,
  { from }: SnapshotTransfer,
  receiver: SnapshotReceiver,
  message: InstallSnapshot,
): Promise<boolean> {
  const finishing = receiver.finish();
  const quiet = finishing.then(() => {}, () => {});
  target.finishing.set(from.id, quiet);
  try {
    const finished = await finishing;
    if (E.isRight(finished) && !target.closed) target.handler.snapshotReceived(from.id, message);
    return E.isRight(finished) && !target.closed;
  } catch {
    return false;
  } finally {
    if (target.finishing.get(from.id) === quiet) target.finishing.delete(from.id);
  }
}

function passes(network: NetworkInternals, { from, link }: SnapshotTransfer, offset: number): boolean {
  return network.passes(from.id, link.id, { type: "SnapshotChunk", offset }) &&
    !network.conditions.isCut(link.id, from.id);
}

function transmit(network: NetworkInternals, { from, link }: SnapshotTransfer, signal: AbortSignal): Promise<void> {
  return wait(network.conditions.of(from.id, link.id).maxDelayMs, network.clock, signal);
}
