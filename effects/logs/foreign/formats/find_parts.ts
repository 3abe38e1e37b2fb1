// Finds the "parts" of a logged line: the structs that are a Raft request or response, at any depth of envelopes.
//
// Implementations name their types and fields freely, so a struct is classified by the fields that it has. That is
// first tried with the usual field names (`NAMES`), and only if it fails with the rarer `LATER_NAMES`. The main risk is
// to mistake debug output for a message, such as a dump of a node's state, which also has a term and a last index.
import type { Fields, Struct } from "./fields.ts";
import { laterVerdictOf, withFlatSnapshot, withLaterTerm } from "./later_names.ts";
import { isNull, LATER_NAMES, lookUp, NAMES, type Names, pick } from "./rpc_fields.ts";
import { isHashicorp, type Kind, MAX_ENVELOPES, type Part, typeName } from "./rpc_part.ts";
import { REJECTION_NAME, verdictOf } from "./rpc_response.ts";
import { hasRoute } from "./rpc_route.ts";

const RESPONSE_NAME = /(?:append|vote|snapshot|heartbeat|log)\w{0,9}?[_-]?(?:res(?:p|ponse|ult)?|reply|ack|ok)\b/i;
const VOTE_REQUEST_NAME = /request[_-]?vote|vote[_-]?req/i;

/** The fields that a message without any log position may have. */
const BARE_FIELDS = [NAMES.term, NAMES.sender, NAMES.from, NAMES.to, NAMES.type, NAMES.id, NAMES.commit];
const VERDICT_FIELDS = [NAMES.granted, NAMES.success, NAMES.reject, NAMES.match];

/**
 * Returns the parts on a line. `prefix` is the text before the first struct. A part that needs `LATER_NAMES` counts
 * only if no usual part has the same role (request or response), and if the line shows its sender and receiver.
 */
export function partsOf(structs: readonly Struct[], prefix: string): readonly Part[] {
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

/**
 * Searches a struct and the structs in it. `outer` are its envelopes, and `label` is the text or field name before it.
 */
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
  const hasVerdictField = VERDICT_FIELDS.some((names) => pick(fields, names) !== undefined);
  return !hasVerdictField && verdictOf(fields) === null && laterVerdictOf(fields) === null;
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

/** Classifies a struct, from the clearest signs to the weakest. `name` computes the name of its type on demand. */
function kindOf(fields: Fields, name: () => string): Kind | null {
  // Other programs also report a success, but not a vote.
  if (fields.has("votegranted")) return "response";
  if (fields.has("inreplyto") && (has(fields, NAMES.term) || has(fields, NAMES.success))) return "response";
  const isEnvelope = pick(fields, NAMES.request)?.[0] instanceof Map;
  if (!has(fields, NAMES.term) || isEnvelope) return null;
  if (has(fields, NAMES.granted) || has(fields, NAMES.success)) return "response";
  if (hasPosition(fields, NAMES.prevIndex, NAMES.prevTerm)) return "append";

  // A dump of a node's state may have the remaining signs too, but also has a vote or a commit index.
  if (fields.has("votedfor")) return null;
  const hasSnapshotEnd = has(fields, NAMES.snapshotIndex) && has(fields, NAMES.snapshotTerm);
  if (hasSnapshotEnd || fields.has("snapshotversion")) return "snapshot";
  if (verdictOf(fields) !== null || RESPONSE_NAME.test(name())) return "response";
  if (isAppendWithoutPrev(fields, name)) return "append";
  if (has(fields, NAMES.commit) && !namesCandidate(fields) && !has(fields, NAMES.sender)) return null;

  if (hasLastEntry(fields)) return isVoteRequest(fields, name()) ? "vote" : null;
  return isBare(fields) ? kindOfBare(fields, name()) : null;
}

/** An append may call its previous entry the last one, or omit it at the start of the log. */
function isAppendWithoutPrev(fields: Fields, name: () => string): boolean {
  if (!has(fields, NAMES.entries) || !has(fields, NAMES.commit)) return false;
  if (hasLastEntry(fields) && has(fields, NAMES.sender)) return true;
  const hasEntries = pick(fields, NAMES.entries)?.[0] instanceof Map;
  return hasEntries && hasOnlyBareFieldsAnd(fields, [NAMES.entries]) && /append/i.test(name());
}

/** For a struct with a term and a last entry. */
function isVoteRequest(fields: Fields, name: string): boolean {
  if (/snap/i.test(name)) return false;
  const hasNoOtherField = fields.size === 3;
  if (hasNoOtherField || namesCandidate(fields) || /vote/i.test(name)) return true;
  const isUntyped = has(fields, NAMES.from) && !has(fields, NAMES.sender) && !has(fields, NAMES.type);
  return isUntyped && hasOnlyBareFieldsAnd(fields, [NAMES.lastIndex, NAMES.lastTerm]);
}

/** A Raft that only elects leaders has no log positions. An unknown field could be a position under another name. */
function isBare(fields: Fields): boolean {
  return [...fields].every(([field, values]) =>
    BARE_FIELDS.some((names) => names.has(field)) || (NAMES.entries.has(field) && isNull(values[0]))
  );
}

function kindOfBare(fields: Fields, name: string): Kind | null {
  if (REJECTION_NAME.test(name) && has(fields, NAMES.from)) return "response";
  if (namesCandidate(fields) || (has(fields, NAMES.from) && VOTE_REQUEST_NAME.test(name))) return "vote";
  const isLeadersRequest = has(fields, NAMES.sender) && /^(?:request|args|req) /.test(name);
  return isLeadersRequest || /heartbeat|append/i.test(name) ? "heartbeat" : null;
}

function namesCandidate(fields: Fields): boolean {
  return fields.has("candidateid") || fields.has("candidate") || fields.has("cid") || isHashicorp(fields);
}

function hasLastEntry(fields: Fields): boolean {
  return hasPosition(fields, NAMES.lastIndex, NAMES.lastTerm);
}

/** The position of an empty log needs no term, because JSON omits an undefined field. */
function hasPosition(fields: Fields, index: Names, term: Names): boolean {
  return has(fields, index) && (has(fields, term) || /^(?:0|-1)$/.test(lookUp([fields], index) ?? ""));
}

function hasOnlyBareFieldsAnd(fields: Fields, others: readonly Names[]): boolean {
  const allowed = [...BARE_FIELDS, ...others];
  return [...fields.keys()].every((field) => allowed.some((names) => names.has(field)));
}

function has(fields: Fields, names: Names): boolean {
  return pick(fields, names) !== undefined;
}
