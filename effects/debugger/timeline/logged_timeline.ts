// The timeline of another implementation's log. No reducer runs: each step is a logged event (`logged_steps.ts`), and a
// node's state is what its own messages and status lines reveal (`logged_state.ts`).
import type { NodeId } from "../../../core/entry.ts";
import type { RoleName } from "../../../core/outbox.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { type CheckedGroup, hasFailed, type LogStory } from "../../logs/mod.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import { describeMessage } from "../../describe/describe.ts";
import { MARKS, type Timeline, type TimelineStep } from "./timeline.ts";
import { describeStatus, type KnownState, nodeOf, UNKNOWN_STATE } from "./logged_state.ts";
import { type LoggedStep, StepBuilder } from "./logged_steps.ts";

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

/** The groups of a log, with failed tests and violations first. */
export function groupsByRelevance({ groups }: LogStory): readonly CheckedGroup[] {
  const rank = ({ result, test }: CheckedGroup): number =>
    (test === null || hasFailed(test) ? 0 : 2) + (result.violations.length > 0 ? 0 : 1);
  return groups.toSorted((a, b) => rank(a) - rank(b));
}

/** The part of a log that belongs to one Go test, or to none. */
export interface TestStory extends LogStory {
  readonly test: CheckedGroup["test"];
}

/** Splits a log by test, the most relevant first. Each test has its own nodes, so it needs its own timeline. */
export function storiesByTest(story: LogStory): readonly TestStory[] {
  const tests = new Set(
    groupsByRelevance(story).filter(({ events }) => events.some(({ node }) => node !== 0)).map(({ test }) => test),
  );
  return [...tests].map((test) => ({ ...story, test, groups: story.groups.filter((group) => group.test === test) }));
}

function timelineOf({ byLine, byNode, steps }: StepBuilder, { describeLine, locate }: LogStory): LoggedTimeline {
  const nodes = [...byNode.keys()].sort((a, b) => a - b);
  const lanes = new Map(nodes.map((node, lane) => [node, lane]));
  const firstTime = steps.find(({ at }) => !Number.isNaN(at))?.at ?? NaN;
  const stepsOf = (node: NodeId): readonly LoggedStep[] => byNode.get(node) ?? [];
  const get = (number: number): LoggedStep => {
    if (steps[number - 1] === undefined) throw new RangeError(`step must be from 1 to ${steps.length}, got ${number}`);
    return steps[number - 1];
  };
  const knownBefore = ({ node, step }: LoggedStep): KnownState => stepsOf(node)[step - 2]?.known ?? UNKNOWN_STATE;
  const placeOf = ({ line }: LoggedStep) => ({ file: locate(line).file, at: locate(line).line, unit: "line" } as const);
  const marksOf = (step: LoggedStep): number => {
    const before = knownBefore(step);
    const after = step.known;
    return (before.role !== after.role || before.term !== after.term ? MARKS.role : 0) |
      (after.commit > before.commit ? MARKS.commit : 0) |
      (step.message.type === "InstallSnapshot" ? MARKS.snapshot : 0);
  };
  const byPlace = new Map<string, Map<number, number>>();
  for (const [logged, number] of byLine) {
    const { file, line } = locate(logged);
    byPlace.set(file, (byPlace.get(file) ?? new Map()).set(line, number));
  }
  const at = Float64Array.from(steps, ({ at }) => Number.isNaN(at) ? firstTime : at);
  return {
    nodes,
    length: steps.length,
    runs: nodes.map((node) => ({
      node,
      run: 1,
      before: 0,
      outbox: [],
      end: "cut",
      leftOut: 0,
      first: stepsOf(node)[0].number,
      last: stepsOf(node)[stepsOf(node).length - 1].number,
      state: nodeOf(node, UNKNOWN_STATE),
      place: placeOf(stepsOf(node)[0]),
    })),
    columns: {
      node: Uint16Array.from(steps, ({ node }) => lanes.get(node) ?? 0),
      message: Uint8Array.from(steps, ({ message }) => MESSAGE_TYPES.code(message.type)),
      cause: Int32Array.from(steps, ({ cause }) => cause ?? 0),
      at,
      role: Uint8Array.from(steps, ({ known }) => ROLES.indexOf(known.role)),
      term: Float64Array.from(steps, ({ known }) => known.term),
      commit: Float64Array.from(steps, ({ known }) => known.commit),
      marks: Uint8Array.from(steps, marksOf),
    },
    step: (number): TimelineStep => {
      const { cause, deliveries, message, node, step } = get(number);
      return {
        number,
        node,
        step,
        message,
        cause,
        deliveries,
        run: 1,
        place: placeOf(get(number)),
        at: Number.isNaN(at[number - 1]) ? null : at[number - 1],
        outbox: deliveries.flatMap(({ message }) => "to" in message ? [{ type: "Send", message } as const] : []),
      };
    },
    state: (number) =>
      new Map(nodes.map((node) => {
        const ofNode = stepsOf(node);
        return [
          node,
          nodeOf(node, ofNode[countUpTo(ofNode.length, (i) => ofNode[i].number, number) - 1]?.known ?? UNKNOWN_STATE),
        ];
      })),
    before: (number) => nodeOf(get(number).node, knownBefore(get(number))),
    after: (number) => nodeOf(get(number).node, get(number).known),
    find: (node, run, step) => run === 1 ? stepsOf(node)[step - 1]?.number ?? null : null,
    stepAt: (file, line) => byPlace.get(file)?.get(line) ?? null,
    lineOf: (number) => get(number).line,
    describeInput: (number) => {
      const { label, line, message } = get(number);
      return `${label ?? describeMessage(message)} (${describeLine(line)})`;
    },
    describeState: (number) => {
      const { commit, last, role, term, vote } = get(number).known;
      return describeStatus({ role, term, vote, ...last.index > 0 && { last }, ...commit > 0 && { commit } });
    },
  };
}

/** The step that delivers the message on `line`, or else the nearest earlier step, in the timeline of a single log. */
export function stepAtLine(timeline: Timeline, line: number): number {
  const last = Math.max(1, countUpTo(timeline.length, (i) => timeline.step(i + 1).place.at, line));
  for (let number = last; number > 0 && timeline.step(number).place.at === line; number--) {
    const { message } = timeline.step(number);
    if ("from" in message && message.from !== message.to) return number;
  }
  return last;
}

/** The same in the timeline of joined logs, whose lines are not in order. A line without a step gets the next one. */
export function stepAtPlace(timeline: Timeline, file: string, line: number): number {
  let found = 0;
  let foundLine = Infinity;
  for (let number = 1; number <= timeline.length && foundLine !== line; number++) {
    const { place } = timeline.step(number);
    if (place.file === file && place.at >= line && place.at < foundLine) {
      found = number;
      foundLine = place.at;
    }
  }
  return found;
}
