// A network whose links can be cut and slowed down: there is a proxy in front of each node.
//
// Every node gives its peers the address of its proxy, and listens at another one, which only the proxy knows. The sender is
// read from the first frame of each connection, so each direction of a link can have its own faults.
import * as E from "fp-ts/lib/Either.js";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import type { Clock } from "../../../effects/base/clock/clock.ts";
import type { Address } from "../../../effects/runtime/storage/storage.ts";
import { readPacket } from "../../../effects/runtime/transport/tcp/packet.ts";
import { decode, frameAt } from "../../../effects/wire/mod.ts";
import { type Link, Links } from "../../../effects/testing/trials/links.ts";

export interface NetworkOptions {
  /** The real listen address of each node. */
  readonly targets: ReadonlyMap<NodeId, Address>;
  readonly clock: Clock;
  /** Identifies the sender of a connection. Default: parse the TCP transport's handshake. */
  readonly identify?: IdentifySender;
}

/** The proxies between the nodes of a local cluster. */
export class ProxiedNetwork {
  readonly #listeners = new Map<NodeId, Deno.TcpListener>();
  readonly #accepting: Promise<void>[] = [];
  readonly #tunnels = new Set<Tunnel>();
  readonly #ended = new Set<Promise<void>>();
  readonly #targets: ReadonlyMap<NodeId, Address>;
  readonly #links: Links;
  readonly #context: TunnelContext;
  #lostBytes = 0;
  #closed: Promise<void> | undefined;

  /** Starts a proxy on a free port for each node. */
  constructor({ targets, clock, identify = identifySender }: NetworkOptions) {
    this.#targets = targets;
    this.#links = new Links(() => targets.keys(), (from, to) => this.#linkChanged(from, to));
    const lost = (bytes: number): void => void (this.#lostBytes += bytes);
    this.#context = { clock, links: this.#links, identify, lost };
    for (const id of targets.keys()) {
      const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
      this.#listeners.set(id, listener);
      this.#accepting.push(this.#accept(listener, id));
    }
  }

  /** The address of a node's proxy, which its peers dial. */
  addressOf(id: NodeId): Address {
    const listener = this.#listeners.get(id);
    if (listener === undefined) throw new Error(`Cannot find node ${id}: the network has no proxy for it.`);
    return `127.0.0.1:${listener.addr.port}`;
  }

  /** Controls the faults on each link. */
  get links(): Links {
    return this.#links;
  }

  /** The number of bytes dropped so far. */
  get lostBytes(): number {
    return this.#lostBytes;
  }

  /** Closes the connections between two nodes. The nodes may reconnect immediately. */
  disconnect(a: NodeId, b: NodeId): void {
    for (const tunnel of this.#between(a, b)) tunnel.close();
  }

  /** Closes only `node`'s side of its connections with `peer`. The other side stays open until their link is healed. */
  disconnectOneSide(node: NodeId, peer: NodeId): void {
    for (const tunnel of this.#between(node, peer)) tunnel.closeSideOf(node);
  }

  /** Closes every connection and stops listening. */
  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  async #close(): Promise<void> {
    for (const listener of this.#listeners.values()) listener.close();
    await Promise.all(this.#accepting);
    for (const tunnel of this.#tunnels) tunnel.close();
    await Promise.all(this.#ended);
  }

  #linkChanged(from: NodeId, to: NodeId): void {
    for (const tunnel of this.#between(from, to)) tunnel.linkChanged();
  }

  #between(a: NodeId, b: NodeId): readonly Tunnel[] {
    return [...this.#tunnels].filter(({ from, to }) => (from === a && to === b) || (from === b && to === a));
  }

  async #accept(listener: Deno.TcpListener, to: NodeId): Promise<void> {
    for (;;) {
      try {
        const near = await listener.accept();
        const ended = this.#serve(near, to);
        this.#ended.add(ended);
        void ended.then(() => this.#ended.delete(ended));
      } catch (error) {
        if (error instanceof Deno.errors.BadResource || error instanceof Deno.errors.Interrupted) return;
        // The peer disconnected before it was accepted.
      }
    }
  }

  async #serve(near: Deno.TcpConn, to: NodeId): Promise<void> {
    const [hostname, port] = (this.#targets.get(to) ?? "").split(":");
    let far: Deno.TcpConn;
    try {
      far = await Deno.connect({ hostname, port: Number(port) });
    } catch {
      near.close(); // the node is down, so fail the connection as it would fail without a proxy
      return;
    }
    const tunnel = new Tunnel(near, far, to, this.#context);
    this.#tunnels.add(tunnel);
    await tunnel.ended;
    this.#tunnels.delete(tunnel);
  }
}

// ---- Tunnel ----
// One proxied connection between two nodes, subject to link faults.

export interface TunnelContext {
  readonly clock: Clock;
  readonly links: Links;
  readonly identify: IdentifySender;
  /** Called with the number of bytes dropped. */
  readonly lost: (bytes: number) => void;
}

/** The chunk size in bytes. Delays apply per chunk, so they also limit throughput. */
const CHUNK_BYTES = 16_384;

/** From the dialing node to the listening node, or back. */
type Direction = "forth" | "back";

/** Forwards bytes in both directions. */
class Tunnel {
  /** The listening node. */
  readonly to: NodeId;
  /** Resolves when both sides are closed. */
  readonly ended: Promise<void>;
  readonly #context: TunnelContext;
  readonly #near: Deno.TcpConn;
  readonly #far: Deno.TcpConn;
  readonly #delayed = new Set<() => void>();
  // Directions that have dropped bytes. The receiver could not parse the rest of the stream.
  readonly #brokenDirections = new Set<Direction>();
  #from: NodeId = 0;
  #isClosed = false;
  /** The socket that was closed without the other one. */
  #closedSide: Deno.TcpConn | undefined;

  /** Connects `near`, the dialing node's socket, to `far`, the socket to node `to`. */
  constructor(near: Deno.TcpConn, far: Deno.TcpConn, to: NodeId, context: TunnelContext) {
    this.#near = near;
    this.#far = far;
    this.to = to;
    this.#context = context;
    near.setNoDelay(true);
    far.setNoDelay(true);
    this.ended = this.#run();
  }

  /** The dialing node, or 0 until its handshake arrives. */
  get from(): NodeId {
    return this.#from;
  }

  /** Closes a connection that has dropped bytes once its link has healed. */
  linkChanged(): void {
    for (const direction of this.#brokenDirections) if (!this.#link(direction).isCut) this.close();
  }

  /** Ends the connection on both sides. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const side of [this.#near, this.#far]) if (side !== this.#closedSide) side.close();
    for (const resume of this.#delayed) resume();
  }

  /** Ends the connection for one node, and drops what the other one sends. */
  closeSideOf(node: NodeId): void {
    if (this.#isClosed || this.#closedSide !== undefined) return;
    this.#brokenDirections.add("forth").add("back");
    this.#closedSide = node === this.to ? this.#far : this.#near;
    this.#closedSide.close();
  }

  async #run(): Promise<void> {
    await Promise.all([
      this.#attempt(this.#near, () => this.#forth()),
      this.#attempt(this.#far, () => this.#carry("back")),
    ]);
  }

  /** Forwards one direction and closes both when it ends. */
  async #attempt(source: Deno.TcpConn, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch {
      // Treat a broken connection as closed.
    }
    if (source !== this.#closedSide) this.close();
  }

  async #forth(): Promise<void> {
    const first = await this.#readHandshake();
    if (first === undefined) return;
    await this.#pass(first, "forth");
    await this.#carry("forth");
  }

  /** Reads enough bytes to identify the sender. Returns undefined if the connection closes first. */
  async #readHandshake(): Promise<Uint8Array | undefined> {
    const buffer = new Uint8Array(CHUNK_BYTES);
    for (let filled = 0; filled < CHUNK_BYTES;) {
      const count = await this.#near.read(buffer.subarray(filled));
      if (count === null) return undefined;
      filled += count;
      const from = this.#context.identify(buffer.subarray(0, filled));
      if (from === undefined) continue;
      this.#from = from;
      return buffer.subarray(0, filled);
    }
    return buffer;
  }

  async #carry(direction: Direction): Promise<void> {
    const source = direction === "forth" ? this.#near : this.#far;
    const buffer = new Uint8Array(CHUNK_BYTES);
    for (let count = await source.read(buffer); count !== null; count = await source.read(buffer)) {
      await this.#pass(buffer.subarray(0, count), direction);
    }
  }

  /** Forwards bytes after the link's delay, or drops them if the link is cut. */
  async #pass(bytes: Uint8Array, direction: Direction): Promise<void> {
    const { delayMs } = this.#link(direction);
    if (delayMs > 0) await this.#delay(delayMs);
    if (this.#link(direction).isCut) this.#brokenDirections.add(direction);
    if (this.#brokenDirections.has(direction)) return this.#context.lost(bytes.length);
    const target = direction === "forth" ? this.#far : this.#near;
    for (let at = 0; at < bytes.length;) at += await target.write(bytes.subarray(at));
  }

  #link(direction: Direction): Link {
    const { links } = this.#context;
    return direction === "forth" ? links.get(this.#from, this.to) : links.get(this.to, this.#from);
  }

  #delay(ms: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = this.#context.clock.after(ms, resolve);
    const resume = (): void => {
      cancel();
      resolve();
    };
    this.#delayed.add(resume);
    return promise.finally(() => this.#delayed.delete(resume));
  }
}

// ---- Identify sender ----
// Identifies the node that opened a peer connection from its handshake.

/**
 * Reads the sender's ID from the first bytes of a connection. Returns 0 if they are invalid, undefined if incomplete.
 */
export type IdentifySender = (bytes: Bytes) => NodeId | undefined;

/** The maximum size of a handshake in bytes. */
const MAX_HANDSHAKE_BYTES = 4_096;

/** Reads the sender's ID from the TCP transport's handshake frame. TLS is not supported. */
export function identifySender(bytes: Bytes): NodeId | undefined {
  const frame = frameAt(bytes, 0, MAX_HANDSHAKE_BYTES);
  if (frame.type === "CutShort") return undefined;
  if (frame.type !== "Frame") return 0; // the receiving node reports the error
  const packet = decode(frame.payload, readPacket);
  if (E.isLeft(packet) || packet.right.type !== "Hello") return 0;
  const { introduction } = packet.right;
  return "from" in introduction ? introduction.from : 0;
}
