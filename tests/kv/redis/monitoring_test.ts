// What exporters and GUIs ask for.
import { assertEquals, assertMatch } from "@std/assert";
import process from "node:process";
import { ask, Setup } from "./setup.ts";

Deno.test("INFO counts keys with a TTL, expired keys and memory", async () => {
  const setup = new Setup();
  const client = await setup.connect();
  await ask(client, "SET a 1 PX 1000\nSET b 1 PX 5000\nRPUSH c 1\nPEXPIRE c 9000\nSET d 1\n");
  setup.node.about = { time: setup.clock.time = setup.node.time = 2_000 };
  await ask(client, "DEL other\n");
  assertMatch(await ask(client, "INFO keyspace\n"), /db0:keys=3,expires=2,avg_ttl=5000/);
  assertMatch(
    await ask(client, "INFO\n"),
    /used_memory:\d{7,} .*used_memory_rss:\d{7,} .*expired_keys:1 .*# CPU used_cpu_sys/,
  );
  await setup.server.close();
});

Deno.test("INFO answers while Node has no descriptor with which to measure its memory", async () => {
  const setup = new Setup();
  const { memoryUsage } = process;
  const fail = (): never => {
    throw new Error("EMFILE: too many open files, uv_resident_set_memory");
  };
  process.memoryUsage = Object.assign(fail, { rss: fail });
  try {
    assertMatch(await ask(await setup.connect(), "INFO\n"), /# Memory maxmemory:0 .*role:/);
  } finally {
    process.memoryUsage = memoryUsage;
    await setup.server.close();
  }
});

Deno.test("the user, modules, slow log and latency monitor are reported", async () => {
  const setup = new Setup();
  const requests = "ACL WHOAMI\nMODULE LIST\nSLOWLOG LEN\nSLOWLOG GET 1\nLATENCY LATEST\nCONFIG GET slowlog*\n";
  assertEquals(
    await ask(await setup.connect(), requests),
    "$7 default *0 :0 *0 *0 *2 $23 slowlog-log-slower-than $2 -1",
  );
  await setup.server.close();
});

Deno.test("CLIENT KILL and CLIENT LIST select connections by their filters", async () => {
  const setup = new Setup();
  const [admin, subscriber, other] = [await setup.connect(), await setup.connect(), await setup.connect()];
  await ask(subscriber, "SUBSCRIBE c\n");
  assertMatch(await ask(admin, "CLIENT LIST TYPE pubsub\n"), /^\$\d+ id=2 [^\n]* flags=P db=0 sub=1 [^\n]*$/);
  assertEquals(await ask(admin, "CLIENT KILL TYPE pubsub ID 3\nCLIENT KILL TYPE pubsub\n"), ":0 :1");
  assertEquals(
    await ask(admin, "CLIENT KILL 1.2.3.4:5\nCLIENT KILL ID 1 X\n"),
    "-ERR No such client -ERR syntax error",
  );
  assertEquals([subscriber.closed, other.closed], [true, false]);
  assertEquals([await ask(admin, "CLIENT KILL USER default\n"), other.closed, admin.halfClosed], [":1", true, false]);
  assertEquals([await ask(admin, "CLIENT KILL ID 1 SKIPME no\n"), admin.halfClosed], [":1", true]);
  admin.end();
  await setup.server.close();
});
