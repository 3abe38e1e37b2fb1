// The ordering and concurrency limits of one connection's requests.
import { assert, assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { Pipeline } from "../../../effects/kv/redis/pipeline.ts";
import { ReplyOrder } from "../../../effects/kv/redis/reply_order.ts";
import { ReplyWriter } from "../../../effects/kv/redis/reply_writer.ts";
import { plainSet } from "../../../effects/kv/commands/strings.ts";
import type { KvCommand } from "../../../effects/kv/machine/command.ts";
import type { KvQuery } from "../../../effects/kv/machine/query.ts";
import { rejection } from "../fake_node.ts";
import { bytes, characters, CLUE, MemoryLogger, request, TestClient, turn } from "./test_client.ts";
import { landingTest } from "../../support/tiers.ts";

/** A summary of the node's proposals and queries. */
function asked(redis: TestClient): string {
  return redis.node.operations.map(short).join(" ");
}

function short(one: KvCommand | KvQuery): string {
  switch (one.type) {
    case "Read":
      return `Read(${one.calls.map(({ requests: [[name, key = name]] }) => characters(key))})`;
    case "SetMany":
      return `SetMany(${one.pairs.map(({ key }) => characters(key))})`;
    case "Set":
    case "Increment":
      return `${one.type}(${characters(one.key)})`;
    default:
      return one.type;
  }
}

function lines(...commands: readonly string[]): string {
  return commands.map((command) => `${command}\r\n`).join("");
}

Deno.test("Pipeline merges adjacent SETs into one proposal, in order", async () => {
  const redis = new TestClient();
  redis.send(lines("SET a 1", "SET b 2", "SET a 3"));
  assertEquals(await redis.replies(), "+OK\r\n+OK\r\n+OK\r\n");
  assertEquals(asked(redis), "SetMany(a,b,a)");
  assertEquals(await redis.ask("MGET a b"), "*2\r\n$1\r\n3\r\n$1\r\n2\r\n");
});

Deno.test("Pipeline merges adjacent reads into one query", async () => {
  const redis = new TestClient();
  await redis.ask("MSET a 1 b 22");
  redis.send(lines("GET a", "MGET b x", "EXISTS a b x", "STRLEN b", "TYPE x", "TOUCH a", "GET x"));
  assertEquals(await redis.replies(), "$1\r\n1\r\n*2\r\n$2\r\n22\r\n$-1\r\n:2\r\n:2\r\n+none\r\n:1\r\n$-1\r\n");
  assertEquals(asked(redis), "SetMany(a,b) Read(a,b,a,b,x,a,x)");
});

Deno.test("Pipeline stops reading when the client does not consume replies", async () => {
  const redis = new TestClient({ limits: { maxUnwrittenBytes: 1_000 } });
  const value = "x".repeat(400);
  await redis.ask(`MSET a ${value} b ${value} c ${value}`);
  const one = `$400\r\n${value}\r\n`;
  redis.send(lines("GET a", "GET b", "GET c", "GET a", "MGET a b c", "PING", "GET b"));
  await turn();
  await turn();
  assertEquals(redis.handler.writer.unsent, 3 * one.length); // The third reply crosses the limit.
  const all = await redis.replies();
  assertEquals(all, `${one.repeat(4)}*3\r\n${one.repeat(3)}+PONG\r\n${one}`);
  redis.send(lines(...Array.from({ length: 1_000 }, () => "GET a")));
  for (let i = 0; i < 100; i++) await turn();
  assert(redis.handler.writer.unsent < 3_000, `${redis.handler.writer.unsent} bytes are held`);
  assertEquals(await redis.replies(), one.repeat(1_000));
});

Deno.test("Pipeline limits in-flight writes whose replies may be large", () => {
  const redis = new TestClient();
  redis.node.held = true;
  redis.send(lines(...Array.from({ length: 100 }, () => "SET a 1 NX GET")));
  assertEquals(redis.node.waiting, 4);
});

Deno.test("Pipeline keeps the order of writes when one is rejected", async () => {
  const redis = new TestClient({ limits: { maxAppendedBytes: 5 } });
  const tooLong = "-ERR string exceeds maximum allowed size (proto-max-bulk-len)\r\n";
  await redis.ask("SET a 1234");
  redis.send(lines("SET b 1", "APPEND a 56", "APPEND b 2", "DEL b", "APPEND b 3", "GET a", "GET b"));
  assertEquals(await redis.replies(), `+OK\r\n${tooLong}:2\r\n:1\r\n:1\r\n$4\r\n1234\r\n$1\r\n3\r\n`);
});

Deno.test("Pipeline proposes other writes one by one, in order, without waiting", async () => {
  const redis = new TestClient();
  redis.node.held = true;
  redis.send(lines("INCR n", "SET a 1", "SET b 1", "INCR a", "DEL a", "SET c 1"));
  await turn();
  assertEquals(asked(redis), "Increment(n) SetMany(a,b) Increment(a) Delete Set(c)");
  redis.node.release();
  assertEquals(await redis.replies(), ":1\r\n+OK\r\n+OK\r\n:2\r\n:1\r\n+OK\r\n");
});

Deno.test("Pipeline holds a read until earlier writes finish", async () => {
  const redis = new TestClient();
  redis.node.held = true;
  redis.send(lines("SET a 1", "INCR n", "GET a", "GET n"));
  assertEquals(asked(redis), "Set(a) Increment(n)");
  redis.node.releaseLast();
  await turn();
  assertEquals(asked(redis), "Set(a) Increment(n)");
  redis.node.held = false;
  redis.node.release();
  assertEquals(await redis.replies(), "+OK\r\n:1\r\n$1\r\n1\r\n$1\r\n1\r\n");
  assertEquals(asked(redis), "Set(a) Increment(n) Read(a,n)");
});

Deno.test("Pipeline holds a write until earlier reads finish", async () => {
  const redis = new TestClient();
  await redis.ask("SET a 1");
  redis.node.held = true;
  redis.send(lines("GET a", "DBSIZE", "SET a 2"));
  assertEquals(asked(redis), "Set(a) Read(a,DBSIZE)");
  redis.node.held = false;
  redis.node.release();
  assertEquals(await redis.replies(), "$1\r\n1\r\n:1\r\n+OK\r\n");
});

Deno.test("Pipeline keeps the order of requests that arrive separately", async () => {
  const redis = new TestClient();
  redis.node.held = true;
  redis.send(lines("SET a 1"));
  await turn();
  redis.send(lines("GET a"));
  assertEquals(asked(redis), "Set(a)");
  redis.node.held = false;
  redis.node.release();
  assertEquals(await redis.replies(), "+OK\r\n$1\r\n1\r\n");
});

Deno.test("Pipeline replies in request order, whatever the completion order", async () => {
  const redis = new TestClient();
  redis.node.held = true;
  redis.send(lines("INCR a", "PING 1", "INCRBY a 10", "FOO", "INCRBY a 100", "PING 2"));
  redis.node.releaseLast();
  assertEquals(await redis.replies(), "");
  redis.node.releaseLast();
  assertEquals(await redis.replies(), "");
  redis.node.release();
  assertEquals(
    await redis.replies(),
    ":111\r\n$1\r\n1\r\n:110\r\n-ERR unknown command 'FOO', with args beginning with: \r\n:100\r\n$1\r\n2\r\n",
  );
});

Deno.test("Pipeline answers PING without the node", async () => {
  const redis = new TestClient();
  redis.node.held = true;
  assertEquals(await redis.ask("PING"), "+PONG\r\n");
});

Deno.test("Pipeline runs an administrative command alone", async () => {
  const redis = new TestClient();
  redis.node.held = true;
  redis.send(lines("SET a 1", "RAFT TRANSFER 2", "ROLE", "GET a"));
  await turn();
  assertEquals(redis.node.transfers, []);
  redis.node.release();
  assertEquals(await redis.replies(), "+OK\r\n");
  assertEquals(redis.node.transfers, [2]);
  redis.node.about = { role: "follower", lead: O.some(2), applied: 9 };
  redis.node.held = false;
  redis.node.release();
  assertEquals(
    await redis.replies(),
    ":2\r\n*5\r\n$5\r\nslave\r\n$0\r\n\r\n:0\r\n$9\r\nconnected\r\n:9\r\n$1\r\n1\r\n",
  );
});

Deno.test("Pipeline does not mix stale reads with linearizable ones", async () => {
  const redis = new TestClient();
  redis.send(lines("GET a", "READONLY", "GET b", "GET c", "DBSIZE", "READWRITE", "GET d"));
  await redis.replies();
  assertEquals(asked(redis), "Read(a) Read(b,c,DBSIZE) Read(d)");
  assertEquals(redis.node.consistencies, ["linearizable", "stale", "linearizable"]);
});

Deno.test("Pipeline merges at most 256 requests", async () => {
  const redis = new TestClient();
  redis.send(lines(...Array.from({ length: 400 }, () => "SET k v")));
  assertEquals(await redis.replies(), "+OK\r\n".repeat(400));
  assertEquals(redis.node.operations.map((one) => one.type === "SetMany" ? one.pairs.length : 0), [256, 144]);
  const reader = new TestClient();
  reader.send(lines(...Array.from({ length: 400 }, () => "GET k")));
  assertEquals(await reader.replies(), "$-1\r\n".repeat(400));
  assertEquals(reader.node.operations.map((one) => one.type === "Read" ? one.calls.length : 0), [256, 144]);
});

Deno.test("Pipeline merges at most 64 KiB of writes", async () => {
  const redis = new TestClient();
  const pipeline = new Pipeline(redis.server, redis.handler.writer, () => {});
  for (const size of [40_000, 25_000, 2_000, 70_000, 10, 65_525]) {
    pipeline.start({ type: "Put", command: plainSet(bytes("k"), new Uint8Array(size)) }, size + 1);
  }
  pipeline.startCollected();
  assertEquals(await redis.replies(), "+OK\r\n".repeat(6));
  assertEquals(
    redis.node.operations.map((one) => one.type === "SetMany" ? one.pairs.map(({ value }) => value.length) : one.type),
    [[40_000, 25_000], "Set", "Set", "Set", "Set"],
  );
});

Deno.test("RequestHandler respects maxUnanswered", async () => {
  const redis = new TestClient({ limits: { maxUnanswered: 3 } });
  redis.node.held = true;
  redis.send(lines("INCR a", "INCR b", "INCR c", "INCR d", "INCR e"));
  assertEquals([asked(redis), redis.waitsFor], ["Increment(a) Increment(b) Increment(c)", "progress"]);
  redis.node.release(1);
  await turn();
  assertEquals([asked(redis), redis.waitsFor], ["Increment(a) Increment(b) Increment(c) Increment(d)", "progress"]);
  redis.node.held = false;
  redis.node.release();
  assertEquals(await redis.replies(), ":1\r\n:1\r\n:1\r\n:1\r\n:1\r\n");
  assertEquals(redis.waitsFor, "bytes");
});

Deno.test("RequestHandler respects maxUnansweredBytes", () => {
  const redis = new TestClient({ limits: { maxUnansweredBytes: 100 } });
  redis.node.held = true;
  redis.send(request("INCRBY", "a".repeat(200), "1") + request("INCR", "b"));
  assertEquals([redis.node.operations.length, redis.waitsFor], [1, "progress"]); // The large request runs alone.
});

Deno.test("RequestHandler respects maxUnwrittenBytes", async () => {
  const redis = new TestClient({ limits: { maxUnwrittenBytes: 100 } });
  redis.send(`${lines(`PING ${"x".repeat(200)}`)}${lines("INCR a")}`);
  await turn();
  assertEquals([redis.node.operations.length, redis.waitsFor], [0, "progress"]);
  assertEquals((await redis.replies()).length, 200 + "$200\r\n\r\n".length + ":1\r\n".length); // INCR runs once the first reply is consumed.
});

landingTest("RequestHandler keeps replies in order on a connection that is never idle", async () => {
  const redis = new TestClient();
  redis.node.held = true;
  let received = "";
  redis.send(lines("INCR n"));
  for (let i = 0; i < 3_000; i++) {
    redis.send(lines("INCR n"));
    redis.node.release(1);
    if (i % 100 === 0) received += await redis.replies();
  }
  redis.node.release();
  received += await redis.replies();
  assertEquals(received, Array.from({ length: 3_001 }, (_, i) => `:${i + 1}\r\n`).join(""));
  assertEquals(redis.handler.unanswered, 0);
});

Deno.test("RequestHandler answers earlier requests on QUIT and ignores later ones", async () => {
  const redis = new TestClient();
  redis.node.held = true;
  redis.send(lines("INCR a", "QUIT", "INCR a"));
  assertEquals(redis.waitsFor, "nothing");
  redis.node.release();
  assertEquals(await redis.replies(), ":1\r\n+OK\r\n");
  assertEquals(redis.node.operations.length, 1);
});

Deno.test("RequestHandler answers earlier requests before a protocol error", async () => {
  const redis = new TestClient();
  redis.node.held = true;
  redis.send(`${lines("INCR a")}*x\r\nPING\r\n`);
  assertEquals(redis.waitsFor, "nothing");
  redis.node.release();
  assertEquals(await redis.replies(), ":1\r\n-ERR Protocol error: invalid multibulk length\r\n");
  assertEquals(redis.server.counters.protocolErrors, 1);
});

for (const name of ["POST", "Host:"]) {
  Deno.test(`RequestHandler closes a connection that sends the HTTP token ${name}`, async () => {
    const redis = new TestClient();
    redis.send(`PING\r\n${name} / HTTP/1.1\r\nSET a b\r\n`);
    assertEquals([await redis.replies(), redis.waitsFor], ["+PONG\r\n", "nothing"]);
    assertEquals(redis.node.operations, []);
  });
}

Deno.test("Pipeline reports a failure to every merged request", async () => {
  const redis = new TestClient();
  redis.node.failure = O.some(rejection("Overloaded"));
  redis.send(lines("SET a 1", "SET b 2", "INCR c", "GET a", "GET b", "DBSIZE"));
  assertEquals(await redis.replies(), `-OVERLOADED not executed: too many requests are pending${CLUE}\r\n`.repeat(6));
  assertEquals(redis.server.counters.errorReplies, 6);
});

Deno.test("Pipeline turns an exception of the node into an error reply", async () => {
  const journal = new MemoryLogger();
  const redis = new TestClient({ logger: journal });
  redis.node.defect = () => {
    throw new Error("broken");
  };
  const write = `-UNKNOWN perhaps executed: an internal error${CLUE}\r\n`;
  const read = `-ERR an internal error${CLUE}\r\n`;
  redis.send(lines("SET a 1", "SET b 2", "INCR c", "GET a", "GET b", "DBSIZE", "RAFT SNAPSHOT", "PING"));
  assertEquals(await redis.replies(), `${write.repeat(3)}${read.repeat(3)}${write}+PONG\r\n`);
  assertEquals(journal.lines, Array.from({ length: 4 }, () => "error: A request failed with an internal error"));
});

Deno.test("a written reply is released while later ones are pending", () => {
  const order = new ReplyOrder(new ReplyWriter(), new TestClient().server);
  const [first] = [order.open(0), order.open(0)];
  first.reply = { type: "Bulk", bytes: new Uint8Array(100_000) };
  order.writeCompleted();
  assertEquals([first.reply, order.unanswered], [{ type: "Nothing" }, 1] as unknown);
});
