// Parses and validates JSON request bodies.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import type * as t from "io-ts";
import { parseJson } from "../../base/parse_json.ts";
import type { Bytes } from "../../../core/entry.ts";
import { badRequest, type HttpProblem, problem } from "./http_problem.ts";
import { both, parseQuery } from "./query_string.ts";
import { writeOptions } from "./request_options.ts";
import type { RequestOptions } from "../node/contract/raft_node.ts";
import type { HttpCall, HttpService } from "./front_end.ts";

const DECODER = new TextDecoder("utf-8", { fatal: true });

/** Handles a write with a JSON body of at most `max` bytes: validates the body and the options, then calls `use`. */
export function withJson<A>(
  call: HttpCall<HttpService>,
  codec: t.Type<A>,
  max: number,
  use: (body: A, options: RequestOptions) => TE.TaskEither<HttpProblem, Response>,
  extraParameters: readonly string[] = [],
): TE.TaskEither<HttpProblem, Response> {
  const { request, service: { admission } } = call;
  return pipe(
    both(optionsOf(call, extraParameters), requireJson(request)),
    E.match(TE.left, ([options]) =>
      admission.withBody(
        request,
        max,
        (bytes) => pipe(parseBody(bytes, codec), E.match(TE.left, (body) => use(body, options))),
      )),
  );
}

/** Parses the options of a write. The caller parses `extraParameters`. */
export function optionsOf(
  call: HttpCall<HttpService>,
  extraParameters: readonly string[] = [],
): Either<HttpProblem, RequestOptions> {
  return pipe(
    parseQuery(call.query, ["timeoutMs", ...extraParameters]),
    E.flatMap((parameters) => writeOptions(call, parameters)),
  );
}

export function parseBody<A>(body: Bytes, codec: t.Type<A>): Either<HttpProblem, A> {
  let value: unknown;
  try {
    value = parseJson(DECODER.decode(body));
  } catch {
    return E.left(badRequest("The request body must be valid JSON in UTF-8."));
  }
  const decoded = codec.decode(value);
  return E.isRight(decoded) ? decoded : E.left(badRequest(`Invalid request body: ${describeError(decoded.left[0])}.`));
}

/** Describes a validation error by its path. The value is omitted because it may be large. */
function describeError({ context, message }: t.ValidationError): string {
  // io-ts adds a context entry for each half of an intersection. Skip entries that refer to the same value.
  const steps = context.filter(({ actual }, i) => i === 0 || actual !== context[i - 1].actual);
  const path = steps.slice(1).map(({ key }) => key).join(".").slice(0, 100);
  if (message !== undefined) return `${path === "" ? "" : `${path}: `}${message.slice(0, 200)}`;
  return `${path || "the body"} must be of type ${steps[steps.length - 1].type.name}`;
}

/** Requires the JSON content type. A cross-origin page cannot send it without a preflight, which prevents CSRF. */
function requireJson(request: Request): Either<HttpProblem, void> {
  const type = request.headers.get("content-type");
  return type !== null && /^application\/json *(;|$)/i.test(type) ? ACCEPTED : E.left(WRONG_CONTENT_TYPE);
}

const ACCEPTED: Either<HttpProblem, void> = E.right(undefined);
const WRONG_CONTENT_TYPE = problem(415, "UnsupportedMediaType", "Content-Type must be application/json.");
