// The names and the layout of an archive's files. No file changes once it has its name, so those of several nodes may be mixed.
//
// ```text
// EPOCH-CLUSTER/INDEX-TIME-NODE.backup   a base, which is an ordinary backup
// EPOCH-CLUSTER/FIRST-LAST-NODE.recent   a span with the entries of about a second
// EPOCH-CLUSTER/FIRST-LAST-NODE.entries  a span that was merged from those of about an hour
//
// span    file header with: cluster id · FIRST · LAST, and then runs
// run     frame of: entries (see wire/entry.ts) · points of rows · points of replies · marks · list of abandoned indexes
// points  count, and for each: index, as the distance from the previous one · hash
// marks   count, and for each: index · kind · hash
// ```
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Base, Listing, Span } from "../../../core/archive/plan.ts";
import type { Bytes, Entry, NodeId } from "../../../core/entry.ts";
import type { Lineage } from "../../../core/forming/handshake.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { orNull } from "../../base/or_null.ts";
import { readEntries, writeEntries } from "../../wire/entry.ts";
import { beginFrame, endFrame } from "../../wire/frame.ts";
import { readList, writeList } from "../../wire/list.ts";
import { decode, Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { readFileHeader, writeFileHeader } from "../storage/file_header.ts";
import { NO_CHUNKS, writeChunk, writeSnapshotEnd, writeSnapshotHeader } from "../storage/snapshots/snapshot_format.ts";

/** A running hash after the entry `index`. */
export interface Point {
  readonly index: number;
  readonly hash: number;
}

/** A later release may know other kinds of marks. */
export interface ArchivedMark {
  readonly index: number;
  readonly kind: string;
  readonly hash: string;
}

/** Consecutive entries, and the results that the cluster had for them. */
export interface Run {
  readonly entries: readonly Entry[];
  /** The confirmed hash of the rows that a machine in SQLite has changed. */
  readonly rows: readonly Point[];
  /** The trail of a machine in memory. Only the difference between two points of one run has a meaning. */
  readonly replies: readonly Point[];
  /** Hashing takes time, so a mark may belong to an entry of an earlier run. */
  readonly marks: readonly ArchivedMark[];
  /** The indexes of the commands on which the cluster has given up, because they hung or crashed it. */
  readonly abandoned: readonly number[];
}

/** A run ends with the first batch that makes it larger than this. */
export const RUN_BYTES = 1 << 20;

/** A batch has up to 2 MiB, and then one command of up to 60 MiB. */
export const MAX_RUN_BYTES = 64 << 20;

/** Leaves room for the fields of later minor versions. */
export const MAX_HEADER_BYTES = 4096;

// ---- Names ----

const FOLDER = /^\d+-([0-9a-f]+)$/;
const BASE = /^(\d{16})-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)-\d+\.backup$/;
const SPAN = /^(\d{16})-(\d{16})-(\d+)\.(recent|entries)$/;
const PART = /^writing-(\d+)-(\d+)-(?:recent|upkeep)\.part$/;

export function folderName({ epoch, id }: Lineage): string {
  return `${epoch}-${id}`;
}

/** Returns null if the folder is not one of an archive. */
export function clusterIdIn(folderName: string): string | null {
  return FOLDER.exec(folderName)?.[1] ?? null;
}

/** Windows allows no colon in a name. */
export function baseName({ index, time }: Omit<Base, "name">, node: NodeId): string {
  return `${padded(index)}-${new Date(time).toISOString().replace(/[-:]/g, "")}-${node}.backup`;
}

export function spanName({ first, isMerged, last, node }: Omit<Span, "name">): string {
  return `${padded(first)}-${padded(last)}-${node}.${isMerged ? "entries" : "recent"}`;
}

/** A write of an earlier start may still hang, so each start has its own temporary files. */
export function partName(node: NodeId, start: number, task: "recent" | "upkeep"): string {
  return `writing-${node}-${start}-${task}.part`;
}

export function writerOfPart(name: string): { readonly node: NodeId; readonly start: number } | null {
  const match = PART.exec(name);
  return match && { node: Number(match[1]), start: Number(match[2]) };
}

/** Ignores any other file. */
export function listingOf(names: readonly string[]): Listing {
  const bases: Base[] = [];
  const spans: Span[] = [];
  for (const name of names.toSorted()) {
    const span = SPAN.exec(name);
    if (span !== null) {
      const [first, last, node] = span.slice(1, 4).map(Number);
      spans.push({ name, first, last, node, isMerged: span[4] === "entries" });
    } else if (BASE.test(name)) {
      const time = Date.parse(name.replace(BASE, "$2-$3-$4:$5:$6"));
      if (!Number.isNaN(time)) bases.push({ name, index: Number(name.slice(0, 16)), time });
    }
  }
  return { bases, spans };
}

/** Names then sort like their indexes. */
function padded(index: number): string {
  return String(index).padStart(16, "0");
}

// ---- Contents ----

export interface SpanHeader extends Pick<Span, "first" | "last"> {
  readonly clusterId: string;
}

export function encodeSpanHeader({ clusterId, first, last }: SpanHeader): Bytes {
  const writer = new Writer();
  writeFileHeader(writer, "archive", (writer) => {
    writer.string(clusterId);
    writer.varint(first);
    writer.varint(last);
  });
  return writer.view();
}

/** Returns the offset of the first run, or why `head` is not the beginning of the `expected` span. */
export function checkSpanHeader(head: Bytes, expected: SpanHeader): Either<string, number> {
  const header = readFileHeader(head, "archive");
  if (header.type === "UnknownVersion") return E.left(`it needs a later release of raftfold. ${header.message}`);
  if (header.type === "NoHeader") return E.left("its header is damaged");
  const found = decode(header.fields, (reader): SpanHeader => {
    const fields = { clusterId: reader.string(), first: reader.varint(), last: reader.varint() };
    reader.remaining();
    return fields;
  });
  if (E.isLeft(found)) return E.left("its header is damaged");
  const { clusterId, first, last } = found.right;
  if (clusterId !== expected.clusterId) return E.left(`it belongs to the cluster ${clusterId}`);
  const isRenamed = first !== expected.first || last !== expected.last;
  return isRenamed ? E.left(`it was renamed, and has the entries ${first} to ${last}`) : E.right(header.next);
}

export function writeRun(writer: Writer, { abandoned, entries, marks, replies, rows }: Run): void {
  const at = beginFrame(writer);
  writeEntries(writer, entries);
  writePoints(writer, rows);
  writePoints(writer, replies);
  writeList(writer, marks, (writer, { hash, index, kind }) => {
    writer.varint(index);
    writer.string(kind);
    writer.string(hash);
  });
  writeList(writer, abandoned, (writer, index) => writer.varint(index));
  endFrame(writer, at);
}

/** Decodes the payload of a frame whose entries must begin at `first`. Their data are views of `payload`. */
export function decodeRun(payload: Bytes, first: number): Either<string, Run> {
  const decoded = decode(payload, (reader): Run => {
    const entries = readEntries(reader);
    if (entries.some(({ index }, i) => index !== first + i)) throw reader.failure("the entries are out of order");
    const rows = readPoints(reader);
    const replies = readPoints(reader);
    const marks = readList(reader, () => ({ index: reader.varint(), kind: reader.string(), hash: reader.string() }));
    const abandoned = readList(reader, () => reader.varint());
    reader.remaining(); // what a later minor version has added
    return { entries, rows, replies, marks, abandoned };
  });
  return E.isLeft(decoded) ? E.left(decoded.left.message) : decoded;
}

/** The number of entries in the payload of a frame. It is 0 for a malformed one, which `decodeRun` refuses. */
export function countEntries(payload: Bytes): number {
  return orNull(() => new Reader(payload).varint()) ?? 0;
}

function writePoints(writer: Writer, points: readonly Point[]): void {
  let previous = 0;
  writeList(writer, points, (writer, { hash, index }) => {
    writer.varint(index - previous);
    writer.varint(hash);
    previous = index;
  });
}

function readPoints(reader: Reader): readonly Point[] {
  let index = 0;
  return readList(reader, () => {
    index += reader.varint();
    return { index, hash: reader.varint() };
  });
}

/** Yields the bytes of a backup with these `contents`. Each piece is valid only until the next one is requested. */
export async function* backupBytes(snapshot: Snapshot, contents: AsyncIterable<Bytes>): AsyncGenerator<Bytes, void> {
  const writer = new Writer();
  let total = NO_CHUNKS;
  writeSnapshotHeader(writer, snapshot);
  yield writer.view();
  for await (const chunk of contents) {
    writer.reset();
    total = writeChunk(writer, chunk, total);
    yield writer.view();
  }
  writer.reset();
  writeSnapshotEnd(writer, total);
  yield writer.view();
}
