// Turns the logged RPCs of all files into messages. This needs the whole log: it shows which lines are debug output,
// how indexes are counted, and which request a response answers.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { type GapKind, requestOfOldTerm } from "../../../checks/mod.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import {
  type Events,
  type Happened,
  isUnreadable,
  type LogEvent,
  MIN_CONCATENATED_EVENTS,
  type Reply,
  unreadable,
  writerOf,
} from "../../events/log_event.ts";
import { hiddenDuplicates } from "./hidden_duplicates.ts";
import { type IndexBase, inferIndexBase, renumbered, type StatedBase } from "./index_base.ts";
import {
  type LoggedRpc,
  RPC_FORMS,
  type RpcForm,
  type RpcRequest,
  type RpcResponse,
  withoutPosition,
} from "../../events/logged_rpc.ts";
import { EventPacker } from "../../events/packed_events.ts";
import { endOf, type Pairing, pairResponses } from "./pair_responses.ts";
import { withPreVotesMarked } from "./pre_votes.ts";
import { withUntypedMarked } from "./untyped_responses.ts";

type Rpcs = LazyList<LoggedRpc>;

export interface ResolvedRpcs {
  /** The events of each test, in the order in which they were given. */
  readonly runs: readonly Events[];
  readonly base: IndexBase;
  /** Whether a positive response may carry another term than its request. */
  readonly hasInexactTerms: boolean;
  /** Why no part of the log shows every delivery in order. */
  readonly gap: GapKind | null;
  /** The number of messages that turned out to be debug output, of their lines, and of the match indexes in them. */
  readonly ignored: { readonly messages: number; readonly lines: number; readonly matches: number };
}

function rpcOf({ happened }: LogEvent): LoggedRpc | undefined {
  return happened.kind === "rpc" ? happened.rpc : undefined;
}

function rpcsIn(runs: readonly Events[]): Rpcs {
  return LazyList.concat(runs.map((events) => events.map(rpcOf).filter((rpc) => rpc !== undefined)));
}

export function messagesIn({ request, response }: LoggedRpc): number {
  return Number(request !== null) + Number(response !== null);
}

/** `runs` has the events of each test, one file after the other. `isDriven` marks the complete logs of `fuzz`. */
export function resolveRpcs(
  logged: readonly Events[],
  stated: StatedBase = {},
  isGo = false,
  isDriven: readonly boolean[] = [],
): ResolvedRpcs {
  const written = rpcsIn(logged);
  if (written.length === 0) {
    return {
      runs: logged,
      base: inferIndexBase([], {}),
      hasInexactTerms: false,
      gap: null,
      ignored: { messages: 0, lines: 0, matches: 0 },
    };
  }
  const writtenKinds = kindsOf(written);
  const runs = writtenKinds.some(({ omitsTerm }) => omitsTerm) ? withoutUnknownTerms(logged, stated) : logged;
  const [all, kinds] = runs === logged ? [written, writtenKinds] : [rpcsIn(runs), kindsOf(rpcsIn(runs))];
  const withoutDebugLines = messageFilter(kinds);
  const showsPrev = kinds.some(({ omitsPrev, request }) => request?.type === "Append" && !omitsPrev);
  const hasOmissions = kinds.some(({ gap, omitsPrev }) => omitsPrev || gap === "noLastEntry");
  const leftOvers = new LeftOvers(isGo);
  const kept = runs.map(withoutDebugLines).map((events, i) => {
    const own = hasOmissions ? resolveOmissions(events, showsPrev, isDriven[i] ?? false) : events;
    return own.length >= MIN_CONCATENATED_EVENTS && isGroupedByNode(own) ? own : leftOvers.remove(own);
  });
  const rpcs = kept.map((events) => rpcsIn([events]));
  const base = inferIndexBase(rpcs.map((some) => some.map(({ request }) => request)), stated);
  const packer = new EventPacker();
  const translations = kept.map((events) => {
    // The pairings of one test are freed before the next test needs its own.
    const { events: translated, hasInexactTerms } = new Translation(events, base, packer);
    return { events: translated, hasInexactTerms };
  });
  const used = LazyList.concat(rpcs);
  const voters = LazyList.concat(runs).map(({ happened }) => happened.kind === "voters" ? happened.voters : null);
  const isAllUsed = used.length === all.length;
  return {
    runs: translations.map(({ events }) => events),
    base,
    hasInexactTerms: translations.some(({ hasInexactTerms }) => hasInexactTerms),
    gap: gapOf(isAllUsed ? kinds : kindsOf(used), [...voters.filter((ids) => ids !== null)]),
    ignored: {
      messages: isAllUsed ? 0 : countMessages(all) - countMessages(used),
      lines: all.length - used.length,
      matches: isAllUsed ? 0 : countMatches(all) - countMatches(used),
    },
  };
}

function countMatches(rpcs: Rpcs): number {
  return rpcs.filter(({ response }) => response?.index?.isMatch === true).length;
}

function countMessages(rpcs: Rpcs): number {
  let count = 0;
  for (const rpc of rpcs) count += messagesIn(rpc);
  return count;
}

/**
 * One RPC of each kind on each link. Most questions about a log's conventions have the same answer for these few as for
 * all of them: the ones that read only the fields that `isAlike` compares.
 */
function kindsOf(rpcs: Rpcs): readonly LoggedRpc[] {
  const isAlike = (a: LoggedRpc, b: LoggedRpc): boolean =>
    a.from === b.from && a.form === b.form && a.stage === b.stage && a.request?.type === b.request?.type &&
    (a.request?.term === 0) === (b.request?.term === 0) && (a.response === null) === (b.response === null) &&
    a.noEntries === b.noEntries && a.omitsPrev === b.omitsPrev && a.omitsTerm === b.omitsTerm && a.gap === b.gap;
  const byReceiver = new Map<NodeId, LoggedRpc[]>();
  for (const rpc of rpcs) {
    if (!byReceiver.get(rpc.to)?.some((one) => isAlike(one, rpc))) pushTo(byReceiver, rpc.to, rpc);
  }
  return [...byReceiver.values()].flat();
}

/**
 * Index 0 without a term is an empty log, because JSON omits the undefined term of an entry that does not exist. But it
 * is an entry with an unknown term if the log counts from 0, or if the term has a name that is not recognized.
 */
function withoutUnknownTerms(runs: readonly Events[], { firstIndex }: StatedBase): readonly Events[] {
  const rpcs = rpcsIn(runs);
  const hasUnreadable = runs.some((events) => events.some(isUnreadable)) ||
    rpcs.some(({ isIncomplete, request }) => isIncomplete && request?.type === "Heartbeat");
  const isUnknownIn = (positionOf: (request: RpcRequest | null) => EntryId | null): boolean => {
    const positions = rpcs.map(({ request }) => positionOf(request)).filter((one) => one !== null);
    return positions.some(({ index }) => index < 0) ||
      ((hasUnreadable || firstIndex === 0) && positions.every(({ term }) => term === 0));
  };
  const hidesPrev = isUnknownIn((request) => request?.type === "Append" ? request.prev : null);
  const hidesLast = isUnknownIn((request) => request !== null && "last" in request ? request.last : null);
  return runs.map((events) =>
    events.map((event) => {
      const rpc = rpcOf(event);
      if (!rpc?.omitsTerm) return event;
      const { request } = rpc;
      if (request?.type === "Append") {
        return hidesPrev
          ? { ...event, happened: { kind: "rpc", rpc: { ...rpc, ...withoutPosition(request) } } }
          : event;
      }
      return hidesLast ? { ...event, happened: { kind: "rpc", rpc: { ...rpc, gap: "noLastEntry" } } } : event;
    })
  );
}

/**
 * A request without a position comes from a node with an empty log, or from a program that does not log the position.
 * An append starts at the first index if other appends show theirs. A candidate's log is empty if the test starts with
 * empty logs, and no append of an earlier term involves the candidate.
 */
function resolveOmissions(events: Events, showsPrev: boolean, isDriven: boolean): Events {
  const appends = events.map((event) => rpcOf(event)?.request).filter((request) => request?.type === "Append");
  const startsEmpty = appends.length === 0 ? isDriven : showsPrev && appends.at(0)?.prev.term === 0;
  const firstTerms = new Map<number, number>();
  for (const { entries, from, prev, term, to } of appends) {
    const holders = entries.length > 0 ? [from, to] : prev.term > 0 ? [from] : [];
    for (const id of holders) firstTerms.set(id, Math.min(term, firstTerms.get(id) ?? term));
  }
  return events.map((event) => {
    const rpc = rpcOf(event);
    if (rpc?.omitsPrev && !showsPrev) return unreadable(event.line);
    if (rpc?.gap !== "noLastEntry" || rpc.request === null || !startsEmpty) return event;
    const { gap: _, ...whole } = rpc;
    return (firstTerms.get(rpc.from) ?? Infinity) < rpc.request.term
      ? event
      : { ...event, happened: { kind: "rpc", rpc: whole } };
  });
}

function hasLeaderInTermZero(rpcs: readonly LoggedRpc[]): boolean {
  return ["RequestVote", "Append"].every((type) =>
    rpcs.some(({ request }) => request?.type === type && request.term === 0)
  );
}

/** Whether a node leads term 0, and the log has another value for "no term". Otherwise 0 could mean either. */
export function countsTermsFromZero(files: readonly Events[]): boolean {
  const hasNegativeTerm = files.some((events) => events.some((event) => rpcOf(event)?.hasNegativeTerm));
  return hasNegativeTerm && hasLeaderInTermZero(kindsOf(rpcsIn(files)));
}

function gapOf(rpcs: readonly LoggedRpc[], statedVoters: readonly (readonly NodeId[])[]): GapKind | null {
  if (rpcs.length === 0) return null;
  if (rpcs.every(({ stage }) => stage === "sent")) return "onlySends";
  if (hasLeaderInTermZero(rpcs)) return "termZero";
  // A program either prints an empty list of entries or omits it. If a log has both, an append has lost its entries.
  if (new Set(rpcs.flatMap(({ noEntries }) => noEntries ?? [])).size > 1) return "noEntries";
  const leaders = new Set(rpcs.flatMap(({ from, request }) => request?.type === "Append" ? [from] : []));
  const receivers = new Set(rpcs.flatMap(({ request, to }) => request === null ? [] : [to]));
  const peers = new Set([
    ...receivers,
    ...statedVoters.filter((voters) => voters.some((id) => receivers.has(id))).flat(),
  ]);
  if (leaders.size > 1 && receivers.size > 1 && ![...leaders].some((id) => peers.has(id))) return "otherNames";
  const isPair = statedVoters.some(({ length }) => length === 2);
  const calls = rpcs.filter((rpc) => messagesIn(rpc) === 2);
  return new Set(calls.map(({ to }) => to)).size === 1 && !isPair ? "oneReceiver" : null;
}

/** The events of each file without its debug output. A file that has no complete form of its own gets that of the others. */
export function withoutDebugOutput(files: readonly Events[]): readonly Events[] {
  const kinds = files.map((events) => kindsOf(rpcsIn([events])));
  return files.map((events, i) =>
    messageFilter((completeForm(kinds[i]) ?? "loose") === "loose" ? kinds.flat() : kinds[i])(events)
  );
}

/** The first form in which the log has both requests and responses. */
function completeForm(rpcs: readonly LoggedRpc[]): RpcForm | undefined {
  return RPC_FORMS.find((form) =>
    (["request", "response"] as const).every((part) => rpcs.some((rpc) => rpc.form === form && rpc[part] !== null))
  );
}

/** Returns a function that removes debug output. A line that imitates the log's messages is a damaged one instead. */
function messageFilter(rpcs: readonly LoggedRpc[]): (events: Events) => Events {
  const form = completeForm(rpcs);
  if (form === undefined) return (events) => events;
  const members = new Set(rpcs.flatMap(({ from, request, to }) => request === null ? [] : [from, to]));
  const types = new Set(rpcs.flatMap((rpc) => rpc.form === form ? [rpc.request?.type] : []));
  const isKept = (event: LogEvent): boolean => {
    const { resembles } = event;
    const rpc = rpcOf(event);
    const isDebug = resembles?.includes(form) === false && !resembles.includes("envelope");
    if (rpc === undefined) return !(isUnreadable(event) && isDebug);
    // A node's calls to itself say nothing that its other calls do not, and a client gets only responses.
    if (rpc.form === form) return rpc.from !== rpc.to && members.has(rpc.to);
    const isUnlogged = rpc.request?.type === "InstallSnapshot" && !types.has(rpc.request.type);
    return isUnlogged ||
      (rpc.stage !== "sent" && (resembles?.includes(form) || (form === "envelope" && rpc.lacksResponse === true)));
  };
  return (events) =>
    events.filter(isKept).map((event) => (rpcOf(event)?.form ?? form) === form ? event : unreadable(event.line));
}

/** Whether several nodes wrote the lines, one node after the other. */
function isGroupedByNode(events: Events): boolean {
  const writers = new Set<NodeId>();
  let latest = 0;
  let lines = 0;
  for (const writer of events.map(writerOf)) {
    if (writer === 0) continue;
    if (writer !== latest && writers.has(writer)) return false;
    writers.add(latest = writer);
    lines++;
  }
  return writers.size > 1 && lines > 2 * writers.size;
}

/** The nodes of a finished test may still log during the next one. */
class LeftOvers {
  readonly #isGo: boolean;
  /** The `term sender` pairs of the previous test. */
  #earlier = new Set<string>();
  /** Its first request. The next test is likely to begin in the same way. */
  #opening: RpcRequest | null = null;

  constructor(isGo: boolean) {
    this.#isGo = isGo;
  }

  remove(events: Events): Events {
    const earlier = this.#earlier;
    const senders = new Set<string>();
    const opening = this.#opening;
    const initial = opening !== null && "last" in opening ? opening.last : null;
    let maxTerm = (opening?.term ?? 1) - 1;
    let hasElection = false;
    const kept = events.filter((event) => {
      const { isSequential, request = null, response, stage } = rpcOf(event) ?? {};
      if (request === null) return true;
      const key = `${request.term} ${request.from}`;
      const isVote = "last" in request;
      // A failed call takes seconds to return, so it can come from any earlier test.
      if (stage === "failed" && !isSequential && earlier.size > 0) return false;
      const isAtStart = request.type !== "Append" || request.prev.index <= 1 || response?.verdict !== true;
      // A first leader may need no election.
      if (initial === null && request.term === opening?.term && isAtStart) earlier.delete(key);
      // A new cluster may need several terms for its first election.
      const mayBeNew = !this.#isGo && "last" in request && request.last.term <= (initial?.term ?? 0);
      const isAhead = request.term > maxTerm + 1 && (stage === "returned" || !hasElection) && !mayBeNew;
      if (earlier.has(key) && (isAhead || (!isVote && !hasElection && this.#isGo))) return false;
      if (senders.size === 0) this.#opening = request;
      senders.add(key);
      maxTerm = Math.max(maxTerm, request.term);
      hasElection ||= isVote;
      return true;
    });
    if (senders.size > 0) this.#earlier = senders;
    return kept;
  }
}

/** The events of one test, with its RPCs replaced by messages. */
class Translation {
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
    this.#rpcs.forEach((rpc, at) => {
      const { from, id, request, response, stage, to } = rpc;
      const asked = this.#pairings[at]?.at ?? -1;
      if (response !== null && asked >= 0 && !this.#possibleDuplicates.has(at)) {
        // A handler may drop a request, so only an id ties it to a refusal of a later term.
        const isCertain = id !== undefined || response.term <= (this.#rpcs.get(asked).request?.term ?? 0);
        if (isCertain && !this.#pairings[at]?.hasCopies) this.#responses[asked] = at;
      }
      if (request !== null) this.#asked.add(`${from} ${to} ${request.term} ${"last" in request}`);
      if (stage === "sent" && id !== undefined && !this.#sends.has(keyOf(rpc))) {
        this.#sends.set(keyOf(rpc), this.#lines.get(at));
      }
    });
    let next = 0;
    const start = packer.events.length;
    for (const event of logged) {
      for (const one of event.happened.kind === "rpc" ? this.#translate(event, next++) : [event]) packer.push(one);
    }
    this.events = packer.events.slice(start);
  }

  #translate({ at: time, line }: LogEvent, at: number): readonly LogEvent[] {
    const rpc = this.#rpcs.get(at);
    const { from, gap, isIncomplete, isSequential, request, response, stage, to } = rpc;
    const event = (node: number, happened: Happened): LogEvent => ({ node, at: time, line, happened });
    if (request === null) return response === null ? [] : this.#translateResponse(at, response, event);
    const isAfterCall = (stage === "failed" || stage === "returned") && !isSequential;
    const remarks = [
      ...(this.#changes.get(at) ?? []).map((possibleChange) => event(0, { kind: "possibleChange", possibleChange })),
      ...isIncomplete ? [unreadable(line)] : [],
      ...[isAfterCall ? "afterCall" as const : gap].flatMap((gap) =>
        gap === undefined ? [] : [event(0, { kind: "gap", gap })]
      ),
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
      const index = request.type === "Append" && !granted
        ? request.prev.index
        : isChunk
        ? 0
        : Math.max(acked, endOf(request));
      const { from, term, to } = header;
      return { type: "AppendResponse", from, to, term, index, hint: granted ? O.none : REJECTED };
    }
  }
}
