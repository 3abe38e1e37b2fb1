// Computes a fork's runs. Runs from the shared history continue, and each restart begins a new one.
import type { NodeId } from "../../../core/entry.ts";
import type { ForkedStep, ForkedTimeline } from "../edit/fork_timeline.ts";
import { findStep } from "../timeline/index/steps.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";

export interface ForkedRuns {
  readonly runs: readonly TimelineRun[];
  /** The run number and per-run step number of each new step. */
  readonly positions: readonly { readonly run: number; readonly step: number }[];
}

/** A run under construction. */
interface OpenRun {
  readonly begun: Omit<TimelineRun, "last" | "end">;
  readonly end: TimelineRun["end"];
  last: number;
  steps: number;
}

/** The runs of a fork of `base`. */
export function forkedRuns(base: Timeline, { at, steps }: ForkedTimeline): ForkedRuns {
  const all: OpenRun[] = [];
  const newest = new Map<NodeId, OpenRun>();
  for (const run of base.runs) {
    if (run.first > at) continue;
    const growing = { begun: run, end: run.end, last: Math.min(run.last, at), steps: stepsUpTo(base, run, at) };
    all.push(growing);
    newest.set(run.node, growing);
  }
  const again = new Map<NodeId, ForkedStep>();
  const positions: { readonly run: number; readonly step: number }[] = [];
  for (const step of steps) {
    if (step.message === null) again.set(step.node, step);
    else {
      const known = again.has(step.node) ? undefined : newest.get(step.node);
      const number = at + positions.length + 1;
      const growing = known ??
        beginRun(base, number, step, again.get(step.node) ?? null, newest.get(step.node)?.begun.run);
      if (known === undefined) all.push(growing);
      newest.set(step.node, growing);
      again.delete(step.node);
      growing.last = number;
      positions.push({ run: growing.begun.run, step: ++growing.steps });
    }
  }
  return { runs: all.map(({ begun, end, last }) => ({ ...begun, end, last })), positions };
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
  return { begun, end, last: number, steps: 0 };
}
