// `connect` sends no token to another computer in clear text, unless the program opts out.
import { assertEquals, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import type { LogFields } from "../../../effects/base/logging/logger.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { type ClientOptions, connect } from "../../../effects/runtime/client/connect.ts";
import { LEADER_HEADER, MEMBERS_HEADER } from "../../../effects/runtime/client/routing_hints.ts";
import { SimulatedClock } from "../../../mod.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { codec } from "./served.ts";

const LOCAL = "http://127.0.0.1:8001";
const REMOTE = "http://b.invalid:8001";

Deno.test("connect() throws if a token would reach a configured node in clear text", () => {
  for (const token of ["secret", () => "secret"]) {
    assertThrows(() => connect({ nodes: [LOCAL, REMOTE], codec, token }), Error, `to ${REMOTE} in clear text`);
  }
  assertThrows(() => connect({ nodes: ["http://[::ffff:7.240.0.1]"], codec, token: "secret" }), Error, "in clear text");
});

Deno.test("connect() accepts TLS, loopback, no token, `insecure`, and the program's own fetch", () => {
  const rows: readonly Partial<ClientOptions<number, number, null, number>>[] = [
    { nodes: ["https://b.invalid", LOCAL, "http://localhost", "http://[::1]:8001"] },
    { nodes: ["http://0.0.0.0:8001", "http://[::]:8001", "http://[::ffff:127.0.0.1]:8001"] },
    { token: undefined },
    { token: "" },
    { insecure: true },
    { fetch: () => Promise.resolve(new Response()) },
  ];
  for (const options of rows) connect({ nodes: [REMOTE], codec, token: "secret", ...options }).close();
});

/** Proposes twice to a local node that names a remote leader, and once more after the local node has failed. */
async function followHints(insecure: boolean): Promise<{ asked: string[]; logged: (LogFields | undefined)[] }> {
  const asked: string[] = [];
  const logged: (LogFields | undefined)[] = [];
  const clock = new SimulatedClock();
  const headers = { [LEADER_HEADER]: "b.invalid:8001", [MEMBERS_HEADER]: "b.invalid:8001,127.0.0.1:8002" };
  const original = { fetch: globalThis.fetch, createHttpClient: Deno.createHttpClient };
  // Behind a proxy, a request for loopback first needs a client.
  Deno.createHttpClient = () => original.createHttpClient({});
  globalThis.fetch = (url) => {
    const count = asked.push(new URL(String(url)).origin);
    if (count === 3) return Promise.reject(new TypeError("ECONNREFUSED"));
    return Promise.resolve(new Response("1", { headers }));
  };
  const client = connect({
    nodes: [LOCAL],
    codec,
    token: "secret",
    ...insecure && { insecure },
    clock,
    random: seededRandom(1),
    logger: { log: (_level, _message, fields) => logged.push(fields) },
  });
  try {
    for (let i = 0; i < 3; i++) assertEquals(await clock.waitFor(client.propose(1)), E.right(1));
    return { asked, logged };
  } finally {
    client.close();
    globalThis.fetch = original.fetch;
    Deno.createHttpClient = original.createHttpClient;
  }
}

const online = testsThatNeed("net", "env");

online("a client of a local node ignores an announced address that would expose its token", async () => {
  const { asked, logged } = await followHints(false);
  assertEquals(asked, [LOCAL, LOCAL, LOCAL, "http://127.0.0.1:8002"]);
  assertEquals(logged, [{ url: REMOTE }]);
});

online("an insecure client follows every announced address", async () => {
  const { asked, logged } = await followHints(true);
  assertEquals([asked.slice(0, 2), logged], [[LOCAL, REMOTE], []]);
});
