/**
 * Appends to the log. Writes between two syncs are buffered into one record, which is written when the sync starts.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type EntryId, type NodeId, ORIGIN } from "../../../../core/entry.ts";
import type { HardState, Persist } from "../../../../core/outbox.ts";
import { Writer } from "../../wire/writer.ts";
import { fingerprint } from "../stored_identity.ts";
import {
  type Base,
  writeBasePart,
  writeCompactedPart,
  writeEntryPart,
  writeHardStatePart,
  writeIdentityPart,
  writeInstalledPart,
  writePeerPart,
} from "./record_parts.ts";
import { beginRecord, isEmpty } from "./record.ts";
import type { LogAtRotation, Segments } from "./segments.ts";
import type { Identity, Incarnation } from "../storage.ts";

/** The log's metadata: everything except its entries. */
export interface LogState {
  readonly owner: Option<Identity>;
  readonly hard: Option<HardState>;
  readonly peers: ReadonlyMap<NodeId, Incarnation>;
  readonly position: Base;
}

export class LogWriter implements LogAtRotation {
  readonly #segments: Segments;
  readonly #recordBytes: number;
  readonly #writer = new Writer(1 << 16);
  readonly #peers: Map<NodeId, Incarnation>;
  #identity: Option<Identity>;
  #hardState: Option<HardState>;
  #compacted: EntryId;
  #covered: EntryId;
  #end: EntryId;
  /** The previous entry in the buffered record. Entries are delta-encoded against it. */
  #before: EntryId = ORIGIN;
  /** Whether the hard state has changed since the last record. */
  #hardStateChanged = false;

  /** Resumes from the durable `state`. A record that reaches `recordBytes` is written without waiting for a sync. */
  constructor(segments: Segments, recordBytes: number, state: LogState) {
    this.#segments = segments;
    this.#recordBytes = recordBytes;
    this.#peers = new Map(state.peers);
    this.#identity = state.owner;
    this.#hardState = state.hard;
    this.#compacted = state.position.compacted;
    this.#covered = state.position.covered;
    this.#end = state.position.last;
    beginRecord(this.#writer);
  }

  /** The fingerprint of the directory's identity. */
  get owner(): number {
    return fingerprint(this.#identity);
  }

  get last(): number {
    return this.#end.index;
  }

  identify(identity: Identity): void {
    this.#identity = O.some(identity);
    writeIdentityPart(this.#writer, identity);
  }

  /** Buffers a `Persist`. It is never split across records, which makes it atomic. */
  persist({ hardState, entries, snapshot }: Persist): void {
    if (O.isSome(snapshot)) this.#install({ index: snapshot.value.index, term: snapshot.value.term });
    if (O.isSome(hardState)) {
      this.#hardState = hardState;
      this.#hardStateChanged = true;
    }
    const { length } = entries;
    if (length === 0) return;

    let before = this.#before;
    const { index } = entries[0];
    if (index > this.#end.index + 1 || index <= this.#compacted.index) {
      throw new RangeError(`entry ${index} does not follow the log, which ends at ${this.#end.index}`);
    }
    for (let i = 0; i < length; i++) {
      writeEntryPart(this.#writer, entries[i], before);
      before = entries[i];
    }
    this.#before = this.#end = before;
    if (this.#writer.length >= this.#recordBytes) this.#flush();
  }

  peer(peer: NodeId, incarnation: Option<Incarnation>): void {
    if (O.isSome(incarnation)) this.#peers.set(peer, incarnation.value);
    else this.#peers.delete(peer);
    writePeerPart(this.#writer, peer, incarnation);
  }

  /** Records compaction up to `to`. Recovery then requires the snapshot at `covered`, or a newer one. */
  compact(to: EntryId, covered: EntryId): void {
    if (to.index <= this.#compacted.index) return;
    this.#compacted = to;
    this.#covered = covered;
    writeCompactedPart(this.#writer, to, covered);
  }

  /** Writes the buffered record. The following `sync` covers everything up to this call. */
  beginSync(): void {
    this.#flush();
    this.#segments.rotate(this.#writer, this);
    beginRecord(this.#writer);
  }

  /** Makes everything written before `beginSync` durable. */
  async sync(): Promise<void> {
    const { index } = this.#compacted;
    await this.#segments.sync();
    this.#segments.removeOne(index);
  }

  /** Syncs everything and appends the record that marks a clean shutdown. */
  async finish(): Promise<void> {
    const segments = this.#segments;
    this.#flush();
    while (segments.synced < segments.position) await segments.sync();
    segments.seal(this.#writer);
    await segments.sync();
  }

  async close(): Promise<void> {
    await this.#segments.close();
  }

  /** Writes the log's metadata, with which every segment starts. */
  writeBase(writer: Writer): void {
    if (O.isSome(this.#identity)) writeIdentityPart(writer, this.#identity.value);
    if (O.isSome(this.#hardState)) writeHardStatePart(writer, this.#hardState.value);
    for (const [peer, incarnation] of this.#peers) writePeerPart(writer, peer, O.some(incarnation));
    writeBasePart(writer, { compacted: this.#compacted, covered: this.#covered, last: this.#end });
  }

  #install(at: EntryId): void {
    this.#compacted = this.#covered = this.#end = at;
    this.#segments.replaced(at.index);
    writeInstalledPart(this.#writer, at);
  }

  #flush(): void {
    if (this.#hardStateChanged && O.isSome(this.#hardState)) writeHardStatePart(this.#writer, this.#hardState.value);
    this.#hardStateChanged = false;
    if (isEmpty(this.#writer)) return;
    this.#segments.append(this.#writer);
    beginRecord(this.#writer);
    this.#before = ORIGIN;
  }
}
