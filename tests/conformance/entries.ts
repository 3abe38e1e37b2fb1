// Converts entries, snapshots and configurations to and from their recorded form.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../core/configuration.ts";
import type { Bytes } from "../../core/entry.ts";
import { NO_BYTES, varintSize } from "../../core/entry.ts";
import type { Ticket } from "../../core/message.ts";
import type { ConfChange, ConfigurationIds, Entry, EntryType, NodeId, Proposal, Snapshot } from "../../core/mod.ts";
import type { HardState } from "../../core/outbox.ts";
import { fromBase64, toBase64 } from "../../effects/base/bytes.ts";
import type { RecordedHardState } from "./recorded.ts";
import type { RecordedConfChange, RecordedConfig, RecordedEntry, RecordedSnapshot } from "./recorded_message.ts";

export function toEntry(recorded: RecordedEntry, cache: RunCache): Entry {
  const data = cache.bytes(recorded.data);
  const { index = 0, term = 0 } = recorded;
  return { index, term, type: entryType(recorded), data, size: encodedSize(recorded, data.length) };
}

export function toEntries(recorded: readonly RecordedEntry[], cache: RunCache): readonly Entry[] {
  return recorded.map((entry) => toEntry(entry, cache));
}

/** Converts recorded proposals, ignoring any term and index. */
export function toProposals(recorded: readonly RecordedEntry[], cache: RunCache): readonly Proposal[] {
  return recorded.map(({ data, type }) => {
    const bytes = cache.bytes(data);
    return { type: entryType({ type }), data: bytes, size: encodedSize({ type, data }, bytes.length) };
  });
}

/** An explicit `normal` type maps to `empty`, which differs only in its encoded size. */
function entryType({ type }: RecordedEntry): EntryType {
  if (type === undefined) return "normal";
  return type === "normal" ? "empty" : type;
}

/** The protobuf size: a tag and a value for each present field. */
function encodedSize({ type, term, index, data }: RecordedEntry, length: number): number {
  return (type === undefined ? 0 : 2) + (term === undefined ? 0 : 1 + varintSize(term)) +
    (index === undefined ? 0 : 1 + varintSize(index)) + (data === undefined ? 0 : 1 + varintSize(length) + length);
}

/** Converts an entry or proposal to the recorded form plus its size. A proposal has no position. */
export function describeEntry(entry: Entry | Proposal): unknown {
  const { data, size, type } = entry;
  const [index, term] = "index" in entry ? [entry.index, entry.term] : [0, 0];
  return { term, index, type, data: toBase64(data), size };
}

export function toSnapshot(recorded: RecordedSnapshot, cache: RunCache): Snapshot {
  const { index, term, confState, data } = recorded;
  return { index, term, configuration: confState, data: cache.bytes(data) };
}

/** The zero value for a MsgSnap without a snapshot. */
export const NO_SNAPSHOT: Snapshot = { index: 0, term: 0, configuration: NO_MEMBERS, data: NO_BYTES };

/** Converts a snapshot to the recorded form. */
export function toRecordedSnapshot({ index, term, configuration, data }: Snapshot): RecordedSnapshot {
  const recorded = { index, term, confState: toRecordedConfig(configuration) };
  return data.length === 0 ? recorded : { ...recorded, data: toBase64(data) };
}

/** Converts a configuration to the recorded form. */
export function toRecordedConfig(configuration: ConfigurationIds): RecordedConfig {
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = configuration;
  return { voters, votersOutgoing, learners, learnersNext, autoLeave };
}

/** Converts an optional node ID to the recorded form, in which 0 means none. */
export function toRecordedId(id: Option<NodeId>): number {
  return O.isSome(id) ? id.value : 0;
}

/** Converts a hard state to the recorded form. */
export function toRecordedHardState({ term, vote, commit }: HardState): RecordedHardState {
  return { term, vote: toRecordedId(vote), commit };
}

/** Converts a recorded configuration change. */
export function toConfChange(recorded: RecordedConfChange, cache: RunCache): ConfChange {
  const { transition, changes, context } = recorded;
  return { transition, changes, context: cache.bytes(context) };
}

/** Caches decoded base64, so that equal payloads compare by identity, and allocates tickets. */
export class RunCache {
  readonly #bytes = new Map<string, Bytes>();
  readonly #contexts: string[] = [];

  /** Decodes `base64`. An absent value yields no bytes. */
  bytes(base64: string | undefined): Bytes {
    if (base64 === undefined || base64 === "") return NO_BYTES;
    let bytes = this.#bytes.get(base64);
    if (bytes === undefined) {
      bytes = fromBase64(base64);
      this.#bytes.set(base64, bytes);
    }
    return bytes;
  }

  /** Allocates a ticket for a request with this `context`. */
  ticket(context: string = ""): Ticket {
    return this.#contexts.push(context) - 1;
  }

  /** The context of the request that has `ticket`. */
  contextOf(ticket: Ticket): string | undefined {
    return this.#contexts[ticket];
  }
}
