// Three nodes on files and TCP commit, restart and make a backup.
import assert from "node:assert/strict";
import * as E from "fp-ts/Either";
import { fileStorage, startNode, tcpTransport } from "@raftfold/raftfold";
import { addresses, timeoutMs, tlsOf } from "../environment.ts";
import { stock } from "./stock.ts";

const cluster = { 1: addresses[0], 2: addresses[1], 3: addresses[2] };
const start = (id: number) =>
  startNode({
    id,
    cluster,
    storage: fileStorage(`data/${id}`),
    transport: tcpTransport({ listen: addresses[id - 1], tls: tlsOf(id) }),
    stateMachine: stock(),
    electionMs: 500,
    heartbeatMs: 300,
    requestTimeoutMs: timeoutMs,
    mostWaiting: 100,
  });

const nodes = [await start(1), await start(2), await start(3)];
const order = { item: "bolt", count: 3 };
assert.deepEqual(await nodes[0].propose(order, { idempotencyKey: "first" }), E.right(997));
await nodes[2].close({ handOver: false });
nodes[2] = await start(3);
assert.deepEqual(await nodes[2].propose(order, { idempotencyKey: "first" }), E.right(997));
assert.deepEqual(await nodes[1].read("bolt"), E.right(997));

const backup = await nodes[1].backup();
assert(E.isRight(backup), JSON.stringify(backup));
const bytes = new Uint8Array(backup.right.size);
backup.right.read(bytes, 0);
backup.right.close();
assert.match(new TextDecoder().decode(bytes), /\["bolt",997\]/);
await Promise.all(nodes.map((node) => node.close({ handOver: false })));
