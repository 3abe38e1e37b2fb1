// Runs one of three nodes with the handwritten machine of docs/guides/extending.md, which `.ci/installing` saves as stock.ts.
import process from "node:process";
import { fileStorage, startNode, tcpTransport } from "@raftfold/raftfold";
import { stock } from "./stock.ts";

const id = Number(process.argv[2]);
const node = await startNode({
  id,
  cluster: { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" },
  storage: fileStorage(`data/${id}/raft`),
  transport: tcpTransport({ listen: `127.0.0.1:${7000 + id}` }),
  stateMachine: stock(),
});
const reply = await node.propose({ item: "bolt", count: 3 }, { timeoutMs: 60_000 });
console.log(reply._tag === "Right" ? `${reply.right} bolts are left` : reply.left);
process.on("SIGINT", () => void node.close());
await node.stopped;
