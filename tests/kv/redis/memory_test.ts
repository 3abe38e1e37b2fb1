// The server's side of the memory limits.
import { assertEquals, assertLess, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import type { Ran } from "../../../effects/kv/machine/command.ts";
import { shareBudget } from "../../../effects/kv/share_budget.ts";
import { right } from "../../support/either.ts";
import { callOf } from "../engine/replica.ts";
import { ask, settle, Setup, take } from "./setup.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

const MIB = 1 << 20;
const partialSet = (bytes: number): string => `*3\n$3\nSET\n$1\nk\n$${bytes}\n${"v".repeat(bytes - 1)}`;

describe("the cluster's limits", () => {
  it("follow the budget until they are set", async () => {
    const setup = new Setup({ memoryBytes: 256 * MIB });
    const client = await setup.connect();
    await ask(client, "RPUSH l a\n");
    assertMatch(await ask(client, "CONFIG GET request-max-memory\n"), / 67108864$/);
    assertMatch(
      await ask(client, "CONFIG SET request-max-memory 1gb\nCONFIG GET request-max-memory\n"),
      / 1073741824$/,
    );
    await setup.server.close();
  });

  it("allow reads the whole budget, and writes two thirds", async () => {
    const setup = new Setup({ memoryBytes: 256 * MIB });
    const client = await setup.connect();
    const limitIn = async (command: string): Promise<string | undefined> => {
      let reply = await ask(client, `${command} "local t = {} for i = 1, 20 do t[i] = ('x'):rep(7e6) end" 0\n`);
      while (reply === "") reply = await ask(client, "");
      return /more than (\d+) MiB of memory/.exec(reply)?.[1];
    };
    assertEquals([await limitIn("EVAL"), await limitIn("EVAL_RO")], ["64", "96"]);
    await ask(client, "CONFIG SET request-max-memory 2mb\n");
    assertEquals([await limitIn("EVAL"), await limitIn("EVAL_RO")], ["2", "2"]);
    await setup.server.close();
  });

  it("are the only settings, and CONFIG SET rejects the others as 0.2.0 did", async () => {
    const setup = new Setup();
    const client = await setup.connect();
    for (const rest of ["maxmemory 1", "save 1 appendonly no"]) {
      assertMatch(
        await ask(client, `CONFIG SET ${rest}\n`),
        /^-ERR unknown subcommand 'SET \w+'. Try CONFIG HELP. .* only/,
      );
    }
    assertMatch(await ask(client, "CONFIG SET request-max-memory 1gb save 1\n"), /wrong number of arguments/);
    assertEquals(setup.node.operations, []);
    await setup.server.close();
  });

  it("retry a call that did not fit into a shared log entry, unless a later one has started", async () => {
    const setup = new Setup();
    const client = await setup.connect();
    await ask(client, "CONFIG SET request-max-memory 1mb\n");
    const big = ["eval", "redis.call('set', KEYS[1], ('x'):rep(140000))", 1];
    const propose = setup.node.propose.bind(setup.node);
    let isShared = false;
    setup.node.propose = async (command) => {
      if (command.type !== "Run" || !isShared) return await propose(command);
      isShared = false;
      const ran = right(await propose({ ...command, calls: [callOf([...big, "other"]), ...command.calls] })) as Ran;
      return E.right({ ...ran, replies: ran.replies.slice(1) });
    };
    for (const [key, later, expected] of [["a", "", /^\$-1$/], ["b", "SADD s b\n", /^-TRYAGAIN .* :1$/]] as const) {
      isShared = true;
      let replies = await ask(client, `EVAL "${big[1]}" 1 ${key}\n${later}`);
      while (replies === "") replies = await ask(client, "");
      assertMatch(replies, expected);
    }
    await setup.server.close();
  });

  it("are named by every command that exceeds them", async () => {
    const setup = new Setup();
    const client = await setup.connect();
    await ask(client, "SETRANGE big 2000000 x\nCONFIG SET request-max-memory 1mb\n");
    for (
      const request of ["SETRANGE k 2000000 x", "SETBIT k 16000000 1", "APPEND big x", "GETDEL big", "GETSET big x"]
    ) {
      assertMatch(await ask(client, `${request}\n`), /^-ERR .*\(request-max-memory\); nothing was changed$/, request);
    }
    assertMatch(await ask(client, "SETRANGE k 20000000 x\n"), /string exceeds maximum allowed size/);
    await setup.server.close();
  });

  it("forget the budget of a removed member, and of a node that no longer has one", async () => {
    const { node, server } = new Setup();
    const other = { id: 2, propose: node.propose.bind(node), read: node.read.bind(node), status: () => node.status() };
    assertEquals([await shareBudget(node, Infinity, false), node.operations], [undefined, []]);
    await shareBudget(other, 256 * MIB, false);
    assertEquals((await shareBudget(node, 512 * MIB, false))?.budgets, { 1: 512 * MIB, 2: 256 * MIB });
    node.about = { members: node.status().members.filter(({ id }) => id !== 2) };
    assertEquals((await shareBudget(node, 512 * MIB, false))?.budgets, { 1: 512 * MIB });
    assertEquals((await shareBudget(node, Infinity, false))?.isStrict, false);
    await server.close();
  });

  it("reject a request or transaction of too many words before it is proposed", async () => {
    const setup = new Setup();
    const client = await setup.connect();
    await ask(client, "CONFIG SET request-max-memory 1mb\n");
    const del = (count: number): string => `*${count + 1}\n$3\nDEL\n${"$1\nk\n".repeat(count)}`;
    setup.node.asked.length = 0;
    assertMatch(await ask(client, `${del(3_000)}PING\n`), /^-ERR .* at most 2730 words .* \+PONG$/);
    assertMatch(await ask(client, `MULTI\n${del(2_000)}${del(2_000)}EXEC\n`), /QUEUED -ERR .* words .* -EXECABORT/);
    assertEquals(setup.node.operations, []);
    await setup.server.close();
  });
});

describe("while requests take too much memory", () => {
  it("each connection has one request in flight", async () => {
    const setup = new Setup({ limits: { maxPendingBytes: 5_000 } });
    const [first, second] = [await setup.connect(), await setup.connect()];
    setup.node.held = true;
    await ask(first, "INCR a\n".repeat(5));
    await ask(second, "INCR b\n".repeat(3));
    assertEquals(setup.node.waiting, 6);
    setup.node.held = false;
    setup.node.release();
    await settle();
    assertEquals([take(first), take(second)], [":1 :2 :3 :4 :5", ":1 :2 :3"]);
    await setup.server.close();
  });

  it("many connections with medium requests read little more than the limit, and all are served", LANDING, async () => {
    const setup = new Setup({ limits: { maxPendingBytes: 100_000 } });
    const clients = [];
    for (let i = 0; i < 50; i++) clients.push(await setup.connect());
    setup.node.held = true;
    for (const client of clients) await ask(client, `${partialSet(12_000)}v\n`);
    assertLess(setup.node.waiting, 10);
    setup.node.held = false;
    setup.node.release();
    await settle();
    assertEquals(clients.map(take), Array(50).fill("+OK"));
    await setup.server.close();
  });

  it("all clients that have stalled are dropped together", async () => {
    const setup = new Setup({ limits: { maxPendingBytes: 100_000 } });
    const clients = [];
    for (let i = 0; i < 6; i++) clients.push(await setup.connect());
    for (const client of clients.slice(0, 5)) await ask(client, partialSet(19_000));
    assertEquals(await ask(clients[5], `${partialSet(60_000)}v\n`), "");
    setup.clock.fire();
    await settle();
    assertEquals([clients.map(({ closed }) => closed), take(clients[5])], [[...Array(5).fill(true), false], "+OK"]);
    await setup.server.close();
  });

  for (const stalls of [false, true]) {
    it(`a large request waits until an older one ${stalls ? "has stalled" : "is complete"}`, async () => {
      const setup = new Setup({ limits: { maxPendingBytes: 150_000 } });
      const [first, second, small] = [await setup.connect(), await setup.connect(), await setup.connect()];
      await ask(first, partialSet(100_000));
      assertEquals([await ask(second, `${partialSet(100_000)}v\n`), await ask(small, "SET s 1\n")], ["", "+OK"]);
      if (stalls) setup.clock.fire();
      else assertEquals(await ask(first, "v\n"), "+OK");
      await settle();
      assertEquals([first.closed, take(second)], [stalls, "+OK"]);
      await setup.server.close();
    });
  }
});
