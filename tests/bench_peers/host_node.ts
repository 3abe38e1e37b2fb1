// One host of `startHost` with default settings, on its file storage and the example's WebSockets. See protocol.ts.
import { keyValueMachine } from "../../docs/examples/host/machine.ts";
import { acceptPeer, portOf, sendToPeer } from "../../docs/examples/host/peers.ts";
import { openFileStorage } from "../../effects/host/file/mod.ts";
import { startHost } from "../../effects/host/mod.ts";
import { answerRequests } from "./answer_requests.ts";

const forward = Deno.args[0] === "--forward";
const [number, directory, addresses] = Deno.args.slice(forward ? 1 : 0);
const id = Number(number);
for (const [i, address] of addresses.split(",").entries()) Deno.env.set(`PORT_${i + 1}`, address.split(":")[1]);
const host = await startHost({
  id,
  voters: [1, 2, 3],
  storage: await openFileStorage(`${directory}/node.jsonl`, { isNew: [...Deno.readDirSync(directory)].length === 0 }),
  send: sendToPeer,
  forward,
  // The commands are JSON, as in the other systems.
  machine: {
    initial: keyValueMachine.initial,
    stateCodec: keyValueMachine.stateCodec,
    apply: (pairs, [key, value]: [string, string]) => [pairs.set(key, value), pairs.size],
  },
});
Deno.serve({ hostname: "127.0.0.1", port: portOf(id), onListen() {} }, (request) => acceptPeer(request, host));

await answerRequests(() => host.node.role === "leader", host.propose);
