// Peer requests for integrity checks and repairs. They start with a zero byte, which no leader request does.
//
// They ask for digests or marks, for lost log entries, or for a repair snapshot, which is sent with term 0.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Standing, Statement } from "../../../../core/confirm/confirmer.ts";
import type { Bytes, EntryId, NodeId } from "../../../../core/entry.ts";
import type { GuardReport } from "../../../../core/marks/guard.ts";
import type { Hashes } from "../../../../core/marks/peers.ts";
import { decodeReport, encodeReport } from "../../../machine/marks/stored_marks.ts";
import { readEntryId, writeEntryId } from "../../../wire/entry.ts";
import { decode, type Reader } from "../../../wire/reader.ts";
import { encode, type Writer } from "../../../wire/writer.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import type { NodeContext } from "../state/engine.ts";
import { readResult } from "../state/results.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";

export type IntegrityRequest =
  | { readonly type: "Digests" }
  /** Asks for a snapshot that includes `index`. The response is one `DONOR` byte, and the file is sent separately. */
  | { readonly type: "Snapshot"; readonly index: number }
  /** Asks for log entries. The response is a list of entries that starts with `first`, or is empty. */
  | { readonly type: "Entries"; readonly first: EntryId }
  /** Only for a peer that has announced `hasMarks`. The response is that peer's own report. */
  | { readonly type: "Marks"; readonly report: Bytes }
  /** Asks for the running hash after each of these entries, to name the one at which two nodes differ. */
  | { readonly type: "Results"; readonly first: number; readonly last: number }
  /** Asks how far the peer's results are confirmed, before an operator's repair. */
  | { readonly type: "Statement" };

/** A response to `Results` has at most this many hashes. */
export const MAX_ASKED_RESULTS = 16_384;

/** The response to `Digests`. */
export interface Report {
  /** The recent digests by log index. */
  readonly digests: ReadonlyMap<number, string>;
  /** Whether the node has no vote: its state came from a peer and has not matched every voter since. */
  readonly isCopy: boolean;
}

/** The responses to a snapshot request. */
export const DONOR = { refused: 0, started: 1, sending: 2 } as const;

/** Marks a repair snapshot. No leader has this term, so the sender can never be mistaken for one. */
export const REPAIR_TERM = 0;

export interface PeerParts extends NodeContext {
  readonly cluster: PeerAdmission;
  readonly network: PeerNetwork;
}

/** The delay before a repair asks again. */
export const RETRY_MS = 500;

/** The other members that have connected. */
export function peersOf({ cluster, engine: { node } }: PeerParts): readonly NodeId[] {
  return node.configuration.members.filter((id) => id !== node.id && cluster.hasConnected(id));
}

const TIMEOUT_MS = 3000;

/** Sends a request to a peer. Resolves with null if there is no response in time. */
export async function ask(
  { clock, network }: PeerParts,
  peer: NodeId,
  request: IntegrityRequest,
): Promise<Bytes | null> {
  const timeout = new AbortController();
  const cancel = clock.after(TIMEOUT_MS, () => timeout.abort());
  const response = await network.transport?.request(peer, encodeRequest(request), timeout.signal);
  cancel();
  return O.toNullable(response ?? O.none);
}

/** Indexed by wire code. */
const REQUEST_TYPES = ["Digests", "Snapshot", "Entries", "Marks", "Results", "Statement"] as const;

export function encodeRequest(request: IntegrityRequest): Bytes {
  return encode(request, (writer) => {
    writer.u8(0);
    writer.u8(REQUEST_TYPES.indexOf(request.type));
    if (request.type === "Snapshot") writer.varint(request.index);
    if (request.type === "Entries") writeEntryId(writer, request.first);
    if (request.type === "Marks") writer.bytes(request.report);
    if (request.type === "Results") [request.first, request.last].forEach((index) => writer.varint(index));
  });
}

/** Returns null if `payload` is not a well-formed integrity request. */
export function decodeRequest(payload: Bytes): IntegrityRequest | null {
  const type = payload[0] === 0 ? REQUEST_TYPES[payload[1]] : undefined;
  if (type === undefined) return null;
  const decoded = decode(payload.subarray(2), (reader): IntegrityRequest => {
    if (type === "Digests" || type === "Statement") return { type };
    if (type === "Marks") return { type, report: reader.bytes() };
    if (type === "Results") return { type, first: reader.varint(), last: reader.varint() };
    return type === "Snapshot" ? { type, index: reader.varint() } : { type, first: readEntryId(reader) };
  });
  return E.isRight(decoded) ? decoded.right : null;
}

/** `scheme` identifies how the digests were computed. Digests of different schemes are not comparable. */
export function encodeDigests(scheme: string, { digests, isCopy }: Report): Bytes {
  return encode(digests, (writer) => {
    writer.string(scheme);
    writeHashes(writer, digests);
    writer.u8(Number(isCopy));
  });
}

/** Returns null if the response is malformed or has another scheme. */
export function decodeDigests(scheme: string, payload: Bytes): Report | null {
  const decoded = decode(payload, (reader): Report | null => {
    const isComparable = reader.string() === scheme;
    const report = { digests: readHashes(reader), isCopy: reader.u8() !== 0 };
    return isComparable ? report : null;
  });
  return E.isRight(decoded) ? decoded.right : null;
}

/** A hash that the node no longer has is sent as 0. */
export function encodeResults(hashes: readonly (number | null)[]): Bytes {
  return encode(hashes, (writer) => [hashes.length, ...hashes].forEach((value) => writer.varint(value ?? 0)));
}

/** Returns no hashes if the response is malformed. */
export function decodeResults(payload: Bytes): readonly (number | null)[] {
  const decoded = decode(payload, (reader) => Array.from({ length: reader.count() }, () => reader.varint() || null));
  return E.isRight(decoded) ? decoded.right : [];
}

/** Indexed by wire code. */
const STANDINGS: readonly Standing[] = ["Replaying", "Voting", "Awaiting"];

/** A statement as it is sent. A node that awaits a repair applies no entries, so it needs its donor's list of the members. */
export interface SentStatement extends Statement {
  readonly members: readonly NodeId[];
}

export function encodeStatement({ confirmed, members, standing, vote }: SentStatement): Bytes {
  const fields = [STANDINGS.indexOf(standing), confirmed, vote.index, vote.hash, members.length, ...members];
  return encode(fields, (writer) => fields.forEach((field) => writer.varint(field)));
}

/** Returns null if the response is malformed. */
export function decodeStatement(payload: Bytes): SentStatement | null {
  const decoded = decode(payload, (reader): SentStatement | null => {
    const standing = STANDINGS.at(reader.varint());
    const ballot = { confirmed: reader.varint(), vote: readResult(reader) };
    const members = Array.from({ length: reader.count() }, () => reader.varint());
    return standing === undefined ? null : { standing, ...ballot, members };
  });
  return E.isRight(decoded) ? decoded.right : null;
}

export function encodeMarksReport(report: GuardReport): Bytes {
  return new TextEncoder().encode(JSON.stringify(encodeReport(report)));
}

/** Returns null if the report is malformed. */
export function decodeMarksReport(payload: Bytes): GuardReport | null {
  return decodeReport(O.toNullable(O.tryCatch((): unknown => JSON.parse(new TextDecoder().decode(payload)))));
}

function writeHashes(writer: Writer, hashes: Hashes): void {
  writer.varint(hashes.size);
  for (const [index, hash] of hashes) {
    writer.varint(index);
    writer.string(hash);
  }
}

function readHashes(reader: Reader): Hashes {
  return new Map(Array.from({ length: reader.count() }, () => [reader.varint(), reader.string()] as const));
}
