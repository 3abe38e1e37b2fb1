// Reading, writing, backpressure and shutdown of connections, on fake sockets.
import { assert, assertEquals, assertLessOrEqual } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { times } from "../../support/times.ts";
import { FakeSocket } from "./fake_socket.ts";
import { settle, Setup } from "./setup.ts";
import { request } from "./test_client.ts";
import { releaseTest } from "../../support/tiers.ts";

Deno.test("the replies of one event-loop turn are sent in one write", async () => {
  const setup = new Setup();
  const socket = await setup.connect();
  socket.give("SET a 1\r\nGET a\r\nINCR a\r\nPING\r\n".repeat(3));
  await settle();
  assertEquals(socket.written, "+OK\r\n$1\r\n1\r\n:2\r\n+PONG\r\n".repeat(3));
  socket.writes.length = 0;
  socket.give("INCR n\r\n".repeat(100));
  await settle();
  assertEquals(socket.writes.length, 1);
  assertEquals(socket.written, Array.from({ length: 100 }, (_, i) => `:${i + 1}\r\n`).join(""));
  await setup.server.close();
  assertEquals([socket.closed, setup.listener.closed], [true, true]);
});

Deno.test("replies produced during a write are sent together after it", async () => {
  const setup = new Setup();
  const socket = await setup.connect();
  socket.stuck = true;
  for (let i = 0; i < 5; i++) {
    socket.give(`PING ${i}\r\n`);
    await settle();
  }
  socket.unstick();
  await settle();
  assertEquals(socket.writes, ["$1\r\n0\r\n", [1, 2, 3, 4].map((i) => `$1\r\n${i}\r\n`).join("")]);
  await setup.server.close();
});

Deno.test("a partial write is continued", async () => {
  const setup = new Setup();
  const socket = await setup.connect();
  socket.takes = 3;
  const value = "x".repeat(40_000);
  socket.give(request("SET", "k", value) + request("GET", "k") + "PING\r\n");
  await settle();
  while (!socket.written.endsWith("+PONG\r\n")) await settle();
  assertEquals(socket.written, `+OK\r\n$40000\r\n${value}\r\n+PONG\r\n`);
  await setup.server.close();
});

Deno.test("reading pauses while a client does not consume its replies", async () => {
  const setup = new Setup({ limits: { maxUnwrittenBytes: 10_000 } });
  const socket = await setup.connect();
  socket.stuck = true;
  const ping = `PING ${"x".repeat(900)}\r\n`;
  for (let i = 0; i < 1_000; i++) socket.give(ping);
  await settle();
  const { requests, bytesReceived } = setup.server.counters();
  assert(requests < 20, `${requests} requests`);
  assert(bytesReceived < 20 * ping.length, `${bytesReceived} bytes`);
  socket.unstick();
  while (setup.server.counters().requests < 1_000) await settle();
  await settle();
  assertEquals(socket.written, `$900\r\n${"x".repeat(900)}\r\n`.repeat(1_000));
  await setup.server.close();
});

/** Sends `count` requests with replies of 908 bytes, and lets the server's timers fire while the client reads nothing. */
async function pingWithoutReading(setup: Setup, count: number): Promise<FakeSocket> {
  const socket = await setup.connect();
  socket.stuck = true;
  for (let i = 0; i < count; i++) socket.give(`PING ${"x".repeat(900)}\r\n`);
  for (let i = 0; i < 20; i++) {
    await settle();
    setup.clock.fire();
  }
  return socket;
}

Deno.test("a client that sends its whole pipeline before it reads is served while memory lasts", async () => {
  const setup = new Setup({
    limits: { maxUnansweredBytes: 20_000, maxUnwrittenBytes: 10_000, maxUnreadBytes: 1_000_000 },
  });
  const socket = await pingWithoutReading(setup, 1_000);
  const { requests } = setup.server.counters();
  assert(requests > 500 && requests < 600, `${requests} requests`);
  socket.unstick();
  while (socket.written.length < 1_000 * 908) await settle();
  await setup.server.close();
});

Deno.test("a client that cannot finish its pipeline without reading is disconnected", async () => {
  const setup = new Setup({
    limits: { maxUnansweredBytes: 20_000, maxUnwrittenBytes: 10_000, maxUnreadBytes: 1_000_000 },
  });
  const socket = await pingWithoutReading(setup, 1_000);
  const closed = [];
  for (const ms of [0, 29_000, 1_000]) {
    setup.clock.time += ms;
    setup.clock.fire();
    await settle();
    closed.push(socket.closed);
  }
  assertEquals(closed, [false, false, true]);
  await setup.server.close();
});

Deno.test("a client that has sent all its requests and does not read stays paused", async () => {
  const setup = new Setup({ limits: { maxUnwrittenBytes: 10_000 } });
  const socket = await pingWithoutReading(setup, 200);
  assertLessOrEqual(setup.server.counters().requests, 20);
  socket.unstick();
  while (socket.written.length < 200 * 908) await settle();
  await setup.server.close();
});

/** A server with room for two replies with the value of `large`. */
async function withLargeValue(): Promise<Setup> {
  const setup = new Setup({ limits: { maxUnreadBytes: 280_000, maxUnwrittenBytes: 50_000 } });
  (await setup.connect()).give(request("SET", "large", LARGE));
  await settle();
  return setup;
}

const LARGE = "x".repeat(100_000);
const LARGE_REPLY = `$100000\r\n${LARGE}\r\n`;

for (const isReading of [true, false]) {
  Deno.test(`a large read waits until the clients ahead ${isReading ? "have read" : "are dropped"}`, async () => {
    const setup = await withLargeValue();
    const clients: FakeSocket[] = [];
    for (let i = 0; i < 5; i++) {
      clients.push(await setup.connect());
      clients[i].stuck = i < 2;
      clients[i].give(i < 4 ? "GET large\r\n" : "STRLEN large\r\n");
      await settle();
    }
    const header = "$100000\r\n";
    assertEquals(clients.map(({ closed, written }) => closed || written), [header, header, "", "", ":100000\r\n"]);
    if (isReading) { for (const client of clients) client.unstick(); }
    else setup.clock.fire();
    await settle();
    assertEquals(
      clients.slice(0, 4).map(({ closed, written }) => closed ? "closed" : written === LARGE_REPLY),
      isReading ? [true, true, true, true] : ["closed", "closed", true, true],
    );
    await setup.server.close();
  });
}

Deno.test("a large stream entry wakes its readers one after another", async () => {
  const setup = await withLargeValue();
  const readers: FakeSocket[] = [];
  for (let i = 0; i < 6; i++) (readers[i] = await setup.connect()).give("XREAD BLOCK 0 STREAMS s 0\r\n");
  await settle();
  (await setup.connect()).give(request("XADD", "s", "1", "f", LARGE));
  while (!readers.every(({ closed, written }) => closed || written.endsWith(LARGE_REPLY))) await settle();
  assertEquals(readers.filter(({ closed }) => closed).length, 0);
  await setup.server.close();
});

releaseTest("when memory is scarce, each client gets all its replies in order or is disconnected", async () => {
  let served = 0;
  for (let seed = 1; seed <= times(40, 5); seed++) {
    const random = seededRandom(seed);
    const below = (count: number): number => Math.floor(random.next() * count);
    const setup = new Setup({
      limits: {
        maxPendingBytes: 120_000,
        maxUnansweredBytes: 80_000,
        maxUnreadBytes: 400_000,
        maxUnwrittenBytes: 90_000,
      },
    });
    const clients: { socket: FakeSocket; stored: string; expected: string }[] = [];
    for (let i = 0; i < 5; i++) clients.push({ socket: await setup.connect(), stored: "$-1\r\n", expected: "" });
    for (let step = 0; step < 60; step++) {
      const key = below(clients.length);
      const [client, action] = [clients[key], below(20)];
      if (action < 5) {
        const value = `${step % 10}`.repeat([1, 10_000, 70_000][below(3)]);
        client.socket.give(request("SET", `${key}`, value));
        client.stored = `$${value.length}\r\n${value}\r\n`;
        client.expected += "+OK\r\n";
      } else if (action < 13) {
        const count = 1 + below(4);
        client.socket.give(`GET ${key}\r\n`.repeat(count));
        client.expected += client.stored.repeat(count);
      } else if (action < 15) client.socket.stuck = true;
      else if (action < 17) client.socket.unstick();
      else if (action < 19) setup.node.held = !setup.node.held;
      else setup.clock.fire();
      if (!setup.node.held) setup.node.release();
      await settle();
    }
    setup.node.held = false;
    setup.node.release();
    for (const { socket } of clients) socket.unstick();
    const isDone = ({ expected, socket }: typeof clients[0]) =>
      socket.closed || socket.written.length >= expected.length;
    for (let i = 0; i < 500 && !clients.every(isDone); i++) await settle();
    for (const [key, { expected, socket: { closed, written } }] of clients.entries()) {
      const isRight = closed ? expected.startsWith(written) : written === expected;
      assert(isRight, `seed ${seed}: client ${key} got ${written.length} of ${expected.length} bytes`);
      if (!closed) served++;
    }
    await setup.server.close();
  }
  assert(served > 4 * times(40, 5), `only ${served} clients were served`);
});

Deno.test("large replies do not pile up behind an earlier one, and stay in order", async () => {
  const setup = await withLargeValue();
  const socket = await setup.connect();
  setup.node.held = true;
  for (let i = 0; i < 4; i++) {
    socket.give(`${"GET large\r\n".repeat(5)}ECHO ${i}\r\n`);
    await settle();
  }
  setup.node.asked.length = 0;
  setup.node.held = false;
  setup.node.release();
  const expected = [0, 1, 2, 3].map((i) => `${LARGE_REPLY.repeat(5)}$1\r\n${i}\r\n`).join("");
  while (socket.written.length < expected.length) await settle();
  assert(socket.written === expected, "the replies differ");
  // Each query returns one value, so reading in order leaves one call fewer for the next query of its group.
  const calls = setup.node.operations.flatMap((query) => query.type === "Read" ? query.calls.length : []);
  assertEquals(calls.slice(-15), [5, 4, 3, 2, 1, 5, 4, 3, 2, 1, 5, 4, 3, 2, 1]);
  await setup.server.close();
});

Deno.test("the slowest clients are disconnected when replies to writes exceed the total limit", async () => {
  const setup = await withLargeValue();
  const clients: FakeSocket[] = [];
  for (let i = 0; i < 5; i++) {
    const client = await setup.connect();
    client.stuck = i !== 1; // this one reads
    client.give(request("GETSET", "large", LARGE));
    await settle();
    clients.push(client);
  }
  assertEquals(clients.map(({ closed }) => closed), [true, false, true, false, false]);
  for (const client of clients) client.unstick();
  await setup.server.close();
});

Deno.test("reading pauses while too many requests are unanswered", async () => {
  const setup = new Setup({ limits: { maxUnanswered: 10 } });
  const socket = await setup.connect();
  setup.node.held = true;
  for (let i = 0; i < 1_000; i++) socket.give("INCR n\r\n");
  await settle();
  assertEquals(setup.node.operations.length, 10);
  assertLessOrEqual(setup.server.counters().bytesReceived, 11 * "INCR n\r\n".length);
  setup.node.held = false;
  setup.node.release();
  while (setup.server.counters().requests < 1_000) await settle();
  await settle();
  assertEquals(socket.written, Array.from({ length: 1_000 }, (_, i) => `:${i + 1}\r\n`).join(""));
  await setup.server.close();
});

Deno.test("a waiting client does not delay others", async () => {
  const setup = new Setup();
  const [slow, fast] = [await setup.connect(), await setup.connect()];
  setup.node.held = true;
  slow.give("SET a 1\r\n");
  await settle();
  setup.node.held = false;
  fast.give("SET a 2\r\nGET a\r\n");
  await settle();
  assertEquals([slow.written, fast.written], ["", "+OK\r\n$1\r\n2\r\n"]);
  setup.node.release();
  await setup.server.close();
});

Deno.test("a half-closed client gets its replies before the connection closes", async () => {
  const setup = new Setup();
  const socket = await setup.connect();
  setup.node.held = true;
  socket.give("INCR n\r\nGET n\r\nGET");
  socket.end();
  await settle();
  assert(!socket.closed, "closed too early");
  setup.node.held = false;
  setup.node.release();
  await settle();
  assertEquals([socket.written, socket.closed], [":1\r\n$1\r\n1\r\n", true]);
  assertEquals(setup.server.connections, 0);
  await setup.server.close();
});

for (
  const [name, input, reply] of [
    ["QUIT", "QUIT\r\nPING\r\n", "+OK\r\n"],
    ["a protocol error", "*x\r\nPING\r\n", "-ERR Protocol error: invalid multibulk length\r\n"],
  ]
) {
  Deno.test(`after ${name}, the connection closes without losing the last reply`, async () => {
    const setup = new Setup();
    const socket = await setup.connect();
    socket.give(input);
    await settle();
    assertEquals([socket.written, socket.halfClosed, socket.closed], [reply, true, false]);
    socket.give("more, which nobody reads");
    socket.end();
    await settle();
    assertEquals([socket.written, socket.closed], [reply, true]);
    await setup.server.close();
  });
}

Deno.test("a client that stays after its last reply is closed after the linger time", async () => {
  const setup = new Setup();
  const socket = await setup.connect();
  socket.give("QUIT\r\n");
  await settle();
  assert(!socket.closed, "closed too early");
  setup.clock.fire();
  await settle();
  assert(socket.closed, "still open");
  await setup.server.close();
});

Deno.test("a write error closes the connection, even with pending requests", async () => {
  const setup = new Setup();
  const socket = await setup.connect();
  socket.refuses = true;
  setup.node.held = true;
  socket.give("PING\r\nINCR n\r\n");
  await settle();
  assertEquals([socket.closed, setup.server.connections], [true, 0]);
  setup.node.release();
  await settle();
  assertEquals(socket.written, "");
  await setup.server.close();
});

Deno.test("a read error removes the connection", async () => {
  class Broken extends FakeSocket {
    override read(): Promise<number | null> {
      return Promise.reject(new Deno.errors.ConnectionReset("reset"));
    }
  }
  const setup = new Setup();
  const socket = await setup.connect(new Broken());
  assertEquals([socket.closed, setup.server.connections], [true, 0]);
  assertEquals(setup.journal.lines, ["debug: A client connection failed"]);
  await setup.server.close();
});

Deno.test("a connection that was reset before it could be set up is dropped", async () => {
  const setup = new Setup();
  const socket = new FakeSocket();
  socket.reset = true;
  await setup.connect(socket);
  assertEquals([socket.closed, setup.server.connections], [true, 0]);
  assertEquals(setup.journal.lines, ["debug: A connection failed during setup"]);
  await setup.server.close();
});

Deno.test("connections above the limit get an error until a slot is free", async () => {
  const setup = new Setup({ limits: { maxConnections: 2 } });
  const [first, , third] = [await setup.connect(), await setup.connect(), await setup.connect()];
  assertEquals([third.written, third.halfClosed], ["-ERR max number of clients reached\r\n", true]);
  third.end();
  await settle();
  assert(third.closed, "still open");
  assertEquals(setup.server.connections, 2);
  first.end();
  await settle();
  const fourth = await setup.connect();
  fourth.give("PING\r\n");
  await settle();
  assertEquals(fourth.written, "+PONG\r\n");
  const { connectionsReceived, connectionsRejected } = setup.server.counters();
  assertEquals([connectionsReceived, connectionsRejected], [4, 1]);
  await setup.server.close();
});

Deno.test("a client is rejected when hasRoom returns false", async () => {
  let hasRoom = true;
  const setup = new Setup({ hasRoom: () => hasRoom });
  await setup.connect();
  hasRoom = false;
  const second = await setup.connect();
  assertEquals(second.written, "-ERR max number of clients reached\r\n");
  second.end();
  await setup.server.close();
});

Deno.test("at the limit, only a long-idle client is evicted", async () => {
  const setup = new Setup({ limits: { maxConnections: 3, idleMs: 1_000 } });
  const [busy, idle, silent] = [await setup.connect(), await setup.connect(), await setup.connect()];
  setup.clock.time = 500;
  idle.give("PING\r\n");
  busy.give("PING\r\n");
  await settle();
  setup.clock.time = 1_400;
  busy.give("PING\r\n");
  await settle();
  const next = await setup.connect();
  next.give("PING\r\n");
  await settle();
  assertEquals([silent.closed, idle.closed, busy.closed, next.written], [true, false, false, "+PONG\r\n"]);
  const tooEarly = await setup.connect();
  assertEquals([idle.closed, tooEarly.written], [false, "-ERR max number of clients reached\r\n"]);
  tooEarly.end();
  assertEquals(setup.server.connections, 3);
  await setup.server.close();
});

Deno.test("when very many connections are rejected, they are closed without a message", async () => {
  const setup = new Setup({ limits: { maxConnections: 0 } });
  const sockets: FakeSocket[] = [];
  for (let i = 0; i < 150; i++) {
    sockets.push(new FakeSocket());
    setup.listener.give(sockets[i]);
  }
  while (!setup.listener.isIdle) await settle();
  assertEquals(sockets.filter(({ written }) => written !== "").length, 100);
  assertEquals(sockets.filter(({ closed }) => closed).length, 50);
  setup.clock.fire();
  await settle();
  assertEquals(sockets.filter(({ closed }) => !closed).length, 0);
  const gone = new FakeSocket();
  gone.refuses = true; // This client has already disconnected.
  await setup.connect(gone);
  assert(gone.closed, "still open");
  await setup.server.close();
});

Deno.test("an accept that fails is tried again after a pause", async () => {
  const setup = new Setup();
  setup.listener.give(new Deno.errors.NotConnected("reset before it was accepted"));
  await settle();
  assertEquals(setup.journal.lines, ["error: Cannot accept a connection"]);
  const socket = await setup.connect();
  socket.give("PING\r\n");
  await settle();
  assertEquals(socket.written, "");
  setup.clock.fire();
  await settle();
  assertEquals(socket.written, "+PONG\r\n");
  setup.listener.give(new Error("again"));
  await settle();
  await setup.server.close(); // Closing interrupts the backoff.
});

Deno.test("close() answers started requests and starts no new ones", async () => {
  const setup = new Setup();
  const [idle, busy] = [await setup.connect(), await setup.connect()];
  setup.node.held = true;
  busy.give("INCR n\r\nGET n\r\n");
  await settle();
  const closing = setup.server.close();
  await settle();
  assertEquals([idle.closed, busy.closed, setup.listener.closed], [true, false, true]);
  busy.give("INCR n\r\n");
  setup.node.held = false;
  setup.node.release();
  await closing;
  assertEquals([busy.written, busy.closed], [":1\r\n", true]);
  assertEquals(setup.node.operations.length, 1);
  assertEquals(setup.clock.timers.size, 0);
  await setup.server.close(); // Closing is idempotent.
});

Deno.test("close() times out on unanswered requests and unread replies", async () => {
  const setup = new Setup();
  const [unanswered, stuck] = [await setup.connect(), await setup.connect()];
  stuck.stuck = true;
  stuck.give("PING\r\n");
  await settle();
  setup.node.held = true;
  unanswered.give("INCR n\r\n");
  await settle();
  const closing = setup.server.close();
  await settle();
  assertEquals([unanswered.closed, stuck.closed], [false, false]);
  setup.clock.fire();
  await closing;
  assertEquals([unanswered.closed, stuck.closed], [true, true]);
  setup.node.release();
  await settle();
  assertEquals(unanswered.written, "");
});

Deno.test("a connection accepted during shutdown is closed", async () => {
  const setup = new Setup();
  const socket = new FakeSocket();
  const closing = setup.server.close();
  setup.listener.give(socket);
  await closing;
  await settle();
  assert(socket.closed || !setup.listener.isIdle, "accepted, and still open");
});

Deno.test("bytes and requests are counted", async () => {
  const setup = new Setup({ password: () => O.some("sesame") });
  const socket = await setup.connect();
  socket.give("AUTH x\r\nAUTH sesame\r\nGET a\r\n*x\r\n");
  socket.end();
  await settle();
  const { bytesReceived, bytesSent, requests, errorReplies, protocolErrors, authenticationFailures } = setup.server
    .counters();
  assertEquals(
    { bytesReceived, requests, errorReplies, protocolErrors, authenticationFailures },
    { bytesReceived: 32, requests: 3, errorReplies: 2, protocolErrors: 1, authenticationFailures: 1 },
  );
  assertEquals(bytesSent, socket.written.length);
  await setup.server.close();
});
