// Measures what the release of a machine with a large state costs: `deno run -A tests/machine/adapter/rollout_cost.ts [ROWS]`.
//
// Three processes with default options fill a `Map` (800,000 rows are 104 MB). They are then restarted one at a time with a
// version whose `migrate` copies every row, while a caller in each process writes. A pause is the time between two
// acknowledged writes of one caller.
import { spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import * as t from "io-ts";
import * as raft from "../../../mod.ts";

const IDS = [1, 2, 3];
const FIRST_PORT = 24_160;
const ROWS_PER_COMMAND = 1_000;
/** Long enough for the mark and the snapshot that follow a start or a switch. */
const SETTLE_MS = 15_000;

type Rows = Map<string, { balance: number }>;

/** A command opens that many accounts, and makes one deposit. */
function apply(rows: Rows, count: number): [Rows, number] {
  for (let n = rows.size, end = n + count; n < end; n++) {
    const row = {
      owner: `Customer ${n}`,
      email: `c${n}@example.com`,
      balance: 0,
      openedAt: 1.7e12 + n,
      tags: ["retail"],
    };
    rows.set(`acct-${n}`, JSON.parse(JSON.stringify(row)));
  }
  return [rows, ++rows.get("acct-0")!.balance];
}

const RULES = { commandCodec: raft.jsonCodec(t.number), apply, query: (rows: Rows) => rows.size };
const FIRST = raft.defineMachine({ ...RULES, version: 1, initial: new Map() as Rows });
const SECOND = raft.defineMachine({
  ...RULES,
  version: 2,
  previous: FIRST,
  migrate: (rows): Rows => new Map([...rows].map(([key, row]) => [key, { ...row, plan: "free" }])),
});

/** Runs one node, and answers each line of its input with one line of JSON. */
async function runNode(id: number, version: number, directory: string) {
  const cluster = Object.fromEntries(IDS.map((member) => [member, `127.0.0.1:${FIRST_PORT + member}`]));
  const node = await raft.startNode({
    id,
    cluster,
    storage: raft.fileStorage(`${directory}/${id}`),
    transport: raft.tcpTransport({ listen: cluster[id] }),
    stateMachine: raft.stateMachineOf(version === 1 ? FIRST : SECOND),
    logger: raft.textLogger(console.error, { level: process.env.LEVEL === "info" ? "info" : "error" }),
  });
  let pauseMs = 0;
  const write = async () => {
    for (let acknowledgedAt = performance.now();; await delay(10)) {
      if ((await node.propose(0))._tag === "Left") continue;
      pauseMs = Math.max(pauseMs, performance.now() - acknowledgedAt);
      acknowledgedAt = performance.now();
    }
  };
  for await (const line of createInterface({ input: process.stdin })) {
    if (line === "fill") await node.propose(ROWS_PER_COMMAND, { timeoutMs: 120_000 });
    if (line === "catchUp") await node.barrier({ timeoutMs: 120_000 });
    if (line === "compact") await node.compact();
    if (line === "write") void write();
    if (line === "close") await node.close();
    const { machine, role, term } = node.status();
    console.log(JSON.stringify({ machine, role, term, pauseMs, peakMiB: process.resourceUsage().maxRSS / 1_024 }));
  }
  process.exit();
}

function startProcess(id: number, version: number, directory: string) {
  const args = ["run", "-A", fileURLToPath(import.meta.url), "node", `${id}`, `${version}`, directory];
  const child = spawn(process.execPath, args, { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    async ask(request: string) {
      child.stdin.write(`${request}\n`);
      return JSON.parse((await lines.next()).value!);
    },
    async end() {
      child.stdin.end();
      if (child.exitCode === null) await once(child, "exit");
    },
  };
}

async function measure(rows: number) {
  const directory = await Deno.makeTempDir();
  const nodes = IDS.map((id) => startProcess(id, 1, directory));
  const askAll = (request: string) => Promise.all(nodes.map((node) => node.ask(request)));
  try {
    for (let filled = 0; filled < rows; filled += ROWS_PER_COMMAND) await nodes[0].ask("fill");
    await askAll("catchUp");
    for (const node of nodes) await node.ask("compact");
    const before = await askAll("write");
    let term = 0;
    for (const id of IDS) {
      await nodes[id - 1].ask("close");
      await nodes[id - 1].end();
      nodes[id - 1] = startProcess(id, 2, directory);
      await nodes[id - 1].ask("catchUp");
      ({ term } = await nodes[id - 1].ask("write"));
      // A rolling deploy waits until the node is ready.
      while ((await nodes[id - 1].ask("status")).machine.haltsDeploy) await delay(100);
    }
    while ((await askAll("status")).some(({ machine }) => machine.version < 2)) await delay(500);
    await delay(SETTLE_MS);
    console.table((await askAll("status")).map((after, i) => ({
      role: after.role,
      "longest pause, s": Math.round(after.pauseMs / 100) / 10,
      "MiB before": Math.round(before[i].peakMiB),
      "peak MiB": Math.round(after.peakMiB),
      "elections after the last restart": after.term - term,
    })));
  } finally {
    await Promise.all(nodes.map((node) => node.end()));
    await Deno.remove(directory, { recursive: true });
  }
}

const [first = "800000", id, version, directory] = Deno.args;
await (first === "node" ? runNode(Number(id), Number(version), directory) : measure(Number(first)));
