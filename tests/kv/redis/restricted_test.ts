// What clients may do on a full disk, with the read-only token, and with a replaced token.
import { assertEquals, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { kvCommandCodec } from "../../../effects/kv/machine/command_codec.ts";
import { mayGrow } from "../../../effects/kv/machine/growth.ts";
import { TIGHTEST_DISK } from "../../../effects/runtime/node/contract/disk_reserve.ts";
import { right } from "../../support/either.ts";
import { rejection } from "../fake_node.ts";
import { ask, settle, Setup, take } from "./setup.ts";

/** Makes the node reject growing commands, and apply the others as a replica decodes them. */
function fillDisk({ clock, node }: Setup, freeBytes: number): void {
  const tightest = { [TIGHTEST_DISK]: { freeBytes, totalBytes: 4e7, reserveBytes: 4e6 } };
  node.about = { diskFull: [2], ...tightest };
  const propose = node.propose.bind(node);
  node.propose = async (command) =>
    mayGrow(command)
      ? E.left(rejection("DiskFull"))
      : await propose(right(kvCommandCodec.decode(kvCommandCodec.encode(command))));
  clock.time += 100;
}

const script = (source: string): string => `EVAL "${source}" 0\n`;

Deno.test("on a full disk, a script may add data only after its first write", async () => {
  const setup = new Setup();
  const client = await setup.connect();
  await ask(client, `RPUSH q a b\n${script("return 1")}`);
  fillDisk(setup, 3e6);
  const add = "return redis.call('rpush', 'done', 'a')";
  assertEquals(await ask(client, script("return redis.call('llen', 'q')")), ":2");
  assertMatch(await ask(client, script(`redis.call('llen', 'q') ${add}`)), /^-DISKFULL/);
  assertEquals(await ask(client, script(`redis.call('lpop', 'q') ${add}`)), ":1");
  assertMatch(await ask(client, script("#!lua\\nreturn 1")), /^-DISKFULL/);
  assertEquals(await ask(client, script("#!lua flags=no-writes\\nreturn 1")), ":1");
  assertEquals(await ask(client, script(`#!lua flags=allow-oom\\n${add}`)), ":2");
  assertMatch(await ask(client, `MULTI\n${script("return 1")}SET k v\nEXEC\n`), /-DISKFULL/);
  await setup.server.close();
});

Deno.test("on a full disk, a script's first write may add a little to a key that exists", async () => {
  const setup = new Setup();
  const client = await setup.connect();
  await ask(client, `HSET meta id 1\n${script("return 1")}`);
  fillDisk(setup, 3e6);
  assertEquals(await ask(client, script("return redis.call('hset', 'meta', 'paused', 1)")), ":1");
  assertMatch(await ask(client, script("return redis.call('hset', 'meta', 'x', string.rep('x', 300))")), /^-DISKFULL/);
  await setup.server.close();
});

Deno.test("deep in the reserve, a request passes unless it really adds data", async () => {
  const setup = new Setup();
  const client = await setup.connect();
  await ask(client, "MSET a 1 b 2\nEXPIRE b 900\nRPUSH q a b\n");
  fillDisk(setup, 0.9e6);
  const afterWrite = (source: string): string => script(`redis.call('del', 'missing') return ${source}`);
  assertEquals(await ask(client, script("return redis.call('llen', 'q')")), ":2");
  assertEquals(await ask(client, `EXPIRE b 5\nLPOP q\n${afterWrite("redis.call('set', 'paused', 1)")}`), ":1 $1 a +OK");
  const growing = [
    "EXPIRE a 900\n",
    "RENAME a longer\n",
    "LMOVE q another LEFT LEFT\n",
    "BLMOVE q another LEFT LEFT 0\n",
  ];
  for (const request of [...growing, afterWrite("redis.call('set', 'result', string.rep('r', 300))")]) {
    assertMatch(await ask(client, request), /^-DISKFULL/, request);
  }
  await setup.server.close();
});

Deno.test("a script may still set a flag while a flush has taken the free space, but not if it stays taken", async () => {
  const setup = new Setup();
  const client = await setup.connect();
  const setFlag = (name: string) =>
    ask(client, script(`redis.call('del', 'a') return redis.call('set', '${name}', 1)`));
  fillDisk(setup, 0.9e6);
  assertEquals(await ask(client, "DEL a\n"), ":0");
  fillDisk(setup, 0);
  assertEquals(await setFlag("first"), "+OK");
  setup.clock.time += 5_000;
  assertMatch(await setFlag("second"), /^-DISKFULL/);
  await setup.server.close();
});

async function withTokens(readPassword = (): O.Option<string> => O.some("r")) {
  const setup = new Setup({ password: () => O.some("w"), readPassword, limits: { maxCursors: 1 } });
  const [writer, reader] = [await setup.connect(), await setup.connect()];
  await ask(writer, "AUTH w\nRPUSH l a\n");
  await ask(reader, "AUTH r\n");
  return { setup, writer, reader };
}

Deno.test("the read-only token's scripts work, but reach neither the log nor other clients", async () => {
  const { reader, setup, writer } = await withTokens();
  const sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
  setup.node.asked.length = 0;
  assertEquals(await ask(reader, 'EVAL_RO "return 1" 0\n'), ":1");
  assertMatch(await ask(reader, `MULTI\nEVALSHA_RO ${sha} 0\nEXEC\n`), /\*1 :1$/);
  assertEquals(setup.node.operations.map(({ type }) => type), ["Read", "Read"]);
  assertEquals(await ask(writer, `SCRIPT EXISTS ${sha}\n`), "*1 :0");
  await setup.server.close();
});

Deno.test("the read-only token's cursors evict no others", async () => {
  const { reader, setup, writer } = await withTokens();
  await ask(writer, `MSET ${Array.from({ length: 30 }, (_, i) => `k${i} v`).join(" ")}\n`);
  const cursor = (await ask(writer, "SCAN 0 COUNT 1\n")).split(" ")[2];
  for (let count = 2; count < 25; count++) await ask(reader, `SCAN 0 COUNT ${count}\n`);
  assertMatch(await ask(writer, `SCAN ${cursor}\n`), /^\*2/);
  await setup.server.close();
});

Deno.test("the read-only token's watched keys are kept apart, and still abort its transaction", async () => {
  const { reader, setup, writer } = await withTokens();
  assertMatch(await ask(reader, "WATCH k\nMULTI\nGET k\nEXEC\n"), /\*1 \$-1$/);
  assertEquals(setup.node.operations.filter((asked) => asked.type === "Run").at(-1)?.calls[0].isGuest, true);
  await ask(reader, "WATCH l\n");
  await ask(writer, "RPUSH l b\n");
  assertMatch(await ask(reader, "MULTI\nLLEN l\nEXEC\n"), /\*-1$/);
  await setup.server.close();
});

Deno.test("a subscription ends when its token is replaced", async () => {
  let token = "r";
  const { reader, setup, writer } = await withTokens(() => O.some(token));
  await ask(reader, "SUBSCRIBE c\n");
  await ask(writer, "PUBLISH c before\n");
  token = "next";
  await ask(writer, "PUBLISH c after\n");
  await settle();
  assertEquals([take(reader), reader.closed], ["*3 $7 message $1 c $6 before", true]);
  await setup.server.close();
});

Deno.test("an open connection loses its rights when its password is replaced, until it authenticates again", async () => {
  let password = "old";
  const setup = new Setup({ password: () => O.some(password) });
  const client = await setup.connect();
  await ask(client, "AUTH old\nSET k v\n");
  password = "new";
  assertMatch(await ask(client, "GET k\nFLUSHALL\n"), /^-NOAUTH.* -NOAUTH/);
  assertEquals(await ask(client, "AUTH new\nGET k\n"), "+OK $1 v");
  await setup.server.close();
});

Deno.test("a connection from before the first password must authenticate", async () => {
  let password: O.Option<string> = O.none;
  const setup = new Setup({ password: () => password });
  const client = await setup.connect();
  await ask(client, "SET k v\n");
  password = O.some("new");
  assertMatch(await ask(client, "GET k\n"), /^-NOAUTH/);
  await setup.server.close();
});

Deno.test("a transaction does not execute the writes that it queued before its password became read-only", async () => {
  let passwords = ["a", "b"];
  const setup = new Setup({ password: () => O.some(passwords[0]), readPassword: () => O.some(passwords[1]) });
  const client = await setup.connect();
  await ask(client, "AUTH a\nMULTI\nSET k v\n");
  passwords = ["b", "a"];
  assertMatch(await ask(client, "EXEC\nEXISTS k\n"), /^-EXECABORT.* :0$/);
  await setup.server.close();
});

Deno.test("a blocked client whose password is replaced takes no element", async () => {
  let password = "old";
  const setup = new Setup({ password: () => O.some(password) });
  const [blocked, writer] = [await setup.connect(), await setup.connect()];
  await ask(blocked, "AUTH old\nBLPOP q 0\n");
  password = "new";
  await ask(writer, "AUTH new\nRPUSH q a\n");
  await settle();
  assertMatch(take(blocked), /^-NOAUTH/);
  assertEquals(await ask(writer, "LLEN q\n"), ":1");
  await setup.server.close();
});

Deno.test("HELLO with a syntax error does not authenticate", async () => {
  const { setup } = await withTokens();
  assertMatch(await ask(await setup.connect(), "HELLO 3 AUTH default w BAD\nGET k\n"), /Syntax error.* -NOAUTH/);
  await setup.server.close();
});
