// Real clients: redis-cli, redis-benchmark, ioredis and node-redis.
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { splitAddress } from "../../../effects/kv/redis/context.ts";
import { type RespServer, respServer } from "../../../effects/kv/redis/mod.ts";
import { right } from "../../support/either.ts";
import { landingTest, tieredTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { FakeNode, rejection } from "../fake_node.ts";
import { type ProgramResult, run, withProgram } from "./real_clients.ts";

const PASSWORD = "sesame";

/** Runs `body` with a server that needs a password. */
async function withServer(body: (port: number, node: FakeNode) => Promise<void>): Promise<void> {
  const node = new FakeNode();
  const server = right(respServer({ listen: "127.0.0.1:0", node, password: () => O.some(PASSWORD) }));
  const at = splitAddress(server.address);
  try {
    await body(O.isSome(at) ? at.value.port : 0, node);
  } finally {
    await server.close();
  }
}

/** What the node was asked, except the queries of INFO, which ioredis sends when it connects. */
function withoutInfo(node: FakeNode): FakeNode["operations"] {
  return node.operations.filter(({ type }) => type !== "CountKeys" && type !== "GetExpired");
}

/** A test with a program that may not be installed. */
function testWith(
  program: string,
  name: string,
  body: (port: number, node: FakeNode) => Promise<void>,
): Promise<Deno.TestDefinition> {
  return withProgram(program, `${program} ${name}`, () => withServer(body));
}

function cli(port: number, args: readonly string[], input = ""): Promise<ProgramResult> {
  return run("redis-cli", ["-p", String(port), "-a", PASSWORD, "--no-auth-warning", ...args], input);
}

tieredTest(
  await testWith("redis-cli", "runs commands", async (port) => {
    const expected: readonly (readonly [args: readonly string[], out: string])[] = [
      [["SET", "k", "v"], "OK"],
      [["GET", "k"], "v"],
      [["--no-raw", "GET", "nothing"], "(nil)"],
      [["--no-raw", "INCR", "n"], "(integer) 1"],
      [["--no-raw", "MGET", "k", "n"], '1) "v"\n2) "1"'],
      [["CAS", "k", "v", "w"], "1"],
      [["--no-raw", "FOO"], "(error) ERR unknown command 'FOO', with args beginning with:"],
      [["--scan", "--pattern", "k*"], "k"],
      [["--no-raw", "RAFT", "TRANSFER", "3"], "(integer) 3"],
      [["-n", "0", "PING"], "PONG"],
    ];
    for (const [args, out] of expected) {
      const { out: said } = await cli(port, args);
      assertEquals(said.trimEnd(), out, args.join(" "));
    }
    assertMatch((await cli(port, ["INFO", "raft"])).out, /^# Raft\r\ncluster:/);
  }),
);

tieredTest(
  await testWith("redis-cli", "reads commands from its input and shows their docs", async (port) => {
    const { out } = await cli(port, [], 'SET "a b" "c\\x00d"\nGET "a b"\nQUIT\n');
    assertEquals(out, "OK\nc\0d\n");
    assertMatch(
      (await cli(port, ["--no-raw", "COMMAND", "DOCS", "cas"])).out,
      /Sets a value if it equals the expected one/,
    );
  }),
);

tieredTest(
  await testWith("redis-cli", "is rejected without the password", async (port) => {
    const { out } = await run("redis-cli", ["-p", String(port), "--no-raw", "GET", "k"]);
    assertEquals(out.trimEnd(), "(error) NOAUTH Authentication required.");
  }),
);

tieredTest(
  await testWith("redis-cli", "bulk-loads keys with --pipe", async (port) => {
    const lines = Array.from({ length: 3_000 }, (_, i) => `SET key:${i} ${i}\r\n`).join("");
    assertMatch((await cli(port, ["--pipe"], lines)).out, /errors: 0, replies: 3000/);
    assertEquals((await cli(port, ["DBSIZE"])).out, "3000\n");
    const { out } = await cli(port, ["--scan"]);
    assertEquals(new Set(out.trim().split("\n")).size, 3_000);
    assertMatch((await cli(port, ["--bigkeys"])).out, /Sampled 3000 keys/);
  }),
);

for (const [depth, clients] of [[1, 20], [16, 20]]) {
  tieredTest(
    await testWith("redis-benchmark", `runs, ${depth} requests at a time`, async (port) => {
      const args = [
        "-p",
        String(port),
        "-a",
        PASSWORD,
        "-P",
        String(depth),
        "-c",
        String(clients),
        "-n",
        String(times(4_000, 1_000)),
        "--csv",
      ];
      const { code, out } = await run("redis-benchmark", [...args, "-r", "100", "-t", "ping,set,get,incr,mset"]);
      assertEquals(code, 0, out);
      for (const name of ["PING_INLINE", "PING_MBULK", "SET", "GET", "INCR", "MSET (10 keys)"]) {
        assert(out.includes(`"${name}","`), `${name}: ${out}`);
      }
      assert(!/error|warning/i.test(out), out);
    }),
  );
}

landingTest("ioredis connects and runs commands", () =>
  withServer(async (port, node) => {
    const { Redis } = await import("ioredis");
    const client = new Redis({ port, password: PASSWORD, connectionName: "me", db: 0, maxRetriesPerRequest: 0 });
    assertEquals(await client.set("k", "v"), "OK");
    assertEquals(await client.get("k"), "v");
    assertEquals(await client.set("k", "w", "NX"), null);
    assertEquals(await client.mget("k", "nothing"), ["v", null]);
    assertEquals(await client.incrby("n", 5), 5);
    assertEquals(await client.call("CAS", "k", "v", "w"), 1);
    assertEquals(await client.client("GETNAME"), "me");
    assertEquals(await client.pipeline().set("a", 1).incr("a").get("a").exec(), [[null, "OK"], [null, 2], [null, "2"]]);
    assertEquals(await Promise.all([client.set("b", "1"), client.get("b"), client.del("b"), client.get("b")]), [
      ...["OK", "1", 1, null],
    ]);
    const keys: string[] = [];
    for await (const some of client.scanStream({ match: "?", count: 1 })) keys.push(...some);
    assertEquals(keys, ["a", "k", "n"]);
    assertEquals(await client.set("k", "v", "EX", 10, "NX"), null);
    assertEquals([await client.pexpireat("k", 33177117420000), await client.expiretime("k")], [1, 33177117420]);
    node.failure = O.some(rejection("ForwardingDisabled", O.some({ id: 2, address: O.some("10.0.0.2:7000") })));
    await assertRejects(() => client.set("k", "v"), Error, "NOTLEADER 2 10.0.0.2:7000");
    assertEquals(await client.quit(), "OK");
  }));

landingTest("ioredis resends a script after NOSCRIPT", () =>
  withServer(async (port) => {
    const { Redis } = await import("ioredis");
    const client = new Redis({ port, password: PASSWORD });
    const lua = "return redis.call('incrby', KEYS[1], ARGV[1])";
    client.defineCommand("add", { numberOfKeys: 1, lua });
    const add = (by: number): Promise<unknown> => Reflect.get(client, "add").call(client, "n", by);
    assertEquals([await add(2), await add(3), await client.script("FLUSH"), await add(4)], [2, 5, "OK", 9]);
    assertEquals(await client.pipeline().eval(lua, 1, "n", 1).get("n").exec(), [[null, 10], [null, "10"]]);
    assertEquals(await client.quit(), "OK");
  }));

landingTest("ioredis and node-redis discover the nodes in cluster mode", async () => {
  const { Cluster } = await import("ioredis");
  const { createCluster } = await import("redis");
  const server: RespServer = right(respServer({
    listen: "127.0.0.1:0",
    node: new FakeNode(),
    clientAddress: (id) => id === 1 ? O.some(server.address) : O.none,
  }));
  const [host, port] = server.address.split(":");
  const io = new Cluster([{ host, port: Number(port) }]);
  const other = createCluster({ rootNodes: [{ url: `redis://${server.address}` }] });
  await other.connect();
  assertEquals(await io.set("k", "v"), "OK");
  assertEquals(await other.get("k"), "v");
  assertEquals(other.masters.map(({ address }) => address), [server.address]);
  io.disconnect();
  await other.close();
  await server.close();
});

landingTest("ioredis reports a wrong password", () =>
  withServer(async (port) => {
    const { Redis } = await import("ioredis");
    const client = new Redis({
      port,
      password: "x",
      lazyConnect: true,
      retryStrategy: () => null,
      maxRetriesPerRequest: 0,
    });
    const errors: string[] = [];
    client.on("error", (error: Error) => errors.push(error.message));
    const ended = new Promise((resolve) => client.once("end", resolve));
    await client.connect().catch(() => {});
    await assertRejects(() => client.get("k"));
    await ended;
    assert(errors.some((message) => message.startsWith("WRONGPASS")), errors.join());
  }));

landingTest("node-redis connects and runs commands", () =>
  withServer(async (port, node) => {
    const { createClient } = await import("redis");
    const client = createClient({ socket: { port, host: "127.0.0.1" }, password: PASSWORD, name: "me" });
    const errors: unknown[] = [];
    client.on("error", (error: unknown) => errors.push(error));
    await client.connect();
    assertEquals(await client.set("k", "v"), "OK");
    assertEquals(await client.get("k"), "v");
    assertEquals(await client.set("k", "w", { GET: true }), "v");
    assertEquals(await client.mGet(["k", "nothing"]), ["w", null]);
    assertEquals(await client.incrBy("n", 5), 5);
    assertEquals(String(await client.sendCommand(["CAS", "k", "w", "x"])), "1");
    assertEquals(await client.clientGetName(), "me");
    assertEquals(await Promise.all([client.set("b", "1"), client.get("b"), client.del("b"), client.get("b")]), [
      ...["OK", "1", 1, null],
    ]);
    const keys: string[] = [];
    for await (const some of client.scanIterator({ MATCH: "?", COUNT: 1 })) keys.push(...some);
    assertEquals(keys, ["k", "n"]);
    const info = await client.clientInfo();
    assertEquals([info.name, info.libName, info.cmd], ["me", "node-redis", "client|info"]);
    assertEquals((await client.role())?.role, "master");
    node.failure = O.some({ type: "Timeout" });
    await assertRejects(() => client.set("k", "v"), Error, "TIMEOUT perhaps executed");
    await client.close();
    assertEquals(errors, []);
  }));

landingTest(
  "ioredis and node-redis run transactions and detect changes to watched keys",
  () =>
    withServer(async (port, node) => {
      const { Redis } = await import("ioredis");
      const { createClient } = await import("redis");
      const io = new Redis({ port, password: PASSWORD, maxRetriesPerRequest: 0 });
      const other = createClient({ socket: { port, host: "127.0.0.1" }, password: PASSWORD });
      await other.connect();
      assertEquals(await io.multi().incr("n").del("k").exec(), [[null, 1], [null, 0]]);
      assertEquals<unknown>(await other.multi().incr("n").get("n").exec(), [2, "2"]);
      assertEquals(withoutInfo(node).map(({ type }) => type), [
        "Run",
        "Run",
      ]);
      await io.watch("n");
      await other.incr("n");
      assertEquals(await io.multi().set("n", "lost").exec(), null);
      await other.watch("n");
      await io.incr("n");
      await assertRejects(() => other.multi().set("n", "lost").exec(), Error, "watched keys has been changed");
      assertEquals(await io.get("n"), "4");
      await io.quit();
      await other.close();
    }),
);

landingTest("ioredis and node-redis receive messages and expiry events", () =>
  withServer(async (port, node) => {
    const { Redis } = await import("ioredis");
    const { createClient } = await import("redis");
    const io = new Redis({ port, password: PASSWORD });
    const subscriber = io.duplicate();
    await new Promise((resolve) => subscriber.once("ready", resolve)); // Otherwise it sends INFO after subscribing.
    const [old, newer] = ([2, 3] as const).map((RESP) =>
      createClient({ socket: { port, host: "127.0.0.1" }, password: PASSWORD, RESP })
    );
    await Promise.all([old.connect(), newer.connect()]);
    const heard: string[] = [];
    let wake = (): void => {};
    const hear = (who: string) => (message: string, channel: string): void => {
      heard.push(`${who} ${channel} ${message}`);
      wake();
    };
    const until = async (count: number): Promise<readonly string[]> => {
      while (heard.length < count) await new Promise<void>((resolve) => wake = resolve);
      return heard.splice(0).sort();
    };
    subscriber.on("message", (channel: string, message: string) => hear("io")(message, channel));
    await subscriber.subscribe("news", "__keyevent@0__:expired");
    await old.subscribe("news", hear("old"));
    await newer.pSubscribe("n*", hear("newer"));
    assertEquals(await io.publish("news", "1"), 3);
    assertEquals(await until(3), ["io news 1", "newer news 1", "old news 1"]);
    assertEquals(await newer.publish("news", "2"), 3); // A RESP3 subscriber can also publish.
    assertEquals(await until(3), ["io news 2", "newer news 2", "old news 2"]);
    await io.set("k", "v", "PX", 10);
    node.time = 10;
    await io.incr("n");
    assertEquals(await until(1), ["io __keyevent@0__:expired k"]);
    await old.unsubscribe();
    assertEquals([String(await old.get("n")), await io.publish("other", "3")], ["1", 0]); // a Buffer, as with Redis
    await Promise.all([io.quit(), subscriber.quit(), old.close(), newer.close()]);
  }));

landingTest(
  "ioredis configured for another database does not write to database 0",
  () =>
    withServer(async (port, node) => {
      const { Redis } = await import("ioredis");
      const client = new Redis({ port, password: PASSWORD, db: 1, maxRetriesPerRequest: 0 });
      client.on("error", () => {});
      await assertRejects(() => client.set("k", "v"), Error, "SELECT was rejected");
      assertEquals(withoutInfo(node), []);
      client.disconnect();
    }),
);
