import { assertEquals } from "@std/assert";
import { spawnSync } from "node:child_process";
import { find } from "../examples/programs.ts";
import { runsReleaseTests } from "../support/tiers.ts";
import { servedJob } from "../runtime/status/served_job.ts";

const PROMTOOL = runsReleaseTests ? await find(["promtool"]) : undefined;
if (runsReleaseTests && PROMTOOL === undefined) console.warn("SKIPPED: the metrics and alert rules, without promtool.");

Deno.test("promtool accepts the metrics and the rules, and the job's alerts fire", { ignore: !PROMTOOL }, async () => {
  await using served = await servedJob(1);
  const metrics = await (await fetch(`http://${served.addresses[0]}/metrics`)).text();
  for (
    const [args, input] of [["check metrics", metrics], ["check rules ../../docs/deploy/alerts.yaml"], [
      "test rules job_alerts.yaml",
    ]]
  ) {
    const { status, stderr, stdout } = spawnSync(PROMTOOL!, args.split(" "), { cwd: import.meta.dirname, input });
    assertEquals(status, 0, `${args}: ${stdout}${stderr}`);
  }
});
