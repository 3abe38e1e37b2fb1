// Reports crashes and gaps in the recordings, for the overview of `raftfold explain`. A run is the part of a recording
// from one start of a node's process to its end. A jump is a change of state that no logged step explains.
import { groupBy } from "../../base/group_by.ts";
import { many } from "../../describe/describe.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import { formatSteps, type Narrator } from "../../describe/sentence.ts";
import { laterRun, runsOfNode } from "../timeline/index/runs.ts";
import type { NodeId } from "../../../core/entry.ts";

export function narrateRuns(timeline: Timeline, narrator: Narrator): void {
  const { nodes, runs } = timeline;
  const endsInJump = (run: TimelineRun): boolean =>
    run.end === "gap" && run.leftOut === 0 && !laterRun(timeline, run)?.followsMissing;
  const jumpsByNode = groupBy(runs.filter(endsInJump), ({ node }) => node);
  for (const [node, parts] of jumpsByNode) {
    const steps = parts.map(({ last }) => last);
    const text = `After ${formatSteps(steps)}, node ${node} continues in a state that its logged steps do not explain.`;
    narrator.say(0, text, steps);
  }
  for (const run of runs) if (!jumpsByNode.has(run.node)) narrateMissingSteps(timeline, run, narrator);
  for (const node of nodes) narrateCrashes(timeline, node, narrator);
}

/** Reports the steps before and after `run` that the recording lacks. */
function narrateMissingSteps({ runs }: Timeline, run: TimelineRun, narrator: Narrator): void {
  const { before, first, last, leftOut, node } = run;
  if (before > 0) {
    // A message log shows only that at least one step is missing.
    const start = before === 1 ? "while the node is already running" : `after its step ${before}`;
    narrator.say(0, `The recording of run ${run.run} of node ${node} begins ${start}.`);
  }
  if (run.followsMissing && runs.some((other) => other.node === node && other.first < first)) {
    narrator.say(0, `Files of the recording of node ${node} are missing before step ${first}.`, [first]);
  }
  if (run.isOutlived) {
    narrator.say(0, `Node ${node} ran again after step ${last}, but its recording ends there.`, [last]);
  }
  if (run.end === "gap" && leftOut > 0) {
    narrator.say(0, `The recorder of node ${node} left out ${many(leftOut, "step")} after step ${last}.`, [last]);
  }
}

/** A run without an end record has crashed only if another run follows it. */
function narrateCrashes(timeline: Timeline, node: NodeId, narrator: Narrator): void {
  const stops = runsOfNode(timeline, node).slice(0, -1).filter(({ end }) => end === "cut").map(({ last }) => last);
  if (stops.length === 0) return;
  const times = stops.length === 1 ? "" : ` ${many(stops.length, "time")}`;
  const when = stops.length === 1 ? "later" : "each time";
  narrator.say(0, `Node ${node} stopped abruptly${times}, after ${formatSteps(stops)}, and restarted ${when}.`, stops);
}
