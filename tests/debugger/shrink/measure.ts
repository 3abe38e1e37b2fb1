// Measures `shrink` on logs of about 100,000 lines, in which the example host makes a mistake only near the end:
//
//   deno run -A tests/debugger/shrink/measure.ts [SEED]
import { fileURLToPath } from "node:url";
import { checkFiles } from "../../logs/recorded_runs.ts";
import { EXAMPLE_MISTAKES, type ExampleMistake, hostThat, storm } from "../../logs/timed_runs.ts";
import { hostHintOf } from "./shrunk_logs.ts";

const CLI = fileURLToPath(new URL("../../../effects/cli.ts", import.meta.url));
const LINES = 100_000;

for (const mistake of Object.keys(EXAMPLE_MISTAKES) as ExampleMistake[]) {
  const hostClass = await hostThat(mistake);
  const statesDigests = mistake === "does not restore a snapshot";
  for (let seed = Number(Deno.args[0] ?? 1);; seed++) {
    const cluster = await storm(seed, { hostClass, correctLines: LINES, rounds: 12, statesDigests });
    const [report] = await checkFiles(cluster.filePerNode);
    const finding = report.violations.at(0)?.rule ?? hostHintOf(report)?.kind;
    if (finding === undefined) continue;

    const directory = await Deno.makeTempDir();
    await Deno.mkdir(`${directory}/logs`);
    for (const [name, text] of cluster.filePerNode) await Deno.writeTextFile(`${directory}/logs/${name}`, text);
    const script = 'TIMEFORMAT="%U %S"; time "$0" run -RW "$1" shrink "$2/logs" --out "$2/shrunk" --json 2> /dev/null';
    const { stderr, stdout } = await new Deno.Command("bash", { args: ["-c", script, Deno.execPath(), CLI, directory] })
      .output();
    const { lines, tries } = JSON.parse(new TextDecoder().decode(stdout));
    const seconds = new TextDecoder().decode(stderr).split(" ").reduce((sum, part) => sum + Number(part), 0);
    console.log(
      `${mistake} (seed ${seed}, ${finding}): ${cluster.shared.length} lines became ${lines}, ` +
        `in ${tries} tries and ${seconds.toFixed(1)} s of CPU time`,
    );
    await Deno.remove(directory, { recursive: true });
    break;
  }
}
