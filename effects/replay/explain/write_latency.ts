/**
 * Measures the commit latency of the writes in a time range.
 *
 * @module
 */
import type { EntryId } from "../../../core/entry.ts";
import { MESSAGE_TYPES } from "../../runtime/wire/message_table.ts";
import { ROLE_NAMES } from "../../runtime/wire/names.ts";
import { countUpTo } from "../timeline/binary_search.ts";
import type { Timeline } from "../timeline/timeline.ts";
import type { TimeRange } from "./format_time.ts";

/** Writes that a leader appended together. */
export interface WriteLatency {
  /** The position of the first entry. */
  readonly id: EntryId;
  readonly count: number;
  /** The step in which the leader appended the entries. */
  readonly step: number;
  /** The time of the append. */
  readonly from: number;
  /** When any node's commit index first covered the entries, or null. */
  readonly to: number | null;
  /** Whether different entries were committed at these indexes. */
  readonly isReplaced: boolean;
}

const PROPOSAL_TYPES: ReadonlySet<number> = new Set([
  MESSAGE_TYPES.code("Propose"),
  MESSAGE_TYPES.code("ForwardedPropose"),
]);
const LEADER = ROLE_NAMES.code("leader");

/** The writes that were in flight during `range`, in append order. */
export function writeLatenciesIn(timeline: Timeline, range: TimeRange): readonly WriteLatency[] {
  const { at, message, role } = timeline.columns;
  const isAppending = (i: number): boolean => PROPOSAL_TYPES.has(message[i]) && role[i] === LEADER;
  const committed = findCommitSteps(timeline);
  const begin = countUpTo(timeline.length, (i) => at[i], range.from - 1);
  const end = countUpTo(timeline.length, (i) => at[i], range.to);
  const waits: WriteLatency[] = [];
  for (let i = begin; i < end; i++) {
    const wait = isAppending(i) ? latencyOfStep(timeline, i + 1, committed) : null;
    if (wait !== null) waits.push(wait);
  }
  // Add earlier writes that were still pending. Entries commit in order, so stop at the first committed one.
  for (let i = begin - 1; i >= 0; i--) {
    const wait = isAppending(i) ? latencyOfStep(timeline, i + 1, committed) : null;
    if (wait === null) continue;
    if (wait.to !== null && wait.to < range.from) break;
    waits.unshift(wait);
  }
  return waits;
}

/** The steps that raised the highest commit index in the cluster. */
interface CommitSteps {
  readonly steps: readonly number[];
  readonly indexes: readonly number[];
}

function findCommitSteps({ columns: { commit }, length }: Timeline): CommitSteps {
  const commits = { steps: [] as number[], indexes: [] as number[] };
  let max = 0;
  for (let i = 0; i < length; i++) {
    if (commit[i] <= max) continue;
    max = commit[i];
    commits.steps.push(i + 1);
    commits.indexes.push(max);
  }
  return commits;
}

function latencyOfStep(timeline: Timeline, step: number, { indexes, steps }: CommitSteps): WriteLatency | null {
  const [before, after] = [timeline.before(step), timeline.after(step)];
  const count = after.log.last.index - before.log.last.index;
  if (count <= 0) return null;
  const { index, term } = after.log.last;
  const { at } = timeline.columns;
  const place = countUpTo(indexes.length, (i) => indexes[i], index - 1);
  const id = { index: index - count + 1, term };
  if (place === steps.length) return { id, count, step, from: at[step - 1], to: null, isReplaced: false };
  const { log } = timeline.after(steps[place]);
  const isReplaced = log.first <= index && log.at(index).term !== term;
  return { id, count, step, from: at[step - 1], to: at[steps[place] - 1], isReplaced };
}
