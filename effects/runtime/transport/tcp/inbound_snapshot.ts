// Receives a snapshot file on a connection of its own (§7, Figure 13). The node accepts or declines the offer, the
// chunks are written as they arrive, and the sender hears `Arrived` only once the file is verified and durable.
// `snapshot_transfer.ts` is the other side.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { InstallSnapshot } from "../../../../core/message.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { SnapshotReceiver } from "../../storage/storage.ts";
import type { Connection, ConnectionService } from "./connection.ts";
import { Keepalive } from "./keepalive.ts";
import type { Chunk, Offer, Packet } from "./packet.ts";
import type { TransportContext } from "./transport_context.ts";

type State =
  | { readonly type: "Waiting" }
  | { readonly type: "Offered" }
  | { type: "Receiving"; readonly message: InstallSnapshot; readonly receiver: SnapshotReceiver; missing: number }
  | { readonly type: "Finishing" };

/** The accepting side of a snapshot connection. */
export class InboundSnapshot implements ConnectionService {
  readonly #context: TransportContext;
  readonly #peer: NodeId;
  readonly #connection: Connection;
  #state: State = { type: "Waiting" };
  readonly #keepalive: Keepalive;

  constructor(context: TransportContext, peer: NodeId, connection: Connection) {
    this.#context = context;
    this.#peer = peer;
    this.#connection = connection;
    this.#keepalive = new Keepalive(connection, context.local.clock, context.limits.aliveMs);
  }

  /** Expects Offer, any number of Chunks, then End. */
  packet(packet: Packet): void {
    const state = this.#state;
    if (packet.type === "Offer" && state.type === "Waiting") this.#offered(packet);
    else if (packet.type === "Chunk" && state.type === "Receiving") this.#chunk(packet, state);
    else if (packet.type === "End" && state.type === "Receiving") this.#end(state);
    else this.#connection.violate(`Unexpected ${packet.type} packet on this connection.`);
  }

  readDone(): void {
    this.#keepalive.schedule();
  }

  /** Keeps sending keepalives while a large file is verified and synced. */
  writing(): void {
    if (this.#state.type === "Finishing") this.#keepalive.schedule();
  }

  sent(): void {}

  /** Keeps the partial file, so that the transfer can resume. */
  closed(): void {
    this.#keepalive.stop();
    const state = this.#state;
    if (state.type === "Receiving") this.#guard(() => state.receiver.pause());
  }

  #offered(offer: Offer): void {
    const { from, to } = offer.message;
    if (from !== this.#peer || to !== this.#context.local.id) {
      return this.#connection.violate(`The peer offered a misaddressed snapshot, from node ${from} to node ${to}.`);
    }
    this.#state = { type: "Offered" };
    const earlier = this.#context.finishing.get(this.#peer) ?? Promise.resolve();
    earlier.then(() => this.#guard(() => this.#begin(offer)));
  }

  #begin({ message, size }: Offer): void {
    if (this.#connection.closed) return;
    const accepted = this.#context.handler.offerSnapshot(this.#peer, message, size);
    if (E.isLeft(accepted)) {
      return this.#connection.closeWith({ type: "Declined", reason: accepted.left }, accepted.left);
    }
    const receiver = accepted.right;
    const { offset } = receiver;
    this.#state = { type: "Receiving", message, receiver, missing: size - offset };
    this.#send({ type: "Resume", offset });
  }

  #chunk({ bytes }: Chunk, state: State & { type: "Receiving" }): void {
    if (bytes.length === 0) return this.#connection.violate("The peer sent an empty chunk.");
    if (bytes.length > state.missing) return this.#connection.violate("The peer sent more bytes than it announced.");
    this.#guard(() => {
      state.receiver.write(bytes);
      state.missing -= bytes.length;
    });
  }

  #end(state: State & { type: "Receiving" }): void {
    if (state.missing > 0) {
      return this.#connection.violate(`The peer sent ${state.missing} bytes fewer than it announced.`);
    }
    const { finishing } = this.#context;
    this.#state = { type: "Finishing" };
    const finished = this.#finish(state).catch((error) => this.#fail(error)).then(() => {
      if (finishing.get(this.#peer) === finished) finishing.delete(this.#peer);
    });
    finishing.set(this.#peer, finished);
  }

  // A complete snapshot is delivered even if the connection breaks while it is being synced.
  async #finish({ receiver, message }: State & { type: "Receiving" }): Promise<void> {
    const finished = await receiver.finish();
    if (E.isLeft(finished)) {
      this.#connection.closeWith({ type: "Failed", reason: finished.left }, finished.left);
    } else {
      this.#context.handler.snapshotReceived(this.#peer, message);
      this.#connection.closeWith({ type: "Arrived" }, "the snapshot has arrived");
    }
  }

  #send(packet: Packet): void {
    this.#connection.out.packet(packet);
    this.#connection.out.flush();
  }

  #guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    const reason = reasonOf(error);
    this.#context.log.log("error", "A snapshot could not be received.", { peer: this.#peer, reason });
    this.#connection.close(reason);
  }
}
