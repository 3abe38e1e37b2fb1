import { assertEquals } from "@std/assert";
import { readRuns, runOf, stateAfter, stepsOf } from "../../effects/recording/run.ts";
import { linesOfRuns } from "../../effects/recording/write_run.ts";
import { placedRecordsOf, replayRecords } from "./records.ts";
import { readJsonLines } from "../../effects/recording/read_jsonl.ts";
import { record, recordsOn, singleNodeRun } from "../recording/node_runs.ts";
import { chaos } from "../debugger/stories/chaos.ts";
import { landingTest } from "../support/tiers.ts";

landingTest("runs round-trip through a recording and replay", async () => {
  for (const runs of chaos(3, 3).values()) {
    const lines = linesOfRuns(runs);
    const records = [];
    for await (const some of readJsonLines("run.jsonl", [lines])) records.push(...some);
    const { differences, summary } = await replayRecords([records]);
    assertEquals([differences, summary.runs], [[], runs.length]);
    assertEquals(linesOfRuns(await readRuns([records])), lines);
  }
});

landingTest("runs read from disk have the recorded inputs", async () => {
  const nodeRun = singleNodeRun({ commands: 300, compactEvery: 50 });
  const records = await recordsOn(await record([nodeRun, nodeRun], { segmentBytes: 4_000, keyframeEvery: 100 }));
  const runs = await readRuns([records]);
  assertEquals(runs.map(({ inputs }) => inputs.length), [nodeRun.steps.length, nodeRun.steps.length]);
  assertEquals(runs[1].inputs.map(({ message }) => message), nodeRun.steps.map(({ message }) => message));
  const { differences, summary } = await replayRecords([placedRecordsOf(runs, "written")]);
  assertEquals([differences, summary.runs, summary.steps], [[], 2, 2 * nodeRun.steps.length]);
});

Deno.test("the steps after a gap form a separate part, and are written after a gap", async () => {
  const nodeRun = singleNodeRun({ commands: 40 });
  const run = runOf(nodeRun.first, nodeRun.steps.map(({ message }) => message));
  const [head, tail] = [run.inputs.slice(0, 20), run.inputs.slice(50)];
  const rest = { ...run, node: stateAfter(run, 50), before: 50, inputs: tail };
  const records = placedRecordsOf([{ ...run, inputs: head }, rest], "gap");
  assertEquals(records.filter(({ record }) => record.type === "Gap").map(({ record }) => record), [
    { type: "Gap", before: 20, steps: 30 },
  ]);
  const { differences, summary } = await replayRecords([records]);
  assertEquals([differences, summary.leftOut, summary.steps], [[], 30, run.inputs.length - 30]);
  const again = await readRuns([records]);
  assertEquals(again.map(({ before, inputs }) => [before, inputs.length]), [[0, 20], [50, tail.length]]);
});

Deno.test("stateAfter returns the state that a step produced", () => {
  const nodeRun = singleNodeRun({ commands: 5 });
  const run = runOf(nodeRun.first, nodeRun.steps.map(({ message }) => message));
  assertEquals(stateAfter(run, 0), nodeRun.first);
  for (const { number, after } of stepsOf(run)) assertEquals(stateAfter(run, number).term, after.term);
  assertEquals([...stepsOf(run)].at(-1)?.after.applied, stateAfter(run, Infinity).applied);
});
