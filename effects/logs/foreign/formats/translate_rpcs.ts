// The last step of `resolve_rpcs.ts`: replaces the RPCs that another Raft has logged by the messages of raftfold's
// reducer, which the safety rules understand. By now, the conventions of the log are known.
//
// A line may show a request, a response, or a whole call with both. Besides its messages, it can yield remarks, such as
// a gap where the pairing of a response is uncertain. A "position" is an index into the list of the test's RPCs.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import { type Events, type Happened, isUnreadable, type LogEvent, unreadable } from "../../events/log_event.ts";
import { hiddenDuplicates } from "./hidden_duplicates.ts";
import { type IndexBase, renumbered } from "./index_base.ts";
import type { LoggedRpc, RpcRequest, RpcResponse } from "../../events/logged_rpc.ts";
import type { EventPacker } from "../../events/packed_events.ts";
import { pairResponses } from "./pair_responses.ts";
import type { Pairing } from "./content_matcher.ts";
import { withPreVotesMarked } from "./pre_votes.ts";
import { withUntypedMarked } from "./untyped_responses.ts";
import { isGroupedByNode, rpcOf, type Rpcs } from "./rpc_lists.ts";
import { possibleChanges } from "./possible_changes.ts";
import { answerOfKind, answerTo, checkTerms, replyOf } from "./response_messages.ts";

/** The node of an event that concerns no node in particular. */
const NO_NODE = 0;

const NO_RESPONSE = -1;

/** Makes an event with the time and the line of the RPC that is being translated. */
type MakeEvent = (node: number, happened: Happened) => LogEvent;

/** The events of one test, with its RPCs replaced by messages. */
export class Translation {
  readonly events: Events;
  /** Whether some positive response has a term in which no such request was sent. */
  hasInexactTerms = false;
  readonly #rpcs: Rpcs;
  readonly #lines: LazyList<number>;
  readonly #pairings: readonly (Pairing | undefined)[];
  readonly #possibleDuplicates: ReadonlySet<number>;
  /** For each request, the position of its response if that has a line of its own, or `NO_RESPONSE`. */
  readonly #responses: Int32Array;
  /** The first line on which each message with an id is sent. */
  readonly #sends = new Map<string, number>();
  /** The requests that were made, as `from to term isVote`. */
  readonly #asked = new Set<string>();
  /** By position, the entries that may change the membership. */
  readonly #changes: ReadonlyMap<number, readonly EntryId[]>;

  constructor(logged: Events, base: IndexBase, packer: EventPacker) {
    const events = logged.filter(({ happened }) => happened.kind === "rpc");
    this.#lines = events.map(({ line }) => line);
    const isOrdered = !isGroupedByNode(events);
    const rpcs = withPreVotesMarked(events.map(rpcOf) as Rpcs, isOrdered);
    this.#rpcs = withUntypedMarked(rpcs, isOrdered, () => rpcsAfterUnreadable(logged)).map((rpc) => {
      const request = rpc.request && renumbered(rpc.request, base);
      return request === rpc.request ? rpc : { ...rpc, request };
    });
    this.#pairings = pairResponses(this.#rpcs, isOrdered, base.prev);
    this.#possibleDuplicates = hiddenDuplicates(this.#rpcs, this.#pairings);
    this.#changes = possibleChanges(this.#rpcs);
    this.#responses = new Int32Array(events.length).fill(NO_RESPONSE);
    this.#rpcs.forEach((rpc, at) => this.#index(rpc, at));

    let position = 0;
    const start = packer.events.length;
    for (const event of logged) {
      if (event.happened.kind !== "rpc") packer.push(event);
      else {
        for (const translated of this.#translate(event, position)) packer.push(translated);
        position++;
      }
    }
    this.events = packer.events.slice(start);
  }

  /** Notes what the translation of other lines needs to know about the RPC at position `at`. */
  #index(rpc: LoggedRpc, at: number): void {
    const { from, id, request, response, stage, to } = rpc;
    if (response !== null) this.#linkToRequest(rpc, response, at);
    if (request !== null) this.#asked.add(`${from} ${to} ${request.term} ${"last" in request}`);
    if (stage === "sent" && id !== undefined && !this.#sends.has(keyOf(rpc))) {
      this.#sends.set(keyOf(rpc), this.#lines.get(at));
    }
  }

  /** Records the response at position `at` as the answer to its request, if that is certain. */
  #linkToRequest({ id }: LoggedRpc, response: RpcResponse, at: number): void {
    const asked = this.#requestPositionOf(at);
    if (asked === null || this.#possibleDuplicates.has(at) || this.#pairings[at]?.hasCopies) return;
    // A handler may drop a request, so only an id ties it to a refusal of a later term.
    const isCertain = id !== undefined || response.term <= (this.#rpcs.get(asked).request?.term ?? 0);
    if (isCertain) this.#responses[asked] = at;
  }

  /** The position of the request that the response at position `at` answers, or null if it is unknown. */
  #requestPositionOf(at: number): number | null {
    const pairing = this.#pairings[at];
    return pairing === undefined || pairing.at < 0 ? null : pairing.at;
  }

  #translate({ at: time, line }: LogEvent, at: number): readonly LogEvent[] {
    const { request, response } = this.#rpcs.get(at);
    const event: MakeEvent = (node, happened) => ({ node, at: time, line, happened });
    if (request !== null) return [...this.#translateRequest(at, request, event), ...this.#remarksOn(at, event)];
    return response === null ? [] : this.#translateResponse(at, response, event);
  }

  /** The events of a request, and of its response if that is on the same line. */
  #translateRequest(at: number, request: RpcRequest, event: MakeEvent): readonly LogEvent[] {
    const rpc = this.#rpcs.get(at);
    const { from, response, stage, to } = rpc;
    if (stage === "sent") return [event(from, { kind: "sent", sent: request })];
    if (stage === "failed") {
      return [
        event(from, { kind: "sent", sent: request }),
        event(from, { kind: "remark", remark: { type: "unreachable", peer: to } }),
      ];
    }

    const answer = response ??
      (this.#responses[at] === NO_RESPONSE ? null : this.#rpcs.get(this.#responses[at]).response);
    const delivery: Happened = answer === null
      ? { kind: "message", message: request }
      : { kind: "message", message: request, reply: replyOf(request, answer, { isOnSameLine: response !== null }) };
    if (response === null) return [Object.assign(event(to, delivery), { causeLine: this.#sendOf(rpc) })];

    // The receiver has written this line, so the response may not have arrived.
    const byReceiver = (node: number, happened: Happened): LogEvent =>
      Object.assign(event(node, happened), { writer: to });
    return [
      event(to, delivery),
      byReceiver(from, { kind: "message", message: answerTo(request, response, rpc.isChunk) }),
      ...checkTerms(request, response, this.#lines.get(at)).map((violation) => byReceiver(to, violation)),
    ];
  }

  /** What the line of a request shows besides its messages. */
  #remarksOn(at: number, event: MakeEvent): readonly LogEvent[] {
    const { gap, isIncomplete, isSequential, stage } = this.#rpcs.get(at);
    const changes = this.#changes.get(at) ?? [];
    const remarks = changes.map((possibleChange) => event(NO_NODE, { kind: "possibleChange", possibleChange }));
    if (isIncomplete) remarks.push(unreadable(this.#lines.get(at)));

    const isAfterCall = (stage === "failed" || stage === "returned") && !isSequential;
    const gapKind = isAfterCall ? "afterCall" : gap;
    if (gapKind !== undefined) remarks.push(event(NO_NODE, { kind: "gap", gap: gapKind }));
    return remarks;
  }

  /** The line on which the message with this id was sent. */
  #sendOf(rpc: LoggedRpc): number | undefined {
    return rpc.id === undefined || this.#sends.size === 0 ? undefined : this.#sends.get(keyOf(rpc));
  }

  /** The events of a response that has a line of its own. */
  #translateResponse(at: number, response: RpcResponse, event: MakeEvent): readonly LogEvent[] {
    const rpc = this.#rpcs.get(at);
    const pairing = this.#pairings[at];
    const { from, stage, to } = rpc;
    const asked = this.#requestPositionOf(at);
    const paired = asked === null ? undefined : this.#rpcs.get(asked);
    const request = paired?.request ?? null;
    const message = request === null
      ? this.#unpairedAnswer(rpc, response, pairing)
      : answerTo(request, response, paired?.isChunk, pairing?.index);
    if (message === null) return [unreadable(this.#lines.get(at))];
    if (stage === "sent") return [event(from, { kind: "sent", sent: message })];

    const causeLine = this.#sendOf(rpc) ?? (asked === null ? undefined : this.#lines.get(asked));
    const events: LogEvent[] = [Object.assign(event(to, { kind: "message", message }), { causeLine })];
    if (request !== null) {
      for (const violation of checkTerms(request, response, this.#lines.get(at))) events.push(event(to, violation));
    }
    const isPairedById = rpc.id !== undefined && request !== null;
    const possibleVoteTerms = isPairedById ? [] : response.mayVoteIn ?? [];
    for (const term of possibleVoteTerms) {
      events.push({ ...event(to, { kind: "possibleVote", possibleVote: { from, to, term } }), writer: to });
    }
    for (const gap of this.#gapsOfResponse(at, message)) events.push(event(NO_NODE, gap));
    return events;
  }

  /** The reasons why the response at position `at` proves less than it seems to. */
  #gapsOfResponse(at: number, message: PeerMessage): readonly Happened[] {
    const pairing = this.#pairings[at];
    const gaps: Happened[] = [];
    const isAck = message.type === "AppendResponse" && O.isNone(message.hint);
    if (isAck && pairing?.isBound) {
      gaps.push({ kind: "gap", gap: pairing.isOrphan ? "orphan" : "unpaired", keepsMajorityRules: true });
    }
    if (this.#possibleDuplicates.has(at)) gaps.push({ kind: "gap", gap: "possibleDuplicate" });
    return gaps;
  }

  /** The message for a response whose request is unknown. Null for a vote without a verdict. */
  #unpairedAnswer(
    { from, to }: LoggedRpc,
    { answers, term, verdict }: RpcResponse,
    pairing: Pairing | undefined,
  ): PeerMessage | null {
    const header = { from, to, term };
    const hadVoteRequest = this.#asked.has(`${to} ${from} ${term} true`);
    const hadAppend = this.#asked.has(`${to} ${from} ${term} false`);
    const kind = answers ?? (hadVoteRequest && !hadAppend && !pairing?.isOrphan ? "vote" : "append");
    const hadRequest = kind === "vote" ? hadVoteRequest : hadAppend;
    if (verdict && kind !== "preVote" && !hadRequest) this.hasInexactTerms = true;
    return answerOfKind(kind, header, verdict, pairing?.index ?? 0);
  }
}

/** The positions, among the RPCs, of those that come next after an unreadable line. */
function rpcsAfterUnreadable(events: Events): ReadonlySet<number> {
  const positions = new Set<number>();
  let count = 0;
  for (const event of events) {
    if (event.happened.kind === "rpc") count++;
    else if (isUnreadable(event)) positions.add(count);
  }
  return positions;
}

/** Identifies a message with an id, so that its delivery can be matched with its sending. */
function keyOf({ from, id, request, response, to }: LoggedRpc): string {
  return `${from} ${to} ${id} ${request === null} ${(request ?? response)?.term}`;
}
