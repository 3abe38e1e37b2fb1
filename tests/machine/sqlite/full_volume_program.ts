// Fills the volume in its first argument twice, and deletes rows each time. It prints each phase after "=".
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import * as raft from "../../../effects/mod.ts";
import { sqliteMachineOf } from "../../../effects/machine/sqlite/mod.ts";
import { scripted, type Statement } from "./scripted.ts";

/** The node's own checkpoints and compactions may lift a rejection for a moment. */
const STEADY_REJECTIONS = 30;

const directory = process.argv[2];
const node = await raft.startNode({
  id: 1,
  cluster: { 1: "n1" },
  storage: raft.fileStorage(`${directory}/raft`),
  transport: raft.memoryNetwork(raft.systemClock, raft.seededRandom(1)).transport("n1"),
  stateMachine: sqliteMachineOf(
    scripted("create table notes (id integer primary key, tag integer, text text); create index tags on notes (tag)"),
    `${directory}/sqlite`,
  ),
});

/** Resolves with whether the command was accepted. */
async function send(statement: Statement): Promise<boolean> {
  const result = await node.propose([statement], { timeoutMs: 30_000 });
  if (result._tag === "Right") return true;
  if (result.left.type !== "Rejected" || result.left.reason !== "DiskFull") {
    throw new Error(JSON.stringify(result.left));
  }
  return false;
}

let count = 0;
async function insert(): Promise<boolean> {
  const text = "insert into notes (tag, text) values (?, ?)";
  const sent = Array.from({ length: 64 }, () => send([text, count++ * 7_919 % 100_003, "x".repeat(1_000)]));
  return (await Promise.all(sent)).includes(true);
}

for (let round = 0; round < 2; round++) {
  for (let rejections = 0; rejections < STEADY_REJECTIONS;) {
    rejections = await insert() ? 0 : rejections + 1;
    if (rejections > 0) await delay(100);
  }
  console.log("= full");
  if (await send(["delete from notes where id > 0"])) console.log("= a delete that cannot fit was accepted");
  for (let i = 0; i < 20; i++) {
    const isAccepted = await send(["delete from notes where id in (select id from notes order by id limit 2000)"]);
    if (!isAccepted) console.log("= a delete was rejected");
  }
  for (let attempt = 0; !await insert(); attempt++) {
    if (attempt === 300) throw new Error("Writes have not resumed.");
    await delay(100);
  }
  console.log("= resumed");
}
await node.close();
console.log(`= ${(await node.stopped).type}`);
