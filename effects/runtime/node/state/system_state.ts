// The runtime's part of the replicated state: the configuration, the cluster record, log time, client sessions and the
// hash of the results. It is stored atomically with the state machine's writes and included in every snapshot.
import { type ConfigurationIds, NO_MEMBERS } from "../../../../core/configuration.ts";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import { LogTime } from "../../session/log_time.ts";
import { Sessions } from "../../session/sessions.ts";
import type { SessionLimits } from "../../session/limits.ts";
import type { SystemRecord } from "../../../machine/system_record.ts";
import type { Address } from "../../storage/storage.ts";
import { readAddresses, readConfiguration, writeAddresses, writeConfiguration } from "../../../wire/configuration.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { type ClusterRecord, EMPTY_RECORD, type RecordUpdate, updateRecord } from "./cluster_record.ts";
import { readUpdate, writeUpdate } from "./record_codec.ts";
import { Results } from "./results.ts";
import { RunawayRecord } from "./runaway_record.ts";

/** The system state as of the last applied entry. */
export class SystemState {
  configuration: ConfigurationIds = NO_MEMBERS;
  cluster: ClusterRecord = EMPTY_RECORD;
  /** Whether the latest change affected members or addresses, rather than only the rest of the record. */
  changedMembership = false;
  readonly time = new LogTime();
  readonly sessions: Sessions;
  readonly results = new Results();
  readonly runaways = new RunawayRecord();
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
    const changes = [
      ...this.time.changes(),
      ...this.sessions.changes(),
      ...this.results.changes(),
      ...this.runaways.changes(),
    ];
    if (!this.#membersChanged) return changes;
    this.#membersChanged = false;
    return [...changes, this.#members()];
  }

  /** Discards the pending changes, for state machines that do not store them. */
  forgetChanges(): void {
    this.#membersChanged = false;
    this.time.forgetChanges();
    this.sessions.forgetChanges();
    this.results.forgetChanges();
    this.runaways.forgetChanges();
  }

  records(): readonly SystemRecord[] {
    return [...this.copy()];
  }

  /** A point-in-time copy of all records. Session records can be numerous, so they are encoded lazily. */
  copy(): Iterable<SystemRecord> {
    return inOrder(
      [this.#members(), ...this.time.records(), ...this.results.records(), ...this.runaways.records()],
      this.sessions.copy(),
    );
  }

  /** Replaces the whole state. */
  restore(records: readonly SystemRecord[]): void {
    this.time.restore(records);
    this.sessions.restore(records);
    this.results.restore(records);
    this.runaways.restore(records);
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
