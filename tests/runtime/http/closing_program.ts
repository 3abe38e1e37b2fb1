// Serves large replies from monitors and from RaftKV's servers. For each line of its input, it calls `closeIdle` and
// floods the watches. At the end of its input, it closes everything.
import process from "node:process";
import { createInterface } from "node:readline";
import { httpServer } from "../../../effects/kv/http/mod.ts";
import { kvStateMachine } from "../../../effects/kv/machine/kv_state_machine.ts";
import { memoryStore } from "../../../effects/kv/store/memory_store.ts";
import { memoryStorage, startNode, systemClock, tcpTransport } from "../../../effects/mod.ts";
import { orThrow } from "../../../effects/base/problem.ts";

export interface Served {
  readonly monitor: string;
  readonly kv: string;
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
}

/** More than the buffers of a connection hold. */
const LARGE = 5e6;

const all = await Promise.all((JSON.parse(process.argv[2]) as Served[]).map(async ({ kv, monitor, tls }) => {
  const node = await startNode({
    ...{ id: 1, cluster: new Map([[1, "localhost:1"]]), storage: memoryStorage() },
    monitor: { listen: monitor, tls },
    transport: tcpTransport({ listen: "localhost:0" }),
    stateMachine: kvStateMachine(memoryStore()),
  });
  const options = { node, clock: systemClock, limits: { maxWatchedSize: LARGE } };
  const server = orThrow(httpServer({ ...options, listen: kv, tls: tls && { certificate: tls.cert, key: tls.key } }));
  const plain = orThrow(httpServer({ ...options, listen: "localhost:0" }));
  orThrow(await server.listening);
  const url = `http://localhost:${orThrow(await plain.listening).split(":").at(-1)}/raw/default`;
  const put = (key: string, size: number): Promise<Response> =>
    fetch(`${url}/${key}?timeoutMs=60000`, { method: "PUT", body: "x".repeat(size) });
  await put("small", 60_000);
  await put("large", LARGE);
  return { node, plain, put, server };
}));
console.log("ready");
for await (const _ of createInterface({ input: process.stdin })) {
  for (const { server } of all) server.closeIdle();
  for (const { put } of all) await put("large", LARGE);
  console.log("ready");
}
await Promise.all(all.map(async ({ node, plain, server }) => {
  await Promise.all([server.close({ graceMs: 100 }), plain.close()]);
  await node.close();
}));
