// One host of `startHost` with default settings, on the example's files and WebSockets. See protocol.ts.
import { openFile } from "../../docs/examples/host/file_storage.ts";
import { keyValueMachine } from "../../docs/examples/host/machine.ts";
import { acceptPeer, portOf, sendToPeer } from "../../docs/examples/host/peers.ts";
import { startHost } from "../../effects/host/mod.ts";
import { answerRequests } from "./answer_requests.ts";

const id = Number(Deno.args[0]);
const directory = Deno.args[1];
for (const [i, address] of Deno.args[2].split(",").entries()) Deno.env.set(`PORT_${i + 1}`, address.split(":")[1]);
const host = await startHost({
  id,
  voters: [1, 2, 3],
  storage: await openFile(`${directory}/node.jsonl`, { isNew: [...Deno.readDirSync(directory)].length === 0 }),
  send: sendToPeer,
  // The commands are JSON, as in the other systems.
  machine: {
    initial: keyValueMachine.initial,
    stateCodec: keyValueMachine.stateCodec,
    apply: (pairs, [key, value]: [string, string]) => [pairs.set(key, value), pairs.size],
  },
});
Deno.serve({ hostname: "127.0.0.1", port: portOf(id), onListen() {} }, (request) => acceptPeer(request, host));

await answerRequests(() => host.node.role === "leader", host.propose);
