// A smoke test of the installed package: the reducer, three nodes with files and TCP, and a simulation.
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { fileStorage, jsonCodec, startNode, tcpTransport } from "@raftfold/raftfold";
import { bootstrap, DEFAULT_OPTIONS as options, step } from "@raftfold/raftfold/core";
import { simulate } from "@raftfold/raftfold/sim";

const alone = bootstrap({ id: 1, options }, [1]);
const [{ role }] = E.isRight(alone) ? step(alone.right, { type: "Campaign" }) : [];

function counter() {
  let value = 0;
  return {
    codec: { command: jsonCodec(t.number), reply: jsonCodec(t.number) },
    apply: ({ commands }) => commands.map((by) => value += by),
    query: () => value,
    async *snapshot() {
      yield new TextEncoder().encode(`${value}`);
    },
    async restore(chunks) {
      for await (const chunk of chunks) value = Number(new TextDecoder().decode(chunk));
    },
  };
}

const data = mkdtempSync("data-");
const cluster = Object.fromEntries(await Promise.all([1, 2, 3].map(async (id) => [id, await freeAddress()])));
const start = (id) => {
  const [storage, transport] = [fileStorage(`${data}/${id}`), tcpTransport({ listen: cluster[id] })];
  return startNode({ id, cluster, storage, transport, stateMachine: counter() });
};
const nodes = await Promise.all([1, 2, 3].map(start));
const written = await nodes[0].propose(2, { timeoutMs: 60_000 });
const read = await nodes[2].read(null, { timeoutMs: 60_000 });
await Promise.all(nodes.map((node) => node.close()));
rmSync(data, { recursive: true });
const app = { machine: counter, command: () => 2, query: () => null };
const { requests } = await simulate(app, { seeds: 1, seconds: 2, faults: "calm" });
const answers = [written, read].map((answer) => answer.right ?? answer.left);
console.log(`a ${role}, ${JSON.stringify(answers)}${requests.answered > 0 ? ", and a simulation" : ""}`);

/** Finds a free loopback port. */
async function freeAddress() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  server.close();
  await once(server, "close");
  return `127.0.0.1:${port}`;
}
