// Decides by its fields whether one logged struct is a vote request, an append, a heartbeat, a snapshot or a response.
// `find_parts.ts` is the caller.
//
// Implementations name their types and fields freely. The main risk is to mistake debug output for a message, such as a
// dump of a node's state, which also has a term and a last index. A verdict is the field of a response that accepts or
// refuses. Field names are in lower case and without underscores.
import type { Fields } from "./fields.ts";
import { isNull, lookUp, NAMES, type Names, pick } from "./rpc_fields.ts";
import { isHashicorp, type Kind } from "./rpc_part.ts";
import { REJECTION_NAME, verdictOf } from "./rpc_response.ts";

export const RESPONSE_NAME =
  /(?:append|vote|snapshot|heartbeat|log)\w{0,9}?[_-]?(?:res(?:p|ponse|ult)?|reply|ack|ok)\b/i;

const VOTE_REQUEST_NAME = /request[_-]?vote|vote[_-]?req/i;

/** The fields that a message without any log position may have. */
const BARE_FIELDS = [NAMES.term, NAMES.sender, NAMES.from, NAMES.to, NAMES.type, NAMES.id, NAMES.commit];

/** Classifies a struct, from the clearest signs to the weakest. `name` computes the name of its type on demand. */
export function kindOf(fields: Fields, name: () => string): Kind | null {
  if (isUnmistakableResponse(fields)) return "response";
  const isEnvelope = pick(fields, NAMES.request)?.[0] instanceof Map;
  if (!has(fields, NAMES.term) || isEnvelope) return null;
  if (has(fields, NAMES.granted) || has(fields, NAMES.success)) return "response";
  if (hasPosition(fields, NAMES.prevIndex, NAMES.prevTerm)) return "append";
  // A dump of a node's state may have any of the weaker signs too, but no message has `votedFor`.
  return fields.has("votedfor") ? null : kindByWeakSigns(fields, name);
}

/** Other programs also report a `success`, so that counts only together with a reference to a request. */
function isUnmistakableResponse(fields: Fields): boolean {
  if (fields.has("votegranted")) return true;
  return fields.has("inreplyto") && (has(fields, NAMES.term) || has(fields, NAMES.success));
}

/** For a struct with a term, but without a usual verdict or a previous entry. */
function kindByWeakSigns(fields: Fields, name: () => string): Kind | null {
  const hasSnapshotEnd = has(fields, NAMES.snapshotIndex) && has(fields, NAMES.snapshotTerm);
  if (hasSnapshotEnd || fields.has("snapshotversion")) return "snapshot";
  if (verdictOf(fields) !== null || RESPONSE_NAME.test(name())) return "response";
  if (isAppendWithoutPrev(fields, name)) return "append";

  const isStateDump = has(fields, NAMES.commit) && !namesCandidate(fields) && !has(fields, NAMES.sender);
  if (isStateDump) return null;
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
  const hasNoOtherField = fields.size === 3; // the term, the last index and the last term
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
