// One raftfold node with default settings. Its `fileStorage` calls fsync for each batch. See protocol.ts.
import { mapMachine } from "../tools/bench/library_target.ts";
import { fileStorage, startNode, tcpTransport } from "../../mod.ts";
import { answerRequests } from "./answer_requests.ts";

const [id, directory, addresses] = [Number(Deno.args[0]), Deno.args[1], Deno.args[2].split(",")];
const node = await startNode({
  id,
  cluster: Object.fromEntries(addresses.map((address, i) => [i + 1, address])),
  transport: tcpTransport({ listen: addresses[id - 1] }),
  storage: fileStorage(directory),
  stateMachine: mapMachine(),
});

await answerRequests(() => node.status().role === "leader", (command) => node.propose(command));
