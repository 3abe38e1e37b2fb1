// Reads the RPCs of any implementation by the fields of the Raft paper's Figure 2.
//
// A response in the paper names neither its request nor an index. So it is paired with the request on the same line, or
// with the request whose id it repeats, and takes its term and acknowledged index from there.
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../../core/configuration.ts";
import {
  type Bytes,
  type Entry,
  entryAt,
  type EntryId,
  NO_BYTES,
  type NodeId,
  proposal,
} from "../../../../core/entry.ts";
import type { Append, InstallSnapshot, PeerMessage } from "../../../../core/message.ts";
import { LeftOut } from "../../recording/payload.ts";
import { requestOfOldTerm } from "../../checks/safety/figure_2.ts";
import { type Fields, type FieldValue, MALFORMED, type Reading, saysSent, type Struct, textField } from "./fields.ts";
import { TIMESTAMP } from "./timestamp.ts";

/** The normalized names that implementations give to each field. */
const NAMES = {
  term: ["term", "currentterm", "leaderterm", "candidateterm"],
  prevIndex: ["prevlogindex", "prevlogentry", "prevlogidx", "previndex", "previdx", "prelogindex", "previouslogindex"],
  prevTerm: ["prevlogterm", "prevterm", "prelogterm", "previouslogterm"],
  entries: ["entries", "logentries", "logs", "log"],
  commit: [
    "leadercommit",
    "leadercommitindex",
    "leadercommitidx",
    "commitindex",
    "committedindex",
    "commitidx",
    "commit",
  ],
  lastIndex: ["lastlogindex", "lastlogidx", "lastindex"],
  lastTerm: ["lastlogterm", "lastterm"],
  snapshotIndex: [
    "lastincludedlogindex",
    "lastincludedindex",
    "lastincludeindex",
    "lastsnapshotindex",
    "snapshotindex",
  ],
  snapshotTerm: ["lastincludedlogterm", "lastincludedterm", "lastincludeterm", "lastsnapshotterm", "snapshotterm"],
  granted: ["votegranted", "granted", "votegrant"],
  success: ["success", "succeeded"],
  sender: ["leaderid", "candidateid", "leader", "candidate"],
  from: ["from", "src", "source", "sender"],
  to: ["to", "dest", "dst", "receiver", "node", "server", "me"],
  response: ["response", "reply", "resp", "res", "result"],
  id: ["msgid", "requestid", "rpcid"],
  replyTo: ["inreplyto", "replyto", "requestid", "rpcid"],
  type: ["rpc", "type", "method"],
  payload: ["command", "cmd", "op", "data", "value", "payload"],
} as const;

/** Every line that is read has one of these words. The test keeps unrelated lines cheap. */
export const FIGURE_2_WORDS =
  /log[_-]?term|(?:prev|last|snapshot|included?)[_-]?term|grant|succe|reply[_-]?to|append[_-]?entries|request[_-]?vote|install[_-]?snap|"(?:response|reply)":/i;
const RPC_NAME = /append[_-]?entries|request[_-]?(?:pre[_-]?)?vote|install[_-]?snapshot/i;
const FAILED_CALL = /\} (?:\w{1,20}[=:] ?)?(?:<nil>|null|None)|\berr(?:or)?[=:] ?(?!<nil>)\S/;
const ARROW = /([\w.:-]{0,255}\w)\]? ?(->|=>|→|<-) ?\[?(\w[\w.:-]{0,255})/;
const NUMBERED_NODE = /(?:(?<![A-Z\d])S|\b[Nn]|\b(?:[Ss]erver|[Nn]ode|[Pp]eer|me|to)[ _=:#-]?[SNn]?)(\d{1,6})\b/g;

/** How deep a logger or an envelope may nest an RPC. */
const MAX_ENVELOPES = 3;
/** The number of requests that are remembered for pairing, in each of two generations. */
const MAX_PENDING = 50_000;
/** A payload that the log does not show. It matches any other payload. */
const UNKNOWN_PAYLOAD: Bytes = new LeftOut(0, O.none);
const UTF_8 = new TextEncoder();

type Kind = "append" | "vote" | "snapshot" | "response";

/** A struct with Figure 2 fields, and the structs around it, outermost first and itself last. */
interface Part {
  readonly kind: Kind;
  readonly fields: Fields;
  readonly envelopes: readonly Fields[];
  readonly start: number;
}

interface Route {
  readonly from: NodeId;
  readonly to: NodeId;
  /** Whether the text around the RPC shows that its sender wrote the line. */
  readonly isFromSender: boolean;
}

/** What one follower acknowledged in one leader's term, to detect lines that are missing or out of order. */
interface Progress {
  /** The highest index that it acknowledged as a previous entry, and that was sent to it in a successful call. */
  confirmed: number;
  received: number;
  /** The lowest index after `received` that a failed call carried. */
  uncertain: number;
}

export class Figure2Reader {
  hasInexactTerms = false;
  readonly #idOf: (name: string) => NodeId;
  #pending = [new Map<string, PeerMessage>(), new Map<string, PeerMessage>()];
  #progress = new Map<string, Progress>();
  /** The highest index that any append or snapshot showed. */
  #maxIndex = 0;
  #maxTerm = 0;
  #hasElection = false;
  /** The `term sender` pairs of this test and of the previous one. */
  #senders = new Set<string>();
  #earlierSenders = new Set<string>();
  /** What the current line shows to be missing or out of order, and whether the line itself lacks a field. */
  #gap: string | null = null;
  #isIncomplete = false;
  /** A program either prints an empty list of entries or omits it. If a log has both, an append has lost its entries. */
  readonly #emptyLists = new Set<"printed" | "omitted">();
  /** For the lines that hold a whole call: their number, their receivers, and how often the receiver changes. */
  readonly #calls = { count: 0, receivers: new Set<NodeId>(), latest: 0, runs: 0 };

  constructor(idOf: (name: string) => NodeId) {
    this.#idOf = idOf;
  }

  /** The handlers' lines of one node, or of one node after the other, do not show what came first. */
  get gap(): string | null {
    const { count, receivers: { size }, runs } = this.#calls;
    if (this.#emptyLists.size > 1) return "an append does not show its entries";
    if (size === 1) return "it has the calls to only one node";
    const isGrouped = runs === size && count > 2 * size;
    return isGrouped ? "its calls are grouped by receiver; sort all nodes' lines into one file by time" : null;
  }

  /** Call when the next test begins. */
  startCluster(): void {
    if (this.#senders.size > 0) this.#earlierSenders = this.#senders;
    this.#senders = new Set();
    this.#progress = new Map();
    this.#maxIndex = this.#maxTerm = 0;
    this.#hasElection = false;
  }

  /** Returns null if `structs` hold no RPC. Throws {@linkcode MALFORMED} for an RPC that is only partly understood. */
  read(text: string, structs: readonly Struct[], line: number): readonly Reading[] | null {
    [this.#gap, this.#isIncomplete] = [null, false];
    const readings = this.#read(text, structs, line);
    if (readings === null || readings.length === 0) return readings;
    if (this.#isIncomplete) return [...readings, { node: 0, happened: { marker: "unreadable" } }];
    return this.#gap === null ? readings : [...readings, { node: 0, happened: { gap: this.#gap } }];
  }

  #read(text: string, structs: readonly Struct[], line: number): readonly Reading[] | null {
    const parts = structs.flatMap(({ fields, start }) => findParts(fields, [], start));
    const [request, second] = parts.filter(({ kind }) => kind !== "response");
    if (second !== undefined || parts.length > (request === undefined ? 1 : 2)) throw MALFORMED;
    const first = request ?? parts[0];
    if (first === undefined) {
      const isCall = structs.length > 1 && RPC_NAME.test(text) && pick(structs[0].fields, NAMES.term) !== undefined;
      if (isCall || structs.some(({ fields }) => holdsRpc(fields, 0))) throw MALFORMED;
      return null;
    }
    const prefix = text.slice(Math.max(0, structs[0].start - 500), structs[0].start).replace(TIMESTAMP, "");
    if (request === undefined) return this.#readResponse(first, prefix, line);
    const route = this.#routeOf(request, prefix);
    const message = this.#translateRequest(request, route, prefix);
    const slot = request.envelopes.map((fields) => pick(fields, NAMES.response)).find((values) => values !== undefined);
    const following = structs.find(({ start }) => start > request.start)?.fields;
    const isAnswer = message.type === "InstallSnapshot" || (following !== undefined && hasVerdict(following));
    const response = parts.find(({ kind }) => kind === "response")?.fields ??
      [slot?.[0], isAnswer ? following : undefined].find((value) => value instanceof Map);
    const outcome = lookUp(request.envelopes, ["ok"]) ?? /\bok[=:] ?(true|false)\b/.exec(text)?.[1];
    const hasFailed = outcome === "false" || slot?.length === 0 || (response === undefined && FAILED_CALL.test(text)) ||
      (route.isFromSender && response !== undefined && integer(response, NAMES.term) === 0 && !isPositive(response));
    const isAfterCall = hasFailed || outcome !== undefined;
    if (this.#isLeftOver(message, isAfterCall, hasFailed && !isHashicorp(request.fields))) return [];
    // hashicorp/raft makes one call at a time to each follower, so its lines keep their order.
    if (isAfterCall && !isHashicorp(request.fields)) this.#markGap("the sender logs each call only after the reply");
    if (message.type === "Append" || message.type === "InstallSnapshot") {
      this.#checkOrder(message, hasFailed, response !== undefined && isPositive(response));
    }
    if (hasFailed) {
      return [
        { node: route.from, happened: { sent: message } },
        { node: route.from, happened: { remark: { type: "unreachable", peer: route.to } } },
      ];
    }
    if (response !== undefined) {
      const calls = this.#calls;
      if (calls.latest !== route.to) calls.runs++;
      calls.receivers.add(calls.latest = route.to);
      calls.count++;
      const reply = answer(message, response, request.fields);
      return [delivery(message), delivery(reply), ...checkTerms(message, response, line)];
    }
    const id = lookUp(request.envelopes, NAMES.id);
    // In a log of whole calls, a request alone has lost its response.
    if (id === undefined && this.#calls.count > 0 && !saysSent(prefix)) throw MALFORMED;
    if (following !== undefined && pick(following, NAMES.term) !== undefined) throw MALFORMED;
    if (id !== undefined) this.#remember(`${route.from} ${route.to} ${id}`, message);
    return [saysSent(prefix) ? { node: route.from, happened: { sent: message } } : delivery(message)];
  }

  #readResponse({ envelopes, fields }: Part, prefix: string, line: number): readonly Reading[] {
    const [from, to] = [NAMES.from, NAMES.to].map((names) => this.#nodeOf(lookUp(envelopes, names), envelopes));
    if (envelopes.some(hasRequest)) throw MALFORMED;
    const key = `${to} ${from} ${lookUp(envelopes, NAMES.replyTo)}`;
    const request = this.#pending[0].get(key) ?? this.#pending[1].get(key);
    const message = request === undefined ? this.#unpairedAnswer(fields, from, to) : answer(request, fields, null);
    const reading = saysSent(prefix) ? { node: from, happened: { sent: message } } : delivery(message);
    return request === undefined ? [reading] : [reading, ...checkTerms(request, fields, line)];
  }

  #unpairedAnswer(fields: Fields, from: NodeId, to: NodeId): PeerMessage {
    // In a log of whole calls, a response alone has lost its request.
    if (pick(fields, NAMES.term) === undefined || this.#calls.count > 0) throw MALFORMED;
    const header = { from, to, term: integer(fields, NAMES.term) };
    this.hasInexactTerms = true;
    if (pick(fields, NAMES.granted) !== undefined) {
      const type = isPreVote([fields], "") ? "RequestPreVoteResponse" : "RequestVoteResponse";
      return { type, ...header, granted: isPositive(fields) };
    }
    if (pick(fields, NAMES.success) === undefined) throw MALFORMED;
    const index = fields.has("matchindex") ? integer(fields, ["matchindex"]) : 0;
    if (!isPositive(fields)) {
      return { type: "AppendResponse", ...header, index: 0, hint: O.some({ index: 0, term: 0 }) };
    }
    if (!fields.has("matchindex")) {
      this.#markGap("a response has no request on its line, no request id and no matchIndex");
    }
    return { type: "AppendResponse", ...header, index, hint: O.none };
  }

  #routeOf({ envelopes, fields }: Part, prefix: string): Route {
    const sender = lookUp([fields], NAMES.sender);
    const [, left, arrow, right] = ARROW.exec(prefix) ?? [];
    let from: string | undefined = lookUp(envelopes, NAMES.from) ?? (arrow === "<-" ? right : left);
    let to: string | undefined = lookUp(envelopes, NAMES.to) ?? (arrow === "<-" ? left : right);
    let isFromSender = arrow !== undefined && arrow !== "<-";
    // `S2` in the prefix and `LeaderId:2` in the request are the same node.
    const isNumbered = /^\d+$/.test(sender ?? "") && lookUp(envelopes, NAMES.from) === undefined;
    if (to === undefined) {
      const beforeRpc = /([\w.:-]{0,255}\w)\]?:? $/.exec(prefix.slice(0, Math.max(0, prefix.search(RPC_NAME))))?.[1];
      const numbers = Array.from(prefix.matchAll(NUMBERED_NODE), ([, number]) => number);
      const isName = isNumbered ? /^\d+$/ : /^(?![A-Za-z]{3,}$)(?!.*\.go\b)/;
      const named = isNumbered && numbers.length > 0 ? numbers : isName.test(beforeRpc ?? "none") ? [beforeRpc] : [];
      to = named.find((name) => name !== sender) ?? named[0];
      isFromSender = named.length > 1 && named[0] === sender;
    }
    from ??= isHashicorp(fields) ? hashicorpSender(fields) : sender;
    if (isNumbered) [from, to] = [from, to].map((name) => name?.replace(/^[A-Za-z]+[-_]?(\d+):?$/, "$1"));
    const route = { from: this.#nodeOf(from, envelopes), to: this.#nodeOf(to, envelopes), isFromSender };
    // A sender that never sets its id appears to call itself.
    if (route.from === route.to) throw MALFORMED;
    return route;
  }

  #nodeOf(name: string | undefined, envelopes: readonly Fields[]): NodeId {
    if (name === undefined || !/^[^\s\p{C}]{1,255}$/u.test(name)) throw MALFORMED;
    const group = lookUp(envelopes, ["group", "gid"]);
    return this.#idOf((group === undefined ? "" : `${group.replace(/\W/g, "")}/`) + name.replace(/:$/, ""));
  }

  #translateRequest({ envelopes, fields, kind }: Part, { from, to }: Route, prefix: string): PeerMessage {
    const header = { from, to, term: integer(fields, NAMES.term) };
    if (kind === "vote") {
      const type = isPreVote(envelopes, prefix) ? "RequestPreVote" : "RequestVote";
      return { type, ...header, last: this.#position(fields, NAMES.lastIndex, NAMES.lastTerm), transfer: false };
    }
    if (kind === "snapshot") {
      const last = isHashicorp(fields)
        ? this.#position(fields, NAMES.lastIndex, NAMES.lastTerm)
        : this.#position(fields, NAMES.snapshotIndex, NAMES.snapshotTerm);
      return { type: "InstallSnapshot", ...header, snapshot: { ...last, configuration: NO_MEMBERS, data: NO_BYTES } };
    }
    const prev = this.#position(fields, NAMES.prevIndex, NAMES.prevTerm);
    const listed = pick(fields, NAMES.entries);
    if (!listed?.length) this.#emptyLists.add(listed === undefined ? "omitted" : "printed");
    const mayHaveEntries = this.#emptyLists.has("printed") ||
      [...fields].some(([name, [value]]) => value instanceof Map && name !== "rpcheader");
    this.#isIncomplete = pick(fields, NAMES.commit) === undefined || (listed === undefined && mayHaveEntries);
    const commit = integer(fields, NAMES.commit);
    const entries = this.#entriesOf(fields, header.term);
    return isHashicorp(fields) && prev.index + entries.length + commit === 0
      ? { type: "Heartbeat", ...header, commit, read: O.none }
      : { type: "Append", ...header, prev, entries, commit };
  }

  #position(fields: Fields, index: readonly string[], term: readonly string[]): EntryId {
    if (signed(fields, index) < 0) this.#markGap("indexes start at 0");
    return { index: integer(fields, index), term: integer(fields, term) };
  }

  #entriesOf(request: Fields, leaderTerm: number): readonly Entry[] {
    const values = pick(request, NAMES.entries) ?? [];
    const first = signed(request, NAMES.prevIndex) + 1;
    const structs = values.filter((value) => value instanceof Map);
    // A brace in an unquoted command breaks the list into pieces.
    if (structs.length > 0 && structs.length < values.length) throw MALFORMED;
    const terms = structs.map((entry) => integer(entry, ["term", "logterm"]));
    // If the request shares memory with the log, a later leader's entries may have replaced the ones that were sent.
    const isIntact = terms.every((term, i) => term <= leaderTerm && term >= (terms[i - 1] ?? 0));
    // The handler may have trimmed the entries, or their index may count something else.
    const isInPlace = structs.every((entry, i) => [0, first + i].includes(integer(entry, ["logindex", "index"])));
    const entries = values.map((entry, i): Entry => {
      if (!(entry instanceof Map) || !isIntact || !isInPlace || terms[i] === 0) {
        this.#markGap(isInPlace ? "the terms of entries are not shown" : "entries do not follow the previous index");
        return entryAt(proposal(UNKNOWN_PAYLOAD), first + i, 0);
      }
      const isConfChange = isHashicorp(request) && /^5$|Configuration/.test(textField(entry, "type") ?? "");
      return entryAt(proposal(payloadOf(entry), isConfChange ? "confChange" : "normal"), first + i, terms[i]);
    });
    return entries.filter(({ index }) => index > 0);
  }

  /** Goroutines of a finished test may still log during the next one. */
  #isLeftOver({ from, term, type }: PeerMessage, isAfterCall: boolean, hasFailed: boolean): boolean {
    const key = `${term} ${from}`;
    const isVote = type === "RequestVote" || type === "RequestPreVote";
    const isAhead = term > this.#maxTerm + 1 && (isAfterCall || !this.#hasElection);
    // A failed call takes seconds to return, so it can come from any earlier test.
    if (hasFailed && this.#earlierSenders.size > 0) return true;
    if (this.#earlierSenders.has(key) && (isAhead || (!isVote && !this.#hasElection))) return true;
    this.#senders.add(key);
    this.#maxTerm = Math.max(this.#maxTerm, term);
    this.#hasElection ||= isVote;
    return false;
  }

  /** Marks the log as partial if it shows that lines are missing or out of order. */
  #checkOrder(message: Append | InstallSnapshot, hasFailed: boolean, hasSucceeded: boolean): void {
    const key = `${message.term} ${message.from} ${message.to}`;
    const progress = this.#progress.get(key) ?? { confirmed: 0, received: 0, uncertain: Infinity };
    this.#progress.set(key, progress);
    const isAppend = message.type === "Append";
    const prev = isAppend ? message.prev.index : 0;
    const last = isAppend ? prev + message.entries.length : message.snapshot.index;
    if (last > prev) this.#maxIndex = Math.max(this.#maxIndex, last);
    // Index 1 may be a bootstrap entry, which is never sent.
    if (isAppend && Math.min(message.commit, prev) > Math.max(1, this.#maxIndex)) {
      this.#markGap("committed entries were never sent");
    }
    if (hasFailed && last > Math.max(prev, progress.received)) {
      progress.uncertain = Math.min(progress.uncertain, Math.max(prev, progress.received) + 1);
    }
    if (hasFailed || (isAppend && !hasSucceeded)) return;
    if (prev >= progress.uncertain) this.#markGap("a failed call may have been delivered");
    progress.confirmed = Math.max(progress.confirmed, prev);
    if (last === prev || last <= progress.received) return;
    if (isAppend && prev < progress.confirmed) this.#markGap("an append is logged after a later one");
    progress.received = last;
    progress.uncertain = Infinity;
  }

  #remember(key: string, request: PeerMessage): void {
    if (this.#pending[0].size === MAX_PENDING) this.#pending = [new Map(), this.#pending[0]];
    this.#pending[0].set(key, request);
  }

  #markGap(reason: string): void {
    this.#gap ??= reason;
  }
}

function findParts(fields: Fields, outer: readonly Fields[], start: number): readonly Part[] {
  const envelopes = [...outer, fields];
  const kind = kindOf(fields);
  if (kind !== null) return [{ kind, fields, envelopes, start }];
  if (outer.length === MAX_ENVELOPES) return [];
  return [...fields.values()].flatMap(([value]) => value instanceof Map ? findParts(value, envelopes, start) : []);
}

function kindOf(fields: Fields): Kind | null {
  const has = (names: readonly string[]): boolean => pick(fields, names) !== undefined;
  // Other programs also report a success, but not a vote.
  if (fields.has("votegranted")) return "response";
  if (!has(NAMES.term)) return null;
  if (hasVerdict(fields)) return "response";
  if (has(NAMES.prevIndex) && has(NAMES.prevTerm)) return "append";
  if (fields.has("inreplyto")) return "response";
  const hasLast = has(NAMES.lastIndex) && has(NAMES.lastTerm);
  const isNamed = (name: RegExp): boolean => name.test(lookUp([fields], NAMES.type) ?? "");
  // A dump of a node's state has such fields too, and also a vote or a commit index.
  const hasCandidate = fields.has("candidateid") || fields.has("candidate") || isHashicorp(fields);
  if (fields.has("votedfor") || (has(NAMES.commit) && !hasCandidate && !has(NAMES.sender))) return null;
  if (fields.has("snapshotversion") || (has(NAMES.snapshotIndex) && has(NAMES.snapshotTerm))) return "snapshot";
  return hasLast && !isNamed(/snap/i) && (hasCandidate || isNamed(/vote/i) || fields.size === 3) ? "vote" : null;
}

/** Whether an envelope calls its content a Raft RPC, or has a response with a term. */
function holdsRpc(fields: Fields, depth: number): boolean {
  const response = pick(fields, NAMES.response)?.[0];
  return RPC_NAME.test(lookUp([fields], NAMES.type) ?? "") ||
    (response instanceof Map && response.has("term") && hasRequest(fields)) ||
    (depth < MAX_ENVELOPES &&
      [...fields.values()].some(([value]) => value instanceof Map && holdsRpc(value, depth + 1)));
}

function hasRequest(envelope: Fields): boolean {
  return envelope.has("request") || envelope.has("args");
}

function hasVerdict(fields: Fields): boolean {
  return (pick(fields, NAMES.granted) ?? pick(fields, NAMES.success)) !== undefined;
}

/** A positive response with a higher term than its request proves that the receiver obeyed an outdated request. */
function checkTerms(request: PeerMessage, response: Fields, line: number): readonly Reading[] {
  const term = integer(response, NAMES.term);
  if (term <= request.term || !isPositive(response) || (request.type !== "Append" && request.type !== "RequestVote")) {
    return [];
  }
  return [{ node: request.to, happened: { violation: requestOfOldTerm(request, term, line) } }];
}

/** The response to `request`. A positive one counts for the request's term, whichever term it carries. */
function answer(request: PeerMessage, response: Fields, requestFields: Fields | null): PeerMessage {
  const term = integer(response, NAMES.term);
  if (!hasVerdict(response) && request.type !== "InstallSnapshot") throw MALFORMED;
  const granted = hasVerdict(response) ? isPositive(response) : term <= request.term;
  const header = { from: request.to, to: request.from, term: granted ? request.term : term };
  const ack = (index: number): PeerMessage => ({
    type: "AppendResponse",
    ...header,
    index,
    hint: granted ? O.none : O.some({ index: 0, term: 0 }),
  });
  switch (request.type) {
    case "RequestVote":
      return { type: "RequestVoteResponse", ...header, granted };
    case "RequestPreVote":
      return { type: "RequestPreVoteResponse", ...header, granted };
    case "Append":
      return ack(granted ? request.entries.at(-1)?.index ?? request.prev.index : request.prev.index);
    case "InstallSnapshot":
      return ack(requestFields !== null && lookUp([requestFields], ["done"]) === "false" ? 0 : request.snapshot.index);
    default:
      return { type: "HeartbeatResponse", ...header, read: O.none };
  }
}

function delivery(message: PeerMessage): Reading {
  return { node: message.to, happened: { message } };
}

function isHashicorp(fields: Fields): boolean {
  return fields.has("protocolversion") || fields.has("rpcheader") || fields.has("prevlogentry");
}

/** hashicorp/raft sends its id as bytes: base64 in JSON, and a list of numbers in `%+v`. */
function hashicorpSender(fields: Fields): string | undefined {
  const header = fields.get("rpcheader")?.[0];
  const values = pick(header instanceof Map ? header : fields, ["id"]) ?? pick(fields, NAMES.sender) ?? [];
  if (values.length > 1) return String.fromCharCode(...values.slice(0, 255).map(Number));
  try {
    return typeof values[0] === "string" ? atob(values[0]) : undefined;
  } catch {
    return undefined;
  }
}

function isPreVote(envelopes: readonly Fields[], prefix: string): boolean {
  const request = envelopes[envelopes.length - 1];
  return /pre[_-]?vote/i.test(prefix + envelopes.map((fields) => lookUp([fields], NAMES.type)).join()) ||
    /^true$/i.test(lookUp(envelopes, ["prevote", "isprevote"]) ?? "") ||
    (isHashicorp(request) && !request.has("candidate") && !request.has("leadershiptransfer"));
}

function isPositive(response: Fields): boolean {
  const verdict = lookUp([response], [...NAMES.granted, ...NAMES.success]) ?? "false";
  if (!/^(?:true|false|0|1)$/i.test(verdict)) throw MALFORMED;
  return /^(?:true|1)$/i.test(verdict);
}

/** Other fields of an entry, such as a time or a flag, may differ between its copies. */
function payloadOf(entry: Fields): Bytes {
  const values = pick(entry, NAMES.payload);
  if (values === undefined) return UNKNOWN_PAYLOAD;
  if (values.length === 1 && values[0] instanceof Uint8Array) return values[0];
  const text = values.map(canonical).join(" ");
  // Each process has its own addresses.
  return /\b0x[\da-f]{6}/.test(text) ? UNKNOWN_PAYLOAD : UTF_8.encode(text);
}

/** Text that is the same for equal values, whatever the order of their fields and the form of the empty ones. */
function canonical(value: FieldValue): string {
  if (!(value instanceof Map)) return typeof value === "string" ? value : new TextDecoder().decode(value);
  const fields = [...value].map(([name, values]) => `${name}:${values.map(canonical).join(" ")}`);
  return `{${fields.filter((field) => !field.endsWith(":")).sort().join(" ")}}`;
}

function pick(fields: Fields, names: readonly string[]): readonly FieldValue[] | undefined {
  for (const name of names) if (fields.has(name)) return fields.get(name);
  return undefined;
}

/** The first scalar under one of `names`, searching from the outermost struct. */
function lookUp(structs: readonly Fields[], names: readonly string[]): string | undefined {
  for (const fields of structs) {
    const value = pick(fields, names)?.[0];
    if (value !== undefined && !(value instanceof Map)) return canonical(value).replace(/^'(.*)'$/, "$1");
  }
  return undefined;
}

function signed(fields: Fields, names: readonly string[]): number {
  const [value = "0"] = pick(fields, names) ?? [];
  if (typeof value !== "string" || !/^(?:-?\d{1,15}|None)$/.test(value)) throw MALFORMED;
  return value === "None" ? 0 : Number(value);
}

/** Many implementations write -1 for "none". */
function integer(fields: Fields, names: readonly string[]): number {
  return Math.max(0, signed(fields, names));
}
