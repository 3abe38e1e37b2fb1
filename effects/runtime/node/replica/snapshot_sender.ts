// Sends snapshots to followers whose entries this leader has compacted (§7).
//
// The reducer asks for a snapshot (`wanted`), is told when one is available, and then orders its transfer (`send`). That is
// normally the latest file. If the volume has no room for a file, it is a stream (`snapshot_streams.ts`).
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { NO_ROOM_DELAY_MS } from "../../../../core/disk/retries.ts";
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import { listsMember } from "../../../../core/install_snapshot.ts";
import type { InstallSnapshot } from "../../../../core/message.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import type { SnapshotFile } from "../../storage/storage.ts";
import type { AnyApplier } from "./apply.ts";
import type { NodeContext } from "../state/engine.ts";
import { LogHolds } from "./log_holds.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import type { StreamedSnapshot } from "../../storage/snapshots/streamed_snapshot.ts";
import { UNACCEPTED_OFFERS } from "../../transport/unaccepted_offers.ts";
import type { SnapshotOffers } from "./snapshot_offers.ts";
import type { OpenTransport } from "../../transport/transport.ts";

export interface SenderParts extends NodeContext {
  readonly applier: Pick<AnyApplier, "dispute" | "index">;
  readonly network: PeerNetwork;
  readonly offers: SnapshotOffers;
  /** Called if the log was compacted past a member's snapshot while it was made. */
  readonly onOutrun: () => void;
}

/** What the sender needs from `MachineSnapshots`, which documents these members. */
interface SnapshotSource {
  readonly isReady: boolean;
  readonly needsStream: boolean;
  readonly lackedRoom: boolean;
  readonly mayBeOversized: boolean;
  readonly counters: { snapshotsSent: number; snapshotsFailed: number };
  make(): Promise<Option<Snapshot>>;
  openStream(): Promise<StreamedSnapshot | null>;
  announce(snapshot: Snapshot): void;
  compactedTo(index: number): void;
  scrub(): Promise<void>;
  failed(error: unknown): void;
}

export class SnapshotSender {
  readonly holds: LogHolds = new LogHolds();
  /** The snapshot that each peer is receiving. */
  readonly sending: Map<NodeId, EntryId> = new Map();
  readonly #parts: SenderParts;
  readonly #source: SnapshotSource;
  /** The stream that the reducer may send. A stream serves only one follower. */
  #spare: StreamedSnapshot | null = null;
  /** Whether a stream for a follower is being measured. */
  #isPreparing = false;
  /** The earliest time for another stream after one could not be opened. */
  #streamAt = 0;

  constructor(parts: SenderParts, source: SnapshotSource) {
    this.#parts = parts;
    this.#source = source;
  }

  /** Handles `SnapshotWanted`: `peer` needs a snapshot, and none that lists it is available. */
  wanted(peer: NodeId): void {
    const { applier, clock, engine: { node }, offers } = this.#parts;
    if (offers.isPaused(peer)) return;
    const spare = this.#spare?.snapshot;
    if (spare !== undefined && spare.index >= node.log.snapshot.index && listsMember(spare, peer)) {
      return this.#source.announce(spare);
    }
    this.#closeSpare();
    if (this.#isPreparing || clock.now() < this.#streamAt) return;
    if (this.#source.isReady || this.#source.needsStream) {
      this.holds.begin(peer, Math.max(applier.index, node.log.snapshot.index));
      this.#prepare(peer).catch((error) => this.#source.failed(error));
    }
  }

  async #prepare(peer: NodeId): Promise<void> {
    const made = this.#source.isReady ? await this.#source.make() : O.none;
    if (O.isSome(made)) return this.#reportIfOutrun(made.value, peer);
    if (!this.#source.lackedRoom || this.#isPreparing) return;
    this.#isPreparing = true;
    this.#spare = await this.#source.openStream();
    this.#isPreparing = false;
    if (this.#spare === null) this.#streamAt = this.#parts.clock.now() + NO_ROOM_DELAY_MS;
    else this.#source.announce(this.#spare.snapshot);
  }

  #reportIfOutrun({ index }: Snapshot, peer: NodeId): void {
    const { configuration: { members }, log } = this.#parts.engine.node;
    if (index < log.snapshot.index && members.includes(peer)) this.#parts.onOutrun();
  }

  send(message: InstallSnapshot): void {
    this.#send(message).catch((error) => this.#source.failed(error));
  }

  /** Call before a stream is closed because nobody reads it, or for lack of space. */
  streamClosing(stream: StreamedSnapshot): void {
    if (stream === this.#spare) this.#closeSpare();
  }

  async #send(message: InstallSnapshot): Promise<void> {
    const { engine, network: { transport } } = this.#parts;
    if (this.sending.has(message.to)) return;
    const outgoing = this.#open(message);
    if (transport !== null && outgoing !== null) return await this.#transfer(transport, message, outgoing);
    engine.deliver({ type: "SnapshotStatus", peer: message.to, arrived: false });
  }

  /** Returns null if this snapshot cannot be sent, or must not be sent now. */
  #open({ snapshot, to: peer }: InstallSnapshot): Outgoing | null {
    const { applier, engine, offers, storage } = this.#parts;
    if (offers.isPaused(peer) || applier.dispute !== null) return null;
    const stream = this.#spare;
    if (stream?.snapshot.index === snapshot.index) {
      this.#forgetSpare();
      return { file: stream, isStream: true };
    }
    if (offers.wantsSmaller(peer) && this.#source.mayBeOversized) {
      engine.deliver({ type: "SnapshotUnavailable" }); // The reducer then asks for another.
      return null;
    }
    const file = O.toNullable(storage.openSnapshot(snapshot));
    return file && { file, isStream: false };
  }

  async #transfer(transport: OpenTransport, message: InstallSnapshot, { file, isStream }: Outgoing): Promise<void> {
    const { clock, engine, events, logger, offers, signal } = this.#parts;
    const { to: peer, snapshot } = message;
    this.sending.set(peer, snapshot);
    this.holds.begin(peer, snapshot.index);
    offers.began(message);
    const began = clock.now();
    const arrived = await transport.sendSnapshot(message, file, signal);
    const ms = Math.round(clock.now() - began);
    const bytes = file.size;
    file.close();
    offers.ended(message, { isStream, size: bytes }, arrived);
    // The receiver verifies the file, so a transfer that fails after its acceptance may mean that it is corrupt.
    if (!arrived && !isStream && !UNACCEPTED_OFFERS.has(message)) await this.#source.scrub();
    this.sending.delete(peer);
    if (!arrived) this.holds.end(peer);
    if (signal.aborted) return;

    if (arrived) this.#source.counters.snapshotsSent++;
    else this.#source.counters.snapshotsFailed++;
    logger.log("info", "A snapshot was sent", { to: peer, index: snapshot.index, arrived, bytes, ms });
    events.emit({ type: "SnapshotSent", to: peer, index: snapshot.index, arrived });
    engine.deliver({ type: "SnapshotStatus", peer, arrived });
  }

  #closeSpare(): void {
    if (this.#spare === null) return;
    this.#spare.close();
    this.#forgetSpare();
  }

  /** The reducer then knows only the latest file, if that can still be sent. */
  #forgetSpare(): void {
    this.#spare = null;
    this.#source.compactedTo(this.#parts.engine.node.log.snapshot.index);
  }
}

interface Outgoing {
  readonly file: SnapshotFile;
  readonly isStream: boolean;
}
