// A client sends more commands than the cluster has room for keys, through middleware that checks only the token.
import assert from "node:assert/strict";
import * as E from "fp-ts/lib/Either.js";
import * as raft from "@raftfold/raftfold";
import { connect } from "@raftfold/raftfold/client";
import { codec, stock } from "../40bf463/stock.ts";
import { addresses, timeoutMs, tlsOf } from "../environment.ts";

const nodes = await Promise.all([1, 2, 3].map((id) =>
  raft.startNode({
    id,
    cluster: { 1: addresses[0], 2: addresses[1], 3: addresses[2] },
    storage: raft.fileStorage(`data/${id}`),
    transport: raft.tcpTransport({ listen: addresses[id - 1], tls: tlsOf(id) }),
    stateMachine: { ...stock(), mayGrow: ({ count }) => count < 0 },
    requestTimeoutMs: timeoutMs,
    sessions: { max: 200 },
    maxWaiting: 1_000,
  })
));
const servers = nodes.map((node) => {
  const handler = raft.clientHandler(node, { codec });
  return Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (request, connection) => {
    const isKnown = request.headers.get("authorization") === "Bearer secret";
    return isKnown ? handler(request, connection) : new Response(null, { status: 401 });
  });
});

assert.equal((await nodes[0].barrier())._tag, "Right");
const client = connect({
  nodes: servers.map(({ addr }) => `http://127.0.0.1:${addr.port}`),
  codec,
  token: () => "secret",
});
await Promise.all(Array.from({ length: 20 }, async () => {
  // Waiting for keys to expire would take 50 seconds.
  for (let i = 0; i < 15; i++) {
    const result = await client.propose({ item: "bolt", count: 1 }, { timeoutMs: 30_000 });
    assert(E.isRight(result), JSON.stringify(result));
  }
}));
assert.deepEqual(await client.read("bolt", { timeoutMs }), E.right(700));
client.close();

nodes[0].setLeaderPriority(1);
const backup = await nodes[0].backup();
assert(E.isRight(backup), JSON.stringify(backup));
const bytes = new Uint8Array(backup.right.size);
await backup.right.prefetch?.(0);
backup.right.read(bytes, 0);
backup.right.close();
assert.match(new TextDecoder().decode(bytes), /\["bolt",700\]/);
await Promise.all(nodes.map((node) => node.close({ transferLeadership: false })));
await Promise.all(servers.map((server) => server.shutdown()));
