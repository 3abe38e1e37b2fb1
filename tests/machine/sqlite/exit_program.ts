// Applies one command to a machine in SQLite, and exits without closing its node.
import process from "node:process";
import { sqliteMachineOf } from "../../../effects/machine/sqlite/mod.ts";
import { fileStorage, memoryNetwork, startNode } from "../../../effects/mod.ts";
import { scripted } from "./scripted.ts";

const directory = process.argv[2];
const node = await startNode({
  id: 1,
  cluster: { 1: "n1" },
  storage: fileStorage(`${directory}/raft`),
  transport: memoryNetwork().transport("n1"),
  stateMachine: sqliteMachineOf(scripted(), `${directory}/sqlite`),
});
await node.propose([["insert into accounts values (1, 100)"]]);
await node.compact(); // commits
process.exit(0);
