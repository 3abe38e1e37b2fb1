/** `scanLog` returns the steps that the recorded nodes took. */
import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { step } from "../../core/mod.ts";
import { foldLog, Node, scanLog } from "../../effects/logs/public.ts";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { filePerNode, recordRun } from "./recorded_runs.ts";

const HEADER = '{"nodes":[1,2,3]}';

Deno.test("scanLog gives each step its line, time, node, message, states and outbox", () => {
  const lines = [HEADER, "", '{"node":2,"at":7,"message":{"type":"Campaign"}}'];
  const [first, ...reports] = right(scanLog(lines));
  assertEquals([first.line, first.at, first.node, first.followsRestart], [3, 7, 2, false]);
  assertEquals([first.before.role, first.message.type, first.after.role], ["follower", "Campaign", "candidate"]);
  assertEquals(first.outbox, step(first.before, first.message)[1]);
  assertEquals(new Set(reports.map(({ line }) => line)), new Set([3]));

  const text = lines.join("\n");
  for (const log of [text, new TextEncoder().encode(text)]) assertEquals(right(scanLog(log)), [first, ...reports]);
});

landingTest(
  "scanLog marks restarts, and ends in the states of foldLog, for a shared log and for concatenated ones",
  () => {
    const recorded = recordRun(1);
    const restarts = recorded.shared.filter((line) => line.includes('"state":')).length;
    assertGreater(restarts, 0);
    for (const log of [recorded.shared.join("\n"), [...filePerNode(recorded).values()].join("")]) {
      const [steps, lines] = [right(scanLog(log)), log.split("\n")];
      assertEquals(steps.filter(({ followsRestart }) => followsRestart).length, restarts);
      for (const { line, message } of steps) assertEquals(JSON.parse(lines[line - 1]).message.type, message.type);
      for (const [id, node] of right(foldLog(log))) {
        assertEquals(Node.encode(steps.findLast(({ node }) => node === id)!.after), Node.encode(node));
      }
    }
  },
);

Deno.test("scanLog names an invalid line", () => {
  const scanned = scanLog([HEADER, '{"node":1,"message":{"type":"Applied"}}']);
  assertMatch(E.isLeft(scanned) ? scanned.left.message : "", /line 2|:2\b/);
});
