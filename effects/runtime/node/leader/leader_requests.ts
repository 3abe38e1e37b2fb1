/**
 * The requests that nodes send each other outside the Raft protocol, and their encoding. Unlike Raft messages they have
 * responses and are deduplicated (`seen_requests.ts`).
 *
 * ```text
 * request    run, counter, kind, …            propose: term, proposals; read: id, term; transfer: to; members: changes;
 *                                             moved: id, address; clients: id, number, names and addresses
 * response   kind, …                          0: reason of the rejection; 1: index, term, and a probe's report
 * ```
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, EntryId, NodeId, Proposal } from "../../../../core/entry.ts";
import type { Tagged } from "../../../../core/message.ts";
import type { Address } from "../../storage/storage.ts";
import { readAddresses, writeAddresses } from "../../wire/addresses.ts";
import { readProposal, writeProposal } from "../../wire/entry.ts";
import { Enumeration } from "../../wire/enumeration.ts";
import { REJECT_REASON_CODES } from "../../wire/names.ts";
import { decode, type Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import type { ClientAddresses } from "../members/client_addresses.ts";
import type { TermWitness } from "../policy/read_quorum.ts";
import type { MemberChanges, WhyRejected } from "../raft_node.ts";
import { type ProbeReport, readProbeReport, writeProbeReport } from "./probe_report.ts";

/** Asks to append entries to the log. */
export interface ProposeRequest extends Tagged<"Propose"> {
  /** The leader's term as known to the sender. The request is rejected in any other term. */
  readonly term: number;
  readonly proposals: readonly Proposal[];
}

/** Asks for a read index. */
export interface ReadRequest extends Tagged<"Read"> {
  /** The sender and its term. Requires cluster version 3. */
  readonly witness?: TermWitness;
}

/** Asks for a leadership transfer, to `to` or to the best available voter. */
export interface TransferRequest extends Tagged<"Transfer"> {
  readonly to: Option<NodeId>;
}

/** Asks to change the membership. */
export interface MembersRequest extends Tagged<"Members"> {
  readonly changes: MemberChanges;
}

/** Reports a member's new peer address. */
export interface MovedRequest extends Tagged<"Moved"> {
  readonly id: NodeId;
  readonly address: Address;
}

/** Asks any node for its date and its last committed, durable index. Older releases use it in place of `Probe`. */
export type DateRequest = Tagged<"Date">;

/** Like `Date`, but the response also carries a {@linkcode ProbeReport}. */
export type ProbeRequest = Tagged<"Probe">;

/** Asks to set the log time back to the majority's date. */
export type ResetTimeRequest = Tagged<"ResetTime">;

/** Announces the sender's client addresses to any node. */
export interface ClientsRequest extends Tagged<"Clients"> {
  readonly id: NodeId;
  readonly addresses: ClientAddresses;
}

/** Sends any peer the sender's current profile (`cluster/profile.ts`). */
export interface ProfileRequest extends Tagged<"Profile"> {
  readonly profile: string;
}

export type LeaderRequest =
  | ProposeRequest
  | ReadRequest
  | TransferRequest
  | MembersRequest
  | MovedRequest
  | DateRequest
  | ProfileRequest
  | ProbeRequest
  | ResetTimeRequest
  | ClientsRequest;

/**
 * A successful response. For `Propose` it is the position of the first entry. Otherwise `index` holds the result: a
 * read index, the new leader, or a date. For `Date`, `term` holds the last committed, durable index.
 */
export type LeaderResponse = EntryId & { readonly report?: ProbeReport };

/** Identifies a request, even across restarts of its sender. */
export interface RequestId {
  /** A random name for the sending process, whose counter starts at 1. */
  readonly run: string;
  readonly counter: number;
}

const REASONS: Enumeration<WhyRejected> = new Enumeration("reason of a rejection", {
  ...REJECT_REASON_CODES,
  Overloaded: 15,
  TooLarge: 16,
  Aborted: 17,
  Replaced: 18,
  SessionExpired: 19,
  AlreadyAcknowledged: 20,
  InvalidChange: 21,
  TooManyKeys: 22,
  InvalidRequest: 23,
  QueryFailed: 24,
  KeyReused: 25,
});

/** Shared by all small messages, because allocating a buffer costs more than encoding a read request. */
const WRITER = new Writer();

export function encodeRequest({ run, counter }: RequestId, request: LeaderRequest): Bytes {
  const writer = request.type === "Propose" ? new Writer() : WRITER;
  writer.reset();
  writer.string(run);
  writer.varint(counter);
  switch (request.type) {
    case "Propose":
      writer.u8(0);
      writer.varint(request.term);
      writer.varint(request.proposals.length);
      for (const proposal of request.proposals) writeProposal(writer, proposal);
      break;
    case "Read":
      writer.u8(request.witness === undefined ? 1 : 9);
      if (request.witness === undefined) break;
      writer.varint(request.witness.id);
      writer.varint(request.witness.term);
      break;
    case "Transfer":
      writer.u8(2);
      writer.varint(O.isSome(request.to) ? request.to.value : 0);
      break;
    case "Members":
      writer.u8(request.changes.force ? 11 : 3);
      writeChanges(writer, request.changes);
      break;
    case "Moved":
      writer.u8(4);
      writer.varint(request.id);
      writer.string(request.address);
      break;
    case "Date":
      writer.u8(5);
      break;
    case "Profile":
      writer.u8(10);
      writer.string(request.profile);
      break;
    case "Clients":
      writer.u8(6);
      writer.varint(request.id);
      writeClients(writer, request.addresses);
      break;
    case "Probe":
      writer.u8(7);
      break;
    case "ResetTime":
      writer.u8(8);
      break;
  }
  return writer.copy();
}

/** Decodes a request. Proposal data is copied, so `bytes` may be reused. */
export function decodeRequest(bytes: Bytes): Either<string, readonly [RequestId, LeaderRequest]> {
  return read(bytes, (reader) => {
    const id: RequestId = { run: reader.string(), counter: reader.varint() };
    return [id, readRequest(reader)] as const;
  });
}

export function encodeResponse(response: Either<WhyRejected, LeaderResponse>): Bytes {
  const writer = WRITER;
  writer.reset();
  if (E.isLeft(response)) {
    writer.u8(0);
    REASONS.write(writer, response.left);
  } else {
    writer.u8(1);
    writer.varint(response.right.index);
    writer.varint(response.right.term);
    if (response.right.report !== undefined) writeProbeReport(writer, response.right.report);
  }
  return writer.copy();
}

export function decodeResponse(bytes: Bytes): Either<string, Either<WhyRejected, LeaderResponse>> {
  return read(bytes, (reader) => {
    if (reader.u8() !== 1) return E.left(REASONS.read(reader));
    const result = { index: reader.varint(), term: reader.varint() };
    return E.right(reader.rest > 0 ? { ...result, report: readProbeReport(reader) } : result);
  });
}

function readRequest(reader: Reader): LeaderRequest {
  const kind = reader.u8();
  switch (kind) {
    case 0: {
      const term = reader.varint();
      const proposals: Proposal[] = [];
      for (let count = reader.count(); count > 0; count--) {
        const { type, data, size } = readProposal(reader);
        proposals.push({ type, data: data.slice(), size });
      }
      return { type: "Propose", term, proposals };
    }
    case 1:
      return { type: "Read" };
    case 2: {
      const to = reader.varint();
      return { type: "Transfer", to: to === 0 ? O.none : O.some(to) };
    }
    case 3:
      return { type: "Members", changes: readChanges(reader) };
    case 4:
      return { type: "Moved", id: reader.varint(), address: reader.string() };
    case 5:
      return { type: "Date" };
    case 11:
      return { type: "Members", changes: { ...readChanges(reader), force: true } };
    case 10:
      return { type: "Profile", profile: reader.string() };
    case 6:
      return { type: "Clients", id: reader.varint(), addresses: readClients(reader) };
    case 7:
      return { type: "Probe" };
    case 8:
      return { type: "ResetTime" };
    case 9:
      return { type: "Read", witness: { id: reader.varint(), term: reader.varint() } };
    default:
      throw reader.failure(`an unknown request ${kind}`);
  }
}

function writeChanges(writer: Writer, { add, learners, promote = [], remove = [] }: MemberChanges): void {
  writeAddresses(writer, add ?? new Map());
  writeAddresses(writer, learners ?? new Map());
  for (const ids of [promote, remove]) {
    writer.varint(ids.length);
    for (const id of ids) writer.varint(id);
  }
}

function readChanges(reader: Reader): MemberChanges {
  const add = readAddresses(reader);
  const learners = readAddresses(reader);
  return { add, learners, promote: readIds(reader), remove: readIds(reader) };
}

function writeClients(writer: Writer, addresses: ClientAddresses): void {
  const all = Object.entries(addresses);
  writer.varint(all.length);
  for (const [name, address] of all) {
    writer.string(name);
    writer.string(address);
  }
}

function readClients(reader: Reader): ClientAddresses {
  return Object.fromEntries(Array.from({ length: reader.count() }, () => [reader.string(), reader.string()]));
}

function readIds(reader: Reader): readonly NodeId[] {
  return Array.from({ length: reader.count() }, () => reader.varint());
}

function read<A>(bytes: Bytes, from: (reader: Reader) => A): Either<string, A> {
  return pipe(decode(bytes, from), E.mapLeft(({ message }) => message));
}
