// The HTTP server of a node.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { Clock } from "../../runtime/clock/clock.ts";
import { Admission, LargeReplies } from "../../runtime/http/admission.ts";
import { EventStreams } from "../../runtime/http/event_stream.ts";
import { frontEnd } from "../../runtime/http/front_end.ts";
import { INTERNAL_ERROR } from "../../runtime/http/http_problem.ts";
import { isCaughtUp } from "../../runtime/http/readiness.ts";
import { problemReply } from "../../runtime/http/reply.ts";
import type { Logger } from "../../runtime/logging/logger.ts";
import { limitRepeats } from "../../runtime/logging/repeats.ts";
import { errorLogger } from "../../runtime/logging/writers.ts";
import type { StopReason } from "../../runtime/node/raft_node.ts";
import type { Problem } from "../../runtime/problem.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { Histogram, type Metric } from "../../runtime/telemetry/metric.ts";
import { noTracer, type Tracer } from "../../runtime/telemetry/tracer.ts";
import { formatAddress, type HostAndPort, isLoopback, parseAddress } from "../../runtime/transport/address.ts";
import { cannotListen } from "../cannot_listen.ts";
import { currentOf, type ServerCertificate } from "../server_certificate.ts";
import type { KvNode, Service } from "./call.ts";
import { collectOverview } from "./endpoints/status.ts";
import { DEFAULT_LIMITS, type HttpLimits } from "./limits.ts";
import { nodeMetrics } from "./node_metrics.ts";
import { ENDPOINTS, findEndpoint } from "./routes.ts";

/** Options of {@linkcode httpServer}. */
export interface HttpServerOptions {
  /** The `host:port` to listen on. Port 0 picks a free port. */
  readonly listen: Address;
  /** The node to serve. */
  readonly node: KvNode;
  /** The clock for timeouts, usually `systemClock`. */
  readonly clock: Clock;
  /**
   * Returns the bearer token that clients must send. Called on every request, so it can be rotated. Default: no token.
   */
  readonly token?: () => Option<string>;
  /** Returns a token that only allows reading. Default: none. */
  readonly readToken?: () => Option<string>;
  /** Returns the token that membership changes, backups and other administration require. Default: `token` allows them. */
  readonly adminToken?: () => Option<string>;
  /**
   * Origins whose web pages may send requests (CORS), such as `https://shop.example`, or `*` for all. Default: none.
   */
  readonly origins?: readonly string[];
  /**
   * `Host` names to serve without a token, or `*` for all. The check prevents DNS rebinding. Default: loopback names
   * only if `listen` is a loopback address, otherwise every name.
   */
  readonly hosts?: readonly string[];
  /** A directory on the data volume, whose free space the cluster status shows. Default: not shown. */
  readonly dataDir?: string;
  /** Receives log events. Default: errors go to standard error. */
  readonly logger?: Logger;
  /** Traces requests. Default: no tracing. */
  readonly tracer?: Tracer;
  /** Overrides for {@linkcode DEFAULT_LIMITS}. */
  readonly limits?: Partial<HttpLimits>;
  /** Returns additional metrics for `/metrics`. */
  readonly metrics?: () => readonly Metric[];
  /** The certificate, to serve HTTPS. A function is called again by `closeIdle`, which rotates it. Default: no TLS. */
  readonly tls?: ServerCertificate | (() => ServerCertificate);
}

/** A running HTTP server. */
export interface HttpServer {
  /** The bound `host:port`. In Node and Bun, port 0 is replaced by the real port once `listening` resolves. */
  readonly address: Address;
  /**
   * Resolves with the address once the server is listening, or with the error, in which case the server is closed. In
   * Deno, `httpServer` itself returns such errors.
   */
  readonly listening: Promise<Either<Problem, Address>>;
  /**
   * Stops accepting requests and ends all watches. Resolves when the requests in flight are answered, or after
   * `graceMs` (default 5,000). Any that remain are answered when the node closes.
   */
  close(options?: { readonly graceMs?: number }): Promise<void>;
  /** Closes idle keep-alive connections. Requests in flight are still answered. */
  closeIdle(): void;
}

/** Starts RaftKV's HTTP API for a node. Returns a `Left` if the address cannot be bound. */
export function httpServer(options: HttpServerOptions): Either<Problem, HttpServer> {
  return limitedHttpServer(options, () => true);
}

/** Like `httpServer`, but refuses new watches while `hasRoom` returns false. */
export function limitedHttpServer(options: HttpServerOptions, hasRoom: () => boolean): Either<Problem, HttpServer> {
  const { listen, clock, hosts = [], origins = [], logger = errorLogger, token = () => O.none, tls } = options;
  const { adminToken, readToken } = options;
  const at = parseAddress(listen);
  if (E.isLeft(at)) return cannotListen(listen, at.left);
  const metrics = new HttpMetrics();
  const service = serviceOf(options, metrics, hasRoom);
  const settings = {
    ...at.right,
    onListen: () => {},
    onError: (error: unknown) => {
      logger.log("error", "An HTTP request failed outside its handler.", { error: String(error) });
      return problemReply(INTERNAL_ERROR);
    },
  };
  const handle = frontEnd({
    service,
    access: { token, readToken, adminToken, hosts, origins, insecure: !isLoopback(at.right.hostname) },
    findEndpoint,
    pathHint: `Valid paths: ${ENDPOINTS.map(({ route }) => route).join(", ")}.`,
    clock,
    logger,
    onCompleted({ method, ms, problem, route, status }) {
      metrics.observe(method, route, status, ms / 1_000);
      if (problem?.error.type !== "Overloaded") return;
      // Requests shed by this server never reach the node, so its journal would miss them.
      service.node.journal.recordOngoing({
        type: "FailedRequests",
        refused: { Overloaded: 1 },
        undecided: 0,
        index: null,
      });
    },
  });
  // The listen address already decides which machines can connect, so the client's address is not looked up.
  const handler = (request: Request): Promise<Response> => handle(request);
  const serve = (port: number): HttpListener => {
    const secure = tls && currentOf(tls);
    const options = { ...settings, port, ...secure && { cert: secure.certificate, key: secure.key } };
    return "Deno" in globalThis ? Deno.serve(options, handler) : serveInNode(options, handler);
  };
  try {
    return E.right(
      new RunningServer(serve, at.right.port, {
        listen,
        service,
        clock,
        logger: limitRepeats(logger, { clock, everyMs: 60_000 }),
      }),
    );
  } catch (error) {
    return cannotListen(listen, error);
  }
}

function serviceOf(options: HttpServerOptions, httpMetrics: HttpMetrics, hasRoom: () => boolean): Service {
  const { clock, dataDir, limits, metrics, node, tls, token, tracer } = options;
  const all: HttpLimits = { ...DEFAULT_LIMITS, ...limits };
  const admission = new Admission(all, clock);
  const replies = new LargeReplies(all, clock);
  const tokens = { ...options, token: token ?? (() => O.none) };
  const streams = new EventStreams(node, clock, all.maxWatchers, tokens, undefined, hasRoom);
  let reason: StopReason | undefined;
  node.stopped.then((stopped) => void (reason = stopped));
  const service: Service = {
    node,
    dataDir,
    isCaughtUp: singleFlight(() => isCaughtUp(node, READY_TIMEOUT_MS)),
    overview: singleFlight(() => collectOverview(service, token?.() ?? O.none, tls && currentOf(tls))),
    limits: all,
    admission,
    replies,
    streams,
    tracer: tracer === noTracer ? undefined : tracer,
    stopped: () => reason,
    metrics: () => [
      ...nodeMetrics(node.status(), reason === undefined, node.journal.observations()),
      ...httpMetrics.metrics({ admission, replies, streams }),
      ...(metrics?.() ?? []),
    ],
  };
  return service;
}

/** Below the default timeout of a Kubernetes probe, which is one second. */
const READY_TIMEOUT_MS = 800;

/** Lets concurrent callers share one call, which bounds the work that probes and open status pages cause. */
function singleFlight<A>(run: () => Promise<A>): () => Promise<A> {
  let running: Promise<A> | undefined;
  return () => running ??= run().finally(() => running = undefined);
}

interface RunningParts {
  readonly listen: Address;
  readonly service: Pick<Service, "admission" | "streams">;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * A server that can restart its listener, because shutting down is the only way to make Deno close idle connections.
 */
class RunningServer implements HttpServer {
  readonly #serve: (port: number) => HttpListener;
  readonly #parts: RunningParts;
  #server: HttpListener | null;
  #last: HttpListener;
  /** Previous listeners that are still draining their requests. */
  readonly #draining = new Set<Promise<void>>();
  #isClosed = false;
  readonly listening: Promise<Either<Problem, Address>>;

  /** Throws if the port cannot be bound. */
  constructor(serve: (port: number) => HttpListener, port: number, parts: RunningParts) {
    this.#serve = serve;
    this.#parts = parts;
    const server = this.#server = this.#last = serve(port);
    // Registered before `#watch`, so that a failed first bind is not retried.
    this.listening = Promise.resolve(server.listening).then(() => E.right(this.address), (error) => {
      this.#isClosed = true;
      return cannotListen(parts.listen, error, parts.logger);
    });
    this.#watch(server);
  }

  get address(): Address {
    return formatAddress(this.#last.addr);
  }

  close({ graceMs = GRACE_MS } = {}): Promise<void> {
    this.#isClosed = true;
    this.#end();
    const { clock, service: { admission, streams } } = this.#parts;
    streams.close();
    return new Promise((resolve) => {
      const cancel = clock.after(graceMs, resolve);
      void Promise.all(this.#draining).then(() => {
        cancel();
        admission.close();
        resolve();
      });
    });
  }

  closeIdle(): void {
    if (this.#server === null) return; // a restart is already in progress
    const { port } = this.#server.addr;
    this.#end();
    this.#rebind(port);
  }

  /** Restarts the listener if `server` fails. */
  #watch(server: HttpListener): void {
    server.finished.catch((error) => { // accept failed, for example with EMFILE
      if (this.#isClosed) return;
      this.#parts.logger.log("error", "The HTTP server failed and is restarting.", {
        error: String(error),
      });
      if (this.#server !== server) return;
      this.#server = null;
      this.#parts.clock.after(BIND_RETRY_MS, () => this.#rebind(server.addr.port));
    });
  }

  #end(): void {
    if (this.#server === null) return;
    const ending = this.#server.shutdown().catch(() => {}); // `#watch` logs failures
    this.#server = null;
    this.#draining.add(ending);
    void ending.then(() => this.#draining.delete(ending));
  }

  /** Retries until the bind succeeds: the OS takes a moment to release the port. */
  #rebind(port: number): void {
    if (this.#isClosed) return;
    const { clock, logger } = this.#parts;
    try {
      this.#watch(this.#server = this.#last = this.#serve(port));
    } catch (error) {
      if (!(error instanceof Error && "code" in error && error.code === "EADDRINUSE")) {
        logger.log("error", "The HTTP server cannot bind its port; retrying.", { error: String(error) });
      }
      clock.after(BIND_RETRY_MS, () => this.#rebind(port));
    }
  }
}

/** The delay between bind attempts. */
const BIND_RETRY_MS = 5;

const GRACE_MS = 5_000;

interface Series {
  readonly labels: { readonly method: string; readonly route: string };
  readonly durations: Histogram;
  readonly statuses: Map<number, number>;
}

/** Counts requests by method and route pattern, which keeps the label cardinality bounded. */
class HttpMetrics {
  readonly #series = new Map<string, Series>();

  /** Records a completed request. */
  observe(method: string, route: string, status: number, seconds: number): void {
    const name = `${method} ${route}`;
    let series = this.#series.get(name);
    if (series === undefined) {
      series = { labels: { method, route }, durations: new Histogram(), statuses: new Map() };
      this.#series.set(name, series);
    }
    series.durations.observe(seconds);
    series.statuses.set(status, (series.statuses.get(status) ?? 0) + 1);
  }

  metrics({ admission, replies, streams }: {
    readonly admission: Pick<Admission, "requests" | "buffered">;
    readonly replies: Pick<LargeReplies, "held">;
    readonly streams: Pick<EventStreams, "size">;
  }): readonly Metric[] {
    const series = [...this.#series.values()];
    return [
      {
        name: "raftfold_http_requests_total",
        type: "counter",
        help: "Completed HTTP requests.",
        samples: series.flatMap(({ labels, statuses }) =>
          [...statuses].map(([status, value]) => ({ labels: { ...labels, status: String(status) }, value }))
        ),
      },
      {
        name: "raftfold_http_request_duration_seconds",
        type: "histogram",
        help: "Time from request headers to response headers.",
        distributions: series.map(({ labels, durations }) => ({ labels, histogram: durations })),
      },
      {
        name: "raftfold_http_requests_waiting",
        type: "gauge",
        help: "HTTP requests waiting for the node.",
        samples: [{ value: admission.requests }],
      },
      {
        name: "raftfold_http_buffered_bytes",
        type: "gauge",
        help: "Memory reserved for request bodies.",
        samples: [{ value: admission.buffered }],
      },
      {
        name: "raftfold_http_unread_bytes",
        type: "gauge",
        help: "Memory held by large responses that clients have not read.",
        samples: [{ value: replies.held }],
      },
      {
        name: "raftfold_http_watchers",
        type: "gauge",
        help: "Open HTTP watches.",
        samples: [{ value: streams.size }],
      },
    ];
  }
}

/** The subset of `Deno.HttpServer` that RaftKV uses. */
export interface HttpListener {
  readonly addr: HostAndPort;
  /** Resolves once the port is bound, or rejects. Absent for `Deno.serve`, which binds synchronously. */
  readonly listening?: Promise<void>;
  /** Resolves when the server has stopped. Rejects if accepting connections fails. */
  readonly finished: Promise<void>;
  /** Stops accepting requests and resolves when those in flight are answered. */
  shutdown(): Promise<void>;
}

export interface ListenOptions extends HostAndPort {
  /** Certificate and private key as PEM, for HTTPS. */
  readonly cert?: string;
  readonly key?: string;
  /** Produces the response when the handler throws. */
  readonly onError: (error: unknown) => Response;
}

/** Matches Deno's limit. It includes the request line, which may hold a long key. */
const MAX_HEADER_BYTES = 400_000;

/** An equivalent of `Deno.serve` for Node and Bun. */
export function serveInNode(
  { hostname, port, cert, key, onError }: ListenOptions,
  handler: (request: Request) => Promise<Response>,
): HttpListener & Required<Pick<HttpListener, "listening">> {
  const answerTo = (request: IncomingMessage, response: ServerResponse): void => {
    // Writing fails if the client has disconnected.
    handleRequest(request, response, (request) => handler(request).catch(onError)).catch(() => response.destroy());
  };
  const options = { cert, key, maxHeaderSize: MAX_HEADER_BYTES };
  const server = cert === undefined ? createServer(options, answerTo) : createSecureServer(options, answerTo);
  const listening = once(server, "listening").then(() => {});
  listening.catch(() => {}); // `finished` rejects with the same error
  const finished = once(server, "close").then(() => {});
  server.listen(port, hostname);
  return {
    get addr() {
      const bound = server.address();
      return { hostname, port: bound === null || typeof bound === "string" ? port : bound.port };
    },
    listening,
    finished,
    shutdown: () =>
      new Promise((resolve) => {
        const close = (): void => {
          server.close(() => resolve());
          server.closeIdleConnections();
        };
        if (server.listening) close(); // synchronously, so that a new listener can bind the port
        else listening.then(close, resolve); // closing before the bind completes would not prevent it
      }),
  };
}

async function handleRequest(
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  handler: (request: Request) => Promise<Response>,
): Promise<void> {
  const { method = "GET", url = "/", headers } = incoming;
  const disconnected = new AbortController();
  outgoing.once("close", () => disconnected.abort());
  const target = url.startsWith("/") ? `http://${headers.host ?? "localhost"}${url}` : url;
  const request = new Request(target, {
    method,
    headers: Object.entries(headers).map(([name, value]): [string, string] => [name, String(value)]),
    signal: disconnected.signal,
    ...method === "GET" || method === "HEAD" ? {} : { body: Readable.toWeb(incoming), duplex: "half" },
  });
  Object.defineProperty(request, "url", { value: target }); // `Request` would normalize dots in keys
  const { status, headers: own, body } = await handler(request);
  outgoing.writeHead(status, Object.fromEntries(own));
  if (body === null) outgoing.end();
  else await pipeline(body, outgoing);
}
