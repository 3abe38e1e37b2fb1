// Finds the "parts" of a logged line: the structs that are a Raft request or response. A part may be nested in other
// structs, which are its "envelopes".
//
// This file searches the structs from the outside in, and flattens the forms that spread one message over two of them.
// `struct_kind.ts` classifies each struct, first with the usual field names (`NAMES`), and only if that fails with the
// rarer `LATER_NAMES`.
import type { Fields, Struct } from "./fields.ts";
import { laterVerdictOf, withFlatSnapshot, withLaterTerm } from "./later_names.ts";
import { LATER_NAMES, NAMES, pick } from "./rpc_fields.ts";
import { MAX_ENVELOPES, type Part, typeName } from "./rpc_part.ts";
import { verdictOf } from "./rpc_response.ts";
import { hasRoute } from "./rpc_route.ts";
import { kindOf, RESPONSE_NAME } from "./struct_kind.ts";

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
  const hasTerm = pick(withLaterTerm(fields), NAMES.term) !== undefined;
  const entries = hasTerm ? pick(fields, NAMES.entries)?.[0] : undefined;
  const parts: Part[] = [];
  fields.forEach(([value], name) => {
    if (value instanceof Map && value !== entries && outer.length < MAX_ENVELOPES) {
      parts.push(...findParts(value, envelopes, start, name));
    }
  });
  const later = laterPart(fields, outer, start, label);
  if (later === null) return parts;
  // A struct with a message inside is an envelope, unless the inner struct is a detail such as `conflict: {term}`.
  const isDetail = (part: Part): boolean => isVague(part) && !isVague(later) && haveSameRole(part, later);
  return parts.every(isDetail) ? [later] : parts;
}

/** Classifies a struct with the rarer `LATER_NAMES`, after the usual names have failed. */
function laterPart(usual: Fields, outer: readonly Fields[], start: number, label: string): Part | null {
  if (Object.values(LATER_NAMES).every((names) => pick(usual, names) === undefined)) return null;
  const name = typeName([...outer, usual], label);
  const renamed = withFlatPositions(withFlatArguments(withLaterTerm(usual)));
  // A dump of a node's state has a field `snapshot` too.
  const fields = /snap/i.test(name) && !RESPONSE_NAME.test(name) ? withFlatSnapshot(renamed) : renamed;
  const kind = kindOf(fields, () => name) ?? (hasRareVerdict(fields) ? "response" : null);
  if (kind === null) return null;
  const part = { kind, fields, envelopes: [...outer, fields], start, needsLaterNames: true };
  // Inside a struct that has the message's term, `state: {myTerm}` is a remark.
  return isVague(part) && outer.some((one) => pick(one, NAMES.term) !== undefined) ? null : part;
}

/** Whether the struct is a response whose verdict has one of the `LATER_NAMES`, and not an envelope or a state dump. */
function hasRareVerdict(fields: Fields): boolean {
  if (pick(fields, NAMES.term) === undefined || laterVerdictOf(fields) === null) return false;
  const isEnvelope = pick(fields, NAMES.request)?.[0] instanceof Map;
  return !isEnvelope && !fields.has("votedfor");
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
