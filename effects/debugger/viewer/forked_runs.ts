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
  const all: OpenRun[] = [];
  const newest = new Map<NodeId, OpenRun>();
  for (const run of base.runs) {
    if (run.first > at) continue;
    const openRun = {
      begun: run,
      end: run.end,
      first: run.first,
      last: Math.min(run.last, at),
      steps: stepsUpTo(base, run, at),
    };
    all.push(openRun);
    newest.set(run.node, openRun);
  }
  const restarts = new Map<NodeId, ForkedStep>();
  const positions: { readonly run: number; readonly step: number }[] = [];
  for (const step of steps) {
    if (step.message === null) restarts.set(step.node, step);
    else {
      const known = restarts.has(step.node) ? undefined : newest.get(step.node);
      const number = at + positions.length + 1;
      const openRun = known ??
        beginRun(base, number, step, restarts.get(step.node) ?? null, newest.get(step.node)?.begun.run);
      if (known === undefined) all.push(openRun);
      newest.set(step.node, openRun);
      restarts.delete(step.node);
      openRun.first ||= number;
      openRun.last = number;
      positions.push({ run: openRun.begun.run, step: ++openRun.steps });
    }
  }
  return { runs: all.map(({ begun, end, first, last }) => ({ ...begun, end, first, last })), positions };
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
