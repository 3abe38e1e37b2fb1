/**
 * How nodes reach each other: messages that may be lost, requests that are answered at most once, and snapshots on
 * streams of their own.
 *
 * @module
 */
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import type { InstallSnapshot, PeerMessage } from "../../../core/message.ts";
import type { Clock } from "../clock/clock.ts";
import type { Logger } from "../logging/logger.ts";
import type { Random } from "../random/random.ts";
import type { Address, Incarnation, SnapshotFile, SnapshotReceiver } from "../storage/storage.ts";

/** Who this node is, and what a transport may use. */
export interface LocalNode {
  /** The cluster: 16 hexadecimal digits. To be asked for each connection: a node without data takes the name of who calls it. */
  readonly cluster: string;
  /** To be told the cluster of each node that calls this one, before the two are compared. */
  readonly called?: (cluster: string) => void;
  /** To be told where a member is that has called this node in the place of another one: both have moved. */
  readonly met?: (id: NodeId, address: Address) => void;
  /** The node. */
  readonly id: NodeId;
  /** Its data folder. */
  readonly incarnation: Incarnation;
  /** How often it has started with that, if it counts. */
  readonly starts?: number;
  /** The last entry of the log that it has started with. */
  readonly last?: number;
  /** Where its peers reach it, if that is known. */
  readonly address: Option<Address>;
  /** Where the cluster knows it, if that is another address. */
  readonly formerAddress?: Address;
  /** Time. */
  readonly clock: Clock;
  /** Randomness, for backoff. */
  readonly random: Random;
  /** Where events go. */
  readonly logger: Logger;
  /** Returns the opaque profile to send to node `to` in a handshake. Call it anew for each packet. */
  readonly profile?: (to: NodeId) => string;
  /** Call when a dialed peer refuses this node and identifies itself. */
  readonly refusedBy?: (peer: PeerIdentity) => void;
  /** Call with the payload of an authenticated probe. Returns the opaque answer. */
  readonly probed?: (payload: string) => string;
}

/** Who is at the other end, as it has said itself in its handshake (and its certificate has confirmed). */
export interface PeerIdentity {
  /** The node. */
  readonly id: NodeId;
  /** Its data folder. */
  readonly incarnation: Incarnation;
  /** Where it can be reached, if it says so. */
  readonly address: Option<Address>;
  /**
   * Which minor version of the handshake it speaks. Nodes tell by it what they can send each other: with a transport that does
   * not say it, no log begins to have time.
   */
  readonly minor?: number;
  /** The last entry of the log that it has started with, if it says so. */
  readonly last?: number;
  /** Its process: another one after every start. */
  readonly session?: string;
  /** The result of the peer's `LocalNode.profile`. */
  readonly profile?: string;
}

/** Takes what arrives. Every method is called with peers that were admitted only. */
export interface TransportHandler {
  /**
   * Whether the peer may connect, or be connected with: asked on both sides, for each connection. On the left is the reason
   * why not, which the peer is told.
   */
  admit(peer: PeerIdentity): Either<string, void>;
  /** Messages that arrived together. `violation` closes the connection that they came on, and counts. */
  receive(from: NodeId, messages: readonly PeerMessage[], violation: (reason: string) => void): void;
  /** Answers a request, once. What it rejects with is not told to the peer. */
  request(from: NodeId, payload: Bytes): Promise<Bytes>;
  /** Begins to receive a snapshot, or says on the left why not. */
  offerSnapshot(from: NodeId, message: InstallSnapshot, size: number): Either<string, SnapshotReceiver>;
  /** The snapshot that was offered has arrived, and is complete and durable. */
  snapshotReceived(from: NodeId, message: InstallSnapshot): void;
  /**
   * Messages to the peer were dropped, or its connection broke. Never called from within `send`; called when that begins,
   * and again once in a while for as long as it lasts, not for each message.
   */
  unreachable(peer: NodeId): void;
}

/** Why a transport cannot be opened. */
export interface TransportError {
  /** The name of the error. */
  readonly type: "TransportError";
  /** Why, in a sentence that says what to do. */
  readonly message: string;
}

/** Why a request has not left: nobody was there, too much waits already, or it is larger than a message may be. */
export type WhyUnsent = "NoConnection" | "QueueFull" | "TooLarge";

/** A way to other nodes. */
export interface Transport {
  /** Begins to listen. */
  open(local: LocalNode, handler: TransportHandler): Promise<Either<TransportError, OpenTransport>>;
}

/** A transport that is open. */
export interface OpenTransport {
  /** Where it listens; the port is the real one where 0 was asked for. */
  readonly address: Address;
  /**
   * Who the peers are and where they listen: connections are made, kept, and ended accordingly. A peer that is in no list,
   * but admitted, is answered where it says that it listens.
   */
  setPeers(addresses: ReadonlyMap<NodeId, Address>): void;
  /**
   * Queues a message to `message.to`. It is dropped where the queue is full, there is no connection, or nobody is known by
   * that number; and always if it is a snapshot, which has {@linkcode sendSnapshot}.
   */
  send(message: PeerMessage): void;
  /** What was queued leaves, in one write for each peer: for `peers`, or for all if they are not given. */
  flush(peers?: ReadonlySet<NodeId>): void;
  /**
   * Asks `to`, at most once; none if there was no answer, or none any more, or `signal` aborted. It calls `unsent` where the
   * request certainly has not left this node. Whoever gives that will ask again by itself; for others, a request waits for a
   * connection that is just being made.
   */
  request(to: NodeId, payload: Bytes, signal: AbortSignal, unsent?: (why: WhyUnsent) => void): Promise<Option<Bytes>>;
  /** Sends the file of a snapshot, and resolves with whether all of it arrived; resumes after a broken connection. */
  sendSnapshot(message: InstallSnapshot, file: SnapshotFile, signal: AbortSignal): Promise<boolean>;
  /**
   * Sends `payload` to whichever node listens at `address`, without joining its cluster. Resolves with the result of its
   * `LocalNode.probed`, or with the error on the left. Only discovery needs this method.
   */
  probe?(address: Address, payload: string): Promise<Either<string, string>>;
  /** What was counted since the start, by peer. */
  counters(): ReadonlyMap<NodeId, PeerCounters>;
  /** Connections that were refused or closed because of what came on them. */
  violations(): number;
  /** Closes every connection and stops listening. */
  close(): Promise<void>;
}

/** What a transport counts for each peer. */
export interface PeerCounters {
  /** Why the peer is disconnected, if TLS or the handshake failed. */
  readonly refusal?: string;
  /** Whether messages to the peer have a connection now. */
  readonly connected: boolean;
  /** Messages that were written. */
  readonly sent: number;
  /** Messages that were dropped because the queue was full or there was no connection. */
  readonly dropped: number;
  /** Messages that arrived. */
  readonly received: number;
  /** Bytes that wait to be written. */
  readonly queuedBytes: number;
}
