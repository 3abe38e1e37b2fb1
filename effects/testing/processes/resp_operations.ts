// Converts between the operations of a history and the commands and replies of Redis.
import type { OperationOutcome, OperationRequest } from "../history/operation.ts";
import { type Reply, ReplyError } from "./resp_reply.ts";
import type { RespOutcome } from "./resp_client.ts";

/** Error codes which guarantee that the request was not and will not be executed. */
const NOT_EXECUTED_CODES: ReadonlySet<string> = new Set(["ERR", "NOTLEADER", "REJECTED", "OVERLOADED"]);

const FAILED: OperationOutcome = { ok: false, output: null };
const UNKNOWN: OperationOutcome = { ok: null, output: null };

export function toRedisCommand({ op, key, value, expect }: OperationRequest): readonly string[] {
  const text = value ?? "";
  switch (op) {
    case "get":
      return ["GET", key];
    case "put":
      return ["SET", key, text];
    case "append":
      return ["APPEND", key, text];
    case "cas":
      return expect === null ? ["SET", key, text, "NX"] : ["CAS", key, expect, text];
    case "delete":
      return ["DEL", key];
    case "incr":
      return ["INCR", key];
  }
}

/** Converts a RESP outcome to a history outcome. Throws if the reply type does not fit the request. */
export function outcomeOf(request: OperationRequest, outcome: RespOutcome): OperationOutcome {
  if (outcome.type === "Closed" && !outcome.sent) return FAILED;
  if (outcome.type !== "Reply") return UNKNOWN;
  const { reply } = outcome;
  if (reply instanceof ReplyError) return NOT_EXECUTED_CODES.has(reply.kind) ? FAILED : UNKNOWN;
  return { ok: true, output: outputOf(request, reply) };
}

function outputOf({ op, expect }: OperationRequest, reply: Reply): string | null {
  if (op === "get" && isValue(reply)) return reply;
  if (op === "put" && reply === "OK") return null;
  if (op === "cas" && expect === null && (reply === "OK" || reply === null)) return reply === null ? "0" : "1";
  const hasNumber = op === "append" || op === "incr" || op === "delete" || (op === "cas" && expect !== null);
  if (hasNumber && typeof reply === "number") return String(reply);
  throw new Error(`Unexpected reply to ${op}: ${JSON.stringify(reply)}.`);
}

export function isValue(reply: Reply): reply is string | null {
  return typeof reply === "string" || reply === null;
}
