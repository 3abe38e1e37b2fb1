// `/raw/{cf}/{key}`: reads, writes and deletes a binary value.
//
// The key is the percent-decoded rest of the path and may be empty. The keys `.` and `..` need `encoding=base64`,
// because clients normalize them away.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { HttpProblem } from "../../../runtime/http/http_problem.ts";
import { both, enumParameter, type Parameters, parseQuery } from "../../../runtime/http/query_string.ts";
import { readOptions, writeOptions } from "../../../runtime/http/request_options.ts";
import type { Lifetime } from "../../machine/command.ts";
import type { Call, HttpResult } from "../call.ts";
import { familyOf } from "../column_family.ts";
import { bytesOf } from "../encoding.ts";
import { EXPIRY_PARAMETERS, parseExpiry } from "../expiry.ts";
import { readValue, removeValue, storeValue, type ValueKey } from "./stored_value.ts";

export function getRaw(call: Call): HttpResult {
  const { request, service: { replies } } = call;
  return pipe(
    parseQuery(call.query, ["encoding", "consistency", "timeoutMs"]),
    E.match(E.left, (parameters) => both(keyOf(call, parameters), readOptions(call, parameters))),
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
    E.match(E.left, (parameters) => both(keyOf(call, parameters), writeOptions(call, parameters))),
    E.match(TE.left, ([key, options]) => removeValue(call, key, options)),
  );
}

function keyWithExpiry(
  call: Call,
  parameters: Parameters,
): Either<HttpProblem, ValueKey & { readonly lifetime: Lifetime }> {
  const key = keyOf(call, parameters);
  if (E.isLeft(key)) return key;
  return pipe(parseExpiry(parameters, key.right.cf), E.map((lifetime) => ({ ...key.right, lifetime })));
}

function keyOf({ parts: [family, key] }: Call, parameters: Parameters): Either<HttpProblem, ValueKey> {
  const encoding = enumParameter(parameters, "encoding", ["utf8", "base64"]);
  return pipe(
    both(familyOf(family), pipe(encoding, E.match(E.left, (encoding) => bytesOf(key, encoding)))),
    E.map(([cf, key]) => ({ cf, key })),
  );
}
