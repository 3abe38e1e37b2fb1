// The connections beyond `maxNativeConnections` behave like the native ones.
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { setImmediate } from "node:timers";
import { listenHttp } from "../../../effects/runtime/http/listeners.ts";
import { streamReply, textReply } from "../../../effects/runtime/http/reply.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { waitFor } from "../../support/wait.ts";

const test = testsThatNeed("net");
const BYTES = new TextEncoder().encode("event");

function serve(handler: (request: Request) => Promise<Response>, { isHttp2 = false } = {}) {
  const onError = () => new Response(null, { status: 500 });
  const listener = listenHttp({ hostname: "127.0.0.1", port: 0, onError, maxNativeConnections: 0 }, handler);
  const client = Deno.createHttpClient({ http1: !isHttp2, http2: isHttp2 });
  return {
    listener,
    ask: (path: string, init: RequestInit = {}) =>
      fetch(`http://127.0.0.1:${listener.addr.port}${path}`, { ...init, client }),
    async [Symbol.asyncDispose]() {
      client.close();
      await listener.shutdown().catch(() => {}); // the test may have done that
    },
  };
}

test("lean connections pass requests and responses unchanged, over HTTP/1.1 and HTTP/2", async () => {
  for (const isHttp2 of [false, true]) {
    await using server = serve(async (request) => {
      if (request.url.endsWith("/throw")) throw new Error("a defect");
      const { pathname, search } = new URL(request.url);
      return textReply(`${pathname}${search} ${request.headers.get("x-name")} ${await request.text()}`, "text/plain");
    }, { isHttp2 });
    for (const body of ["small", "grüß".repeat(50_000)]) {
      const response = await server.ask("/a?b=1", { method: "PUT", body, headers: { "x-name": "value" } });
      const expected = `/a?b=1 value ${body}`;
      assertEquals(response.headers.get("content-length"), `${new TextEncoder().encode(expected).length}`);
      assertEquals(await response.text(), expected);
    }
    const failed = await server.ask("/throw");
    assertEquals([failed.status, await failed.text()], [500, ""]);
  }
});

test("a lean connection cancels a stream when its client leaves, and breaks when the stream fails", async () => {
  let isCancelled = false;
  let output: ReadableStreamDefaultController | undefined;
  await using server = serve(() => {
    const start = (controller: ReadableStreamDefaultController) => (output = controller).enqueue(BYTES);
    return Promise.resolve(streamReply(new ReadableStream({ start, cancel: () => void (isCancelled = true) }), {}));
  });
  const left = (await server.ask("/")).body!.getReader();
  assertEquals((await left.read()).value, BYTES);
  await left.cancel();
  await waitFor("the cancellation", () => isCancelled);

  const broken = await server.ask("/");
  output!.error(new Error("aborted"));
  await assertRejects(() => broken.text());
});

test("a shutdown closes idle lean connections, and answers the request in flight", async () => {
  const [started, mayAnswer] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  await using server = serve(() => (started.resolve(), mayAnswer.promise.then(() => textReply("late", "text/plain"))));
  using silent = await Deno.connect(server.listener.addr);
  const response = server.ask("/");
  await started.promise;
  const ended = server.listener.shutdown();
  assertEquals(await silent.read(new Uint8Array(1)), null);
  mayAnswer.resolve();
  assertEquals([(await response).headers.get("connection"), await (await response).text()], ["close", "late"]);
  await ended;
});

test("a lean connection stays open, also after a body that was not read, and answers pipelined requests in order", async () => {
  await using server = serve((request) => Promise.resolve(textReply(`<${request.url.at(-1)}>`, "text/plain")));
  using connection = await Deno.connect(server.listener.addr);
  const request = (name: string) =>
    `PUT /${name} HTTP/1.1\r\nHost: x\r\nContent-Length: 20000\r\n\r\n${"v".repeat(20_000)}`;
  const [writer, reader] = [connection.writable.getWriter(), connection.readable.getReader()];
  let received = "";
  for (const names of ["a", "bc"]) {
    await writer.write(new TextEncoder().encode([...names].map(request).join("")));
    while (!received.endsWith(`<${names.at(-1)}>`)) {
      const { done, value } = await reader.read();
      assertEquals(done, false);
      received += new TextDecoder().decode(value);
    }
  }
  assertEquals(received.match(/<.>/g), ["<a>", "<b>", "<c>"]);
});

/** Sends `text` at once, and returns what arrives until it ends with `end`. */
async function exchange({ listener }: ReturnType<typeof serve>, text: string, end: string): Promise<string> {
  using connection = await Deno.connect(listener.addr);
  await connection.writable.getWriter().write(new TextEncoder().encode(text));
  let received = "";
  for await (const chunk of connection.readable.values({ preventCancel: true })) {
    if ((received += new TextDecoder().decode(chunk)).endsWith(end)) break;
  }
  return received;
}

test("a lean connection starts a pipelined request only after the previous one", async () => {
  const events: string[] = [];
  await using server = serve(async ({ url }) => {
    events.push(`start ${url.at(-1)}`);
    await new Promise((resolve) => setImmediate(resolve));
    events.push(`end ${url.at(-1)}`);
    return textReply(`<${url.at(-1)}>`, "text/plain");
  });
  await exchange(server, "GET /a HTTP/1.1\r\nHost: x\r\n\r\nGET /b HTTP/1.1\r\nHost: x\r\n\r\n", "<b>");
  assertEquals(events, ["start a", "end a", "start b", "end b"]);
});

test("a lean connection answers handwritten requests, and one whose body the handler cancels", async () => {
  await using server = serve(async ({ body }) => {
    const reader = body?.getReader();
    await reader?.read().then(() => reader.cancel());
    return textReply("<ok>", "text/plain");
  });
  const requests = [
    "GET / HTTP/1.0\n\n",
    "GET / HTTP/1.1\r\n\r\n",
    "GET /grüß HTTP/1.1\r\nHost: x\r\n\r\n",
    "GET / HTTP/1.1\r\nHost: x\r\nExpect: other\r\n\r\n",
    "PUT / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n",
  ];
  for (const request of requests) assertMatch(await exchange(server, request, "<ok>"), /^HTTP\/1.1 200/, request);
});
