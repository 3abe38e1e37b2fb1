// MULTI, EXEC and WATCH.
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { kvStateMachine, memoryStore } from "../../../effects/kv/mod.ts";
import { bytes } from "../../support/bytes.ts";
import { apply, set } from "../store/kv_support.ts";
import { FakeNode, rejection } from "../fake_node.ts";
import { request, TestClient } from "./test_client.ts";

const ABORTED = "-EXECABORT Transaction discarded because of previous errors.\r\n";

Deno.test("a transaction is one log entry and replies with an array", async () => {
  const redis = new TestClient();
  redis.send(
    "SET n 1\r\nMULTI\r\nINCR n\r\nGET n\r\nPING\r\nMGET n none\r\nSTRLEN n\r\nSET k v\r\nAPPEND k w\r\nEXEC\r\nGET n\r\n",
  );
  assertEquals(
    await redis.replies(),
    `+OK\r\n+OK\r\n${
      "+QUEUED\r\n".repeat(7)
    }*7\r\n:2\r\n$1\r\n2\r\n+PONG\r\n*2\r\n$1\r\n2\r\n$-1\r\n:1\r\n+OK\r\n:2\r\n$1\r\n2\r\n`,
  );
  assertEquals(redis.node.operations.map(({ type }) => type), ["Set", "Run", "Read"]);
});

Deno.test("a read-only transaction is one query", async () => {
  const redis = new TestClient();
  redis.send("MULTI\r\nGET a\r\nEXISTS a b\r\nEXEC\r\nMULTI\r\nPING\r\nEXEC\r\n");
  assertEquals(
    await redis.replies(),
    "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n$-1\r\n:0\r\n+OK\r\n+QUEUED\r\n*1\r\n+PONG\r\n",
  );
  assertEquals(redis.node.operations.map(({ type }) => type), ["Read", "Read"]);
});

Deno.test("a failing command does not stop the rest of a transaction", async () => {
  const redis = new TestClient();
  redis.send("SET k text\r\nMULTI\r\nINCR k\r\nSET other 1\r\nEXEC\r\n");
  const failed = "-ERR value is not an integer or out of range\r\n";
  assertEquals(await redis.replies(), `+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n${failed}+OK\r\n`);
});

Deno.test("a rejected or disallowed command aborts the transaction", async () => {
  const redis = new TestClient();
  for (const wrong of ["NONE", "GET", "CLIENT NONE", "PFADD a b"]) {
    await redis.ask("MULTI");
    assertMatch(await redis.ask(wrong), /^-ERR /);
    assertEquals([await redis.ask("SET a 1"), await redis.ask("EXEC")], ["+QUEUED\r\n", ABORTED]);
  }
  for (const alone of ["RAFT TRANSFER 2", "HELLO 3"]) {
    await redis.ask("MULTI");
    assertEquals([await redis.ask("SET a 1"), await redis.ask(alone)], ["+QUEUED\r\n", "+QUEUED\r\n"]);
    assertMatch(
      await redis.ask("EXEC"),
      new RegExp(`^-EXECABORT .*: ${alone.match(/[A-Z ]*[A-Z]/)?.[0]} is not allowed`),
    );
  }
  assertEquals([redis.node.operations, redis.node.transfers], [[], []]);
});

Deno.test("DISCARD and RESET end a transaction", async () => {
  const redis = new TestClient();
  for (const [end, reply] of [["DISCARD", "+OK\r\n"], ["RESET", "+RESET\r\n"]]) {
    await redis.ask("MULTI");
    assertEquals(await redis.ask("MULTI"), "-ERR MULTI calls can not be nested\r\n");
    assertEquals(await redis.ask("WATCH a"), "-ERR WATCH inside MULTI is not allowed\r\n");
    assertEquals([await redis.ask("SET n 1"), await redis.ask(end)], ["+QUEUED\r\n", reply]);
    assertEquals(await redis.ask("EXEC"), "-ERR EXEC without MULTI\r\n");
    assertEquals(await redis.ask("DISCARD"), "-ERR DISCARD without MULTI\r\n");
    assertEquals(await redis.ask("GET n"), "$-1\r\n");
  }
});

Deno.test("EXEC aborts if the value or TTL of a watched key changed", async () => {
  const redis = new TestClient();
  const attempt = async (between: () => Promise<unknown>): Promise<string> => {
    await redis.node.propose(set("a", "1"));
    await redis.ask("WATCH a b");
    await between();
    await redis.ask("MULTI");
    await redis.ask("SET done 1");
    return await redis.ask("EXEC");
  };
  const none = "*-1\r\n";
  assertEquals(await attempt(() => Promise.resolve()), "*1\r\n+OK\r\n");
  assertEquals(await attempt(() => redis.node.propose(set("a", "2"))), none);
  assertEquals(await attempt(() => redis.node.propose(set("b", ""))), none);
  const lifetime = { type: "For", ms: 1_000 } as const;
  const expire = { type: "Expire", cf: "default", key: bytes("a"), lifetime, condition: "always" } as const;
  assertEquals(await attempt(() => redis.node.propose(expire)), none);
  for (const end of ["UNWATCH", "MULTI\r\nDISCARD"]) {
    assertEquals(
      await attempt(async () => {
        await redis.node.propose(set("a", "2"));
        redis.send(`${end}\r\n`);
        await redis.replies();
      }),
      "*1\r\n+OK\r\n",
    );
  }
});

Deno.test("queued requests and watched keys are limited", async () => {
  const redis = new TestClient({ limits: { maxRequestBytes: 100 } });
  await redis.ask("MULTI");
  assertEquals(await redis.ask("PING"), "+QUEUED\r\n");
  assertMatch(await redis.ask(`SET k ${"v".repeat(95)}`), /^-ERR a transaction must be at most 100 bytes/);
  assertEquals([await redis.ask("PING"), await redis.ask("EXEC")], ["+QUEUED\r\n", ABORTED]);
  await redis.node.propose(set("large", "v".repeat(2 << 20)));
  assertEquals(await redis.ask("WATCH large"), "+OK\r\n");
  redis.send(`WATCH${" k".repeat(1_025)}\r\n`);
  assertEquals(await redis.replies(), "-ERR a connection can watch at most 1024 keys\r\n");
  assertEquals(await transact(redis, [["SET", "a", "1"]]), "*-1", "a failed WATCH must abort the next EXEC");
});

/** The replies to a transaction with these requests. */
async function transact(redis: TestClient, requests: readonly (readonly string[])[]): Promise<string> {
  redis.send(["MULTI", ...requests, "EXEC"].map((words) => request(...[words].flat())).join(""));
  for (let replies = "";;) {
    replies += await redis.replies();
    const [, replied] = replies.split(`+OK\r\n${"+QUEUED\r\n".repeat(requests.length)}`);
    if (replied) return replied.trimEnd().replaceAll("\r\n", " ");
  }
}

Deno.test("scripts in a transaction see its writes, and all of it is one log entry", async () => {
  const redis = new TestClient();
  await redis.node.propose(set("n", "1"));
  const before = redis.node.operations.length;
  const requests: readonly (readonly [request: readonly string[], reply: string])[] = [
    [["SET", "other", "abc"], "+OK"],
    [["EVAL", "return redis.call('INCRBY', KEYS[1], 10) + redis.call('STRLEN', 'other')", "1", "n"], ":14"],
    [["INCR", "n"], ":12"],
    [["BITOP", "NOT", "to", "other"], ":3"],
    [["GETRANGE", "to", "0", "0"], "$1 \x9e"],
    [["DBSIZE"], ":3"],
    [["KEYS", "o*"], "*1 $5 other"],
    [["LCS", "other", "n"], "$0 "],
    [["EVAL", "redis.call('SET', 'short', 1, 'PX', 900) return redis.call('PUBLISH', 'c', 'm')", "0"], ":0"],
    [["INCR", "short"], ":2"],
    [["PTTL", "short"], ":900"],
    [
      ["EVAL", "redis.call('SET', 'kept', 1) return redis.call('INCR', 'other')", "0"],
      "-ERR value is not an integer or out of range",
    ],
    [["WAIT", "9", "0"], ":1"],
    [["EVALSHA", "0".repeat(40), "0"], "-NOSCRIPT No matching script. Please use EVAL."],
    [["GET", "kept"], "$1 1"],
  ];
  const replies = await transact(redis, requests.map(([request]) => request));
  assertEquals(
    replies.replace(/ script: \w{40}, on @user_script:1\./, ""),
    `*${requests.length} ${requests.map(([, reply]) => reply).join(" ")}`,
  );
  const written = redis.node.operations.slice(before).filter(({ type }) => type === "Run");
  assertEquals(written.length, 1);
});

Deno.test("a write just before EXEC is visible to the transaction, or aborts it if the key is watched", async () => {
  const script = "return redis.call('INCR', KEYS[1])";
  const other = new TestClient();
  for (const [watch, reply, value] of [[false, "*1 :6", "6"], [true, "*-1", "5"]] as const) {
    const redis = new TestClient({ node: other.node });
    await other.ask("SET n 1");
    if (watch) await redis.ask("WATCH n");
    const { propose } = other.node;
    other.node.propose = async (command) => { // Runs just before the transaction is appended.
      other.node.propose = propose;
      await other.node.propose(set("n", "5"));
      return await other.node.propose(command);
    };
    assertEquals(await transact(redis, [["EVAL", script, "1", "n"]]), reply);
    assertEquals(await other.ask("GET n"), `$1\r\n${value}\r\n`);
  }
});

Deno.test("AskAll limits the total size of its values", async () => {
  const machine = kvStateMachine(memoryStore());
  const large = { type: "AppendValue", cf: "default", key: bytes("large"), value: new Uint8Array(8 << 20) } as const;
  await apply(machine, 1, [large]);
  const ask = (keys: number) => {
    const queries = [{ type: "Get", cf: "default", keys: Array(keys).fill(bytes("large")) }] as const;
    return machine.query({ type: "AskAll", cf: "default", queries });
  };
  assertEquals((await ask(8)).type, "Answers");
  await assertRejects(async () => await ask(9), Error, "more than 64 MiB");
});

Deno.test("on a store without collections, a failed read discards the whole transaction", async () => {
  const redis = new TestClient({ node: new FakeNode(undefined, { keepsCollections: false }) });
  const { read } = redis.node;
  redis.node.read = (query, options) => {
    if (query.type === "AskAll" && query.queries[0].keys[0].length > 1) {
      redis.node.failure = O.some(rejection("NoLeader"));
    }
    return read.call(redis.node, query, options);
  };
  const lost = ["EVAL", "redis.pcall('GET', 'unnamed') return 1", "0"];
  assertMatch(await transact(redis, [["SET", "a", "1"], ["SET", "b", "1"], lost]), /^-REJECTED NoLeader/);
  assertEquals(redis.node.operations.filter((asked) => "steps" in asked), []);
});
