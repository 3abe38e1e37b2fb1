// The runtime's part of the replicated state: the configuration, the cluster record, log time and client sessions. It
// is stored atomically with the state machine's writes and included in every snapshot.
import { type ConfigurationIds, NO_MEMBERS } from "../../../../core/configuration.ts";
import { type Bytes, NO_BYTES, type NodeId } from "../../../../core/entry.ts";
import { isInstance } from "../../../base/realm.ts";
import { beginAt } from "../../../machine/managed.ts";
import { LogTime } from "../../session/log_time.ts";
import { type SessionLimits, Sessions } from "../../session/sessions.ts";
import type { SystemRecord } from "../../../machine/system_record.ts";
import { MAX_CHUNK_BYTES } from "../../storage/snapshots/snapshot_format.ts";
import { type Address, type SnapshotFile, StorageFailure } from "../../storage/storage.ts";
import { readAddresses, readConfiguration, writeAddresses, writeConfiguration } from "../../../wire/configuration.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import {
  type ClusterRecord,
  EMPTY_RECORD,
  readUpdate,
  type RecordUpdate,
  updateRecord,
  writeUpdate,
} from "./cluster_record.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";

/** The system state as of the last applied entry. */
export class SystemState {
  configuration: ConfigurationIds = NO_MEMBERS;
  cluster: ClusterRecord = EMPTY_RECORD;
  /** Whether the latest change affected members or addresses, rather than only the rest of the record. */
  changedMembership = false;
  readonly time = new LogTime();
  readonly sessions: Sessions;
  #membersChanged = false;

  constructor(limits?: Partial<SessionLimits>) {
    this.sessions = new Sessions(limits, this.time);
  }

  /** The peer address of each member. */
  get addresses(): ReadonlyMap<NodeId, Address> {
    return this.cluster.addresses;
  }

  /** Applies a configuration change and the record update that it carries. */
  setMembers(configuration: ConfigurationIds, update: RecordUpdate): void {
    const parts = ({ learners, voters, votersOutgoing }: ConfigurationIds): string =>
      [voters, votersOutgoing, learners].map((ids) => ids.toSorted()).join(" ");
    this.changedMembership = parts(configuration) !== parts(this.configuration) || (update.addresses?.size ?? 0) > 0;
    this.configuration = configuration;
    this.#setRecord(updateRecord(this.cluster, configuration, update));
    this.#membersChanged = true;
  }

  /** Returns the records that changed since the last call. */
  changes(): readonly SystemRecord[] {
    const changes = [...this.time.changes(), ...this.sessions.changes()];
    if (!this.#membersChanged) return changes;
    this.#membersChanged = false;
    return [...changes, this.#members()];
  }

  /** Discards the pending changes, for state machines that do not store them. */
  forgetChanges(): void {
    this.#membersChanged = false;
    this.time.forgetChanges();
    this.sessions.forgetChanges();
  }

  records(): readonly SystemRecord[] {
    return [...this.copy()];
  }

  /** A point-in-time copy of all records. Session records can be numerous, so they are encoded lazily. */
  copy(): Iterable<SystemRecord> {
    return inOrder([this.#members(), ...this.time.records()], this.sessions.copy());
  }

  /** Replaces the whole state. */
  restore(records: readonly SystemRecord[]): void {
    this.time.restore(records);
    this.sessions.restore(records);
    this.cluster = EMPTY_RECORD;
    const members = records.find(({ key }) => key === "members");
    if (members === undefined || members.value === null) return;
    const reader = new Reader(members.value);
    this.configuration = readConfiguration(reader);
    const addresses = readAddresses(reader);
    this.#setRecord({ ...EMPTY_RECORD, ...reader.rest > 0 ? readUpdate(reader) : {}, addresses });
    this.#membersChanged = false;
  }

  #setRecord(record: ClusterRecord): void {
    this.cluster = record;
    this.sessions.limits = record.sessionLimits ?? this.sessions.limits;
  }

  #members(): SystemRecord {
    const writer = new Writer();
    writeConfiguration(writer, this.configuration);
    writeAddresses(writer, this.addresses);
    // The oldest format ends after the addresses, and its readers ignore the rest.
    writeUpdate(writer, { ...this.cluster, addresses: undefined });
    return { key: "members", value: writer.copy() };
  }
}

function* inOrder(...parts: readonly Iterable<SystemRecord>[]): Generator<SystemRecord> {
  for (const part of parts) yield* part;
}

/** Encodes `records` in chunks of about `chunkSize` bytes. Every snapshot starts with these chunks. */
export function* chunksOf(records: Iterable<SystemRecord>, chunkSize: number): Generator<Bytes> {
  let writer = new Writer();
  for (const { key, value } of records) {
    if (value === null) continue;
    writer.string(key);
    writer.bytes(value);
    if (writer.length < chunkSize) continue;
    yield writer.copy();
    writer = new Writer();
  }
  if (writer.length > 0) yield writer.copy();
}

/** Decodes one chunk from {@linkcode chunksOf}. */
export function decodeRecords(chunk: Bytes): readonly SystemRecord[] {
  const reader = new Reader(chunk);
  const records: SystemRecord[] = [];
  while (reader.rest > 0) records.push({ key: reader.string(), value: reader.bytes().slice() });
  return records;
}

// ---- Snapshot contents ----
// The contents of a snapshot: the system records, followed by the state machine's chunks.
//
// ```text
// chunk 1       number of chunks with records
// chunks 2 …    records (configuration, addresses, sessions)
// the rest      what the state machine's `snapshot` has returned
// ```

const CHUNK = 256 * 1024;

/**
 * Yields the system records and the state machine's chunks. The first of those is requested synchronously, so that a
 * generator copies its state before the next batch is applied. `pause` yields to the event loop. The caller must
 * exhaust the iterator or call `return`.
 */
export function snapshotContents(
  records: Iterable<SystemRecord>,
  chunks: AsyncIterable<Bytes>,
  signal: AbortSignal,
  pause: () => Promise<void> = () => Promise.resolve(),
): AsyncIterableIterator<Bytes> {
  const iterator = chunks[Symbol.asyncIterator]();
  const first = Promise.resolve(iterator.next());
  first.catch(() => {}); // It may reject before it is awaited below.
  async function* contents(): AsyncGenerator<Bytes, void> {
    let isExhausted = false;
    try {
      yield NO_BYTES;
      const encoded: Bytes[] = [];
      for (const chunk of chunksOf(records, CHUNK)) {
        encoded.push(chunk);
        if (encoded.length > 1) await pause();
      }
      if (signal.aborted) throw new Error("The node is stopping.");
      const head = new Writer();
      head.varint(encoded.length);
      yield* [head.copy(), ...encoded];
      for (let result = await first; !result.done; result = await iterator.next()) {
        if (signal.aborted) throw new Error("The node is stopping.");
        if (!isInstance(result.value, Uint8Array)) throw new TypeError("`snapshot` must yield Uint8Array chunks.");
        let at = 0;
        do {
          yield result.value.subarray(at, at + MAX_CHUNK_BYTES);
          at += MAX_CHUNK_BYTES;
        } while (at < result.value.length);
      }
      isExhausted = true;
    } finally {
      if (!isExhausted) await iterator.return?.(); // Lets the state machine release the snapshot's resources.
    }
  }
  const started = contents();
  void started.next(); // Skips a placeholder, because `return` does not run the `finally` of an unstarted generator.
  return started;
}

function recordIn(records: readonly SystemRecord[]): ClusterRecord {
  const system = new SystemState();
  system.restore(records.filter(({ key }) => key === "members"));
  return system.cluster;
}

/** Replaces the state of `machine` and `system` with the snapshot in `file`. */
export async function restoreMachine<Command, Reply, Query, Answer>(
  file: Pick<SnapshotFile, "snapshot" | "chunks">,
  machine: StateMachine<Command, Reply, Query, Answer>,
  system: SystemState,
  isRepair = false,
): Promise<void> {
  const chunks = file.chunks()[Symbol.asyncIterator]();
  const records = await readRecords(chunks);
  beginAt(machine, recordIn(records));
  await machine.restore({ [Symbol.asyncIterator]: () => chunks }, {
    index: file.snapshot.index,
    records,
    ...isRepair && { isRepair },
  });
  system.restore(records);
}

/** Reads the system records at the start of a snapshot, leaving `chunks` at the state machine's data. */
export async function readRecords(chunks: AsyncIterator<Bytes>): Promise<readonly SystemRecord[]> {
  const next = async (): Promise<Bytes> => {
    const chunk = await chunks.next();
    if (!chunk.done) return chunk.value;
    const message = "The snapshot is truncated within its system records.";
    throw new StorageFailure({ type: "Damaged", path: "snapshot", offset: 0, message });
  };
  const records: SystemRecord[] = [];
  for (let count = new Reader(await next()).varint(); count > 0; count--) records.push(...decodeRecords(await next()));
  return records;
}
