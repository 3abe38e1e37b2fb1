// The tracing interface of the client-facing servers, and a parser for the W3C `traceparent` header, which propagates
// traces between processes. `open_telemetry.ts` implements the interface.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";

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

/** A `traceparent` header value: `00-<trace>-<span>-<flags>`. */
export type Traceparent = string;

/** The fields of a `traceparent` header. */
export interface TraceContext {
  /** The trace id: 32 hexadecimal digits. */
  readonly traceId: string;
  /** The parent span id: 16 hexadecimal digits. */
  readonly spanId: string;
  /** The trace flags. Bit 0 means sampled. */
  readonly flags: number;
}

/** Version 00 has 55 characters, but later versions may append fields. */
const MAX_LENGTH = 256;

const FORMAT = /^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/;

/**
 * Parses the header. Returns none if it is invalid, in which case the standard requires a new trace.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as O from "fp-ts/lib/Option.js";
 * import { parseTraceparent } from "./tracer.ts";
 *
 * const parsed = parseTraceparent("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01");
 * assertEquals(
 *   parsed,
 *   O.some({ traceId: "0af7651916cd43dd8448eb211c80319c", spanId: "b7ad6b7169203331", flags: 1 }),
 * );
 * assertEquals(parseTraceparent("00-00000000000000000000000000000000-b7ad6b7169203331-01"), O.none);
 * ```
 */
export function parseTraceparent(header: Traceparent): Option<TraceContext> {
  const match = header.length > MAX_LENGTH ? null : FORMAT.exec(header);
  if (match === null) return O.none;
  const [, version, traceId, spanId, flags, more] = match;
  if (version === "ff" || (version === "00" && more !== undefined)) return O.none;
  if (isZero(traceId) || isZero(spanId)) return O.none;
  return O.some({ traceId, spanId, flags: parseInt(flags, 16) });
}

function isZero(digits: string): boolean {
  return /^0+$/.test(digits);
}
