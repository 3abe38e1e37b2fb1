/**
 * Exchanges client-facing addresses between members, so that any node can redirect a client to the leader. Each node
 * sends its addresses on every new connection and whenever they change.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Logger } from "../logging/logger.ts";
import { reasonOf } from "../problem.ts";
import type { Engine } from "./engine.ts";
import type { LeaderClient } from "./peer_rpc.ts";
import type { ClientAddresses } from "./raft_node.ts";

/** The first handshake minor version that supports the `Clients` request. */
export const CLIENTS_SINCE_MINOR = 2;

/** Dependencies of {@linkcode ClientDirectory}. */
export interface ClientDirectoryParts {
  readonly engine: Engine;
  readonly client: Pick<LeaderClient, "ask">;
  /** Whether a peer is connected and supports the `Clients` request. */
  readonly canReceive: (id: NodeId) => boolean;
  /** Returns this node's current client addresses. Supplied by the application. */
  readonly own: () => ClientAddresses;
  readonly logger: Logger;
}

/** The client addresses that the members have announced. */
export class ClientDirectory {
  readonly #parts: ClientDirectoryParts;
  readonly #addresses = new Map<NodeId, ClientAddresses>();
  /** The addresses last sent to each peer on its current connection, as JSON. */
  readonly #sent = new Map<NodeId, string>();

  constructor(parts: ClientDirectoryParts) {
    this.#parts = parts;
  }

  /** Returns a node's `clients` status field, or an empty object if its addresses are unknown. */
  about(id: NodeId): { readonly clients?: ClientAddresses } {
    const clients = id === this.#parts.engine.node.id ? this.#own() : this.#addresses.get(id) ?? {};
    return Object.keys(clients).length === 0 ? {} : { clients };
  }

  /** Records the addresses that a peer announced. */
  learn(id: NodeId, addresses: ClientAddresses): void {
    this.#addresses.set(id, addresses);
  }

  /** Call on a new connection. The peer may have restarted, so the addresses are sent again. */
  connected(id: NodeId): void {
    this.#sent.delete(id);
  }

  /** Sends this node's addresses to the members that lack them. */
  tick(): void {
    const { engine: { node }, canReceive } = this.#parts;
    const addresses = this.#own();
    const encoded = JSON.stringify(addresses);
    for (const id of node.configuration.members) {
      const sent = this.#sent.get(id) ?? NO_ADDRESSES;
      if (id !== node.id && sent !== encoded && canReceive(id)) void this.#report(id, addresses, encoded);
    }
  }

  /** An error in the application's callback must not stop the node, so it counts as having no addresses. */
  #own(): ClientAddresses {
    const { logger, own } = this.#parts;
    try {
      const addresses = own();
      const wrong = Object.values(addresses).find((address) => typeof address !== "string");
      if (wrong === undefined) return addresses;
      throw new TypeError(`An address must be a string, got ${wrong}.`);
    } catch (error) {
      logger.log("error", "The `clients` callback failed, so no client addresses are announced", {
        error: reasonOf(error),
      });
      return {};
    }
  }

  async #report(id: NodeId, addresses: ClientAddresses, encoded: string): Promise<void> {
    const { client, engine: { node } } = this.#parts;
    this.#sent.set(id, encoded);
    const response = await client.ask(id, { type: "Clients", id: node.id, addresses });
    const isDelivered = O.isSome(response) && E.isRight(response.value);
    if (!isDelivered && this.#sent.get(id) === encoded) this.#sent.delete(id);
  }
}

/** An empty address list need not be sent. */
const NO_ADDRESSES = JSON.stringify({});
