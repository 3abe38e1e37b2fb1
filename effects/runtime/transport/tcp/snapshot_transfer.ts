// Sends and receives snapshots, each on a connection of its own.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { InstallSnapshot } from "../../../../core/message.ts";
import { wait } from "../../../base/clock/clock.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { SnapshotFile, SnapshotReceiver } from "../../storage/storage.ts";
import { UNACCEPTED_OFFERS } from "../unaccepted_offers.ts";
import { type Connection, type ConnectionService, Keepalive } from "./connection.ts";
import { Backoff, DialedConnection, type DialTarget } from "./dialed_connection.ts";
import type { Chunk, Offer, Packet } from "./packet.ts";
import type { TransportContext } from "./transport_context.ts";
import { SilenceWatch } from "./silence.ts";

// ---- Send snapshot ----
// Sends a snapshot file on its own connection (§7, Figure 13), resuming if the connection breaks.

/** A snapshot file and its Raft message. */
export interface SnapshotToSend {
  readonly message: InstallSnapshot;
  readonly file: Pick<SnapshotFile, "size" | "read" | "prefetch">;
}

/** Sends a snapshot; resolves with whether all of it arrived. Gives up when `signal` aborts. */
export async function sendSnapshot(
  context: TransportContext,
  target: DialTarget,
  transfer: SnapshotToSend,
  signal: AbortSignal,
): Promise<boolean> {
  const { limits, local: { random, clock }, log } = context;
  const backoff = new Backoff(random, limits.firstBackoffMs);
  let furthest = -1;
  for (let failures = 0; !signal.aborted;) {
    const attempt = await new Attempt(context, target, transfer).run(signal);
    if (attempt.type === "Arrived") return true;
    if (attempt.type === "Declined") {
      log.log("info", "A peer declined a snapshot.", { peer: target.id, reason: attempt.reason });
      return false;
    }
    failures = attempt.offset > furthest ? 1 : failures + 1;
    if (attempt.offset > furthest) backoff.reset();
    furthest = Math.max(furthest, attempt.offset);
    const { index } = transfer.message.snapshot;
    log.log("warn", "A snapshot could not be sent.", { peer: target.id, index, reason: attempt.reason });
    if (failures >= limits.snapshotAttempts) return false;
    await wait(backoff.next(limits.longestBackoffMs), clock, signal);
  }
  return false;
}

type AttemptOutcome =
  | { readonly type: "Arrived" }
  | { readonly type: "Declined"; readonly reason: string }
  /** `offset` is where the receiver asked to resume, or -1 if it never answered. */
  | { readonly type: "Broken"; readonly offset: number; readonly reason: string };

class Attempt implements ConnectionService {
  readonly #context: TransportContext;
  readonly #target: DialTarget;
  readonly #transfer: SnapshotToSend;
  readonly #silence: SilenceWatch;
  #connection: Connection | null = null;
  #outcome: AttemptOutcome | null = null;
  #offset = -1;

  constructor(context: TransportContext, target: DialTarget, transfer: SnapshotToSend) {
    this.#context = context;
    this.#target = target;
    this.#transfer = transfer;
    this.#silence = new SilenceWatch(context, target, () => this.#disconnect("the peer stopped responding"));
  }

  async run(signal: AbortSignal): Promise<AttemptOutcome> {
    const dial = new DialedConnection(this.#context, this.#target, (connection) => this.#begin(connection));
    const abort = () => dial.close("the transfer was aborted");
    signal.addEventListener("abort", abort, { once: true });
    const answer = await dial.answered;
    await dial.ended;
    signal.removeEventListener("abort", abort);
    if (this.#outcome !== null) return this.#outcome;
    return this.#broken(E.isLeft(answer) ? answer.left.reason : "the connection was lost");
  }

  packet(packet: Packet): void {
    switch (packet.type) {
      case "Resume":
        return this.#resume(packet.offset);
      case "Declined":
        return this.#end({ type: "Declined", reason: packet.reason });
      case "Arrived":
        return this.#end({ type: "Arrived" });
      case "Failed":
        return this.#end(this.#broken(packet.reason));
      case "Alive":
        return;
      default:
        this.#connection?.violate(`Unexpected ${packet.type} packet on this connection.`);
    }
  }

  // The peer must keep sending keepalives until it reports the outcome.
  readDone(): void {
    this.#silence.received();
    if (this.#outcome === null) this.#silence.expect();
  }

  writing(): void {
    this.#silence.expect();
  }

  sent(): void {}

  closed(reason: string): void {
    this.#silence.stop();
    this.#outcome ??= this.#broken(reason);
  }

  #begin(connection: Connection): ConnectionService {
    this.#connection = connection;
    const { message, file: { size } } = this.#transfer;
    connection.out.packet({ type: "Offer", message, size });
    connection.out.flush();
    return this;
  }

  #resume(offset: number): void {
    const connection = this.#connection;
    const { file: { size } } = this.#transfer;
    if (connection === null) return;
    if (this.#offset >= 0 || offset > size) {
      return connection.violate(`The peer asked to resume at offset ${offset} of a ${size}-byte snapshot.`);
    }
    this.#offset = offset;
    UNACCEPTED_OFFERS.delete(this.#transfer.message);
    this.#stream(connection).catch((error) => this.#disconnect(reasonOf(error)));
  }

  // Waiting for each chunk to be written provides backpressure and keeps at most two chunks in memory.
  async #stream({ out }: Connection): Promise<void> {
    const { file } = this.#transfer;
    const buffer = new Uint8Array(this.#context.limits.chunkBytes);
    for (let at = this.#offset; at < file.size && this.#outcome === null;) {
      if (typeof file.prefetch === "function") await file.prefetch(at);
      const length = file.read(buffer.subarray(0, Math.min(buffer.length, file.size - at)), at);
      if (length === 0) throw new Error("the snapshot file was truncated");
      out.packet({ type: "Chunk", bytes: buffer.subarray(0, length) });
      out.flush();
      await out.drained();
      at += length;
    }
    out.packet({ type: "End" });
    out.flush();
  }

  #end(outcome: AttemptOutcome): void {
    this.#outcome = outcome;
    this.#connection?.close("the snapshot transfer has ended");
  }

  #disconnect(reason: string): void {
    this.#connection?.close(reason);
  }

  #broken(reason: string): AttemptOutcome {
    return { type: "Broken", offset: this.#offset, reason };
  }
}

// ---- Receive snapshot ----
// Receives a snapshot file (§7, Figure 13).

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
