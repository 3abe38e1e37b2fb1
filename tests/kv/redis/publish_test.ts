// Publish and subscribe.
import { assertEquals, assertMatch } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { respServer } from "../../../effects/kv/redis/mod.ts";
import { right } from "../../support/either.ts";
import { startThree } from "../cluster.ts";
import { rejection } from "../fake_node.ts";
import { readReply } from "./real_clients.ts";
import { ask, settle, Setup, take } from "./setup.ts";
import { bytes, request } from "./test_client.ts";
import { landingTest } from "../../support/tiers.ts";

Deno.test("channel and pattern subscribers receive messages", async () => {
  const setup = new Setup();
  const [one, other, publisher] = [await setup.connect(), await setup.connect(), await setup.connect()];
  assertEquals(
    await ask(one, "SUBSCRIBE news sport\n"),
    "*3 $9 subscribe $4 news :1 *3 $9 subscribe $5 sport :2",
  );
  assertEquals(await ask(one, "PSUBSCRIBE n*\n"), "*3 $10 psubscribe $2 n* :3");
  assertEquals(await ask(other, "SSUBSCRIBE news\n"), "*3 $10 ssubscribe $4 news :1");
  assertEquals(await ask(publisher, "PUBLISH news hello\nPUBLISH none hello\nSPUBLISH sport 2:1\n"), ":3 :1 :1");
  assertEquals(
    take(one),
    "*3 $7 message $4 news $5 hello *4 $8 pmessage $2 n* $4 news $5 hello " +
      "*4 $8 pmessage $2 n* $4 none $5 hello *3 $7 message $5 sport $3 2:1",
  );
  assertEquals(take(other), "*3 $8 smessage $4 news $5 hello");
  await setup.server.close();
});

Deno.test("PUBLISH reports an unknown outcome or a rejection as an error", async () => {
  const setup = new Setup();
  const publisher = await setup.connect();
  for (const failure of [{ type: "Unknown", message: "The leader did not answer." }, { type: "Timeout" }] as const) {
    setup.node.failure = O.some(failure);
    assertMatch(await ask(publisher, "PUBLISH news hello\n"), /^-(UNKNOWN|TIMEOUT) perhaps executed/);
    assertMatch(await ask(publisher, "SET k v\n"), /^-(UNKNOWN|TIMEOUT) perhaps executed/);
  }
  setup.node.failure = O.some(rejection("NoLeader"));
  assertMatch(await ask(publisher, "PUBLISH news hello\n"), /^-REJECTED NoLeader \(node 1, /);
  await setup.server.close();
});

Deno.test("unsubscribing stops messages, and the last subscriber stops the watch", async () => {
  const setup = new Setup();
  const [client, publisher] = [await setup.connect(), await setup.connect()];
  assertEquals(setup.node.watchers, 0);
  await ask(client, "SUBSCRIBE a b\nPSUBSCRIBE *\nSSUBSCRIBE s\n");
  assertEquals(setup.node.watchers, 1);
  assertEquals(await ask(client, "UNSUBSCRIBE a none\n"), "*3 $11 unsubscribe $1 a :2 *3 $11 unsubscribe $4 none :2");
  assertEquals(
    await ask(client, "PUNSUBSCRIBE\nPUNSUBSCRIBE\n"),
    "*3 $12 punsubscribe $1 * :1 *3 $12 punsubscribe $-1 :1",
  );
  assertEquals(await ask(publisher, "PUBLISH a 1\nPUBLISH b 2\n"), ":0 :1");
  assertEquals(take(client), "*3 $7 message $1 b $1 2");
  assertEquals(
    await ask(client, "UNSUBSCRIBE\nSUNSUBSCRIBE\nGET a\n"),
    [
      "*3 $11 unsubscribe $1 b :0",
      "*3 $12 sunsubscribe $1 s :0",
      "$-1",
    ].join(" "),
  );
  assertEquals(setup.node.watchers, 0);
  await ask(client, "SUBSCRIBE a\n");
  assertEquals(setup.node.watchers, 1);
  client.end();
  await settle();
  assertEquals([setup.node.watchers, await ask(publisher, "PUBLISH a 1\n")], [0, ":0"]);
  await setup.server.close();
});

Deno.test("a subscriber is restricted to a few commands in RESP2 but not in RESP3", async () => {
  const setup = new Setup();
  const [client, publisher] = [await setup.connect(), await setup.connect()];
  await ask(client, "SUBSCRIBE a\n");
  assertEquals(
    await ask(client, "GET a\n"),
    "-ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context",
  );
  assertEquals(await ask(client, "PING\nPING x\n"), "*2 $4 pong $0  *2 $4 pong $1 x");
  assertEquals(await ask(client, "RESET\nGET a\n"), "+RESET $-1");
  assertMatch(await ask(client, "HELLO 3\n"), /^%7 /);
  assertEquals(await ask(client, "SUBSCRIBE a\nGET a\nPING\n"), ">3 $9 subscribe $1 a :1 _ +PONG");
  await ask(client, "CLIENT REPLY OFF\n");
  await ask(publisher, "PUBLISH a 1\n");
  assertEquals(take(client), ">3 $7 message $1 a $1 1");
  await setup.server.close();
});

Deno.test("a transaction can publish, and cannot subscribe", async () => {
  const setup = new Setup();
  const [client, publisher] = [await setup.connect(), await setup.connect()];
  await ask(client, "SUBSCRIBE a\n");
  const replies = await ask(publisher, "MULTI\nPUBLISH a 1\nGET k\nPUBLISH a 2\nEXEC\n");
  assertEquals(replies, "+OK +QUEUED +QUEUED +QUEUED *3 :1 $-1 :1");
  assertEquals(take(client), "*3 $7 message $1 a $1 1 *3 $7 message $1 a $1 2");
  assertMatch(await ask(publisher, "MULTI\nSUBSCRIBE a\nEXEC\n"), /-EXECABORT .*SUBSCRIBE/);
  await setup.server.close();
});

Deno.test("a script can publish", async () => {
  const setup = new Setup();
  const [client, publisher] = [await setup.connect(), await setup.connect()];
  await ask(client, "SUBSCRIBE a\n");
  publisher.give(
    request("EVAL", "redis.call('set', KEYS[1], 1) return redis.call('publish', 'a', ARGV[1])", "1", "k", "x"),
  );
  while (publisher.written === "") await settle(); // Waits for Lua to load.
  assertEquals([take(publisher), take(client)], [":0", "*3 $7 message $1 a $1 x"]);
  await setup.server.close();
});

Deno.test("PUBSUB reports the subscriptions on this node", async () => {
  const setup = new Setup();
  const [one, other] = [await setup.connect(), await setup.connect()];
  await ask(one, "SUBSCRIBE ab b\nPSUBSCRIBE x* y*\nSSUBSCRIBE s\n");
  await ask(other, "HELLO 3\nSUBSCRIBE b\nPSUBSCRIBE x*\n");
  assertEquals(await ask(other, "PUBSUB CHANNELS\n"), "*2 $2 ab $1 b");
  assertEquals(await ask(other, "PUBSUB CHANNELS a*\n"), "*1 $2 ab");
  assertEquals(await ask(other, "PUBSUB NUMSUB\nPUBSUB NUMSUB b none\n"), "*0 *4 $1 b :2 $4 none :0");
  assertEquals(await ask(other, "PUBSUB NUMPAT\n"), ":2");
  assertEquals(await ask(other, "PUBSUB SHARDCHANNELS\nPUBSUB SHARDNUMSUB s b\n"), "*1 $1 s *4 $1 s :1 $1 b :0");
  await setup.server.close();
});

Deno.test("subscribers receive key events", async () => {
  const setup = new Setup();
  const [client, publisher] = [await setup.connect(), await setup.connect()];
  assertEquals(await ask(client, "CONFIG GET notify-keyspace-events\n"), "*2 $22 notify-keyspace-events $3 AKE");
  await ask(client, "PSUBSCRIBE __key*__:*\n");
  const heard = async (line: string): Promise<readonly string[]> => {
    await ask(publisher, `${line}\n`);
    return Array.from(take(client).matchAll(/\$\d+ __(\S+)@0__:(\S+) \$\d+ (\S+)/g), ([, ...words]) => words.join(" "));
  };
  assertEquals(await heard("SET k v"), ["keyspace k set", "keyevent set k"]);
  assertEquals(await heard("SET k v EX 10"), [
    "keyspace k set",
    "keyevent set k",
    "keyspace k expire",
    "keyevent expire k",
  ]);
  assertEquals(await heard("PERSIST k"), ["keyspace k persist", "keyevent persist k"]);
  assertEquals(await heard("EXPIRE k 5"), ["keyspace k expire", "keyevent expire k"]);
  assertEquals(await heard("DEL k none"), ["keyspace k del", "keyevent del k"]);
  assertEquals(await heard("DEL k"), []);
  assertEquals(await heard("RPUSH l a"), ["keyspace l rpush", "keyevent rpush l"]);
  assertEquals(await heard("LPOP l"), ["keyspace l lpop", "keyevent lpop l", "keyspace l del", "keyevent del l"]);
  assertEquals((await heard("SET k v PX 5")).length, 4);
  setup.node.time = 5;
  assertEquals(await heard("SET other v"), [
    "keyspace k expired",
    "keyevent expired k",
    "keyspace other set",
    "keyevent set other",
  ]);
  await ask(client, "PUNSUBSCRIBE\nSUBSCRIBE __keyevent@0__:del\n");
  await ask(publisher, "SET k v\nDEL k\n");
  assertEquals(take(client), "*3 $7 message $18 __keyevent@0__:del $1 k");
  await setup.server.close();
});

landingTest("a subscriber that does not read is disconnected at the limit, and one that reads is not", async () => {
  const setup = new Setup({ limits: { maxUnreadBytes: 300_000 } });
  const [stuck, reader, publisher] = [await setup.connect(), await setup.connect(), await setup.connect()];
  await ask(stuck, "SUBSCRIBE a\n");
  await ask(reader, "SUBSCRIBE a\n");
  stuck.stuck = true;
  const message = "x".repeat(20_000);
  for (let i = 0; i < 10; i++) await ask(publisher, `PUBLISH a ${message}\n`);
  assertEquals([stuck.closed, reader.closed], [false, false]);
  for (let i = 0; i < 10; i++) await ask(publisher, `PUBLISH a ${message}\n`);
  assertEquals([stuck.closed, reader.closed], [true, false]);
  assertEquals(await ask(publisher, "PUBLISH a 1\n"), ":1");
  await setup.server.close();
});

Deno.test("subscriptions are limited in size, and a subscriber never counts as idle", async () => {
  const setup = new Setup({ limits: { maxConnections: 2, idleMs: 1_000, maxSubscriptionBytes: 300 } });
  const [subscriber, idle] = [await setup.connect(), await setup.connect()];
  assertEquals(
    await ask(subscriber, "SUBSCRIBE a b a\n"),
    [
      "*3 $9 subscribe $1 a :1",
      "*3 $9 subscribe $1 b :2",
      "*3 $9 subscribe $1 a :2",
    ].join(" "),
  );
  assertMatch(await ask(subscriber, `SUBSCRIBE ${"x".repeat(200)}\n`), /^-ERR .*300/);
  setup.clock.time = 2_000;
  const next = await setup.connect();
  assertEquals([subscriber.closed, idle.closed, await ask(next, "PING\n")], [false, true, "+PONG"]);
  await setup.server.close();
});

landingTest(
  "every node delivers messages and expiry events once and in order",
  async () => {
    const nodes = await startThree();
    const servers = nodes.map((node) => right(respServer({ listen: "127.0.0.1:0", node })));
    const connectAll = () =>
      Promise.all(servers.map(({ address }) => {
        const [hostname, port] = address.split(":");
        return Deno.connect({ hostname, port: Number(port) });
      }));
    const [subscribers, publishers] = [await connectAll(), await connectAll()];
    for (const subscriber of subscribers) {
      await subscriber.write(bytes("SUBSCRIBE all\r\n"));
      assertEquals(await readReply(subscriber), "*3\r\n$9\r\nsubscribe\r\n$3\r\nall\r\n:1\r\n");
    }
    const message = (channel: string, text: string): string =>
      ["*3", "$7", "message", `$${channel.length}`, channel, `$${text.length}`, `${text}\r\n`].join("\r\n");
    const hear = async (expected: string): Promise<void> =>
      assertEquals(await Promise.all(subscribers.map(readReply)), subscribers.map(() => expected));
    for (const [i, publisher] of publishers.entries()) {
      await publisher.write(bytes(`PUBLISH all ${i}\r\n`));
      assertEquals(await readReply(publisher), ":1\r\n"); // Only local subscribers are counted.
      await hear(message("all", `${i}`));
    }
    for (const subscriber of subscribers) {
      await subscriber.write(bytes("SUBSCRIBE __keyevent@0__:expired\r\n"));
      assertMatch(await readReply(subscriber), /:2\r\n$/);
    }
    await publishers[0].write(bytes("SET k v PX 20\r\n"));
    await hear(message("__keyevent@0__:expired", "k")); // No write is needed to trigger it.
    await publishers[0].write(bytes("PUBLISH all end\r\n"));
    await hear(message("all", "end"));
    for (const client of [...subscribers, ...publishers]) client.close();
    for (const server of servers) await server.close();
    for (const node of nodes) await node.close({ transferLeadership: false });
  },
);

Deno.test("subscribers are disconnected when the node skips log entries", async () => {
  const setup = new Setup();
  const [subscriber, other] = [await setup.connect(), await setup.connect()];
  await ask(subscriber, "SUBSCRIBE a\n");
  setup.node.emit({ type: "Missed", index: 100 });
  await settle();
  assertEquals([subscriber.closed, other.closed], [true, false]);
  await setup.server.close();
});
