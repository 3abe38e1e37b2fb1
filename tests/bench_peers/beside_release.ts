// Compares the throughput and the CPU time per command of two checkouts, through each entrance:
//
//   deno run -A tests/bench_peers/beside_release.ts OLD NEW [--entrances=a,b] [--loads=1,64,1024,64x10000,64+10] [--rounds=N]
//
// A load is a number of callers. `x10000` gives each command that many bytes, and `+10` gives the state that many MB.
// Each checkout gets one process, which runs three nodes with default settings, files and loopback sockets. The two take turns
// in short rounds, so that they meet the same load on the machine. A cell has two ratios of NEW to OLD, each the median over
// the rounds: that of the commands per second, and in parentheses that of the CPU time per command.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { ENTRANCES } from "./entrances.ts";

const WARM_UP_ROUNDS = 8;
const ROUND_MS = 300;

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    entrances: { type: "string", default: Object.keys(ENTRANCES).join() },
    loads: { type: "string", default: "1,64,1024,64x10000,1+10,64+10,1024+10" },
    rounds: { type: "string", default: "21" },
    port: { type: "string" },
  },
});

interface Round {
  readonly commandsPerMs: number;
  readonly cpuPerCommand: number;
}

/** Runs one round for each line of input, and prints its `Round`. */
async function runRounds(checkout: string, entrance: string, load: string, port: number) {
  const [, callers, bytes = "64", megabytes = "0"] = /^(\d+)(?:x(\d+))?(?:\+(\d+))?$/.exec(load)!;
  const directory = await Deno.makeTempDir();
  const write = await ENTRANCES[entrance]({ checkout, directory, port });
  const filler = "f".repeat(1_000);
  for (let n = 0; n < 1_000 * Number(megabytes); n += 100) {
    await Promise.all(Array.from({ length: 100 }, (_, i) => write(`filler ${n + i}`, filler)));
  }
  const value = "v".repeat(Number(bytes));
  for await (const _ of createInterface({ input: process.stdin })) {
    const before = process.cpuUsage();
    const start = performance.now();
    const end = start + ROUND_MS;
    let commands = 0;
    await Promise.all(Array.from({ length: Number(callers) }, async () => {
      while (performance.now() < end) await write(`key ${commands++ % 100}`, value);
    }));
    const { system, user } = process.cpuUsage(before);
    const commandsPerMs = commands / (performance.now() - start);
    console.log(JSON.stringify({ commandsPerMs, cpuPerCommand: (system + user) / commands } satisfies Round));
  }
  Deno.removeSync(directory, { recursive: true });
  process.exit();
}

function startProcess(checkout: string, entrance: string, load: string, port: number) {
  const script = [fileURLToPath(import.meta.url), checkout, `--entrances=${entrance}`, `--loads=${load}`];
  const child = spawn(process.execPath, ["run", "-qA", ...script, `--port=${port}`], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    async round(): Promise<Round> {
      child.stdin.write("\n");
      return JSON.parse((await lines.next()).value!);
    },
    end: () => (child.stdin.end(), once(child, "exit")),
  };
}

const median = (numbers: number[]) => numbers.toSorted((a, b) => a - b)[numbers.length >> 1];

async function compare(entrance: string, load: string): Promise<string> {
  const processes = positionals.map((checkout, i) => startProcess(resolve(checkout), entrance, load, 24_200 + 10 * i));
  const rounds: Round[][] = [];
  for (let round = -WARM_UP_ROUNDS; round < Number(values.rounds); round++) {
    const pair: Round[] = [];
    for (const i of round % 2 === 0 ? [0, 1] : [1, 0]) pair[i] = await processes[i].round();
    if (round >= 0) rounds.push(pair);
  }
  await Promise.all(processes.map(({ end }) => end()));
  const ratioOf = (figure: keyof Round) => median(rounds.map(([old, now]) => now[figure] / old[figure])).toFixed(2);
  return `${load}: ${ratioOf("commandsPerMs")} (${ratioOf("cpuPerCommand")})`;
}

if (values.port !== undefined) await runRounds(positionals[0], values.entrances, values.loads, Number(values.port));
for (const entrance of values.entrances.split(",")) {
  const cells = [];
  for (const load of values.loads.split(",")) cells.push(await compare(entrance, load));
  console.log([entrance, ...cells].join(" | "));
}
