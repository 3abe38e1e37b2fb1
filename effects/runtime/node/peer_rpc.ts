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
import type { Bytes, EntryId, NodeId, Proposal } from "../../../core/entry.ts";
import type { Tagged } from "../../../core/message.ts";
import type { Clock } from "../clock/clock.ts";
import type { Address } from "../storage/storage.ts";
import type { OpenTransport, WhyUnsent } from "../transport/transport.ts";
import { readAddresses, writeAddresses } from "../wire/addresses.ts";
import { readProposal, writeProposal } from "../wire/entry.ts";
import { Enumeration } from "../wire/enumeration.ts";
import { REJECT_REASON_CODES } from "../wire/names.ts";
import { decode, type Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";
import { deadlineOf } from "./engine.ts";
import type { ClientAddresses, MemberChanges, RequestOptions, StalledComponent, WhyRejected } from "./raft_node.ts";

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

/** A follower's statement that it was still in `term` after its reads had started. */
export interface TermWitness {
  readonly id: NodeId;
  readonly term: number;
}

export interface ProbeReport {
  /** How long after a heartbeat the node refuses to vote. */
  readonly promiseMs: number;
  readonly priority: number;
  /** Whether the node is fit to take over leadership. */
  readonly isEligible: boolean;
  readonly stalled: StalledComponent | null;
  readonly applied: number;
}

/** Indexed by wire code. */
const STALLS = [null, "disk", "stateMachine"] as const;

export function writeProbeReport(writer: Writer, report: ProbeReport): void {
  writer.varint(Math.floor(report.promiseMs * 1_000));
  writer.varint(report.priority);
  writer.u8(Number(report.isEligible));
  writer.u8(STALLS.indexOf(report.stalled));
  writer.varint(report.applied);
}

export function readProbeReport(reader: Reader): ProbeReport {
  const report: ProbeReport = {
    promiseMs: reader.varint() / 1_000,
    priority: reader.varint(),
    isEligible: reader.u8() === 1,
    stalled: STALLS[reader.u8()] ?? null,
    applied: reader.varint(),
  };
  reader.remaining(); // later releases may append fields
  return report;
}

// ---- Sending requests ----
// Sends requests to peers, usually the leader, and enforces their timeouts.

export interface LeaderClientParts {
  /** A random name for this process. Together with a counter it makes request ids unique across restarts. */
  readonly run: string;
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly transport: () => OpenTransport | null;
  readonly signal: AbortSignal;
}

export class LeaderClient {
  readonly #parts: LeaderClientParts;
  readonly #waiting = new Map<AbortController, number>();
  #counter = 0;

  constructor(parts: LeaderClientParts) {
    this.#parts = parts;
    parts.signal.addEventListener("abort", () => {
      for (const controller of this.#waiting.keys()) controller.abort();
    }, { once: true });
  }

  /**
   * Sends a request once. None means that no response arrived and the request may have been executed. A request that
   * was never sent is rejected, and is safe to retry.
   */
  async ask(
    leader: NodeId,
    request: LeaderRequest,
    options: RequestOptions = {},
  ): Promise<Option<Either<WhyRejected, LeaderResponse>>> {
    const { clock, run, signal, timeoutMs, transport } = this.#parts;
    const open = transport();
    if (open === null || signal.aborted) return O.some(E.left("Aborted"));
    const controller = new AbortController();
    this.#waiting.set(controller, deadlineOf(clock, options, timeoutMs));
    const payload = encodeRequest({ run, counter: ++this.#counter }, request);
    const rejections: WhyRejected[] = [];
    const response = await open.request(
      leader,
      payload,
      controller.signal,
      (why) => void rejections.push(REJECTIONS[why]),
    );
    this.#waiting.delete(controller);
    if (rejections.length > 0) return O.some(E.left(rejections[0]));
    return pipe(response, O.chain((bytes) => O.fromEither(decodeResponse(bytes))));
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

/** The maximum number of peer processes tracked. */
const MAX_RUNS = 1024;

/** The request counters seen from one peer process. */
interface ProcessRequests {
  highest: number;
  /** The counter of the latest `Propose` request. */
  lastProposals: number;
  readonly seen: Set<number>;
}

export class SeenRequests {
  readonly #runs = new Map<string, ProcessRequests>();

  /**
   * Whether a later batch from the same sender has already arrived. Appending this one would reorder a client's writes.
   * Dropping it is safe: a node sends the next batch only after giving up on the previous one.
   */
  isOvertaken(from: NodeId, { run, counter }: RequestId): boolean {
    const window = this.#window(`${from}/${run}`);
    if (counter < window.lastProposals) return true;
    window.lastProposals = counter;
    return false;
  }

  /** Whether the request is seen for the first time. Very old ones count as seen. */
  isFirst(from: NodeId, { run, counter }: RequestId): boolean {
    const window = this.#window(`${from}/${run}`);
    if (counter <= window.highest - WINDOW || window.seen.has(counter)) return false;
    window.seen.add(counter);
    if (counter > window.highest) window.highest = counter;
    if (window.seen.size > 2 * WINDOW) {
      for (const old of window.seen) if (old <= window.highest - WINDOW) window.seen.delete(old);
    }
    return true;
  }

  #window(run: string): ProcessRequests {
    let window = this.#runs.get(run);
    if (window === undefined) {
      window = { highest: 0, lastProposals: 0, seen: new Set() };
      this.#runs.set(run, window);
      for (const oldest of this.#runs.keys()) {
        if (this.#runs.size <= MAX_RUNS) break;
        this.#runs.delete(oldest);
      }
    }
    return window;
  }
}
