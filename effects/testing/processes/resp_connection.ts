/**
 * Runs history operations against a node process over RESP.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { OperationOutcome, OperationRequest } from "../history/operation.ts";
import type { Connection } from "../trials/cluster.ts";
import type { RespClient, RespOutcome } from "./resp_client.ts";
import { type Reply, ReplyError } from "./resp_reply.ts";

/** Error codes which guarantee that the request was not and will not be executed. */
const NOT_EXECUTED_CODES: ReadonlySet<string> = new Set(["ERR", "NOTLEADER", "REJECTED", "OVERLOADED"]);

const FAILED: OperationOutcome = { ok: false, output: null };
const UNKNOWN: OperationOutcome = { ok: null, output: null };

export function respConnection(client: RespClient): Connection {
  return {
    invoke: async (request, timeoutMs) => outcomeOf(request, await client.ask(toRedisCommand(request), timeoutMs)),
    localValues: (keys, timeoutMs) => localValues(client, keys, timeoutMs),
  };
}

async function localValues(
  client: RespClient,
  keys: readonly string[],
  timeoutMs: number,
): Promise<Option<readonly (string | null)[]>> {
  const words = [["READONLY"], ...keys.map((key) => ["GET", key]), ["READWRITE"]];
  const [readOnly, ...outcomes] = await Promise.all(words.map((request) => client.ask(request, timeoutMs)));
  if (readOnly.type !== "Reply") return O.none;
  const values = outcomes.slice(0, -1).flatMap((outcome) =>
    outcome.type === "Reply" && isValue(outcome.reply) ? [outcome.reply] : []
  );
  return values.length === keys.length ? O.some(values) : O.none;
}

/** Converts a request to a Redis command. */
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

function isValue(reply: Reply): reply is string | null {
  return typeof reply === "string" || reply === null;
}
