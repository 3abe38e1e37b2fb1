// Commands that differ from Redis or exist only in RaftKV.
import {
  assert,
  assertArrayIncludes,
  assertEquals,
  assertFalse,
  assertMatch,
  assertNotMatch,
  assertStringIncludes,
} from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { KvReply } from "../../../effects/kv/machine/command.ts";
import { allCommands } from "../../../effects/kv/redis/all_commands.ts";
import { FakeNode } from "../fake_node.ts";
import { CLUE, request, TestClient, turn } from "./test_client.ts";
import { landingTest } from "../../support/tiers.ts";

/** An array of bulk strings in RESP. */
function texts(...items: readonly string[]): string {
  return `*${items.length}\r\n${items.map((item) => `$${item.length}\r\n${item}\r\n`).join("")}`;
}

Deno.test("values may hold any bytes, in requests and replies", async () => {
  const redis = new TestClient();
  const all = String.fromCharCode(...Array.from({ length: 256 }, (_, i) => i));
  redis.send(request("SET", all, `${all}\r\n${all}`) + request("GET", all));
  assertEquals(await redis.replies(), `+OK\r\n$514\r\n${all}\r\n${all}\r\n`);
});

Deno.test("a key expires by log time, not by the node's clock", async () => {
  const redis = new TestClient();
  redis.node.time = 1_000;
  redis.clock.time = 1_400;
  await redis.ask("SET k v PX 2000");
  assertEquals(await redis.ask("PEXPIRETIME k"), ":3000\r\n");
  assertEquals(await redis.ask("PTTL k"), ":1600\r\n");
  assertEquals(await redis.ask("TTL k"), ":2\r\n");
  redis.clock.time = 4_000;
  assertEquals(await redis.ask("PTTL k"), ":0\r\n");
  assertEquals(await redis.ask("GET k"), "$1\r\nv\r\n");
  redis.node.time = 3_000;
  assertEquals(await redis.ask("PTTL k"), ":-2\r\n");
  assertEquals(await redis.ask("GET k"), "$-1\r\n");
});

Deno.test("setting a value with a TTL is one log entry", async () => {
  const redis = new TestClient();
  for (const line of ["SET k v EX 10", "SET k v KEEPTTL", "SETEX k 10 v", "GETEX k PERSIST", "GETEX k"]) {
    await redis.ask(line);
  }
  assertEquals(redis.node.operations.map(({ type }) => type), [
    ...["SetLiving", "SetLiving", "SetLiving", "Run", "Run"],
  ]);
});

Deno.test("CAS sets a value only if the current one matches", async () => {
  const redis = new TestClient();
  assertEquals(await redis.ask("CAS k v w"), ":0\r\n");
  await redis.ask("SET k v");
  assertEquals(await redis.ask("CAS k x w"), ":0\r\n");
  assertEquals(await redis.ask("GET k"), "$1\r\nv\r\n");
  assertEquals(await redis.ask("cas k v w"), ":1\r\n");
  assertEquals(await redis.ask("GET k"), "$1\r\nw\r\n");
  assertEquals(await redis.ask("CAS k w"), "-ERR wrong number of arguments for 'cas' command\r\n");
  assertEquals(await redis.ask("CAS k w x y"), "-ERR wrong number of arguments for 'cas' command\r\n");
});

Deno.test("a TooLong failure becomes an error that names the memory limit", async () => {
  class Full extends FakeNode {
    override propose(): ReturnType<FakeNode["propose"]> {
      const reply: KvReply = { type: "Failed", reason: "TooLong" };
      return Promise.resolve({ _tag: "Right", right: reply });
    }
  }
  const redis = new TestClient({ node: new Full() });
  for (const line of ["APPEND k v", "SETNX k v", "SET k v NX", "SET k v GET", "MSET k v", "CAS k v w"]) {
    assertMatch(await redis.ask(line), /^-ERR .* \(request-max-memory\)/, line);
  }
});

Deno.test("a reply of an unexpected type is reported as an error", async () => {
  const redis = new TestClient();
  redis.node.propose = () =>
    Promise.resolve({ _tag: "Right", right: { type: "Executed", executed: true, replies: [] } });
  for (const line of ["SETNX k v", "SET k v GET", "INCR k", "DEL k", "APPEND k v", "LPUSH l v"]) {
    assertMatch(await redis.ask(line), /^-UNKNOWN perhaps executed/, line);
  }
  redis.node.read = () => Promise.resolve({ _tag: "Right", right: { type: "Size", count: 1 } });
  assertEquals(await redis.ask("GET k"), `-ERR an internal error${CLUE}\r\n`);
});

async function scanAll(redis: TestClient, options: string): Promise<readonly string[][]> {
  const pages: string[][] = [];
  let cursor = "0";
  do {
    const reply = await redis.ask(`SCAN ${cursor} ${options}`);
    const [, next, rest] = /^\*2\r\n\$\d+\r\n(\d+)\r\n\*\d+\r\n((?:.|\r\n)*)$/.exec(reply) ?? [];
    cursor = next;
    pages.push(rest.split("\r\n").filter((_, i) => i % 2 === 1));
  } while (cursor !== "0");
  return pages;
}

Deno.test("SCAN returns each key once, in byte order", async () => {
  const redis = new TestClient();
  const keys = Array.from({ length: 25 }, (_, i) => `key:${String(i).padStart(2, "0")}`);
  await redis.ask(`MSET ${keys.map((key) => `${key} v`).join(" ")}`);
  const pages = await scanAll(redis, "");
  assertEquals(pages.map((page) => page.length), [10, 10, 5]);
  assertEquals(pages.flat(), keys);
  assertEquals((await scanAll(redis, "COUNT 100")).length, 1);
  assertEquals((await scanAll(redis, "COUNT 3")).flat(), keys);
});

Deno.test("SCAN returns every key that exists throughout the scan", async () => {
  const redis = new TestClient();
  await redis.ask("MSET a 1 b 1 c 1 d 1 e 1");
  const first = await redis.ask("SCAN 0 COUNT 2");
  const cursor = /^\*2\r\n\$\d+\r\n(\d+)/.exec(first)?.[1] ?? "";
  await redis.ask("DEL c");
  await redis.ask("MSET aa 1 ca 1");
  const second = await redis.ask(`SCAN ${cursor} COUNT 100`);
  assertEquals(second, `*2\r\n$1\r\n0\r\n${texts("ca", "d", "e")}`);
  assertEquals(await redis.ask(`SCAN ${cursor} COUNT 100`), second); // A cursor can be reused after a lost reply.
});

Deno.test("SCAN MATCH examines only keys with the pattern's prefix", async () => {
  const redis = new TestClient();
  await redis.ask("MSET a 1 user:1 1 user:2 1 user:22 1 z 1");
  assertEquals(await redis.ask("SCAN 0 MATCH user:2* COUNT 2"), `*2\r\n$1\r\n0\r\n${texts("user:2", "user:22")}`);
  assertEquals((await scanAll(redis, "MATCH *:? COUNT 1")).flat(), ["user:1", "user:2"]);
});

Deno.test("SCAN rejects an unknown cursor", async () => {
  const unknown = "-ERR unknown or expired cursor: restart the scan with 0\r\n";
  const redis = new TestClient();
  await redis.ask("MSET a 1 b 1 c 1 d 1");
  assertEquals(await redis.ask("SCAN 12345"), unknown);
  assertEquals(await redis.ask("SCAN 9223372036854775807"), unknown);
  assertEquals(await redis.ask("SCAN -1"), unknown);
});

Deno.test("SCAN caps COUNT", async () => {
  const redis = new TestClient({ limits: { maxScanCount: 2 } });
  await redis.ask("MSET a 1 b 1 c 1");
  assertEquals((await scanAll(redis, "COUNT 1000")).map((page) => page.length), [2, 1]);
});

Deno.test("SCAN TYPE filters by type", async () => {
  const redis = new TestClient();
  await redis.ask("SET a 1");
  assertEquals(await redis.ask("SCAN 0 TYPE zset"), "*2\r\n$1\r\n0\r\n*0\r\n");
});

Deno.test("KEYS returns all matches up to its limit", async () => {
  const redis = new TestClient({ limits: { maxKeys: 1_500 } });
  const keys = Array.from({ length: 1_600 }, (_, i) => `k${String(i).padStart(4, "0")}`);
  await redis.ask(`MSET ${keys.map((key) => `${key} v`).join(" ")} z 1`);
  assertEquals(await redis.ask("KEYS k0*"), texts(...keys.slice(0, 1_000)));
  assertEquals(await redis.ask("KEYS k?5?[01]"), texts(...keys.filter((key) => /^k.5.[01]$/.test(key))));
  assertEquals(await redis.ask("KEYS *"), "-ERR more than 1500 keys match: use SCAN\r\n");
  assertEquals(await redis.ask("KEYS z"), texts("z"));
});

Deno.test("READONLY makes reads stale until READWRITE or RESET", async () => {
  const redis = new TestClient();
  const consistencies = async (): Promise<readonly string[]> => {
    redis.node.asked.length = 0;
    for (const line of ["GET a", "MGET a", "EXISTS a", "STRLEN a", "TYPE a", "TTL a", "DBSIZE", "SCAN 0", "KEYS a"]) {
      await redis.ask(line);
    }
    return [...new Set(redis.node.consistencies)];
  };
  assertEquals(await consistencies(), ["linearizable"]);
  assertEquals(await redis.ask("READONLY"), "+OK\r\n");
  assertEquals(await consistencies(), ["stale"]);
  assertEquals(await redis.ask("READWRITE"), "+OK\r\n");
  assertEquals(await consistencies(), ["linearizable"]);
  await redis.ask("READONLY");
  assertEquals(await redis.ask("RESET"), "+RESET\r\n");
  assertEquals(await consistencies(), ["linearizable"]);
});

Deno.test("connections can begin in READONLY mode", async () => {
  const redis = new TestClient({ readOnlyDefault: true });
  await redis.ask("GET a");
  await redis.ask("READWRITE");
  await redis.ask("GET a");
  await redis.ask("RESET");
  await redis.ask("GET a");
  assertEquals(redis.node.consistencies, ["stale", "linearizable", "stale"]);
});

Deno.test("HELLO describes the server and negotiates the protocol", async () => {
  const redis = new TestClient();
  const fields =
    "$6\r\nserver\r\n$5\r\nredis\r\n$7\r\nversion\r\n$6\r\n7.0.15\r\n$5\r\nproto\r\n:2\r\n$2\r\nid\r\n:7\r\n" +
    "$4\r\nmode\r\n$10\r\nstandalone\r\n$4\r\nrole\r\n$6\r\nmaster\r\n$7\r\nmodules\r\n*0\r\n";
  assertEquals(await redis.ask("HELLO"), `*14\r\n${fields}`);
  assertEquals(await redis.ask("HELLO 2 SETNAME me"), `*14\r\n${fields}`);
  assertEquals(await redis.ask("CLIENT GETNAME"), "$2\r\nme\r\n");
  assertEquals(await redis.ask("HELLO 3"), `%7\r\n${fields.replace("proto\r\n:2", "proto\r\n:3")}`);
  assertMatch(await redis.ask("CLIENT INFO"), /^=\d+\r\ntxt:id=7 .* resp=3\n\r\n$/);
  redis.node.about = { role: "follower" };
  assertStringIncludes(await redis.ask("HELLO 2 AUTH default whatever"), "replica");
});

const SECRET = { password: () => O.some("sesame") };
const NO_AUTH = "-NOAUTH Authentication required.\r\n";
const WRONG = "-WRONGPASS invalid username-password pair or user is disabled.\r\n";

landingTest("with a password, almost every command requires AUTH", async () => {
  const free = ["auth", "hello", "quit", "reset"];
  for (const { name, arity, subcommands } of allCommands().all) {
    if (free.includes(name)) continue;
    const redis = new TestClient(SECRET);
    const sub = subcommands?.[0];
    const words = sub === undefined ? [name] : [name, sub.name];
    while (words.length < Math.abs(sub?.arity ?? arity)) words.push("x");
    assertEquals(await redis.ask(words.join(" ")), NO_AUTH, name);
    assertEquals(redis.node.operations.length, 0);
  }
  const redis = new TestClient(SECRET);
  assertEquals(await redis.ask("FOO"), "-ERR unknown command 'FOO', with args beginning with: \r\n");
  assertEquals(await redis.ask("GET"), "-ERR wrong number of arguments for 'get' command\r\n");
  assertMatch(await redis.ask("HELLO"), /^-NOAUTH HELLO must be called with the client already authenticated, /);
  assertMatch(await redis.ask("HELLO 2 SETNAME me"), /^-NOAUTH HELLO /);
  assertEquals(redis.client.name, "");
  assertEquals(await redis.ask("RESET"), "+RESET\r\n");
  assertEquals(await redis.ask("QUIT"), "+OK\r\n");
});

Deno.test("AUTH accepts the password with or without the default user", async () => {
  for (const line of ["AUTH sesame", "AUTH default sesame", "HELLO 2 AUTH default sesame SETNAME me"]) {
    const redis = new TestClient(SECRET);
    assertFalse((await redis.ask(line)).startsWith("-"), line);
    assertEquals(await redis.ask("PING"), "+PONG\r\n");
    assertEquals(await redis.ask("RESET"), "+RESET\r\n");
    assertEquals(await redis.ask("PING"), NO_AUTH);
  }
});

Deno.test("a failed AUTH is counted and does not change the connection", async () => {
  const redis = new TestClient(SECRET);
  const lines = ["AUTH Sesame", 'AUTH ""', "AUTH other sesame", "AUTH default x", "HELLO 2 AUTH default x"];
  for (const line of lines) assertEquals(await redis.ask(line), WRONG, line);
  assertEquals(redis.server.counters.authenticationFailures, lines.length);
  assertEquals(await redis.ask("PING"), NO_AUTH);
  await redis.ask("AUTH sesame");
  assertEquals(await redis.ask("AUTH x"), WRONG);
  assertEquals(await redis.ask("PING"), "+PONG\r\n"); // As in Redis, the connection stays authenticated.
});

Deno.test("a pipelined AUTH applies to later requests", async () => {
  const redis = new TestClient(SECRET);
  redis.send("PING\r\nAUTH sesame\r\nPING\r\n" + request("SET", "k", "x".repeat(20_000)));
  assertEquals(await redis.replies(), `${NO_AUTH}+OK\r\n+PONG\r\n+OK\r\n`);
});

Deno.test("unauthenticated clients have lower size limits", async () => {
  const redis = new TestClient(SECRET);
  redis.send(request("SET", "k", "x".repeat(20_000)));
  assertEquals(await redis.replies(), "-ERR Protocol error: unauthenticated bulk length\r\n");
});

Deno.test("CLIENT INFO and CLIENT LIST describe connections", async () => {
  const redis = new TestClient();
  redis.clock.time = 12_345;
  assertEquals(await redis.ask("CLIENT ID"), ":7\r\n");
  assertEquals(await redis.ask("CLIENT SETINFO LIB-NAME lib"), "+OK\r\n");
  assertEquals(await redis.ask("CLIENT SETINFO lib-ver 1.2"), "+OK\r\n");
  assertEquals(
    await redis.ask('CLIENT SETINFO lib-ver "a b"'),
    "-ERR lib-ver cannot contain spaces, newlines or special characters.\r\n",
  );
  assertEquals(await redis.ask("CLIENT SETINFO foo bar"), "-ERR Unrecognized option 'foo'\r\n");
  await redis.ask("CLIENT SETNAME me");
  const line = "id=7 addr=127.0.0.1:9999 name=me age=12 idle=12 flags=N db=0 sub=0 psub=0 cmd=client|info " +
    "user=default lib-name=lib lib-ver=1.2 resp=2\n";
  assertEquals(await redis.ask("CLIENT INFO"), `$${line.length}\r\n${line}\r\n`);
  await redis.ask("READONLY");
  const listed = line.replace("client|info", "client|list").replace("flags=N", "flags=r");
  assertEquals(await redis.ask("CLIENT LIST"), `$${listed.length}\r\n${listed}\r\n`);
  assertEquals(await redis.ask("CLIENT LIST x"), "-ERR syntax error\r\n");
  assertEquals(await redis.ask("CLIENT NO-TOUCH ON"), "+OK\r\n");
});

Deno.test("a pipelined HELLO 3 affects only later replies", async () => {
  const redis = new TestClient();
  redis.send("GET a\r\nHELLO 3\r\nGET a\r\nHELLO 2\r\nGET a\r\n");
  assertMatch(await redis.replies(), /^\$-1\r\n%7\r\n[^_]*\r\n_\r\n\*14\r\n[^_]*\r\n\$-1\r\n$/);
});

Deno.test("HELLO 3 with a wrong password leaves the protocol as it was", async () => {
  const redis = new TestClient(SECRET);
  assertEquals(await redis.ask("HELLO 3 AUTH default x"), WRONG);
  assertMatch(await redis.ask("HELLO 3"), /^-NOAUTH HELLO /);
  assertEquals(await redis.ask("AUTH sesame"), "+OK\r\n");
  assertEquals(await redis.ask("GET a"), "$-1\r\n");
});

landingTest("RANDOMKEY reaches every key", async () => {
  const redis = new TestClient();
  const keys = ["k", "k\x7f", ...Array.from({ length: 120 }, (_, i) => `k:${i}`)];
  redis.send(keys.map((key) => request("SET", key, "v")).join(""));
  await redis.replies();
  const missing = new Set(keys);
  for (let time = 1; time < 20_000 && missing.size > 0; time++) {
    redis.node.time = time;
    const key = (await redis.ask("RANDOMKEY")).split("\r\n")[1];
    assertEquals(keys.includes(key), true, key);
    missing.delete(key);
  }
  assertEquals([...missing], []);
});

landingTest("expired keys that are not yet deleted do not hide later keys", async () => {
  const redis = new TestClient();
  const keys = Array.from({ length: 3_000 }, (_, i) => `k${i}`);
  redis.send(keys.map((key) => request("SET", key, "v", "PX", "10")).join("") + request("SET", "z", "v"));
  await redis.replies();
  redis.node.time = 10;
  assertEquals(await redis.ask("DBSIZE"), ":1\r\n");
  assertEquals(await redis.ask("KEYS *"), texts("z"));
  assertEquals((await scanAll(redis, "COUNT 1000")).flat(), ["z"]);
  assertEquals(await redis.ask("RANDOMKEY"), "$1\r\nz\r\n");
  assertEquals(await redis.ask("FLUSHDB"), "+OK\r\n");
  assertEquals(await redis.ask("EXISTS z"), ":0\r\n");
});

Deno.test("WAIT counts the replicas with the commit index and waits for more", async () => {
  const redis = new TestClient();
  assertEquals(await redis.ask("WAIT 1 100"), ":1\r\n"); // A committed entry is always on a majority.
  redis.node.about = { commit: 10 };
  assertEquals(await redis.ask("WAIT 0 0"), ":1\r\n");
  const waits: (() => void)[] = [];
  Object.assign(redis.clock, { after: (_: number, go: () => void) => (waits.push(go), () => {}) });
  redis.send("WAIT 2 100\r\n");
  redis.node.about = { commit: 11, members: redis.node.status().members.map((one) => ({ ...one, match: O.some(10) })) };
  waits.shift()?.();
  assertEquals(await redis.replies(), ":2\r\n");
  redis.send("WAIT 9 100\r\n");
  redis.clock.time = 100;
  waits.shift()?.();
  assertEquals(await redis.replies(), ":1\r\n");
});

Deno.test("TIME returns seconds and microseconds", async () => {
  const redis = new TestClient();
  redis.clock.time = 12_345;
  assertEquals(await redis.ask("TIME"), texts("12", "345000"));
});

landingTest("LCS rejects inputs that are too long", async () => {
  const redis = new TestClient();
  await redis.ask(`MSET a ${"x".repeat(2_048)} b ${"x".repeat(2_048)} c ${"x".repeat(2_049)}`);
  assertEquals(await redis.ask("LCS a b LEN"), ":2048\r\n");
  assertMatch(await redis.ask("LCS b c"), /^-ERR the values are too long for LCS/);
});

Deno.test("SETBIT is applied in the log, alone or in a transaction", async () => {
  const redis = new TestClient();
  redis.send("SETBIT k 7 1\r\nMULTI\r\nSETBIT k 7 0\r\nGETBIT k 7\r\nEXEC\r\n");
  assertEquals(await redis.replies(), ":0\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n:0\r\n");
  assertEquals(redis.node.operations.map(({ type }) => type), ["SetBit", "Run"]);
  assertMatch(await redis.ask("SETBIT k 134217728 1"), /^-ERR string exceeds maximum allowed size/);
});

Deno.test("FLUSHDB is one log entry, also in a transaction or script", async () => {
  const redis = new TestClient();
  const flush = async (...requests: readonly (readonly string[])[]): Promise<unknown> => {
    await redis.ask("MSET a 1 b 2");
    const before = redis.node.operations.length;
    redis.send(requests.map((words) => request(...words)).join(""));
    while (!redis.node.operations.slice(before).some((asked) => asked.type !== "Read")) await turn();
    await redis.replies();
    const [entry, ...others] = redis.node.operations.slice(before).filter(({ type }) => type !== "Read");
    assertEquals(others, []);
    return [entry.type, await redis.ask("DBSIZE"), await redis.ask("MGET a b c")];
  };
  assertEquals(await flush(["FLUSHDB"]), ["Clear", ":0\r\n", "*3\r\n$-1\r\n$-1\r\n$-1\r\n"]);
  const left = ["Run", ":1\r\n", "*3\r\n$-1\r\n$-1\r\n$1\r\n3\r\n"];
  assertEquals(await flush(["MULTI"], ["SET", "b", "4"], ["FLUSHALL"], ["SET", "c", "3"], ["EXEC"]), left);
  const script = `redis.call("SET", "b", 4) redis.call("FLUSHALL") assert(redis.call("DBSIZE") == 0)
    assert(not redis.call("GET", "a")) redis.call("SET", "c", 3)`;
  assertEquals(await flush(["EVAL", script, "0"]), left);
});

Deno.test("CLIENT TRACKING accepts the handshake of rueidis but tracks nothing", async () => {
  const redis = new TestClient();
  const refused = "-ERR RaftKV does not track keys: CLIENT TRACKING accepts only ON OPTIN and OFF\r\n";
  for (const line of ["on", "on BCAST", "on OPTIN NOLOOP"]) {
    assertEquals(await redis.ask(`CLIENT TRACKING ${line}`), refused, line);
  }
  assertEquals(await redis.ask("CLIENT TRACKING on OPTIN"), "+OK\r\n");
  assertEquals(
    await redis.ask("CLIENT CACHING yes"),
    "-ERR RaftKV does not track keys: read without CLIENT CACHING\r\n",
  );
});

Deno.test("CONFIG GET returns settings under their Redis names", async () => {
  const redis = new TestClient();
  assertEquals(await redis.ask("CONFIG GET databases"), texts("databases", "1"));
  assertEquals(
    await redis.ask("CONFIG GET SAVE append*"),
    texts("appendonly", "yes", "appendfsync", "always", "save", ""),
  );
  assertEquals(await redis.ask("CONFIG GET proto-max-bulk-len"), texts("proto-max-bulk-len", "8388608"));
  // Otherwise some clients send no writes to a node that says it is a replica.
  assertEquals(
    await redis.ask("CONFIG GET *-read-only"),
    texts("replica-read-only", "no", "slave-read-only", "no"),
  );
  assertNotMatch(await redis.ask("CONFIG GET *"), /pass/);
  assertEquals(await redis.ask("CONFIG REWRITE"), "-ERR unknown subcommand 'REWRITE'. Try CONFIG HELP.\r\n");
});

Deno.test("COMMAND describes every command", async () => {
  const redis = new TestClient();
  const { all } = allCommands();
  assertEquals(await redis.ask("COMMAND COUNT"), `:${all.length}\r\n`);
  assertEquals(await redis.ask("COMMAND LIST"), texts(...all.map(({ name }) => name)));
  const everything = await redis.ask("COMMAND");
  assert(everything.startsWith(`*${all.length}\r\n*10\r\n$${all[0].name.length}\r\n${all[0].name}\r\n:`), everything);
  assertEquals(await redis.ask("COMMAND INFO"), everything);
  assertEquals(
    await redis.ask("COMMAND INFO GET nothing client|id"),
    "*3\r\n*10\r\n$3\r\nget\r\n:2\r\n*2\r\n+readonly\r\n+fast\r\n:1\r\n:1\r\n:1\r\n" +
      "*3\r\n+@read\r\n+@fast\r\n+@string\r\n*0\r\n*0\r\n*0\r\n$-1\r\n" +
      "*10\r\n$9\r\nclient|id\r\n:2\r\n*3\r\n+noscript\r\n+loading\r\n+stale\r\n:0\r\n:0\r\n:0\r\n" +
      "*2\r\n+@connection\r\n+@slow\r\n*0\r\n*0\r\n*0\r\n",
  );
});

Deno.test("COMMAND DOCS returns summaries and arguments", async () => {
  const redis = new TestClient();
  assertEquals(
    await redis.ask("COMMAND DOCS get nothing"),
    "*2\r\n$3\r\nget\r\n*10\r\n$7\r\nsummary\r\n$26\r\nReturns the value of a key\r\n$5\r\nsince\r\n$5\r\n1.0.0\r\n" +
      "$5\r\ngroup\r\n$6\r\nstring\r\n$10\r\ncomplexity\r\n$4\r\nO(1)\r\n$9\r\narguments\r\n*1\r\n" +
      "*6\r\n$4\r\nname\r\n$3\r\nkey\r\n$4\r\ntype\r\n$3\r\nkey\r\n$14\r\nkey_spec_index\r\n:0\r\n",
  );
  const { all } = allCommands();
  assertEquals((await redis.ask("COMMAND DOCS")).split("\r\n")[0], `*${2 * all.length}`);
  assertStringIncludes(await redis.ask("COMMAND DOCS raft"), "raft|member");
});

Deno.test("COMMAND GETKEYS checks the arity", async () => {
  assertEquals(
    await new TestClient().ask("COMMAND GETKEYS CAS k v"),
    "-ERR Invalid number of arguments specified for command\r\n",
  );
});

Deno.test("every command has a unique lowercase name, a summary and a consistent arity", () => {
  const { all } = allCommands();
  assertEquals(new Set(all.map(({ name }) => name)).size, all.length);
  for (const spec of all.flatMap((one) => one.subcommands ?? [one])) {
    const args = spec.arguments ?? [];
    assertEquals(spec.name, spec.name.toLowerCase());
    assert(spec.summary !== "" && !spec.summary.endsWith("."), spec.name);
    const isOpen = args.some(({ optional, multiple, token, type }) =>
      optional || multiple || token || type === "oneof"
    );
    if (spec.arity > 0 && !isOpen) assert([1, 2].includes(spec.arity - args.length), spec.name);
  }
});

for (const name of ["client", "config", "command", "raft"]) {
  Deno.test(`${name} HELP lists the subcommands`, async () => {
    const redis = new TestClient();
    const help = await redis.ask(`${name} HELP`);
    const { subcommands = [] } = allCommands().all.find((spec) => spec.name === name) ?? {};
    for (const sub of subcommands) assertStringIncludes(help, `\r\n+${sub.name.toUpperCase()}`);
    assertEquals(await redis.ask(`${name} HELP x`), `-ERR wrong number of arguments for '${name}|help' command\r\n`);
  });
}

/** Client addresses of nodes 2 and 3, which differ from their peer addresses. */
function clientAddress(id: number): O.Option<string> {
  return id === 2 ? O.some("10.0.0.2:6379") : id === 3 ? O.some("[::1]:6379") : O.none;
}

Deno.test("ROLE on a leader lists reachable replicas and their offsets", async () => {
  const redis = new TestClient({ clientAddress });
  const [two, three] = [texts("10.0.0.2", "6379", "10"), texts("::1", "6379", "9")];
  assertEquals(await redis.ask("ROLE"), `*3\r\n$6\r\nmaster\r\n:11\r\n*2\r\n${two}${three}`);
  assertEquals(await new TestClient().ask("ROLE"), "*3\r\n$6\r\nmaster\r\n:11\r\n*0\r\n");
});

Deno.test("ROLE on a follower names the leader if it is known", async () => {
  const redis = new TestClient({ clientAddress });
  redis.node.about = { role: "follower", lead: O.some(3) };
  assertEquals(await redis.ask("ROLE"), "*5\r\n$5\r\nslave\r\n$3\r\n::1\r\n:6379\r\n$9\r\nconnected\r\n:10\r\n");
  redis.node.about = { role: "candidate", lead: O.none };
  assertEquals(await redis.ask("ROLE"), "*5\r\n$5\r\nslave\r\n$0\r\n\r\n:0\r\n$7\r\nconnect\r\n:10\r\n");
  redis.node.about = { role: "follower", lead: O.some(9) }; // The leader's address is unknown.
  assertEquals(await redis.ask("ROLE"), "*5\r\n$5\r\nslave\r\n$0\r\n\r\n:0\r\n$9\r\nconnected\r\n:10\r\n");
});

/** The lines of an `INFO`. */
async function info(redis: TestClient, sections = ""): Promise<readonly string[]> {
  const lines = (await redis.ask(`INFO ${sections}`)).split("\r\n");
  assertEquals(lines[0], `$${lines.slice(1).join("\r\n").length - 2}`);
  return lines.slice(1);
}

Deno.test("CLUSTER lists node addresses, leader first", async () => {
  const redis = new TestClient({ clientAddress: () => O.some("[::1]:6379") });
  const name = (id: number): string => `$40\r\n0123456789abcdef${String(id).padStart(24, "0")}\r\n`;
  const node = (id: number): string => `*4\r\n$3\r\n::1\r\n:6379\r\n${name(id)}*0\r\n`;
  const slots = (...nodes: readonly string[]): string =>
    `*1\r\n*${2 + nodes.length}\r\n:0\r\n:16383\r\n${nodes.join("")}`;
  redis.node.about = { lead: O.some(2), role: "follower" };
  assertEquals(await redis.ask("CLUSTER SLOTS"), slots(node(2), node(1), node(3)));
  redis.node.about = { lead: O.none, role: "candidate" };
  assertEquals(await redis.ask("CLUSTER SLOTS"), slots(node(1), node(2), node(3))); // any node takes requests
  assertMatch(await redis.ask("CLUSTER INFO"), /cluster_state:ok\r\n[^]*cluster_known_nodes:3\r\n/);
  assertMatch(await redis.ask("CLUSTER SHARDS"), /^\*1\r\n\*4\r\n\$5\r\nslots\r\n\*2\r\n:0\r\n:16383\r\n/);
  // An empty host name tells the client to reuse the address it connected to.
  assertEquals(await new TestClient().ask("CLUSTER SLOTS"), slots(`*4\r\n$0\r\n\r\n:6379\r\n${name(1)}*0\r\n`));
});

Deno.test("INFO describes the server in sections", async () => {
  const redis = new TestClient({ clientAddress, info: () => ({ storage: { segments: 3, note: "two\r\nlines" } }) });
  await redis.ask("MSET a 1 b 1");
  redis.clock.time = 90_061_000;
  const all = await info(redis);
  const headings = all.filter((line) => line.startsWith("# "));
  assertEquals(headings, [
    ..."Server Clients Memory Persistence Stats Replication CPU Cluster Raft Storage Keyspace".split(" ").map((name) =>
      `# ${name}`
    ),
  ]);
  for (
    const line of [
      "redis_version:7.0.15",
      "uptime_in_seconds:90061",
      "uptime_in_days:1",
      "tcp_port:6379",
      "connected_clients:1",
      "loading:0",
      "total_commands_processed:2",
      "role:master",
      "connected_slaves:1",
      "slave0:ip=10.0.0.2,port=6379,state=online,offset=10,id=2",
      "slave1:ip=::1,port=6379,state=offline,offset=9,id=3",
      "term:3",
      "leader:1",
      "commit:11",
      "voters:1,2,3",
      "elections:1",
      "segments:3",
      "note:two lines",
      "db0:keys=2,expires=0,avg_ttl=0",
    ]
  ) assert(all.includes(line), line);
  assertEquals(redis.node.consistencies, ["stale", "stale"]); // INFO must work without a leader.
  for (const word of ["all", "default", "everything"]) {
    assertEquals(headings.length, countHeadings(await info(redis, word)));
  }
});

function countHeadings(lines: readonly string[]): number {
  return lines.filter((line) => line.startsWith("# ")).length;
}

Deno.test("INFO returns only the requested sections", async () => {
  const redis = new TestClient();
  assertEquals((await info(redis, "RAFT clients")).filter((line) => line.startsWith("#")), ["# Clients", "# Raft"]);
  assertEquals(await info(redis, "nothing"), ["", ""]);
  assertEquals(await info(redis, "keyspace"), ["# Keyspace", "", ""]);
  assertEquals(redis.node.operations.length, 1);
});

Deno.test("INFO on a follower names the leader", async () => {
  const redis = new TestClient({ clientAddress });
  redis.node.about = { role: "follower", lead: O.some(3) };
  const known = await info(redis, "replication");
  for (const line of ["role:slave", "master_host:::1", "master_port:6379", "master_link_status:up"]) {
    assert(known.includes(line), line);
  }
  redis.node.about = { role: "follower", lead: O.none, vote: O.none };
  redis.node.failure = O.some({ type: "Timeout" });
  const unknown = await info(redis);
  for (const line of ["master_host:", "master_port:0", "master_link_status:down", "leader:none", "vote:none"]) {
    assert(unknown.includes(line), line);
  }
});

Deno.test("RAFT STATUS returns names and values", async () => {
  const redis = new TestClient();
  const reply = await redis.ask("RAFT STATUS");
  assert(reply.startsWith("*38\r\n$7\r\ncluster\r\n$16\r\n0123456789abcdef\r\n$2\r\nid\r\n:1\r\n"), reply);
  assertStringIncludes(reply, "$4\r\nterm\r\n:3\r\n$6\r\nleader\r\n:1\r\n$4\r\nvote\r\n:1\r\n");
  assertStringIncludes(reply, "$6\r\nvoters\r\n*3\r\n:1\r\n:2\r\n:3\r\n");
  assertStringIncludes(
    reply,
    "*16\r\n$2\r\nid\r\n:3\r\n$7\r\naddress\r\n$14\r\n127.0.0.1:7003\r\n$4\r\npart\r\n$5\r\nvoter\r\n" +
      "$5\r\nmatch\r\n:9\r\n$9\r\nconnected\r\n:0\r\n$8\r\npromised\r\n:0\r\n$7\r\nclients\r\n*0\r\n$14\r\nclock_ahead_ms\r\n$-1\r\n",
  );
  redis.node.about = {
    lead: O.none,
    vote: O.none,
    members: [{
      id: 4,
      address: O.none,
      part: "learner",
      match: O.none,
      connected: false,
      clients: { resp: "a:6379" },
      clockAheadMs: -250,
    }],
  };
  const bare = await redis.ask("RAFT STATUS");
  assertStringIncludes(
    bare,
    "clients\r\n*2\r\n$4\r\nresp\r\n$6\r\na:6379\r\n$14\r\nclock_ahead_ms\r\n:-250\r\n",
  );
  assertArrayIncludes(await info(redis, "raft"), ["clocks_ahead_ms:4=-250"]);
  assertStringIncludes(bare, "$6\r\nleader\r\n$-1\r\n$4\r\nvote\r\n$-1\r\n");
  assertStringIncludes(bare, "$7\r\naddress\r\n$-1\r\n$4\r\npart\r\n$7\r\nlearner\r\n$5\r\nmatch\r\n$-1\r\n");
});

Deno.test("RAFT TRANSFER transfers leadership with or without a target", async () => {
  const redis = new TestClient();
  assertEquals(await redis.ask("RAFT TRANSFER"), ":2\r\n");
  assertEquals(await redis.ask("RAFT TRANSFER 3"), ":3\r\n");
  assertEquals(redis.node.transfers, [undefined, 3]);
  assertEquals(await redis.ask("RAFT TRANSFER x"), "-ERR a node id must be a positive integer\r\n");
  assertEquals(await redis.ask("RAFT TRANSFER 2 3"), "-ERR wrong number of arguments for 'raft|transfer' command\r\n");
});

Deno.test("RAFT MEMBER changes the membership and returns it", async () => {
  const redis = new TestClient();
  const members = "*4\r\n$6\r\nvoters\r\n*3\r\n:1\r\n:2\r\n:4\r\n$8\r\nlearners\r\n*0\r\n";
  for (const line of ["ADD 4 h:1", "LEARNER 5 [::1]:2", "promote 5", "REMOVE 3", "REMOVE 2 FORCE"]) {
    assertEquals(await redis.ask(`RAFT MEMBER ${line}`), members, line);
  }
  assertEquals(redis.node.changes, [
    { add: new Map([[4, "h:1"]]) },
    { learners: new Map([[5, "[::1]:2"]]) },
    { promote: [5] },
    { remove: [3] },
    { remove: [2], force: true },
  ]);
});

Deno.test("RAFT MEMBER rejects invalid ids, addresses and verbs", async () => {
  const redis = new TestClient();
  const arity = "-ERR wrong number of arguments for 'raft|member' command\r\n";
  const node = "-ERR a node id must be a positive integer\r\n";
  const address = "-ERR an address must have the form host:port\r\n";
  const expected = {
    "": arity,
    "ADD": arity,
    "ADD 4": arity,
    "ADD 4 h:1 x": arity,
    "REMOVE 4 h:1": arity,
    "ADD x h:1": node,
    "ADD 0 h:1": node,
    "PROMOTE -1": node,
    "ADD 4 h": address,
    "ADD 4 h:0": address,
    "ADD 4 h:x": address,
    "LEARNER 4 :1": address,
    "FOO 4": "-ERR unknown subcommand 'FOO'. Try RAFT HELP.\r\n",
  };
  for (const [line, reply] of Object.entries(expected)) {
    assertEquals(await redis.ask(`RAFT MEMBER ${line}`), reply, line);
  }
  assertEquals(redis.node.changes, []);
});

Deno.test("RAFT REPAIR starts a repair from the given node", async () => {
  const redis = new TestClient();
  const donors: number[] = [];
  Object.assign(redis.node, { repairFrom: (id: number) => Promise.resolve(E.right(void donors.push(id))) });
  assertEquals(await redis.ask("RAFT REPAIR x"), "-ERR a node id must be a positive integer\r\n");
  assertEquals([await redis.ask("RAFT REPAIR 2"), donors], ["+OK\r\n", [2]]);
});

Deno.test("RAFT SNAPSHOT makes a snapshot and returns its index", async () => {
  assertEquals(await new TestClient().ask("RAFT SNAPSHOT"), ":10\r\n");
});

Deno.test("RAFT rejects a missing or unknown subcommand", async () => {
  const redis = new TestClient();
  assertEquals(await redis.ask("RAFT"), "-ERR wrong number of arguments for 'raft' command\r\n");
  assertEquals(await redis.ask("RAFT FOO"), "-ERR unknown subcommand 'FOO'. Try RAFT HELP.\r\n");
});

Deno.test("a full SCAN does not evict another client's cursor", async () => {
  const node = new FakeNode();
  const redis = new TestClient({ node, limits: { maxCursors: 10 } });
  const keys = Array.from({ length: 100 }, (_, i) => `key:${String(i).padStart(3, "0")}`);
  await redis.ask(`MSET ${keys.map((key) => `${key} v`).join(" ")}`);
  const first = await redis.ask("SCAN 0 COUNT 50");
  const cursor = /^\*2\r\n\$\d+\r\n(\d+)/.exec(first)?.[1] ?? "";
  assertEquals((await scanAll(redis, "COUNT 1")).flat(), keys);
  assertStringIncludes(await redis.ask(`SCAN ${cursor} COUNT 1`), "key:050");
});
