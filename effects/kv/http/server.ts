// The HTTP server of a node.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Clock } from "../../runtime/clock/clock.ts";
import { Admission } from "../../runtime/http/admission.ts";
import { EventStreams } from "../../runtime/http/event_stream.ts";
import { frontEnd } from "../../runtime/http/front_end.ts";
import { INTERNAL_ERROR } from "../../runtime/http/http_problem.ts";
import { LargeReplies } from "../../runtime/http/large_replies.ts";
import { isCaughtUp } from "../../runtime/http/readiness.ts";
import { problemReply } from "../../runtime/http/reply.ts";
import { errorLogger } from "../../runtime/logging/writers.ts";
import type { Logger } from "../../runtime/logging/logger.ts";
import { limitRepeats } from "../../runtime/logging/repeats.ts";
import type { StopReason } from "../../runtime/node/raft_node.ts";
import type { Problem } from "../../runtime/problem.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import type { Metric } from "../../runtime/telemetry/metric.ts";
import { noTracer, type Tracer } from "../../runtime/telemetry/tracer.ts";
import { formatAddress, isLoopback, parseAddress } from "../../runtime/transport/address.ts";
import { cannotListen } from "../cannot_listen.ts";
import { currentOf, type ServerCertificate } from "../server_certificate.ts";
import type { KvNode, Service } from "./call.ts";
import { collectOverview } from "./endpoints/cluster.ts";
import { HttpMetrics } from "./http_metrics.ts";
import { DEFAULT_LIMITS, type HttpLimits } from "./limits.ts";
import { nodeMetrics } from "./node_metrics.ts";
import { type HttpListener, serveInNode } from "./node_server.ts";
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
