// Measures the CPU time, wall time and memory of `explain` on a long recording.
//
//     deno task bench:explain [steps]
import { ROOT } from "../../cli/replay/command_line.ts";
import { steadyCluster } from "../../recording/steady_cluster.ts";
import { sharedDirectory } from "../../support/directory.ts";
import { runDeno } from "../../support/process.ts";

const PROGRAM = `
  const began = performance.now();
  const { main } = await import("${ROOT}/effects/cli.ts");
  const { default: process } = await import("node:process");
  let first = "";
  await main(["explain", Deno.args[0]], { out: (line) => first ||= line, err: () => {}, terminal: false });
  const { user, system } = process.cpuUsage();
  const { maxRSS } = process.resourceUsage();
  console.log(\`\${first}\\n  \${((user + system) / 1e6).toFixed(1)} s of CPU, \${
    ((performance.now() - began) / 1000).toFixed(1)} s by the clock, at most \${Math.round(maxRSS / 1024)} MB\`);
`;

async function measure(steps: number, bytes: number): Promise<void> {
  const folder = sharedDirectory();
  for (const { id, segments } of await steadyCluster({ steps, bytes })) {
    await Deno.mkdir(`${folder}/${id}`);
    for (const { chunks, name } of segments) {
      await Deno.writeFile(`${folder}/${id}/${name}`, ReadableStream.from(chunks));
    }
  }
  const args = ["run", "-A", "--no-check", `--config=${ROOT}/deno.json`, "--ext=ts", "-", folder];
  const { stderr, stdout } = await runDeno(args, { input: PROGRAM });
  console.log(`${steps.toLocaleString("en")} steps, commands of ${bytes} bytes`);
  console.log(stdout + stderr);
}

if (import.meta.main) { for (const bytes of [64, 1_024]) await measure(Number(Deno.args[0] ?? 1_000_000), bytes); }
