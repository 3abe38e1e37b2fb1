// `connect` reaches three nodes through middleware that parses each command and authorizes it for its user.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import * as E from "fp-ts/lib/Either.js";
import { clientHandler, fileStorage, startNode, tcpTransport } from "@raftfold/raftfold";
import { connect } from "@raftfold/raftfold/client";
import { codec, stock } from "../40bf463/stock.ts";
import { addresses, timeoutMs, tlsOf } from "../environment.ts";

const cluster = { 1: addresses[0], 2: addresses[1], 3: addresses[2] };
const nodes = await Promise.all([1, 2, 3].map((id) =>
  startNode({
    id,
    cluster,
    storage: fileStorage(`data/${id}`),
    transport: tcpTransport({ listen: addresses[id - 1], tls: tlsOf(id) }),
    stateMachine: stock(),
  })
));
const servers = nodes.map((node) => {
  const handler = clientHandler(node, { codec });
  return Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
    const body = await request.clone().json();
    const isAllowed = !(body.count > 1) || request.headers.get("authorization") === "Bearer manager";
    return isAllowed ? await handler(request) : new Response("Only a manager may take more.", { status: 403 });
  });
});

const user = new AsyncLocalStorage<string>();
const client = connect({
  nodes: servers.map(({ addr }) => `http://127.0.0.1:${addr.port}`),
  codec,
  token: () => user.getStore() ?? "guest",
  timeoutMs,
});
for (let i = 1; i <= 70; i++) assert.deepEqual(await client.propose({ item: "bolt", count: 1 }), E.right(1000 - i));
const users = Array.from({ length: 20 }, (_, i) => i % 2 === 0 ? "manager" : "guest");
const results = await Promise.all(
  users.map((name) => user.run(name, () => client.propose({ item: "bolt", count: 10 }))),
);
assert.deepEqual(results.map(E.isRight), users.map((name) => name === "manager"));
await servers[0].shutdown();
assert.deepEqual(await Promise.all([client.read("bolt"), client.read("nut")]), [E.right(830), E.right(0)]);
client.close();
await Promise.all([...servers.slice(1).map((server) => server.shutdown()), ...nodes.map((node) => node.close())]);
