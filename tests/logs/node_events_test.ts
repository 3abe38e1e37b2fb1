// A user's own fold over the events of `readLog` repeats the recorded run.
import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS, type Node, step } from "../../core/mod.ts";
import { foldLog, type NodeEvent, readLog, recordLog, scanLog } from "../../effects/logs/public.ts";
import { left, right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { filePerNode, recordRun } from "./recorded_runs.ts";

function fold(events: readonly NodeEvent[]): ReadonlyMap<number, Node> {
  const nodes = new Map<number, Node>();
  for (const event of events) {
    nodes.set(event.node, event.type === "Started" ? event.state : step(nodes.get(event.node)!, event.message)[0]);
  }
  return nodes;
}

/** Takes the steps of `log` again, and records them with numbered lines. */
function withNumbers(log: string): string {
  const recorder = recordLog({ numbered: { id: "a" } });
  for (const { before, message } of right(scanLog(log))) recorder.step(before, message);
  return recorder.text();
}

landingTest("reduce with step gives the states of foldLog, across restarts, in any form of a recorded log", () => {
  for (const seed of [1, 2, 3]) {
    const recorded = recordRun(seed);
    const shared = recorded.shared.join("\n");
    const files = [...filePerNode(recorded).values()];
    assertGreater(right(readLog(shared)).filter(({ type }) => type === "Started").length, files.length);
    for (const log of [shared, files.join(""), ...files].flatMap((log) => [log, withNumbers(log)])) {
      const folded = fold(right(readLog(log)));
      assertEquals(folded, right(foldLog(log)));
      assertEquals(folded, new Map(right(scanLog(log)).map(({ after, node }) => [node, after])));
    }
  }
});

Deno.test("the file of one node has no events and no states for its peers", () => {
  const state = right(bootstrap({ id: 2, options: DEFAULT_OPTIONS }, [1, 2, 3]));
  const recorder = recordLog();
  recorder.step(state, { type: "Campaign" });
  assertEquals(right(readLog(recorder.text())), [
    { type: "Started", node: 2, state, line: 1 },
    { type: "Received", node: 2, message: { type: "Campaign" }, line: 2 },
  ]);
  assertEquals([...right(foldLog(recorder.text())).keys()], [2]);
});

Deno.test("the events of a handwritten log include all its nodes, and the reports of its instant disk", () => {
  const log = ['{"nodes":[1,2,3]}', '{"node":1,"type":"Campaign"}'];
  const events = right(readLog(log));
  assertEquals(events.map((event) => event.type === "Started" ? event.node : event.message.type), [
    1,
    2,
    3,
    "Campaign",
    "RequestVoteResponse",
  ]);
  assertEquals(fold(events), right(foldLog(log)));
});

Deno.test("readLog refuses an invalid line, and the log of another Raft", () => {
  assertMatch(left(readLog(['{"nodes":[1]}', '{"type":"Applied"}'])).message, /^log:2: /);
  assertMatch(left(readLog("msg_type:MsgHeartbeat to:2 from:1 term:4")).message, /another Raft .* checkLog/);
});
