/**
 * Optional tracing and metrics. `open_telemetry.ts` is not re-exported, so that its dependency loads only when used.
 *
 * @module
 */
export { DEFAULT_BUCKETS, Histogram } from "./histogram.ts";
export {
  type Described,
  type Distribution,
  type Labels,
  type Metric,
  METRICS_CONTENT_TYPE,
  metricsText,
  type Sample,
} from "./metric.ts";
export { type NodeTracer, type ProposalTrace } from "./trace.ts";
export { parseTraceparent, type TraceContext, type Traceparent } from "./traceparent.ts";
export { noTracer, type Span, type Tracer } from "./tracer.ts";
