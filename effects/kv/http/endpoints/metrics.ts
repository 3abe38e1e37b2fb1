// `/metrics` in the Prometheus text format. docs/reference/metrics.md lists the metrics.
import * as TE from "fp-ts/lib/TaskEither.js";
import { textReply } from "../../../runtime/http/reply.ts";
import { METRICS_CONTENT_TYPE, metricsText } from "../../../runtime/telemetry/metric.ts";
import type { Call, HttpResult } from "../call.ts";

/** Ignores query parameters, which some scrapers add. */
export function getMetrics({ service }: Call): HttpResult {
  return TE.right(textReply(metricsText(service.metrics()), METRICS_CONTENT_TYPE));
}
