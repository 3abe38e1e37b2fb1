/** `clientHandler`, as plain HTTP clients see it. */
import { assertEquals, assertNotMatch, assertStringIncludes, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { connect } from "../../../effects/runtime/client/connect.ts";
import type { ClientHandler, ClientHandlerOptions } from "../../../effects/runtime/client/client_handler.ts";
import { clientHandler } from "../../../effects/runtime/client/client_handler.ts";
import { type Logger, silentLogger } from "../../../effects/base/logging/logger.ts";
import { jsonCodec } from "../../../effects/machine/json_codec.ts";
import type { Codec } from "../../../effects/machine/state_machine.ts";
import { left } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { Cluster } from "../node/cluster.ts";

const codec = {
  command: jsonCodec(t.number),
  reply: jsonCodec(t.number),
  query: jsonCodec(t.null),
  answer: jsonCodec(t.number),
};

type Options = Partial<ClientHandlerOptions<number, number, null, number>>;
type Ask = (method: string, path: string, init?: RequestInit & { readonly from?: unknown }) => Promise<Result>;

interface Result {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  // deno-lint-ignore no-explicit-any
  readonly error: any;
}

const LOCAL = { remoteAddr: { transport: "tcp", hostname: "127.0.0.1", port: 5 } };

/** Runs `fn` with the handler of a cluster with one node. */
async function withHandler(options: Options, fn: (ask: Ask, cluster: Cluster) => Promise<void>): Promise<void> {
  const cluster = await Cluster.started(1);
  const handler = clientHandler(cluster.node(1), { codec, clock: cluster.clock, logger: silentLogger, ...options });
  await fn((method, path, init) => ask(cluster, handler, method, path, init), cluster);
  await cluster.close();
}

async function ask(
  { clock }: Cluster,
  handler: ClientHandler,
  method: string,
  path: string,
  { from = LOCAL, ...init }: RequestInit & { readonly from?: unknown } = {},
): Promise<Result> {
  const url = path.startsWith("http") ? path : `http://127.0.0.1:8001${path}`;
  const { headers, status, ...response } = await clock.waitFor(handler(new Request(url, { method, ...init }), from))
    .then(async (response) => ({
      headers: response.headers,
      status: response.status,
      text: await response.text(),
    }));
  return {
    headers,
    status,
    ...response,
    error: response.text.startsWith('{"error"') ? JSON.parse(response.text).error : null,
  };
}

Deno.test("commands and queries are JSON, and so are replies and answers", () =>
  withHandler({}, async (ask) => {
    const reply = await ask("POST", "/propose", { body: "5" });
    assertEquals([reply.status, reply.text, reply.headers.get("content-type")], [200, "5", "application/json"]);
    const answer = await ask("POST", "/any/where/read?consistency=stale&timeoutMs=100", { body: "null" });
    assertEquals([answer.status, answer.text], [200, "5"]);
  }));

Deno.test("binary codecs work, and reads require a query codec", async () => {
  const bytes: Codec<number> = { encode: (value) => Uint8Array.of(value), decode: ([value]) => E.right(value) };
  await withHandler({ codec: { command: bytes, reply: bytes } }, async (ask) => {
    const { headers, status, text } = await ask("POST", "/propose", { body: Uint8Array.of(5) });
    assertEquals([status, text, headers.get("content-type")], [200, "\x05", "application/octet-stream"]);
    const { error } = await ask("POST", "/read", { body: Uint8Array.of(0) });
    assertStringIncludes(error.message, "has no `query`");
  });
  const blind = connect<number, number, null>({ nodes: ["http://127.0.0.1"], codec: { command: bytes, reply: bytes } });
  assertStringIncludes(left(await blind.read(null)).message, "has no `query`");
});

Deno.test("an idempotency key deduplicates its command and rejects a different one", () =>
  withHandler({}, async (ask) => {
    const headers = { "idempotency-key": "order 17" };
    for (let i = 0; i < 2; i++) assertEquals((await ask("POST", "/propose", { body: "5", headers })).text, "5");
    const { error, status } = await ask("POST", "/propose", { body: "6", headers });
    assertEquals([status, error.reason, error.executed], [422, "KeyReused", "no"]);
  }));

Deno.test("a reply beyond the memory limit is a retryable 429 with an unknown outcome", () => {
  const reply: Codec<number> = { encode: () => new Uint8Array(100_000), decode: () => E.right(0) };
  const options = { codec: { ...codec, reply, answer: reply }, limits: { maxUnreadSize: 99_999 } };
  return withHandler(options, async (ask) => {
    for (const [path, body, executed] of [["/propose", "5", "perhaps"], ["/read", "null", "no"]]) {
      const { error, headers, status } = await ask("POST", path, { body });
      assertEquals([status, error.executed, headers.get("retry-after")], [429, executed, "1"], path);
    }
  });
});

Deno.test("invalid requests are rejected with a message and have no effect", () =>
  withHandler({ limits: { maxBodySize: 10 } }, async (ask, cluster) => {
    const cases: readonly [method: string, path: string, body: string | undefined, status: number, expected: string][] =
      [
        ["POST", "/propose", '"five"', 400, "Invalid value"],
        ["POST", "/propose", "{", 400, "JSON"],
        ["POST", "/propose", undefined, 400, "Cannot read the body"],
        ["POST", "/propose", "12345678901", 413, "10 bytes"],
        ["POST", "/propose?timeout=1", "1", 400, "timeoutMs"],
        ["POST", "/read?consistency=none", "null", 400, "consistency"],
        ["GET", "/propose", undefined, 405, "POST"],
        ["POST", "/", "1", 404, "propose, read"],
      ];
    for (const [method, path, body, status, expected] of cases) {
      const result = await ask(method, path, { body });
      assertEquals([result.status, result.error.executed], [status, "no"], `${path} ${body}`);
      assertStringIncludes(result.error.message, expected);
    }
    assertEquals(cluster.counter(1).added, []);
  }));

Deno.test("without a token, only clients on this machine are served", () =>
  withHandler({}, async (ask) => {
    const strange = { remoteAddr: { transport: "tcp", hostname: "192.0.2.1", port: 5 } };
    const cases: readonly [url: string, from: unknown, status: number][] = [
      ["http://localhost:8001/propose", LOCAL, 200],
      ["http://[::1]:8001/propose", LOCAL, 200],
      ["http://localhost/propose", null, 403],
      ["http://127.0.0.1/propose", { incoming: { socket: { remoteAddress: "::ffff:127.0.0.1" } } }, 200],
      ["http://127.0.0.1/propose", strange, 403],
      ["http://127.0.0.1/propose", { incoming: { socket: { remoteAddress: "192.0.2.1" } } }, 403],
      ["http://127.0.0.1/propose", { requestIP: () => ({ address: "192.0.2.1" }) }, 403],
      ["http://192.0.2.2/propose", undefined, 403],
      ["http://shop.example/propose", LOCAL, 403],
    ];
    for (const [url, from, status] of cases) {
      assertEquals((await ask("POST", url, { body: "1", from })).status, status, `${url} ${JSON.stringify(from)}`);
    }
  }));

Deno.test("with a token, or `insecure`, clients from everywhere are served", async () => {
  const url = "http://192.0.2.2/propose";
  await withHandler({ insecure: true }, async (ask) => {
    assertEquals((await ask("POST", url, { body: "1" })).status, 200);
  });
  const warnings: string[] = [];
  const logger: Logger = { log: (level, message) => level === "warn" && warnings.push(message) };
  await withHandler({ token: "secret", logger }, async (ask) => {
    for (const [authorization, status] of [["Bearer secret", 200], ["Bearer secre", 401], ["", 401]] as const) {
      const result = await ask("POST", url, { body: "1", headers: { authorization } });
      assertEquals(result.status, status, authorization);
    }
    assertEquals((await ask("POST", "/nowhere")).status, 401);
    assertEquals(warnings, ["Denied an HTTP request: missing or wrong token."]); // the warning is rate-limited
  });
});

testsThatNeed("env", "read")("a missing or empty token is a startup error, which quotes no token", () => {
  const node = {
    id: 1,
    propose: never,
    read: never,
    status: never,
    watch: never,
    stopped: new Promise<never>(() => {}),
  };
  for (const token of ["", { env: "RAFTFOLD_NO_SUCH_TOKEN" }, { file: "/no/such/file" }]) {
    assertThrows(() => clientHandler(node, { codec, token }), Error, "Cannot ");
  }
  for (const token of [{ env: "s3cret" }, { file: "s3cret" }, { file: "s3cret/K+9=" }]) {
    assertNotMatch(assertThrows(() => clientHandler(node, { codec, token }), Error).message, /s3cret/);
  }
});

function never(): never {
  throw new Error("Unexpected call.");
}

Deno.test("cross-origin requests require an allowed origin", () =>
  withHandler({ origins: ["https://shop.example"] }, async (ask) => {
    const from = async (method: string, origin: string) => {
      const { headers, status } = await ask(method, "/propose", {
        body: method === "POST" ? "1" : undefined,
        headers: { origin },
      });
      return [status, headers.get("access-control-allow-origin")];
    };
    assertEquals(await from("POST", "https://shop.example"), [200, "https://shop.example"]);
    assertEquals(await from("OPTIONS", "https://shop.example"), [204, "https://shop.example"]);
    assertEquals(await from("POST", "http://127.0.0.1:8001"), [200, "http://127.0.0.1:8001"]);
    assertEquals(await from("POST", "http://127.0.0.1:8002"), [403, null]);
    assertEquals(await from("OPTIONS", "https://evil.example"), [403, null]);
    assertEquals(await from("POST", "null"), [403, null]);
  }));

Deno.test("a follower reports the leader's HTTP address", async () => {
  const cluster = await Cluster.started(3, { clients: (address) => ({ http: `${address}:80` }) });
  const [leader, follower] = [await cluster.leader(), await cluster.follower()];
  await cluster.clock.advance(2_000);
  const hints = [leader, follower].map(async (node) => {
    const handler = clientHandler(node, { codec, clock: cluster.clock });
    const { headers, text } = await ask(cluster, handler, "POST", "/propose", { body: "0" });
    return [text, headers.get("raftfold-leader")];
  });
  assertEquals([await hints[0], await hints[1]], [["0", null], ["0", `node-${leader.id}:80`]]);
  await cluster.close();
});
