// Converts and compares recorded entries, snapshots and configurations.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import {
  type ConfChange,
  type ConfigurationIds,
  type Entry,
  type EntryType,
  NO_BYTES,
  NO_MEMBERS,
  type NodeId,
  type Proposal,
  type Snapshot,
  varintSize,
} from "../../../core/mod.ts";
import { equalBytes, toBase64 } from "../../runtime/bytes.ts";
import type { RecordedConfChange, RecordedConfig, RecordedEntry, RecordedSnapshot } from "./recorded_message.ts";
import type { RunCache } from "./run_cache.ts";

/** Converts a recorded entry. */
export function toEntry(recorded: RecordedEntry, cache: RunCache): Entry {
  const data = cache.bytes(recorded.data);
  const { index = 0, term = 0 } = recorded;
  return { index, term, type: entryType(recorded), data, size: encodedSize(recorded, data.length) };
}

export function toEntries(recorded: readonly RecordedEntry[], cache: RunCache): readonly Entry[] {
  const entries = new Array<Entry>(recorded.length);
  for (let i = 0; i < entries.length; i++) entries[i] = toEntry(recorded[i], cache);
  return entries;
}

/** Converts recorded proposals, ignoring any term and index. */
export function toProposals(recorded: readonly RecordedEntry[], cache: RunCache): readonly Proposal[] {
  const proposals = new Array<Proposal>(recorded.length);
  for (let i = 0; i < proposals.length; i++) {
    const { type, data } = recorded[i];
    const bytes = cache.bytes(data);
    proposals[i] = {
      type: entryType(recorded[i]),
      data: bytes,
      size: encodedSize({ type, data }, bytes.length),
    };
  }
  return proposals;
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

/** Whether `entry` equals the recorded one in every field. */
export function matchesEntry(entry: Entry, recorded: RecordedEntry, cache: RunCache): boolean {
  return entry.index === (recorded.index ?? 0) && entry.term === (recorded.term ?? 0) &&
    matchesProposal(entry, recorded, cache);
}

/** Whether `proposal` equals the recorded one, including its encoded size. */
export function matchesProposal(proposal: Proposal, recorded: RecordedEntry, cache: RunCache): boolean {
  const { type, data, size } = proposal;
  return type === entryType(recorded) && size === encodedSize(recorded, data.length) &&
    equalBytes(data, cache.bytes(recorded.data));
}

/** Whether two entries are equal in every field. */
export function sameEntry(a: Entry, b: Entry): boolean {
  return a === b ||
    (a.index === b.index && a.term === b.term && a.type === b.type && a.size === b.size && equalBytes(a.data, b.data));
}

/** Converts an entry or proposal to the recorded form plus its size, for reports. */
export function describeEntry(entry: Entry | Proposal): unknown {
  const { type, size } = entry;
  const place = "index" in entry ? { term: entry.term, index: entry.index } : {};
  return { ...place, type, data: toBase64(entry.data), size };
}

/** Converts a recorded snapshot. */
export function toSnapshot(recorded: RecordedSnapshot, cache: RunCache): Snapshot {
  const { index, term, confState, data } = recorded;
  return { index, term, configuration: confState, data: cache.bytes(data) };
}

/** The zero value for a MsgSnap without a snapshot. */
export const NO_SNAPSHOT: Snapshot = { index: 0, term: 0, configuration: NO_MEMBERS, data: NO_BYTES };

/** Whether `snapshot` equals the recorded one. */
export function matchesSnapshot(snapshot: Snapshot, recorded: RecordedSnapshot, cache: RunCache): boolean {
  return snapshot.index === recorded.index && snapshot.term === recorded.term &&
    sameConfiguration(snapshot.configuration, recorded.confState) &&
    equalBytes(snapshot.data, cache.bytes(recorded.data));
}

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

/** Whether two configurations list the same members in the same order. */
export function sameConfiguration(a: ConfigurationIds, b: RecordedConfig): boolean {
  return a === b || (a.autoLeave === b.autoLeave && sameNumbers(a.voters, b.voters) &&
    sameNumbers(a.votersOutgoing, b.votersOutgoing) && sameNumbers(a.learners, b.learners) &&
    sameNumbers(a.learnersNext, b.learnersNext));
}

/** Converts an optional node ID to the recorded form, in which 0 means none. */
export function toRecordedId(id: Option<NodeId>): number {
  return O.isSome(id) ? id.value : 0;
}

/** Whether two lists hold the same numbers in the same order. */
export function sameNumbers(a: readonly number[], b: readonly number[]): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Converts a recorded configuration change. */
export function toConfChange(recorded: RecordedConfChange, cache: RunCache): ConfChange {
  const { transition, changes, context } = recorded;
  return { transition, changes, context: cache.bytes(context) };
}
