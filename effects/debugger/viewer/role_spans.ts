// Splits each node's lane into spans of constant role, and finds the periods in which it stalled.
import type { NodeId } from "../../../core/entry.ts";
import { lengthOf } from "../../runtime/diagnosis/span.ts";
import { ROLE_NAMES } from "../../wire/names.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import { isOver, type Uptime, uptimesOf } from "../timeline/index/runs.ts";
import { hasTicks, stepsWhere, timeAt, type TimelineOutline } from "../timeline/index/steps.ts";

/** The role spans and stalls of all lanes. A role is a code of `ROLE_NAMES`, or `ABSENT`. */
export interface RoleSpans {
  /** For each node, the first step of each span, in ascending order. */
  readonly starts: readonly (readonly number[])[];
  /** For each node, the role in each span. */
  readonly roles: readonly (readonly number[])[];
  /** For each node, the steps just before and after each stall. */
  readonly silences: readonly (readonly (readonly [before: number, after: number])[])[];
}

/** The pseudo-role of a node that is down, or whose recording has a gap. */
export const ABSENT = 4;

/** Shorter stalls and delayed starts are not drawn. */
const MIN_DRAWN_MS = 1_000;

/**
 * Computes the role spans. A node counts as a follower before its first step, unless it started later than the others.
 */
export function buildRoleSpans(timeline: TimelineOutline): RoleSpans {
  const lanes = timeline.nodes.map((node) => {
    const uptimes = uptimesOf(timeline).get(node) ?? [];
    // Without ticks, a node that takes no step may just be idle.
    const isLate = hasTicks(timeline) && uptimes[0]?.from - timeAt(timeline, 1) > MIN_DRAWN_MS;
    const starts = [0];
    const roles = [isLate ? ABSENT : ROLE_NAMES.code("follower")];
    const begin = (step: number, role: number): void => {
      if (roles.at(-1) === role) return;
      starts.push(step);
      roles.push(role);
    };
    for (const [step, role] of timeline.disruptions ? statedRoles(timeline, node) : inferredRoles(timeline, uptimes)) {
      begin(step, role);
    }
    const stalls = uptimes.flatMap(({ stalls }) => stalls).filter((stall) => lengthOf(stall) > MIN_DRAWN_MS);
    return { starts, roles, silences: stalls.map(({ first, last }) => [first, last] as const) };
  });
  return {
    starts: lanes.map(({ starts }) => starts),
    roles: lanes.map(({ roles }) => roles),
    silences: lanes.map(({ silences }) => silences),
  };
}

type RoleFrom = readonly [step: number, role: number];

/** The role at each step, for a recording, in which the ends of runs must show when the node was down. */
function* inferredRoles(timeline: TimelineOutline, uptimes: readonly Uptime[]): Generator<RoleFrom> {
  for (const { run } of uptimes) {
    for (const step of stepsWhere(timeline, run)) yield [step, timeline.columns.role[step - 1]];
    if (isOver(timeline, run)) yield [run.last, ABSENT];
  }
}

/** The role at each step, for a log that states when the node stopped and restarted. */
function statedRoles(timeline: TimelineOutline, node: NodeId): readonly RoleFrom[] {
  const steps = Array.from(stepsWhere(timeline, { node }), (step): RoleFrom => [step, timeline.columns.role[step - 1]]);
  const changes = (timeline.disruptions ?? []).flatMap((disruption): readonly RoleFrom[] => {
    if (!("node" in disruption) || disruption.node !== node) return [];
    return [[disruption.after, disruption.type === "stop" ? ABSENT : ROLE_NAMES.code("follower")]];
  });
  return [...steps, ...changes].sort(([a], [b]) => a - b);
}

/** A node's role at a step. It still counts as running at the last step of a run. */
export function roleAt({ roles, starts }: RoleSpans, lane: number, number: number): number {
  const span = spanIndexAt(starts[lane], number);
  const isLast = roles[lane][span] === ABSENT && starts[lane][span] === number && span > 0;
  return roles[lane][isLast ? span - 1 : span];
}

/** The index of the span that contains a step. */
export function spanIndexAt(starts: readonly number[], number: number): number {
  return lastUpTo(starts.length, (i) => starts[i], number);
}
