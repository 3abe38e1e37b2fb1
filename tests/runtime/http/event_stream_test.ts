/** Server-sent events: what is written, and what is not kept for clients that do not read. */
import { assert, assertEquals, assertLess } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { SimulatedClock } from "../../../effects/runtime/clock/simulated_clock.ts";
import { EventStreams, type ServerEvent } from "../../../effects/runtime/http/event_stream.ts";
import { left, right } from "../../either.ts";
import { STATUS } from "../../kv/http/fake_node.ts";

/** A node that knows the leader until `isLost`. */
function subject(): { readonly node: { isLost: boolean; status(): typeof STATUS }; readonly clock: SimulatedClock } {
  const node = { isLost: false, status: () => node.isLost ? { ...STATUS, lead: O.none } : STATUS };
  return { node, clock: new SimulatedClock() };
}

async function* events(...all: readonly ServerEvent[]): AsyncGenerator<ServerEvent> {
  yield* all;
}

/** Tells nothing until `signal` aborts. */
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
  const response = right(new EventStreams(node, clock, 1).reply(new Request("http://localhost/watch"), "1", () => all));
  assertEquals(await response.text(), "id: 1\n\nid: 2\ndata: a\ndata: b\n\ndata: c\n\n");
});

Deno.test("nothing is gathered for a client that does not read", async () => {
  const { clock, node } = subject();
  let told = 0;
  async function* endless(): AsyncGenerator<ServerEvent> {
    for (;;) yield { data: `${told++}`.padEnd(1_000) };
  }
  const streams = new EventStreams(node, clock, 1);
  const response = right(streams.reply(new Request("http://localhost/watch"), "0", endless));
  await clock.advance(1_000);
  assertLess(told, 100);
  assertEquals([left(streams.reply(new Request("http://localhost/watch"), "0", endless)).status, streams.size], [
    429,
    1,
  ]);
  await response.body?.cancel();
  await clock.advance(1);
  assertEquals(streams.size, 0);
});

Deno.test("a quiet stream says how far it has come, and ends when the node has lost the others", async () => {
  const { clock, node } = subject();
  const read = readerOf(
    right(new EventStreams(node, clock, 1).reply(new Request("http://localhost/watch"), "7", silence)),
  );
  assertEquals(await read(), "id: 7\n\n");
  assertEquals(await clock.waitFor(read(), 16_000), ": nothing new\nid: 7\n\n");
  node.isLost = true;
  assertEquals(await clock.waitFor(read(), 16_000), undefined);
});

Deno.test("streams end when their server closes", async () => {
  const { clock, node } = subject();
  const streams = new EventStreams(node, clock, 2);
  const response = right(streams.reply(new Request("http://localhost/watch"), "7", silence));
  streams.close();
  assertEquals(await response.text(), "id: 7\n\n");
  assert(
    left(streams.reply(new Request("http://localhost/watch"), "7", silence)).status === 429,
    "a server that closes takes no more",
  );
});
