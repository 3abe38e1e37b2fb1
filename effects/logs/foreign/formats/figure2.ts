// Reads the RPC on one line of any implementation's log, by the fields of the Raft paper's Figure 2.
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../../core/configuration.ts";
import {
  type Bytes,
  entryAt,
  type EntryId,
  NO_BYTES,
  NO_ENTRIES,
  type NodeId,
  proposal,
} from "../../../../core/entry.ts";
import type { Append, Header } from "../../../../core/message.ts";
import { isInstance } from "../../../base/realm.ts";
import { LeftOut } from "../../../wire/left_out.ts";
import { NodeNames } from "../../events/log_event.ts";
import { cached } from "../../../base/collections/cached.ts";
import { type Fields, type FieldValue, MALFORMED, saysSent, type Struct, textField, utf8Of } from "./fields.ts";
import { laterVerdictOf, withFlatSnapshot, withLaterTerm } from "./later_names.ts";
import {
  type LoggedRpc,
  type RpcForm,
  type RpcRequest,
  type RpcResponse,
  withoutPosition,
} from "../../events/logged_rpc.ts";
import { canonical, isNull, LATER_NAMES, lookUp, NAMES, type Names, natural, pick, signed } from "./rpc_fields.ts";
import { TIMESTAMP } from "./timestamp.ts";
import { orNull } from "../../../base/or_null.ts";

/** A line with one of these words may be an RPC in any form. The test keeps unrelated lines cheap. */
export const FIGURE_2_WORDS =
  /log[_-]?term|(?:prev|last|snapshot|included?)[_-]?term|grant|succe|reply[_-]?to|append[_-]?entries|request[_-]?vote|install[_-]?snap|"(?:response|reply)":/i;
const RPC_NAME = /append[_-]?entries|request[_-]?(?:pre[_-]?)?vote|install[_-]?snapshot/i;
const RESPONSE_NAME = /(?:append|vote|snapshot|heartbeat|log)\w{0,9}?[_-]?(?:res(?:p|ponse|ult)?|reply|ack|ok)\b/i;
/** Some implementations answer any message of an old term with a message that has nothing but their own term. */
const REJECTION_NAME = /reject|(?:invalid|stale|old)[_-]?term/i;
const VOTE_REQUEST_NAME = /request[_-]?vote|vote[_-]?req/i;
const FAILED_CALL = /\} (?:\w{1,20}[=:] ?)?(?:<nil>|null|None)|\berr(?:or)?[=:] ?(?!<nil>)\S/;
const ARROW = /([\w.:-]{0,255}\w)\]? ?(->|=>|→|<-) ?\[?(\w[\w.:-]{0,255})/;
const NUMBERED_NODE = /(?:(?<![A-Z\d])S|\b[Nn]|\b(?:[Ss]erver|[Nn]ode|[Pp]eer|me|to)[ _=:#-]?[SNn]?)(\d{1,6})\b/g;
const NAMED_NODE = /\b(?:node|server|me)(?:_?id)?=([A-Za-z][\w.:-]{0,255})/i;
/** What Node and Deno print in place of the parts of an object that are nested too deeply or too long. */
const ELIDED = /^\[(?:Array|Object)\]$|^(?:Array|Object|\.\.\.)$/;

/** The words for a membership change in the type or the field names of an entry, and those that count in its data too. */
const CHANGE_NAME = /conf(?!l|irm)|cfg|member|voter|peers|servers|nodes|joint|cluster|learner/i;
const CHANGE_COMMAND =
  /(?:add|remove|promote|demote)[_ -]?(?:node|server|peer|member|voter|learner)|conf(?:ig)?[_-]?change|membership|voters/i;

/** How deep a logger or an envelope may nest an RPC. */
const MAX_ENVELOPES = 4;
/** A payload that the log does not show. It matches any other payload. */
const UNKNOWN_PAYLOAD: Bytes = new LeftOut(0, O.none);

type Kind = "append" | "heartbeat" | "vote" | "snapshot" | "response";

/** A struct with Figure 2 fields, and the structs around it, outermost first and itself last. */
interface Part {
  readonly kind: Kind;
  readonly fields: Fields;
  readonly envelopes: readonly Fields[];
  readonly start: number;
  /** Whether the struct is a part only with the names in `LATER_NAMES`. */
  readonly needsLaterNames?: boolean;
}

interface Route {
  readonly from: NodeId;
  readonly to: NodeId;
  /** Whether the text around the RPC shows that its sender wrote the line. */
  readonly isFromSender: boolean;
  readonly isSent: boolean;
}

type IdOf = (name: string) => NodeId;

/**
 * Returns null if `structs` hold no RPC. Throws {@linkcode MALFORMED} for an RPC that is only partly understood.
 * `termOffset` is added to every term.
 */
export function readRpc(text: string, structs: readonly Struct[], idOf: IdOf, termOffset: number): LoggedRpc | null {
  if (structs.length === 0 || structs.some(({ fields }) => isOtherCall(fields))) return null;
  const prefix = text.slice(Math.max(0, structs[0].start - 500), structs[0].start).replace(TIMESTAMP, "");
  const parts = partsOf(structs, prefix);
  const [request, second] = parts.filter(({ kind }) => kind !== "response");
  if (second !== undefined || parts.length > (request === undefined ? 1 : 2)) throw MALFORMED;
  const first = request ?? parts[0];
  if (first === undefined) {
    const isCall = structs.length > 1 && RPC_NAME.test(text) && pick(structs[0].fields, NAMES.term) !== undefined;
    if (isCall || structs.some(({ fields }) => holdsRpc(fields, 0))) throw MALFORMED;
    return null;
  }
  const { envelopes, fields } = first;
  const { from, isFromSender, isSent, to } = routeOf(first, prefix, idOf, structs.length === 1);
  const stage = isSent ? "sent" : "delivered";
  if (request === undefined) {
    if (envelopes.some((one) => pick(one, NAMES.request) !== undefined)) throw MALFORMED;
    const response = responseOf(fields, typeName(envelopes, prefix), termOffset);
    const id = lookUp(envelopes, NAMES.replyTo);
    return { form: formOf(structs) ?? "loose", from, to, request: null, response, id, stage };
  }
  if (isNull(pick(fields, NAMES.term)?.[0])) throw MALFORMED;
  const content = requestOf(request, { from, to, term: natural(fields, NAMES.term, termOffset) }, prefix, termOffset);
  const slot = envelopes.map((one) => pick(one, NAMES.response)).find((values) => values !== undefined);
  const following = structs.find(({ start }) => start > request.start)?.fields;
  const isAnswer = request.kind === "snapshot" || (following !== undefined && verdictOf(following) !== null);
  const answer = parts.find(({ kind }) => kind === "response")?.fields ?? structOfResponse(slot) ??
    (isAnswer ? following : undefined);
  const response = answer === undefined ? null : responseOf(answer, "", termOffset);
  if (response?.verdict === null && request.kind !== "snapshot" && request.kind !== "heartbeat") throw MALFORMED;
  const outcome = envelopes.map((one) => textField(one, "ok")).find(Boolean) ??
    /\bok[=:] ?(true|false)\b/.exec(text.slice(0, request.start))?.[1] ?? /\} ok[=:] ?(true|false)\b/.exec(text)?.[1];
  const hasFailed = outcome === "false" ||
    (response === null ? (slot !== undefined && isNull(slot[0])) || FAILED_CALL.test(text) : isFromSender &&
      response.term <= termOffset && !response.verdict);
  const isCall = hasFailed || response !== null;
  if (!isCall && following !== undefined && pick(following, NAMES.term) !== undefined) throw MALFORMED;
  const isEnvelope = slot !== undefined && envelopes.length > 1;
  // A literal with all fields is much faster than a spread, and there is one for every line.
  return {
    form: isCall ? (isEnvelope ? "envelope" : "call") : formOf(structs) === "message" ? "message" : "loose",
    from,
    to,
    response: hasFailed ? null : response,
    id: lookUp(envelopes, NAMES.id),
    stage: hasFailed ? "failed" : !isCall ? stage : outcome === undefined ? "delivered" : "returned",
    isSequential: isHashicorp(fields),
    lacksResponse: !isCall && envelopes.some((one) => pick(one, NAMES.request) !== undefined),
    request: content.request,
    isChunk: content.isChunk,
    isIncomplete: content.isIncomplete,
    noEntries: content.noEntries,
    omitsPrev: content.omitsPrev,
    omitsTerm: content.omitsTerm,
    hasNegativeTerm: content.hasNegativeTerm,
    entryKinds: content.entryKinds,
    gap: content.gap,
  };
}

/** The form that the outer fields of a line announce, even if the rest is not understood. */
export function formOf(structs: readonly Struct[]): RpcForm | null {
  const has = (names: Names): boolean => structs.some(({ fields }) => holds(fields, names, 0));
  if (has(NAMES.request) && has(NAMES.response)) return "envelope";
  return (has(NAMES.from) && (has(NAMES.to) || has(NAMES.self))) || (has(NAMES.to) && has(NAMES.sender))
    ? "message"
    : null;
}

function holds(fields: Fields, names: Names, depth: number): boolean {
  return pick(fields, names) !== undefined ||
    (depth < 1 && [...fields.values()].some(([value]) => value instanceof Map && holds(value, names, depth + 1)));
}

// ---- Kinds of structs ----

/** A transport that logs every call also logs those of clients, whose responses may have a term and a verdict. */
function isOtherCall(envelope: Fields): boolean {
  const [request] = pick(envelope, NAMES.request) ?? [];
  const hasRaftField = (fields: Fields): boolean =>
    fields.has("term") ||
    [...fields].some(([name, [value]]) =>
      /term|prev|last|leader|candidate|entries/.test(name) || (value instanceof Map && hasRaftField(value))
    );
  return request instanceof Map && pick(envelope, NAMES.response) !== undefined && !hasRaftField(request);
}

/** The parts on a line. One that needs later names yields to one that does not, and must say where it goes. */
function partsOf(structs: readonly Struct[], prefix: string): readonly Part[] {
  const parts: Part[] = [];
  structs.forEach(({ fields, start }, i) => parts.push(...findParts(fields, [], start, i === 0 ? prefix : "")));
  if (!parts.some(({ needsLaterNames }) => needsLaterNames)) return parts;
  const usual = parts.filter(({ needsLaterNames }) => !needsLaterNames);
  const needed = parts.filter((part) => !part.needsLaterNames || !usual.some((other) => haveSameRole(part, other)));
  // Otherwise the line is debug output, such as a node's state with `myTerm`.
  const first = needed.find(({ kind }) => kind !== "response") ?? needed[0];
  return first.needsLaterNames && !hasRoute(first, prefix, structs.length === 1) ? usual : needed;
}

function haveSameRole(a: Part, b: Part): boolean {
  return (a.kind === "response") === (b.kind === "response");
}

function findParts(raw: Fields, outer: readonly Fields[], start: number, label: string): readonly Part[] {
  const fields = withFlatPositions(withFlatArguments(raw));
  const envelopes = [...outer, fields];
  const kind = kindOf(fields, () => typeName(envelopes, label));
  if (kind !== null) return [{ kind, fields, envelopes, start }];
  // In an append whose other fields are unknown, an entry that has only a term would pass for a heartbeat.
  const entries = pick(withLaterTerm(fields), NAMES.term) && pick(fields, NAMES.entries)?.[0];
  const parts: Part[] = [];
  fields.forEach(([value], name) => {
    if (value instanceof Map && value !== entries && outer.length < MAX_ENVELOPES) {
      parts.push(...findParts(value, envelopes, start, name));
    }
  });
  const later = laterPart(fields, outer, start, label);
  if (later === null) return parts;
  // A struct with a message inside is an envelope, unless the inner struct is a detail such as `conflict: {term}`.
  return parts.every((part) => isVague(part) && !isVague(later) && haveSameRole(part, later)) ? [later] : parts;
}

/** Reads a struct that is no part under the usual names. */
function laterPart(usual: Fields, outer: readonly Fields[], start: number, label: string): Part | null {
  if (Object.values(LATER_NAMES).every((names) => pick(usual, names) === undefined)) return null;
  const name = typeName([...outer, usual], label);
  const renamed = withFlatPositions(withFlatArguments(withLaterTerm(usual)));
  // A dump of a node's state has a field `snapshot` too.
  const fields = /snap/i.test(name) && !RESPONSE_NAME.test(name) ? withFlatSnapshot(renamed) : renamed;
  const isResponse = pick(fields, NAMES.term) !== undefined && laterVerdictOf(fields) !== null &&
    !(pick(fields, NAMES.request)?.[0] instanceof Map) && !fields.has("votedfor");
  const kind = kindOf(fields, () => name) ?? (isResponse ? "response" : null);
  if (kind === null) return null;
  const part = { kind, fields, envelopes: [...outer, fields], start, needsLaterNames: true };
  // Inside a struct that has the message's term, `state: {myTerm}` is a remark.
  return isVague(part) && outer.some((one) => pick(one, NAMES.term) !== undefined) ? null : part;
}

/** Whether only the name of its type can show that a part is a message. */
function isVague({ fields, kind }: Part): boolean {
  if (kind !== "response") return kind === "heartbeat";
  return [NAMES.granted, NAMES.success, NAMES.reject, NAMES.match].every((names) =>
    pick(fields, names) === undefined
  ) &&
    verdictOf(fields) === null && laterVerdictOf(fields) === null;
}

/** Reads `{from, to, term, args: {…}}`, in which only the envelope has the term, as one struct. */
function withFlatArguments(fields: Fields): Fields {
  const content = pick(fields, NAMES.body)?.[0];
  const isSplit = content instanceof Map && pick(content, NAMES.term) === undefined &&
    pick(fields, NAMES.term) !== undefined && pick(fields, NAMES.response) === undefined;
  return isSplit ? new Map([...[...fields].filter(([, [value]]) => value !== content), ...content]) : fields;
}

/** Reads `prevLog: {index, term}` as `prevIndex` and `prevTerm`, and the last entry likewise. */
function withFlatPositions(fields: Fields): Fields {
  for (const side of ["prev", "last"] as const) {
    const position = pick(fields, NAMES[side])?.[0];
    if (!(position instanceof Map)) continue;
    const index = pick(position, NAMES.entryIndex);
    const term = position.get("term");
    if (index === undefined || term === undefined) continue;
    const others = [...fields].filter(([, [value]]) => value !== position);
    return new Map([...others, [`${side}index`, [...index]], [`${side}term`, term]]);
  }
  return fields;
}

/** What the line calls a struct: its type fields, and the text or the field name before it. */
function typeName(envelopes: readonly Fields[], label: string): string {
  return `${label} ${envelopes.map((fields) => lookUp([fields], NAMES.type) ?? "").join(" ")}`;
}

function kindOf(fields: Fields, name: () => string): Kind | null {
  const has = (names: Names): boolean => pick(fields, names) !== undefined;
  // JSON omits an undefined field, such as the term of an entry that does not exist.
  const hasOnly = (...others: readonly Names[]): boolean =>
    [...fields.keys()].every((field) => [...BARE_FIELDS, ...others].some((names) => names.has(field)));
  const hasPosition = (index: Names, term: Names): boolean =>
    has(index) && (has(term) || /^(?:0|-1)$/.test(lookUp([fields], index) ?? ""));
  // Other programs also report a success, but not a vote.
  if (fields.has("votegranted") || (fields.has("inreplyto") && (has(NAMES.term) || has(NAMES.success)))) {
    return "response";
  }
  if (!has(NAMES.term) || pick(fields, NAMES.request)?.[0] instanceof Map) return null;
  if (has(NAMES.granted) || has(NAMES.success)) return "response";
  if (hasPosition(NAMES.prevIndex, NAMES.prevTerm)) return "append";
  // A dump of a node's state has such fields too, and also a vote or a commit index.
  if (fields.has("votedfor")) return null;
  if (fields.has("snapshotversion") || (has(NAMES.snapshotIndex) && has(NAMES.snapshotTerm))) return "snapshot";
  if (verdictOf(fields) !== null || RESPONSE_NAME.test(name())) return "response";
  const hasLast = hasPosition(NAMES.lastIndex, NAMES.lastTerm);
  if (hasLast && has(NAMES.entries) && has(NAMES.commit) && has(NAMES.sender)) return "append";
  const isCandidate = fields.has("candidateid") || fields.has("candidate") || fields.has("cid") || isHashicorp(fields);
  // An undefined position, as at the start of a log, is omitted too.
  const hasEntries = pick(fields, NAMES.entries)?.[0] instanceof Map;
  if (hasEntries && has(NAMES.commit) && hasOnly(NAMES.entries) && /append/i.test(name())) return "append";
  if (has(NAMES.commit) && !isCandidate && !has(NAMES.sender)) return null;
  if (hasLast) {
    const isPlain = fields.size === 3 ||
      (has(NAMES.from) && !has(NAMES.sender) && !has(NAMES.type) && hasOnly(NAMES.lastIndex, NAMES.lastTerm));
    return !/snap/i.test(name()) && (isCandidate || /vote/i.test(name()) || isPlain) ? "vote" : null;
  }
  // A Raft that only elects leaders has no log positions. An unknown field could be one under another name.
  const isBare = [...fields].every(([field, values]) =>
    BARE_FIELDS.some((names) => names.has(field)) || (NAMES.entries.has(field) && isNull(values[0]))
  );
  if (!isBare) return null;
  if (REJECTION_NAME.test(name()) && has(NAMES.from)) return "response";
  if (isCandidate || (has(NAMES.from) && VOTE_REQUEST_NAME.test(name()))) return "vote";
  return /heartbeat|append/i.test(name()) || (has(NAMES.sender) && /^(?:request|args|req) /.test(name()))
    ? "heartbeat"
    : null;
}

const BARE_FIELDS = [NAMES.term, NAMES.sender, NAMES.from, NAMES.to, NAMES.type, NAMES.id, NAMES.commit];

/** Whether an envelope calls its content a Raft RPC, or has a response with a term. */
function holdsRpc(fields: Fields, depth: number): boolean {
  const response = pick(fields, NAMES.response)?.[0];
  return RPC_NAME.test(lookUp([fields], NAMES.type) ?? "") ||
    (response instanceof Map && response.has("term") && pick(fields, NAMES.request) !== undefined) ||
    (depth < MAX_ENVELOPES &&
      [...fields.values()].some(([value]) => value instanceof Map && holdsRpc(value, depth + 1)));
}

// ---- Nodes ----

function routeOf({ envelopes, fields, kind }: Part, prefix: string, idOf: IdOf, isOneWay: boolean): Route {
  const sender = lookUp([fields], kind === "response" ? NAMES.responder : NAMES.sender);
  const isSent = saysSent(prefix) || /\bdrop/i.test(prefix) ||
    /^(?:sen[dt]|out|tx$|drop)/i.test(lookUp(envelopes, NAMES.direction) ?? "");
  const [, left, arrow, right] = ARROW.exec(prefix) ?? [];
  const outer = envelopes.length > 1 ? envelopes.slice(0, -1) : envelopes;
  const self = lookUp(outer, NAMES.self) ?? NAMED_NODE.exec(prefix)?.[1];
  const peer = lookUp(outer, NAMES.peer);
  const named = lookUp(envelopes, NAMES.from);
  // Maelstrom's envelope always names both ends, and the ids in its body may differ from those names.
  if (named === undefined && envelopes.some((one) => one.has("dest") && one.has("body"))) throw MALFORMED;
  let from: string | undefined = named ?? (isSent ? self : peer) ?? (arrow === "<-" ? right : left);
  let to: string | undefined = lookUp(envelopes, NAMES.to) ?? (isSent ? peer : self) ?? (arrow === "<-" ? left : right);
  let isFromSender = arrow !== undefined && arrow !== "<-";
  // `S2` in the prefix and `LeaderId:2` in the request are the same node.
  const isNumbered = /^\d+$/.test(sender ?? "") && named === undefined;
  if (to === undefined) {
    const beforeRpc = /([\w.:-]{0,255}\w)\]?:? $/.exec(prefix.slice(0, Math.max(0, prefix.search(RPC_NAME))))?.[1];
    const numbers = Array.from(prefix.matchAll(NUMBERED_NODE), ([, number]) => number);
    const isName = isNumbered ? /^\d+$/ : /^(?![A-Za-z]{3,}$)(?!.*\.go\b)/;
    const names = isNumbered && numbers.length > 0 ? numbers : isName.test(beforeRpc ?? "none") ? [beforeRpc] : [];
    to = names.find((name) => name !== sender) ?? names[0];
    isFromSender = names.length > 1 && names[0] === sender;
  }
  from ??= isHashicorp(fields) ? hashicorpSender(fields) : sender;
  if (isNumbered) [from, to] = [from, to].map((name) => name?.replace(/^[A-Za-z]+[-_]?(\d+):?$/, "$1"));
  const group = lookUp(envelopes, NAMES.group);
  const nodeOf = (name: string | undefined): NodeId => {
    if (name === undefined) throw MALFORMED;
    return idOf(group === undefined ? nodeName(name) : `${group.replace(/\W/g, "")}/${nodeName(name)}`);
  };
  const route = { from: nodeOf(from), to: nodeOf(to), isFromSender, isSent };
  // A sender that never sets its id appears to call itself. One that names both ends may really do so.
  const namesBothEnds = named !== undefined || (isOneWay && arrow !== undefined);
  if (route.from === route.to && !namesBothEnds) throw MALFORMED;
  return route;
}

/** It uses ids of its own, because the log's `idOf` would add a node for each name. */
function hasRoute(part: Part, prefix: string, isOneWay: boolean): boolean {
  const names = new NodeNames();
  return orNull(() => routeOf(part, prefix, names.idOf, isOneWay)) !== null;
}

const nodeName = cached((text) => {
  if (!/^[^\p{C}]{1,255}$/u.test(text)) throw MALFORMED;
  return text.replace(/:$/, "");
});

function isHashicorp(fields: Fields): boolean {
  return fields.has("protocolversion") || fields.has("rpcheader") || fields.has("prevlogentry");
}

/** hashicorp/raft sends its id as bytes: base64 in JSON, and a list of numbers in `%+v`. */
function hashicorpSender(fields: Fields): string | undefined {
  const header = fields.get("rpcheader")?.[0];
  const values = (header instanceof Map ? header : fields).get("id") ?? pick(fields, NAMES.sender) ?? [];
  if (values.length > 1) return String.fromCharCode(...values.slice(0, 255).map(Number));
  return typeof values[0] === "string" ? decodedId(values[0]) : undefined;
}

const decodedId = cached((base64) => {
  try {
    return atob(base64);
  } catch {
    return undefined;
  }
});

// ---- Requests ----

type Content =
  & { readonly request: RpcRequest }
  & Pick<
    LoggedRpc,
    "entryKinds" | "gap" | "hasNegativeTerm" | "isChunk" | "isIncomplete" | "noEntries" | "omitsPrev" | "omitsTerm"
  >;

function requestOf({ envelopes, fields, kind }: Part, header: Header, prefix: string, termOffset: number): Content {
  const position = (indexNames: Names, termNames: Names): EntryId => {
    const index = signed(fields, indexNames);
    // Index -1 has no entry, although Python's log[-1] finds a term for it.
    return { index, term: index < 0 ? 0 : natural(fields, termNames, termOffset) };
  };
  const last = (): EntryId => position(NAMES.lastIndex, NAMES.lastTerm);
  // Only the whole log shows whether index 0 without a term is an empty log.
  const omitsTerm = (indexNames: Names, termNames: Names): boolean =>
    isNull(pick(fields, termNames)?.[0]) && lookUp([fields], indexNames) === "0";
  // A log with a placeholder may count it, and give no term for it.
  const hidesTerm = (indexNames: Names, termNames: Names, maxIndex: number): boolean =>
    isNull(pick(fields, termNames)?.[0]) && signed(fields, indexNames) > maxIndex;
  if (kind === "vote") {
    const isPreVote = saysPreVote(envelopes, prefix) ||
      (isHashicorp(fields) && !fields.has("candidate") && !fields.has("leadershiptransfer"));
    return {
      request: { type: isPreVote ? "RequestPreVote" : "RequestVote", ...header, last: last(), transfer: false },
      ...(pick(fields, NAMES.lastIndex) === undefined || hidesTerm(NAMES.lastIndex, NAMES.lastTerm, 1)) &&
        { gap: "noLastEntry" },
      omitsTerm: omitsTerm(NAMES.lastIndex, NAMES.lastTerm),
      ...signed(fields, NAMES.lastTerm) < 0 && { hasNegativeTerm: true },
    };
  }
  if (kind === "snapshot") {
    const end = isHashicorp(fields) ? last() : position(NAMES.snapshotIndex, NAMES.snapshotTerm);
    return {
      request: { type: "InstallSnapshot", ...header, snapshot: { ...end, configuration: NO_MEMBERS, data: NO_BYTES } },
      isChunk: /^false$/i.test(textField(fields, "done") ?? ""),
    };
  }
  const commit = signed(fields, NAMES.commit);
  const { from, term, to } = header;
  const heartbeat = { request: { type: "Heartbeat", from, to, term, commit, read: O.none } } as const;
  if (kind === "heartbeat") return heartbeat;
  const hasPrev = pick(fields, NAMES.prevIndex) !== undefined;
  if (hidesTerm(NAMES.prevIndex, NAMES.prevTerm, 1)) return withoutPosition(header);
  const omitsPrev = !hasPrev && pick(fields, NAMES.lastIndex) === undefined;
  // Without a position, only the commit index shows whether "none" is -1 or 0.
  const start = { index: Math.min(commit, 0), term: 0 };
  const prev = hasPrev ? position(NAMES.prevIndex, NAMES.prevTerm) : omitsPrev ? start : last();
  const listed = pick(fields, NAMES.entries)?.filter((value) => !isNull(value));
  const log = entriesOf(listed ?? [], prev, header.term, isHashicorp(fields), termOffset);
  const { entries, entryKinds, gap } = log;
  if (isHashicorp(fields) && prev.index + entries.length + commit === 0) return heartbeat;
  const hasOtherStruct = (): boolean =>
    [...fields].some(([name, [value]]) => value instanceof Map && name !== "rpcheader");
  return {
    request: { type: "Append", from, to, term, prev: log.prev, entries, commit },
    isIncomplete: pick(fields, NAMES.commit) === undefined || (listed === undefined && hasOtherStruct()),
    noEntries: listed === undefined ? "omitted" : listed.length === 0 ? "printed" : undefined,
    gap,
    omitsPrev,
    omitsTerm: omitsTerm(NAMES.prevIndex, NAMES.prevTerm),
    entryKinds,
  };
}

function entriesOf(
  values: readonly FieldValue[],
  written: EntryId,
  leaderTerm: number,
  hasEntryTypes: boolean,
  termOffset: number,
): Pick<Append, "entries" | "prev"> & Pick<LoggedRpc, "entryKinds" | "gap"> {
  if (values.length === 0) return { prev: written, entries: NO_ENTRIES };
  const structs = values.filter((value) => value instanceof Map).map(withNamedFields);
  const isElided = values.some((value) => !(value instanceof Map) && ELIDED.test(canonical(value)));
  // A brace in an unquoted command breaks the list into pieces.
  if (structs.length > 0 && structs.length < values.length) throw MALFORMED;
  if (isElided && values.some((value) => value !== "Object")) throw MALFORMED;
  const terms = structs.map((entry) => natural(entry, NAMES.entryTerm, termOffset));
  const indexes = structs.map((entry) => natural(entry, NAMES.entryIndex));
  // A log that counts from 1 may still say -1 or null for "none".
  const prev = written.index < 0 && indexes[0] === 1 ? { ...written, index: 0 } : written;
  // Some logs begin with a placeholder of term 0, and send it like any other entry.
  if (prev.term === 0 && terms[0] === 0 && pick(structs[0], NAMES.entryTerm) !== undefined && prev.index <= 0) {
    return entriesOf(values.slice(1), { index: prev.index + 1, term: 0 }, leaderTerm, hasEntryTypes, termOffset);
  }
  const first = prev.index + 1;
  // If the request shares memory with the log, a later leader's entries may have replaced the ones that were sent.
  const isIntact = terms.length === values.length &&
    terms.every((term, i) => term > 0 && term <= leaderTerm && term >= (terms[i - 1] ?? 0));
  // The handler may have trimmed the entries, or their index may count something else.
  const isInPlace = indexes.every((index, i) => index === 0 || index === first + i);
  if (!isIntact || !isInPlace) {
    const entries = values.map((_, i) => entryAt(proposal(UNKNOWN_PAYLOAD), first + i, 0));
    // An index that never changes counts something else.
    const { size } = new Set(indexes);
    const isRepeated = indexes[0] === first && size < indexes.length && (size > 1 || first > 1);
    const misplaced = isRepeated ? "repeatedEntries" : "misplacedEntries";
    const hasPlaceholder = structs.some((entry) => /^-\d/.test(lookUp([entry], NAMES.entryTerm) ?? ""));
    return { prev, entries, gap: hasPlaceholder ? "negativeEntryTerm" : isInPlace ? "noEntryTerms" : misplaced };
  }
  const entries = structs.map((entry, i) => {
    const isConfChange = hasEntryTypes && /^5$|Configuration/.test(textField(entry, "type") ?? "");
    return entryAt(proposal(payloadOf(entry), isConfChange ? "confChange" : "normal"), first + i, terms[i]);
  });
  const entryKinds = hasEntryTypes ? [] : structs.map(entryKindOf);
  return { prev, entries, ...entryKinds.some((kind) => kind !== null) && { entryKinds } };
}

function entryKindOf(entry: Fields): "change" | number | null {
  if (suggestsChange(entry)) return "change";
  const type = lookUp([entry], NAMES.entryType) ?? "";
  return /^\d{1,3}$/.test(type) ? Number(type) : null;
}

const namesChange = cached((name) => CHANGE_NAME.test(name) || CHANGE_COMMAND.test(name));

function suggestsChange(fields: Fields): boolean {
  for (const [name, [value]] of fields) {
    if (isNull(value) || (typeof value === "string" && /^(?:false|0|)$/i.test(value))) continue;
    if (namesChange(name)) return true;
    if (value instanceof Map) {
      if (suggestsChange(value)) return true;
    } else if (
      CHANGE_COMMAND.test(canonical(value)) || (NAMES.entryType.has(name) && CHANGE_NAME.test(canonical(value)))
    ) return true;
  }
  return false;
}

/** Reads the tuple `(term, command)` as an entry. With a second number in it, the term could be either one. */
function withNamedFields(entry: Fields): Fields {
  const items = entry.size === 1 ? entry.get("") ?? [] : [];
  const numbers = items.filter((item) => typeof item === "string" && /^\d+$/.test(item));
  return items.length === 2 && numbers.length === 1 && numbers[0] === items[0]
    ? new Map([["term", [items[0]]], ["command", [items[1]]]])
    : entry;
}

/** Other fields of an entry, such as a time or a flag, may differ between its copies. */
function payloadOf(entry: Fields): Bytes {
  const values = pick(entry, NAMES.payload);
  if (values === undefined) return UNKNOWN_PAYLOAD;
  if (values.length === 1 && isInstance(values[0], Uint8Array)) return values[0];
  const text = values.map(canonical).join(" ");
  // Each process has its own addresses.
  return /\b0x[\da-f]{6}/.test(text) ? UNKNOWN_PAYLOAD : utf8Of(text);
}

function saysPreVote(envelopes: readonly Fields[], label: string): boolean {
  return /pre[_-]?vote/i.test(typeName(envelopes, label)) || /^true$/i.test(lookUp(envelopes, NAMES.preVote) ?? "") ||
    envelopes.some((fields) => [...fields].some(([name, [value]]) => name.includes("prevote") && value instanceof Map));
}

// ---- Responses ----

/** A handler may also return the tuple `(term, verdict)`, or only its verdict. */
function structOfResponse(slot: readonly FieldValue[] = []): Fields | undefined {
  const [first] = slot;
  const items = first instanceof Map ? first.get("") : slot;
  if (items === undefined) return first instanceof Map ? first : undefined;
  const [verdict, term] = [/^(?:true|false)$/i, /^\d+$/].map((kind) => items.filter((one) => kind.test(String(one))));
  return verdict.length === 1 && term.length <= 1 ? new Map([["success", verdict], ["term", term]]) : undefined;
}

function verdictOf(fields: Fields): boolean | null {
  const named = pick(fields, NAMES.granted) ?? pick(fields, NAMES.success);
  if (named === undefined) {
    const consent = lookUp([fields], NAMES.consent) ?? "";
    return /^(?:true|false)$/i.test(consent) ? /^t/i.test(consent) : null;
  }
  const verdict = isNull(named[0]) ? "false" : canonical(named[0]);
  if (!/^(?:true|false|0|1)$/i.test(verdict)) throw MALFORMED;
  return /^(?:true|1)$/i.test(verdict);
}

function responseOf(fields: Fields, name: string, termOffset: number): RpcResponse {
  const isVote = pick(fields, NAMES.granted) !== undefined || /vote/i.test(name);
  const isAppend = /append|snapshot|heartbeat|logresp/i.test(name);
  const [match, position] = [NAMES.match, NAMES.position].map((names) => lookUp([fields], names) ?? "");
  const index = [match, position].find((text) => /^-?\d{1,15}$/.test(text));
  const reject = lookUp([fields], NAMES.reject)?.toLowerCase();
  const matched = pick(fields, NAMES.match);
  const isRejection = matched === undefined ? REJECTION_NAME.test(name) : isNull(matched[0]);
  return {
    term: natural(withLaterTerm(fields), NAMES.term, termOffset),
    verdict: verdictOf(fields) ??
      (isRejection || reject === "true" ? false : reject === "false" ? true : laterVerdictOf(fields)),
    answers: isVote ? (saysPreVote([fields], name) ? "preVote" : "vote") : isAppend ? "append" : null,
    index: index === undefined ? null : { value: Number(index), isMatch: index === match },
  };
}
