// HTTP error responses: `{"error": {"type", "message", "executed", …}}`.
//
// `executed` is `"no"` if the request had no effect and never will, and `"perhaps"` if the outcome is unknown.
// Server-side failures also carry `node`, `at` and sometimes `index`, to locate them in logs and recordings.
import type { NodeId } from "../../../core/entry.ts";
import { type Clock, dateOf } from "../../base/clock/clock.ts";
import type { WhyRejected } from "../node/contract/raft_node.ts";
import type { Address } from "../storage/storage.ts";

/** The `type` field of an HTTP error. */
export type HttpProblemType =
  /** The request is malformed. */
  | "BadRequest"
  /** The path, column family or key does not exist. */
  | "UnknownPath"
  | "UnknownFamily"
  | "KeyNotFound"
  /** The path does not support the method; see the `Allow` header. */
  | "MethodNotAllowed"
  /** The bearer token is missing or wrong. */
  | "Unauthorized"
  /** The client's address, Host or Origin is not allowed. */
  | "Forbidden"
  /** The request exceeds a server limit. */
  | "BodyTooLarge"
  | "BodyTimeout"
  | "UrlTooLong"
  | "UnsupportedMediaType"
  | "Overloaded"
  /** By the node's clock, the request was first sent too long ago, or in the future. `at` has the node's time. */
  | "Untimely"
  /** A precondition of the request failed. */
  | "PreconditionFailed"
  /** The operation is invalid for the stored value. */
  | "OperationFailed"
  /** A key or value is not valid UTF-8; use `encoding=base64`. */
  | "NotUtf8"
  /** A member may run a release that does not support the request. */
  | "NotUnderstood"
  /** This node is not the leader. */
  | "NotLeader"
  /** The node has no leader, has not caught up, or has stopped. */
  | "Unhealthy"
  /** The three types of `ProposeError`. */
  | "Rejected"
  | "Unknown"
  | "Timeout"
  /** A bug in the server. */
  | "Internal";

export interface LeaderHint {
  readonly id: NodeId;
  /** The leader's HTTP address if known, otherwise its peer address. */
  readonly address?: Address | null;
}

export interface HttpProblemDetail {
  readonly type: HttpProblemType;
  /** A description for people. Programs should use `type` and `reason`. */
  readonly message: string;
  /** Whether the request may have had an effect. */
  readonly executed: "no" | "perhaps";
  /** Why the node rejected the request. */
  readonly reason?: WhyRejected;
  /** For `CommandFailed`, the code of the error. */
  readonly code?: string;
  /** The current leader, or null if unknown. Set for `Rejected` and `NotLeader`. */
  readonly leader?: LeaderHint | null;
  /** The valid column families. */
  readonly families?: readonly string[];
  /** The field of the request body that caused the error, such as `if.0`. */
  readonly member?: string;
  /** The log index of the command, if known. */
  readonly index?: number;
  /** The responding node and the time of the failure (ISO 8601). */
  readonly node?: NodeId;
  readonly at?: string;
}

/** An HTTP error response. */
export interface HttpProblem {
  readonly status: number;
  readonly error: HttpProblemDetail;
  /** Additional response headers. */
  readonly headers?: Readonly<Record<string, string>>;
}

export type Awaitable<A> = A | Promise<A>;

/** Creates the error for a request that was not executed. */
export function problem(
  status: number,
  type: HttpProblemType,
  message: string,
  details: {
    readonly headers?: HttpProblem["headers"];
    readonly leader?: LeaderHint | null;
    readonly families?: readonly string[];
    readonly member?: string;
  } = {},
): HttpProblem {
  const { headers = NO_HEADERS, ...rest } = details;
  return { status, error: { type, message, executed: "no", ...rest }, headers };
}

/** Errors that the contents of the request did not cause. */
const SERVER_FAILURES: ReadonlySet<HttpProblemType> = new Set([
  "Rejected",
  "Unknown",
  "Timeout",
  "Overloaded",
  "Untimely",
  "Internal",
]);

/** Adds the node id and the time to a server-side failure, so that operators can look up its cause. */
export function withFailureLocation(
  problem: HttpProblem,
  { clock, node }: { readonly clock: Pick<Clock, "now" | "date">; readonly node: { readonly id: NodeId } },
): HttpProblem {
  const { error } = problem;
  if (!SERVER_FAILURES.has(error.type)) return problem;
  return { ...problem, error: { ...error, node: node.id, at: new Date(dateOf(clock)).toISOString() } };
}

export function badRequest(message: string): HttpProblem {
  return problem(400, "BadRequest", message);
}

/** Quotes client input for an error message, truncating long values. */
export function quote(input: string): string {
  return JSON.stringify(input.length > 64 ? `${input.slice(0, 64)}…` : input);
}

export const RETRY_AFTER: Readonly<Record<string, string>> = { "retry-after": "1" };

const NO_HEADERS: Readonly<Record<string, string>> = {};

/** The response to an unexpected exception, which may have been thrown after the request took effect. */
export const INTERNAL_ERROR: HttpProblem = {
  status: 500,
  error: {
    type: "Internal",
    message: "Internal server error. See the node's log for details.",
    executed: "perhaps",
  },
};
