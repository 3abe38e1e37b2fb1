// Conditional reads, writes and deletes of one value, shared by `/raw` and `/kv`.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { Bytes } from "../../../../core/entry.ts";
import { type Awaitable, type HttpProblem, problem } from "../../../runtime/http/http_problem.ts";
import { emptyReply, jsonReply } from "../../../runtime/http/reply.ts";
import type { ReadOptions, RequestOptions } from "../../../runtime/node/raft_node.ts";
import type { KvReply, Lifetime } from "../../machine/command.ts";
import type { ColumnFamily, Pair } from "../../store/pair.ts";
import { propose, proposeIfSupported, read, throwUnexpectedReply } from "../call_node.ts";
import type { Call, HttpResult } from "../call.ts";
import { checkPrecondition, CONDITION_FAILED, conditionOf } from "../conditions.ts";
import { EXPIRES_HEADER } from "../expiry.ts";

export interface ValueKey {
  readonly cf: ColumnFamily;
  readonly key: Bytes;
}

/** Reads a value and passes it to `reply` with its expiry time, or responds with 404. */
export function readValue(
  call: Call,
  { cf, key }: ValueKey,
  options: ReadOptions,
  reply: (value: Bytes, expires?: number) => Awaitable<Either<HttpProblem, Response>>,
): HttpResult {
  return read(call, { type: "Get", cf, keys: [key], withDeadline: true }, options, (answer) => {
    if (answer.type !== "Values") return throwUnexpectedReply(answer);
    if (answer.wrongType) return E.left(WRONG_TYPE);
    const { deadline, values: [value] } = answer;
    if (O.isNone(value)) return E.left(KEY_NOT_FOUND);
    const response = checkPrecondition(call.request) ?? reply(value.value, deadline);
    return deadline === undefined ? response : withExpiry(response, deadline);
  });
}

async function withExpiry(
  answer: Awaitable<Either<HttpProblem, Response>>,
  deadline: number,
): Promise<Either<HttpProblem, Response>> {
  const response = await answer;
  if (E.isRight(response)) response.right.headers.set(EXPIRES_HEADER, `${deadline}`);
  return response;
}

/**
 * Stores a value and responds with 204, or with 412 if the precondition fails. Only `If-None-Match: *` yields 201:
 * detecting creation for other writes would cost a read.
 */
export function storeValue(
  call: Call,
  { cf, key, value, lifetime }: ValueKey & Pair & { readonly lifetime: Lifetime },
  options: RequestOptions,
): HttpResult {
  const condition = conditionOf(call.request);
  if (condition === "never") return TE.left(CONDITION_FAILED);
  const use = (reply: KvReply): Either<HttpProblem, Response> => {
    if (reply.type !== "Written") return throwUnexpectedReply(reply);
    return reply.written ? E.right(emptyReply(condition === "ifAbsent" ? 201 : 204)) : E.left(CONDITION_FAILED);
  };
  const set = { key, value, condition, returnOld: false };
  return lifetime.type === "Forever"
    ? propose(call, { type: "Set", cf, ...set }, options, use)
    : proposeIfSupported(call, { type: "SetLiving", cf: "default", ...set, lifetime }, options, use);
}

/** Deletes a key and reports whether it existed, or responds with 412 if the precondition fails. */
export function removeValue(call: Call, { cf, key }: ValueKey, options: RequestOptions): HttpResult {
  const condition = conditionOf(call.request);
  if (condition === "never") return TE.left(CONDITION_FAILED);
  if (condition === "ifAbsent") return deleteIfAbsent(call, { cf, key }, options);
  return propose(call, { type: "Delete", cf, keys: [key] }, options, (reply) => {
    if (reply.type !== "Count") return throwUnexpectedReply(reply);
    const deleted = reply.count > 0;
    return deleted || condition === "always" ? E.right(jsonReply({ deleted })) : E.left(CONDITION_FAILED);
  });
}

/** A delete with `If-None-Match: *` can never remove anything, so a read is enough. */
function deleteIfAbsent(call: Call, { cf, key }: ValueKey, { timeoutMs }: RequestOptions): HttpResult {
  return read(call, { type: "Get", cf, keys: [key] }, { timeoutMs }, (answer) => {
    if (answer.type !== "Values") return throwUnexpectedReply(answer);
    return answer.wrongType || O.isSome(answer.values[0])
      ? E.left(CONDITION_FAILED)
      : E.right(jsonReply({ deleted: false }));
  });
}

const KEY_NOT_FOUND = problem(404, "KeyNotFound", "Key not found.");
const WRONG_TYPE = problem(409, "OperationFailed", "The key holds a collection, not a string. Use a Redis client.");
