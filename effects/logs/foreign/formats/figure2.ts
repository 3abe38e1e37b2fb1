// Reads the RPC on one line of any implementation's log, by the field names of the Raft paper's Figure 2. For example:
//
//   {"from":"a","to":"b","request":{"term":2,"candidateId":"a",…},"response":{"term":2,"voteGranted":true}}
//   S1 -> S2 RequestVote {Term:2 CandidateId:1 …} reply {Term:2 VoteGranted:true} ok=true
//
// The line is already parsed into structs. A "part" is a struct that is a request or a response (`find_parts.ts`), and
// its "envelopes" are the structs around it. A line has a request, a response, or both, which makes it a whole call.
import { type Fields, MALFORMED, type Struct } from "./fields.ts";
import type { LoggedRpc, RpcForm } from "../../events/logged_rpc.ts";
import { isNull, lookUp, NAMES, type Names, natural, pick } from "./rpc_fields.ts";
import { TIMESTAMP } from "./timestamp.ts";
import { isHashicorp, MAX_ENVELOPES, type Part, RPC_NAME, typeName } from "./rpc_part.ts";
import { responseOf } from "./rpc_response.ts";
import { requestOf } from "./rpc_request.ts";
import { type IdOf, routeOf } from "./rpc_route.ts";
import { partsOf } from "./find_parts.ts";
import { callOf, type RpcLine } from "./call_outcome.ts";

/** A line with one of these words may be an RPC in any form. The test keeps unrelated lines cheap. */
export const FIGURE_2_WORDS =
  /log[_-]?term|(?:prev|last|snapshot|included?)[_-]?term|grant|succe|reply[_-]?to|append[_-]?entries|request[_-]?vote|install[_-]?snap|"(?:response|reply)":/i;

/** Only this much of the text before an RPC is searched for its nodes. */
const MAX_PREFIX_CHARS = 500;

/**
 * Returns null if `structs` hold no RPC. Throws {@linkcode MALFORMED} for an RPC that is only partly understood.
 * `termOffset` is added to every term.
 */
export function readRpc(text: string, structs: readonly Struct[], idOf: IdOf, termOffset: number): LoggedRpc | null {
  if (structs.length === 0 || structs.some(({ fields }) => isClientCall(fields))) return null;
  const { start } = structs[0];
  const prefix = text.slice(Math.max(0, start - MAX_PREFIX_CHARS), start).replace(TIMESTAMP, "");
  const parts = partsOf(structs, prefix);
  const requests = parts.filter(({ kind }) => kind !== "response");
  const responses = parts.filter(({ kind }) => kind === "response");
  if (requests.length > 1 || responses.length > 1) throw MALFORMED;
  if (parts.length === 0) {
    if (looksLikeRpc(text, structs)) throw MALFORMED;
    return null;
  }
  const route = routeOf(requests[0] ?? responses[0], prefix, idOf, structs.length === 1);
  const line = { text, structs, prefix, route, termOffset };
  return requests.length === 0 ? readLoneResponse(line, responses[0]) : readRequest(line, requests[0], responses.at(0));
}

/** Whether a line without a recognized part still claims to be an RPC. It must then not be skipped silently. */
function looksLikeRpc(text: string, structs: readonly Struct[]): boolean {
  const isCall = structs.length > 1 && RPC_NAME.test(text) && pick(structs[0].fields, NAMES.term) !== undefined;
  return isCall || structs.some(({ fields }) => holdsRpc(fields, 0));
}

function readLoneResponse({ prefix, route, structs, termOffset }: RpcLine, { envelopes, fields }: Part): LoggedRpc {
  // The envelope has a request too, which was not recognized.
  if (hasRequestField(envelopes)) throw MALFORMED;
  return {
    form: formOf(structs) ?? "loose",
    from: route.from,
    to: route.to,
    request: null,
    response: responseOf(fields, typeName(envelopes, prefix), termOffset),
    id: lookUp(envelopes, NAMES.replyTo),
    stage: route.isSent ? "sent" : "delivered",
  };
}

/** Reads a request, and the outcome of its call if the line has that too. */
function readRequest(line: RpcLine, request: Part, responsePart: Part | undefined): LoggedRpc {
  const { prefix, route: { from, isSent, to }, structs, termOffset } = line;
  const { envelopes, fields } = request;
  if (isNull(pick(fields, NAMES.term)?.[0])) throw MALFORMED;
  const content = requestOf(request, { from, to, term: natural(fields, NAMES.term, termOffset) }, prefix, termOffset);
  const call = callOf(line, request, responsePart);
  // A literal with all fields is much faster than a spread, and there is one for every line.
  return {
    form: call?.form ?? (formOf(structs) === "message" ? "message" : "loose"),
    from,
    to,
    response: call?.response ?? null,
    id: lookUp(envelopes, NAMES.id),
    stage: call?.stage ?? (isSent ? "sent" : "delivered"),
    isSequential: isHashicorp(fields),
    lacksResponse: call === null && hasRequestField(envelopes),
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

function hasRequestField(envelopes: readonly Fields[]): boolean {
  return envelopes.some((one) => pick(one, NAMES.request) !== undefined);
}

/** The form that the outer fields of a line announce, even if the rest is not understood. */
export function formOf(structs: readonly Struct[]): RpcForm | null {
  const has = (names: Names): boolean => structs.some(({ fields }) => hasFieldNearTop(fields, names));
  if (has(NAMES.request) && has(NAMES.response)) return "envelope";
  const hasSenderAndReceiver = has(NAMES.from) && (has(NAMES.to) || has(NAMES.self));
  return hasSenderAndReceiver || (has(NAMES.to) && has(NAMES.sender)) ? "message" : null;
}

/** Whether the struct, or one directly inside it, has a field with one of these names. */
function hasFieldNearTop(fields: Fields, names: Names): boolean {
  if (pick(fields, names) !== undefined) return true;
  return [...fields.values()].some(([value]) => value instanceof Map && pick(value, names) !== undefined);
}

/** A transport that logs every call also logs those of clients, whose responses may have a term and a verdict. */
function isClientCall(envelope: Fields): boolean {
  const [request] = pick(envelope, NAMES.request) ?? [];
  return request instanceof Map && pick(envelope, NAMES.response) !== undefined && !hasRaftField(request);
}

function hasRaftField(fields: Fields): boolean {
  return [...fields].some(([name, [value]]) =>
    /term|prev|last|leader|candidate|entries/.test(name) || (value instanceof Map && hasRaftField(value))
  );
}

/** Whether an envelope calls its content a Raft RPC, or has a response with a term. */
function holdsRpc(fields: Fields, depth: number): boolean {
  if (RPC_NAME.test(lookUp([fields], NAMES.type) ?? "")) return true;
  const response = pick(fields, NAMES.response)?.[0];
  if (response instanceof Map && response.has("term") && pick(fields, NAMES.request) !== undefined) return true;
  if (depth >= MAX_ENVELOPES) return false;
  return [...fields.values()].some(([value]) => value instanceof Map && holdsRpc(value, depth + 1));
}
