/** Explaining the leaders and in-flight writes of a time range. */
import { assertEquals } from "@std/assert";
import { linesOfSentences } from "../../../effects/debugger/public.ts";
import { explainRange } from "../../../effects/debugger/explain/time_range.ts";
import { writeLatenciesIn } from "../../../effects/debugger/timeline/index/commits.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { timelineOf } from "../stories/chaos.ts";
import { LEADER_PARTITIONED, runsIn, timelineIn } from "../stories/stories.ts";

/** The start time of the scenario. */
const BEGIN = Date.parse("2026-03-01T02:00:00.000Z");

function explanation(timeline: Timeline, from: number, to: number): readonly string[] {
  return linesOfSentences(explainRange(timeline, { from: BEGIN + from, to: BEGIN + to }, {}, { findings: [] }));
}

Deno.test("a write is in flight from its append until its index is committed", async () => {
  const timeline = await timelineIn(LEADER_PARTITIONED);
  const at = (from: number, to: number): readonly (readonly [number, number | null])[] =>
    writeLatenciesIn(timeline, { from: BEGIN + from, to: BEGIN + to }).map((
      { id, to },
    ) => [id.index, to && to - BEGIN]);
  assertEquals(at(0, 1000), [[2, 29], [3, 46], [4, 88], [5, 112]]);
  assertEquals(at(60, 70), [[4, 88]]); // appended before the range
  assertEquals(at(90, 100), []);
});

Deno.test("a time range lists its leaders and overwritten writes", async () => {
  const timeline = await timelineIn(LEADER_PARTITIONED);
  assertEquals(explanation(timeline, 0, 60), [
    "No problem was found in this time range.",
    "Node 1 led term 1 from 02:00:00.005 on.",
    "1 of 3 writes waited for more than 200 ms, or were not committed; the others took at most 9 ms each:",
    "  02:00:00.055 index 4: a command of 2 bytes. The write was discarded: entry 4/2 was committed at its index instead.",
  ]);
});

Deno.test("a leader without a recording is inferred from its followers", async () => {
  const [, , third] = runsIn(LEADER_PARTITIONED);
  assertEquals(explanation(await timelineOf(new Map([third])), 0, 60), [
    "No problem was found in this time range.",
    "Node 1 led term 1, according to its followers. Its writes are not recorded.",
    "No writes are recorded.",
  ]);
});
