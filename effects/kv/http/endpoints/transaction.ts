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
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import * as t from "io-ts";
import { type Awaitable, badRequest, type HttpProblem, problem } from "../../../runtime/http/http_problem.ts";
import { both } from "../../../runtime/http/query_string.ts";
import { exactly } from "../../../runtime/input/json.ts";
import type { RequestOptions } from "../../../runtime/node/raft_node.ts";
import type { Executed, Expectation } from "../../machine/command.ts";
import { proposeIfSupported, throwUnexpectedReply } from "../call_node.ts";
import type { Call, HttpResult } from "../call.ts";
import { withJson } from "../json_body.ts";
import { type CompiledOperation, compileOperation, Condition, expectationOf, Operation } from "../operations.ts";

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
  return proposeIfSupported(call, transaction, options, (reply) => {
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
    const results = parts.map(({ steps, result }) => result(replies.slice(from, from += steps.length)));
    return service.replies.json(request, { results });
  });
}

function abortReason({ replies, unexpected: index }: Executed, parts: readonly CompiledOperation[]): HttpProblem {
  if (index !== undefined) {
    const member = `if.${index}`;
    return problem(412, "PreconditionFailed", `Transaction aborted: condition ${member} does not hold.`, { member });
  }
  const failed = replies.at(-1);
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
