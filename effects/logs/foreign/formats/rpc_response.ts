// Reads a response that another Raft has logged: its term, its verdict (whether it grants the vote or accepts the
// entries), the kind of request that it answers, and any index that it reports. `NAMES` has the spellings of the
// fields.
import { type Fields, type FieldValue, MALFORMED } from "./fields.ts";
import { laterVerdictOf, withLaterTerm } from "./later_names.ts";
import type { RpcResponse } from "../../events/logged_rpc.ts";
import { canonical, isNull, lookUp, NAMES, natural, pick } from "./rpc_fields.ts";
import { saysPreVote } from "./rpc_part.ts";

/** Some implementations answer any message of an old term with a message that has nothing but their own term. */
export const REJECTION_NAME = /reject|(?:invalid|stale|old)[_-]?term/i;

/**
 * Returns the value of a `response` field as a struct. A handler may also return the tuple `(term, verdict)`, or only
 * its verdict, which become `{term, success}`. Returns undefined for anything else.
 */
export function structOfResponse(values: readonly FieldValue[] = []): Fields | undefined {
  const [first] = values;
  // A struct keeps the values that have no field name under the empty key.
  const items = first instanceof Map ? first.get("") : values;
  if (items === undefined) return first instanceof Map ? first : undefined;
  const verdict = items.filter((item) => booleanOf(String(item)) !== null);
  const term = items.filter((item) => /^\d+$/.test(String(item)));
  return verdict.length === 1 && term.length <= 1 ? new Map([["success", verdict], ["term", term]]) : undefined;
}

/** The verdict that a field states directly, or null if there is none. Throws {@linkcode MALFORMED}. */
export function verdictOf(fields: Fields): boolean | null {
  const named = pick(fields, NAMES.granted) ?? pick(fields, NAMES.success);
  if (named === undefined) return booleanOf(lookUp([fields], NAMES.consent));
  if (isNull(named[0])) return false;
  const text = canonical(named[0]);
  // In a field that is known to be the verdict, C's notation counts too.
  if (text === "0" || text === "1") return text === "1";
  const verdict = booleanOf(text);
  if (verdict === null) throw MALFORMED;
  return verdict;
}

/** `name` is that of the response's type or handler, such as `AppendEntriesReply`. */
export function responseOf(fields: Fields, name: string, termOffset: number): RpcResponse {
  return {
    term: natural(withLaterTerm(fields), NAMES.term, termOffset),
    verdict: verdictOf(fields) ?? impliedVerdictOf(fields, name),
    answers: requestKindOf(fields, name),
    index: indexOf(fields),
  };
}

/** A field such as `voteGranted` shows a vote. Otherwise the name decides. */
function requestKindOf(fields: Fields, name: string): RpcResponse["answers"] {
  const isVote = pick(fields, NAMES.granted) !== undefined || /vote/i.test(name);
  if (isVote) return saysPreVote([fields], name) ? "preVote" : "vote";
  return /append|snapshot|heartbeat|logresp/i.test(name) ? "append" : null;
}

/** Without a field for the verdict, a null match index means no. So do a name such as `Rejection`, and `reject: true`. */
function impliedVerdictOf(fields: Fields, name: string): boolean | null {
  const match = pick(fields, NAMES.match);
  const isRejection = match === undefined ? REJECTION_NAME.test(name) : isNull(match[0]);
  if (isRejection) return false;
  const reject = booleanOf(lookUp([fields], NAMES.reject));
  return reject === null ? laterVerdictOf(fields) : !reject;
}

/** Prefers a match index to any other position, whose meaning differs between implementations. */
function indexOf(fields: Fields): RpcResponse["index"] {
  const match = lookUp([fields], NAMES.match) ?? "";
  const position = lookUp([fields], NAMES.position) ?? "";
  const index = [match, position].find((text) => /^-?\d{1,15}$/.test(text));
  return index === undefined ? null : { value: Number(index), isMatch: index === match };
}

/** Accepts any case, as in Python's `True`. */
function booleanOf(text: string | null | undefined): boolean | null {
  const word = text?.toLowerCase();
  return word === "true" || word === "false" ? word === "true" : null;
}
