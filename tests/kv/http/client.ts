// Starts HTTP servers for tests and sends requests to them.
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import {
  type HttpProblemDetail,
  type HttpServer,
  httpServer,
  type HttpServerOptions,
} from "../../../effects/kv/http/mod.ts";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { silentLogger } from "../../../effects/base/logging/mod.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { FakeNode, STATUS } from "../fake_node.ts";

/** A server under test. */
export interface Subject {
  readonly node: FakeNode;
  readonly server: HttpServer;
  /** The base URL, without a trailing slash. */
  readonly url: string;
  ask(method: string, path: string, init?: RequestInit): Promise<Response>;
}

/** Registers a test with a server on a free port. */
export function serverTest(
  name: string,
  fn: (subject: Subject) => Promise<void>,
  options: Partial<HttpServerOptions> = {},
): void {
  testsThatNeed("net")(name, () => withServer(options, fn));
}

/** Runs `fn` with a server on a free port. */
export async function withServer(
  options: Partial<HttpServerOptions>,
  fn: (subject: Subject) => Promise<void>,
): Promise<void> {
  const node = new FakeNode(STATUS);
  const listen = "127.0.0.1:0";
  const started = httpServer({ listen, node, clock: systemClock, logger: silentLogger, ...options });
  assert(E.isRight(started), "the server has not started");
  const server = started.right;
  const url = `http://${server.address}`;
  try {
    await fn({ node, server, url, ask: (method, path, init) => fetch(`${url}${path}`, { method, ...init }) });
  } finally {
    await server.close();
  }
}

/** Checks that an answer is the JSON error `type` with `status`, and returns it. */
export async function assertProblem(
  response: Response,
  status: number,
  type: HttpProblemDetail["type"],
): Promise<HttpProblemDetail> {
  const text = await response.text();
  assertEquals([response.status, response.headers.get("content-type")], [status, "application/json"], text);
  const body: { readonly error: HttpProblemDetail } = JSON.parse(text);
  assertEquals(Object.keys(body), ["error"]);
  assertEquals(body.error.type, type, text);
  assert(/^\S.* .*\.$/s.test(body.error.message), body.error.message);
  assert(!/\bat \S+:\d+:\d+/.test(text), "an answer shows a stack trace");
  return body.error;
}

export async function connect(server: HttpServer): Promise<Deno.TcpConn> {
  const [hostname, port] = server.address.split(":");
  return await Deno.connect({ hostname, port: Number(port) });
}

/** Sends a raw HTTP request and returns the raw response. */
export async function exchange(server: HttpServer, request: string): Promise<string> {
  using connection = await connect(server);
  await connection.write(new TextEncoder().encode(request));
  return await readAnswer(connection);
}

/** Reads one response by its Content-Length, because the server may keep the connection open. */
export async function readAnswer(connection: Deno.TcpConn): Promise<string> {
  const bytes = new Uint8Array(4_096);
  let text = "";
  for (let n = await connection.read(bytes); n !== null; n = await connection.read(bytes)) {
    text += new TextDecoder().decode(bytes.subarray(0, n));
    const [head, body] = text.split("\r\n\r\n");
    const length = /content-length: (\d+)/.exec(head)?.[1] ?? "0";
    if (body !== undefined && body.length >= Number(length)) break;
  }
  return text;
}
