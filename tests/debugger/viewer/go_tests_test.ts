/** The viewer shows the Go tests of a log one at a time. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { translateLogs } from "../../../effects/debugger/open/translate_log.ts";
import { buildLoggedTimeline } from "../../../effects/debugger/timeline/logged_timeline.ts";
import { storiesByTest } from "../../../effects/debugger/timeline/test_stories.ts";
import { inBrowser, serving } from "./browser.ts";
import { inFolder } from "../../support/directory.ts";
import { RELEASE, tieredTest } from "../../support/tiers.ts";

const STATE = "vote=0 elapsed=0 commit=0 last=1 log=[1/2] match=map[7:0 8:0]";
const FIELDS = "LogTerm:0 Index:0 Entries:[] Commit:0 Snapshot:<nil> Reject:false";
const LOG = [
  "=== RUN   TestUnaddressed",
  `raft-before id=7 role=StateFollower term=2 ${STATE} {MsgType:MsgHeartbeat To:0 From:0 Term:2 ${FIELDS}}`,
  `raft-sent id=7 {MsgType:MsgHeartbeatResponse To:0 From:7 Term:2 ${FIELDS}}`,
  `raft-after id=7 role=StateFollower term=2 ${STATE}`,
  "msg_type:MsgRequestVote to:7 from:8 term:3",
  "--- PASS: TestUnaddressed (0.00s)",
  "=== RUN   TestSplitVote",
  "msg_type:MsgRequestVote to:2 from:1 term:1",
  "msg_type:MsgRequestVoteResponse to:1 from:2 term:1",
  "msg_type:MsgRequestVote to:2 from:3 term:1",
  "msg_type:MsgRequestVoteResponse to:3 from:2 term:1",
  "--- FAIL: TestSplitVote (0.00s)",
];

Deno.test("each test has its own timeline, the failed one first, and a missing sender is not a node", async () => {
  const [{ story }] = await translateLogs([{ name: "log", open: () => [LOG] }]);
  assertEquals(storiesByTest(story).map((one) => [one.test?.name, buildLoggedTimeline(one).nodes]), [
    ["TestSplitVote", [1, 2, 3]],
    ["TestUnaddressed", [7, 8]],
  ]);
});

tieredTest({
  ...RELEASE,
  ...inBrowser("the page opens the failed test and switches to another", (page) =>
    inFolder(async (folder) => {
      await Deno.writeTextFile(`${folder}/test.log`, LOG.join("\n"));
      await serving([`${folder}/test.log`], async (url) => {
        await page.goto(url);
        await page.locator(".what", { hasText: "3 nodes" }).waitFor();
        assertStringIncludes(await page.locator(".safety").innerText(), "in TestSplitVote");
        await page.getByLabel("Test", { exact: true }).selectOption({ label: "TestUnaddressed (passed)" });
        await page.locator(".what", { hasText: "2 nodes" }).waitFor();
        assertEquals(await page.locator(".safety a").count(), 0, "the violation is not in this timeline");
        await page.goto("about:blank");
      });
    })),
});
