// Measures `replay` on generated logs, with GNU time: `deno run -A tests/checks/measure.ts LINES [FORMAT…]`.
// The formats are those of `large_logs.ts`. Default: all of them.
import { fileURLToPath } from "node:url";
import { LARGE_FORMATS, largeLog } from "./large_logs.ts";
import { runProcess } from "../support/process.ts";

const CLI = fileURLToPath(new URL("../../effects/cli.ts", import.meta.url));

const [count = "100000", ...formats] = Deno.args;

for (const format of formats.length > 0 ? formats : LARGE_FORMATS) {
  const file = await Deno.makeTempFile();
  await Deno.writeTextFile(file, [...largeLog(format, Number(count))].join("\n"));
  const args = ["-f", "%U %S %M", Deno.execPath(), "run", "-R", CLI, "replay", file];
  const { stderr, stdout } = await runProcess("/usr/bin/time", args);
  await Deno.remove(file);
  const [user, system, kibibytes] = stderr.trim().split(/\s/).slice(-3).map(Number);
  console.log(`${format}: ${(user + system).toFixed(1)} s CPU, ${Math.round(kibibytes * 1024 / 1e6)} MB peak RSS`);
  // The figures count only if the log was understood.
  for (const line of stdout.split("\n")) {
    if (/Checked|skipped|violation/.test(line)) console.log(`  ${line.trim()}`);
  }
}
