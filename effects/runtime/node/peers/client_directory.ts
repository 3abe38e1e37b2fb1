// Exchanges client-facing addresses between members, so that any node can redirect a client to the leader. Each node
// sends its addresses on every new connection and whenever they change. The application learns the leader's from here.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { limitRepeats } from "../../../base/logging/repeats.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { PeerAdmission } from "./admission.ts";
import { leaderOf, type NodeContext } from "../state/engine.ts";
import type { PeerNetwork } from "./peer_network.ts";
import type { PeerClient } from "./peer_rpc.ts";
import type { ClientAddresses, LeaderInfo } from "../contract/raft_node.ts";

interface ClientDirectoryParts extends NodeContext {
  readonly cluster: PeerAdmission;
  readonly network: PeerNetwork;
  readonly rpc: PeerClient;
}

/** The client addresses that the members have announced. */
export class ClientDirectory {
  readonly #parts: ClientDirectoryParts;
  readonly #addresses = new Map<NodeId, ClientAddresses>();
  /** The addresses last sent to each peer on its current connection, as JSON. */
  readonly #sent = new Map<NodeId, string>();
  /** The leader that was last passed to `onLeaderChange`, as JSON. */
  #reportedLeader: string | undefined;

  constructor(parts: ClientDirectoryParts) {
    this.#parts = { ...parts, logger: limitRepeats(parts.logger, { clock: parts.clock, everyMs: 60_000 }) };
    parts.network.track(this.#addresses, this.#sent);
  }

  /** Returns a node's `clients` status field, or an empty object if its addresses are unknown. */
  about(id: NodeId): { readonly clients?: ClientAddresses } {
    const clients = id === this.#parts.engine.node.id ? this.#own() : this.#addresses.get(id) ?? {};
    return Object.keys(clients).length === 0 ? {} : { clients };
  }

  /** The leader with its addresses, if both are known. */
  get leader(): LeaderInfo | undefined {
    const { engine, system } = this.#parts;
    const id = O.toUndefined(leaderOf(engine.node));
    const address = id === undefined ? undefined : system.addresses.get(id);
    return id === undefined || address === undefined ? undefined : { id, address, ...this.about(id) };
  }

  /** Calls `onLeaderChange` if the leader has changed. The call comes after the turn, so it may use the node. */
  reportLeader(): void {
    const { logger, settings: { onLeaderChange } } = this.#parts;
    if (onLeaderChange === undefined) return;
    const { leader } = this;
    const encoded = JSON.stringify(leader);
    if (encoded === this.#reportedLeader) return;
    this.#reportedLeader = encoded;
    Promise.resolve(leader).then(onLeaderChange).catch((error) =>
      logger.log("error", "The `onLeaderChange` callback failed", { error: reasonOf(error) })
    );
  }

  /** Records the addresses that a peer announced. */
  learn(id: NodeId, addresses: ClientAddresses): void {
    this.#addresses.set(id, addresses);
  }

  /** Call on a new connection. The peer may have restarted, so the addresses are sent again. */
  connected(id: NodeId): void {
    this.#sent.delete(id);
  }

  /** Sends this node's addresses to the members that lack them, and reports changed addresses of the leader. */
  tick(): void {
    this.reportLeader();
    const { cluster, engine: { node }, network } = this.#parts;
    const addresses = this.#own();
    const encoded = JSON.stringify(addresses);
    for (const id of node.configuration.members) {
      const sent = this.#sent.get(id) ?? NO_ADDRESSES;
      if (id === node.id || sent === encoded || !cluster.hasConnected(id)) continue;
      if (network.isConnected(id)) void this.#report(id, addresses, encoded);
    }
  }

  /** An error in the application's callback must not stop the node, so it counts as having no addresses. */
  #own(): ClientAddresses {
    const { identity, logger, settings, system } = this.#parts;
    try {
      const addresses = settings.clients(system.addresses.get(identity.id));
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
    const { engine: { node }, rpc } = this.#parts;
    this.#sent.set(id, encoded);
    const response = await rpc.ask(id, { type: "Clients", id: node.id, addresses });
    const isDelivered = O.isSome(response) && E.isRight(response.value);
    if (!isDelivered && this.#sent.get(id) === encoded) this.#sent.delete(id);
  }
}

/** An empty address list need not be sent. */
const NO_ADDRESSES = JSON.stringify({});
