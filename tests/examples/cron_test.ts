// Runs the cron recipes as one process with a monthly schedule, which exceeds the range of a timer.
import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { tempDirectory } from "../support/directory.ts";
import { releaseTest } from "../support/tiers.ts";
import { runDeno } from "../support/process.ts";
import { readExamples, ROOT } from "./manual.ts";

/** Time passes only in `delay`, which overflows like a real timer. The process exits during its second report. */
const PRELUDE = `
  let [now, reports] = [Date.parse(Deno.args[0]), 0];
  const delay = async (ms) => void (now += ms < 2 ** 31 ? Math.max(ms, 86_400_000) : 1);
  const report = (tick) => {
    console.log(tick > now ? "early" : tick.toISOString().slice(5, 10));
    if (++reports === 2) Deno.exit();
  };`;

/** Starts a recipe on each date in turn, with the same data. Returns the month and day of each report. */
async function reportsOf(recipe: number, dates: readonly string[]): Promise<string[]> {
  const cwd = tempDirectory();
  const code = readExamples().filter(({ code }) => code.includes('"report for"'))[recipe].code
    .replace(/.*node:timers.*/, PRELUDE)
    .replace("@raftfold/raftfold", new URL("mod.ts", ROOT).href)
    .replace('"croner"', '"npm:croner@11.2.0"')
    .replace(/(const options =).*/, '$1 { id: 1, cluster: ["127.0.0.1:0"], dataDir: "data" };')
    .replace(/(const firstTick =).*/, "$1 now;")
    .replace("60_000", "30 * 86_400_000")
    .replace("*/5 * * * * *", "0 0 1 * *")
    .replace('console.log("report for",', "report(")
    .replaceAll("Date.now()", "now");
  Deno.writeTextFileSync(`${cwd}/main.ts`, code);
  const flags = ["-A", "--no-config", "--import-map", fileURLToPath(new URL("import_map.json", ROOT))];
  const reports: string[] = [];
  for (const date of dates) {
    const { code, stderr, stdout } = await runDeno(["run", ...flags, "main.ts", date], { cwd });
    assertEquals(code, 0, stderr);
    reports.push(...stdout.trim().split("\n"));
  }
  return reports;
}

releaseTest("the at-least-once recipe waits for each tick, repeats an interrupted one and catches up", async () => {
  assertEquals(await reportsOf(0, ["2030-01-01", "2030-06-15"]), ["01-01", "01-31", "01-31", "03-02"]);
});

releaseTest("the at-most-once recipe repeats no tick if the clock is behind, and skips missed ones", async () => {
  const reports = await reportsOf(1, ["2030-01-01", "2030-02-28", "2030-08-15"]);
  assertEquals(reports, ["02-01", "03-01", "04-01", "05-01", "09-01", "10-01"]);
});
