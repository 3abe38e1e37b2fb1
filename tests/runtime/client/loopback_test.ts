/** The client over real loopback connections. */
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { attempt } from "../../../effects/runtime/client/attempt.ts";
import { connect } from "../../../effects/runtime/client/connect.ts";
import { clientHandler } from "../../../effects/runtime/client/client_handler.ts";
import { systemClock } from "../../../effects/runtime/clock/clock.ts";
import type { RaftNode } from "../../../effects/runtime/node/raft_node.ts";
import { systemRandom } from "../../../effects/runtime/random/random.ts";
import { left, right } from "../../either.ts";
import { threeCounters } from "../../examples/counter.ts";
import { testsThatNeed } from "../../permissions.ts";
import { codec } from "./served.ts";

/** A node with its HTTP server. */
interface Served {
  readonly node: RaftNode<number, number, null, number>;
  readonly url: string;
  stopServer(): Promise<void>;
}

/** Registers a test with three nodes and their servers on free ports. */
function clusterTest(name: string, fn: (served: readonly Served[]) => Promise<void>): void {
  testsThatNeed("net")(name, async () => {
    const served = (await threeCounters()).map((node): Served => {
      const handler = clientHandler(node, { codec, token: "secret" });
      const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, handler);
      return { node, url: `http://127.0.0.1:${server.addr.port}`, stopServer: () => server.shutdown() };
    });
    await fn(served);
    await Promise.all(served.flatMap(({ node, stopServer }) => [node.close(), stopServer()]));
    // Wait for the delivery timers of the closed nodes' last messages.
    await new Promise<void>((resolve) => systemClock.after(20, resolve));
  });
}

clusterTest("a client fails over when an HTTP server stops", async (served) => {
  const client = connect({ nodes: served.map(({ url }) => `${url}/`), codec, token: "secret" });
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
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const url = `http://127.0.0.1:${listener.addr.port}`;
  listener.close();
  const question = { path: "propose", parameters: {}, headers: new Headers(), body: new Uint8Array(1) };
  const parts = { fetch, clock: systemClock, signal: new AbortController().signal, timeoutMs: 60_000 };
  const { executed, reason, retry } = left((await attempt(url, question, parts)).result);
  assertEquals([reason, executed, retry], ["Unreachable", "no", "elsewhere"]);
});
