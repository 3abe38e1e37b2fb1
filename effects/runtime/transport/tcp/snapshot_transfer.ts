// Sends a snapshot file on a connection of its own (§7, Figure 13). If the connection breaks, the next attempt resumes
// at the offset that the receiver reports. The sender gives up after several attempts without progress.
// `inbound_snapshot.ts` is the other side.
import * as E from "fp-ts/lib/Either.js";
import type { InstallSnapshot } from "../../../../core/message.ts";
import { wait } from "../../../base/clock/clock.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { SnapshotFile } from "../../storage/storage.ts";
import { UNACCEPTED_OFFERS } from "../unaccepted_offers.ts";
import type { Connection, ConnectionService } from "./connection.ts";
import { Backoff, DialedConnection, type DialTarget } from "./dialed_connection.ts";
import type { Packet } from "./packet.ts";
import type { TransportContext } from "./transport_context.ts";
import { SilenceWatch } from "./silence.ts";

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

/** One connection's attempt to send the rest of the file. */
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
