// The server outlives a Deno whose undocumented function has changed.
import { assertExists, assertMatch } from "@std/assert";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { findServeConnection } from "../../../effects/runtime/http/deno_connection.ts";
import { type HttpServer, serveHttp } from "../../../effects/runtime/http/server.ts";
import { right } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { waitFor } from "../../support/wait.ts";

const test = testsThatNeed("net");
const internals = Object(Deno)[Object(Deno).internal];
const original = internals.serveHttpOnConnection;

type Serve = (...given: unknown[]) => unknown;

/** Runs `use` on a server in a Deno whose function is `serve`, and returns what it logged. */
async function servedBy(serve: Serve, use: (server: HttpServer) => Promise<void>): Promise<readonly string[]> {
  const logged: string[] = [];
  internals.serveHttpOnConnection = Object.defineProperty(serve, "length", { value: 5 });
  const server = right(serveHttp(() => Promise.resolve(new Response("ok", { headers: { connection: "close" } })), {
    clock: systemClock,
    listen: "127.0.0.1:0",
    logger: { log: (_, message) => logged.push(message) },
    tls: undefined,
  }));
  try {
    await use(server);
  } finally {
    internals.serveHttpOnConnection = original;
    await server.close();
  }
  return logged;
}

async function assertServes({ address }: HttpServer): Promise<void> {
  const ask = () => fetch(`http://${address}`).then((response) => response.text()).catch(String);
  await waitFor("an answer", async () => await ask() === "ok", { details: ask });
}

test("the server falls back however the function fails, and logs that once", async () => {
  const changes: readonly Serve[] = [
    () => Reflect.apply(Object(), null, []),
    () => undefined,
    () => Promise.reject(new TypeError("changed")),
    () => ({ finished: Promise.reject(new TypeError("changed")) }),
    (connection, signal, handler, ...rest) => original(connection, signal, () => Object(handler)({}), ...rest),
  ];
  const logged: string[] = [];
  for (const serve of changes) logged.push(...await servedBy(serve, assertServes));
  assertMatch(logged.join("\n"), /^.*falls back to node:http.*$/);
});

test("this Deno's function works, and a first client that speaks no HTTP does not cause the fallback", async () => {
  assertExists(findServeConnection());
  await servedBy((...given) => original(...given), async (server) => {
    for (
      const text of ["", "GET / HT", "\x16\x03\x01 not HTTP\r\n\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\nnot a frame"]
    ) {
      const connection = await Deno.connect({ hostname: "127.0.0.1", port: Number(server.address.split(":")[1]) });
      await connection.write(new TextEncoder().encode(text));
      await connection.closeWrite();
      await Array.fromAsync(connection.readable).catch(() => {});
    }
    await assertServes(server);
    assertExists(findServeConnection());
  });
});
