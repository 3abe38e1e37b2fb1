// The transport interface: lossy messages, at-most-once requests, and snapshots on separate streams.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import type { InstallSnapshot, PeerMessage } from "../../../core/message.ts";
import type { Clock } from "../../base/clock/clock.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { Random } from "../../base/random/random.ts";
import type { Address, Incarnation, SnapshotFile, SnapshotReceiver } from "../storage/storage.ts";

/** The local node's identity, and the services that it provides to its transport. */
export interface LocalNode {
  /** The cluster name, as 16 hex digits. Read it for each connection: an empty node may adopt a peer's. */
  readonly cluster: string;
  /** Call with the cluster name of each inbound peer, before comparing it with `cluster`. */
  readonly called?: (cluster: string) => void;
  /** Call with the address of a member that reached this node while dialing another, because addresses changed. */
  readonly met?: (id: NodeId, address: Address) => void;
  /** The node id. */
  readonly id: NodeId;
  /** The random id of the node's data directory. */
  readonly incarnation: Incarnation;
  /** How often the node has started with this data directory. */
  readonly starts?: number;
  /** The index of the last log entry at startup. */
  readonly last?: number;
  /** The address at which peers reach the node, if known. Read it for each connection: discovery may update it. */
  readonly address: Option<Address>;
  /** The node's address in the cluster record. It differs from `address` after a move. */
  readonly formerAddress?: Address;
  /** The source of time and timers. */
  readonly clock: Clock;
  /** The source of randomness for backoff jitter. */
  readonly random: Random;
  /** Receives connection events. */
  readonly logger: Logger;
  /** Returns the opaque profile to send to node `to` in a handshake. Call it anew for each packet. */
  readonly profile?: (to: NodeId) => string;
  /** Call when a dialed peer refuses this node and identifies itself. */
  readonly refusedBy?: (peer: PeerIdentity) => void;
  /** Call with the payload of an authenticated probe. Returns the opaque answer. */
  readonly probed?: (payload: string) => string;
}

/** A peer's identity from its handshake. With TLS, its certificate confirms the id. */
export interface PeerIdentity {
  /** The node id. */
  readonly id: NodeId;
  /** The random id of the peer's data directory. */
  readonly incarnation: Incarnation;
  /** The address that the peer advertises, if any. */
  readonly address: Option<Address>;
  /** The negotiated minor version of the handshake. A transport must pass it on. */
  readonly minor?: number;
  /** The index of the peer's last log entry at its startup, if reported. */
  readonly last?: number;
  /** A random name for the peer's process. It changes on every start. */
  readonly session?: string;
  /** The result of the peer's `LocalNode.profile`. */
  readonly profile?: string;
}

/** Handles inbound traffic. Apart from `admit`, methods are called only for admitted peers. */
export interface TransportHandler {
  /**
   * Decides whether to accept a peer. Both ends call it for each connection. The reason for a refusal is on the left,
   * and is sent to the peer.
   */
  admit(peer: PeerIdentity): Either<string, void>;
  /** Handles a batch of messages. Calling `violation` closes their connection and increments the violation count. */
  receive(from: NodeId, messages: readonly PeerMessage[], violation: (reason: string) => void): void;
  /** Answers a request. If the promise rejects, the peer gets no response and does not see the error. */
  request(from: NodeId, payload: Bytes): Promise<Bytes>;
  /** Accepts a snapshot transfer, or returns the reason for declining on the left. */
  offerSnapshot(from: NodeId, message: InstallSnapshot, size: number): Either<string, SnapshotReceiver>;
  /** Called when an accepted snapshot is complete and durable. */
  snapshotReceived(from: NodeId, message: InstallSnapshot): void;
  /**
   * Called when messages to the peer are dropped or its connection breaks, and periodically while that lasts. Never
   * called from within `send`.
   */
  unreachable(peer: NodeId): void;
}

/** A failure to open a transport. */
export interface TransportError {
  /** The error type. */
  readonly type: "TransportError";
  /** What failed and how to fix it. */
  readonly message: string;
}

/** Why a request was definitely not sent. */
export type WhyUnsent = "NoConnection" | "QueueFull" | "TooLarge";

/**
 * Connects a node to its peers.
 *
 * @category Custom components
 */
export interface Transport {
  /** Starts listening. */
  open(local: LocalNode, handler: TransportHandler): Promise<Either<TransportError, OpenTransport>>;
}

/** A transport that is listening. */
export interface OpenTransport {
  /** The bound address, with the actual port if port 0 was requested. */
  readonly address: Address;
  /**
   * Sets the peers to stay connected to. An admitted peer that is not listed is dialed back at the address it
   * advertises.
   */
  setPeers(addresses: ReadonlyMap<NodeId, Address>): void;
  /**
   * Queues a message for `message.to`. It is dropped if the queue is full or the peer is unknown or disconnected.
   * Snapshots must use {@linkcode sendSnapshot}.
   */
  send(message: PeerMessage): void;
  /** Sends the queued messages, in one write per peer. Flushes all peers unless `peers` is given. */
  flush(peers?: ReadonlySet<NodeId>): void;
  /**
   * Sends a request at most once. Resolves with none if there is no response or `signal` aborts. `unsent` is called if
   * the request definitely did not leave this node. Without `unsent`, the request waits for a connection attempt in
   * progress.
   */
  request(to: NodeId, payload: Bytes, signal: AbortSignal, unsent?: (why: WhyUnsent) => void): Promise<Option<Bytes>>;
  /** Sends a snapshot file, resuming after a broken connection. Resolves with whether all of it arrived. */
  sendSnapshot(message: InstallSnapshot, file: SnapshotFile, signal: AbortSignal): Promise<boolean>;
  /**
   * Sends `payload` to whichever node listens at `address`, without joining its cluster. Resolves with the result of its
   * `LocalNode.probed`, or with the error on the left. Only discovery needs this method.
   */
  probe?(address: Address, payload: string): Promise<Either<string, string>>;
  /**
   * Returns every `ip:port` that the host name in `address` stands for, or the error on the left. Without this method,
   * discovery takes each listed address for one node.
   */
  resolve?(address: Address): Promise<Either<string, readonly Address[]>>;
  /** Returns the validity of this node's TLS certificate, so that the node can warn before it expires. */
  certificate?(): CertificateValidity | undefined;
  /** Returns per-peer statistics since the transport was opened. Those of long-removed peers may be omitted. */
  counters(): ReadonlyMap<NodeId, PeerCounters>;
  /** Returns the number of connections refused or closed for a protocol violation. */
  violations(): number;
  /** Closes every connection and stops listening. */
  close(): Promise<void>;
}

/** The validity period of the certificate that expires first in a chain. */
export interface CertificateValidity {
  /** The file that holds the certificate. */
  readonly path: string;
  /** The start, in Unix milliseconds. */
  readonly from: number;
  /** The end, in Unix milliseconds. */
  readonly to: number;
}

/** Transport statistics for one peer. */
export interface PeerCounters {
  /** Why the peer is disconnected, if TLS or the handshake failed. */
  readonly refusal?: string;
  /** Whether the outbound connection to the peer is up. */
  readonly connected: boolean;
  /** The number of messages sent. */
  readonly sent: number;
  /** The number of messages dropped because the queue was full or the peer was disconnected. */
  readonly dropped: number;
  /** The number of messages received. */
  readonly received: number;
  /** The size of the send queue, in bytes. */
  readonly queuedBytes: number;
}
