// A client with one URL writes and watches through an audit log. Then a large backup is copied in parts.
import assert from "node:assert/strict";
import * as E from "fp-ts/lib/Either.js";
import * as raft from "@raftfold/raftfold";
import { connect } from "@raftfold/raftfold/client";
import { codec, stock } from "../40bf463/stock.ts";
import { addresses, timeoutMs, tlsOf } from "../environment.ts";

const MIB = 2 ** 20;
const audit = new Set<number>();
const members = await Promise.all([1, 2, 3].map(async (id) => {
  const machine = stock();
  const node = await raft.startNode({
    id,
    cluster: { 1: addresses[0], 2: addresses[1], 3: addresses[2] },
    storage: raft.fileStorage(`data/${id}`),
    transport: raft.tcpTransport({ listen: addresses[id - 1], tls: tlsOf(id) }),
    clients: () => ({ http: addresses[id + 2] }),
    requestTimeoutMs: timeoutMs,
    stateMachine: {
      ...machine,
      async *snapshot() {
        for (let i = 0; i < 12; i++) yield new Uint8Array(MIB).fill(32); // JSON ignores the spaces
        yield* machine.snapshot();
      },
    },
  });
  const handler = raft.clientHandler(node, { codec, token: "secret" });
  const port = Number(addresses[id + 2].split(":")[1]);
  const server = Deno.serve({ hostname: "127.0.0.1", port, onListen() {} }, async (request, connection) => {
    if (new URL(request.url).pathname === "/stock/propose") {
      assert.notEqual(request.headers.get("idempotency-key"), null);
      audit.add((await request.clone().json()).count);
    }
    return await handler(request, connection);
  });
  return { node, server };
}));

const client = connect({ nodes: [`http://${addresses[3]}/stock`], codec, token: "secret", timeoutMs });
const counts = Array.from({ length: 100 }, (_, i) => i);
for (const part of [counts.slice(0, 50), counts.slice(50)]) {
  const results = await Promise.all(part.map((count) => client.propose({ item: "nut", count })));
  assert.deepEqual(results, part.map((count) => E.right(count === 0 ? 0 : null)));
}
assert.deepEqual(audit, new Set(counts));
const watched = new Set<number>();
for await (const event of client.watch({ after: 0 })) {
  if (event.type === "Applied" && watched.add(event.command.count).size === counts.length) break;
}
client.close();

const backup = await members[0].node.backup();
assert(E.isRight(backup), JSON.stringify(backup));
const bytes = new Uint8Array(backup.right.size);
for (let at = 0; at < bytes.length; at += MIB) backup.right.read(bytes.subarray(at, at + MIB), at);
backup.right.close();
await Deno.writeFile("monday", bytes);
const copy = raft.openBackup(raft.systemDisk("."), "monday", raft.systemClock);
assert(E.isRight(copy), JSON.stringify(copy));
assert.deepEqual(await copy.right.verify(), E.right(undefined));
copy.right.close();
await Promise.all(members.map(({ node }) => node.close()));
await Promise.all(members.map(({ server }) => server.shutdown()));
