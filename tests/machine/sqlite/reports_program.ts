// Aborts four reports that nothing but the end of their process can stop, and then asks for a fifth. It runs in every runtime,
// in an empty directory. With the argument `die`, it is killed during a report instead.
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import * as raft from "../../../effects/mod.ts";
import { sqliteMachineOf } from "../../../effects/machine/sqlite/mod.ts";
import { scripted } from "./scripted.ts";

const endless = "with recursive n(i) as (select 1 union all select i + 1 from n) select count(*) from n";
const machine = sqliteMachineOf(scripted(`create view endless as ${endless}`), "sqlite");
const node = await raft.startNode({
  id: 1,
  cluster: { 1: "n1" },
  storage: raft.fileStorage("raft"),
  transport: raft.memoryNetwork(raft.systemClock, raft.seededRandom(1)).transport("n1"),
  stateMachine: machine,
  logger: { log: (level, message) => level === "warn" && message.includes("report") && console.log(message) },
});
while (node.status().machine?.version !== 1) await delay(20);

async function show(text: string, signal?: AbortSignal): Promise<string> {
  const result = await machine.report(node, text, { signal });
  if (result._tag === "Left") return Object(result.left).reason;
  return result.right.flatMap(Object.values).map((value) => `${value.constructor.name} ${value}`).join();
}

const VALUES = "select 9007199254740993, x'0102', 'a'";
console.log(await Promise.all([1, 2, 3, 4].map(() => show(VALUES))).then(([first]) => first));
const stop = new AbortController();
const reports = [1, 2, 3, 4].map(() => show("select * from endless", stop.signal));
await delay(500);
if (process.argv[2] === "die") process.kill(process.pid, "SIGKILL");
stop.abort();
console.log(...await Promise.all(reports));
const hasProcesses = process.argv[2] !== "threads";
console.log(await show("select 5", hasProcesses ? undefined : AbortSignal.timeout(500)));
if (!hasProcesses) process.exit(0);
await node.close();
