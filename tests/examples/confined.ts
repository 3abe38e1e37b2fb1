// Starts one kind of node in the directory `data/app`, takes it over once, and prints "done". For `prompts_test.ts`.
import { fileStorage, replicate, runOnLeader, startJob, startNode, tcpTransport } from "../../mod.ts";
import { counter } from "./counter.ts";

const [use, address] = Deno.args;
const dataDir = "data/app";
const member = { id: 1, cluster: [address], dataDir, monitor: { listen: "127.0.0.1:0" } };

interface Handle {
  close(): Promise<unknown>;
}

/** Each calls `started` once it works. */
const USES: Readonly<Record<string, (started: () => void) => Handle | Promise<Handle>>> = {
  local: (started) => startJob({ local: "reports", dataDir, closeOnSignal: true }, started),
  cluster: (started) => startJob(member, started),
  runOnLeader: (started) => runOnLeader(member, started),
  replicate: (started) => replicate(member, (sum: number, by: number) => sum + by, 0, started),
  async startNode(started) {
    const parts = { storage: fileStorage(dataDir), transport: tcpTransport({ listen: address }) };
    const node = await startNode({ id: 1, cluster: { 1: address }, stateMachine: counter(), ...parts });
    await node.propose(1, { timeoutMs: 60_000 });
    await node.compact();
    started();
    return node;
  },
};

for (let round = 0; round < 2; round++) {
  const { promise, resolve } = Promise.withResolvers<void>();
  const handle = await USES[use](() => resolve());
  await promise;
  await new Promise((resolve) => setTimeout(resolve, 1_100)); // the checks that run every second
  await handle.close();
}
console.log("done");
