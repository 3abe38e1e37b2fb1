// Reads how a call has ended, from a line that has its request (see `figure2.ts`). The response may be a recognized
// struct, a field of the envelope, or just the next struct on the line. A failed call has a null response, an error,
// Go's `ok=false`, or a response that still has its zero values.
//
// A verdict is the field of a response that accepts or refuses, such as `success` or `voteGranted`.
import { type Fields, MALFORMED, type Struct, textField } from "./fields.ts";
import type { LoggedRpc } from "../../events/logged_rpc.ts";
import { isNull, NAMES, pick } from "./rpc_fields.ts";
import type { Part } from "./rpc_part.ts";
import { responseOf, structOfResponse, verdictOf } from "./rpc_response.ts";
import type { Route } from "./rpc_route.ts";

/** How a caller logs the result of the call itself: a nil response, an error, or Go's `ok` before or after the RPC. */
const FAILED_CALL = /\} (?:\w{1,20}[=:] ?)?(?:<nil>|null|None)|\berr(?:or)?[=:] ?(?!<nil>)\S/;

const OK_BEFORE = /\bok[=:] ?(true|false)\b/;

const OK_AFTER = /\} ok[=:] ?(true|false)\b/;

/** What is known about a line before its request or response is read. */
export interface RpcLine {
  readonly text: string;
  readonly structs: readonly Struct[];
  /** The text before the first struct, without its timestamp. */
  readonly prefix: string;
  readonly route: Route;
  readonly termOffset: number;
}

/** How the call of a request has ended. Null if the line has only the request. */
export function callOf(
  { route, structs, termOffset, text }: RpcLine,
  request: Part,
  responsePart: Part | undefined,
): Pick<LoggedRpc, "form" | "response" | "stage"> | null {
  const { envelopes, start } = request;
  const responseField = envelopes.map((envelope) => pick(envelope, NAMES.response)).find((values) =>
    values !== undefined
  );
  const nextStruct = structs.find((struct) => struct.start > start)?.fields;
  const answer = responsePart?.fields ?? structOfResponse(responseField) ?? asAnswerTo(request, nextStruct);
  const form = responseField !== undefined && envelopes.length > 1 ? "envelope" : "call";
  const ok = okOf(text, request);
  const failed = { form, response: null, stage: "failed" } as const;

  if (answer !== undefined) {
    const response = responseOf(answer, "", termOffset);
    if (response.verdict === null && needsVerdict(request)) throw MALFORMED;
    // If a Go call has failed, its response still has its zero values.
    const isZeroValue = route.isFromSender && response.term <= termOffset && !response.verdict;
    if (ok === "false" || isZeroValue) return failed;
    return { form, response, stage: ok === undefined ? "delivered" : "returned" };
  }

  const hasNullResponse = responseField !== undefined && isNull(responseField[0]);
  if (ok === "false" || hasNullResponse || FAILED_CALL.test(text)) return failed;
  // A struct with a term is probably a response that was not recognized.
  if (nextStruct !== undefined && pick(nextStruct, NAMES.term) !== undefined) throw MALFORMED;
  return null;
}

/** Returns the struct that follows a request if it is that request's response. */
function asAnswerTo({ kind }: Part, nextStruct: Fields | undefined): Fields | undefined {
  if (nextStruct === undefined) return undefined;
  // The response to a snapshot has no verdict by which it could be recognized.
  return kind === "snapshot" || verdictOf(nextStruct) !== null ? nextStruct : undefined;
}

/** Whether the response to this request must say if it accepts or refuses. */
function needsVerdict({ kind }: Part): boolean {
  return kind !== "snapshot" && kind !== "heartbeat";
}

/** The text of the `ok` with which a caller in Go logs whether the call has returned. */
function okOf(text: string, { envelopes, start }: Part): string | undefined {
  const field = envelopes.map((envelope) => textField(envelope, "ok")).find(Boolean);
  return field ?? OK_BEFORE.exec(text.slice(0, start))?.[1] ?? OK_AFTER.exec(text)?.[1];
}
