/**
 * The shell's own part of the replicated state: the configuration, where its members listen, the time, and the client
 * sessions. It is stored with the state machine's effects and is a part of every snapshot.
 *
 * @module
 */
import { type ConfigurationIds, NO_MEMBERS } from "../../../../core/configuration.ts";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import { LogTime } from "../../session/log_time.ts";
import { type SessionLimits, Sessions } from "../../session/sessions.ts";
import type { Address } from "../../storage/storage.ts";
import { readConfiguration, writeConfiguration } from "../../wire/configuration.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import type { SystemRecord } from "../state_machine.ts";
import { readAddresses, writeAddresses } from "../../wire/addresses.ts";
import { type ClusterRecord, EMPTY_RECORD, type RecordUpdate, updateRecord } from "../cluster/record.ts";
import { readUpdate, writeUpdate } from "../cluster/record_codec.ts";

/** The state, as of the last entry that was applied. */
export class SystemState {
  configuration: ConfigurationIds = NO_MEMBERS;
  cluster: ClusterRecord = EMPTY_RECORD;
  /** Whether the latest change affected members or addresses, rather than only the rest of the record. */
  changedMembership = false;
  /** The time of the log. */
  readonly time = new LogTime();
  readonly sessions: Sessions;
  #membersChanged = false;

  constructor(limits?: SessionLimits) {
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
    this.cluster = updateRecord(this.cluster, configuration, update);
    this.#membersChanged = true;
  }

  /** The records of what has changed since they were last taken. */
  changes(): readonly SystemRecord[] {
    const changes = [...this.time.changes(), ...this.sessions.changes()];
    if (!this.#membersChanged) return changes;
    this.#membersChanged = false;
    return [...changes, this.#members()];
  }

  /** What has changed is stored elsewhere, or not at all. */
  forgetChanges(): void {
    this.#membersChanged = false;
    this.time.forgetChanges();
    this.sessions.forgetChanges();
  }

  records(): readonly SystemRecord[] {
    return [...this.copy()];
  }

  /** The same, as of this call; there may be very many, so most are made when they are asked for. */
  copy(): Iterable<SystemRecord> {
    return inOrder([this.#members(), ...this.time.records()], this.sessions.copy());
  }

  /** Replaces all of it. */
  restore(records: readonly SystemRecord[]): void {
    this.time.restore(records);
    this.sessions.restore(records);
    this.cluster = EMPTY_RECORD;
    const members = records.find(({ key }) => key === "members");
    if (members === undefined || members.value === null) return;
    const reader = new Reader(members.value);
    this.configuration = readConfiguration(reader);
    const addresses = readAddresses(reader);
    this.cluster = { ...EMPTY_RECORD, ...reader.rest > 0 ? readUpdate(reader) : {}, addresses };
    this.#membersChanged = false;
  }

  #members(): SystemRecord {
    const writer = new Writer();
    writeConfiguration(writer, this.configuration);
    writeAddresses(writer, this.addresses);
    // The oldest format ends after the addresses, and its readers ignore the rest.
    writeUpdate(writer, { ...this.cluster, addresses: undefined }, this.cluster.version);
    return { key: "members", value: writer.copy() };
  }
}

function* inOrder(...parts: readonly Iterable<SystemRecord>[]): Generator<SystemRecord> {
  for (const part of parts) yield* part;
}

/** The bytes of `records`, in chunks of about `chunkSize`: the beginning of every snapshot. */
export function encodeRecords(records: Iterable<SystemRecord>, chunkSize: number): readonly Bytes[] {
  return [...chunksOf(records, chunkSize)];
}

/** The same, chunk by chunk. */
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

/** The records in a chunk that `encodeRecords` made. */
export function decodeRecords(chunk: Bytes): readonly SystemRecord[] {
  const reader = new Reader(chunk);
  const records: SystemRecord[] = [];
  while (reader.rest > 0) records.push({ key: reader.string(), value: reader.bytes().slice() });
  return records;
}
