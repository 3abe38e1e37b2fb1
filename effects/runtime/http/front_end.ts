// The HTTP front end of both `clientHandler` and RaftKV. For each request, `frontEnd` finds the endpoint, checks
// access, calls the endpoint's handler, turns an error into a response, and then records the request in metrics, traces
// and the log.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Clock } from "../../base/clock/clock.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { limitRepeats } from "../../base/logging/repeats.ts";
import { isInstance } from "../../base/realm.ts";
import type { Span, Tracer } from "../telemetry/tracer.ts";
import { AccessPolicy, type AccessRules, isPreflight } from "./access_policy.ts";
import type { Admission } from "./admission.ts";
import type { EventStreams } from "./event_stream.ts";
import { badRequest, type HttpProblem, INTERNAL_ERROR, problem, quote, withFailureLocation } from "./http_problem.ts";
import type { LargeReplies } from "./large_replies.ts";
import type { RequestLimits } from "./limits.ts";
import type { RequestHandler } from "./request_handler.ts";
import { splitOnce } from "./query_string.ts";
import { emptyReply, problemReply } from "./reply.ts";
import type { Need } from "./token.ts";

/** State shared by all requests to one node. */
export interface HttpService {
  readonly node: { readonly id: NodeId };
  readonly limits: RequestLimits;
  readonly admission: Admission;
  readonly replies: LargeReplies;
  readonly streams: EventStreams;
  /** Undefined when tracing is off. */
  readonly tracer?: Tracer;
}

/** A request that passed the access checks, as its handler receives it. */
export interface HttpCall<Service> {
  readonly service: Service;
  readonly request: Request;
  /** The path parameters, still percent-encoded. */
  readonly parts: readonly string[];
  /** The query string, without the `?`. */
  readonly query: string;
  readonly span: Span | undefined;
}

export type HttpHandler<Service> = (call: HttpCall<Service>) => TaskEither<HttpProblem, Response>;

export interface Endpoint<Service> {
  /** The path pattern, used as a label in metrics and traces. */
  readonly route: string;
  /** Handlers by method. The `GET` handler also serves `HEAD`. */
  readonly handlers: ReadonlyMap<string, HttpHandler<Service>>;
  /** Whether it is served without the token, as health probes are. */
  readonly isPublic?: boolean;
  /** Whether its requests that need admin rights cross the network only over TLS, unless the user opts out. */
  readonly isConfidential?: boolean;
  /** The rights that a request needs. Default: `read` for `GET` and `HEAD`, otherwise `write`. */
  readonly rights?: (method: string, query: string) => Need | undefined;
  /** The body of a 401 for browsers, which cannot send a bearer token when they navigate. */
  readonly signInPage?: () => Response;
}

export interface RouteMatch<Service> {
  readonly endpoint: Endpoint<Service>;
  readonly parts: readonly string[];
}

export interface CompletedRequest {
  readonly method: string;
  readonly route: string;
  readonly status: number;
  readonly ms: number;
  readonly problem: HttpProblem | undefined;
}

export interface FrontEndOptions<Service> {
  readonly service: Service;
  readonly access: AccessRules;
  readonly findEndpoint: (path: string) => RouteMatch<Service> | undefined;
  /** Completes the 404 message: a sentence that names the valid paths. */
  readonly pathHint: string;
  readonly onCompleted?: (request: CompletedRequest) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Creates a request handler that never rejects. */
export function frontEnd<Service extends HttpService>(
  options: FrontEndOptions<Service>,
): RequestHandler {
  const { clock, findEndpoint, logger, onCompleted, service } = options;
  const policy = new AccessPolicy(options.access);
  const denials = limitRepeats(logger, { clock, everyMs: 10_000 });
  return async (request, connection) => {
    const startedAt = clock.now();
    const { authority, path, query } = splitUrl(request.url);
    const { endpoint, parts = [] } = findEndpoint(path) ?? {};
    const route = endpoint?.route ?? "other";
    const method = KNOWN_METHODS.has(request.method) ? request.method : "OTHER";
    const span = service.tracer?.request(`${method} ${route}`, request.headers.get("traceparent") ?? undefined);

    let result: Either<HttpProblem, Response>;
    try {
      const needed = rightsNeeded(request, query, endpoint);
      const isConfidential = needed === "admin" && endpoint?.isConfidential === true;
      const denied = policy.check({ request, authority, connection, needed, isConfidential });
      result = O.isSome(denied)
        ? E.left(denied.value)
        : await dispatch(options, path, endpoint, { service, request, parts, query, span });
    } catch (thrown) {
      logger.log("error", "An HTTP request failed with an internal error.", { method, route, error: stackOf(thrown) });
      result = E.left(INTERNAL_ERROR);
    }
    const response = E.isRight(result)
      ? result.right
      : errorResponse(request, endpoint?.signInPage, withFailureLocation(result.left, { clock, node: service.node }));
    policy.addCorsHeaders(request, authority, response);

    const { status } = response;
    const ms = clock.now() - startedAt;
    const completed = { method, route, status, ms, problem: E.isLeft(result) ? result.left : undefined };
    onCompleted?.(completed);
    if (span !== undefined) endSpan(span, completed);
    if (status === 401 || status === 403) logDenial(denials, request, endpoint, completed);
    logger.log("debug", "Served an HTTP request.", { method, route, status, ms });
    return response;
  };
}

function rightsNeeded<Service>(request: Request, query: string, endpoint: Endpoint<Service> | undefined): Need {
  if (endpoint?.isPublic || isPreflight(request)) return "none";
  return endpoint?.rights?.(request.method, query) ?? (isReading(request.method) ? "read" : "write");
}

function stackOf(thrown: unknown): string {
  return isInstance(thrown, Error) ? thrown.stack ?? thrown.message : String(thrown);
}

function logDenial<Service>(
  logger: Logger,
  request: Request,
  endpoint: Endpoint<Service> | undefined,
  { route, status }: CompletedRequest,
): void {
  if (status === 403) {
    logger.log("warn", "Denied an HTTP request: client, token, Host or Origin not allowed.", { route, status });
    return;
  }
  // A browser's first request for the page cannot have the token.
  const isSigningIn = endpoint?.signInPage !== undefined && !request.headers.has("authorization");
  if (!isSigningIn) logger.log("warn", "Denied an HTTP request: missing or wrong token.", { route, status });
}

export function isReading(method: string): boolean {
  return method === "GET" || method === "HEAD";
}

/** Other methods share one label, so that clients cannot inflate the cardinality of the metrics. */
const KNOWN_METHODS = new Set(["GET", "HEAD", "PUT", "POST", "DELETE", "OPTIONS", "PATCH"]);

/** Checks what applies to every endpoint, and then calls the handler for the request's method. */
function dispatch<Service extends HttpService>(
  { pathHint }: FrontEndOptions<Service>,
  path: string,
  endpoint: Endpoint<Service> | undefined,
  call: HttpCall<Service>,
): Either<HttpProblem, Response> | Promise<Either<HttpProblem, Response>> {
  const { query, request, service: { limits: { maxUrlLength } } } = call;
  if (isPreflight(request)) return E.right(emptyReply());
  const length = path.length + query.length;
  if (length > maxUrlLength) {
    return E.left(problem(414, "UrlTooLong", `The URL must be at most ${maxUrlLength} characters, got ${length}.`));
  }
  if (endpoint === undefined) return E.left(problem(404, "UnknownPath", `Unknown path. ${pathHint}`));
  // RFC 9110 §14.5: ignoring the header would store a fragment as the whole value.
  if (request.headers.get("content-range") !== null) { // in Deno, `has` would copy all headers
    return E.left(badRequest("Content-Range is not supported. Send the whole value."));
  }
  const handler = endpoint.handlers.get(request.method === "HEAD" ? "GET" : request.method);
  return handler?.(call)() ?? E.left(methodNotAllowed(request.method, [...endpoint.handlers.keys()]));
}

function errorResponse(request: Request, signInPage: (() => Response) | undefined, error: HttpProblem): Response {
  const wantsPage = error.status === 401 && request.headers.get("accept")?.includes("text/html");
  if (signInPage === undefined || !wantsPage) return problemReply(error);
  const { body, headers } = signInPage();
  return new Response(body, { status: 401, headers: { ...Object.fromEntries(headers), ...error.headers } });
}

/** Does not use `URL`, which would normalize the dots and slashes in keys. */
function splitUrl(url: string): { readonly authority: string; readonly path: string; readonly query: string } {
  const start = url.indexOf("://") + 3;
  const slash = url.indexOf("/", start);
  if (slash < 0) return { authority: url.slice(start), path: "/", query: "" };
  const [path, query] = splitOnce(url.slice(slash), "?");
  return { authority: url.slice(start, slash), path, query };
}

function methodNotAllowed(method: string, methods: readonly string[]): HttpProblem {
  const allow = (methods.includes("GET") ? ["HEAD", ...methods] : methods).toSorted().join(", ");
  return problem(405, "MethodNotAllowed", `This path supports ${allow}, got ${quote(method)}.`, { headers: { allow } });
}

/** The attribute names follow OpenTelemetry's HTTP semantic conventions. */
function endSpan(span: Span, { method, problem, route, status }: CompletedRequest): void {
  span.set("http.request.method", method);
  span.set("http.route", route);
  span.set("http.response.status_code", status);
  if (problem !== undefined) span.set("error.type", problem.error.reason ?? problem.error.type);
  if (problem !== undefined && status >= 500) span.fail(problem.error.message);
  span.end();
}
