// The wire format of the requests in `peer_requests.ts`. `response_codec.ts` has that of their responses.
//
// ```text
// request    run, counter, kind, …            propose: term, proposals; read: id, term; transfer: to; members: changes;
//                                             moved: id, address; clients: id, number, names and addresses
// ```
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, NodeId, Proposal } from "../../../../core/entry.ts";
import { readAddresses, writeAddresses } from "../../../wire/configuration.ts";
import { readProposal, writeProposal } from "../../../wire/entry.ts";
import { decode, type Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import type { ClientAddresses, MemberChanges } from "../contract/raft_node.ts";
import type { PeerRequest, Reasoned, RequestId } from "./peer_requests.ts";

/** The first byte of each request after its id. Earlier releases used 1 and 9. */
const OPCODES = {
  Propose: 0,
  Transfer: 2,
  Members: 3,
  Moved: 4,
  Date: 5,
  Clients: 6,
  Probe: 7,
  ResetTime: 8,
  Profile: 10,
  ForcedMembers: 11,
  ReadPoint: 12,
  AdvanceTime: 13,
  SpeedTest: 14,
  IgnoreLeader: 15,
  Move: 16,
  Question: 17,
  Erasure: 24,
} as const;

/** Shared by all small messages, because allocating a buffer costs more than encoding a read request. */
export const WRITER = new Writer();

export function encodeRequest({ run, counter }: RequestId, request: PeerRequest): Bytes {
  const writer = request.type === "Propose" || request.type === "SpeedTest" || request.type === "Question"
    ? new Writer()
    : WRITER;
  writer.reset();
  writer.string(run);
  writer.varint(counter);
  writer.u8(request.type === "Members" && request.changes.force ? OPCODES.ForcedMembers : OPCODES[request.type]);
  writeFields(writer, request);
  return writer.copy();
}

/** Node ids begin at 1, so 0 stands for none. An optional field is left out, and so are all after it. */
function writeFields(writer: Writer, request: PeerRequest): void {
  switch (request.type) {
    case "Propose":
      writer.varint(request.term);
      writer.varint(request.proposals.length);
      for (const proposal of request.proposals) writeProposal(writer, proposal);
      break;
    case "ReadPoint":
      writer.varint(request.witness?.id ?? 0);
      writer.varint(request.witness?.term ?? 0);
      break;
    case "AdvanceTime":
      writer.varint(request.time);
      break;
    case "SpeedTest":
      writer.bytes(new Uint8Array(request.bytes));
      break;
    case "IgnoreLeader":
      writer.varint(request.term);
      if (request.reason !== undefined) writer.string(request.reason);
      break;
    case "Move":
      writer.varint(request.term);
      writer.varint(O.toUndefined(request.to) ?? 0);
      writer.string(request.reason);
      break;
    case "Transfer":
      writer.varint(O.toUndefined(request.to) ?? 0);
      if (request.reason !== undefined) writer.string(request.reason);
      if (request.removed !== undefined) writeIds(writer, request.removed);
      break;
    case "Members":
      writeChanges(writer, request.changes);
      break;
    case "Moved":
      writer.varint(request.id);
      writer.string(request.address);
      break;
    case "Question":
      writer.bytes(request.question);
      break;
    case "Profile":
      writer.string(request.profile);
      break;
    case "Clients":
      writer.varint(request.id);
      writeClients(writer, request.addresses);
      break;
    case "Date":
    case "Erasure":
    case "Probe":
    case "ResetTime":
      break;
  }
}

/** Decodes a request. Proposal data is copied, so `bytes` may be reused. */
export function decodeRequest(bytes: Bytes): Either<string, readonly [RequestId, PeerRequest]> {
  return decodeWith(bytes, (reader) => {
    const id: RequestId = { run: reader.string(), counter: reader.varint() };
    return [id, readRequest(reader)] as const;
  });
}

function readRequest(reader: Reader): PeerRequest {
  const kind = reader.u8();
  switch (kind) {
    case OPCODES.Propose: {
      const term = reader.varint();
      const proposals: Proposal[] = [];
      for (let count = reader.count(); count > 0; count--) {
        const { type, data, size } = readProposal(reader);
        proposals.push({ type, data: data.slice(), size });
      }
      return { type: "Propose", term, proposals };
    }
    case OPCODES.Transfer:
      return {
        type: "Transfer",
        to: readTarget(reader),
        ...reader.rest > 0 && readReason(reader),
        ...reader.rest > 0 && { removed: readIds(reader) },
      };
    case OPCODES.Move:
      return { type: "Move", term: reader.varint(), to: readTarget(reader), ...readReason(reader) };
    case OPCODES.Members:
      return { type: "Members", changes: readChanges(reader) };
    case OPCODES.Moved:
      return { type: "Moved", id: reader.varint(), address: reader.string() };
    case OPCODES.Date:
      return { type: "Date" };
    case OPCODES.ForcedMembers:
      return { type: "Members", changes: { ...readChanges(reader), force: true } };
    case OPCODES.Question:
      return { type: "Question", question: reader.bytes().slice() };
    case OPCODES.Profile:
      return { type: "Profile", profile: reader.string() };
    case OPCODES.Clients:
      return { type: "Clients", id: reader.varint(), addresses: readClients(reader) };
    case OPCODES.Erasure:
      return { type: "Erasure" };
    case OPCODES.Probe:
      return { type: "Probe" };
    case OPCODES.ResetTime:
      return { type: "ResetTime" };
    case OPCODES.ReadPoint:
      return { type: "ReadPoint", witness: { id: reader.varint(), term: reader.varint() } };
    case OPCODES.AdvanceTime:
      return { type: "AdvanceTime", time: reader.varint() };
    case OPCODES.SpeedTest:
      return { type: "SpeedTest", bytes: reader.bytes().length };
    case OPCODES.IgnoreLeader:
      return { type: "IgnoreLeader", term: reader.varint(), ...reader.rest > 0 && readReason(reader) };
    default:
      throw reader.failure(`an unknown request ${kind}`);
  }
}

function readTarget(reader: Reader): Option<NodeId> {
  const to = reader.varint();
  return to === 0 ? O.none : O.some(to);
}

function readReason(reader: Reader): Required<Reasoned> {
  const reason = reader.string();
  if (!/^\w{1,64}$/.test(reason)) throw reader.failure("a reason that is not a name");
  return { reason };
}

function writeChanges(writer: Writer, { add, learners, promote = [], remove = [] }: MemberChanges): void {
  writeAddresses(writer, add ?? new Map());
  writeAddresses(writer, learners ?? new Map());
  writeIds(writer, promote);
  writeIds(writer, remove);
}

function writeIds(writer: Writer, ids: readonly NodeId[]): void {
  writer.varint(ids.length);
  for (const id of ids) writer.varint(id);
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

export function decodeWith<A>(bytes: Bytes, from: (reader: Reader) => A): Either<string, A> {
  return pipe(decode(bytes, from), E.mapLeft(({ message }) => message));
}
