/** `replay` and `export` describe a log as it is. */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS as options } from "../../core/mod.ts";
import { recordLog } from "../../effects/logs/public.ts";
import { run } from "../cli/replay/command_line.ts";
import { tempDirectory } from "../support/directory.ts";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { saved, sharedFile } from "./recorded_runs.ts";
import { hostThat, storm } from "./timed_runs.ts";

landingTest("a deposed leader fails its pending read, and does not reject the heartbeat", async () => {
  const lines = [
    '{"nodes":[1,2,3]}',
    '{"node":1,"message":{"type":"Campaign"}}',
    '{"type":"RequestVoteResponse","from":2,"to":1,"term":1,"granted":true}',
    '{"type":"AppendResponse","from":2,"to":1,"term":1,"index":1}',
    '{"node":1,"message":{"type":"ReadIndex","ticket":7}}',
    '{"type":"Heartbeat","from":2,"to":1,"term":2}',
  ];
  const { out } = await run("replay", saved(sharedFile(lines)));
  assertMatch(out, /line 6: node 1 fails its request with ticket 7/);
  assertNotMatch(out, /rejects Heartbeat/);
});

landingTest("the complete logs of a host that steps old states lack no steps", async () => {
  const { filePerNode } = await storm(1, { hostClass: await hostThat("steps a stale state after an await") });
  const { out } = await run("replay", saved(filePerNode));
  assertMatch(out, /host-rule-1\)/);
  assertNotMatch(out, /lacks some steps|Possibly this: This/);
});

landingTest("export keeps the names of logs that begin in a stored state", async () => {
  const files = [1, 2, 3].map((id) => {
    const log = recordLog();
    log.step({ ...right(bootstrap({ id, options }, [1, 2, 3])), term: 1 }, { type: "Tick", random: 0 });
    return [`n${id}.jsonl`, log.text()] as const;
  });
  const out = `${tempDirectory()}/exported`;
  assertEquals((await run("export", saved(new Map(files)), "--out", out)).code, 0);
  assertEquals(Array.from(Deno.readDirSync(out), ({ name }) => name).sort(), files.map(([name]) => name));
});
