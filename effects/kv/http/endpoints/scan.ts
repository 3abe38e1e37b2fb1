// The endpoints at `/raw/{cf}`.
//
// `GET /raw/{cf}?start=&limit=` lists pairs in byte order of their keys. Passing the response's `next` as `start`
// fetches the next page. If that key is too long for a URL, `next` is a prefix of it, or else a cursor. `POST` takes a
// key from the body.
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
import { compareBytes, concatBytes } from "../../../base/bytes.ts";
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
        "nextDigest" in start ? resolveCursor(call, listing, start) : TE.right(start),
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
function listFrom(call: Call, listing: ScanParameters, start: Bytes): HttpResult {
  const { cf, limit, encoding, options } = listing;
  return scan(call, { type: "Scan", cf, start, limit, withDeadlines: true }, options, (found) => {
    // A cursor needs a pair, and a page of only collections and expired keys has none.
    if (found.pairs.length === 0 && O.isSome(found.next) && found.next.value.length > maxStartBytes(call)) {
      return listFrom(call, listing, found.next.value)();
    }
    const size = found.pairs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    return call.service.replies.encoded(size, () => pairsReply(call, found, encoding));
  });
}

/** Percent-encoding takes up to three characters per byte. The last quarter of a URL is for other parameters. */
function maxStartBytes(call: Call): number {
  return Math.floor(call.service.limits.maxUrlLength / 4);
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
 * Finds where the page after a cursor starts. If both of the cursor's keys were deleted, nothing shows which of the keys
 * with its prefix were already returned, so the scan fails instead of repeating or skipping them.
 */
function resolveCursor(call: Call, listing: ScanParameters, cursor: ScanCursor): TaskEither<HttpProblem, Bytes> {
  const { cf, options } = listing;
  const { prefix } = cursor;
  return async () => {
    let isPrefixUsed = false;
    for (let start: Option<Bytes> = O.some(prefix); O.isSome(start) && startsWith(start.value, prefix);) {
      const query: Scan = { type: "Scan", cf, start: start.value, limit: call.service.limits.maxScan };
      const page: Either<HttpProblem, Pairs> = await scan(call, query, options, E.right)();
      if (E.isLeft(page)) return page;
      for (const { key } of page.right.pairs.filter(({ key }) => startsWith(key, prefix))) {
        const digest = digestOfKey(key);
        if (digest.startsWith(cursor.nextDigest)) return E.right(key);
        if (digest.endsWith(cursor.lastDigest)) return E.right(concatBytes([key, Uint8Array.of(0)]));
        isPrefixUsed = true;
      }
      start = page.right.next;
    }
    return isPrefixUsed ? E.left(POSITION_LOST) : E.right(prefix);
  };
}

const POSITION_LOST: HttpProblem = problem(
  409,
  "OperationFailed",
  "The keys on both sides of this cursor were deleted. To continue, POST the last key that you received with action=list.",
);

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
  const { request, service: { replies } } = call;
  const pairs: ScannedPair[] = [];
  for (const [i, pair] of found.pairs.entries()) {
    const key = stringOf(pair.key, encoding);
    if (E.isLeft(key)) return key;
    const value = stringOf(pair.value, encoding);
    if (E.isLeft(value)) return value;
    pairs.push({ key: key.right, value: value.right, expires: O.toUndefined(found.deadlines?.[i] ?? O.none) });
  }
  if (O.isNone(found.next)) return replies.json(request, { pairs, next: null });
  return pipe(
    formatNext(found.next.value, found.pairs.at(-1)?.key, maxStartBytes(call), encoding),
    E.flatMap((next) => replies.json(request, { pairs, next })),
  );
}

/** Formats the `start` of the page that begins at the key `next`, and follows the key `last`. */
function formatNext(
  next: Bytes,
  last: Bytes | undefined,
  maxBytes: number,
  encoding: Encoding,
): Either<HttpProblem, string> {
  if (next.length <= maxBytes || last === undefined) return stringOf(next, encoding);
  let length = Math.min(maxBytes, PREFIX_BYTES);
  while (encoding === "utf8" && length > 1 && isContinuationByte(next[length])) length--;
  const prefix = next.subarray(0, length);
  if (compareBytes(prefix, last) > 0) return stringOf(prefix, encoding);
  const digests = digestOfKey(next).slice(0, NEXT_DIGEST_CHARS) + digestOfKey(last).slice(NEXT_DIGEST_CHARS);
  return E.right(`${cursorMarker(encoding)}~${Buffer.from(prefix).toString("base64url")}.${digests}`);
}

function isContinuationByte(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}

// The scan cursor between two keys that no prefix separates within a URL. Either key is enough to find the position.
//
// ```text
// cursor   "~" · common prefix in base64 · "." · start of the next key's digest · end of the last key's digest
// ```
//
// With `encoding=utf8`, a key could also start with `~`, so the cursor is preceded by a NUL byte.

interface ScanCursor {
  readonly prefix: Bytes;
  readonly nextDigest: string;
  readonly lastDigest: string;
}

/** The maximum number of bytes that `next` keeps of a key that is too long. */
const PREFIX_BYTES = 2_048;
/** Half of a digest in base64. */
const NEXT_DIGEST_CHARS = 21;

const ASCII = new TextDecoder("latin1");
const CURSOR_PATTERN = /^~([\w-]+)\.([\w-]{43})$/;

/** Parses a decoded `start` parameter as a cursor. Returns undefined for an ordinary key. */
function parseCursor(start: Bytes, encoding: Encoding): ScanCursor | undefined {
  const text = ASCII.decode(start);
  const mark = cursorMarker(encoding);
  const match = text.startsWith(mark) ? CURSOR_PATTERN.exec(text.slice(mark.length)) : null;
  if (match === null || match[1].length % 4 === 1) return undefined;
  const [, prefix, digests] = match;
  return {
    prefix: Buffer.from(prefix, "base64url"),
    nextDigest: digests.slice(0, NEXT_DIGEST_CHARS),
    lastDigest: digests.slice(NEXT_DIGEST_CHARS),
  };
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
