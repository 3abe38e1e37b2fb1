/** What `explain` says about repairs, wiped volumes and later membership changes. */
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { explainFindings } from "../../../effects/debugger/explain/findings.ts";
import { findingsOf } from "../../../effects/debugger/findings/findings_of.ts";
import { openTimeline } from "../../../effects/debugger/timeline/open_timeline.ts";
import { orThrow } from "../../../effects/base/problem.ts";
import { RunRecording } from "../../../effects/testing/sim/batch/recording.ts";
import { Cluster } from "../../runtime/node/cluster.ts";
import { standInFor } from "./recorded.ts";
import { findingsWith, timelineWith } from "./simulated.ts";
import { tempDirectory } from "../../support/directory.ts";
import { landingTest } from "../../support/tiers.ts";

landingTest("a log repair is named, and is not taken for old data", async () => {
  const findings = findingsOf(await timelineWith([{ type: "corruptLogs", at: 1_500 }], { seconds: 5 }));
  assertEquals(findings.filter(({ cause }) => cause.type === "LostData"), []);
  const repairs = findings.filter(({ cause }) => cause.type === "Alert" && cause.what.includes("repaired its log"));
  assert(repairs.length > 0, JSON.stringify(findings));
  assertEquals(findings.filter(({ to }) => to === null), []);
});

landingTest("a lost quorum is judged by the voters of its time", async () => {
  const findings = await findingsWith([
    { type: "crashes", at: 1_000, node: 2, forMs: 2_000 },
    { type: "crashes", at: 1_000, node: 3, forMs: 2_000 },
    { type: "memberChanges", at: 5_000, node: 3, change: "remove" },
  ], { seconds: 7 });
  const losses = findings.flatMap(({ effects }) => effects).filter(({ type }) => type === "NoQuorum");
  assertEquals(losses, [{ type: "NoQuorum", unavailable: [2, 3] }]);
});

landingTest("wiped nodes that bootstrap again are a second cluster, and recover is not advised", async () => {
  const cluster = new Cluster(3);
  const recording = new RunRecording();
  recording.begin(cluster.clock);
  const run = async (ids: readonly number[]): Promise<void> => {
    for (const id of ids) await cluster.start(id, { recorder: recording.recorder(id) });
    if (ids.length === 2) await standInFor(cluster, 1);
    await cluster.clock.advance(6_000);
  };
  await run([1, 2, 3]);
  for (const id of [1, 2, 3]) await cluster.stop(id);
  for (const id of [2, 3]) cluster.storages.delete(id);
  await run([2, 3]);
  await run([1]);
  const folder = tempDirectory();
  try {
    await recording.copyTo(folder);
    const timeline = orThrow(await openTimeline([folder], { verify: false }));
    const text = explainFindings(timeline).map(({ text }) => text).join("\n");
    for (const id of [2, 3]) assertMatch(text, new RegExp(`in place of node ${id} .*second cluster`));
    assertMatch(text, /Next: If both clusters/);
    assertNotMatch(text, /MEMBER REMOVE|recover/);
  } finally {
    for (const id of [1, 2, 3]) await cluster.stop(id);
  }
});
