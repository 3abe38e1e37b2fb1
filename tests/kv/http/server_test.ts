import { assert, assertEquals, assertInstanceOf, assertNotMatch, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { httpServer } from "../../../effects/kv/http/mod.ts";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { BadInput } from "../../../effects/base/input/bad_input.ts";
import type { LogFields, Logger } from "../../../effects/base/logging/mod.ts";
import type { Tracer } from "../../../effects/runtime/telemetry/tracer.ts";
import { freeAddresses } from "../../support/ports.ts";
import { left, right } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { makeAuthority, makeCertificate } from "../../runtime/transport/certificates.ts";
import { assertProblem, connect, exchange, serverTest, withServer } from "./client.ts";
import { FakeNode, STATUS } from "../fake_node.ts";
import { ManualClock } from "../../runtime/http/manual_clock.ts";

const test = testsThatNeed("net");

/** A logger that records its events. */
class Kept implements Logger {
  readonly events: [level: string, message: string, fields: LogFields | undefined][] = [];

  log(level: string, message: string, fields?: LogFields): void {
    this.events.push([level, message, fields]);
  }
}

serverTest("a path that does not exist is a 404 in JSON", async ({ ask }) => {
  for (const path of ["/nowhere", "/raw", "/kv", "/status/", "/members/2/x", "//status", "/RAW/default/a"]) {
    const [status, type] = path.startsWith("/members")
      ? [405, "MethodNotAllowed"] as const
      : [404, "UnknownPath"] as const;
    await assertProblem(await ask("GET", path), status, type);
  }
});

serverTest("an unsupported method is a 405 with an Allow header", async ({ ask, node }) => {
  const wrong: readonly [method: string, path: string, allow: string][] = [
    ["POST", "/raw/default/a", "DELETE, GET, HEAD, PUT"],
    ["PUT", "/raw/default", "GET, HEAD, POST"],
    ["PATCH", "/kv/a", "DELETE, GET, HEAD, PUT"],
    ["POST", "/status", "GET, HEAD"],
    ["PUT", "/health", "GET, HEAD"],
    ["DELETE", "/leader", "GET, HEAD"],
    ["PUT", "/members", "GET, HEAD, POST"],
    ["GET", "/members/2", "DELETE"],
    ["GET", "/transfer", "POST"],
    ["OPTIONS", "/metrics", "GET, HEAD"],
    ["MADEUP", "/metrics", "GET, HEAD"],
  ];
  for (const [method, path, allow] of wrong) {
    const response = await ask(method, path);
    assertEquals(response.headers.get("allow"), allow);
    await assertProblem(response, 405, "MethodNotAllowed");
  }
  assertEquals(node.asked, []);
});

serverTest("HEAD is GET without a body", async ({ ask }) => {
  await ask("PUT", "/raw/default/a", { body: "12345" });
  for (
    const [path, status] of [["/raw/default/a", 200], ["/raw/default/b", 404], ["/raw/default", 200], [
      "/leader",
      200,
    ]] as const
  ) {
    const head = await ask("HEAD", path);
    assertEquals([head.status, await head.text()], [status, ""]);
  }
  assertEquals((await ask("HEAD", "/raw/default/a")).headers.get("content-length"), "5");
});

serverTest("a request in absolute form is understood", async ({ server }) => {
  const answer = await exchange(
    server,
    "GET http://localhost/leader HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n",
  );
  assertStringIncludes(answer, '{"id":1,"term":7}');
});

test("an unexpected exception is a 500, with details only in the log", async () => {
  const logger = new Kept();
  await withServer({ logger }, async ({ ask, node }) => {
    node.defect = () => {
      throw new Error("the inner workings");
    };
    for (const [method, path] of [["GET", "/raw/default/a"], ["PUT", "/raw/default/a"], ["GET", "/raw/default"]]) {
      const { at, ...error } = await assertProblem(await ask(method, path), 500, "Internal");
      assert(Math.abs(Date.parse(`${at}`) - Date.now()) < 60_000, `${at}`);
      assertEquals(error, {
        type: "Internal",
        message: "Internal server error. See the node's log for details.",
        executed: "perhaps",
        node: 1,
      });
    }
    node.defect = undefined;
    assertEquals((await ask("PUT", "/raw/default/a")).status, 204);
  });
  const errors = logger.events.filter(([level]) => level === "error");
  assertEquals(errors.map(([, message]) => message), Array(3).fill("An HTTP request failed with an internal error."));
  assertEquals(errors[1][2]?.route, "/raw/{cf}/{key}");
  assertStringIncludes(String(errors[1][2]?.error), "the inner workings");
});

test("an exception from a user-supplied hook is a 500", async () => {
  const logger = new Kept();
  const tracer: Tracer = {
    request: () => {
      throw new Error("the inner workings");
    },
    within: (_span, work) => work(),
  };
  await withServer({ logger, tracer }, async ({ ask }) => {
    assertEquals((await assertProblem(await ask("PUT", "/raw/default/a"), 500, "Internal")).executed, "perhaps");
  });
  assertEquals(logger.events, [
    ["error", "An HTTP request failed outside its handler.", { error: "Error: the inner workings" }],
  ]);
});

serverTest("a mismatched reply type is a 500", async ({ ask, node }) => {
  node.propose = () => Promise.resolve(E.right({ type: "Failed", reason: "TooLong" }));
  node.read = () => Promise.resolve(E.right({ type: "Size", count: 1 }));
  for (
    const [method, path] of [["GET", "/raw/default/a"], ["PUT", "/raw/default/a"], ["DELETE", "/raw/default/a"], [
      "GET",
      "/raw/default",
    ]]
  ) {
    await assertProblem(await ask(method, path), 500, "Internal");
  }
});

test("logs contain no tokens, keys or values", async () => {
  const logger = new Kept();
  await withServer({ logger, token: () => O.some("the-token") }, async ({ ask }) => {
    for (const authorization of ["Bearer the-token", "Bearer a-wrong-one"]) {
      const headers = { authorization, "idempotency-key": "the-idempotency" };
      await (await ask("PUT", "/raw/default/the-key?timeoutMs=77", { body: "the-value", headers })).body?.cancel();
      await (await ask("GET", "/raw/default/the-key", { headers })).body?.cancel();
    }
  });
  assertEquals(logger.events.map(([level, message, fields]) => [level, message, fields?.status]), [
    ["debug", "Served an HTTP request.", 204],
    ["debug", "Served an HTTP request.", 200],
    ["warn", "Denied an HTTP request: missing or wrong token.", 401],
    ["debug", "Served an HTTP request.", 401],
    ["debug", "Served an HTTP request.", 401], // the warning is not repeated within ten seconds
  ]);
  assertNotMatch(
    JSON.stringify(logger.events.map(([, m, f]) => [m, { ...f, ms: 0 }])),
    /the-token|a-wrong-one|the-key|the-value|the-idempotency|77/,
  );
});

test("an address in use is an error that names it", async () => {
  await withServer({}, ({ server }) => {
    const second = left(httpServer({ listen: server.address, node: new FakeNode(STATUS), clock: systemClock }));
    assertInstanceOf(second, BadInput);
    assertStringIncludes(second.message, `Cannot listen on ${server.address}: `);
    return Promise.resolve();
  });
});

Deno.test("an invalid listen address is an error", () => {
  for (const listen of ["", "localhost", "localhost:x", "localhost:65536"]) {
    const started = left(httpServer({ listen, node: new FakeNode(STATUS), clock: systemClock }));
    assert(started.message.startsWith(`Cannot listen on ${listen}: "`), started.message);
  }
});

test("the server uses HTTPS when it has a certificate", async () => {
  const authority = makeAuthority("test authority");
  const { cert, key } = makeCertificate(authority, ["localhost"]);
  await withServer({ tls: { certificate: cert, key } }, async ({ server }) => {
    using client = Deno.createHttpClient({ caCerts: [authority.pem] });
    const url = `https://localhost:${server.address.split(":")[1]}/raw/default/a`;
    for (const body of ["x", ReadableStream.from([new Uint8Array([120])])]) {
      assertEquals((await fetch(url, { client, method: "PUT", body })).status, 204);
      assertEquals(await (await fetch(url, { client })).text(), "x");
    }
    const plain = await fetch(`http://${server.address}/health`).then(() => "answered", () => "refused");
    assertEquals(plain, "refused");
  });
});

test("an invalid certificate is an error", () => {
  const tls = { certificate: "none", key: "none" };
  const started = httpServer({ listen: "127.0.0.1:0", node: new FakeNode(STATUS), clock: systemClock, tls });
  left(started);
});

test("the server reports its bound port on IPv6", async () => {
  const started = httpServer({ listen: "[::1]:0", node: new FakeNode(STATUS), clock: systemClock });
  if (E.isLeft(started)) return; // no IPv6 here
  assert(/^\[::1\]:[1-9]\d*$/.test(started.right.address), started.right.address);
  const response = await fetch(`http://${started.right.address}/leader`);
  assertEquals((await response.json()).id, 1);
  await started.right.close();
});

test("closeIdle() closes idle connections and keeps listening on the same port", async () => {
  const [listen] = freeAddresses(1); // reserved, so that no other test takes the port
  await withServer({ listen }, async ({ server }) => {
    const [hostname, port] = server.address.split(":");
    const idle = await Promise.all([1, 2, 3].map(() => Deno.connect({ hostname, port: Number(port) })));
    await idle[0].write(new TextEncoder().encode("GET /leader HTTP/1.1\r\nhost: localhost\r\n\r\n"));
    await idle[0].read(new Uint8Array(1_000));
    server.closeIdle();
    for (const connection of idle) {
      assertEquals(await connection.read(new Uint8Array(1)).catch(() => null), null);
      connection.close();
    }
    const again = async (): Promise<number> => {
      const response = await fetch(`http://${server.address}/leader`).catch(() => undefined);
      return response === undefined ? await again() : (await response.json()).id; // the listener is restarting
    };
    assertEquals(await again(), 1);
  });
});

test("close() drains requests in flight and refuses new ones", async () => {
  const node = new FakeNode(STATUS);
  const started = right(httpServer({ listen: "127.0.0.1:0", node, clock: systemClock }));
  const { promise, resolve } = Promise.withResolvers<void>();
  node.gate = promise;
  const arrived = new Promise<void>((resolve) => node.proposing = resolve);
  const answer = fetch(`http://${started.address}/raw/default/a`, { method: "PUT", body: "1" });
  await arrived;
  let closed = false;
  const closing = started.close().then(() => closed = true);
  const refused = await fetch(`http://${started.address}/health`).then(() => false, () => true);
  assertEquals([refused, closed], [true, false]);
  resolve();
  assertEquals((await answer).status, 204);
  await closing;
});

test("close() does not wait for connections that are idle", async () => {
  await withServer({}, async ({ server }) => {
    const silent = await connect(server);
    const idle = await connect(server);
    await idle.write(new TextEncoder().encode("GET /leader HTTP/1.1\r\nHost: localhost\r\n\r\n"));
    await idle.read(new Uint8Array(1_000));
    await server.close();
    silent.close();
    idle.close();
  });
});

test("close() returns after the grace period, and remaining requests complete later", async () => {
  const clock = new ManualClock();
  const node = new FakeNode(STATUS);
  const started = right(httpServer({ listen: "127.0.0.1:0", node, clock }));
  const { promise, resolve } = Promise.withResolvers<void>();
  node.gate = promise;
  const arrived = new Promise<void>((resolve) => node.proposing = resolve);
  const answer = fetch(`http://${started.address}/raw/default/a`, { method: "PUT", body: "1" });
  await arrived;
  const closing = started.close({ graceMs: 100 });
  clock.advance(100);
  await closing;
  resolve();
  assertEquals((await answer).status, 204);
  await started.close();
  assertEquals(clock.timers, 0);
});

test("close() may be called twice", async () => {
  await withServer({}, async ({ server }) => {
    await Promise.all([server.close(), server.close()]);
  });
});
