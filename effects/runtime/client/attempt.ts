// Sends one request to one node and classifies the outcome: whether it may have taken effect, and whether to retry.
// As with a node's `propose` and `readResponse`, the type of a client error says whether the request may have taken effect.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import type { Tagged } from "../../../core/message.ts";
import type { Clock } from "../../base/clock/clock.ts";
import { clueInWords } from "../findings/clue.ts";
import { readAtMost } from "../../base/input/read_at_most.ts";
import type { WhyRejected } from "../node/contract/raft_node.ts";
import { reasonOf } from "../../base/problem.ts";
import { isInstance } from "../../base/realm.ts";
import { ACCEPTS_HEADER, readHints, type RoutingHints } from "./routing_hints.ts";

/** The reason a request was rejected. */
export type WhyNotServed =
  | WhyRejected
  /** The client could not connect to any node. */
  | "Unreachable"
  /** The token is missing or wrong, or the client's address, Host or Origin is not allowed. */
  | "Unauthorized"
  /** The URL does not belong to a node, or the node does not support the request. */
  | "NotServed";

/** The request had no effect and never will. It is safe to retry. */
export interface ClientRejected extends Tagged<"Rejected"> {
  /** The machine-readable reason. */
  readonly reason: WhyNotServed;
  /** A description for people, including the node's URL. */
  readonly message: string;
  /** For `CommandFailed`, the `code` or else the `name` of the error that `apply` has thrown. */
  readonly code?: string;
}

/** The command may have been applied, but the client cannot find out. */
export interface ClientUnknown extends Tagged<"Unknown"> {
  /** Why the outcome is unknown. */
  readonly message: string;
}

/** The request timed out or was aborted in flight. The command may have been applied, or may still be. */
export interface ClientTimeout extends Tagged<"Timeout"> {
  /** The most informative failure before the deadline. */
  readonly message: string;
}

/** The error of a failed client request. */
export type ClientError = ClientRejected | ClientUnknown | ClientTimeout;

/** The subset of the global `fetch` that the client uses. */
export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** A request that can be sent to any node. */
export interface NodeRequest {
  /** The last path segment. */
  readonly path: string;
  /** Query parameters other than `timeoutMs`. */
  readonly parameters: Readonly<Record<string, string>>;
  readonly headers: Headers;
  readonly body: Bytes;
  /** Whether the body of a successful response is complete. A proxy can truncate one without any error. */
  readonly isComplete?: (response: Bytes) => boolean;
}

export interface Failure {
  readonly reason: WhyNotServed;
  readonly message: string;
  readonly code?: string;
  /** Whether the attempt may have taken effect. */
  readonly executed: "no" | "perhaps";
  /** Whether to retry: on another node, or after a backoff. */
  readonly retry: "never" | "elsewhere" | "later";
  /** Whether the request may have failed only because it was a batch or used a session. */
  readonly refusesFeature?: boolean;
  /** The node's own time, if it has refused the time of the first attempt. */
  readonly nodeTime?: number;
}

export interface Attempt {
  readonly result: Either<Failure, Bytes>;
  /** Absent if there was no response. */
  readonly headers?: Headers;
}

export interface AttemptParts {
  readonly fetch: Fetch;
  readonly clock: Pick<Clock, "after">;
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

/** Bounds the memory that one response can use. */
const MAX_RESPONSE_BYTES = 64 * 1024 * 1024;

/** The node's deadline is this much earlier than the client's, so that its response arrives in time. */
const RESPONSE_MARGIN_MS = 200;

/** Sends the request to the node at `url`. Never rejects. */
export function attempt(url: string, request: NodeRequest, parts: AttemptParts): Promise<Attempt> {
  const { clock, fetch, signal, timeoutMs } = parts;
  const controller = new AbortController();
  return new Promise((resolve) => {
    const settle = (attempt: Attempt): void => {
      cancel();
      signal.removeEventListener("abort", aborted);
      resolve(attempt);
    };
    const abandon = (message: string): void => {
      settle(failed({ reason: "Aborted", message, executed: "perhaps", retry: "elsewhere" }));
      controller.abort();
    };
    const aborted = (): void => abandon(`${url} had not answered when the request was aborted.`);
    const cancel = clock.after(timeoutMs, () => abandon(`${url} did not answer within ${Math.round(timeoutMs)} ms.`));
    signal.addEventListener("abort", aborted);
    const { body, headers, parameters, path } = request;
    // A node that times out first can report whether the request was executed. It checks deadlines once per tick.
    const nodeTimeoutMs = Math.ceil(timeoutMs - Math.min(RESPONSE_MARGIN_MS, timeoutMs / 2));
    const query = new URLSearchParams({ ...parameters, timeoutMs: String(nodeTimeoutMs) });
    const init: RequestInit = {
      method: "POST",
      body: new Uint8Array(body),
      headers,
      signal: controller.signal,
      redirect: "manual", // following a redirect could leak the token
    };
    const send = async (): Promise<Attempt> => readResponse(url, await fetch(`${url}/${path}?${query}`, init), request);
    send().then(settle, (error) => settle(failed(networkFailure(url, error))));
  });
}

interface StreamRequest {
  readonly fetch: Fetch;
  readonly headers: Headers;
  readonly path: string;
  readonly signal: AbortSignal;
}

interface EventStream {
  readonly body: ReadableStream<Bytes>;
  readonly hints: RoutingHints;
}

/** Opens a streaming `GET` response. */
export async function openEventStream(url: string, request: StreamRequest): Promise<Either<Failure, EventStream>> {
  const { fetch, headers, path, signal } = request;
  try {
    // A custom `fetch` may ignore the signal.
    const response = await new Promise<Response>((resolve, reject) => {
      const abort = (): void => reject(signal.reason);
      signal.addEventListener("abort", abort);
      Promise.resolve(fetch(`${url}/${path}`, { headers, signal, redirect: "manual" })).then(resolve, reject).finally(
        () => signal.removeEventListener("abort", abort),
      );
    });
    const { body, ok } = response;
    const isEventStream = response.headers.get("content-type")?.startsWith("text/event-stream") ?? true;
    if (ok && isEventStream && body !== null) return E.right({ body, hints: readHints(response.headers) });
    return E.left(failureOf(url, response.status, O.getOrElse(() => NO_BYTES)(await bodyOf(response))));
  } catch (error) {
    return E.left(networkFailure(url, error));
  }
}

function failed(failure: Failure): Attempt {
  return { result: E.left(failure) };
}

/**
 * Classifies a network error. Only a failure to connect proves that nothing was sent, and browsers do not report that.
 */
function networkFailure(url: string, error: unknown): Failure {
  const cause = isInstance(error, Error) ? error.cause ?? error : error; // the outer message is just "fetch failed"
  const code = String(Object(cause).code ?? "");
  const why = reasonOf(cause) || code;
  const neverConnected = CONNECT_ERROR_PATTERN.test(`${code} ${why}`);
  const message = neverConnected ? `Cannot connect to ${url}: ${why}` : `Lost the connection to ${url}: ${why}`;
  return { reason: "Unreachable", message, executed: neverConnected ? "no" : "perhaps", retry: "elsewhere" };
}

/** Matches the connect errors of Node, Deno and Bun. */
const CONNECT_ERROR_PATTERN = /ECONNREFUSED|ENOTFOUND|EAI_AGAIN|client error \(Connect\)|ConnectionRefused/;

async function readResponse(
  url: string,
  response: Response,
  { isComplete, parameters }: NodeRequest,
): Promise<Attempt> {
  const { headers } = response;
  const body = await bodyOf(response);
  if (O.isNone(body)) {
    const message = `The response from ${url} exceeds the limit of ${MAX_RESPONSE_BYTES} bytes.`;
    return { result: E.left({ reason: "TooLarge", message, executed: "perhaps", retry: "never" }), headers };
  }
  if (response.ok && isComplete?.(body.value) === false) {
    const message = `The response from ${url} is truncated or malformed. Check that this URL serves \`clientHandler\`.`;
    return { result: E.left({ reason: "NotServed", message, executed: "perhaps", retry: "elsewhere" }), headers };
  }
  if (response.ok) return { result: E.right(body.value), headers };

  const failure = failureOf(url, response.status, body.value);
  const isUnsupported = "batch" in parameters || ("session" in parameters && !headers.has(ACCEPTS_HEADER));
  const refusesFeature = isUnsupported && failure.executed === "no" && FEATURE_REFUSALS.has(response.status);
  return { result: E.left({ ...failure, refusesFeature }), headers };
}

/** An older node does not know the query parameters. A proxy or a small body limit may refuse a batch. */
const FEATURE_REFUSALS: ReadonlySet<number> = new Set([400, 404, 413, 415, 422]);

/** Reads the body, or returns none if it exceeds the size limit. */
async function bodyOf(response: Response): Promise<Option<Bytes>> {
  const contentLength = response.headers.get("content-length");
  if (contentLength !== null && Number(contentLength) <= MAX_RESPONSE_BYTES) {
    return O.some(new Uint8Array(await response.arrayBuffer()));
  }
  return response.body === null ? O.some(NO_BYTES) : readAtMost(response.body.getReader(), MAX_RESPONSE_BYTES);
}

/** Classifies an error response from a node or from a proxy in front of it. */
export function failureOf(url: string, status: number, body: Bytes): Failure {
  const error = parseError(body);
  const { code, executed, message, reason, type } = error;
  if (typeof message !== "string") return failureOfStatus(url, status);
  const retry = retryOf(status);
  return {
    reason: typeof reason === "string" ? reason as WhyNotServed : REJECTION_REASONS.get(String(type)) ?? "NotServed",
    message: `${url}: ${message}${failureLocation(error)}`,
    ...typeof code === "string" && { code },
    // Nodes report a timed-out read as not executed, but callers must still see a timeout, not a rejection.
    executed: executed === "no" && type !== "Timeout" && type !== "Unknown" ? "no" : "perhaps",
    retry,
    nodeTime: type === "Untimely" ? Date.parse(String(error.at)) : undefined,
  };
}

/** Classifies a response that lacks a node's error body. */
function failureOfStatus(url: string, status: number): Failure {
  const [reason, meaning] = STATUS_MEANINGS.get(status) ?? ["NotServed"];
  const message = meaning === undefined
    ? `Unexpected response from ${url} (HTTP ${status}). Check that this URL serves \`clientHandler\`.`
    : `${url} ${meaning} (HTTP ${status}).`;
  // A node also answers 429 after applying a command, if it has no memory for the reply.
  const executed = status >= 500 || status === 429 ? "perhaps" : "no";
  return { reason, message, executed, retry: retryOf(status) };
}

function retryOf(status: number): Failure["retry"] {
  if (status === 429) return "later";
  return RETRYABLE_STATUSES.has(status) ? "elsewhere" : "never";
}

/** Formats the node, time and log index of a server-side failure, if the response has them. */
function failureLocation({ at, index, node }: Readonly<Record<string, unknown>>): string {
  const time = Date.parse(String(at));
  if (typeof node !== "number" || Number.isNaN(time)) return "";
  return ` (${clueInWords({ node, index: typeof index === "number" ? index : undefined, at: time })})`;
}

/** Body timeout, not a member, overloaded, proxy error, no leader, outcome unknown. */
const RETRYABLE_STATUSES: ReadonlySet<number> = new Set([408, 421, 429, 502, 503, 504]);

/** What a status means by itself, for a body that is truncated or comes from a proxy. */
const STATUS_MEANINGS: ReadonlyMap<number, readonly [WhyNotServed, string]> = new Map([
  [401, ["Unauthorized", "requires a valid token"]],
  [403, ["Unauthorized", "does not allow this client"]],
  [413, ["TooLarge", "does not accept a request of this size"]],
  [429, ["Overloaded", "is overloaded"]],
]);

/** Rejection reasons for the errors that the HTTP layer raises before a request reaches the node. */
const REJECTION_REASONS: ReadonlyMap<string, WhyNotServed> = new Map<string, WhyNotServed>([
  ["BadRequest", "InvalidRequest"],
  ["BodyTooLarge", "TooLarge"],
  ["Forbidden", "Unauthorized"],
  ["Overloaded", "Overloaded"],
  ["Unauthorized", "Unauthorized"],
]);

function parseError(body: Bytes): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(new TextDecoder().decode(body)).error);
  } catch {
    return {};
  }
}
