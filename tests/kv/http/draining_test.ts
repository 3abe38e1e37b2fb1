// What a closing server still delivers. `tests/runtime/http/closing_test.ts` covers the clients that it gives up on.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect as connectHttp2 } from "node:http2";
import { buffer } from "node:stream/consumers";
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import { listenHttp } from "../../../effects/runtime/http/listeners.ts";
import { releaseTest } from "../../support/tiers.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { freeAddresses } from "../../support/ports.ts";
import { connect, readAnswer, serverTest, withServer } from "./client.ts";
import type { FakeNode } from "../fake_node.ts";
import { waitFor } from "../../support/wait.ts";

const test = testsThatNeed("net");

/** Makes the node hold back its replies. Resolves when a write has arrived, with a function that releases them. */
async function heldWrite(node: FakeNode): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  node.gate = promise;
  await new Promise<void>((resolve) => node.proposing = resolve);
  return resolve;
}

function request(session: ClientHttp2Session, method: string, path: string): ClientHttp2Stream {
  return session.request({ ":method": method, ":path": path }).end();
}

async function statusOf(stream: ClientHttp2Stream): Promise<number> {
  const [headers] = await once(stream.resume(), "response");
  return headers[":status"];
}

async function withSession(url: string, use: (session: ClientHttp2Session) => Promise<void>): Promise<void> {
  const session = connectHttp2(url);
  const closed = once(session, "close");
  await use(session).finally(() => session.destroy());
  await closed;
}

serverTest("a reply during close() announces that its connection closes", async ({ node, server }) => {
  const connection = await connect(server);
  const held = heldWrite(node);
  await connection.write(new TextEncoder().encode("PUT /raw/default/a HTTP/1.1\r\nHost: localhost\r\n\r\n"));
  const release = await held;
  const closing = server.close();
  await fetch(`http://${server.address}/health`).catch(() => {}); // until the port is closed
  release();
  const reply = await readAnswer(connection);
  connection.close();
  for (const part of ["HTTP/1.1 204", "connection: close"]) assertStringIncludes(reply, part);
  await closing;
});

test("a reply that is ready just before a shutdown is sent", async () => {
  const at = { hostname: "127.0.0.1", port: 0, onError: () => Response.error() };
  const listener = listenHttp(at, () => {
    void listener.shutdown();
    return Promise.resolve(new Response("last"));
  });
  const connection = await Deno.connect(listener.addr);
  await connection.write(new TextEncoder().encode("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"));
  assertStringIncludes(await new Response(connection.readable).text(), "\r\n\r\nlast");
  await listener.finished;
});

serverTest(
  "close() answers HTTP/2 requests in flight, and refuses new ones",
  ({ node, server, url }) =>
    withSession(url, async (session) => {
      const held = heldWrite(node);
      const write = statusOf(request(session, "PUT", "/raw/default/a"));
      const release = await held;
      void server.close();
      assertEquals(await statusOf(request(session, "GET", "/leader")), 503);
      release();
      assertEquals(await write, 204);
    }),
);

test("closeIdle() leaves a busy HTTP/2 connection open", () =>
  withServer({ listen: freeAddresses(1)[0] }, ({ node, server, url }) =>
    withSession(url, async (session) => {
      const held = heldWrite(node);
      const write = statusOf(request(session, "PUT", "/raw/default/a"));
      const release = await held;
      server.closeIdle();
      assertEquals(await statusOf(request(session, "GET", "/leader")), 200);
      release();
      assertEquals(await write, 204);
    })));

releaseTest(
  "close() waits for the buffered end of an HTTP/2 download",
  () =>
    withServer({}, async ({ ask, server, url }) => {
      await ask("PUT", "/raw/default/a", { body: new Uint8Array(250_000) });
      await withSession(url, async (session) => {
        const download = request(session, "GET", "/raw/default/a");
        await once(download, "response");
        // A connection with a later, ordinary reply shows when the shorter grace has passed.
        await withSession(url, async (other) => {
          assertEquals(await statusOf(request(other, "PUT", "/raw/default/b")), 204);
          void server.close();
          await waitFor("the other connection to close", () => other.destroyed);
        });
        assertEquals((await buffer(download)).length, 250_000);
      });
    }),
);

releaseTest(
  "a request that waits for the node keeps its connection after stalled clients would lose theirs",
  () =>
    withServer({}, async ({ ask, node, server }) => {
      const held = heldWrite(node);
      const write = ask("PUT", "/raw/default/a");
      const release = await held;
      await server.close({ graceMs: 0 });
      await wait(5_200, systemClock);
      release();
      assertEquals((await write).status, 204);
    }),
);
