// The operations in the `do` array of `POST /transaction`: their JSON form, and their translation to the steps of a
// state machine transaction.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { pipe } from "fp-ts/lib/function.js";
import type * as t from "io-ts";
import type { Bytes } from "../../../../core/entry.ts";
import { badRequest, type HttpProblem } from "../../../runtime/http/http_problem.ts";
import { exactly, integerBetween } from "../../../base/input/json.ts";
import type { Executed, Lifetime, TransactionStep } from "../../machine/command.ts";
import { throwUnexpectedReply } from "../call.ts";
import { expiryOf, MAX_EXPIRY_TIME, MAX_TTL_SECONDS } from "../expiry.ts";
import { JsonBytes, jsonOf } from "../json_bytes.ts";
interface Keyed {
  readonly key: Bytes;
}

interface Expiry {
  readonly ttl?: number;
  readonly expires?: number;
}

/** Exactly one field must be set. */
export interface Operation {
  readonly get?: Keyed;
  readonly put?: Keyed & Expiry & { readonly value: Bytes };
  readonly delete?: Keyed;
  readonly increment?: Keyed & { readonly by?: number };
  readonly expire?: Keyed & Expiry;
}

const EXPIRY_FIELDS = { ttl: integerBetween(1, MAX_TTL_SECONDS), expires: integerBetween(1, MAX_EXPIRY_TIME) };

export const Operation: t.Type<Operation> = exactly("Operation", {}, {
  get: exactly("Get", { key: JsonBytes }),
  put: exactly("Put", { key: JsonBytes, value: JsonBytes }, EXPIRY_FIELDS),
  delete: exactly("Delete", { key: JsonBytes }),
  increment: exactly("Increment", { key: JsonBytes }, {
    by: integerBetween(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
  }),
  expire: exactly("Expire", { key: JsonBytes }, EXPIRY_FIELDS),
});

type StepReply = Executed["replies"][number];

/** The transaction steps that implement one operation. */
export interface CompiledOperation {
  readonly steps: readonly TransactionStep[];
  /** Builds the operation's JSON result from the replies to its steps. */
  readonly result: (replies: readonly StepReply[]) => unknown;
}

/** Translates the operation at index `index` of the `do` array. */
export function compileOperation(index: number, operation: Operation): Either<HttpProblem, CompiledOperation> {
  const { get, put, delete: removed, increment, expire } = operation;
  if (Object.keys(operation).length > 1) return E.left(invalidOperation(index));
  if (get !== undefined) return E.right(compileGet(get.key));
  if (put !== undefined) return pipe(expiryOf(put), E.map((lifetime) => compilePut(put.key, put.value, lifetime)));
  if (expire !== undefined) return pipe(expiryOf(expire), E.map((lifetime) => compileExpire(expire.key, lifetime)));
  if (removed !== undefined) return E.right(compileDelete(removed.key));
  if (increment !== undefined) return E.right(compileIncrement(increment.key, increment.by ?? 1));
  return E.left(invalidOperation(index));
}

function compileGet(key: Bytes): CompiledOperation {
  const keys = [key];
  return {
    steps: [{ type: "Get", cf: "default", keys }, { type: "GetDeadlines", cf: "default", keys }],
    result: getResult,
  };
}

function compilePut(key: Bytes, value: Bytes, lifetime: Lifetime): CompiledOperation {
  return {
    steps: [{ type: "SetLiving", cf: "default", key, value, lifetime, condition: "always", returnOld: false }],
    result: () => ({}),
  };
}

function compileExpire(key: Bytes, lifetime: Lifetime): CompiledOperation {
  return {
    steps: [{ type: "Expire", cf: "default", key, lifetime, condition: "always" }],
    result: ([reply]) => reply.type === "Count" ? { exists: reply.count > 0 } : throwUnexpectedReply(reply),
  };
}

function compileDelete(key: Bytes): CompiledOperation {
  return {
    steps: [{ type: "Delete", cf: "default", keys: [key] }],
    result: ([reply]) => reply.type === "Count" ? { deleted: reply.count > 0 } : throwUnexpectedReply(reply),
  };
}

function compileIncrement(key: Bytes, by: number): CompiledOperation {
  return {
    steps: [{ type: "Increment", cf: "default", key, by: BigInt(by) }],
    result: ([reply]) => reply.type === "Integer" ? { value: `${reply.value}` } : throwUnexpectedReply(reply),
  };
}

function invalidOperation(index: number): HttpProblem {
  return badRequest(`Invalid request body: do.${index} must have one of get, put, delete, increment, expire.`);
}

function getResult([found, expiry]: readonly StepReply[]): unknown {
  if (found.type !== "Values" || expiry.type !== "Deadlines") return throwUnexpectedReply(found);
  const [value] = found.values;
  if (O.isNone(value)) return found.wrongType ? { value: null, wrongType: true } : { value: null };
  const expires = O.toUndefined(expiry.deadlines[0]);
  return { value: jsonOf(value.value, "utf8"), expires: expires === Infinity ? undefined : expires };
}
