// The wire format of the requests in `peer_requests.ts`, and of their responses.
//
// ```text
// request    run, counter, kind, …            propose: term, proposals; read: id, term; transfer: to; members: changes;
//                                             moved: id, address; clients: id, number, names and addresses
// response   kind, …                          0: reason of the rejection; 1: index, term, and a probe's report
// ```
//
// Handshake 1.3 adds the requests for probes, time resets, reads with a term, profile updates and forced membership
// changes.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, EntryId, NodeId, Proposal } from "../../../../core/entry.ts";
import { readAddresses, writeAddresses } from "../../../wire/configuration.ts";
import { readProposal, writeProposal } from "../../../wire/entry.ts";
import { Enumeration } from "../../../wire/enumeration.ts";
import { REJECT_REASON_CODES } from "../../../wire/names.ts";
import { decode, type Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import type { ClientAddresses, MemberChanges, WhyRejected } from "../contract/raft_node.ts";
import type {
  PeerRequest,
  PeerResponses,
  PeerResult,
  ProbeResponse,
  ReadPoint,
  Reasoned,
  RequestId,
} from "./peer_requests.ts";
import { type ProbeReport, readProbeReport, writeProbeReport } from "./probe_report.ts";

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
} as const;

/** On the wire, every successful response is two integers and an optional report. */
type WireResponse = readonly [number, number, ProbeReport?];

interface ResponseCodec<A> {
  readonly encode: (response: A) => WireResponse;
  readonly decode: (wire: WireResponse) => A;
}

const NOTHING: ResponseCodec<null> = { encode: () => [0, 0], decode: () => null };
const INTEGER: ResponseCodec<number> = { encode: (value) => [value, 0], decode: ([value]) => value };
const POSITION: ResponseCodec<EntryId> = {
  encode: ({ index, term }) => [index, term],
  decode: ([index, term]) => ({ index, term }),
};
const READ_POINT: ResponseCodec<ReadPoint> = {
  encode: ({ index, time }) => [index, time],
  decode: ([index, time]) => ({ index, time }),
};
const PROBED: ResponseCodec<ProbeResponse> = {
  encode: ({ date, durableIndex, report }) => [date, durableIndex, report],
  decode: ([date, durableIndex, report]) => ({ date, durableIndex, ...report && { report } }),
};

const RESPONSE_CODECS: { readonly [T in keyof PeerResponses]: ResponseCodec<PeerResponses[T]> } = {
  Propose: POSITION,
  ReadPoint: READ_POINT,
  AdvanceTime: NOTHING,
  SpeedTest: INTEGER,
  IgnoreLeader: NOTHING,
  Move: NOTHING,
  Transfer: INTEGER,
  Members: INTEGER,
  Moved: INTEGER,
  Date: PROBED,
  Probe: PROBED,
  ResetTime: POSITION,
  Clients: NOTHING,
  Profile: NOTHING,
};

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
  DiskFull: 26,
  NotReleased: 28,
  DirectoryDeleted: 27,
  CommandFailed: 40, // never sent, because each node applies the command itself
});

/** Shared by all small messages, because allocating a buffer costs more than encoding a read request. */
const WRITER = new Writer();

export function encodeRequest({ run, counter }: RequestId, request: PeerRequest): Bytes {
  const writer = request.type === "Propose" || request.type === "SpeedTest" ? new Writer() : WRITER;
  writer.reset();
  writer.string(run);
  writer.varint(counter);
  switch (request.type) {
    case "Propose":
      writer.u8(OPCODES.Propose);
      writer.varint(request.term);
      writer.varint(request.proposals.length);
      for (const proposal of request.proposals) writeProposal(writer, proposal);
      break;
    case "ReadPoint":
      writer.u8(OPCODES.ReadPoint);
      writer.varint(request.witness?.id ?? 0);
      writer.varint(request.witness?.term ?? 0);
      break;
    case "AdvanceTime":
      writer.u8(OPCODES.AdvanceTime);
      writer.varint(request.time);
      break;
    case "SpeedTest":
      writer.u8(OPCODES.SpeedTest);
      writer.bytes(new Uint8Array(request.bytes));
      break;
    case "IgnoreLeader":
      writer.u8(OPCODES.IgnoreLeader);
      writer.varint(request.term);
      if (request.reason !== undefined) writer.string(request.reason);
      break;
    case "Move":
      writer.u8(OPCODES.Move);
      writer.varint(request.term);
      writer.varint(O.toUndefined(request.to) ?? 0);
      writer.string(request.reason);
      break;
    case "Transfer":
      writer.u8(OPCODES.Transfer);
      writer.varint(O.isSome(request.to) ? request.to.value : 0);
      if (request.reason !== undefined) writer.string(request.reason);
      if (request.removed !== undefined) writeIds(writer, request.removed);
      break;
    case "Members":
      writer.u8(request.changes.force ? OPCODES.ForcedMembers : OPCODES.Members);
      writeChanges(writer, request.changes);
      break;
    case "Moved":
      writer.u8(OPCODES.Moved);
      writer.varint(request.id);
      writer.string(request.address);
      break;
    case "Date":
      writer.u8(OPCODES.Date);
      break;
    case "Profile":
      writer.u8(OPCODES.Profile);
      writer.string(request.profile);
      break;
    case "Clients":
      writer.u8(OPCODES.Clients);
      writer.varint(request.id);
      writeClients(writer, request.addresses);
      break;
    case "Probe":
      writer.u8(OPCODES.Probe);
      break;
    case "ResetTime":
      writer.u8(OPCODES.ResetTime);
      break;
  }
  return writer.copy();
}

/** Decodes a request. Proposal data is copied, so `bytes` may be reused. */
export function decodeRequest(bytes: Bytes): Either<string, readonly [RequestId, PeerRequest]> {
  return read(bytes, (reader) => {
    const id: RequestId = { run: reader.string(), counter: reader.varint() };
    return [id, readRequest(reader)] as const;
  });
}

export function encodeResponse<T extends PeerRequest["type"]>(type: T, response: PeerResult<T>): Bytes {
  const writer = type === "SpeedTest" ? new Writer() : WRITER;
  writer.reset();
  if (E.isLeft(response)) {
    writer.u8(0);
    REASONS.write(writer, response.left);
  } else {
    const [first, second, report] = RESPONSE_CODECS[type].encode(response.right);
    writer.u8(1);
    writer.varint(first);
    writer.varint(second);
    if (report !== undefined) writeProbeReport(writer, report);
    if (type === "SpeedTest") writer.raw(new Uint8Array(first));
  }
  return writer.copy();
}

export function decodeResponse<T extends PeerRequest["type"]>(type: T, bytes: Bytes): Either<string, PeerResult<T>> {
  return read(bytes, (reader) => {
    if (reader.u8() !== 1) return E.left(REASONS.read(reader));
    const first = reader.varint();
    const second = reader.varint();
    if (type === "SpeedTest") reader.raw(first);
    return E.right(
      RESPONSE_CODECS[type].decode([first, second, reader.rest > 0 ? readProbeReport(reader) : undefined]),
    );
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
    case OPCODES.Profile:
      return { type: "Profile", profile: reader.string() };
    case OPCODES.Clients:
      return { type: "Clients", id: reader.varint(), addresses: readClients(reader) };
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

function read<A>(bytes: Bytes, from: (reader: Reader) => A): Either<string, A> {
  return pipe(decode(bytes, from), E.mapLeft(({ message }) => message));
}
