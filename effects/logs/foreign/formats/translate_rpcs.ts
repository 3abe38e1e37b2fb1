// Replaces the logged RPCs of one test by the messages of the reducer, once the conventions of the log are known.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { requestOfOldTerm } from "../../../checks/mod.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import {
  type Events,
  type Happened,
  isUnreadable,
  type LogEvent,
  type Reply,
  unreadable,
} from "../../events/log_event.ts";
import { hiddenDuplicates } from "./hidden_duplicates.ts";
import { type IndexBase, renumbered } from "./index_base.ts";
import type { LoggedRpc, RpcRequest, RpcResponse } from "../../events/logged_rpc.ts";
import type { EventPacker } from "../../events/packed_events.ts";
import { type Pairing, pairResponses } from "./pair_responses.ts";
import { endOf } from "./request_index.ts";
import { withPreVotesMarked } from "./pre_votes.ts";
import { withUntypedMarked } from "./untyped_responses.ts";
import { isGroupedByNode, rpcOf, type Rpcs } from "./rpc_lists.ts";

/** The events of one test, with its RPCs replaced by messages. */
export class Translation {
  readonly events: Events;
  hasInexactTerms = false;
  readonly #rpcs: Rpcs;
  readonly #lines: LazyList<number>;
  readonly #pairings: readonly (Pairing | undefined)[];
  readonly #possibleDuplicates: ReadonlySet<number>;
  /** For each request, the position of its response if that has a line of its own, or -1. */
  readonly #responses: Int32Array;
  /** The first line on which each message with an id is sent. */
  readonly #sends = new Map<string, number>();
  /** The kinds of request on each link in each term. */
  readonly #asked = new Set<string>();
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
    this.#responses = new Int32Array(events.length).fill(-1);
    this.#rpcs.forEach((rpc, at) => this.#index(rpc, at));
    let next = 0;
    const start = packer.events.length;
    for (const event of logged) {
      for (const one of event.happened.kind === "rpc" ? this.#translate(event, next++) : [event]) packer.push(one);
    }
    this.events = packer.events.slice(start);
  }

  /** Notes what the translation of other lines needs to know about the RPC at position `at`. */
  #index(rpc: LoggedRpc, at: number): void {
    const { from, id, request, response, stage, to } = rpc;
    const pairing = this.#pairings[at];
    const asked = pairing?.at ?? -1;
    if (response !== null && asked >= 0 && !this.#possibleDuplicates.has(at)) {
      // A handler may drop a request, so only an id ties it to a refusal of a later term.
      const isCertain = id !== undefined || response.term <= (this.#rpcs.get(asked).request?.term ?? 0);
      if (isCertain && !pairing?.hasCopies) this.#responses[asked] = at;
    }
    if (request !== null) this.#asked.add(`${from} ${to} ${request.term} ${"last" in request}`);
    if (stage === "sent" && id !== undefined && !this.#sends.has(keyOf(rpc))) {
      this.#sends.set(keyOf(rpc), this.#lines.get(at));
    }
  }

  #translate({ at: time, line }: LogEvent, at: number): readonly LogEvent[] {
    const rpc = this.#rpcs.get(at);
    const { from, gap, isIncomplete, isSequential, request, response, stage, to } = rpc;
    const event = (node: number, happened: Happened): LogEvent => ({ node, at: time, line, happened });
    if (request === null) return response === null ? [] : this.#translateResponse(at, response, event);
    const isAfterCall = (stage === "failed" || stage === "returned") && !isSequential;
    const gapKind = isAfterCall ? "afterCall" : gap;
    const remarks = [
      ...(this.#changes.get(at) ?? []).map((possibleChange) => event(0, { kind: "possibleChange", possibleChange })),
      ...isIncomplete ? [unreadable(line)] : [],
      ...gapKind === undefined ? [] : [event(0, { kind: "gap", gap: gapKind })],
    ];
    if (stage === "sent") return [event(from, { kind: "sent", sent: request }), ...remarks];
    if (stage === "failed") {
      return [
        event(from, { kind: "sent", sent: request }),
        event(from, { kind: "remark", remark: { type: "unreachable", peer: to } }),
        ...remarks,
      ];
    }
    const answer = response ?? (this.#responses[at] < 0 ? null : this.#rpcs.get(this.#responses[at]).response);
    const happened: Happened = answer === null
      ? { kind: "message", message: request }
      : { kind: "message", message: request, reply: replyOf(request, answer, response !== null) };
    if (response === null) return [{ node: to, at: time, line, happened, causeLine: this.#sendOf(rpc) }, ...remarks];
    return [
      event(to, happened),
      {
        node: from,
        at: time,
        line,
        happened: { kind: "message", message: answerTo(request, response, rpc.isChunk) },
        writer: to,
      },
      ...checkTerms(request, response, line).map((found) => ({ ...event(to, found), writer: to })),
      ...remarks,
    ];
  }

  #sendOf(rpc: LoggedRpc): number | undefined {
    return rpc.id === undefined || this.#sends.size === 0 ? undefined : this.#sends.get(keyOf(rpc));
  }

  #translateResponse(
    at: number,
    response: RpcResponse,
    event: (node: number, happened: Happened) => LogEvent,
  ): readonly LogEvent[] {
    const rpc = this.#rpcs.get(at);
    const pairing = this.#pairings[at];
    const { from, stage, to } = rpc;
    const asked = pairing?.at ?? -1;
    const paired = asked < 0 ? undefined : this.#rpcs.get(asked);
    const request = paired?.request ?? null;
    const message = request === null
      ? this.#unpairedAnswer(rpc, response, pairing)
      : answerTo(request, response, paired?.isChunk, pairing?.index);
    if (message === null) return [unreadable(this.#lines.get(at))];
    if (stage === "sent") return [event(from, { kind: "sent", sent: message })];
    const causeLine = this.#sendOf(rpc) ?? (asked < 0 ? undefined : this.#lines.get(asked));
    const possibleVotes = rpc.id !== undefined && request !== null ? [] : response.mayVoteIn ?? [];
    const isUnsure = pairing?.isBound && message.type === "AppendResponse" && O.isNone(message.hint);
    return [
      Object.assign(event(to, { kind: "message", message }), { causeLine }),
      ...request === null ? [] : checkTerms(request, response, this.#lines.get(at)).map((one) => event(to, one)),
      ...possibleVotes.map((term) => ({
        ...event(to, { kind: "possibleVote", possibleVote: { from, to, term } }),
        writer: to,
      })),
      ...isUnsure
        ? [event(0, { kind: "gap", gap: pairing.isOrphan ? "orphan" : "unpaired", keepsMajorityRules: true })]
        : [],
      ...this.#possibleDuplicates.has(at) ? [event(0, { kind: "gap", gap: "possibleDuplicate" })] : [],
    ];
  }

  #unpairedAnswer(
    { from, to }: LoggedRpc,
    { answers, term, verdict }: RpcResponse,
    pairing: Pairing | undefined,
  ): PeerMessage | null {
    const wasAsked = (isVote: boolean): boolean => this.#asked.has(`${to} ${from} ${term} ${isVote}`);
    const header = { from, to, term };
    const kind = answers ?? (wasAsked(true) && !wasAsked(false) && !pairing?.isOrphan ? "vote" : "append");
    if (verdict && kind !== "preVote") this.hasInexactTerms ||= !wasAsked(kind !== "append");
    if (kind !== "append") {
      const type = kind === "vote" ? "RequestVoteResponse" : "RequestPreVoteResponse";
      return verdict === null ? null : { type, ...header, granted: verdict };
    }
    return verdict === false
      ? { type: "AppendResponse", ...header, index: 0, hint: REJECTED }
      : { type: "AppendResponse", ...header, index: pairing?.index ?? 0, hint: O.none };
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

/**
 * The entries that may change the membership, by the position of the first RPC that carries each. Numeric types 0 and 1
 * are usually a command and a leader's empty entry, so they count only if entries with data have both.
 */
function possibleChanges(rpcs: Rpcs): ReadonlyMap<number, readonly EntryId[]> {
  const found = new Map<string, { readonly at: number; readonly entry: EntryId; readonly kind: "change" | number }>();
  rpcs.forEach(({ entryKinds, request }, at) =>
    entryKinds?.forEach((kind, i) => {
      if (kind === null || request?.type !== "Append") return;
      const entry = request.entries[i];
      const previous = request.entries[i - 1] ?? request.prev;
      const isEmpty = kind !== "change" && entry.data.length === 0 && entry.term > previous.term;
      const key = `${entry.index}/${entry.term}`;
      if (!isEmpty && !found.has(key)) found.set(key, { at, entry, kind });
    })
  );
  const types = new Set([...found.values()].map(({ kind }) => kind).filter((kind) => kind !== "change"));
  const changes = new Map<number, EntryId[]>();
  for (const { at, entry, kind } of found.values()) {
    if (kind === "change" || kind > 1 || (types.size > 1 && ![...types].some((type) => type > 1))) {
      pushTo(changes, at, entry);
    }
  }
  return changes;
}

const REJECTED = O.some({ index: 0, term: 0 });

function keyOf({ from, id, request, response, to }: LoggedRpc): string {
  return `${from} ${to} ${id} ${request === null} ${(request ?? response)?.term}`;
}

function isPositive(request: RpcRequest, { term, verdict }: RpcResponse): boolean {
  return verdict ?? term <= request.term;
}

function replyOf(request: RpcRequest, response: RpcResponse, isOnSameLine: boolean): Reply {
  const match = response.index?.isMatch ? response.index.value : null;
  return { term: response.term, isPositive: isPositive(request, response), match, isOnSameLine };
}

/** A positive response with a higher term than its request proves that the receiver obeyed an outdated request. */
function checkTerms(
  request: RpcRequest,
  { term, verdict }: RpcResponse,
  line: number,
): readonly Happened[] {
  const isObeyed = verdict && term > request.term && (request.type === "Append" || request.type === "RequestVote");
  return isObeyed ? [{ kind: "violation", violation: requestOfOldTerm(request, term, line) }] : [];
}

/** The response to `request`. A positive one counts for the request's term, whichever term it carries. */
function answerTo(request: RpcRequest, response: RpcResponse, isChunk = false, acked = 0): PeerMessage {
  const granted = isPositive(request, response);
  const header = { from: request.to, to: request.from, term: granted ? request.term : response.term };
  switch (request.type) {
    case "RequestVote":
      return { type: "RequestVoteResponse", ...header, granted };
    case "RequestPreVote":
      return { type: "RequestPreVoteResponse", ...header, granted };
    case "Heartbeat":
      return { type: "HeartbeatResponse", ...header, read: O.none };
    default: {
      // The chunk of a snapshot acknowledges nothing yet.
      const reached = isChunk ? 0 : Math.max(acked, endOf(request));
      const index = request.type === "Append" && !granted ? request.prev.index : reached;
      const { from, term, to } = header;
      return { type: "AppendResponse", from, to, term, index, hint: granted ? O.none : REJECTED };
    }
  }
}
