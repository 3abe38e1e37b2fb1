// Encodes log entries and proposals. An entry is encoded relative to the previous one, so a consecutive index and an
// unchanged term take no space.
//
// ```text
// entry     flags [index] [term] [size] data
// proposal  flags [size] data
// flags     bits 0–1 type, bit 2 index, bit 3 term, bit 4 size: whether it is written
// ```
//
// The size is written only if it differs from the one that the core would compute. Decoded data is a view of the input,
// so copy it if the buffer is reused or if a small entry would keep a large buffer alive.
import {
  type Bytes,
  type Entry,
  type EntryId,
  type EntryType,
  NO_ENTRIES,
  ORIGIN,
  type Proposal,
  varintSize,
} from "../../core/entry.ts";
import { readList, writeList } from "./list.ts";
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

const TYPES: readonly EntryType[] = ["normal", "confChange", "confChangeV2", "empty"];
const TYPE_BITS = 3;
const INDEX_FLAG = 4;
const TERM_FLAG = 8;
const SIZE_FLAG = 16;

/** The minimum size of an encoded entry or proposal: the flags and the data length. */
export const MIN_ENTRY_BYTES = 2;

/** Writes `entry`, relative to the position `before`. */
export function writeEntry(writer: Writer, entry: Entry, before: EntryId = ORIGIN): void {
  const { index, term, type, data, size } = entry;
  let flags = typeCode(type);
  if (index !== before.index + 1) flags |= INDEX_FLAG;
  if (term !== before.term) flags |= TERM_FLAG;
  if (size !== entrySize(type, data, index, term)) flags |= SIZE_FLAG;
  writer.u8(flags);
  if (flags > TYPE_BITS) {
    if ((flags & INDEX_FLAG) !== 0) writer.varint(index);
    if ((flags & TERM_FLAG) !== 0) writer.varint(term);
    if ((flags & SIZE_FLAG) !== 0) writer.varint(size);
  }
  writer.bytes(data);
}

/** Reads the entry that follows `before`. Its data is a view of the input. */
export function readEntry(reader: Reader, before: EntryId = ORIGIN): Entry {
  const flags = reader.u8();
  if (flags > TYPE_BITS) return readExplicitEntry(reader, flags, before);
  const { term } = before;
  const index = nextIndex(reader, before);
  const type = TYPES[flags];
  const data = reader.bytes();
  return { index, term, type, data, size: entrySize(type, data, index, term) };
}

/** Writes a list of entries that follows `before`. */
export function writeEntries(writer: Writer, entries: readonly Entry[], before: EntryId = ORIGIN): void {
  writer.varint(entries.length);
  let previous = before;
  for (let i = 0; i < entries.length; i++) {
    writeEntry(writer, entries[i], previous);
    previous = entries[i];
  }
}

/** Reads a list of entries that follows `before`. Their data fields are views of the input. */
export function readEntries(reader: Reader, before: EntryId = ORIGIN): readonly Entry[] {
  const count = reader.count(MIN_ENTRY_BYTES);
  if (count === 0) return NO_ENTRIES;
  const entries = new Array<Entry>(count);
  let previous = before;
  for (let i = 0; i < count; i++) {
    entries[i] = readEntry(reader, previous);
    previous = entries[i];
  }
  return entries;
}

export function writeProposal(writer: Writer, proposal: Proposal): void {
  const { type, data, size } = proposal;
  const isComputedSize = size === proposalSize(type, data);
  writer.u8(typeCode(type) | (isComputedSize ? 0 : SIZE_FLAG));
  if (!isComputedSize) writer.varint(size);
  writer.bytes(data);
}

/** Reads a proposal. Its data is a view of the input. */
export function readProposal(reader: Reader): Proposal {
  const flags = reader.u8();
  if ((flags & ~(SIZE_FLAG | TYPE_BITS)) !== 0) throw reader.failure(`invalid proposal flags ${flags}`);
  const given = (flags & SIZE_FLAG) === 0 ? -1 : reader.varint();
  const type = TYPES[flags & TYPE_BITS];
  const data = reader.bytes();
  const computedSize = proposalSize(type, data);
  if (given === computedSize) throw reader.failure("a proposal has a redundant size field");
  return { type, data, size: given < 0 ? computedSize : given };
}

export function writeProposals(writer: Writer, proposals: readonly Proposal[]): void {
  writeList(writer, proposals, writeProposal);
}

/** Reads a list of proposals. Their data fields are views of the input. */
export function readProposals(reader: Reader): readonly Proposal[] {
  return readList(reader, readProposal, MIN_ENTRY_BYTES);
}

export function writeEntryId(writer: Writer, id: EntryId): void {
  writer.varint(id.index);
  writer.varint(id.term);
}

export function readEntryId(reader: Reader): EntryId {
  return { index: reader.varint(), term: reader.varint() };
}

/** The code of an entry's type, in the lowest bits of its flags. */
export function typeCode(type: EntryType): number {
  switch (type) {
    case "normal":
      return 0;
    case "confChange":
      return 1;
    case "confChangeV2":
      return 2;
    case "empty":
      return 3;
  }
}

// Redundant fields are rejected to keep the encoding canonical.
function readExplicitEntry(reader: Reader, flags: number, before: EntryId): Entry {
  if (flags >= 2 * SIZE_FLAG) throw reader.failure(`invalid entry flags ${flags}`);
  const index = (flags & INDEX_FLAG) === 0 ? nextIndex(reader, before) : reader.varint();
  const term = (flags & TERM_FLAG) === 0 ? before.term : reader.varint();
  const given = (flags & SIZE_FLAG) === 0 ? -1 : reader.varint();
  const type = TYPES[flags & TYPE_BITS];
  const data = reader.bytes();
  const computedSize = entrySize(type, data, index, term);
  const isRedundant = ((flags & INDEX_FLAG) !== 0 && index === before.index + 1) ||
    ((flags & TERM_FLAG) !== 0 && term === before.term) ||
    given === computedSize;
  if (isRedundant) throw reader.failure("an entry has a redundant field");
  return { index, term, type, data, size: given < 0 ? computedSize : given };
}

function nextIndex(reader: Reader, { index }: EntryId): number {
  if (index >= Number.MAX_SAFE_INTEGER) throw reader.failure("an index is too large");
  return index + 1;
}

// Computes the same size as the core's `entryAt`, without allocating an entry.
function entrySize(type: EntryType, data: Bytes, index: number, term: number): number {
  return proposalSize(type, data) + 2 + varintSize(index) + varintSize(term);
}

function proposalSize(type: EntryType, data: Bytes): number {
  const { length } = data;
  return (type === "normal" ? 0 : 2) + (length === 0 ? 0 : 1 + varintSize(length) + length);
}
