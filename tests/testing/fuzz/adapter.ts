// A program for `fuzz`. Its argument is a bug of its Raft, or what it does wrong at its first message.
import { createInterface } from "node:readline";
import process from "node:process";
import { seededRandom } from "../../../effects/base/random/random.ts";
import type { CompactingNode, RaftHost } from "../../../effects/testing/fuzz/host.ts";
import { type Habits, withMessages } from "./paper_raft.ts";

const [bug] = Deno.args;
const nodes: CompactingNode[] = [];
let answer: { send: { to: number; message: object }[]; apply: object[]; store?: unknown; snapshots?: true };
let now = 0;

for await (const line of createInterface({ input: process.stdin })) {
  const event = JSON.parse(line);
  answer = { send: [], apply: [] };
  now = event.now;
  if (bug === "refuses four nodes" && event.peers?.length === 3) {
    console.log(JSON.stringify({ error: "the number of nodes must be odd" }));
    continue;
  }
  if (event.type === "start") {
    nodes[event.node] = withMessages({ bug } as Habits)({
      id: event.node,
      peers: event.peers,
      random: seededRandom(event.seed).next,
      clock: { now: () => now },
      store: { get: (_) => event.store, set: (_, value) => void (answer.store = value) },
      send: (to, message) => void answer.send.push({ to, message: message as object }),
      apply: (index, command) => void answer.apply.push({ index, command }),
    } as RaftHost);
  }
  if (event.type === "start" && bug === "compacts") answer.snapshots = true;
  if (event.type === "start" && now === 0) console.error(`first start of node ${event.node}`);
  if (event.type === "compact") nodes[event.node].compact(event.index, event.snapshot);
  if (event.type === "tick") nodes[event.node].tick?.();
  if (event.type === "propose") await Promise.try(() => nodes[event.node].propose(event.command)).catch(() => {});
  if (event.type === "receive") {
    if (bug === "hangs") continue;
    if (bug === "panics") console.log("--- FAIL: TestFuzz");
    if (bug === "exits" || bug === "panics") throw new Error("out of range");
    if (bug === "chats") console.log("got a message");
    nodes[event.node].receive(event.message, event.from);
  }
  if (bug === "votes twice") answer.send.forEach((one) => Object.assign(one.message, { noise: Math.random() }));
  console.log(JSON.stringify(answer));
}
