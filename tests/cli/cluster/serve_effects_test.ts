/** The effects of `serve` options on a running node. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import type { RaftKvNode } from "../../../effects/kv/serve/raftkv_node.ts";
import { RespClient } from "../../../effects/testing/processes/resp_client.ts";
import { right } from "../../support/either.ts";
import { httpOf, inWorld, leaderOf } from "./world.ts";
import { waitFor } from "../../support/wait.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";

/** Sends Redis requests sequentially on one connection and returns the replies as JSON. */
async function ask({ resp }: RaftKvNode, requests: readonly string[], patienceMs = 10_000): Promise<readonly string[]> {
  if (O.isNone(resp)) throw new Error("It does not listen for Redis clients.");
  const client = right(await RespClient.connect(resp.value, systemClock));
  const replies: string[] = [];
  for (const request of requests) {
    const outcome = await client.ask(request.split(" "), patienceMs);
    replies.push(JSON.stringify(outcome.type === "Reply" ? outcome.reply : outcome.type));
  }
  await client.close();
  return replies;
}

landingTest(
  "--token-file: without the token, neither Redis nor HTTP clients read or write anything",
  inWorld(async (world) => {
    const tokenFile = world.path("token");
    await Deno.writeTextFile(tokenFile, "secret\n");
    const server = await world.start({ id: "1", cluster: world.cluster(1), store: "memory", tokenFile });
    await leaderOf([server]);

    const replies = await ask(server, ["SET key value", "GET key", "AUTH wrong", "GET key"]);
    for (const [i, word] of ["NOAUTH", "NOAUTH", "WRONGPASS", "NOAUTH"].entries()) {
      assertStringIncludes(replies[i], word, `request ${i + 1}`);
    }
    assertEquals(await ask(server, ["AUTH secret", "GET key", "SET key value", "GET key"]), [
      '"OK"',
      "null",
      '"OK"',
      '"value"',
    ]);

    const url = `http://${httpOf(server)}/raw/default/key`;
    const asked = async (init?: RequestInit): Promise<readonly [status: number, body: string]> => {
      const response = await fetch(url, init);
      return [response.status, await response.text()];
    };
    const [status, body] = await asked();
    assertEquals([status, body.includes("value")], [401, false]);
    assertEquals((await asked({ method: "PUT", body: "other" }))[0], 401);
    assertEquals(await asked({ headers: { authorization: "Bearer secret" } }), [200, "value"]);
  }),
);

landingTest(
  "--timeout-ms bounds the wait for a request that cannot be served",
  inWorld(async (world) => {
    // There is no leader, because the other two members are not running.
    const server = await world.start({ id: "1", cluster: world.cluster(3), store: "memory", timeoutMs: "200" });
    const [reply] = await ask(server, ["SET key value"], 3_000); // shorter than the default of 5,000 ms
    assertStringIncludes(reply, "REJECTED NoLeader");
  }),
);

landingTest(
  "every node reports the other members' advertised client addresses",
  inWorld(async (world) => {
    const cluster = world.cluster(2);
    const other = { advertiseResp: "[::1]:6379", advertiseHttp: "db2.example:80" };
    const one = await world.start({ id: "1", cluster, store: "memory" });
    const two = await world.start({ id: "2", cluster, store: "memory", ...other });
    const [first, second] = [{ resp: O.toNullable(one.resp), http: httpOf(one) }, {
      resp: "[::1]:6379",
      http: "db2.example:80",
    }];
    const told = (server: RaftKvNode): string =>
      JSON.stringify(server.node.status().members.map(({ clients }) => clients));
    const all = JSON.stringify([first, second]);
    await leaderOf([one, two]);
    await waitFor("the nodes' status", () => [one, two].every((server) => told(server) === all));

    const port = first.resp?.split(":")[1];
    const [[role, info], [leaderRole]] = await whileLeading(
      one,
      two,
      () => Promise.all([ask(two, ["ROLE", "INFO replication"]), ask(one, ["ROLE"])]),
    );
    assertStringIncludes(role, `["slave","127.0.0.1",${port},"connected"`);
    assertStringIncludes(info, `master_host:127.0.0.1\\r\\nmaster_port:${port}\\r\\n`);
    assertStringIncludes(leaderRole, '[["::1","6379",');
    const status = await (await fetch(`http://${httpOf(two)}/status`)).json();
    assertEquals(status.members.map(({ clients }: { clients: unknown }) => clients), [first, second]);
  }),
);

/** Returns what `observe` sees while `follower` follows `leader`. Retries, because load can cause an election at any time. */
async function whileLeading<A>(leader: RaftKvNode, follower: RaftKvNode, observe: () => Promise<A>): Promise<A> {
  for (;; await wait(5, systemClock, new AbortController().signal)) {
    const { id, role, term } = leader.node.status();
    const isStable = (): boolean =>
      [leader, follower].map(({ node }) => node.status())
        .every((status) => status.term === term && O.toNullable(status.lead) === id);
    if (role !== "leader") await leader.node.transferLeadership(id);
    if (!isStable()) continue;
    const seen = await observe();
    if (isStable()) return seen;
  }
}

releaseTest(
  "--memory-mib limits requests, and the replies that clients have not read",
  inWorld(async (world) => {
    const server = await world.start({ id: "1", cluster: world.cluster(1), store: "memory", memoryMib: "256" });
    await leaderOf([server]);
    await ask(server, [`SET big ${"x".repeat(7 << 20)}`]);
    const [, limit] = await ask(server, ["LPUSH list a", "CONFIG GET request-max-memory"]);
    assertStringIncludes(limit, `${64 << 20}`);

    // Six replies of 14 MiB, which socket buffers cannot hold, exceed the share of 16 MiB but not the default.
    const port = Number(O.toUndefined(server.resp)?.split(":")[1]);
    const idle = await Promise.all(Array.from({ length: 6 }, () => Deno.connect({ hostname: "127.0.0.1", port })));
    for (const socket of idle) {
      await socket.write(new TextEncoder().encode("MGET big big\r\n"));
      await socket.read(new Uint8Array(1));
    }
    const [info] = await ask(server, ["INFO clients"]);
    for (const socket of idle) socket.close();
    assertMatch(info, /connected_clients:[123]\\r/);

    const url = `http://${httpOf(server)}/raw/default/big`;
    const unread = await Promise.all(Array.from({ length: 8 }, () => fetch(url)));
    await Promise.all(unread.map(({ body }) => body?.cancel()));
    assertStringIncludes(unread.map(({ status }) => status).join(), "429");
  }),
);
