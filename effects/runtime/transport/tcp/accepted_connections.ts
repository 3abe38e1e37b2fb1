// Tracks inbound connections, limits their number and replaces duplicates.
import * as E from "fp-ts/lib/Either.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { Cancel } from "../../../base/clock/clock.ts";
import type { LogLevel } from "../../../base/logging/logger.ts";
import { checkMessage } from "../check_message.ts";
import { HeartbeatEcho } from "../heartbeat_echo.ts";
import { PROBE_REFUSED } from "../refusal.ts";
import { Connection, type ConnectionService, Keepalive, pump } from "./connection.ts";
import {
  identity,
  type Introduction,
  match,
  noteDialer,
  PROFILE_SINCE_MINOR,
  UNASSIGNED_ID,
  type UnknownVersion,
} from "./handshake.ts";
import type { Packet, RequestPacket } from "./packet.ts";
import { InboundSnapshot } from "./snapshot_transfer.ts";
import type { Socket } from "./socket.ts";
import { introduce, type TransportContext } from "./transport_context.ts";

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

// ---- Accepted connection ----
// The server side of a handshake: reads the peer's introduction, then admits or refuses it.

/** Callbacks to the owner of an inbound connection. */
export interface AcceptedConnectionEvents {
  /** Returns the service that handles the admitted peer's packets. */
  admitted(accepted: AcceptedConnection, peer: Introduction): ConnectionService;
  ended(accepted: AcceptedConnection): void;
}

export class AcceptedConnection {
  readonly #context: TransportContext;
  readonly #socket: Pick<Socket, "write" | "close" | "certifies" | "remote">;
  readonly #events: AcceptedConnectionEvents;
  readonly connection: Connection;
  /** Null until the peer is admitted. */
  peer: Introduction | null = null;
  #service: ConnectionService | null = null;
  #peerName = "unknown";

  constructor(
    context: TransportContext,
    socket: Pick<Socket, "write" | "close" | "certifies" | "remote">,
    events: AcceptedConnectionEvents,
  ) {
    this.#context = context;
    this.#socket = socket;
    this.#events = events;
    this.connection = new Connection(socket, context.limits, {
      packet: (packet) => this.#packet(packet),
      readDone: () => this.#service?.readDone(),
      writing: () => this.#service?.writing(),
      sent: (written, lost) => this.#service?.sent(written, lost),
      violated: (reason) => this.#violated(reason),
      closed: (reason) => this.#closed(reason),
    });
  }

  #packet(packet: Packet): void {
    if (packet.type === "Refusal") this.#refused(packet.reason);
    else if (this.#service !== null) this.#service.packet(packet);
    else if (packet.type === "Hello") this.#hello(packet.introduction);
    else if (packet.type === "Probe") this.#probed(packet.payload);
    else this.connection.violate(`Expected Hello, got ${packet.type}.`);
  }

  #hello(theirs: Introduction | UnknownVersion): void {
    const { connection } = this;
    const context = this.#context;
    const isKnown = !("unknownVersion" in theirs);
    if (isKnown && this.#socket.certifies(theirs.from)) noteDialer(context.local, theirs);
    const mine = isKnown ? introduce(context, theirs.from, theirs.kind) : introduce(context, 0, "messages");
    if (isKnown) this.#peerName = String(theirs.from);
    const agreed = match(mine, theirs);
    // Addresses pass to other nodes in a healthy deploy. The dialer warns if a mismatch lasts.
    if (E.isLeft(agreed)) return this.#refuse(agreed.left, isKnown ? theirs : undefined, "info");
    if (!isKnown) return;
    if (!this.#socket.certifies(theirs.from)) {
      return this.#refuse(`The dialing peer's certificate is not valid for node ${theirs.from}.`);
    }
    const admitted = context.handler.admit(identity(theirs));
    if (E.isLeft(admitted)) return this.#refuse(admitted.left, theirs);
    this.connection.open();
    connection.out.packet({ type: "Welcome", introduction: mine });
    connection.out.flush();
    this.peer = theirs;
    this.#service = this.#events.admitted(this, theirs);
  }

  #probed(payload: string): void {
    if (!this.#socket.certifies(UNASSIGNED_ID)) return this.#refuse(PROBE_REFUSED);
    const answer = this.#context.local.probed?.(payload) ?? "";
    this.connection.closeWith({ type: "Probe", payload: answer }, "the probe was answered");
  }

  #refuse(reason: string, dialer?: Introduction, level: LogLevel = "warn"): void {
    this.#context.counters.violations++;
    this.#context.log.log(level, "A connection was refused.", { peer: this.#peerName, reason });
    const introduction = dialer && dialer.minor >= PROFILE_SINCE_MINOR && this.#socket.certifies(dialer.from)
      ? introduce(this.#context, dialer.from, dialer.kind)
      : undefined;
    this.connection.closeWith({ type: "Refusal", reason, introduction }, reason);
  }

  // The dialer can still refuse after it has read the Welcome.
  #refused(reason: string): void {
    this.#context.log.log("warn", "A peer refused this node.", { peer: this.#peerName, reason });
    this.connection.close(reason);
  }

  #violated(reason: string): void {
    this.#context.counters.violations++;
    const { remote } = this.#socket;
    const peer = this.#service === null ? `${this.#peerName} at ${remote}` : this.#peerName;
    this.#context.log.log("warn", "Closed a connection after a protocol violation.", { peer, reason });
  }

  #closed(reason: string): void {
    this.#service?.closed(reason);
    this.#events.ended(this);
  }
}

// ---- Receive messages ----
// Receives the messages of a peer, and answers its requests.

/** The accepting side of a message connection. */
export class MessageReceiver implements ConnectionService {
  readonly #context: TransportContext;
  readonly #peer: NodeId;
  readonly #connection: Connection;
  #batch: PeerMessage[] = [];
  #requests = 0;
  #isFlushing = false;
  readonly #keepalive: Keepalive;
  readonly #echo: HeartbeatEcho;

  constructor(context: TransportContext, peer: NodeId, connection: Connection) {
    this.#context = context;
    this.#peer = peer;
    this.#connection = connection;
    this.#keepalive = new Keepalive(connection, context.local.clock, context.limits.aliveMs);
    this.#echo = new HeartbeatEcho(context.local.clock);
  }

  packet(packet: Packet): void {
    switch (packet.type) {
      case "Messages":
        return this.#messages(packet.messages);
      case "Request":
        return this.#request(packet);
      default:
        return this.#connection.violate(`Unexpected ${packet.type} packet on this connection.`);
    }
  }

  /** Delivers the messages of one socket read as a batch. */
  readDone(): void {
    this.#keepalive.schedule();
    if (this.#batch.length === 0) {
      const echo = this.#connection.isWithinFrame ? this.#echo.progressed() : [];
      this.#context.counters.of(this.#peer).received += echo.length; // The diagnosis must not see silence either.
      if (echo.length > 0) this.#context.handler.receive(this.#peer, echo, this.#violation);
      return;
    }
    const batch = this.#batch;
    this.#batch = [];
    this.#echo.delivered(batch);
    this.#context.counters.of(this.#peer).received += batch.length;
    this.#context.handler.receive(this.#peer, batch, this.#violation);
  }

  /** A response also acknowledges the data received so far. */
  writing(): void {
    this.#keepalive.stop();
  }

  sent(): void {}

  closed(): void {
    this.#keepalive.stop();
  }

  readonly #violation = (reason: string): void => this.#connection.violate(reason);

  #messages(messages: readonly PeerMessage[]): void {
    const batch = this.#batch;
    const { local: { id } } = this.#context;
    for (let i = 0; i < messages.length; i++) {
      const wrong = checkMessage(messages[i], this.#peer, id);
      if (wrong !== "") return this.#connection.violate(wrong);
      batch.push(messages[i]);
    }
  }

  #request({ id, payload }: RequestPacket): void {
    if (this.#requests >= this.#context.limits.requests) return this.#answer({ type: "NoResponse", id });
    this.#requests++;
    askHandler(this.#context, this.#peer, payload).then(
      (payload) => this.#settle({ type: "Response", id, payload }),
      () => this.#settle({ type: "NoResponse", id }),
    );
  }

  #settle(packet: Packet): void {
    this.#requests--;
    this.#answer(packet);
  }

  #answer(packet: Packet): void {
    const connection = this.#connection;
    const { limits } = this.#context;
    if (connection.closed) return;
    if (connection.out.queued > limits.queueBytes) return connection.close("the peer is not reading its responses");
    if (!connection.out.packet(packet) && packet.type === "Response") {
      connection.out.packet({ type: "NoResponse", id: packet.id });
    }
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    this.#context.local.clock.soon(() => {
      this.#isFlushing = false;
      this.#connection.out.flush();
    });
  }
}

// Turns a synchronous throw into a rejection.
async function askHandler({ handler }: TransportContext, peer: NodeId, payload: Bytes): Promise<Bytes> {
  return await handler.request(peer, payload);
}
