// The requests that nodes send each other outside the Raft protocol, and their encoding. Unlike Raft messages they have
// responses and are deduplicated.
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
import { type Bytes, type EntryId, type NodeId, payloadSize, type Proposal } from "../../../../core/entry.ts";
import type { LinkReport } from "../../../../core/leadership/links.ts";
import type { Report, WorkReport } from "../../../../core/leadership/view.ts";
import type { Tagged } from "../../../../core/message.ts";
import { randomName } from "../../../base/random/random.ts";
import type { Address } from "../../storage/storage.ts";
import type { WhyUnsent } from "../../transport/transport.ts";
import { readAddresses, writeAddresses } from "../../../wire/configuration.ts";
import { readProposal, writeProposal } from "../../../wire/entry.ts";
import { Enumeration } from "../../../wire/enumeration.ts";
import { REJECT_REASON_CODES } from "../../../wire/names.ts";
import { readOption, writeOption } from "../../../wire/option.ts";
import { decode, type Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";
import type { PeerNetwork } from "./peer_network.ts";
import type {
  ClientAddresses,
  MemberChanges,
  RequestOptions,
  StalledComponent,
  WhyRejected,
} from "../contract/raft_node.ts";
import { JobReport } from "../contract/job_status.ts";
import type { DiskSpace } from "../../../base/disk/disk.ts";

/** Asks to append entries to the log. */
export interface ProposeRequest extends Tagged<"Propose"> {
  /** The leader's term as known to the sender. The request is rejected in any other term. */
  readonly term: number;
  readonly proposals: readonly Proposal[];
}

/** Asks for a read index. */
export interface ReadRequest extends Tagged<"ReadPoint"> {
  /** The sender and its term. */
  readonly witness?: TermWitness;
}

/** Asks for a timestamp of at least `time`, because a read has found something due. */
export interface AdvanceTimeRequest extends Tagged<"AdvanceTime"> {
  readonly time: number;
}

/** Carries `bytes` of padding to any node and back, so that the sender can time a link in both directions. */
export interface SpeedTestRequest extends Tagged<"SpeedTest"> {
  readonly bytes: number;
}

interface Reasoned {
  /** A `MoveReason`, possibly of a later release. Requires cluster version 7. */
  readonly reason?: string;
}

/** The leader of `term` is about to be replaced, by `to` or by the winner of an election. */
export interface Move extends Required<Reasoned> {
  readonly term: number;
  readonly to: Option<NodeId>;
}

/** Announces a move to any node. */
export type MoveRequest = Tagged<"Move"> & Move;

/** Asks a follower to stop listening to the slow leader of `term`, as the sender does. */
export interface IgnoreLeaderRequest extends Tagged<"IgnoreLeader">, Reasoned {
  readonly term: number;
}

/** Asks for a leadership transfer, to `to` or to the best available voter. */
export interface TransferRequest extends Tagged<"Transfer">, Reasoned {
  readonly to: Option<NodeId>;
  /** The other voters that are about to be removed. Requires `reason` and cluster version 8. */
  readonly removed?: readonly NodeId[];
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

/** Asks any node for its date and its last committed, durable index. */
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

/** Sends any peer the sender's current profile (`metadata.ts`). */
export interface ProfileRequest extends Tagged<"Profile"> {
  readonly profile: string;
}

export type PeerRequest =
  | ProposeRequest
  | ReadRequest
  | AdvanceTimeRequest
  | SpeedTestRequest
  | IgnoreLeaderRequest
  | TransferRequest
  | MoveRequest
  | MembersRequest
  | MovedRequest
  | DateRequest
  | ProfileRequest
  | ProbeRequest
  | ResetTimeRequest
  | ClientsRequest;

/** The successful response to each type of request. */
export interface PeerResponses {
  /** The position of the first entry. */
  readonly Propose: EntryId;
  readonly ReadPoint: ReadPoint;
  readonly AdvanceTime: null;
  /** The size of the padding that the response carries. */
  readonly SpeedTest: number;
  readonly IgnoreLeader: null;
  readonly Move: null;
  /** The new leader. */
  readonly Transfer: NodeId;
  /** The leader's applied index after the change. */
  readonly Members: number;
  /** The leader's applied index after the change. */
  readonly Moved: number;
  readonly Date: ProbeResponse;
  readonly Probe: ProbeResponse;
  /** The position of the timestamp. */
  readonly ResetTime: EntryId;
  readonly Clients: null;
  readonly Profile: null;
}

/** The response to a request of type `T`, or why the request was rejected. */
export type PeerResult<T extends PeerRequest["type"]> = Either<WhyRejected, PeerResponses[T]>;

/** What a node must reach before it serves a read. */
export interface ReadPoint {
  /** The read index. */
  readonly index: number;
  /** The log time by which everything due must have expired, or 0 if the leader knows that it has. */
  readonly time: number;
}

/** A peer's clock and progress. */
export interface ProbeResponse {
  readonly date: number;
  /** The last index that is both committed and durable on the peer. */
  readonly durableIndex: number;
  /** Absent in the response to `Date`. */
  readonly report?: ProbeReport;
}

/** Identifies a request, even across restarts of its sender. */
export interface RequestId {
  /** A random name for the sending process, whose counter starts at 1. */
  readonly run: string;
  readonly counter: number;
}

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

/** A follower's statement that it was still in `term` after its reads had started. */
export interface TermWitness {
  readonly id: NodeId;
  readonly term: number;
}

export interface ProbeReport extends Report {
  /** How long after a heartbeat the node refuses to vote. */
  readonly promiseMs: number;
  /** Whether the node is fit to take over leadership. */
  readonly isEligible: boolean;
  /** Set if the node has no room for the snapshot that it needs. It is then not eligible. */
  readonly waitsForRoom?: true;
  readonly stalled: StalledComponent | null;
  /** Absent if the size of the node's volume is unknown. */
  readonly disk?: DiskSpace;
  /** The node's runs, if it has a job. It is sent only with `links`. */
  readonly job?: JobReport;
  /** The time since the node last blocked, if it has a long timeout. It is sent and skipped like `job`. */
  readonly sinceBlockMs?: number;
  /** Set if the node has committed entries to apply, and no snapshot to load. It is sent and skipped like `job`. */
  readonly isApplying?: true;
}

/** Stands for an absent `sinceBlockMs` if another field follows. To earlier releases, it means that no block was recent. */
const NEVER_BLOCKED = Number.MAX_SAFE_INTEGER;

/** Indexed by wire code. */
const STALLS = [null, "disk", "stateMachine"] as const;

/** Earlier releases read every code but 1 as not eligible, so the last one needs no gate. */
const ELIGIBILITY = { no: 0, yes: 1, waitsForRoom: 2 } as const;

function writeProbeReport(writer: Writer, report: ProbeReport): void {
  writer.varint(Math.floor(report.promiseMs * 1_000));
  writer.varint(report.priority);
  const eligibility = report.isEligible ? "yes" : report.waitsForRoom ? "waitsForRoom" : "no";
  writer.u8(ELIGIBILITY[eligibility]);
  writer.u8(STALLS.indexOf(report.stalled));
  writer.varint(report.applied);
  writer.varint(Math.min(report.disk?.freeBytes ?? 0, Number.MAX_SAFE_INTEGER));
  writer.varint(Math.min(report.disk?.totalBytes ?? 0, Number.MAX_SAFE_INTEGER));
  if (report.links === undefined) return;
  writer.varint(report.links.size);
  for (const [peer, { backlogBytes, medianMs, quickestMs }] of report.links) {
    for (const value of [peer, quickestMs, medianMs, backlogBytes]) writer.varint(Math.round(value));
  }
  writer.u8(Number(report.hasLeaderWork === true));
  writeOption(writer, O.fromNullable(report.work), writeWork);
  const { isApplying, job, sinceBlockMs = isApplying && NEVER_BLOCKED } = report;
  if (job !== undefined || sinceBlockMs !== undefined) writer.string(JSON.stringify(job ?? null));
  if (sinceBlockMs !== undefined) writer.varint(Math.round(sinceBlockMs));
  if (isApplying) writer.u8(1);
  if (isApplying && report.isPaused) writer.u8(1);
}

function eligibilityOf(code: number): Pick<ProbeReport, "isEligible" | "waitsForRoom"> {
  return { isEligible: code === ELIGIBILITY.yes, ...code === ELIGIBILITY.waitsForRoom && { waitsForRoom: true } };
}

function readProbeReport(reader: Reader): ProbeReport {
  const report: ProbeReport = {
    promiseMs: reader.varint() / 1_000,
    priority: reader.varint(),
    ...eligibilityOf(reader.u8()),
    stalled: STALLS[reader.u8()] ?? null,
    applied: reader.varint(),
  };
  const disk = reader.rest > 0 ? { freeBytes: reader.varint(), totalBytes: reader.varint() } : null;
  const links = reader.rest > 0 ? new Map(Array.from({ length: reader.count() }, () => readLink(reader))) : null;
  const linked = links !== null && { links, hasLeaderWork: reader.u8() === 1 };
  const work = reader.rest > 0 ? O.toUndefined(readOption(reader, readWork)) : undefined;
  const job = reader.rest > 0 ? readJobReport(reader) : undefined;
  const sinceBlockMs = reader.rest > 0 ? reader.varint() : NEVER_BLOCKED;
  const isApplying = reader.rest > 0 && reader.u8() === 1;
  const isPaused = reader.rest > 0 && reader.u8() === 1;
  reader.remaining(); // later releases may append fields
  return {
    ...report,
    ...disk !== null && disk.totalBytes > 0 && { disk },
    ...linked,
    ...work && { work },
    ...job && { job },
    ...sinceBlockMs !== NEVER_BLOCKED && { sinceBlockMs },
    ...isApplying && { isApplying },
    ...isPaused && { isPaused },
  };
}

/** Leases depend on the rest of the probe's report, so an unreadable job report counts as none. */
function readJobReport(reader: Reader): JobReport | undefined {
  const parsed = O.toUndefined(O.tryCatch((): unknown => JSON.parse(reader.string())));
  return JobReport.is(parsed) ? parsed : undefined;
}

function writeWork(writer: Writer, { interruptedForMs, isFailing }: WorkReport): void {
  writer.u8(Number(isFailing));
  writer.varint(Math.round(interruptedForMs));
}

function readWork(reader: Reader): WorkReport {
  return { isFailing: reader.u8() === 1, interruptedForMs: reader.varint() };
}

function readLink(reader: Reader): readonly [NodeId, LinkReport] {
  return [reader.varint(), { quickestMs: reader.varint(), medianMs: reader.varint(), backlogBytes: reader.varint() }];
}

// ---- Sending requests ----
// Sends requests to peers, usually the leader, and enforces their timeouts.

interface PeerClientParts extends NodeContext {
  readonly network: PeerNetwork;
}

export class PeerClient {
  /** A random name for this process. Together with a counter it makes request ids unique across restarts. */
  readonly run: string;
  readonly #parts: PeerClientParts;
  readonly #waiting = new Map<AbortController, number>();
  #counter = 0;

  constructor(parts: PeerClientParts) {
    this.#parts = parts;
    this.run = randomName(parts.settings.random);
    parts.signal.addEventListener("abort", () => {
      for (const controller of this.#waiting.keys()) controller.abort();
    }, { once: true });
  }

  newId(): RequestId {
    return { run: this.run, counter: ++this.#counter };
  }

  /**
   * Sends a request once. None means that no response arrived and the request may have been executed. A request that
   * was never sent is rejected, and is safe to retry. A peer's process executes at most one request with a given `id`.
   */
  async ask<T extends PeerRequest["type"]>(
    peer: NodeId,
    request: PeerRequest & { readonly type: T },
    options: RequestOptions = {},
    id: RequestId = this.newId(),
  ): Promise<Option<PeerResult<T>>> {
    const { clock, network, settings, signal } = this.#parts;
    const open = network.transport;
    if (open === null || signal.aborted) return O.some(E.left("Aborted"));
    const controller = new AbortController();
    this.#waiting.set(controller, deadlineOf(clock, options, settings.requestTimeoutMs));
    const payload = encodeRequest(id, request);
    const sent: PeerRequest = request;
    if (sent.type === "Propose") network.countSent(peer, payloadSize(sent.proposals));
    if (sent.type === "SpeedTest") network.countSent(peer, sent.bytes);
    const rejections: WhyRejected[] = [];
    const response = await open.request(
      peer,
      payload,
      controller.signal,
      (why) => void rejections.push(REJECTIONS[why]),
    );
    this.#waiting.delete(controller);
    if (rejections.length > 0) return O.some(E.left(rejections[0]));
    return pipe(response, O.chain((bytes) => O.fromEither(decodeResponse<T>(request.type, bytes))));
  }

  /** Aborts overdue requests. */
  expire(now: number): void {
    for (const [controller, deadline] of this.#waiting) if (deadline <= now) controller.abort();
  }
}

const REJECTIONS: Readonly<Record<WhyUnsent, WhyRejected>> = {
  NoConnection: "NoLeader",
  QueueFull: "Overloaded",
  TooLarge: "TooLarge",
};

// ---- Duplicate requests ----
// Deduplicates peer requests, which the network may deliver more than once.

/** How many recent requests are tracked per peer process. Older ones count as duplicates. */
const WINDOW = 4096;

/** How many processes of each peer are tracked. A duplicate may arrive after its sender has restarted. */
const MAX_RUNS = 16;

/** The request counters seen from one peer process. */
interface ProcessRequests {
  highest: number;
  /** The counter of the latest `Propose` request. */
  lastProposals: number;
  /** Bit `n` is set if the request `highest - n` has arrived. */
  seen: bigint;
}

export class SeenRequests {
  /** Each peer's processes, oldest first. */
  readonly byPeer: Map<NodeId, Map<string, ProcessRequests>> = new Map();

  /**
   * Whether a later batch from the same sender has already arrived. Appending this one would reorder a client's writes.
   * Dropping it is safe: a node sends the next batch only after giving up on the previous one.
   */
  isOvertaken(from: NodeId, { run, counter }: RequestId): boolean {
    const window = this.#window(from, run);
    if (counter < window.lastProposals) return true;
    window.lastProposals = counter;
    return false;
  }

  /** Whether the request is seen for the first time. Very old ones count as seen. */
  isFirst(from: NodeId, { run, counter }: RequestId): boolean {
    const window = this.#window(from, run);
    if (counter <= window.highest - WINDOW) return false;
    if (counter > window.highest) {
      window.seen = BigInt.asUintN(WINDOW, window.seen << BigInt(Math.min(counter - window.highest, WINDOW)));
      window.highest = counter;
    }
    const bit = 1n << BigInt(window.highest - counter);
    if ((window.seen & bit) !== 0n) return false;
    window.seen |= bit;
    return true;
  }

  #window(from: NodeId, run: string): ProcessRequests {
    const runs = this.byPeer.get(from) ?? new Map<string, ProcessRequests>();
    let window = runs.get(run);
    if (window === undefined) {
      window = { highest: 0, lastProposals: 0, seen: 0n };
      this.byPeer.set(from, runs.set(run, window));
      const [oldest] = runs.keys();
      if (runs.size > MAX_RUNS) runs.delete(oldest);
    }
    return window;
  }
}
