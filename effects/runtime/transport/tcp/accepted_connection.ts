// The accepting side of a handshake: reads the peer's introduction, then admits or refuses it. Afterwards, the
// connection's packets go to the service that its owner provides. `dialed_connection.ts` is the other side.
import * as E from "fp-ts/lib/Either.js";
import type { LogLevel } from "../../../base/logging/logger.ts";
import { PROBE_REFUSED } from "../refusal.ts";
import { Connection, type ConnectionService } from "./connection.ts";
import {
  identity,
  type Introduction,
  match,
  noteDialer,
  PROFILE_SINCE_MINOR,
  UNASSIGNED_ID,
  type UnknownVersion,
} from "./handshake.ts";
import type { Packet } from "./packet.ts";
import type { Socket } from "./socket.ts";
import { introduce, type TransportContext } from "./transport_context.ts";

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
    if ("unknownVersion" in theirs) {
      const mismatch = match(introduce(context, 0, "messages"), theirs);
      if (E.isLeft(mismatch)) this.#refuse(mismatch.left, undefined, "info");
      return;
    }

    if (this.#socket.certifies(theirs.from)) noteDialer(context.local, theirs);
    const mine = introduce(context, theirs.from, theirs.kind);
    this.#peerName = String(theirs.from);
    const agreed = match(mine, theirs);
    // Addresses pass to other nodes in a healthy deploy. The dialer warns if a mismatch lasts.
    if (E.isLeft(agreed)) return this.#refuse(agreed.left, theirs, "info");
    if (!this.#socket.certifies(theirs.from)) {
      return this.#refuse(`The dialing peer's certificate is not valid for node ${theirs.from}.`);
    }
    const admitted = context.handler.admit(identity(theirs));
    if (E.isLeft(admitted)) return this.#refuse(admitted.left, theirs);

    connection.open();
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
