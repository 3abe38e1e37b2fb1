// Where a token would cross the network in clear text, members and the status page send its hash.
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import * as raft from "../../../effects/mod.ts";
import { STATUS_TOKEN_PREFIX, statusToken } from "../../../effects/runtime/http/status_token.ts";
import { REQUEST_LIMITS } from "../../../effects/runtime/http/limits.ts";
import { nodeHandler } from "../../../effects/runtime/monitor/node_server.ts";
import { SHA256 } from "../../../effects/runtime/status/page_sha256.ts";
import { testsThatNeed } from "../../support/permissions.ts";

Deno.test("the status page computes the same hash as a node", () => {
  const sha256: (bytes: Uint8Array) => string = new Function(`return ${SHA256}`)();
  for (let length = 0; length < 140; length++) {
    const token = `é${"x".repeat(length)}`;
    assertEquals(sha256(new TextEncoder().encode(STATUS_TOKEN_PREFIX + token)), statusToken(token));
  }
});

const online = testsThatNeed("net", "env");

online(
  "a member asks its peer with the hash, and with a token only if it is insecure",
  async () => {
    const [clock, random] = [new raft.SimulatedClock(), raft.seededRandom(1)];
    const network = raft.memoryNetwork(clock, random);
    const nodes = await clock.waitFor(Promise.all([1, 2].map((id) =>
      raft.startNode({
        id,
        clock,
        random,
        cluster: { 1: "n1", 2: "n2" },
        clients: () => ({ monitor: `node-${id}.invalid:80` }),
        logger: raft.silentLogger,
        storage: raft.memoryStorage(),
        transport: network.transport(`n${id}`),
        stateMachine: raft.stateMachineOf({ initial: 0, apply: (state) => [state, null] }),
      })
    )));
    await clock.advance(3_000);
    const sent: (string | null)[] = [];
    const original = { fetch: globalThis.fetch, createHttpClient: Deno.createHttpClient };
    // Behind a proxy, a request first needs a client for the peer's address, which the tests may not reach.
    Deno.createHttpClient = () => original.createHttpClient({});
    globalThis.fetch = (_, init) => {
      sent.push(new Headers(init?.headers).get("authorization"));
      return Promise.resolve(new Response(null, { status: 401 }));
    };
    try {
      const common = {
        clock,
        limits: REQUEST_LIMITS,
        listen: "0.0.0.0:80",
        node: nodes[0],
        token: () => O.some("full"),
        readToken: () => O.some("reader"),
      };
      for (const insecure of [false, true]) {
        const routes = { endpoints: [], findEndpoint: () => undefined };
        await nodeHandler({ ...common, insecure }, routes).service.overview();
      }
    } finally {
      globalThis.fetch = original.fetch;
      Deno.createHttpClient = original.createHttpClient;
      await clock.waitFor(Promise.all(nodes.map((node) => node.close())));
    }
    assertEquals(sent, [statusToken("full"), statusToken("full"), "full"].map((token) => `Bearer ${token}`));
  },
);
