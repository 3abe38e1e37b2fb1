// A run of a cluster as a sequence of events. Forks, scripts, `shrink` and `export` all start from this one form, whether
// the run comes from a timeline or from a message log.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import {
  type AppliedCommand,
  type DiskMode,
  type Events,
  kindOfState,
  LogFold,
  type LogStep,
  PATIENT_TICK,
  type StateKind,
} from "../../logs/mod.ts";
import type { Reducer } from "../../recording/mod.ts";
import { jumpsOf } from "../timeline/packed_timeline.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";

/** In the events of a timeline, `line` is the number of the step. */
export interface StepEvent extends LogStep {
  readonly type: "step";
}

/** A node's first state, its state after a restart, or a jump: a change of state that no step explains. */
export interface StateEvent extends Pick<LogStep, "at" | "line"> {
  readonly type: Exclude<StateKind, "same">;
  readonly state: Node;
  /** Whether the node was already running, and the log lacks its steps before this state. */
  readonly isRepeated?: boolean | undefined;
  /** The run, or the part of one, that begins in this state. */
  readonly run?: TimelineRun | undefined;
}

/** A line `raftfold: applied`. */
export interface AppliedEvent extends Pick<LogStep, "at" | "line"> {
  readonly type: "applied";
  readonly applied: AppliedCommand;
}

export type RunEvent = StepEvent | StateEvent | AppliedEvent;

export function nodeOf(event: RunEvent): NodeId {
  if (event.type === "step") return event.after.id;
  return event.type === "applied" ? event.applied.node : event.state.id;
}

/** Offsets in lines that order an event between two steps: a state before its step, and a tick after that state. */
const STATE_OFFSET = -0.5;
const FINAL_TICK_OFFSET = 0.25;

/** Appends a tick for each node whose last event is a restart or a jump, because a log shows a state only with a step. */
export function withFinalTicks(events: readonly RunEvent[], reducer: Reducer): readonly RunEvent[] {
  const lastEvents = new Map<NodeId, RunEvent>();
  for (const event of events) if (event.type !== "applied") lastEvents.set(nodeOf(event), event);

  const ticks: StepEvent[] = [];
  for (const event of lastEvents.values()) {
    if (event.type !== "restart" && event.type !== "jump") continue;
    const { at, line, state: before } = event;
    const [after, outbox] = reducer(before, PATIENT_TICK);
    ticks.push({ type: "step", line: line + FINAL_TICK_OFFSET, at, before, message: PATIENT_TICK, after, outbox });
  }
  return events.concat(ticks);
}

/** The events of a timeline up to its step `last`. */
export function* eventsOfTimeline(timeline: Timeline, last: number = timeline.length): Generator<RunEvent> {
  const runs = new Map(timeline.runs.map((run) => [run.first, run]));
  const jumps = new Set(jumpsOf(timeline));
  const latest = new Map<NodeId, TimelineRun>();
  for (let line = 1; line <= last; line++) {
    const { at, message, node, outbox } = timeline.step(line);
    const before = timeline.before(line);
    const run = runs.get(line);
    if (run !== undefined || jumps.has(line)) {
      const type = run === undefined ? "jump" : kindOfRun(latest.get(node), run);
      yield { type, line: line + STATE_OFFSET, at, state: before, run };
      if (run !== undefined) latest.set(node, run);
    }
    yield { type: "step", line, at, before, message, after: timeline.after(line), outbox };
  }
}

/** `previous` is the run of the same node before it. After a gap, the same process continues. */
export function kindOfRun(previous: TimelineRun | undefined, { run }: TimelineRun): StateEvent["type"] {
  if (previous === undefined) return "start";
  return previous.end === "gap" && previous.run === run ? "jump" : "restart";
}

/** The number of events between two calls of `checkMemory`. */
export const EVENTS_PER_CHECK = 1_024;

/** The events of a native message log. `checkMemory` is called regularly, for callers that keep them. */
export function* eventsOfLog(events: Events, disk: DiskMode, checkMemory?: () => void): Generator<RunEvent> {
  const fold = new LogFold(disk);
  const stepped = new Set<NodeId>();
  let count = 0;
  for (const event of events) {
    count++;
    if (count % EVENTS_PER_CHECK === 0) checkMemory?.();
    const { at, happened, line, node } = event;
    if (happened.kind === "applied") yield { type: "applied", line, at, applied: happened.applied };
    if (happened.kind === "state") {
      const type = kindOfState(stepped.has(node) ? fold.nodes.get(node) : undefined, happened);
      if (type !== "same") yield { type, line, at, state: happened.state, isRepeated: happened.isRepeated };
    }
    for (const step of fold.take(event)) {
      stepped.add(node);
      yield { type: "step", ...step };
    }
  }
}
