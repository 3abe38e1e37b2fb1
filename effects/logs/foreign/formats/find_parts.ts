// Finds the requests and responses among the structs of a line, at any depth of envelopes.
import type { Fields, Struct } from "./fields.ts";
import { laterVerdictOf, withFlatSnapshot, withLaterTerm } from "./later_names.ts";
import { isNull, LATER_NAMES, lookUp, NAMES, type Names, pick } from "./rpc_fields.ts";
import { isHashicorp, type Kind, MAX_ENVELOPES, type Part, typeName } from "./rpc_part.ts";
import { REJECTION_NAME, verdictOf } from "./rpc_response.ts";
import { hasRoute } from "./rpc_route.ts";

const RESPONSE_NAME = /(?:append|vote|snapshot|heartbeat|log)\w{0,9}?[_-]?(?:res(?:p|ponse|ult)?|reply|ack|ok)\b/i;
const VOTE_REQUEST_NAME = /request[_-]?vote|vote[_-]?req/i;

/** The parts on a line. One that needs later names yields to one that does not, and must say where it goes. */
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
