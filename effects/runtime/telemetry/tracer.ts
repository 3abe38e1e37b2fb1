/**
 * The tracing interface of the client-facing servers.
 *
 * @module
 */
import type { Traceparent } from "./traceparent.ts";

/** The span of one request. */
export interface Span {
  /** Sets an attribute. Never pass users' keys or values. */
  set(name: string, value: string | number | boolean): void;
  /** Marks the span as failed. */
  fail(message: string): void;
  /** Ends the span. */
  end(): void;
}

/** Traces client requests. */
export interface Tracer {
  /**
   * Starts a request's span, continuing the trace in `traceparent` if given. Returns undefined if it is not sampled.
   * `name` must have low cardinality: a route, not a path.
   */
  request(name: string, traceparent?: Traceparent): Span | undefined;
  /** Runs `work` with `span` active. Spans that it starts synchronously become children. */
  within<A>(span: Span, work: () => A): A;
}

export const noTracer: Tracer = {
  request: () => undefined,
  within: (_span, work) => work(),
};
