// The index answers questions about a timeline: who was up (`runs.ts`), who led (`leaders.ts`, `elections.ts`), and what
// became of a request (`requests.ts`, `reads.ts`, `commits.ts`, `entry_history.ts`). Views query it and derive nothing
// themselves, so they cannot disagree.
//
// This file selects steps by the timeline's columns, which needs no replay. Steps are numbered from 1, so the columns have the
// values of step `n` at position `n - 1`.
import type { NodeId } from "../../../../core/entry.ts";
import type { Message } from "../../../../core/message.ts";
import type { RoleName } from "../../../../core/outbox.ts";
import type { Span } from "../../../runtime/diagnosis/span.ts";
import { MESSAGE_TYPES } from "../../../wire/message_table.ts";
import { ROLE_NAMES } from "../../../wire/names.ts";
import { countUpTo } from "../../../base/collections/binary_search.ts";
import type { Timeline } from "../timeline.ts";

/** The parts of a timeline that need no replay. */
export type TimelineOutline = Pick<Timeline, "columns" | "disruptions" | "evidence" | "length" | "nodes" | "runs">;

/** Caches the result of `derive` for each timeline. */
export function oncePerTimeline<T extends TimelineOutline, A>(derive: (timeline: T) => A): (timeline: T) => A {
  const results = new WeakMap<T, A>();
  return (timeline) => {
    const result = results.get(timeline) ?? derive(timeline);
    results.set(timeline, result);
    return result;
  };
}

/** An inclusive range of step numbers. */
export interface StepRange {
  readonly first: number;
  readonly last: number;
}

/** Conditions that a step must all meet. */
export interface StepFilter extends Partial<StepRange> {
  readonly node?: NodeId | undefined;
  /** The step's message has one of these types. */
  readonly types?: readonly Message["type"][] | undefined;
  /** The step has one of these {@linkcode STEP_FLAGS}. */
  readonly flags?: number | undefined;
  /** The node's role after the step. */
  readonly role?: RoleName;
  /** Yields the latest step first. */
  readonly backwards?: boolean;
}

/** Yields the numbers of the steps that match `filter`. */
export function* stepsWhere({ columns, length, nodes }: TimelineOutline, filter: StepFilter): Generator<number> {
  const { backwards = false, flags } = filter;
  const first = Math.max(filter.first ?? 1, 1);
  const last = Math.min(filter.last ?? length, length);
  const lane = filter.node === undefined ? undefined : nodes.indexOf(filter.node);
  const tags = filter.types?.map((type) => MESSAGE_TYPES.code(type));
  const role = filter.role && ROLE_NAMES.code(filter.role);
  for (let count = 0; count <= last - first; count++) {
    const step = backwards ? last - count : first + count;
    const i = step - 1;
    if (lane !== undefined && columns.node[i] !== lane) continue;
    if (flags !== undefined && (columns.flags[i] & flags) === 0) continue;
    if (role !== undefined && columns.role[i] !== role) continue;
    if (tags === undefined || tags.includes(columns.message[i])) yield step;
  }
}

/** The first step that matches `filter` and `isWanted`, or null. */
export function findStep(
  timeline: TimelineOutline,
  filter: StepFilter,
  isWanted: (step: number) => boolean = () => true,
): number | null {
  for (const step of stepsWhere(timeline, filter)) if (isWanted(step)) return step;
  return null;
}

/** The first of `steps` for which `holds` is true, given that it then stays true. Bisects, because each test replays. */
export function firstStepFrom(steps: readonly number[], holds: (step: number) => boolean): number | undefined {
  // The results, as numbers, are sorted: zeros and then ones. So the number of zeros is the position of the first one.
  const countBefore = countUpTo(steps.length, (i) => holds(steps[i]) ? 1 : 0, 0);
  return steps.at(countBefore);
}

export function nodeAt({ columns, nodes }: TimelineOutline, step: number): NodeId {
  return nodes[columns.node[step - 1]];
}

/** The role of a step's node after the step. */
export function roleAfter({ columns }: TimelineOutline, step: number): RoleName | undefined {
  return ROLE_NAMES.name(columns.role[step - 1]);
}

export function termAfter({ columns }: TimelineOutline, step: number): number {
  return columns.term[step - 1];
}

export function commitAfter({ columns }: TimelineOutline, step: number): number {
  return columns.commit[step - 1];
}

export function typeAt({ columns }: TimelineOutline, step: number): Message["type"] | undefined {
  return MESSAGE_TYPES.name(columns.message[step - 1]);
}

/** Larger times are Unix milliseconds; smaller ones are relative to the first step. */
export const MIN_UNIX_MS = 1e11;

/** The time of a step; NaN if no times are recorded. */
export function timeAt({ columns }: TimelineOutline, step: number): number {
  return columns.at[step - 1];
}

/** The number of the last step at or before a time, or 1 if there is none. */
export function lastStepUpTo(timeline: TimelineOutline, at: number): number {
  return Math.max(1, stepsDuring(timeline, { from: at, to: at }).last);
}

/** The steps that were taken in a time range. */
export function stepsDuring({ columns: { at }, length }: TimelineOutline, { from, to }: Span): StepRange {
  return {
    // The first step is the one after all those that precede `from`.
    first: countUpTo(length, (i) => Number(at[i] >= from), 0) + 1,
    last: countUpTo(length, (i) => at[i], to),
  };
}

/** Without ticks, as in most handwritten logs, silence proves nothing. */
export const hasTicks: (timeline: TimelineOutline) => boolean = oncePerTimeline((timeline) =>
  findStep(timeline, { types: ["Tick"] }) !== null
);
