import { assertEquals, assertStringIncludes } from "@std/assert";
import { METRICS_CONTENT_TYPE } from "../../../effects/runtime/telemetry/metric.ts";
import { assertProblem, connect, exchange, readAnswer, serverTest } from "./client.ts";
import { ManualClock } from "../../runtime/http/manual_clock.ts";
import { waitFor } from "../../support/wait.ts";

/** A chunked body without Content-Length. */
function chunks(...sizes: readonly number[]): ReadableStream<Uint8Array<ArrayBuffer>> {
  return ReadableStream.from(sizes.map((size) => new Uint8Array(size)));
}

async function buffered(ask: (method: string, path: string) => Promise<Response>): Promise<string | undefined> {
  const text = await (await ask("GET", "/metrics")).text();
  return /^raftfold_http_buffered_bytes (\d+)$/m.exec(text)?.[1];
}

/** Waits up to ten seconds until the number of buffered bytes satisfies `isReached`. */
async function waitForBuffered(
  ask: (method: string, path: string) => Promise<Response>,
  isReached: (bytes: string | undefined) => boolean,
): Promise<void> {
  const details = async (): Promise<string> => `${await buffered(ask)} bytes are buffered.`;
  await waitFor("the buffers", async () => isReached(await buffered(ask)), { details, timeoutMs: 10_000 });
}

serverTest("an excessive Content-Length is rejected before the body is read", async ({ ask, server, node }) => {
  assertEquals((await ask("PUT", "/raw/default/a", { body: new Uint8Array(10) })).status, 204);
  const error = await assertProblem(
    await ask("PUT", "/raw/default/a", { body: new Uint8Array(11) }),
    413,
    "BodyTooLarge",
  );
  assertEquals(error.message, "The request body must be at most 10 bytes.");
  // This request never sends its body.
  const head =
    "PUT /raw/default/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99999999999\r\nConnection: close\r\n\r\n";
  assertStringIncludes(await exchange(server, head), "HTTP/1.1 413 ");
  assertEquals(node.asked.length, 1);
}, { limits: { maxBodySize: 10 } });

serverTest("a chunked body is reassembled, and rejected once it exceeds the limit", async ({ ask, node }) => {
  assertEquals((await ask("PUT", "/raw/default/a", { body: chunks(3, 0, 7) })).status, 204);
  assertEquals((await (await ask("GET", "/raw/default/a")).bytes()).length, 10);
  await assertProblem(await ask("PUT", "/raw/default/a", { body: chunks(6, 5, 1) }), 413, "BodyTooLarge");
  assertEquals(node.asked.length, 2);
}, { limits: { maxBodySize: 10 } });

serverTest("fixed-length and chunked bodies arrive unchanged", async ({ ask }) => {
  const bytes = Uint8Array.from({ length: 200_000 }, (_, i) => i * 7);
  for (const body of [bytes, ReadableStream.from([bytes.slice(0, 70_000), bytes.slice(70_000)])]) {
    assertEquals((await ask("PUT", "/raw/default/a", { body })).status, 204);
    assertEquals(await (await ask("GET", "/raw/default/a")).bytes(), bytes);
  }
});

serverTest("the total size of buffered bodies is limited, and released afterwards", async ({ ask, node }) => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const arrived = new Promise<void>((resolve) => node.proposing = resolve);
  node.gate = promise;
  const first = ask("PUT", "/raw/default/a", { body: new Uint8Array(60) });
  await arrived;
  assertEquals(await buffered(ask), "60");
  const refused = await ask("PUT", "/raw/default/b", { body: new Uint8Array(41) });
  assertEquals(refused.headers.get("retry-after"), "1");
  await assertProblem(refused, 429, "Overloaded");
  const second = ask("PUT", "/raw/default/c", { body: new Uint8Array(40) });
  resolve();
  assertEquals([(await first).status, (await second).status], [204, 204]);
  assertEquals(await buffered(ask), "0");
}, { limits: { maxBodySize: 60, maxBufferedSize: 100 } });

serverTest(
  "a chunked body counts with the bytes that have arrived, and is rejected once they do not fit",
  async ({ ask, node }) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const arrived = new Promise<void>((resolve) => node.proposing = resolve);
    node.gate = promise;
    const { readable, writable } = new TransformStream<Uint8Array<ArrayBuffer>, Uint8Array<ArrayBuffer>>();
    const writer = writable.getWriter();
    const first = ask("PUT", "/raw/default/a", { body: readable });
    await writer.write(new Uint8Array(50));
    await waitForBuffered(ask, (bytes) => bytes === "50");
    for (const body of [new Uint8Array(51), chunks(30, 21)]) {
      await assertProblem(await ask("PUT", "/raw/default/b", { body }), 429, "Overloaded");
    }
    await writer.close();
    await arrived;
    const whileWaiting = await buffered(ask);
    resolve();
    assertEquals([(await first).status, whileWaiting, await buffered(ask)], [204, "50", "0"]);
  },
  { limits: { maxBodySize: 60, maxBufferedSize: 100 } },
);

serverTest(
  "excess requests are rejected while status endpoints still respond",
  async ({ ask, node }) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    node.gate = promise;
    const arrived = new Promise<void>((resolve) => node.proposing = resolve);
    const first = ask("PUT", "/raw/default/a", { body: "1" });
    await arrived;
    for (
      const [method, path] of [["GET", "/raw/default/a"], ["PUT", "/kv/a"], ["GET", "/raw/default"], [
        "DELETE",
        "/members/2",
      ]]
    ) {
      await assertProblem(await ask(method, path, method === "PUT" ? { body: '{"value":""}' } : {}), 429, "Overloaded");
    }
    for (const path of ["/status", "/health", "/leader", "/members", "/metrics"]) {
      const response = await ask("GET", path);
      assertEquals(response.status, 200);
      const text = await response.text();
      if (path === "/metrics") assertStringIncludes(text, "raftfold_http_requests_waiting 1\n");
    }
    resolve();
    assertEquals((await first).status, 204);
    assertEquals((await ask("PUT", "/raw/default/a", { body: "2" })).status, 204);
  },
  { limits: { maxRequests: 1 } },
);

serverTest("a URL that is too long is refused", async ({ ask }) => {
  const path = "/raw/default/";
  assertEquals((await ask("PUT", path + "x".repeat(50 - path.length), { body: "" })).status, 204);
  await assertProblem(await ask("PUT", path + "x".repeat(51 - path.length)), 414, "UrlTooLong");
  await assertProblem(await ask("GET", `${path}?${"x".repeat(40)}`), 414, "UrlTooLong");
}, { limits: { maxUrlLength: 50 } });

serverTest("the runtime's server rejects oversized or too many headers", async ({ server }) => {
  const head = "GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n";
  assertStringIncludes(
    await exchange(server, `${head}X: ${"x".repeat(1_000_000)}\r\n\r\n`).catch(() => " 400 "),
    " 400 ",
  );
  assertStringIncludes(await exchange(server, `${head}${"X: 1\r\n".repeat(200)}\r\n`), "HTTP/1.1 400 ");
});

const clock = new ManualClock();

serverTest("a slow body times out with 408, whether chunked or not", async ({ server, ask, node }) => {
  for (const framing of ["Content-Length: 5\r\n\r\nabc", "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n"]) {
    const connection = await connect(server);
    await connection.write(new TextEncoder().encode(`PUT /raw/default/a HTTP/1.1\r\nHost: localhost\r\n${framing}`));
    await waitForBuffered(ask, (bytes) => bytes !== "0");
    clock.advance(1_999);
    clock.advance(1);
    const text = await readAnswer(connection);
    assertStringIncludes(text, "HTTP/1.1 408 ");
    assertStringIncludes(text, '"type":"BodyTimeout"');
    assertStringIncludes(text, "connection: close");
    assertEquals(await buffered(ask), "0");
    connection.close();
  }
  assertEquals(node.asked, []);
}, { limits: { bodyTimeoutMs: 2_000 }, clock });

serverTest("an aborted upload releases its memory", async ({ server, ask, node }) => {
  for (const framing of ["Content-Length: 5\r\n\r\nabc", "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n"]) {
    const connection = await connect(server);
    await connection.write(new TextEncoder().encode(`PUT /raw/default/a HTTP/1.1\r\nHost: localhost\r\n${framing}`));
    await waitForBuffered(ask, (bytes) => bytes !== "0");
    connection.close();
    await waitForBuffered(ask, (bytes) => bytes === "0");
  }
  assertEquals(node.asked, []);
});

serverTest("malformed chunked encoding closes the connection", async ({ server, node }) => {
  const head =
    "PUT /raw/default/a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\nabc\r\n";
  assertEquals(await exchange(server, head), "");
  assertEquals(node.asked, []);
});

serverTest("/metrics has the content type that Prometheus asks for", async ({ ask }) => {
  const response = await ask("GET", "/metrics?x=1");
  await response.body?.cancel();
  assertEquals([response.status, response.headers.get("content-type")], [200, METRICS_CONTENT_TYPE]);
});
