// `/kv/{key}`: a value in the default column family, as a JSON string.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import * as t from "io-ts";
import { badRequest, type HttpProblem } from "../../../runtime/http/http_problem.ts";
import { both, parseQuery } from "../../../runtime/http/query_string.ts";
import { readOptions, writeOptions } from "../../../runtime/http/request_options.ts";
import { exactly } from "../../../runtime/input/json.ts";
import type { Call, HttpResult } from "../call.ts";
import { bytesOf, stringOf } from "../encoding.ts";
import { parseBody } from "../json_body.ts";
import { EXPIRY_PARAMETERS, parseExpiry } from "../expiry.ts";
import { readValue, removeValue, storeValue, type ValueKey } from "./stored_value.ts";

interface ValueBody {
  readonly value: string;
}

const ValueBody: t.Type<ValueBody> = exactly("Value", { value: t.string });
const ENCODER = new TextEncoder();
const LONE_SURROGATE = badRequest("value must be well-formed Unicode, but it contains a lone surrogate.");

export function getKv(call: Call): HttpResult {
  return pipe(
    parseQuery(call.query, ["consistency", "timeoutMs"]),
    E.match(E.left, (parameters) => both(keyOf(call), readOptions(call, parameters))),
    E.match(TE.left, ([key, options]) => readValue(call, key, options, textReply(call))),
  );
}

export function putKv(call: Call): HttpResult {
  const { request, service: { admission, limits } } = call;
  return pipe(
    parseQuery(call.query, ["timeoutMs", ...EXPIRY_PARAMETERS]),
    E.match(
      E.left,
      (parameters) => both(both(keyOf(call), parseExpiry(parameters, "default")), writeOptions(call, parameters)),
    ),
    E.match(
      TE.left,
      ([[key, lifetime], options]) =>
        admission.withBody(request, limits.maxBodySize, (body) =>
          pipe(
            parseBody(body, ValueBody),
            E.match(
              TE.left,
              ({ value }) =>
                value.isWellFormed()
                  ? storeValue(call, { ...key, value: ENCODER.encode(value), lifetime }, options)
                  : TE.left(LONE_SURROGATE),
            ),
          )),
    ),
  );
}

export function deleteKv(call: Call): HttpResult {
  return pipe(
    parseQuery(call.query, ["timeoutMs"]),
    E.match(E.left, (parameters) => both(keyOf(call), writeOptions(call, parameters))),
    E.match(TE.left, ([key, options]) => removeValue(call, key, options)),
  );
}

function textReply({ request, service: { replies } }: Call): Parameters<typeof readValue>[3] {
  return (bytes, expires) =>
    replies.encoded(
      bytes.length,
      () => pipe(stringOf(bytes, "utf8"), E.flatMap((value) => replies.json(request, { value, expires }))),
    );
}

function keyOf({ parts: [key] }: Call): Either<HttpProblem, ValueKey> {
  return pipe(bytesOf(key, "utf8"), E.map((key) => ({ cf: "default", key })));
}
