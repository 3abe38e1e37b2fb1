// Converts a fork to events and to per-node runs, so that it can be written as a message log or as recordings.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { EXACT_TIMES } from "../open/log_records.ts";
import { isEqual } from "../../logs/mod.ts";
import { type Input, type Run, runOf } from "../../recording/mod.ts";
import { MIN_UNIX_MS } from "../timeline/index/steps.ts";
import type { Timeline } from "../timeline/timeline.ts";
import type { ForkedStep, ForkedTimeline } from "./forked.ts";
import { eventsOfTimeline, nodeOf, type RunEvent, type StateEvent } from "./run_events.ts";

/**
 * Yields the recorded events up to the fork, followed by the forked ones.
 *
 * Callers use an event's `line` to look up the recorded step. So a forked step has the number of its recorded step until
 * the fork's first change, and `Infinity` from then on, when no recorded step corresponds to it.
 */
export function* eventsOfFork(timeline: Timeline, fork: ForkedTimeline): Generator<RunEvent> {
  const latest = new Map<NodeId, Node>();
  let at = timeline.length === 0 ? null : timeline.step(1).at;
  for (const event of eventsOfTimeline(timeline, fork.at)) {
    at = event.at ?? at;
    if (event.type === "step") latest.set(event.after.id, event.after);
    yield event;
  }
  const firstChange = Math.min(...fork.diverged.values());
  for (const [i, step] of fork.steps.entries()) {
    // A restart has no message. It has the time of the step after it.
    const timedStep = step.message === null ? fork.steps.at(i + 1)?.recorded ?? null : step.recorded;
    if (timedStep !== null) at = timeline.step(timedStep).at ?? at;
    const line = i < firstChange ? step.recorded ?? Infinity : Infinity;
    yield* eventsOfStep(timeline, step, latest.get(step.node), { line, at });
    latest.set(step.node, step.after);
  }
}

/** A step is preceded by its node's state, unless that is the `previous` state of the node. */
function* eventsOfStep(
  timeline: Timeline,
  { after, before, message, node, outbox }: ForkedStep,
  previous: Node | undefined,
  place: Pick<RunEvent, "at" | "line">,
): Generator<RunEvent> {
  if (message === null) {
    yield { type: "restart", ...place, state: after };
    return;
  }
  if (previous === undefined) {
    yield {
      type: "start",
      ...place,
      state: before,
      run: timeline.runs.find((run) => run.node === node),
    };
  } else if (previous !== before && !isEqual(previous, before)) yield { type: "jump", ...place, state: before };
  yield { type: "step", ...place, before, message, after, outbox };
}

/** A run under construction, or the part of one that follows a jump. */
interface RunBuilder {
  /** The state in which the run begins. */
  readonly node: Node;
  /** The number of the run among those of its node, from 1. */
  readonly run: number;
  /** The number of steps that the run has taken before `inputs`. */
  readonly before: number;
  /** The index up to which the node applies its log when it starts, or 0. */
  readonly applies: number;
  /** The start time in milliseconds, if it is known. */
  readonly began: number | null;
  readonly inputs: Input[];
}

/** Returns each node's runs: the recorded steps up to the fork, followed by the forked ones. */
export function runsOfFork(timeline: Timeline, fork: ForkedTimeline): ReadonlyMap<NodeId, readonly Run[]> {
  const runs = new Map<NodeId, RunBuilder[]>(timeline.runs.map(({ node }) => [node, []]));
  for (const event of eventsOfFork(timeline, fork)) {
    const builders = entryOf(runs, nodeOf(event), () => []);
    const run = builders.at(-1);
    if ("state" in event) builders.push(beginRun(event, run));
    else if (event.type === "step") {
      run?.inputs.push({ message: event.message, ms: Math.max(0, Math.round((event.at ?? 0) - (run.began ?? 0))) });
    }
  }

  // A node without any step still gets its first run.
  const at = timeline.length === 0 ? null : timeline.step(1).at;
  for (const run of timeline.runs) {
    const builders = entryOf(runs, run.node, () => []);
    if (builders.length === 0) builders.push(beginRun({ type: "start", line: 0, at, state: run.state, run }));
  }
  return new Map(
    [...runs].map(([id, builders]) => [id, builders.map((run, i) => finishRun(run, i + 1 < builders.length))]),
  );
}

function beginRun({ at, run, state: node, type }: StateEvent, previous?: RunBuilder): RunBuilder {
  if (type === "jump" && previous !== undefined) {
    const before = run?.before ?? previous.before + previous.inputs.length;
    return { ...previous, node, before, applies: 0, inputs: [] };
  }
  const applies = run === undefined
    ? startupAppliedIndex(node)
    : run.outbox.find((effect) => effect.type === "Apply")?.entries.at(-1)?.index ?? 0;
  return { node, run: (previous?.run ?? 0) + 1, before: run?.before ?? 0, applies, began: at, inputs: [] };
}

/** The index up to which a starting node applies its log, or 0. */
function startupAppliedIndex({ applied, commit }: Node): number {
  return commit > applied ? commit : 0;
}

function finishRun({ applies, before, began, inputs, node, run }: RunBuilder, hasNextRun: boolean): Run {
  const time = began !== null && began > MIN_UNIX_MS ? O.some(new Date(began).toISOString()) : O.none;
  const segment = { version: EXACT_TIMES, sequence: run, run, began: time };
  return { ...runOf(node, [], segment), applies, before, inputs, ended: !hasNextRun };
}
