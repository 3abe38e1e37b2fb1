// The interfaces between an in-memory network, its transports and their links.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../clock/clock.ts";
import type { Random } from "../../random/random.ts";
import type { Address } from "../../storage/storage.ts";
import type { Counters, Reachability } from "../peer_state.ts";
import type { ConnectionKind, Introduction } from "../tcp/handshake.ts";
import type { LocalNode, Transport, TransportHandler } from "../transport.ts";
import type { Conditions, Filter, LinkConditions, NetworkFaults, Parcel, Where } from "./network_conditions.ts";

/** An in-memory network with fault injection. */
export interface MemoryNetwork {
  /** The number of messages dropped, duplicated and reordered so far. */
  readonly faults: Readonly<NetworkFaults>;
  /** @deprecated Use `faults`. */
  readonly mishaps: Readonly<NetworkFaults>;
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
export interface NetworkInternals {
  readonly clock: Clock;
  readonly random: Pick<Random, "next">;
  readonly conditions: Conditions;
  readonly faults: NetworkFaults;
  /** Whether a parcel gets past the cuts and the filter. */
  passes(from: NodeId, to: NodeId, parcel: Parcel): boolean;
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
  /** Closes the connection from the remote end. Goes unnoticed if the return path is cut. */
  hangUp(): void;
}
