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
import { exactly } from "../../../base/input/json.ts";
import type { RequestOptions } from "../../../runtime/node/contract/raft_node.ts";
import type { Executed, Expectation } from "../../machine/command.ts";
import { type Call, type HttpResult, propose, throwUnexpectedReply } from "../call.ts";
import { withJson } from "../../../runtime/http/json_body.ts";
import { JsonBytes } from "../json_bytes.ts";
import { type CompiledOperation, compileOperation, Operation } from "./operation.ts";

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
      E.match(TE.left, ([expected, compiled]) => execute(call, expected, compiled, options)),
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
  operations: readonly CompiledOperation[],
  options: RequestOptions,
): HttpResult {
  const steps = operations.flatMap(({ steps }) => steps);
  const transaction = { type: "Transaction", cf: "default", expected, steps, allOrNothing: true } as const;
  return propose(call, transaction, options, (reply) => {
    if (reply.type !== "Executed") return throwUnexpectedReply(reply);
    return reply.executed ? resultsReply(call, operations, reply) : E.left(abortReason(reply, operations));
  });
}

function resultsReply(
  { request, service }: Call,
  operations: readonly CompiledOperation[],
  { replies }: Executed,
): Awaitable<Either<HttpProblem, Response>> {
  const values = replies.flatMap((reply) => reply.type === "Values" ? reply.values : []);
  const size = values.reduce((sum, value) => sum + (O.isSome(value) ? value.value.length : 0), 0);
  return service.replies.encoded(size, () => {
    let from = 0;
    const results = operations.map(({ steps, result }) => {
      const stepReplies = replies.slice(from, from + steps.length);
      from += steps.length;
      return result(stepReplies);
    });
    return service.replies.json(request, { results });
  });
}

function abortReason({ replies, unexpected: index }: Executed, operations: readonly CompiledOperation[]): HttpProblem {
  if (index !== undefined) {
    const member = `if.${index}`;
    return problem(412, "PreconditionFailed", `Transaction aborted: condition ${member} does not hold.`, { member });
  }
  const failed = replies.at(-1);
  // The last reply belongs to the step that failed. Find the operation of that step.
  const indexes = operations.flatMap(({ steps }, index) => steps.map(() => index));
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
