// Everything about a log except its entries: its owner, hard state, peers and bounds. A copy starts every segment, so
// that earlier segments can be deleted. Another is in the sync point, so that a repair knows what a corrupt log has
// lost.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type Bytes, type EntryId, type NodeId, ORIGIN } from "../../../../core/entry.ts";
import type { Log } from "../../../../core/log.ts";
import type { HardState } from "../../../../core/outbox.ts";
import { Writer } from "../../../wire/writer.ts";
import type { Identity, Incarnation } from "../storage.ts";
import {
  type Base,
  type PartVisitor,
  writeBasePart,
  writeHardStatePart,
  writeIdentityPart,
  writeLostPart,
  writePeerPart,
} from "./record_parts.ts";

const MAX_TERMS = 64;

/** Returns `lost` unless a log that ends at `last` is at least as up to date (§5.4.1). */
export function stillLost(lost: EntryId | null, last: EntryId): EntryId | null {
  return lost !== null && (lost.term > last.term || (lost.term === last.term && lost.index > last.index)) ? lost : null;
}

/** The metadata as recovery finds it. */
export interface LogState {
  readonly owner: Option<Identity>;
  readonly hard: Option<HardState>;
  readonly peers: ReadonlyMap<NodeId, Incarnation>;
  readonly position: Base;
  readonly lost: EntryId | null;
}

/** Tracks the metadata as record parts are written or read. */
export class LogMetadata implements PartVisitor, LogState {
  owner: Option<Identity> = O.none;
  hard: Option<HardState> = O.none;
  readonly peers = new Map<NodeId, Incarnation>();
  readonly position = { compacted: ORIGIN, covered: ORIGIN, last: ORIGIN };
  lost: EntryId | null = null;
  /** The first known entry of each recent term. It gives the term of an entry whose record is corrupt. */
  termStarts: readonly EntryId[] = [ORIGIN];
  /** The encoded identity and peers, which rarely change but are written after every fsync. */
  #encoded: { readonly identity: Bytes; readonly peers: Bytes } | null = null;

  /** What unreadable records may have changed, and no later record has confirmed. */
  #stale = { last: false, hard: false };

  static of({ owner, hard, peers, position, lost }: LogState, log: Log): LogMetadata {
    const metadata = new LogMetadata();
    metadata.installed(log.snapshot);
    for (let index = log.first; index <= log.last.index; index++) metadata.entry(log.at(index));
    for (const [peer, incarnation] of peers) metadata.peers.set(peer, incarnation);
    metadata.base(position);
    return Object.assign(metadata, { owner, hard, lost });
  }

  /** False while the last entry or the vote may be in a record that was `skipped`. */
  get isCurrent(): boolean {
    return !this.#stale.last && !this.#stale.hard;
  }

  /** Call in place of reading corrupt records. */
  skipped(): void {
    this.#stale = { last: true, hard: true };
  }

  entry(entry: EntryId): void {
    if (this.#stale.last) this.#resumeAt(entry);
    const { index, term } = entry;
    if (index <= this.position.last.index) this.termStarts = this.termStarts.filter((start) => start.index < index);
    if (this.termStarts.at(-1)?.term !== term) {
      this.termStarts = [...this.termStarts, { index, term }].slice(-MAX_TERMS);
    }
    this.position.last = entry;
    this.lost = stillLost(this.lost, entry);
  }

  hardState(hardState: HardState): void {
    this.hard = O.some(hardState);
    this.#stale.hard = false;
  }

  installed(at: EntryId): void {
    this.base({ compacted: at, covered: at, last: at });
    this.termStarts = [at];
    this.lost = stillLost(this.lost, at);
  }

  compacted(compacted: EntryId, covered: EntryId): void {
    Object.assign(this.position, { compacted, covered });
  }

  peer(peer: NodeId, incarnation: Option<Incarnation>): void {
    if (O.isSome(incarnation)) this.peers.set(peer, incarnation.value);
    else this.peers.delete(peer);
    this.#encoded = null;
  }

  identity(identity: Identity): void {
    this.owner = O.some(identity);
    this.#encoded = null;
  }

  base(base: Base): void {
    if (this.#stale.last) this.#resumeAt(base.last);
    Object.assign(this.position, base);
  }

  lostUpTo(last: EntryId): void {
    this.lost = last;
  }

  /** Writes everything except `termStarts` as record parts. */
  write(writer: Writer): void {
    const { identity, peers } = this.#encoded ??= this.#encode();
    writer.raw(identity);
    if (O.isSome(this.hard)) writeHardStatePart(writer, this.hard.value);
    writer.raw(peers);
    writeBasePart(writer, this.position);
    if (this.lost !== null) writeLostPart(writer, this.lost);
  }

  /** The skipped records may have replaced entries. Only the log up to an earlier entry of the same term is certain. */
  #resumeAt({ index, term }: EntryId): void {
    const same = this.termStarts.findIndex((start) => start.term === term && start.index <= index);
    this.termStarts = same < 0 ? [{ index, term }] : this.termStarts.slice(0, same + 1);
    this.#stale.last = false;
  }

  #encode(): { readonly identity: Bytes; readonly peers: Bytes } {
    const identity = new Writer();
    const peers = new Writer();
    if (O.isSome(this.owner)) writeIdentityPart(identity, this.owner.value);
    for (const [peer, incarnation] of this.peers) writePeerPart(peers, peer, O.some(incarnation));
    return { identity: identity.view(), peers: peers.view() };
  }
}
