// Splits each node's lane into spans of constant role, and finds the periods in which it stalled.
import { lastUpTo } from "../../common/binary_search.ts";
import type { Branch } from "../protocol.ts";

/** The role spans and stalls of all lanes. */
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

/** A longer interval without any step, even a tick, counts as a stall. */
const STALL_MS = 1_000;

/**
 * Computes the role spans. A node counts as a follower before its first step, unless it started later than the others.
 */
export function buildRoleSpans(
  { columns, length, nodes, runs, source }:
    & Pick<Branch, "columns" | "length" | "nodes" | "runs">
    & Partial<Pick<Branch, "source">>,
): RoleSpans {
  const { at: times } = columns;
  // A log has no ticks, so a node without lines may just be idle.
  const stallMs = source === "log" ? Infinity : STALL_MS;
  const starts = nodes.map(() => [0]);
  const roles = nodes.map(() => [0]);
  const silences = nodes.map((): [number, number][] => []);
  const own = nodes.map((_, lane) => runs.filter((run) => run.lane === lane && run.first > 0));
  own.forEach(([run], lane) => {
    if (run !== undefined && times[run.first - 1] - times[0] > stallMs) roles[lane][0] = ABSENT;
  });
  const begin = (lane: number, step: number, role: number): void => {
    if (roles[lane][roles[lane].length - 1] === role) return;
    starts[lane].push(step);
    roles[lane].push(role);
  };
  const at = nodes.map(() => 0);
  const before = nodes.map(() => 0);
  for (let number = 1; number <= length; number++) {
    const lane = columns.node[number - 1];
    const [last, role] = [before[lane], columns.role[number - 1]];
    before[lane] = number;
    const isAbsent = roles[lane][roles[lane].length - 1] === ABSENT;
    if (last > 0 && !isAbsent && times[number - 1] - times[last - 1] > stallMs) silences[lane].push([last, number]);
    if (roles[lane][roles[lane].length - 1] !== role) begin(lane, number, role);
    const run = own[lane][at[lane]];
    if (run === undefined || run.last !== number) continue;
    at[lane]++;
    if (run.end === "closed" || at[lane] < own[lane].length) begin(lane, number, ABSENT);
  }
  return { starts, roles, silences };
}

/** A node's role at a step. It still counts as running at the last step of a run. */
export function roleAt({ roles, starts }: RoleSpans, lane: number, number: number): number {
  const piece = spanIndexAt(starts[lane], number);
  const isLast = roles[lane][piece] === ABSENT && starts[lane][piece] === number && piece > 0;
  return roles[lane][isLast ? piece - 1 : piece];
}

/** The index of the span that contains a step. */
export function spanIndexAt(starts: readonly number[], number: number): number {
  return lastUpTo(starts.length, (i) => starts[i], number);
}
