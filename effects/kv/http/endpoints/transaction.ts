// `POST /transaction`: atomic, isolated operations on keys in the default column family.
//
// ```json
// {
//   "if": [{ "key": "stock", "value": "3" }, { "key": "order:7", "exists": false }],
//   "do": [{ "increment": { "key": "stock", "by": -1 } }, { "put": { "key": "order:7", "value": "Ann", "ttl": 3600 } }]
// }
// ```
//
// Responds with one result per operation. A failed condition is 412 and an invalid operation 409; the error's `member`
// field identifies it.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import * as t from "io-ts";
import type { Bytes } from "../../../../core/entry.ts";
import { type Awaitable, badRequest, type HttpProblem, problem } from "../../../runtime/http/http_problem.ts";
import { both } from "../../../runtime/http/query_string.ts";
import { exactly, integerBetween } from "../../../base/input/json.ts";
import type { RequestOptions } from "../../../runtime/node/contract/raft_node.ts";
import type { Executed, Expectation, TransactionStep } from "../../machine/command.ts";
import { type Call, type HttpResult, propose, throwUnexpectedReply } from "../call.ts";
import { expiryOf, MAX_EXPIRY_TIME, MAX_TTL_SECONDS } from "../expiry.ts";
import { JsonBytes, jsonOf, withJson } from "../json_body.ts";

/** A precondition: the key has this value, exists, or does not exist. */
interface Condition {
  readonly key: Bytes;
  readonly value?: Bytes;
  readonly exists?: boolean;
}

const Condition: t.Type<Condition> = exactly("Condition", { key: JsonBytes }, {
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
interface Operation {
  readonly get?: Keyed;
  readonly put?: Keyed & Expiry & { readonly value: Bytes };
  readonly delete?: Keyed;
  readonly increment?: Keyed & { readonly by?: number };
  readonly expire?: Keyed & Expiry;
}

const EXPIRY_FIELDS = { ttl: integerBetween(1, MAX_TTL_SECONDS), expires: integerBetween(1, MAX_EXPIRY_TIME) };

const Operation: t.Type<Operation> = exactly("Operation", {}, {
  get: exactly("Get", { key: JsonBytes }),
  put: exactly("Put", { key: JsonBytes, value: JsonBytes }, EXPIRY_FIELDS),
  delete: exactly("Delete", { key: JsonBytes }),
  increment: exactly("Increment", { key: JsonBytes }, {
    by: integerBetween(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
  }),
  expire: exactly("Expire", { key: JsonBytes }, EXPIRY_FIELDS),
});

interface TransactionBody {
  readonly if?: readonly Condition[];
  readonly do: readonly Operation[];
}

const TransactionBody: t.Type<TransactionBody> = exactly("Transaction", { do: t.readonlyArray(Operation) }, {
  if: t.readonlyArray(Condition),
});

export function postTransaction(call: Call): HttpResult {
  const { limits } = call.service;
  return withJson(call, TransactionBody, limits.maxBodySize, ({ if: conditions = [], do: operations }, options) => {
    const max = limits.maxOperations;
    if (Math.max(conditions.length, operations.length) > max) {
      return TE.left(badRequest(`Invalid request body: if and do must have at most ${max} items each.`));
    }
    if (options.idempotencyKey !== undefined && operations.some(({ get }) => get !== undefined)) {
      return TE.left(GET_WITH_IDEMPOTENCY_KEY);
    }
    return pipe(
      both(E.traverseArrayWithIndex(expectationOf)(conditions), E.traverseArrayWithIndex(compileOperation)(operations)),
      E.match(TE.left, ([expected, parts]) => execute(call, expected, parts, options)),
    );
  });
}

/** Replies are cached with their idempotency key, and values could make them too large. */
const GET_WITH_IDEMPOTENCY_KEY = badRequest(
  "A transaction with an Idempotency-Key must not contain get. Read in a separate request.",
);

function execute(
  call: Call,
  expected: readonly Expectation[],
  parts: readonly CompiledOperation[],
  options: RequestOptions,
): HttpResult {
  const steps = parts.flatMap(({ steps }) => steps);
  const transaction = { type: "Transaction", cf: "default", expected, steps, allOrNothing: true } as const;
  return propose(call, transaction, options, (reply) => {
    if (reply.type !== "Executed") return throwUnexpectedReply(reply);
    return reply.executed ? resultsReply(call, parts, reply) : E.left(abortReason(reply, parts));
  });
}

function resultsReply(
  { request, service }: Call,
  parts: readonly CompiledOperation[],
  { replies }: Executed,
): Awaitable<Either<HttpProblem, Response>> {
  const values = replies.flatMap((reply) => reply.type === "Values" ? reply.values : []);
  const size = values.reduce((sum, value) => sum + (O.isSome(value) ? value.value.length : 0), 0);
  return service.replies.encoded(size, () => {
    let from = 0;
    const results = parts.map(({ steps, result }) => {
      const stepReplies = replies.slice(from, from + steps.length);
      from += steps.length;
      return result(stepReplies);
    });
    return service.replies.json(request, { results });
  });
}

function abortReason({ replies, unexpected: index }: Executed, parts: readonly CompiledOperation[]): HttpProblem {
  if (index !== undefined) {
    const member = `if.${index}`;
    return problem(412, "PreconditionFailed", `Transaction aborted: condition ${member} does not hold.`, { member });
  }
  const failed = replies.at(-1);
  // The last reply belongs to the step that failed. Find the operation of that step.
  const indexes = parts.flatMap(({ steps }, index) => steps.map(() => index));
  const member = `do.${indexes[replies.length - 1]}`;
  const reason = failed?.type === "Failed" ? failed.reason : "Failed";
  return problem(
    409,
    "OperationFailed",
    `Transaction aborted: operation ${member} is invalid for the stored value (${reason}).`,
    { member },
  );
}

/** Translates the condition at index `index` of the `if` array. */
function expectationOf(index: number, { key, value, exists }: Condition): Either<HttpProblem, Expectation> {
  if ((value === undefined) === (exists === undefined)) {
    return E.left(badRequest(`Invalid request body: if.${index} must have either value or exists.`));
  }
  if (value !== undefined) return E.right({ key, value: O.some(value) });
  return E.right(exists ? { key, exists } : { key, value: O.none });
}

type StepReply = Executed["replies"][number];

/** The transaction steps that implement one operation. */
interface CompiledOperation {
  readonly steps: readonly TransactionStep[];
  /** Builds the operation's JSON result from the replies to its steps. */
  readonly result: (replies: readonly StepReply[]) => unknown;
}

/** Translates the operation at index `index` of the `do` array. */
function compileOperation(index: number, operation: Operation): Either<HttpProblem, CompiledOperation> {
  const { get, put, delete: removed, increment, expire } = operation;
  const cf = "default";
  if (Object.keys(operation).length > 1) return E.left(invalidOperation(index));
  if (get !== undefined) {
    const keys = [get.key];
    return E.right({ steps: [{ type: "Get", cf, keys }, { type: "GetDeadlines", cf, keys }], result: getResult });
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

function getResult([found, expiry]: readonly StepReply[]): unknown {
  if (found.type !== "Values" || expiry.type !== "Deadlines") return throwUnexpectedReply(found);
  const [value] = found.values;
  if (O.isNone(value)) return found.wrongType ? { value: null, wrongType: true } : { value: null };
  const expires = O.toUndefined(expiry.deadlines[0]);
  return { value: jsonOf(value.value, "utf8"), expires: expires === Infinity ? undefined : expires };
}
