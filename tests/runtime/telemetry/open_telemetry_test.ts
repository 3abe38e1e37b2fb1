import { assert, assertEquals, assertExists, assertNotEquals } from "@std/assert";
import { context, trace } from "@opentelemetry/api";
import {
  AlwaysOffSampler,
  BasicTracerProvider,
  ParentBasedSampler,
  type ReadableSpan,
  type Sampler,
  type SpanProcessor,
} from "@opentelemetry/sdk-trace-base";
import { openTelemetryTracer } from "../../../effects/runtime/telemetry/open_telemetry.ts";
import type { NodeTracer } from "../../../effects/runtime/telemetry/trace.ts";
import { noTracer, type Tracer } from "../../../effects/runtime/telemetry/tracer.ts";
import { withServer } from "../../kv/http/client.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { landingTest } from "../../support/tiers.ts";

interface Recorder {
  readonly tracer: Tracer & NodeTracer;
  readonly provider: BasicTracerProvider;
  /** Finished spans, in the order in which they ended. */
  spans(): readonly ReadableSpan[];
}

function recorder(node = 1, sampler?: Sampler): Recorder {
  const ended: ReadableSpan[] = [];
  // The SDK's in-memory exporter leaks timers.
  const processor: SpanProcessor = {
    onStart: () => {},
    onEnd: (span) => void ended.push(span),
    forceFlush: () => Promise.resolve(),
    shutdown: () => Promise.resolve(),
  };
  const provider = new BasicTracerProvider({ sampler, spanProcessors: [processor] });
  return { tracer: openTelemetryTracer({ node, provider }), provider, spans: () => ended };
}

/** Arranges spans in a tree by parent. */
function tree(spans: readonly ReadableSpan[], parent?: string): unknown[] {
  const known = new Set(spans.map((span) => span.spanContext().spanId));
  return spans
    .filter(({ parentSpanContext }) =>
      parent === undefined ? !known.has(parentSpanContext?.spanId ?? "") : parentSpanContext?.spanId === parent
    )
    .map((span) => {
      const inside = tree(spans, span.spanContext().spanId);
      return inside.length === 0 ? span.name : [span.name, ...inside];
    });
}

function find(spans: readonly ReadableSpan[], name: string): ReadableSpan {
  const found = spans.find((span) => span.name === name);
  assert(found !== undefined, `there is no span ${name}`);
  return found;
}

/** The OpenTelemetry provider reads environment variables. */
const test = testsThatNeed("env");
const netTest = testsThatNeed("env", "net");

const TRACE = "0af7651916cd43dd8448eb211c80319c";
const PARENT = `00-${TRACE}-b7ad6b7169203331-01`;

test("a proposal has consecutive append, commit and apply spans", () => {
  const { tracer, spans } = recorder();
  const proposal = tracer.proposal();
  proposal?.appended(12, 7);
  proposal?.committed();
  proposal?.applied();
  assertEquals(tree(spans()), [["raft.propose", "raft.append", "raft.commit", "raft.apply"]]);
  assertEquals(find(spans(), "raft.propose").attributes, { "raft.node": 1, "raft.index": 12, "raft.term": 7 });
  assertEquals(new Set(spans().map((span) => span.status.code)), new Set([0]));
});

test("a failed proposal ends its current span with the reason", () => {
  const { tracer, spans } = recorder();
  tracer.proposal()?.failed("NoLeader");
  const second = tracer.proposal();
  second?.appended(1, 1);
  second?.failed("Timeout");
  assertEquals(tree(spans()), [["raft.propose", "raft.append"], ["raft.propose", "raft.append", "raft.commit"]]);
  assertEquals(
    spans().map(({ name, status }) => [name, status.code, status.message]),
    [
      ["raft.append", 2, "NoLeader"],
      ["raft.propose", 2, "NoLeader"],
      ["raft.append", 0, undefined],
      ["raft.commit", 2, "Timeout"],
      ["raft.propose", 2, "Timeout"],
    ],
  );
});

test("calls after a trace has ended are ignored", () => {
  const { tracer, spans } = recorder();
  for (const end of ["applied", "failed"] as const) {
    const proposal = tracer.proposal();
    proposal?.[end]("x");
    const count = spans().length;
    proposal?.forwarded(2);
    proposal?.appended(1, 1);
    proposal?.committed();
    proposal?.applied();
    proposal?.failed("late");
    assertEquals(spans().length, count);
  }
});

test("a forwarded proposal has a raft.forward span", () => {
  const { tracer, spans } = recorder();
  const proposal = tracer.proposal();
  proposal?.forwarded(2);
  proposal?.appended(5, 3);
  proposal?.applied(); // applied before the leader reported its index
  assertEquals(tree(spans()), [["raft.propose", "raft.forward", "raft.commit"]]);
  assertEquals(find(spans(), "raft.forward").attributes, { "raft.to": 2 });
});

test("only a proposal made inside a request becomes its child", () => {
  const { tracer, spans } = recorder();
  const request = tracer.request("PUT /a", PARENT);
  assertExists(request);
  tracer.within(request, () => tracer.proposal())?.applied();
  tracer.proposal()?.applied();
  request.end();
  assertEquals(tree(spans()), [["raft.propose", "raft.append"], ["PUT /a", ["raft.propose", "raft.append"]]]);
  assertEquals(find(spans(), "PUT /a").spanContext().traceId, TRACE);
});

test("within() restores the context, even after an exception", () => {
  const { tracer, spans } = recorder();
  const request = tracer.request("PUT /a");
  assertExists(request);
  try {
    tracer.within(request, () => {
      throw new Error("x");
    });
  } catch {
    tracer.proposal()?.applied();
  }
  request.end();
  assertEquals(tree(spans()), [["raft.propose", "raft.append"], "PUT /a"]);
});

test("an invalid traceparent starts a new trace", () => {
  const { tracer, spans } = recorder();
  for (const header of [undefined, "", "x", PARENT.replace(/b7ad.{12}/, "0".repeat(16))]) {
    tracer.request("GET /a", header)?.end();
  }
  for (const span of spans()) {
    assertEquals(span.parentSpanContext, undefined);
    assertNotEquals(span.spanContext().traceId, TRACE);
  }
  assertEquals(spans().length, 4);
});

test("unsampled requests and proposals have no span", () => {
  const { tracer, spans } = recorder(1, new AlwaysOffSampler());
  assertEquals([tracer.request("GET /a"), tracer.proposal()], [undefined, undefined]);
  const parentBased = recorder(1, new ParentBasedSampler({ root: new AlwaysOffSampler() })).tracer;
  const unsampled = PARENT.replace(/01$/, "00");
  assertEquals([parentBased.request("GET /a", unsampled), parentBased.request("GET /a", PARENT) === undefined], [
    undefined,
    false,
  ]);
  assertEquals(spans(), []);
});

Deno.test("without a provider nothing is recorded", () => {
  const tracer = openTelemetryTracer({ node: 1 });
  assertEquals([tracer.request("GET /a"), tracer.proposal()], [undefined, undefined]);
});

test("within() runs its work for a foreign span and for noTracer", () => {
  const { tracer, spans } = recorder();
  const foreign = { set: () => {}, fail: () => {}, end: () => {} };
  assertEquals(tracer.within(foreign, () => 5), 5);
  assertEquals([noTracer.request("GET /a"), noTracer.within(foreign, () => 6)], [undefined, 6]);
  assertEquals(spans(), []);
});

test("a span that the program itself has made active is the parent", () => {
  const { tracer, provider, spans } = recorder();
  // A minimal, synchronous context manager.
  let active = context.active();
  context.setGlobalContextManager({
    active: () => active,
    with(inner, work, self, ...args) {
      const before = active;
      active = inner;
      try {
        return work.call(self, ...args);
      } finally {
        active = before;
      }
    },
    bind: (_context, target) => target,
    enable() {
      return this;
    },
    disable() {
      return this;
    },
  });
  try {
    const outer = provider.getTracer("program").startSpan("job");
    context.with(trace.setSpan(context.active(), outer), () => {
      tracer.proposal()?.applied();
      tracer.request("GET /a")?.end();
      tracer.request("GET /b", `00-${outer.spanContext().traceId}-b7ad6b7169203331-01`)?.end();
      tracer.request("GET /c", PARENT)?.end(); // the client's trace takes precedence
    });
    outer.end();
    assertEquals(tree(spans()), ["GET /c", ["job", ["raft.propose", "raft.append"], "GET /a", "GET /b"]]);
  } finally {
    context.disable();
  }
  assertEquals(find(spans(), "GET /c").spanContext().traceId, TRACE);
});

landingTest("one trace shows a write from the client to the state machine", async () => {
  const { tracer, spans } = recorder();
  await withServer({ tracer }, async ({ ask, node }) => {
    node.proposing = () => {
      const proposal = tracer.proposal(); // synchronously, as the node does
      node.gate = Promise.resolve().then(() => {
        proposal?.appended(9, 2);
        proposal?.committed();
        proposal?.applied();
      });
    };
    const response = await ask("PUT", "/raw/default/a", { body: "1", headers: { traceparent: PARENT } });
    assertEquals(response.status, 204);
  });
  assertEquals(tree(spans()), [["PUT /raw/{cf}/{key}", ["raft.propose", "raft.append", "raft.commit", "raft.apply"]]]);
  const request = find(spans(), "PUT /raw/{cf}/{key}");
  assertEquals(request.parentSpanContext?.spanId, "b7ad6b7169203331");
  assertEquals(new Set(spans().map((span) => span.spanContext().traceId)), new Set([TRACE]));
  assertEquals(request.attributes, {
    "raft.node": 1,
    "http.request.method": "PUT",
    "http.route": "/raw/{cf}/{key}",
    "http.response.status_code": 204,
  });
});

netTest("a request span records the error type, and fails only for server errors", async () => {
  const { tracer, spans } = recorder();
  await withServer({ tracer }, async ({ ask, node }) => {
    node.defect = () => {
      throw new Error("the inner workings");
    };
    for (const path of ["/raw/other/the-key", "/raw/default/the-key"]) await (await ask("GET", path)).body?.cancel();
  });
  const [first, second] = spans();
  assertEquals([first.attributes["error.type"], first.status.code], ["UnknownFamily", 0]);
  assertEquals([second.attributes["error.type"], second.status.code], ["Internal", 2]);
  const told = JSON.stringify(spans().map(({ name, attributes, status }) => [name, attributes, status]));
  assert(!/the-key|inner/.test(told), told);
});
