/** The client over real loopback connections. */
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { attempt } from "../../../effects/runtime/client/attempt.ts";
import { connect } from "../../../effects/runtime/client/connect.ts";
import { clientHandler } from "../../../effects/runtime/client/client_handler.ts";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import type { RaftNode } from "../../../effects/runtime/node/contract/raft_node.ts";
import { systemRandom } from "../../../effects/base/random/random.ts";
import { left, right } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { freeAddresses } from "../../support/ports.ts";
import { whileAdvancing } from "../../support/time.ts";
import { Cluster } from "../node/cluster.ts";
import { codec } from "./served.ts";
import { landingTest } from "../../support/tiers.ts";

/** A node with its HTTP server. */
interface Served {
  readonly node: RaftNode<number, number, null, number>;
  readonly url: string;
  stopServer(): Promise<void>;
}

/** Longer than any stall of a busy machine. */
const timeoutMs = 100_000;

/** Registers a test with three nodes and their servers. The nodes run on simulated time, so load causes no election. */
function clusterTest(name: string, fn: (served: readonly Served[]) => Promise<void>): void {
  landingTest(name, async () => {
    const cluster = new Cluster(3, 1);
    const { clock } = cluster;
    const served: Served[] = [];
    for (const id of cluster.members.keys()) {
      const node = await cluster.start(id);
      const handler = clientHandler(node, { codec, clock, logger: silentLogger, token: "secret" });
      const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, handler);
      served.push({ node, url: `http://127.0.0.1:${server.addr.port}`, stopServer: () => server.shutdown() });
    }
    await cluster.leader();
    await whileAdvancing(clock, async () => {
      await fn(served);
      await Promise.all(served.flatMap(({ node, stopServer }) => [node.close(), stopServer()]));
    });
  });
}

clusterTest("a client fails over when an HTTP server stops", async (served) => {
  const client = connect({ nodes: served.map(({ url }) => `${url}/`), codec, token: "secret", timeoutMs });
  assertEquals([await client.propose(2), await client.read(null)], [E.right(2), E.right(2)]);
  await served[0].stopServer();
  await served[1].stopServer();
  assertEquals([await client.propose(3), await client.read(null)], [E.right(5), E.right(5)]);
  client.close();
});

clusterTest("a watch fails over when its node stops", async (served) => {
  const client = connect({
    nodes: served.map(({ url }) => url),
    codec,
    token: "secret",
    timeoutMs,
    random: { ...systemRandom, next: () => 0 }, // pick the first node
  });
  const heard: unknown[] = [];
  right(await client.propose(1));
  for await (const event of client.watch({ after: 0 })) {
    heard.push(event.type === "Applied" ? event.command : event);
    if (heard.length === 3) break;
    if (heard.length === 1) await Promise.all([served[0].node.close(), served[0].stopServer()]);
    right(await client.propose(heard.length + 1));
  }
  assertEquals(heard, [1, 2, 3]);
  client.close();
});

testsThatNeed("net")("a refused connection is a definite rejection", async () => {
  const url = `http://${freeAddresses(1)[0]}`;
  const question = { path: "propose", parameters: {}, headers: new Headers(), body: new Uint8Array(1) };
  const parts = { fetch, clock: systemClock, signal: new AbortController().signal, timeoutMs: 60_000 };
  const { executed, reason, retry } = left((await attempt(url, question, parts)).result);
  assertEquals([reason, executed, retry], ["Unreachable", "no", "elsewhere"]);
});
