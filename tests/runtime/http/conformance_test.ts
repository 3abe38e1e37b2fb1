// Every server path answers alike: in each runtime, with and without TLS, and at the limit on connections.
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { type HttpListener, listenHttp, serveInNode } from "../../../effects/runtime/http/listeners.ts";
import { textReply } from "../../../effects/runtime/http/reply.ts";
import { bundleFor } from "../../examples/bundle.ts";
import { find } from "../../examples/programs.ts";
import { tempDirectory } from "../../support/directory.ts";
import { spawnProcess } from "../../support/process.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { waitFor } from "../../support/wait.ts";
import { makeAuthority, makeCertificate } from "../transport/certificates.ts";
import { conformanceHandler, onError } from "./conformance_routes.ts";

const AUTHORITY = makeAuthority("test");
const CERTIFICATE = makeCertificate(AUTHORITY, ["localhost"]);
const LOOPBACK = { hostname: "127.0.0.1", port: 0, onError };

interface Target {
  readonly port: number;
  readonly isSecure: boolean;
}

function clientOf({ isSecure, port }: Target, isHttp2 = false) {
  const client = Deno.createHttpClient({ http1: !isHttp2, http2: isHttp2, caCerts: [AUTHORITY.pem] });
  const origin = isSecure ? "https://localhost" : "http://127.0.0.1";
  return {
    ask: (path: string, init: RequestInit = {}) => fetch(`${origin}:${port}${path}`, { ...init, client }),
    [Symbol.dispose]: () => client.close(),
  };
}

async function connect({ isSecure, port }: Target): Promise<Deno.Conn> {
  const plain = await Deno.connect({ hostname: "127.0.0.1", port });
  return isSecure ? await Deno.startTls(plain, { hostname: "localhost", caCerts: [AUTHORITY.pem] }) : plain;
}

/** Sends `text` at once, and returns what arrives until it includes `end`, or the connection closes. */
async function exchange(connection: Deno.Conn, text: string, end: string): Promise<string> {
  const bytes = new TextEncoder().encode(text);
  for (let at = 0; at < bytes.length;) at += await connection.write(bytes.subarray(at));
  const buffer = new Uint8Array(4_096);
  let received = "";
  while (!received.includes(end)) {
    const count = await connection.read(buffer);
    if (count === null) break;
    received += new TextDecoder().decode(buffer.subarray(0, count));
  }
  return received;
}

async function checkRequests(target: Target, isHttp2: boolean): Promise<void> {
  using client = clientOf(target, isHttp2);
  const { ask } = client;
  for (const body of ["small", "grüß".repeat(50_000)]) {
    const response = await ask("/echo?b=1", { method: "PUT", body, headers: { "x-name": "value" } });
    const expected = `?b=1 value ${body}`;
    assertEquals(response.headers.get("content-length"), `${new TextEncoder().encode(expected).length}`);
    assertEquals(await response.text(), expected);
  }
  const chunked = await ask("/echo", { method: "PUT", body: new Blob(["a", "b"]).stream() });
  assertEquals(await chunked.text(), " null ab");

  const failed = await ask("/throw");
  assertEquals([failed.status, await failed.text()], [500, ""]);

  const head = await ask("/unread?a", { method: "HEAD" });
  assertEquals([head.status, head.headers.get("content-length"), await head.text()], [200, "4", ""]);

  // The documented limits on headers.
  const name = "n".repeat(isHttp2 ? 15_000 : 64_000);
  assertEquals(await (await ask("/echo", { headers: { "x-name": name } })).text(), ` ${name} `);
  const fields = Array.from({ length: 120 }, (_, i): [string, string] => [`x-${i}`, "v"]);
  assertEquals(await (await ask("/unread", { headers: fields })).text(), "<>");

  const abandoned = (await ask("/stream")).body!.getReader();
  assertEquals(new TextDecoder().decode((await abandoned.read()).value), "event");
  await abandoned.cancel();
  await waitFor("the cancellation", async () => await (await ask("/events")).text() === "cancelled");

  const broken = await ask("/stream");
  await (await ask("/break")).text();
  await assertRejects(() => broken.text());
}

async function checkHttp1(target: Target): Promise<void> {
  const get = (path: string, fields = ""): string => `GET ${path} HTTP/1.1\r\nHost: x\r\n${fields}\r\n`;

  // After a body that the handler has not read, a server may close the connection. It never parses the body as a request.
  using unread = await connect(target);
  const body = get("/unread?body").repeat(20);
  const put = `PUT /unread?a HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const replies = await exchange(unread, put + get("/unread?b"), "<?b>");
  assertMatch(replies.match(/<\?\w+>/g)?.join("") ?? "", /^<\?a>(<\?b>)?$/);

  using connection = await connect(target);
  const pipelined = await exchange(connection, get("/slow?a") + get("/slow?b") + get("/events"), "end ?b");
  assertMatch(pipelined, /start \?a,end \?a,start \?b,end \?b$/);

  const offer = "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAEAAEAAAAIAAAAB\r\n";
  assertMatch(await exchange(connection, get("/unread?d", offer), "<?d>"), /^HTTP\/1.1 200/);
}

/** `idle` connections are open before the first request. */
async function checkConformance(target: Target, hasHttp2: boolean, idle = 0): Promise<void> {
  using held = new DisposableStack();
  for (let i = 0; i < idle; i++) {
    await exchange(held.use(await connect(target)), "GET /unread HTTP/1.1\r\nHost: x\r\n\r\n", "<>");
  }
  await checkRequests(target, false);
  if (hasHttp2) await checkRequests(target, true);
  await checkHttp1(target);
}

function closing(listener: HttpListener): AsyncDisposable {
  return {
    async [Symbol.asyncDispose]() {
      const ended = listener.shutdown();
      listener.destroy();
      await ended;
    },
  };
}

for (const isSecure of [false, true]) {
  const [security, tls] = isSecure ? ["with TLS", CERTIFICATE] : ["without TLS", {}];
  // The handshakes of a hundred idle connections take seconds.
  const testBeside = (idle: number) => isSecure && idle > 0 ? releaseTest : landingTest;

  for (const [idle, maxConnections] of [[0, Infinity], [100, Infinity], [100, 100]]) {
    testBeside(idle)(
      `Deno's server conforms ${security}, beside ${idle} of ${maxConnections} connections`,
      async () => {
        const listener = listenHttp({ ...LOOPBACK, ...tls, maxConnections }, conformanceHandler());
        await using _ = closing(listener);
        await checkConformance({ port: listener.addr.port, isSecure }, true, idle);
      },
    );
  }

  testBeside(100)(`node:http conforms in Deno, ${security}`, async () => {
    const listener = serveInNode({ ...LOOPBACK, ...tls }, conformanceHandler());
    await listener.listening;
    await using _ = closing(listener);
    await checkConformance({ port: listener.addr.port, isSecure }, false, 100);
  });

  for (const runtime of ["node", "bun"]) {
    releaseTest(`node:http conforms in ${runtime}, ${security}`, async () => {
      if (await find([runtime]) === undefined) return console.warn(`SKIPPED: ${runtime}`);
      const folder = tempDirectory();
      await bundleFor("deno", folder, "../runtime/http/conformance_program.ts");
      Deno.renameSync(`${folder}/conformance_program.js`, `${folder}/main.mjs`);
      const child = spawnProcess(runtime, [`${folder}/main.mjs`, JSON.stringify(tls)], {
        stdin: "piped",
        stdout: "piped",
      });
      const output = child.stdout.getReader();
      try {
        const port = Number(new TextDecoder().decode((await output.read()).value));
        await checkConformance({ port, isSecure }, false, 100);
      } finally {
        await Promise.all([child.stdin.close(), output.cancel(), child.status]);
      }
    });
  }
}

// If this fails, Deno has learned to ignore the offer, and docs/reference/http.md can drop its remedy for Java.
landingTest("Deno's server refuses a body that offers h2c, without running the request", async () => {
  let calls = 0;
  const listener = listenHttp(LOOPBACK, () => Promise.resolve(textReply(`${++calls}`, "text/plain")));
  await using _ = closing(listener);
  using connection = await connect({ port: listener.addr.port, isSecure: false });
  const request = "PUT / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: h2c\r\nContent-Length: 1\r\n\r\nv";
  assertMatch(await exchange(connection, request, "\r\n\r\n"), /^HTTP\/1.1 400/);
  assertEquals(calls, 0);
});

landingTest("clients beyond the limit on connections wait, and all are served", async () => {
  let [active, maxActive] = [0, 0];
  const handler = conformanceHandler();
  const listener = listenHttp({ ...LOOPBACK, maxConnections: 4 }, (request) => {
    maxActive = Math.max(maxActive, ++active);
    return handler(request).finally(() => active--);
  });
  await using _ = closing(listener);
  await Promise.all(Array.from({ length: 20 }, async (_, i) => {
    using client = clientOf({ port: listener.addr.port, isSecure: false });
    for (let n = 0; n < 5; n++) assertEquals(await (await client.ask(`/slow?${i}`)).text(), `<?${i}>`);
  }));
  assert(maxActive <= 4, `${maxActive} requests ran at once`);
});

landingTest("a shutdown at the limit answers the request in flight, and closes the waiting connection", async () => {
  const [started, mayAnswer] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const listener = listenHttp({ ...LOOPBACK, maxConnections: 1 }, async () => {
    started.resolve();
    await mayAnswer.promise;
    return textReply("late", "text/plain");
  });
  const target = { port: listener.addr.port, isSecure: false };
  using client = clientOf(target);
  const response = client.ask("/");
  await started.promise;
  using waiting = await connect(target);
  const ended = listener.shutdown();
  assertEquals(await waiting.read(new Uint8Array(1)).catch(() => null), null);
  mayAnswer.resolve();
  assertEquals([(await response).headers.get("connection"), await (await response).text()], ["close", "late"]);
  await ended;
});
