// Measures what the option `archive` costs: `deno run -A tests/bench_peers/archive_cost.ts ENTRANCE CALLERS [ROUNDS]`.
//
// Two processes of the same program can differ by a tenth, so one process runs both clusters, which take turns. Every node of
// the second cluster writes an archive. The result is the median ratio of its rate, and of its CPU time per command.
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { ENTRANCES } from "./entrances.ts";

const WARM_UP_ROUNDS = 2;
const ROUND_MS = 2_000;
/** The last entries are archived a second later, which must not fall into the other cluster's round. */
const REST_MS = 1_100;

const [entrance, callers, rounds = "11"] = Deno.args;
const checkout = fileURLToPath(new URL("../..", import.meta.url));
const root = Deno.makeTempDirSync();
const value = "v".repeat(64);

const clusters = await Promise.all([false, true].map((archives, i) => {
  const directory = Deno.makeTempDirSync({ dir: root });
  return ENTRANCES[entrance]({ archives, checkout, directory, port: 24_200 + 10 * i });
}));

async function runRound(write: (typeof clusters)[number]): Promise<{ readonly rate: number; readonly cpu: number }> {
  const [before, start] = [process.cpuUsage(), performance.now()];
  let commands = 0;
  await Promise.all(Array.from({ length: Number(callers) }, async () => {
    while (performance.now() < start + ROUND_MS) await write(`key ${commands++ % 10_000}`, value);
  }));
  const rate = commands / (performance.now() - start);
  await delay(REST_MS);
  const { system, user } = process.cpuUsage(before);
  return { rate, cpu: (system + user) / commands };
}

const ratios = { rate: [] as number[], cpu: [] as number[] };
for (let round = -WARM_UP_ROUNDS; round < Number(rounds); round++) {
  const pair = [];
  for (const i of round % 2 === 0 ? [0, 1] : [1, 0]) pair[i] = await runRound(clusters[i]);
  if (round >= 0) {
    for (const figure of ["rate", "cpu"] as const) ratios[figure].push(pair[1][figure] / pair[0][figure]);
  }
}
for (const [figure, all] of Object.entries(ratios)) {
  const [min, median, max] = [0, all.length >> 1, -1].map((at) => all.sort((a, b) => a - b).at(at)?.toFixed(2));
  console.log(`${entrance}, ${callers} callers, ${figure}: ${median} (${min} to ${max})`);
}
Deno.removeSync(root, { recursive: true });
process.exit();
