// Reads the response of a Figure 2 RPC.
import { type Fields, type FieldValue, MALFORMED } from "./fields.ts";
import { laterVerdictOf, withLaterTerm } from "./later_names.ts";
import type { RpcResponse } from "../../events/logged_rpc.ts";
import { canonical, isNull, lookUp, NAMES, natural, pick } from "./rpc_fields.ts";
import { saysPreVote } from "./rpc_part.ts";

/** Some implementations answer any message of an old term with a message that has nothing but their own term. */
export const REJECTION_NAME = /reject|(?:invalid|stale|old)[_-]?term/i;

/** A handler may also return the tuple `(term, verdict)`, or only its verdict. */
export function structOfResponse(slot: readonly FieldValue[] = []): Fields | undefined {
  const [first] = slot;
  const items = first instanceof Map ? first.get("") : slot;
  if (items === undefined) return first instanceof Map ? first : undefined;
  const verdict = items.filter((item) => /^(?:true|false)$/i.test(String(item)));
  const term = items.filter((item) => /^\d+$/.test(String(item)));
  return verdict.length === 1 && term.length <= 1 ? new Map([["success", verdict], ["term", term]]) : undefined;
}

export function verdictOf(fields: Fields): boolean | null {
  const named = pick(fields, NAMES.granted) ?? pick(fields, NAMES.success);
  if (named === undefined) {
    const consent = lookUp([fields], NAMES.consent) ?? "";
    return /^(?:true|false)$/i.test(consent) ? /^t/i.test(consent) : null;
  }
  const verdict = isNull(named[0]) ? "false" : canonical(named[0]);
  if (!/^(?:true|false|0|1)$/i.test(verdict)) throw MALFORMED;
  return /^(?:true|1)$/i.test(verdict);
}

export function responseOf(fields: Fields, name: string, termOffset: number): RpcResponse {
  const isVote = pick(fields, NAMES.granted) !== undefined || /vote/i.test(name);
  const isAppend = /append|snapshot|heartbeat|logresp/i.test(name);
  const match = lookUp([fields], NAMES.match) ?? "";
  const position = lookUp([fields], NAMES.position) ?? "";
  const index = [match, position].find((text) => /^-?\d{1,15}$/.test(text));
  const reject = lookUp([fields], NAMES.reject)?.toLowerCase();
  const matched = pick(fields, NAMES.match);
  const isRejection = matched === undefined ? REJECTION_NAME.test(name) : isNull(matched[0]);
  const impliedVerdict = (): boolean | null => {
    if (isRejection || reject === "true") return false;
    return reject === "false" ? true : laterVerdictOf(fields);
  };
  const voteKind = (): "preVote" | "vote" => saysPreVote([fields], name) ? "preVote" : "vote";
  return {
    term: natural(withLaterTerm(fields), NAMES.term, termOffset),
    verdict: verdictOf(fields) ?? impliedVerdict(),
    answers: isVote ? voteKind() : isAppend ? "append" : null,
    index: index === undefined ? null : { value: Number(index), isMatch: index === match },
  };
}
