// The server on real sockets.
import { assert, assertEquals, assertInstanceOf, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { splitAddress } from "../../../effects/kv/redis/context.ts";
import { type RespServer, respServer, type RespServerOptions } from "../../../effects/kv/redis/mod.ts";
import { BadInput } from "../../../effects/base/input/bad_input.ts";
import { left, right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { FakeNode } from "../fake_node.ts";
import { readReply, run } from "./real_clients.ts";
import { bytes, characters, request } from "./test_client.ts";

const test = testsThatNeed("net");

/** A server on a free port of this machine. */
function start(options: Partial<RespServerOptions> = {}): RespServer {
  return right(respServer({ listen: "127.0.0.1:0", node: new FakeNode(), ...options }));
}

function connect({ address }: RespServer): Promise<Deno.TcpConn> {
  const at = splitAddress(address);
  if (O.isNone(at)) throw new Error(`no address: ${address}`);
  return Deno.connect(at.value);
}

async function send(connection: Deno.TcpConn, text: string | Bytes): Promise<void> {
  for (let rest = typeof text === "string" ? bytes(text) : text; rest.length > 0;) {
    rest = rest.subarray(await connection.write(rest));
  }
}

async function readAll(connection: Deno.TcpConn): Promise<string> {
  const buffer = new Uint8Array(65_536);
  let text = "";
  for (let count = await connection.read(buffer); count !== null; count = await connection.read(buffer)) {
    text += characters(buffer.subarray(0, count));
  }
  connection.close();
  return text;
}

test("respServer() listens on a free port, replies and closes", async () => {
  const server = start();
  assertMatch(server.address, /^127\.0\.0\.1:[1-9]\d*$/);
  const connection = await connect(server);
  await send(connection, request("SET", "k", "v"));
  assertEquals(await readReply(connection), "+OK\r\n");
  await send(connection, "GET k\r\n");
  assertEquals(await readReply(connection), "$1\r\nv\r\n");
  assertEquals([server.connections, server.counters().requests], [1, 2]);
  await server.close();
  assertEquals(await readAll(connection), "");
  assertEquals(server.connections, 0);
});

test("respServer() says why it cannot listen", async () => {
  const server = start();
  const again = left(respServer({ listen: server.address, node: new FakeNode() }));
  const cause = Deno.build.os === "windows" ? "os error 10048" : "in use"; // Windows translates the text
  assertMatch(again.message, new RegExp(`^Cannot listen on ${server.address}: .*${cause}`, "i"));
  const nowhere = left(respServer({ listen: "nowhere", node: new FakeNode() }));
  assertInstanceOf(nowhere, BadInput);
  assertEquals(nowhere.message, 'Cannot listen on nowhere: "nowhere" is not host:port.');
  await server.close();
});

test("the port is bound when respServer() returns, and free when it has closed", async () => {
  const first = start();
  const [hostname, port] = first.address.split(":");
  (await Deno.connect({ hostname, port: Number(port) })).close();
  await first.close();
  await start({ listen: first.address }).close();
});

// `ss` shows the timer, which the socket's other end cannot observe.
landingTest("a silent client gets a TCP keepalive after five minutes, as from Redis", async () => {
  const server = start();
  const [hostname, port] = server.address.split(":");
  using client = await Deno.connect({ hostname, port: Number(port) });
  await client.write(new TextEncoder().encode("PING\r\n"));
  await client.read(new Uint8Array(16));
  const timer = async (): Promise<string> => (await run("ss", ["-tnoH", `sport = :${port}`])).out;
  for (let i = 0; i < 100 && !(await timer()).includes("keepalive"); i++); // until the reply is acknowledged
  assertMatch(await timer(), /keepalive,(4min|5min)/);
  await server.close();
});

test("respServer() listens on IPv6, too", async () => {
  const server = respServer({ listen: "[::1]:0", node: new FakeNode() });
  if (E.isLeft(server)) return console.warn(`no IPv6 here: ${server.left.message}`);
  assertMatch(server.right.address, /^\[::1\]:\d+$/);
  const connection = await connect(server.right);
  await send(connection, "CLIENT INFO\r\n");
  assertMatch(await readReply(connection), /addr=\[::1\]:\d+ /);
  connection.close();
  await server.right.close();
});

landingTest("a client that closes its side gets all of its answers", async () => {
  const server = start();
  const connection = await connect(server);
  await send(connection, "INCR n\r\n".repeat(10_000));
  await connection.closeWrite();
  assertEquals(await readAll(connection), Array.from({ length: 10_000 }, (_, i) => `:${i + 1}\r\n`).join(""));
  await server.close();
});

test("a client receives a protocol error even if it sent more data", async () => {
  const server = start();
  const connection = await connect(server);
  await send(connection, `*x\r\n${"PING\r\n".repeat(50_000)}`);
  const reading = readAll(connection);
  assertEquals(await reading, "-ERR Protocol error: invalid multibulk length\r\n");
  await server.close();
});

landingTest("large values round-trip", async () => {
  const server = start();
  const connection = await connect(server);
  const value = "0123456789abcdef".repeat(80_000);
  const sending = send(connection, request("SET", "k", value) + request("GET", "k") + "QUIT\r\n");
  const answer = await readAll(connection);
  await sending;
  assertEquals(answer, `+OK\r\n$${value.length}\r\n${value}\r\n+OK\r\n`);
  await server.close();
});

landingTest("a client that never reads cannot make the server buffer more than the limit", async () => {
  const server = start({ limits: { maxUnwrittenBytes: 100_000 } });
  const connection = await connect(server);
  const value = "x".repeat(50_000);
  const ping = bytes(request("PING", value));
  const total = 1_000;
  const sending = (async () => {
    for (let i = 0; i < total; i++) await send(connection, ping);
    await connection.closeWrite();
  })();
  // The server holds at most its limit plus one read. The rest is in socket buffers or unsent.
  const answer = readAllOf(connection, total * (value.length + "$50000\r\n\r\n".length));
  let most = 0;
  while (server.counters().requests < total) {
    const { bytesReceived, bytesSent } = server.counters();
    most = Math.max(most, bytesReceived - bytesSent);
    await new Promise<void>((resolve) => setTimeout(resolve, 0));
  }
  await sending;
  assert(await answer, "not everything was answered");
  assert(most < 1_000_000, `${most} bytes were held`);
  connection.close();
  await server.close();
});

/** Reads and discards a number of bytes. */
async function readAllOf(connection: Deno.TcpConn, total: number): Promise<boolean> {
  const buffer = new Uint8Array(65_536);
  for (let got = 0; got < total;) {
    const count = await connection.read(buffer);
    if (count === null) return false;
    got += count;
  }
  return true;
}

test("the server survives clients that disconnect mid-request", async () => {
  const server = start({ limits: { maxConnections: 20 } });
  for (let round = 0; round < 10; round++) {
    const connections = await Promise.all(Array.from({ length: 30 }, () => connect(server)));
    await Promise.all(connections.map((connection, i) => {
      return send(connection, ["SET a", "*3\r\n$3\r\nSET", "PING\r\n".repeat(i), ""][i % 4]).catch(() => {});
    }));
    for (const connection of connections) connection.close();
  }
  let connection = await connect(server);
  await send(connection, "PING\r\n");
  while (await readReply(connection) !== "+PONG\r\n") { // Earlier clients still occupy the slots.
    connection.close();
    connection = await connect(server);
    await send(connection, "PING\r\n");
  }
  connection.close();
  await server.close();
});
