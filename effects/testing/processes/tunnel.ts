/**
 * One proxied connection between two nodes, subject to link faults.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import type { Clock } from "../../runtime/clock/clock.ts";
import type { IdentifySender } from "./identify_sender.ts";
import type { Link, Links } from "../trials/links.ts";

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
export class Tunnel {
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
    this.#near.close();
    this.#far.close();
    for (const resume of this.#delayed) resume();
  }

  async #run(): Promise<void> {
    await Promise.all([this.#attempt(() => this.#forth()), this.#attempt(() => this.#carry("back"))]);
  }

  /** Forwards one direction and closes both when it ends. */
  async #attempt(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch {
      // Treat a broken connection as closed.
    }
    this.close();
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
