/** Server-sent events: format, backpressure and keep-alives. */
import { assert, assertEquals, assertLess } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { EventStreams, type ServerEvent } from "../../../effects/runtime/http/event_stream.ts";
import { left, right } from "../../support/either.ts";
import { STATUS } from "../../kv/fake_node.ts";

const POSITION = 'event: position\ndata:{"type":"position"}\n';

const REQUEST = new Request("http://localhost/watch");

/** A node whose read barrier fails once `isLost` is set, although it still knows a leader. */
function subject() {
  const node = {
    isLost: false,
    status: () => STATUS,
    barrier: (): Promise<E.Either<{ type: "Timeout" }, number>> =>
      Promise.resolve(node.isLost ? E.left({ type: "Timeout" }) : E.right(1)),
  };
  return { node, clock: new SimulatedClock() };
}

async function* events(...all: readonly ServerEvent[]): AsyncGenerator<ServerEvent> {
  yield* all;
}

/** Yields nothing until `signal` aborts. */
async function* silence(signal: AbortSignal): AsyncGenerator<ServerEvent> {
  await new Promise((resolve) => signal.addEventListener("abort", resolve));
  yield* events();
}

function readerOf(response: Response): () => Promise<string | undefined> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  return async () => (await reader?.read())?.value;
}

Deno.test("events are written with their ids, and every line of their data", async () => {
  const { clock, node } = subject();
  const all = events({ id: "2", data: "a\nb" }, { id: "3" }, { data: "c" });
  const response = right(new EventStreams(node, clock, { maxStreams: 1 }).reply(REQUEST, "1", () => all));
  assertEquals(await response.text(), `${POSITION}id: 1\n\nid: 2\ndata: a\ndata: b\n\ndata: c\n\n`);
});

Deno.test("a client that does not read pauses the event source", async () => {
  const { clock, node } = subject();
  let produced = 0;
  async function* endless(): AsyncGenerator<ServerEvent> {
    for (;;) yield { data: `${produced++}`.padEnd(1_000) };
  }
  const streams = new EventStreams(node, clock, { maxStreams: 1 });
  const response = right(streams.reply(REQUEST, "0", endless));
  await clock.advance(1_000);
  assertLess(produced, 100);
  assertEquals([left(streams.reply(REQUEST, "0", endless)).status, streams.size], [
    429,
    1,
  ]);
  await response.body?.cancel();
  await clock.advance(1);
  assertEquals(streams.size, 0);
});

Deno.test("an idle stream sends keep-alives within Bun's idle timeout, and ends when the node is partitioned", async () => {
  const { clock, node } = subject();
  const read = readerOf(
    right(new EventStreams(node, clock, { maxStreams: 1 }).reply(REQUEST, "7", silence)),
  );
  assertEquals(await read(), `${POSITION}id: 7\n\n`);
  assertEquals(await clock.waitFor(read(), 6_000), ": nothing new\nid: 7\n\n");
  node.isLost = true;
  await clock.waitFor(read(), 6_000);
  assertEquals(await clock.waitFor(read(), 6_000), undefined);
});

Deno.test("streams end when their server closes", async () => {
  const { clock, node } = subject();
  const streams = new EventStreams(node, clock, { maxStreams: 2 });
  const response = right(streams.reply(REQUEST, "7", silence));
  streams.close();
  assertEquals(await response.text(), `${POSITION}id: 7\n\n`);
  assert(
    left(streams.reply(REQUEST, "7", silence)).status === 429,
    "a server that closes takes no more",
  );
});

Deno.test("a stream ends when its token is replaced", async () => {
  const { clock, node } = subject();
  let token = "old";
  const streams = new EventStreams(node, clock, { maxStreams: 1, tokens: { token: () => O.some(token) } });
  const request = new Request(REQUEST, { headers: { authorization: "Bearer old" } });
  const next = readerOf(right(streams.reply(request, "7", silence)));
  assertEquals(await next(), `${POSITION}id: 7\n\n`);
  token = "new";
  await clock.advance(5_000);
  assertEquals([await next(), streams.size], [undefined, 0]);
});

/** A stream that sends a large event of `source`, after the first read. */
function watcherOf(streams: EventStreams, source: object, onEncode = () => {}) {
  const data = { source, form: "text", text: () => (onEncode(), "x".repeat(50_000)) };
  async function* listen(signal: AbortSignal): AsyncGenerator<ServerEvent> {
    yield { id: "8", data };
    yield* silence(signal);
  }
  return right(streams.reply(REQUEST, "7", listen)).body!.getReader();
}

Deno.test("an event is encoded once, and all streams send the same bytes", async () => {
  const { clock, node } = subject();
  const [streams, source] = [new EventStreams(node, clock, { maxStreams: 3 }), {}];
  let encoded = 0;
  const readers = [source, source, {}].map((one) => watcherOf(streams, one, () => void encoded++));
  const chunks = await Promise.all(readers.map((reader) => reader.read().then(() => reader.read())));
  assertEquals([encoded, chunks[0].value === chunks[1].value, chunks[0].value], [2, true, chunks[2].value]);
  streams.close();
});

Deno.test("only clients that have stopped reading are dropped, and only while distinct events exceed the limit", async () => {
  for (const [sources, left] of [[Array(5).fill({}), 6], [[{}, {}, {}, {}, {}], 3]] as const) {
    const { clock, node } = subject();
    const streams = new EventStreams(node, clock, { maxStreams: 6, maxHeldBytes: 120_000 });
    const reading = watcherOf(streams, {});
    void (async () => {
      while (!(await reading.read()).done);
    })();
    for (const source of sources) watcherOf(streams, source).closed.catch(() => {});
    await clock.advance(9_000);
    assertEquals(streams.size, 6);
    await clock.advance(30_000);
    assertEquals(streams.size, left);
    streams.close();
  }
});
