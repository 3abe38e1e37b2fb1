// The endpoints at `/raw/{cf}`.
//
// `GET /raw/{cf}?start=&limit=` lists pairs in byte order of their keys. Passing the response's `next` as `start`
// fetches the next page. If that key is too long for a URL, `next` is a cursor instead. `POST` takes a key from the
// body.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import type { Bytes } from "../../../../core/entry.ts";
import { type Awaitable, badRequest, type HttpProblem, problem } from "../../../runtime/http/http_problem.ts";
import {
  both,
  enumParameter,
  type Parameters,
  parseQuery,
  positiveIntParameter,
} from "../../../runtime/http/query_string.ts";
import { readOptions, writeOptions } from "../../../runtime/http/request_options.ts";
import type { ReadOptions } from "../../../runtime/node/contract/raft_node.ts";
import type { Scan, ScannedPairs } from "../../machine/query.ts";
import type { ColumnFamily, Pairs } from "../../store/pair.ts";
import { type Call, type HttpResult, read, throwUnexpectedReply } from "../call.ts";
import { bytesOf, type Encoding, familyOf, stringOf } from "../encoding.ts";
import { withPreconditions } from "../../../runtime/http/conditions.ts";
import { readValue, removeValue } from "./stored_value.ts";

export function getScan(call: Call): HttpResult {
  return pipe(
    parseQuery(call.query, ["start", ...LIST_PARAMETERS]),
    E.flatMap((parameters) => both(parseScanParameters(call, parameters), startOf(parameters))),
    E.match(TE.left, ([listing, start]) =>
      pipe(
        "digest" in start ? resolveCursor(call, listing, start) : TE.right(start),
        TE.flatMap((start) => listFrom(call, listing, start)),
      )),
  );
}

/** The scan parameters other than `start`. */
const LIST_PARAMETERS = ["limit", "encoding", "consistency", "timeoutMs"] as const;

export interface ScanParameters {
  readonly cf: ColumnFamily;
  readonly limit: number;
  readonly encoding: Encoding;
  readonly options: ReadOptions;
}

const DEFAULT_SCAN_LIMIT = 100;

function parseScanParameters(call: Call, parameters: Parameters): Either<HttpProblem, ScanParameters> {
  const { maxScan } = call.service.limits;
  const cf = familyOf(call.parts[0]);
  if (E.isLeft(cf)) return cf;
  const limit = positiveIntParameter(parameters, "limit", maxScan);
  if (E.isLeft(limit)) return limit;
  const pageSize = limit.right ?? Math.min(DEFAULT_SCAN_LIMIT, maxScan);
  return pipe(
    both(encodingOf(parameters), readOptions(call, parameters)),
    E.map(([encoding, options]) => ({ cf: cf.right, limit: pageSize, encoding, options })),
  );
}

/** Responds with one page of pairs, beginning at `start`. */
function listFrom(call: Call, { cf, limit, encoding, options }: ScanParameters, start: Bytes): HttpResult {
  return scan(call, { type: "Scan", cf, start, limit, withDeadlines: true }, options, (found) => {
    const size = found.pairs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    return call.service.replies.encoded(size, () => pairsReply(call, found, encoding));
  });
}

function encodingOf(parameters: Parameters): Either<HttpProblem, Encoding> {
  return enumParameter(parameters, "encoding", ["base64", "utf8"]);
}

function startOf(parameters: Parameters): Either<HttpProblem, Bytes | ScanCursor> {
  const start = parameters.get("start") ?? "";
  return pipe(
    both(encodingOf(parameters), bytesOf(start, "utf8")),
    E.flatMap(([encoding, bytes]): Either<HttpProblem, Bytes | ScanCursor> => {
      const position = parseCursor(bytes, encoding);
      return position === undefined ? bytesOf(start, encoding) : E.right(position);
    }),
  );
}

/**
 * Finds the key that a cursor refers to. If it was deleted, the scan resumes at the cursor's prefix, which may repeat
 * pairs but never skips one.
 */
function resolveCursor(call: Call, listing: ScanParameters, position: ScanCursor): TaskEither<HttpProblem, Bytes> {
  const { cf, options } = listing;
  const { prefix } = position;
  return async () => {
    for (let start: Option<Bytes> = O.some(prefix); O.isSome(start) && startsWith(start.value, prefix);) {
      const query: Scan = { type: "Scan", cf, start: start.value, limit: call.service.limits.maxScan };
      const page: Either<HttpProblem, Pairs> = await scan(call, query, options, E.right)();
      if (E.isLeft(page)) return page;
      const found = page.right.pairs.find(({ key }) => matchesCursor(position, key));
      if (found !== undefined) return E.right(found.key);
      start = page.right.next;
    }
    return E.right(prefix);
  };
}

function startsWith(key: Bytes, prefix: Bytes): boolean {
  return key.length >= prefix.length && prefix.every((byte, i) => key[i] === byte);
}

function scan<A>(
  call: Call,
  query: Scan,
  options: ReadOptions,
  use: (found: ScannedPairs) => Awaitable<Either<HttpProblem, A>>,
): TaskEither<HttpProblem, A> {
  return read(call, query, options, (answer) => answer.type === "Pairs" ? use(answer) : throwUnexpectedReply(answer));
}

interface ScannedPair {
  readonly key: string;
  readonly value: string;
  readonly expires?: number;
}

function pairsReply(call: Call, found: ScannedPairs, encoding: Encoding): Either<HttpProblem, Response> {
  const { request, service: { limits: { maxUrlLength }, replies } } = call;
  const pairs: ScannedPair[] = [];
  for (const [i, pair] of found.pairs.entries()) {
    const key = stringOf(pair.key, encoding);
    if (E.isLeft(key)) return key;
    const value = stringOf(pair.value, encoding);
    if (E.isLeft(value)) return value;
    pairs.push({ key: key.right, value: value.right, expires: O.toUndefined(found.deadlines?.[i] ?? O.none) });
  }
  if (O.isNone(found.next)) return replies.json(request, { pairs, next: null });
  const { value: key } = found.next;
  // Percent-encoding takes up to three characters per byte. The last quarter is reserved for other parameters.
  if (4 * key.length > maxUrlLength) return replies.json(request, { pairs, next: formatCursor(key, encoding) });
  return pipe(stringOf(key, encoding), E.flatMap((next) => replies.json(request, { pairs, next })));
}

// The scan cursor for a key that is too long for a URL: a prefix of the key and a digest of the whole key.
//
// ```text
// position   "~" · prefix of the key in base64 · "." · digest of the key in base64
// ```
//
// With `encoding=utf8`, a key could also start with `~`, so the cursor is preceded by a NUL byte.

interface ScanCursor {
  readonly prefix: Bytes;
  readonly digest: string;
}

/** The number of key bytes in a cursor. */
const PREFIX_BYTES = 2_048;

const ASCII = new TextDecoder("latin1");
const CURSOR_PATTERN = /^~([\w-]+)\.([\w-]{43})$/;

/** Formats the cursor for a key that is longer than {@linkcode PREFIX_BYTES}. */
function formatCursor(key: Bytes, encoding: Encoding): string {
  const prefix = Buffer.from(key.subarray(0, PREFIX_BYTES)).toString("base64url");
  return `${cursorMarker(encoding)}~${prefix}.${digestOfKey(key)}`;
}

/** Parses a decoded `start` parameter as a cursor. Returns undefined for an ordinary key. */
function parseCursor(start: Bytes, encoding: Encoding): ScanCursor | undefined {
  const text = ASCII.decode(start);
  const mark = cursorMarker(encoding);
  const match = text.startsWith(mark) ? CURSOR_PATTERN.exec(text.slice(mark.length)) : null;
  if (match === null || match[1].length % 4 === 1) return undefined;
  return { prefix: Buffer.from(match[1], "base64url"), digest: match[2] };
}

/** Whether the cursor refers to `key`. */
function matchesCursor({ digest }: ScanCursor, key: Bytes): boolean {
  return key.length > PREFIX_BYTES && digestOfKey(key) === digest;
}

function cursorMarker(encoding: Encoding): string {
  return encoding === "utf8" ? "\0" : "";
}

function digestOfKey(key: Bytes): string {
  return createHash("sha256").update(key).digest("base64url");
}

// `POST /raw/{cf}?action=get|delete|list`: takes the key from the body, for keys that are too long for a URL.
//
// The content type must be `application/octet-stream`. A cross-origin page cannot send it without a preflight, which
// prevents CSRF.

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
      E.map((listing): KeyHandler => (key) => withPreconditions((call: Call) => listFrom(call, listing, key))(call)),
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
