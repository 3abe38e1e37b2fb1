// Divides the steps of a fork into runs, for `forked_view.ts`. The recorded runs are cut at the fork point and continued with
// the forked steps, and each restart in the fork begins a new run.
import type { NodeId } from "../../../core/entry.ts";
import type { ForkedStep, ForkedTimeline } from "../edit/fork_timeline.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import { findStep } from "../timeline/index/steps.ts";

export interface ForkedRuns {
  readonly runs: readonly TimelineRun[];
  /** The run number and per-run step number of each new step. */
  readonly positions: readonly { readonly run: number; readonly step: number }[];
}

/** A run under construction. */
interface OpenRun {
  readonly begun: Omit<TimelineRun, "last" | "end">;
  readonly end: TimelineRun["end"];
  first: number;
  last: number;
  steps: number;
}

export function forkedRuns(base: Timeline, { at, steps }: ForkedTimeline): ForkedRuns {
  const all = base.runs.filter(({ first }) => first <= at).map((run) => runUpTo(base, run, at));
  const newest = new Map(all.map((run) => [run.begun.node, run]));
  /** The restarts after which the node has taken no step yet. */
  const restarts = new Map<NodeId, ForkedStep>();
  const positions: { readonly run: number; readonly step: number }[] = [];
  for (const step of steps) {
    const { node } = step;
    if (step.message === null) {
      restarts.set(node, step);
      continue;
    }
    const number = at + positions.length + 1;
    let run = newest.get(node);
    if (run === undefined || restarts.has(node)) {
      run = beginRun(base, number, step, restarts.get(node) ?? null, run?.begun.run);
      all.push(run);
      newest.set(node, run);
      restarts.delete(node);
    }
    run.first ||= number; // it is 0 in a recorded run without steps
    run.last = number;
    run.steps++;
    positions.push({ run: run.begun.run, step: run.steps });
  }
  return { runs: all.map(({ begun, end, first, last }) => ({ ...begun, end, first, last })), positions };
}

function runUpTo(base: Timeline, run: TimelineRun, at: number): OpenRun {
  return { begun: run, end: run.end, first: run.first, last: Math.min(run.last, at), steps: stepsUpTo(base, run, at) };
}

/** The number of steps that a node has taken in its run, up to timeline step `at`. */
function stepsUpTo(base: Timeline, run: TimelineRun, at: number): number {
  const last = findStep(base, { ...run, last: Math.min(run.last, at), backwards: true });
  return last === null ? run.before : base.step(last).step;
}

/** Starts the run of a restarted node. It inherits its ending from the node's last recorded run. */
function beginRun(base: Timeline, number: number, first: ForkedStep, start: ForkedStep | null, before = 0): OpenRun {
  const { after: state, outbox } = start ?? { after: first.before, outbox: [] };
  const place = { file: "fork", at: number, unit: "line" } as const;
  const begun = { node: first.node, run: before + 1, before: 0, first: number, state, outbox, leftOut: 0, place };
  const end = base.runs.findLast(({ node }) => node === first.node)?.end ?? "cut";
  return { begun, end, first: number, last: number, steps: 0 };
}
