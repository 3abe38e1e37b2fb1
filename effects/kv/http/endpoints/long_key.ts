// `POST /raw/{cf}?action=get|delete|list`: takes the key from the body, for keys that are too long for a URL.
//
// The content type must be `application/octet-stream`. A cross-origin page cannot send it without a preflight, which
// prevents CSRF.
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { Bytes } from "../../../../core/entry.ts";
import { badRequest, problem } from "../../../runtime/http/http_problem.ts";
import { enumParameter, type Parameters, parseQuery } from "../../../runtime/http/query_string.ts";
import { readOptions, writeOptions } from "../../../runtime/http/request_options.ts";
import type { Call, HttpResult } from "../call.ts";
import { familyOf } from "../column_family.ts";
import { withPreconditions } from "../conditions.ts";
import { LIST_PARAMETERS, listFrom, parseScanParameters } from "./scan.ts";
import { readValue, removeValue } from "./stored_value.ts";

export function postRaw(call: Call): HttpResult {
  const { request, service: { admission, limits } } = call;
  if (!/^application\/octet-stream *(;|$)/i.test(request.headers.get("content-type") ?? "")) {
    return TE.left(WRONG_CONTENT_TYPE);
  }
  return pipe(
    parseQuery(call.query, ["action", ...LIST_PARAMETERS]),
    E.flatMap((parameters) =>
      pipe(
        enumParameter(parameters, "action", ["get", "delete", "list"]),
        E.flatMap((name) => ACTIONS[name](call, parameters)),
      )
    ),
    E.match(TE.left, (act) => admission.withBody(request, limits.maxBodySize, act)),
  );
}

/** Whether a request with this query string changes nothing. */
export function onlyReads(query: string): boolean {
  const parameters = parseQuery(query, ["action", ...LIST_PARAMETERS]);
  return E.isRight(parameters) && ["get", "list"].includes(parameters.right.get("action") ?? "get");
}

type KeyHandler = (key: Bytes) => HttpResult;

const ACTIONS = {
  get: (call: Call, parameters: Parameters) =>
    pipe(
      E.Do,
      E.apSW("none", rejectParameters(parameters, ["limit", "encoding"])),
      E.apSW("cf", familyOf(call.parts[0])),
      E.apSW("options", readOptions(call, parameters)),
      E.map(({ cf, options }): KeyHandler => (key) =>
        readValue(call, { cf, key }, options, (value) => call.service.replies.bytes(call.request, value))
      ),
    ),
  delete: (call: Call, parameters: Parameters) =>
    pipe(
      E.Do,
      E.apSW("none", rejectParameters(parameters, ["limit", "encoding", "consistency"])),
      E.apSW("cf", familyOf(call.parts[0])),
      E.apSW("options", writeOptions(call, parameters)),
      E.map(({ cf, options }): KeyHandler => (key) => removeValue(call, { cf, key }, options)),
    ),
  list: (call: Call, parameters: Parameters) =>
    pipe(
      parseScanParameters(call, parameters),
      E.map((listing): KeyHandler => (key) => withPreconditions((call) => listFrom(call, listing, key))(call)),
    ),
};

function rejectParameters(parameters: Parameters, names: readonly string[]): ReturnType<typeof parseQuery> {
  const given = names.find((name) => parameters.has(name));
  return given === undefined
    ? E.right(parameters)
    : E.left(badRequest(`This action does not support the ${given} parameter.`));
}

const WRONG_CONTENT_TYPE = problem(
  415,
  "UnsupportedMediaType",
  "Content-Type must be application/octet-stream.",
);
