// Receives a peer's messages on an admitted connection, and answers its requests. `message_sender.ts` is the other side.
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { checkMessage } from "../check_message.ts";
import { HeartbeatEcho } from "../heartbeat_echo.ts";
import type { Connection, ConnectionService } from "./connection.ts";
import { Keepalive } from "./keepalive.ts";
import type { Packet, RequestPacket } from "./packet.ts";
import type { TransportContext } from "./transport_context.ts";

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
    if (this.#batch.length === 0) return this.#deliverEcho();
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

  /** Repeats the last heartbeat while a large message is still arriving. See `heartbeat_echo.ts`. */
  #deliverEcho(): void {
    const echo = this.#connection.isWithinFrame ? this.#echo.progressed() : [];
    this.#context.counters.of(this.#peer).received += echo.length; // The diagnosis must not see silence either.
    if (echo.length > 0) this.#context.handler.receive(this.#peer, echo, this.#violation);
  }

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
    callHandler(this.#context, this.#peer, payload).then(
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
async function callHandler({ handler }: TransportContext, peer: NodeId, payload: Bytes): Promise<Bytes> {
  return await handler.request(peer, payload);
}
