/**
 * A network whose links can be cut and slowed down: there is a proxy in front of each node.
 *
 * Every node gives its peers the address of its proxy, and listens at another one, which only the proxy knows. The sender is
 * read from the first frame of each connection, so each direction of a link can have its own faults.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import type { Clock } from "../../runtime/clock/clock.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { type IdentifySender, identifySender } from "./identify_sender.ts";
import { Links } from "../trials/links.ts";
import { Tunnel, type TunnelContext } from "./tunnel.ts";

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
