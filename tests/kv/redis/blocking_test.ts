// Blocking pops and reads.
import { assertEquals, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { mayGrow } from "../../../effects/kv/machine/growth.ts";
import { callOf } from "../engine/replica.ts";
import type { FakeSocket } from "./fake_socket.ts";
import { ask, settle, Setup, take } from "./setup.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

function withClients(name: string, test: (setup: Setup, ...clients: FakeSocket[]) => Promise<void>): void {
  it(name, async () => {
    const setup = new Setup();
    await test(setup, await setup.connect(), await setup.connect(), await setup.connect());
    await setup.server.close();
  });
}

/** Disconnects `client` after its pop was proposed and before it is applied. */
async function disconnectDuring(pop: string, node: Setup["node"], client: FakeSocket, meanwhile?: () => unknown) {
  node.held = true;
  await ask(client, `${pop}\n`);
  client.end();
  await settle();
  assertEquals(node.waiting, 1);
  await meanwhile?.();
  node.held = false;
  node.release();
  while (!client.closed) await settle();
}

describe("a worker that is dropped for not reading", LANDING, () => {
  const job = "j".repeat(70_000);
  const LIST = [`RPUSH q 1${job} 2 3`, "LRANGE q 0 -1"];
  const ZSET = [`ZADD q 1 ${job} 2 b`, "ZRANGE q 0 -1 WITHSCORES"];
  const cases = [
    ...["BLPOP q 0", "BLMPOP 0 1 q RIGHT COUNT 3", "BLMOVE q d LEFT LEFT 0"].map((pop) => [pop, ...LIST]),
    ...["LPOP q\nLPOP q", "RPOP q 3", "LMPOP 1 q LEFT COUNT 2", "LMOVE q d LEFT RIGHT"].map((pop) => [pop, ...LIST]),
    ...["BZPOPMIN q 0", "ZPOPMAX q 2", "ZMPOP 1 q MIN"].map((pop) => [pop, ...ZSET]),
    ["SPOP q", `SADD q ${job}`, "SMEMBERS q"],
  ];
  for (const [pop, fill, show] of cases) {
    it(`loses nothing of ${pop.replace("\n", ", ")}`, async () => {
      const setup = new Setup({ limits: { maxUnreadBytes: 100_000, maxInlineBytes: 1 << 20 } });
      const [worker, other] = [await setup.connect(), await setup.connect()];
      await ask(other, `SET big ${job}\n${fill}\n`);
      const before = await ask(other, `${show}\n`);
      worker.stuck = true;
      await ask(worker, `${pop}\n`);
      await ask(other, "GETDEL big\n");
      await settle();
      assertEquals([worker.closed, await ask(other, `${show}\n`) === before], [true, true]);
      assertEquals(await ask(other, "EXISTS d\n"), ":0");
      await setup.server.close();
    });
  }

  it("keeps what it has received", async () => {
    const setup = new Setup({ limits: { maxUnreadBytes: 100_000, maxInlineBytes: 1 << 20 } });
    const [worker, other] = [await setup.connect(), await setup.connect()];
    await ask(other, `SET big ${job}\nRPUSH q a ${job}\n`);
    await ask(worker, "BLPOP q 0\n");
    worker.stuck = true;
    await ask(worker, "BLPOP q 0\n");
    await ask(other, "GETDEL big\n");
    assertEquals(await ask(other, "LLEN q\n"), ":1");
    const restoring = setup.node.operations.filter((asked) => asked.type === "Run").slice(-1);
    assertEquals(restoring.map(mayGrow), [false]); // A full disk must not reject it.
    await setup.server.close();
  });
});

describe("a blocked client", LANDING, () => {
  withClients("is served in arrival order, before its later requests", async (_, first, second, writer) => {
    assertEquals([
      await ask(first, "BLPOP x l 0\n"),
      await ask(second, "BLMOVE l m LEFT LEFT 0\n"),
      await ask(first, "PING\n"),
    ], ["", "", ""]);
    assertMatch(await ask(writer, "INFO clients\n"), /blocked_clients:2/);
    await ask(writer, "RPUSH l a b c\n");
    assertEquals([take(first), take(second)], ["*2 $1 l $1 a +PONG", "$1 b"]);
  });

  withClients("is served before a later read of the list on its node", async ({ node }, client, writer) => {
    await ask(client, "BLPOP l 0\n");
    node.held = true;
    await ask(writer, "RPUSH l a\n");
    node.release();
    await settle();
    node.held = false;
    assertEquals(await ask(writer, "LLEN l\n"), "");
    node.release();
    await settle();
    assertEquals(take(writer), ":0");
  });

  withClients("gets nil after its timeout or CLIENT UNBLOCK", async ({ clock }, first, second, other) => {
    await ask(first, "BZPOPMIN z 0\n");
    await ask(second, "BRPOP l 0.5\n");
    clock.fire();
    assertEquals([await ask(other, "CLIENT UNBLOCK 1\n"), take(first), take(second)], [":1", "*-1", "*-1"]);
  });

  withClients("stops waiting once its pipeline could hide a disconnect", async (_, client, writer) => {
    const value = "v".repeat(600_000);
    const set = `*3\n$3\nSET\n$1\nk\n$${value.length}\n${value}\n`;
    await ask(client, "BLPOP l 0\n");
    const replies = await ask(client, set.repeat(4));
    assertEquals([await ask(writer, "RPUSH l a\n"), await ask(writer, "LLEN l\n")], [":1", ":1"]);
    assertMatch(replies + take(client), /^-UNBLOCKED .* at most 1048576 bytes .*\+OK/);
  });

  withClients("consumes nothing after it disconnects", async (_, client, writer) => {
    await ask(client, "BLPOP l 0\n");
    client.end();
    await settle();
    assertEquals([await ask(writer, "RPUSH l a\n"), await ask(writer, "LLEN l\n"), client.closed], [":1", ":1", true]);
  });

  for (
    const [push, pop] of [
      ["RPUSH k a b c", "BLPOP k 0"],
      ["RPUSH k a b c", "BRPOP other k 0"],
      ["RPUSH k a b c", "BLMPOP 0 2 other k LEFT COUNT 2"],
      ["RPUSH k a b c", "BLMPOP 0 1 k RIGHT COUNT 3"],
      ["RPUSH k a b c", "BLMOVE k taken LEFT RIGHT 0"],
      ["RPUSH k a b c", "BRPOPLPUSH k taken 0"],
      ["RPUSH k a", "BRPOPLPUSH k taken 0"],
      [`RPUSH k ${Array.from({ length: 8_100 }, (_, i) => i).join(" ")}`, "BLMPOP 0 1 k LEFT COUNT 9000"],
      ["ZADD k 1.5 a", "BZPOPMAX k 0"],
      ["ZADD k 1.5 a -inf b", "BZPOPMIN k 0"],
      ["ZADD k 1.5 a 2 b 3 c", "BZMPOP 0 1 k MAX COUNT 2"],
    ]
  ) {
    for (const ttl of ["", "EXPIRE k 100\n"]) {
      const name = `returns the elements${ttl && " and the TTL"} if it disconnects during ${pop.slice(0, 40)}`;
      withClients(`${name} after ${push.slice(0, 25)}`, async ({ node }, client, writer) => {
        const range = push[0] === "Z" ? "ZRANGE k 0 -1 WITHSCORES" : "LRANGE k 0 -1";
        const contents = () => ask(writer, `${range}\nPEXPIRETIME k\nDBSIZE\n`);
        await ask(writer, `${push}\n${ttl}`);
        const before = await contents();
        await disconnectDuring(pop, node, client);
        assertEquals([await contents(), take(client)], [before, ""]);
      });
    }
  }

  withClients("returns the element although the leader is lost after the pop", async ({ node }, client, writer) => {
    await ask(writer, "RPUSH k a\n");
    const read = node.read;
    await disconnectDuring("BLPOP k 0", node, client, () => {
      node.about = { lead: O.none };
      node.read = () => Promise.resolve(E.left({ type: "Rejected", reason: "NoLeader", leader: O.none }));
    });
    Object.assign(node, { about: {}, read });
    assertEquals(await ask(writer, "LRANGE k 0 -1\n"), "*1 $1 a");
  });

  withClients("does not return the TTL to a list that was created since", async ({ node }, client, writer) => {
    await ask(writer, "RPUSH k a\nEXPIRE k 100\n");
    await disconnectDuring("BLPOP k 0", node, client, () => ask(writer, "RPUSH k b\n"));
    take(writer);
    assertEquals(await ask(writer, "LRANGE k 0 -1\nTTL k\n"), "*2 $1 a $1 b :-1");
  });

  withClients("gets a plain reply from a key with a TTL", async (_, client) => {
    await ask(client, "RPUSH k a\nEXPIRE k 100\n");
    assertEquals(await ask(client, "BLPOP k 0\n"), "*2 $1 k $1 a");
  });

  withClients(
    "gets the result of a pop that was proposed before its timeout",
    async ({ clock, node }, client, writer) => {
      await ask(client, "BLPOP l 0.5\n");
      const propose = node.propose.bind(node);
      node.propose = (command) => {
        if (command.type === "Run" && command.calls[0].isRetry) clock.fire();
        return propose(command);
      };
      await ask(writer, "RPUSH l a\n");
      assertEquals(take(client), "*2 $1 l $1 a");
    },
  );

  withClients("is woken with the others of its node by one entry", async ({ node }, first, second, writer) => {
    for (const client of [first, second]) await ask(client, "BLPOP l 0\n");
    node.asked.length = 0;
    await ask(writer, "RPUSH l a b\n");
    assertEquals([node.operations.filter(({ type }) => type === "Run").length, take(second)], [2, "*2 $1 l $1 b"]);
  });

  withClients("gets a large job in a later entry than the jobs before it", async (setup, writer) => {
    const [job, workers] = ["j".repeat(600_000), []] as [string, FakeSocket[]];
    for (let i = 0; i < 6; i++) await ask(workers[i] = await setup.connect(), "BLPOP l 0\n");
    await setup.node.propose({
      type: "Run",
      cf: "default",
      calls: [callOf(["rpush", "ready", ...Array(6).fill(job)])],
    });
    setup.node.asked.length = 0;
    await ask(writer, "RENAME ready l\n");
    const pops = setup.node.operations.flatMap((one) =>
      one.type === "Run" && one.calls[0].ticket ? one.calls.length : []
    );
    assertEquals([pops, workers.map((worker) => take(worker) === `*2 $1 l $600000 ${job}`)], [
      [6, 4, 2],
      Array(6).fill(true),
    ]);
  });

  withClients("is woken by a push that its node receives in a snapshot", async ({ node }, client, writer) => {
    await ask(client, "BLPOP l 0\n");
    const emit = node.emit.bind(node);
    node.emit = () => {};
    await ask(writer, "RPUSH l a\n");
    assertEquals(take(client), "");
    emit({ type: "Missed", index: 100 });
    await settle();
    assertEquals(take(client), "*2 $1 l $1 a");
  });

  for (const isAlive of [true, false]) {
    withClients(
      `${isAlive ? "waits for" : "overtakes"} a ${isAlive ? "live" : "silent"} earlier client of another node`,
      async ({ clock, node }, client, writer) => {
        const remotePop = (ticket: string) =>
          node.propose({ type: "Run", cf: "default", calls: [{ ...callOf(["blpop", "l", 0]), ticket }] });
        for (const ticket of isAlive ? ["2.1"] : ["2.1", "3.1"]) await remotePop(ticket);
        await ask(client, "BLPOP l 0\n");
        await ask(writer, "RPUSH l a\n");
        assertEquals(take(client), "");
        if (isAlive) {
          await remotePop("2.1");
          await remotePop("2.2");
          await ask(writer, "RPUSH l b\n");
        } else clock.fire();
        await settle();
        assertEquals(take(client), `*2 $1 l $1 ${isAlive ? "b" : "a"}`);
      },
    );
  }

  withClients("keeps waiting while the key has another type, and wakes on RENAME", async (_, client, writer) => {
    await ask(client, "BLPOP l 0\n");
    await ask(writer, "SADD l a\n");
    await ask(writer, "RPUSH m b\nRENAME m l\n");
    assertEquals(take(client), "*2 $1 l $1 b");
  });

  withClients("reads only the stream entries added after XREAD $", async (_, first, second, writer) => {
    await ask(writer, "XADD s 1 a 1\n");
    for (const client of [first, second]) await ask(client, "XREAD BLOCK 0 STREAMS s $\n");
    await ask(writer, "XADD s 2 b 2\n");
    assertEquals([take(first), take(second)], Array(2).fill("*1 *2 $1 s *1 *2 $3 2-0 *2 $1 b $1 2"));
  });

  withClients(
    "is disconnected when its node is cut off, and so is a subscriber",
    async ({ node }, client, subscriber) => {
      const stalled = Promise.withResolvers<never>();
      node.watch = async function* ({ failOnStall } = {}) {
        yield await (failOnStall ? stalled.promise : new Promise<never>(() => {}));
      };
      await ask(client, "BLPOP l 0\n");
      await ask(subscriber, "SUBSCRIBE a\n");
      stalled.reject(new Error("no contact with a leader"));
      await settle();
      assertEquals([client.closed, subscriber.closed], [true, true]);
    },
  );

  withClients("does not delay the server's shutdown", async ({ server }, client) => {
    await ask(client, "BLPOP l 0\n");
    await server.close();
    assertEquals([client.closed, take(client)], [true, ""]);
  });
});
