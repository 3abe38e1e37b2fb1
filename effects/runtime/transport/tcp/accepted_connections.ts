// Tracks the inbound connections of a TCP transport. It limits their number and the time for their handshakes, and
// gives each admitted one its service: a `MessageReceiver` or an `InboundSnapshot`.
import type { NodeId } from "../../../../core/entry.ts";
import type { Cancel } from "../../../base/clock/clock.ts";
import { AcceptedConnection } from "./accepted_connection.ts";
import { type ConnectionService, pump } from "./connection.ts";
import type { Introduction } from "./handshake.ts";
import { InboundSnapshot } from "./inbound_snapshot.ts";
import { MessageReceiver } from "./message_receiver.ts";
import type { Socket } from "./socket.ts";
import type { TransportContext } from "./transport_context.ts";

interface Peer {
  readonly messages: AcceptedConnection | null;
  readonly snapshot: AcceptedConnection | null;
}

const NO_CONNECTIONS: Peer = { messages: null, snapshot: null };

interface PeerEvents {
  admitted(peer: Introduction): void;
  /** The peer has closed or reset the connection that carries its messages. */
  closed(peer: Introduction): void;
}

export class AcceptedConnections {
  readonly #context: TransportContext;
  readonly #events: PeerEvents;
  // Connections with an incomplete handshake, oldest first, each with the function that cancels its timeout.
  readonly #handshaking = new Map<AcceptedConnection, Cancel>();
  readonly #peers = new Map<NodeId, Peer>();
  readonly #pumps = new Set<Promise<void>>();
  #isClosed = false;

  constructor(context: TransportContext, events: PeerEvents) {
    this.#context = context;
    this.#events = events;
  }

  accept(socket: Socket): void {
    const { limits, local: { clock }, log } = this.#context;
    if (this.#isClosed || this.#pumps.size >= limits.connections) {
      if (!this.#isClosed) log.log("warn", "Closed an inbound connection: the connection limit is reached.");
      return socket.close();
    }
    if (this.#handshaking.size >= limits.handshakes) this.#dropOldestHandshake();
    const accepted = new AcceptedConnection(this.#context, socket, {
      admitted: (accepted, peer) => this.#admitted(accepted, peer),
      ended: (accepted) => this.#ended(accepted),
    });
    const { connection } = accepted;
    this.#handshaking.set(
      accepted,
      clock.after(limits.handshakeMs, () => connection.close("the handshake timed out")),
    );
    const pumping = pump(socket, connection, log).then(() => void this.#pumps.delete(pumping));
    this.#pumps.add(pumping);
  }

  has(peer: NodeId): boolean {
    return this.#peers.has(peer);
  }

  /** Closes a peer's inbound connections. */
  end(peer: NodeId): void {
    const { messages, snapshot } = this.#peers.get(peer) ?? NO_CONNECTIONS;
    messages?.connection.close("the peer was removed");
    snapshot?.connection.close("the peer was removed");
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const { connection } of [...this.#handshaking.keys()]) connection.close("this node is shutting down");
    for (const peer of [...this.#peers.keys()]) this.end(peer);
    await Promise.all(this.#pumps);
  }

  // A peer gets one connection of each kind. Otherwise half-open connections would accumulate.
  #admitted(accepted: AcceptedConnection, peer: Introduction): ConnectionService {
    this.#endHandshake(accepted);
    const older = this.#peers.get(peer.from) ?? NO_CONNECTIONS;
    this.#peers.set(peer.from, { ...older, [peer.kind]: accepted });
    older[peer.kind]?.connection.close("the peer reconnected");
    this.#events.admitted(peer);
    return peer.kind === "messages"
      ? new MessageReceiver(this.#context, peer.from, accepted.connection)
      : new InboundSnapshot(this.#context, peer.from, accepted.connection);
  }

  #ended(accepted: AcceptedConnection): void {
    this.#endHandshake(accepted);
    for (const [id, { messages, snapshot }] of this.#peers) {
      if (messages !== accepted && snapshot !== accepted) continue;
      const rest: Peer = {
        messages: messages === accepted ? null : messages,
        snapshot: snapshot === accepted ? null : snapshot,
      };
      if (rest.messages === null && rest.snapshot === null) this.#peers.delete(id);
      else this.#peers.set(id, rest);
      // The peer's last messages came on this connection, so the report cannot overtake them.
      const { connection, peer } = accepted;
      if (messages === accepted && connection.isClosedByPeer && peer !== null) this.#events.closed(peer);
    }
  }

  // Real peers send Hello immediately, so the oldest pending connection is the least likely to be one.
  #dropOldestHandshake(): void {
    for (const { connection } of this.#handshaking.keys()) return connection.close("too many pending handshakes");
  }

  #endHandshake(accepted: AcceptedConnection): void {
    this.#handshaking.get(accepted)?.();
    this.#handshaking.delete(accepted);
  }
}
