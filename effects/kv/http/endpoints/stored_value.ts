// Conditional reads, writes and deletes of one value, and the endpoints `/raw` and `/kv` that share them.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import * as t from "io-ts";
import type { Bytes } from "../../../../core/entry.ts";
import { type Awaitable, badRequest, type HttpProblem, problem } from "../../../runtime/http/http_problem.ts";
import { both, enumParameter, type Parameters, parseQuery } from "../../../runtime/http/query_string.ts";
import { emptyReply, jsonReply } from "../../../runtime/http/reply.ts";
import { readOptions, writeOptions } from "../../../runtime/http/request_options.ts";
import { exactly } from "../../../base/input/json.ts";
import type { ReadOptions, RequestOptions } from "../../../runtime/node/contract/raft_node.ts";
import type { KvReply, Lifetime } from "../../machine/command.ts";
import type { ColumnFamily, Pair } from "../../store/pair.ts";
import { type Call, type HttpResult, propose, read, throwUnexpectedReply } from "../call.ts";
import { bytesOf, familyOf, stringOf } from "../encoding.ts";
import { checkPrecondition, CONDITION_FAILED, conditionOf } from "../../../runtime/http/conditions.ts";
import { EXPIRES_HEADER, EXPIRY_PARAMETERS, parseExpiry } from "../expiry.ts";
import { parseBody } from "../../../runtime/http/json_body.ts";

export interface ValueKey {
  readonly cf: ColumnFamily;
  readonly key: Bytes;
}

type ValueReply = (value: Bytes, expires?: number) => Awaitable<Either<HttpProblem, Response>>;

/** Reads a value and passes it to `reply` with its expiry time, or responds with 404. */
export function readValue(
  call: Call,
  { cf, key }: ValueKey,
  options: ReadOptions,
  reply: ValueReply,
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
function storeValue(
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
    : propose(call, { type: "SetLiving", cf: "default", ...set, lifetime }, options, use);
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

// `/raw/{cf}/{key}`: reads, writes and deletes a binary value.
//
// The key is the percent-decoded rest of the path and may be empty. The keys `.` and `..` need `encoding=base64`,
// because clients normalize them away.

export function getRaw(call: Call): HttpResult {
  const { request, service: { replies } } = call;
  return pipe(
    parseQuery(call.query, ["encoding", "consistency", "timeoutMs"]),
    E.match(E.left, (parameters) => both(rawKeyOf(call, parameters), readOptions(call, parameters))),
    E.match(TE.left, ([key, options]) => readValue(call, key, options, (value) => replies.bytes(request, value))),
  );
}

export function putRaw(call: Call): HttpResult {
  const { request, service: { admission, limits } } = call;
  return pipe(
    parseQuery(call.query, ["encoding", "timeoutMs", ...EXPIRY_PARAMETERS]),
    E.match(E.left, (parameters) => both(keyWithExpiry(call, parameters), writeOptions(call, parameters))),
    E.match(
      TE.left,
      ([key, options]) =>
        admission.withBody(request, limits.maxBodySize, (value) => storeValue(call, { ...key, value }, options)),
    ),
  );
}

export function deleteRaw(call: Call): HttpResult {
  return pipe(
    parseQuery(call.query, ["encoding", "timeoutMs"]),
    E.match(E.left, (parameters) => both(rawKeyOf(call, parameters), writeOptions(call, parameters))),
    E.match(TE.left, ([key, options]) => removeValue(call, key, options)),
  );
}

function keyWithExpiry(
  call: Call,
  parameters: Parameters,
): Either<HttpProblem, ValueKey & { readonly lifetime: Lifetime }> {
  const key = rawKeyOf(call, parameters);
  if (E.isLeft(key)) return key;
  return pipe(parseExpiry(parameters, key.right.cf), E.map((lifetime) => ({ ...key.right, lifetime })));
}

function rawKeyOf({ parts: [family, key] }: Call, parameters: Parameters): Either<HttpProblem, ValueKey> {
  const encoding = enumParameter(parameters, "encoding", ["utf8", "base64"]);
  return pipe(
    both(familyOf(family), pipe(encoding, E.match(E.left, (encoding) => bytesOf(key, encoding)))),
    E.map(([cf, key]) => ({ cf, key })),
  );
}

interface ValueBody {
  readonly value: string;
}

const ValueBody: t.Type<ValueBody> = exactly("Value", { value: t.string });

// `/kv/{key}`: a value in the default column family, as a JSON string.

const ENCODER = new TextEncoder();
const LONE_SURROGATE = badRequest("value must be well-formed Unicode, but it contains a lone surrogate.");

export function getKv(call: Call): HttpResult {
  return pipe(
    parseQuery(call.query, ["consistency", "timeoutMs"]),
    E.match(E.left, (parameters) => both(kvKeyOf(call), readOptions(call, parameters))),
    E.match(TE.left, ([key, options]) => readValue(call, key, options, textReply(call))),
  );
}

export function putKv(call: Call): HttpResult {
  const parameters = parseQuery(call.query, ["timeoutMs", ...EXPIRY_PARAMETERS]);
  if (E.isLeft(parameters)) return TE.left(parameters.left);
  const target = both(kvKeyOf(call), parseExpiry(parameters.right, "default"));
  const parsed = both(target, writeOptions(call, parameters.right));
  if (E.isLeft(parsed)) return TE.left(parsed.left);
  const [[key, lifetime], options] = parsed.right;

  const { admission, limits } = call.service;
  return admission.withBody(call.request, limits.maxBodySize, (body) => {
    const value = parseValueBody(body);
    return E.isLeft(value) ? TE.left(value.left) : storeValue(call, { ...key, value: value.right, lifetime }, options);
  });
}

function parseValueBody(body: Bytes): Either<HttpProblem, Bytes> {
  const parsed = parseBody(body, ValueBody);
  if (E.isLeft(parsed)) return parsed;
  const { value } = parsed.right;
  return value.isWellFormed() ? E.right(ENCODER.encode(value)) : E.left(LONE_SURROGATE);
}

export function deleteKv(call: Call): HttpResult {
  return pipe(
    parseQuery(call.query, ["timeoutMs"]),
    E.match(E.left, (parameters) => both(kvKeyOf(call), writeOptions(call, parameters))),
    E.match(TE.left, ([key, options]) => removeValue(call, key, options)),
  );
}

function textReply({ request, service: { replies } }: Call): ValueReply {
  return (bytes, expires) =>
    replies.encoded(
      bytes.length,
      () => pipe(stringOf(bytes, "utf8"), E.flatMap((value) => replies.json(request, { value, expires }))),
    );
}

function kvKeyOf({ parts: [key] }: Call): Either<HttpProblem, ValueKey> {
  return pipe(bytesOf(key, "utf8"), E.map((key) => ({ cf: "default", key })));
}
