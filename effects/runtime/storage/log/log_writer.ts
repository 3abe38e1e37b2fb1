// Appends to the log. Writes between two syncs are buffered into one record, which is written when the sync starts.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type EntryId, type NodeId, ORIGIN } from "../../../../core/entry.ts";
import type { Persist } from "../../../../core/outbox.ts";
import { Writer } from "../../../wire/writer.ts";
import {
  fingerprint,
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
import type { LogMetadata } from "./log_metadata.ts";
import type { SyncPointWriter } from "./sync_point.ts";

export class LogWriter implements LogAtRotation {
  readonly #segments: Segments;
  readonly #recordBytes: number;
  readonly #writer = new Writer(1 << 16);
  readonly #metadata: LogMetadata;
  readonly #syncPoint: SyncPointWriter;
  /** The previous entry in the buffered record. Entries are delta-encoded against it. */
  #before: EntryId = ORIGIN;
  /** Whether the hard state has changed since the last record. */
  #hardStateChanged = false;

  /** Resumes from the durable `metadata`. A record that reaches `recordBytes` is written without waiting for a sync. */
  constructor(segments: Segments, recordBytes: number, metadata: LogMetadata, syncPoint: SyncPointWriter) {
    this.#segments = segments;
    this.#recordBytes = recordBytes;
    this.#metadata = metadata;
    this.#syncPoint = syncPoint;
    beginRecord(this.#writer);
  }

  /** The fingerprint of the directory's identity. */
  get owner(): number {
    return fingerprint(this.#metadata.owner);
  }

  get last(): number {
    return this.#metadata.position.last.index;
  }

  get hasObsoleteSegment(): boolean {
    return this.#segments.hasObsolete(this.#metadata.position.compacted.index);
  }

  identify(identity: Identity): void {
    this.#metadata.identity(identity);
    writeIdentityPart(this.#writer, identity);
  }

  /** Buffers a `Persist`. It is never split across records, which makes it atomic. */
  persist({ hardState, entries, snapshot }: Persist): void {
    if (O.isSome(snapshot)) this.#install({ index: snapshot.value.index, term: snapshot.value.term });
    if (O.isSome(hardState)) {
      this.#metadata.hard = hardState;
      this.#hardStateChanged = true;
    }
    const { length } = entries;
    if (length === 0) return this.#flushIfFull();

    let before = this.#before;
    const { index } = entries[0];
    if (index > this.last + 1 || index <= this.#metadata.position.compacted.index) {
      throw new RangeError(`entry ${index} does not follow the log, which ends at ${this.last}`);
    }
    for (let i = 0; i < length; i++) {
      writeEntryPart(this.#writer, entries[i], before);
      before = entries[i];
      this.#metadata.entry(before);
    }
    this.#before = before;
    this.#flushIfFull();
  }

  peer(peer: NodeId, incarnation: Option<Incarnation>): void {
    this.#metadata.peer(peer, incarnation);
    writePeerPart(this.#writer, peer, incarnation);
  }

  /** Records compaction up to `to`. Recovery then requires the snapshot at `covered`, or a newer one. */
  compact(to: EntryId, covered: EntryId): void {
    if (to.index <= this.#metadata.position.compacted.index) return;
    this.#metadata.compacted(to, covered);
    writeCompactedPart(this.#writer, to, covered);
  }

  /** Records that recovery needs no snapshot up to `index` any more. Returns false if it needs a later one. */
  uncover(index: number): boolean {
    const { compacted, covered } = this.#metadata.position;
    if (covered.index > index) return false;
    this.#metadata.compacted(compacted, ORIGIN);
    writeCompactedPart(this.#writer, compacted, ORIGIN);
    return true;
  }

  /** The preallocated space that remains once the buffered record is written. */
  get headroom(): number {
    return this.#segments.headroom - this.#writer.length;
  }

  /** Writes the buffered record. The following `sync` covers everything up to this call. */
  beginSync(): void {
    this.#flush();
    this.#prepareSyncPoint();
    this.#segments.rotate(this.#writer, this);
    beginRecord(this.#writer);
  }

  /** Makes everything written before `beginSync` durable. */
  async sync(): Promise<void> {
    const { index } = this.#metadata.position.compacted;
    await this.#segments.sync();
    this.#syncPoint.write();
    this.#segments.removeOne(index);
  }

  /** Syncs everything and appends the record that marks a clean shutdown. */
  async finish(): Promise<void> {
    const segments = this.#segments;
    this.#flush();
    while (segments.synced < segments.position) await segments.sync();
    this.#prepareSyncPoint();
    this.#syncPoint.write();
    segments.seal(this.#writer);
    await segments.sync();
    await this.#syncPoint.sync();
  }

  async close(): Promise<void> {
    await this.#segments.close();
    this.#syncPoint.close();
  }

  /** Writes the log's metadata, with which every segment starts. */
  writeBase(writer: Writer): void {
    this.#metadata.write(writer);
  }

  #prepareSyncPoint(): void {
    const { position, chain } = this.#segments;
    this.#syncPoint.prepare({ position, chain, metadata: this.#metadata });
  }

  #install(at: EntryId): void {
    this.#metadata.installed(at);
    this.#segments.replaced(at.index);
    writeInstalledPart(this.#writer, at);
  }

  #flushIfFull(): void {
    if (this.#writer.length >= this.#recordBytes) this.#flush();
  }

  #flush(): void {
    const { hard } = this.#metadata;
    if (this.#hardStateChanged && O.isSome(hard)) writeHardStatePart(this.#writer, hard.value);
    this.#hardStateChanged = false;
    if (isEmpty(this.#writer)) return;
    this.#segments.append(this.#writer);
    beginRecord(this.#writer);
    this.#before = ORIGIN;
  }
}
