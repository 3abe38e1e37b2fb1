// Reads the options that every read or write over HTTP accepts, from the query string and the headers.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { ReadOptions, RequestOptions } from "../node/contract/raft_node.ts";
import { badRequest, type HttpProblem } from "./http_problem.ts";
import type { RequestLimits } from "./limits.ts";
import { both, enumParameter, type Parameters, positiveIntParameter } from "./query_string.ts";

/** A request with the server's limit on `timeoutMs`. */
export interface LimitedRequest {
  readonly request: Request;
  readonly service: { readonly limits: Pick<RequestLimits, "maxTimeoutMs"> };
}

/** The options of a read: `consistency` and `timeoutMs`. */
export function readOptions(call: LimitedRequest, parameters: Parameters): Either<HttpProblem, ReadOptions> {
  return pipe(
    both(enumParameter(parameters, "consistency", ["linearizable", "stale"]), timeout(call, parameters)),
    E.map(([consistency, timeoutMs]) => ({ consistency, timeoutMs })),
  );
}

/** The options of a write: `timeoutMs`, and the header `Idempotency-Key`. */
export function writeOptions(call: LimitedRequest, parameters: Parameters): Either<HttpProblem, RequestOptions> {
  return pipe(
    both(timeout(call, parameters), idempotencyKey(call.request)),
    E.map(([timeoutMs, idempotencyKey]) => ({ timeoutMs, idempotencyKey })),
  );
}

function timeout({ service }: LimitedRequest, parameters: Parameters): Either<HttpProblem, number | undefined> {
  return positiveIntParameter(parameters, "timeoutMs", service.limits.maxTimeoutMs);
}

function idempotencyKey({ headers }: Request): Either<HttpProblem, string | undefined> {
  const key = headers.get("idempotency-key") ?? undefined;
  return key === undefined || IDEMPOTENCY_KEY.test(key) ? E.right(key) : E.left(BAD_IDEMPOTENCY_KEY);
}

const IDEMPOTENCY_KEY = /^[\x20-\x7e]{1,128}$/;

const BAD_IDEMPOTENCY_KEY = badRequest("Idempotency-Key must consist of 1 to 128 printable ASCII characters.");
