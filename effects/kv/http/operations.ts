// Translates the JSON conditions and operations of a transaction to state machine commands.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import type { Bytes } from "../../../core/entry.ts";
import { badRequest, type HttpProblem } from "../../runtime/http/http_problem.ts";
import { exactly, integerBetween } from "../../runtime/input/json.ts";
import type { Executed, Expectation, TransactionStep } from "../machine/command.ts";
import { throwUnexpectedReply } from "./call_node.ts";
import { JsonBytes, jsonOf } from "./json_bytes.ts";
import { expiryOf, MAX_EXPIRY_TIME, MAX_TTL_SECONDS } from "./expiry.ts";

/** A precondition: the key has this value, exists, or does not exist. */
export interface Condition {
  readonly key: Bytes;
  readonly value?: Bytes;
  readonly exists?: boolean;
}

export const Condition: t.Type<Condition> = exactly("Condition", { key: JsonBytes }, {
  value: JsonBytes,
  exists: t.boolean,
});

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

/** Translates the condition at index `index` of the `if` array. */
export function expectationOf(index: number, { key, value, exists }: Condition): Either<HttpProblem, Expectation> {
  if ((value === undefined) === (exists === undefined)) {
    return E.left(badRequest(`Invalid request body: if.${index} must have either value or exists.`));
  }
  if (value !== undefined) return E.right({ key, value: O.some(value) });
  return E.right(exists ? { key, exists } : { key, value: O.none });
}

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
  const cf = "default";
  if (Object.keys(operation).length > 1) return E.left(invalidOperation(index));
  if (get !== undefined) {
    const keys = [get.key];
    return E.right({ steps: [{ type: "Get", cf, keys }, { type: "GetDeadlines", cf, keys }], result: valueIn });
  }
  if (put !== undefined) {
    const { key, value } = put;
    return pipe(
      expiryOf(put),
      E.map((lifetime): CompiledOperation => ({
        steps: [{ type: "SetLiving", cf, key, value, lifetime, condition: "always", returnOld: false }],
        result: () => ({}),
      })),
    );
  }
  if (expire !== undefined) {
    return pipe(
      expiryOf(expire),
      E.map((lifetime): CompiledOperation => ({
        steps: [{ type: "Expire", cf, key: expire.key, lifetime, condition: "always" }],
        result: ([reply]) => reply.type === "Count" ? { exists: reply.count > 0 } : throwUnexpectedReply(reply),
      })),
    );
  }
  if (removed !== undefined) {
    return E.right({
      steps: [{ type: "Delete", cf, keys: [removed.key] }],
      result: ([reply]) => reply.type === "Count" ? { deleted: reply.count > 0 } : throwUnexpectedReply(reply),
    });
  }
  if (increment !== undefined) {
    const { key, by = 1 } = increment;
    return E.right({
      steps: [{ type: "Increment", cf, key, by: BigInt(by) }],
      result: ([reply]) => reply.type === "Integer" ? { value: `${reply.value}` } : throwUnexpectedReply(reply),
    });
  }
  return E.left(invalidOperation(index));
}

function invalidOperation(index: number): HttpProblem {
  return badRequest(`Invalid request body: do.${index} must have one of get, put, delete, increment, expire.`);
}

function valueIn([found, due]: readonly StepReply[]): unknown {
  if (found.type !== "Values" || due.type !== "Deadlines") return throwUnexpectedReply(found);
  const [value] = found.values;
  if (O.isNone(value)) return { value: null, ...found.wrongType && { wrongType: true } };
  const expires = O.toUndefined(due.deadlines[0]);
  return { value: jsonOf(value.value, "utf8"), ...(expires === Infinity ? {} : { expires }) };
}
