// A smoke test of the installed package: a RaftKV node with its HTTP and Redis servers. Needs `node:sqlite`.
import { connect } from "node:net";
import { mkdtempSync, rmSync } from "node:fs";
import { fileStorage, startNode, systemClock, tcpTransport } from "@raftfold/raftfold";
import { httpServer, kvStateMachine, respServer, sqliteStore } from "@raftfold/raftfold/kv";

const listen = "127.0.0.1:0";
const data = mkdtempSync("data-");
const store = orThrow(await sqliteStore({ folder: `${data}/kv` }));
const node = await startNode({
  id: 1,
  cluster: { 1: listen },
  storage: fileStorage(`${data}/raft`),
  transport: tcpTransport({ listen }),
  stateMachine: kvStateMachine(store),
});
const http = orThrow(httpServer({ listen, node, clock: systemClock }));
const resp = orThrow(respServer({ listen, node }));
for (const { listening } of [http, resp]) orThrow(await listening);

const put = await fetch(`http://${http.address}/raw/default/greeting`, { method: "PUT", body: "hello" });
const client = connect(Number(resp.address.split(":")[1]), "127.0.0.1");
client.end(`EVAL "return redis.call('get', KEYS[1])" 1 greeting\r\n`);
let reply = "";
for await (const chunk of client) reply += chunk;
console.log(put.status, JSON.stringify(reply));

// Both servers must report an address that is in use.
const taken = { listen: http.address, node, clock: systemClock, logger: { log() {} } };
for (const start of [httpServer, respServer]) {
  console.log((await orThrow(start(taken)).listening).left.message.slice(0, 13));
}

await Promise.all([http.close(), resp.close()]);
await node.close();
await store.close();
rmSync(data, { recursive: true });

function orThrow(either) {
  if (either._tag === "Left") throw either.left;
  return either.right;
}
