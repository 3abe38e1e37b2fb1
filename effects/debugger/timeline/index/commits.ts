// Finds the outcome of writes: which entry was committed at each index, how long that took, and which entries were overwritten.
import type { Entry, EntryId, NodeId } from "../../../../core/entry.ts";
import type { Span } from "../../../runtime/diagnosis/span.ts";
import { countUpTo } from "../../../base/collections/binary_search.ts";
import { position } from "../../../describe/describe.ts";
import type { Timeline } from "../timeline.ts";
import { oncePerTimeline, stepsDuring, stepsWhere, timeAt } from "./steps.ts";

/** The entry that was committed at an index. */
export interface Commit {
  /** Null if every node had already compacted the entry. */
  readonly term: number | null;
  /** The first step after which a node knew of the commit; 0 if only a run without steps shows it. */
  readonly step: number;
  /** False if that node already knew when its recording began, so that the time of the commit is unknown. */
  readonly isRecorded: boolean;
}

/** For each node, the steps in which its commit index reached a new maximum. */
const commitSteps = oncePerTimeline(({ columns: { commit, node }, length, nodes }: Timeline) => {
  const steps = nodes.map((): number[] => []);
  const highest = nodes.map(() => 0);
  for (let i = 0; i < length; i++) {
    if (commit[i] <= highest[node[i]]) continue;
    highest[node[i]] = commit[i];
    steps[node[i]].push(i + 1);
  }
  return steps;
});

/** Which entry was committed at `index`; null if none was. */
export function commitAt(timeline: Timeline, index: number): Commit | null {
  const { commit } = timeline.columns;
  // On each node, the first step whose commit index reaches `index`.
  const steps = commitSteps(timeline)
    .flatMap((ofNode) => ofNode.at(countUpTo(ofNode.length, (i) => commit[ofNode[i] - 1], index - 1)) ?? [])
    .sort((a, b) => a - b);
  const initial = timeline.runs.map(({ state }) => state).filter((state) => state.commit >= index);
  if (steps.length + initial.length === 0) return null;
  const holder = steps.find((step) => timeline.after(step).log.knows(index));
  const state = holder === undefined ? initial.find(({ log }) => log.knows(index)) : timeline.after(holder);
  const [step = 0] = steps;
  return { term: state?.log.termAt(index) ?? null, step, isRecorded: step > 0 && timeline.before(step).commit < index };
}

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

/** The writes that were in flight during `range`, in append order. */
export function writeLatenciesIn(timeline: Timeline, range: Span): readonly WriteLatency[] {
  const appends = { types: ["Propose", "ForwardedPropose"], role: "leader" } as const;
  const { first, last } = stepsDuring(timeline, range);
  const during = [...stepsWhere(timeline, { ...appends, first, last })].flatMap((step) =>
    latencyOf(timeline, step) ?? []
  );
  // Add earlier writes that were still pending. Entries commit in order, so stop at the first committed one.
  const earlier: WriteLatency[] = [];
  for (const step of stepsWhere(timeline, { ...appends, last: first - 1, backwards: true })) {
    const write = latencyOf(timeline, step);
    if (write === null) continue;
    if (write.to !== null && write.to < range.from) break;
    earlier.push(write);
  }
  return [...earlier.reverse(), ...during];
}

function latencyOf(timeline: Timeline, step: number): WriteLatency | null {
  const { index, term } = timeline.after(step).log.last;
  const count = index - timeline.before(step).log.last.index;
  if (count <= 0) return null;
  const commit = commitAt(timeline, index);
  const to = commit === null || commit.step === 0 ? null : timeAt(timeline, commit.step);
  const isReplaced = (commit?.term ?? term) !== term;
  return { id: { index: index - count + 1, term }, count, step, from: timeAt(timeline, step), to, isReplaced };
}

interface OverwrittenEntry {
  readonly entry: EntryId;
  /** The first step after which a node knew that a different entry is committed at the index. */
  readonly step: number;
}

/** The proposed entries at whose index a different entry was committed, in log order. */
export function findOverwrittenEntries(timeline: Timeline): readonly OverwrittenEntry[] {
  return uncommittedEntries(timeline).flatMap(({ index, term }) => {
    const commit = commitAt(timeline, index);
    return commit === null || (commit.term ?? term) === term ? [] : [{ entry: { index, term }, step: commit.step }];
  });
}

/**
 * The entries that were uncommitted when a node left a term or stopped. Only these can be overwritten, because a leader
 * never contradicts itself within a term. So only the last step of each term needs a replay.
 */
function uncommittedEntries(timeline: Timeline): readonly EntryId[] {
  const found = new Map<string, EntryId>();
  const lasts = new Map<NodeId, EntryId>();
  for (const step of lastStepsOfTerms(timeline)) {
    const { commit, id, log } = timeline.after(step);
    const last = lasts.get(id);
    lasts.set(id, log.last);
    // Logs with the same last index and term are identical (§5.3).
    if (last?.index === log.last.index && last.term === log.last.term) continue;
    for (let index = Math.max(log.first, commit + 1); index <= log.last.index; index++) {
      const entry = log.at(index);
      if (isProposed(entry)) found.set(position(entry), entry);
    }
  }
  return [...found.values()].sort((a, b) => a.index - b.index || a.term - b.term);
}

/** Excludes a new leader's no-op entry and the placeholder of a rejected configuration change. */
function isProposed({ data, type }: Entry): boolean {
  return type !== "empty" && (type !== "normal" || data.length > 0);
}

/** The last step of each node in each term, and of each of its runs. */
function* lastStepsOfTerms({ columns: { node, term }, length, nodes, runs }: Timeline): Generator<number> {
  const ends = new Set(runs.map(({ last }) => last));
  const latest = nodes.map(() => 0);
  for (let step = 1; step <= length; step++) {
    const position = node[step - 1];
    const before = latest[position];
    latest[position] = step;
    if (before > 0 && term[before - 1] !== term[step - 1] && !ends.has(before)) yield before;
    if (ends.has(step)) yield step;
  }
}
