// The HTTP handler of a node, for RaftKV and for the `monitor` option: the state that its routes share, and its
// metrics.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Clock } from "../../base/clock/clock.ts";
import { watchedBy } from "../diagnosis/journal.ts";
import type { AccessRules } from "../http/access_policy.ts";
import { Admission } from "../http/admission.ts";
import { EventStreams } from "../http/event_stream.ts";
import { type Endpoint, frontEnd, type RouteMatch } from "../http/front_end.ts";
import { LargeReplies } from "../http/large_replies.ts";
import type { RequestLimits } from "../http/limits.ts";
import { readinessCheck } from "../http/readiness.ts";
import type { RequestHandler } from "../http/request_handler.ts";
import { currentOf, type ServerCertificate } from "../http/server_certificate.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import type { StopReason } from "../node/contract/raft_node.ts";
import type { Address } from "../storage/storage.ts";
import { Histogram, type Metric } from "../telemetry/metric.ts";
import { noTracer, type Tracer } from "../telemetry/tracer.ts";
import { isLoopback, parseAddress } from "../transport/address.ts";
import { nodeMetrics } from "./node_metrics.ts";
import { collectOverview } from "./overview.ts";
import type { MonitoredNode, NodeService } from "./service.ts";

/** RaftKV's `HttpServerOptions` documents these fields. */
export interface NodeServerOptions<Node, Limits> extends Partial<Omit<AccessRules, "hasTls" | "isLoopbackOnly">> {
  readonly listen: Address;
  readonly node: Node;
  readonly clock: Clock;
  readonly limits: Limits;
  readonly dataDir?: string;
  readonly logger?: Logger;
  readonly tracer?: Tracer;
  readonly metrics?: () => readonly Metric[];
  readonly tls?: ServerCertificate | (() => ServerCertificate);
  /** Whether a new watch may be opened. Default: always. */
  readonly hasRoom?: () => boolean;
  /** Large request bodies are queued while those being handled total this size. Default: no limit. */
  readonly maxActiveBodyBytes?: number;
  /** The election timeout, if the members run a program that may block. RaftKV runs none, so its `/ready` stays strict. */
  readonly blockingElectionMs?: number | undefined;
}

export interface Routes<Service> {
  readonly endpoints: readonly Endpoint<Service>[];
  readonly findEndpoint: (path: string) => RouteMatch<Service> | undefined;
}

/** Creates the request handler of a node, and the state that its routes share. */
export function nodeHandler<Node extends MonitoredNode, Limits extends RequestLimits>(
  options: NodeServerOptions<Node, Limits>,
  { endpoints, findEndpoint }: Routes<NodeService<Node, Limits>>,
): { readonly handle: RequestHandler; readonly service: NodeService<Node, Limits> } {
  const { listen, clock, hosts = [], origins = [], logger = defaultLogger, token = () => O.none } = options;
  const { adminToken, insecure = false, readToken, tls } = options;
  const at = parseAddress(listen);
  const isLoopbackOnly = E.isRight(at) && isLoopback(at.right.hostname);
  const metrics = new HttpMetrics();
  const service = createService(options, metrics);
  const handle = frontEnd({
    service,
    access: { token, readToken, adminToken, hosts, origins, insecure, isLoopbackOnly, hasTls: tls !== undefined },
    findEndpoint,
    pathHint: `Valid paths: ${endpoints.map(({ route }) => route).join(", ")}.`,
    clock,
    logger: watchedBy(options.node, logger),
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
  return { handle, service };
}

function createService<Node extends MonitoredNode, Limits extends RequestLimits>(
  options: NodeServerOptions<Node, Limits>,
  httpMetrics: HttpMetrics,
): NodeService<Node, Limits> {
  const { clock, dataDir, hasRoom, limits, metrics, node, tls, token, tracer } = options;
  const admission = new Admission(limits, clock, options.maxActiveBodyBytes);
  const replies = new LargeReplies(limits, clock);
  const tokens = { ...options, token: token ?? (() => O.none) };
  const streams = new EventStreams(node, clock, {
    maxStreams: limits.maxWatchers,
    maxHeldBytes: limits.maxUnreadSize,
    tokens,
    hasRoom,
  });

  let stopReason: StopReason | undefined;
  node.stopped.then((reason) => {
    stopReason = reason;
  });

  const service: NodeService<Node, Limits> = {
    node,
    dataDir,
    isCaughtUp: singleFlight(readinessCheck(node, clock, options.blockingElectionMs)),
    overview: singleFlight(() => collectOverview(service, { ...tokens, tls: tls && currentOf(tls) })),
    limits,
    admission,
    replies,
    streams,
    tracer: tracer === noTracer ? undefined : tracer,
    stopped: () => stopReason,
    metrics: () => [
      ...nodeMetrics(node.status(), stopReason === undefined, node.journal.observations()),
      ...httpMetrics.metrics({ admission, replies, streams }),
      ...(metrics?.() ?? []),
    ],
  };
  return service;
}

/** Lets concurrent callers share one call, which bounds the work that probes and open status pages cause. */
function singleFlight<A>(run: () => Promise<A>): () => Promise<A> {
  let running: Promise<A> | undefined;
  return () => running ??= run().finally(() => running = undefined);
}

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
