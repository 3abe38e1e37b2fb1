// Metrics of the HTTP server.
import { Histogram, type Metric } from "../../runtime/telemetry/metric.ts";
import type { Admission } from "../../runtime/http/admission.ts";
import type { EventStreams } from "../../runtime/http/event_stream.ts";
import type { LargeReplies } from "../../runtime/http/large_replies.ts";

interface Series {
  readonly labels: { readonly method: string; readonly route: string };
  readonly durations: Histogram;
  readonly statuses: Map<number, number>;
}

/** Counts requests by method and route pattern, which keeps the label cardinality bounded. */
export class HttpMetrics {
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
