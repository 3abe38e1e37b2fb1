// The timeline of another implementation's log. No reducer runs: each step is a logged event (`logged_steps.ts`), and a
// node's state is what its own messages and status lines reveal (`logged_state.ts`).
import type { NodeId } from "../../../core/entry.ts";
import type { RoleName } from "../../../core/outbox.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import type { LogStory } from "../../logs/mod.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import { describeMessage } from "../../describe/describe.ts";
import { STEP_FLAGS, type Timeline, type TimelineColumns, type TimelineRun, type TimelineStep } from "./timeline.ts";
import { describeStatus, type KnownState, nodeOf, UNKNOWN_STATE } from "./logged_state.ts";
import { StepBuilder } from "./logged_steps.ts";
import type { LoggedStep } from "./logged_senders.ts";

export interface LoggedTimeline extends Timeline {
  /** The step of the event on a line, or null. */
  stepAt(file: string, line: number): number | null;
  /** The line of a step, as events number it. */
  lineOf(number: number): number;
  /** What the node received or reported in a step, and where the log says so. */
  describeInput(number: number): string;
  /** What the log shows of the node after a step. */
  describeState(number: number): string;
}

const ROLES: readonly RoleName[] = ["follower", "preCandidate", "candidate", "leader"];

export function buildLoggedTimeline(story: LogStory): LoggedTimeline {
  const builder = new StepBuilder();
  const events = story.groups.flatMap((group) => Array.from(group.events, (event) => ({ event, group })));
  // Groups can run side by side. Lines give their order unless the events were merged.
  const isInLineOrder = story.groups.every(({ events }) =>
    events.every(({ line }, i) => i === 0 || line >= events.get(i - 1).line)
  );
  if (isInLineOrder) events.sort((a, b) => a.event.line - b.event.line);
  for (const { event, group } of events) builder.take(event, group);
  return timelineOf(builder, story);
}

function timelineOf(builder: StepBuilder, story: LogStory): LoggedTimeline {
  const steps = new StepTable(builder);
  const columns = columnsOf(steps);
  const stepsByPlace = indexByPlace(builder.byLine, story);
  return {
    nodes: steps.nodes,
    length: steps.all.length,
    runs: steps.nodes.map((node) => onlyRunOf(steps.ofNode(node), story)),
    columns,
    step: (number) => timelineStepOf(steps.get(number), columns.at[number - 1], story),
    state: (number) => new Map(steps.nodes.map((node) => [node, nodeOf(node, steps.knownAt(node, number))])),
    before: (number) => nodeOf(steps.get(number).node, steps.knownBefore(steps.get(number))),
    after: (number) => nodeOf(steps.get(number).node, steps.get(number).known),
    find: (node, run, step) => run === 1 ? steps.ofNode(node)[step - 1]?.number ?? null : null,
    stepAt: (file, line) => stepsByPlace.get(file)?.get(line) ?? null,
    lineOf: (number) => steps.get(number).line,
    describeInput: (number) => {
      const { label, line, message } = steps.get(number);
      return `${label ?? describeMessage(message)} (${story.describeLine(line)})`;
    },
    describeState: (number) => describeKnown(steps.get(number).known),
  };
}

/** Looks up logged steps. A step's `number` counts all steps, and its `step` counts those of its node, both from 1. */
class StepTable {
  readonly all: readonly LoggedStep[];
  readonly nodes: readonly NodeId[];
  readonly #byNode: ReadonlyMap<NodeId, readonly LoggedStep[]>;

  constructor({ byNode, steps }: StepBuilder) {
    this.all = steps;
    this.nodes = [...byNode.keys()].sort((a, b) => a - b);
    this.#byNode = byNode;
  }

  get(number: number): LoggedStep {
    const step = this.all[number - 1];
    if (step === undefined) throw new RangeError(`step must be from 1 to ${this.all.length}, got ${number}`);
    return step;
  }

  ofNode(node: NodeId): readonly LoggedStep[] {
    return this.#byNode.get(node) ?? [];
  }

  knownBefore({ node, step }: LoggedStep): KnownState {
    return this.#knownAfter(node, step - 1);
  }

  /** The state of `node` after step `number`, which may be another node's step. */
  knownAt(node: NodeId, number: number): KnownState {
    const steps = this.ofNode(node);
    return this.#knownAfter(node, countUpTo(steps.length, (i) => steps[i].number, number));
  }

  #knownAfter(node: NodeId, stepCount: number): KnownState {
    return this.ofNode(node)[stepCount - 1]?.known ?? UNKNOWN_STATE;
  }
}

function columnsOf(table: StepTable): TimelineColumns {
  const { all: steps, nodes } = table;
  // Steps before the first timestamp get that timestamp. In a log without any, all times are NaN.
  const firstTime = steps.find(({ at }) => !Number.isNaN(at))?.at ?? NaN;
  return {
    node: Uint16Array.from(steps, ({ node }) => nodes.indexOf(node)),
    message: Uint8Array.from(steps, ({ message }) => MESSAGE_TYPES.code(message.type)),
    cause: Int32Array.from(steps, ({ cause }) => cause ?? 0),
    at: Float64Array.from(steps, ({ at }) => Number.isNaN(at) ? firstTime : at),
    role: Uint8Array.from(steps, ({ known }) => ROLES.indexOf(known.role)),
    term: Float64Array.from(steps, ({ known }) => known.term),
    commit: Float64Array.from(steps, ({ known }) => known.commit),
    flags: Uint8Array.from(steps, (step) => flagsOf(step, table.knownBefore(step))),
  };
}

function flagsOf({ known: after, message }: LoggedStep, before: KnownState): number {
  let flags = 0;
  if (before.role !== after.role || before.term !== after.term) flags |= STEP_FLAGS.role;
  if (after.commit > before.commit) flags |= STEP_FLAGS.commit;
  if (message.type === "InstallSnapshot") flags |= STEP_FLAGS.snapshot;
  return flags;
}

/** The step numbers by file and line. */
function indexByPlace(
  byLine: ReadonlyMap<number, number>,
  { locate }: LogStory,
): ReadonlyMap<string, ReadonlyMap<number, number>> {
  const byPlace = new Map<string, Map<number, number>>();
  for (const [logged, number] of byLine) {
    const { file, line } = locate(logged);
    byPlace.set(file, (byPlace.get(file) ?? new Map()).set(line, number));
  }
  return byPlace;
}

/** All steps of a node form one run, which has no end record. */
function onlyRunOf(steps: readonly LoggedStep[], story: LogStory): TimelineRun {
  const [first] = steps;
  return {
    node: first.node,
    run: 1,
    before: 0,
    outbox: [],
    end: "cut",
    leftOut: 0,
    first: first.number,
    last: steps[steps.length - 1].number,
    state: nodeOf(first.node, UNKNOWN_STATE),
    place: placeOf(first, story),
  };
}

function timelineStepOf(logged: LoggedStep, at: number, story: LogStory): TimelineStep {
  const { cause, deliveries, message, node, number, step } = logged;
  return {
    number,
    node,
    step,
    message,
    cause,
    deliveries,
    run: 1,
    place: placeOf(logged, story),
    at: Number.isNaN(at) ? null : at,
    outbox: deliveries.flatMap(({ message }) => "to" in message ? [{ type: "Send", message } as const] : []),
  };
}

function placeOf(step: LoggedStep, { locate }: LogStory): TimelineStep["place"] {
  const { file, line } = locate(step.line);
  return { file, at: line, unit: "line" };
}

/** Omits the last entry and the commit index while they are unknown. */
function describeKnown({ commit, last, role, term, vote }: KnownState): string {
  return describeStatus({ role, term, vote, ...last.index > 0 && { last }, ...commit > 0 && { commit } });
}
