/**
 * Finds proposed entries that were overwritten by a different committed entry.
 *
 * @module
 */
import type { Entry, EntryId, NodeId } from "../../../core/entry.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { position } from "../timeline/describe.ts";

/** An overwritten entry. */
export interface OverwrittenEntry {
  readonly entry: EntryId;
  /** The first step after which a node knew that a different entry is committed at the index. */
  readonly step: number;
}

/** The overwritten entries, in log order. */
export function findOverwrittenEntries(timeline: Timeline): readonly OverwrittenEntry[] {
  const undecided = uncommittedEntries(timeline);
  const { commit } = timeline.columns;
  const replaced: OverwrittenEntry[] = [];
  let next = 0;
  for (let step = 1; step <= timeline.length && next < undecided.length; step++) {
    for (; next < undecided.length && undecided[next].index <= commit[step - 1]; next++) {
      const { index, term } = undecided[next];
      const { log } = timeline.after(step);
      if (log.knows(index) && log.termAt(index) !== term) replaced.push({ entry: { index, term }, step });
    }
  }
  return replaced;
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
