// A node that has moved also listens on its former address until every peer has connected. Otherwise, nodes that all
// moved at once could not find each other. This works if only the port changed or the machine has both addresses.
import * as E from "fp-ts/lib/Either.js";
import { isIP } from "node:net";
import type { NodeId } from "../../../../core/entry.ts";
import type { Cancel } from "../../../base/clock/clock.ts";
import { formatAddress, type HostAndPort, isLoopback, isWildcard } from "../address.ts";
import type { Listener, Network, Socket } from "./socket.ts";
import type { TransportContext } from "./transport_context.ts";

/** Peers that know the new address connect within this time, so the former one is usually never bound. */
const BIND_DELAY_MS = 2_000;

/** Whether a former address is safe to bind: it must be a specific address that needs no DNS lookup. */
export function isBindable({ hostname }: HostAndPort): boolean {
  return isLoopback(hostname) || (isIP(hostname) !== 0 && !isWildcard(hostname));
}

/** A temporary listener on the node's former address. */
export class FormerAddress {
  readonly #context: TransportContext;
  readonly #network: Network;
  readonly #at: HostAndPort;
  readonly #accept: (socket: Socket) => void;
  readonly #connectedPeers = new Set<NodeId>();
  readonly #cancel: Cancel;
  #peers: readonly NodeId[] = [];
  #listener: Listener | null = null;
  #isClosed = false;

  /** Starts listening on `at` after a delay, unless all peers have connected by then. */
  constructor(context: TransportContext, network: Network, at: HostAndPort, accept: (socket: Socket) => void) {
    this.#context = context;
    this.#network = network;
    this.#at = at;
    this.#accept = accept;
    this.#cancel = context.local.clock.after(BIND_DELAY_MS, () => void this.#listen());
  }

  setPeers(peers: readonly NodeId[]): void {
    this.#peers = peers.filter((id) => id !== this.#context.local.id);
  }

  /** Call when a peer connects. The handshake has given it the new address. */
  onAdmitted(id: NodeId): void {
    this.#connectedPeers.add(id);
    if (this.#peers.length > 0 && this.#peers.every((peer) => this.#connectedPeers.has(peer))) void this.close();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancel();
    await this.#listener?.close();
  }

  async #listen(): Promise<void> {
    const { local: { logger } } = this.#context;
    const opened = await this.#network.listen(this.#at);
    if (E.isLeft(opened)) return; // the address is in use or no longer local
    this.#listener = opened.right;
    if (this.#isClosed) return await opened.right.close();
    opened.right.start(this.#accept);
    const address = formatAddress(this.#at);
    logger.log("info", "This node also listens at its former address until its peers know the new one.", { address });
  }
}
