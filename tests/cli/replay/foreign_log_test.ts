/** `explain` and the viewer's timeline say only what another implementation's log shows. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { replayLogs } from "../../../effects/logs/read_log.ts";
import { buildLoggedTimeline } from "../../../effects/debugger/timeline/logged_timeline.ts";
import { eventsOf } from "../../../effects/debugger/viewer/events.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { elect, goTest, kv, staleVote } from "../../logs/tinykv_lines.ts";
import { ROOT, run } from "./command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { landingTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

const TESTS = [
  ...goTest("TestA", "PASS", ...elect(3, 1, [0, 0], [1, 2])),
  ...goTest("TestB", "FAIL", ...staleVote([0, 0]), kv("Heartbeat", "3>2", 2)),
];

async function withFiles(
  files: readonly (readonly string[])[],
  body: (paths: readonly string[]) => Promise<void>,
): Promise<void> {
  const folder = tempDirectory();
  for (const [i, lines] of files.entries()) await Deno.writeTextFile(`${folder}/${i + 1}.log`, lines.join("\n"));
  await body(files.map((_, i) => `${folder}/${i + 1}.log`));
}

landingTest(
  "explain narrates the logged election, although the reducer would refuse its vote",
  () =>
    withFiles([TESTS], async ([log]) => {
      const { out } = await run("explain", log, "--run", "TestB", "--term", "2");
      assertEquals(out.slice(out.indexOf("Leadership")).trimEnd().split("\n"), [
        "Leadership",
        "  Term 2",
        "    Node 3 campaigns, with last entry 1/1 (line 33).",
        "      Node 2 grants node 3 its vote (line 34).",
        "    Node 3 acts as leader (line 35).",
      ]);
      assertStringIncludes((await run("explain", log, "--key", "x")).out, "announces that it is committed (line 32).");
      assertStringIncludes((await run("explain", log, "--step", "2")).out, "RequestVote from 3, term 1");
      const failures = [["--run", "TestC"], ["--ticket", "1"], ["--index", "9"], ["--term", "9"]];
      for (const [i, args] of failures.entries()) {
        assertEquals((await run("explain", log, ...args)).code, i < 2 ? 2 : 1);
      }
    }),
);

test("explain and replay merge one file per node, and explain refuses two runs", async () => {
  const lines = staleVote([5, 5]);
  await withFiles([1, 2, 3].map((id) => lines.filter((line) => line.includes(` To:${id} `))), async (paths) => {
    assertStringIncludes((await run("explain", ...paths)).out, `Node 2 grants node 3 its vote (${paths[2]}:4).`);
    const { violations: [{ file, line }] } = JSON.parse((await run("replay", "--json", ...paths)).out);
    assertEquals([file, line], [paths[2], 4]);
    assertStringIncludes((await run("explain", paths[0], paths[0])).err, "not the logs of different nodes");
  });
});

test("the TinyKV guide shows what replay prints for its failing test", async () => {
  const guide = await Deno.readTextFile(`${ROOT}/docs/guides/tinykv.md`);
  const [, file, shown] = /^\$ deno task replay (\S+)\n…\n([^`]+)```/m.exec(guide) ?? [];
  const { code, out } = await run("replay", `${ROOT}/${file}`);
  assertEquals(code, 1);
  for (const part of shown.split(/…|\n/)) assertStringIncludes(out, part.trim());
});

Deno.test("the logged timeline has an arrow for every message, and no restart between tests", async () => {
  const [{ report, story }] = await replayLogs([{ name: "log", open: () => [TESTS] }]);
  const timeline = buildLoggedTimeline(story);
  for (let number = 1; number <= timeline.length; number++) {
    const { cause, message } = timeline.step(number);
    if ("from" in message) assertEquals(timeline.step(cause!).node, message.from);
  }
  const { cause } = timeline.step(timeline.stepAt("log", report.violations[0].line)!);
  assertEquals(timeline.describeInput(cause!), "RequestVote from 3, term 2, log to 1/1 (line 33)");
  assertEquals(eventsOf(timeline).map(({ text }) => text).filter((text) => !/votes|steps down/.test(text)), [
    "Node 3 leads term 1",
    "Node 1 leads term 1",
    "Node 3 leads term 2",
  ]);
});

test("replay names the logs that it skips in a directory with a log in raftfold's format", () =>
  withFiles([TESTS], async ([log]) => {
    const folder = log.slice(0, -"/1.log".length);
    assertEquals((await run("replay", folder)).err.includes("not checked"), false);
    await Deno.writeTextFile(`${folder}/own.jsonl`, '{"nodes":[1,2,3]}\n{"node":1,"message":{"type":"Campaign"}}\n');
    assertStringIncludes((await run("replay", folder)).err, "1.log was not checked: it is in another format");
  }));
