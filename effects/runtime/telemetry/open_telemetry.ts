// Tracing with OpenTelemetry. Register a provider with `@opentelemetry/api`, or set `OTEL_DENO=true` in Deno.
//
// Each write is one trace:
//
// ```
// PUT /raw/{cf}/{key}    the HTTP server
// └ raft.propose         the node
//   ├ raft.append        until the entry is in the log; named raft.forward on a follower
//   ├ raft.commit        until a majority has it
//   └ raft.apply         until the entry is applied
// ```
import * as O from "fp-ts/lib/Option.js";
import {
  type Context,
  context,
  ROOT_CONTEXT,
  type Span as OtelSpan,
  SpanKind,
  SpanStatusCode,
  trace,
  type Tracer as OtelTracer,
  type TracerProvider,
} from "@opentelemetry/api";
import type { NodeId } from "../../../core/entry.ts";
import type { NodeTracer, ProposalTrace } from "./trace.ts";
import { parseTraceparent, type Span, type Traceparent, type Tracer } from "./tracer.ts";

/** Options of {@linkcode openTelemetryTracer}. */
export interface OpenTelemetryOptions {
  readonly node: NodeId;
  /** Creates the spans. Default: the provider registered with `@opentelemetry/api`. */
  readonly provider?: TracerProvider;
}

/** Creates a tracer. Pass the same one to the node and its servers, so that their spans form one trace. */
export function openTelemetryTracer(options: OpenTelemetryOptions): Tracer & NodeTracer {
  const { node, provider = trace } = options;
  return new OpenTelemetryTracer(provider.getTracer("raftfold"), node);
}

class OpenTelemetryTracer implements Tracer, NodeTracer {
  readonly #tracer: OtelTracer;
  readonly #node: NodeId;
  /**
   * The context of the current `within` call. OpenTelemetry's active context needs a context manager, which may not be
   * registered. A field is enough, because `propose` starts its span synchronously.
   */
  #current: Context | undefined;

  constructor(tracer: OtelTracer, node: NodeId) {
    this.#tracer = tracer;
    this.#node = node;
  }

  request(name: string, traceparent?: Traceparent): Span | undefined {
    const parent = parentOf(context.active(), traceparent);
    const span = this.#tracer.startSpan(
      name,
      { kind: SpanKind.SERVER, attributes: { "raft.node": this.#node } },
      parent,
    );
    if (span.isRecording()) return new RequestSpan(span);
    span.end();
    return undefined;
  }

  within<A>(span: Span, work: () => A): A {
    if (!(span instanceof RequestSpan)) return work();
    const before = this.#current;
    const inner = trace.setSpan(context.active(), span.span);
    this.#current = inner;
    try {
      return context.with(inner, work);
    } finally {
      this.#current = before;
    }
  }

  proposal(): ProposalTrace | undefined {
    const outer = this.#current ?? context.active();
    const span = this.#tracer.startSpan("raft.propose", { attributes: { "raft.node": this.#node } }, outer);
    if (span.isRecording()) return new OpenTelemetryProposal(this.#tracer, span);
    span.end();
    return undefined;
  }
}

/**
 * Chooses the parent context of a request. Prefers the runtime's own request span, unless it is outside the client's
 * trace: Deno ignores a `traceparent` header whose name is not lower case.
 */
function parentOf(active: Context, traceparent: Traceparent | undefined): Context {
  const outer = trace.getSpan(active)?.spanContext();
  const header = traceparent === undefined ? O.none : parseTraceparent(traceparent);
  if (O.isNone(header)) return active;
  const { traceId, spanId, flags } = header.value;
  if (outer?.traceId === traceId) return active;
  return trace.setSpanContext(ROOT_CONTEXT, { traceId, spanId, traceFlags: flags, isRemote: true });
}

class RequestSpan implements Span {
  readonly span: OtelSpan;

  constructor(span: OtelSpan) {
    this.span = span;
  }

  set(name: string, value: string | number | boolean): void {
    this.span.setAttribute(name, value);
  }

  fail(message: string): void {
    this.span.setStatus({ code: SpanStatusCode.ERROR, message });
  }

  end(): void {
    this.span.end();
  }
}

class OpenTelemetryProposal implements ProposalTrace {
  readonly #tracer: OtelTracer;
  readonly #span: OtelSpan;
  readonly #inside: Context;
  #phase: OtelSpan;
  #done = false;

  constructor(tracer: OtelTracer, span: OtelSpan) {
    this.#tracer = tracer;
    this.#span = span;
    this.#inside = trace.setSpan(ROOT_CONTEXT, span);
    this.#phase = this.#begin("raft.append");
  }

  forwarded(to: NodeId): void {
    if (this.#done) return;
    // The span started before the leader was known.
    this.#phase.updateName("raft.forward");
    this.#phase.setAttribute("raft.to", to);
  }

  appended(index: number, term: number): void {
    if (this.#done) return;
    this.#span.setAttributes({ "raft.index": index, "raft.term": term });
    this.#next("raft.commit");
  }

  committed(): void {
    if (!this.#done) this.#next("raft.apply");
  }

  applied(): void {
    if (this.#done) return;
    this.#done = true;
    this.#phase.end();
    this.#span.end();
  }

  failed(reason: string): void {
    if (this.#done) return;
    this.#done = true;
    for (const span of [this.#phase, this.#span]) {
      span.setStatus({ code: SpanStatusCode.ERROR, message: reason });
      span.end();
    }
  }

  #begin(name: string): OtelSpan {
    return this.#tracer.startSpan(name, {}, this.#inside);
  }

  #next(name: string): void {
    this.#phase.end();
    this.#phase = this.#begin(name);
  }
}
