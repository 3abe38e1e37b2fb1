// Serves large backups from a monitor and from RaftKV's server, and closes both when its input ends.
import { httpServer, kvStateMachine, memoryStore } from "../../../effects/kv/mod.ts";
import { memoryStorage, startNode, systemClock, tcpTransport } from "../../../effects/mod.ts";
import { right } from "../../either.ts";

const [monitor, listen] = Deno.args;
const node = await startNode({
  ...{ id: 1, cluster: new Map([[1, "127.0.0.1:1"]]), monitor, storage: memoryStorage() },
  transport: tcpTransport({ listen: "127.0.0.1:0" }),
  stateMachine: kvStateMachine(memoryStore()),
});
const server = right(httpServer({ listen, node, clock: systemClock }));
for (let i = 0; i < 24; i++) {
  await fetch(`http://${listen}/raw/default/${i}`, { method: "PUT", body: new Uint8Array(1e6) });
}
console.log("ready");
await new Response(Deno.stdin.readable).text();
await server.close({ graceMs: 100 });
await node.close();
