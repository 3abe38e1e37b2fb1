// Encodes the parts of a log record. Each part is a type byte followed by its content.
//
// An entry replaces the log from its index onwards (§5.3). For other parts, the last one wins. An unknown type is an
// error, because skipping it could lose state.
import type { Option } from "fp-ts/lib/Option.js";
import { type Entry, type EntryId, type NodeId, ORIGIN } from "../../../../core/entry.ts";
import type { HardState } from "../../../../core/outbox.ts";
import { readEntry, readEntryId, writeEntry, writeEntryId } from "../../../wire/entry.ts";
import { readHardState, writeHardState } from "../../../wire/hard_state.ts";
import { readOption, writeOption } from "../../../wire/option.ts";
import type { Reader } from "../../../wire/reader.ts";
import { encode, type Writer } from "../../../wire/writer.ts";
import type { Identity, Incarnation } from "../storage.ts";
import { crc32 } from "node:zlib";
import * as O from "fp-ts/lib/Option.js";

const END = 0;
const ENTRY = 1;
const HARD_STATE = 2;
const INSTALLED = 3;
const COMPACTED = 4;
const PEER = 5;
const IDENTITY = 6;
const BASE = 7;
const LOST = 8;

/** The log's bounds at the start of a segment. */
export interface Base {
  /** The last compacted entry. */
  readonly compacted: EntryId;
  /** The snapshot that recovery requires (a newer one also works), or `ORIGIN` if none is required. */
  readonly covered: EntryId;
  /** The last entry. */
  readonly last: EntryId;
}

/** Receives the parts of a record in order. */
export interface PartVisitor {
  entry(entry: Entry): void;
  hardState(hardState: HardState): void;
  /** A snapshot that replaces the whole log. */
  installed(at: EntryId): void;
  /** The log was compacted up to `to` and requires the snapshot at `covered`, or a newer one. */
  compacted(to: EntryId, covered: EntryId): void;
  /** A peer's incarnation. None removes the peer. */
  peer(peer: NodeId, incarnation: Option<Incarnation>): void;
  identity(identity: Identity): void;
  /** Appears only in a segment's first record. */
  base(base: Base): void;
  /** The log reached up to `last` before it was rebuilt. See `Found.lost`. */
  lostUpTo(last: EntryId): void;
}

/** Writes an entry, delta-encoded against `before`: the record's previous entry, or `ORIGIN`. */
export function writeEntryPart(writer: Writer, entry: Entry, before: EntryId): void {
  writer.u8(ENTRY);
  writeEntry(writer, entry, before);
}

export function writeHardStatePart(writer: Writer, hardState: HardState): void {
  writer.u8(HARD_STATE);
  writeHardState(writer, hardState);
}

/** Records that the snapshot at `at` replaces the whole log. */
export function writeInstalledPart(writer: Writer, at: EntryId): void {
  writer.u8(INSTALLED);
  writeEntryId(writer, at);
}

export function writeCompactedPart(writer: Writer, to: EntryId, covered: EntryId): void {
  writer.u8(COMPACTED);
  writeEntryId(writer, to);
  writeEntryId(writer, covered);
}

export function writePeerPart(writer: Writer, peer: NodeId, incarnation: Option<Incarnation>): void {
  writer.u8(PEER);
  writer.varint(peer);
  writeOption(writer, incarnation, (writer, text) => writer.string(text));
}

export function writeIdentityPart(writer: Writer, identity: Identity): void {
  writer.u8(IDENTITY);
  writeIdentity(writer, identity);
}

export function writeBasePart(writer: Writer, { compacted, covered, last }: Base): void {
  writer.u8(BASE);
  writeEntryId(writer, compacted);
  writeEntryId(writer, covered);
  writeEntryId(writer, last);
}

export function writeLostPart(writer: Writer, last: EntryId): void {
  writer.u8(LOST);
  writeEntryId(writer, last);
}

/** Decodes a record's parts and padding. Throws `WireError` if they are malformed. */
export function readParts(reader: Reader, visitor: PartVisitor): void {
  let before = ORIGIN;
  while (reader.rest > 0) {
    const type = reader.u8();
    if (type === ENTRY) {
      const entry = readEntry(reader, before);
      before = entry;
      visitor.entry(entry);
    } else if (type === END) {
      return readZeros(reader);
    } else {
      readPart(reader, type, visitor);
    }
  }
}

function readPart(reader: Reader, type: number, visitor: PartVisitor): void {
  switch (type) {
    case HARD_STATE:
      return visitor.hardState(readHardState(reader));
    case INSTALLED:
      return visitor.installed(readEntryId(reader));
    case COMPACTED:
      return visitor.compacted(readEntryId(reader), readEntryId(reader));
    case PEER:
      return visitor.peer(reader.varint(), readOption(reader, (reader) => reader.string()));
    case IDENTITY:
      return visitor.identity(readIdentity(reader));
    case BASE:
      return visitor.base({ compacted: readEntryId(reader), covered: readEntryId(reader), last: readEntryId(reader) });
    case LOST:
      return visitor.lostUpTo(readEntryId(reader));
    default:
      throw reader.failure(`unknown part type ${type}`);
  }
}

function readZeros(reader: Reader): void {
  while (reader.rest > 0) if (reader.u8() !== 0) throw reader.failure("unexpected data after the last part");
}

function writeIdentity(writer: Writer, { cluster, id, incarnation, members }: Identity): void {
  writer.string(cluster);
  writer.varint(id);
  writer.string(incarnation);
  writer.varint(members.size);
  for (const [member, address] of members) {
    writer.varint(member);
    writer.string(address);
  }
}

function readIdentity(reader: Reader): Identity {
  const cluster = reader.string();
  const id = reader.varint();
  const incarnation = reader.string();
  const members = Array.from({ length: reader.count() }, () => [reader.varint(), reader.string()] as const);
  return { cluster, id, incarnation, members: new Map(members) };
}

/** A CRC-32 of the identity, used to detect segments copied from another node. 0 if there is no identity. */
export function fingerprint(identity: Option<Identity>): number {
  return O.isNone(identity) ? 0 : crc32(encode(identity.value, writeIdentity));
}
