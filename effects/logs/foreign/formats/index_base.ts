// Infers how another Raft's log numbers its entries, and renumbers them from 1, as the paper and the checker do.
//
// An implementation whose log is an array starts at 0, and often mixes indexes with lengths. Another keeps a
// placeholder of term 0 at index 0. So the previous index of an append, the last index of a vote request and the commit
// index each get their own offset. Where the lines allow two readings, the one that blames nobody is chosen.
import type { EntryId } from "../../../../core/entry.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { HeldEntries } from "../../events/held_entries.ts";
import type { RpcRequest } from "../../events/logged_rpc.ts";

/** What the lines `raftfold: first-index=0` and `raftfold: commit=index` state. */
export interface StatedBase {
  firstIndex?: number;
  commit?: "index" | "count";
}

/** What to add to each field. */
export interface IndexBase {
  readonly prev: number;
  readonly last: number;
  readonly commit: number;
  /** Whether the commit index may be one higher than it is read. */
  readonly isCommitAmbiguous: boolean;
}

type Requests = LazyList<RpcRequest | null>;

/** The positions that the requests mention. Only the lowest indexes differ between conventions, so a few samples do. */
interface Samples {
  /** The previous entries of all appends, and of those that carry entries. */
  readonly prevs: EntryId[];
  readonly prevsWithEntries: EntryId[];
  /** The last entries of vote requests. */
  readonly lasts: EntryId[];
  hasNegativeCommit: boolean;
}

/** `runs` has the requests of each test. */
export function inferIndexBase(runs: readonly Requests[], stated: StatedBase): IndexBase {
  const samples = sample(runs);
  const isZeroBased = stated.firstIndex === undefined ? seemsZeroBased(samples) : stated.firstIndex === 0;
  if (isZeroBased) return zeroBased(runs, samples, stated);
  return { prev: 0, last: lastOffsetIfOneBased(runs, samples), commit: 0, isCommitAmbiguous: false };
}

function sample(runs: readonly Requests[]): Samples {
  const samples: Samples = { prevs: [], prevsWithEntries: [], lasts: [], hasNegativeCommit: false };
  for (const request of LazyList.concat(runs)) {
    if (request !== null && "last" in request) addKind(samples.lasts, request.last);
    if (request?.type !== "Append") continue;
    addKind(samples.prevs, request.prev);
    if (request.entries.length > 0) addKind(samples.prevsWithEntries, request.prev);
    samples.hasNegativeCommit ||= request.commit < 0;
  }
  return samples;
}

function seemsZeroBased({ lasts, prevs, prevsWithEntries }: Samples): boolean {
  // A placeholder of term 0 at index 0 makes the first real entry number 1, even if an empty log is -1.
  const hasPlaceholder = prevsWithEntries.some(({ index, term }) => index === 0 && term === 0) &&
    !prevs.some(isRealEntryAtZero);
  if (hasPlaceholder) return false;
  // The vote requests decide only if no append shows the start of the log.
  const showsStart = prevs.some(({ term }) => term === 0);
  return startsAtZero(prevs) || (!showsStart && startsAtZero(lasts));
}

/** Even if the appends count from 1, a vote request may give an array index or a length as its last index. */
function lastOffsetIfOneBased(runs: readonly Requests[], { lasts, prevs, prevsWithEntries }: Samples): number {
  const fitsWith = (offset: number): boolean => lastEntriesFit(runs, 0, offset) >= lastEntriesFit(runs, 0, 0);
  const isArrayIndex = startsAtZero(lasts) && fitsWith(1);
  if (isArrayIndex) return 1;
  if (lasts.some(({ index }) => index <= 0)) return 0;

  // With a placeholder at index 0, the length of the log is one more than its last index.
  const countsPlaceholder = lasts.some(({ index, term }) => index === 1 && term === 0) &&
    prevsWithEntries.some(({ index }) => index === 0);
  // An entry at index 0 that all nodes start with is never sent, and so acts as a placeholder too.
  const countsFirstEntry = prevs.some(isRealEntryAtZero) && fitsWith(-1);
  return countsPlaceholder || countsFirstEntry ? -1 : 0;
}

/** An index needs the offset 1. A length, or a count of committed entries, is already right. */
function zeroBased(runs: readonly Requests[], samples: Samples, stated: StatedBase): IndexBase {
  const isLastAnIndex = startsAtZero(samples.lasts) || lastEntriesFit(runs, 1, 1) >= lastEntriesFit(runs, 1, 0);
  const isCommitAnIndex = stated.commit === undefined ? samples.hasNegativeCommit : stated.commit === "index";
  const isCommitKnown = isCommitAnIndex || stated.commit === "count" || runs.some(commitsItsLength);
  return {
    prev: 1,
    last: isLastAnIndex ? 1 : 0,
    commit: isCommitAnIndex ? 1 : 0,
    isCommitAmbiguous: !isCommitKnown && samples.prevsWithEntries.length > 0,
  };
}

function isRealEntryAtZero({ index, term }: EntryId): boolean {
  return index === 0 && term > 0;
}

/**
 * Adds `position` unless one of its kind is listed. All indexes above 1 are of one kind, and so are all terms above 0.
 */
function addKind(kinds: EntryId[], position: EntryId): void {
  const index = Math.max(-1, Math.min(position.index, 2));
  const term = Math.min(position.term, 1);
  if (!kinds.some((one) => one.index === index && one.term === term)) kinds.push({ index, term });
}

/** An empty log is -1, or index 0 stands both for an empty log and for an entry. */
function startsAtZero(positions: readonly EntryId[]): boolean {
  const atZero = positions.filter(({ index }) => index === 0);
  return positions.some(({ index }) => index < 0) ||
    (atZero.some(({ term }) => term > 0) && atZero.some(({ term }) => term === 0));
}

/** Whether a leader announces a commit index that is one past the last index of its term's appends. */
function commitsItsLength(run: Requests): boolean {
  const appends = run.filter((one) => one?.type === "Append");
  const ends = new Map<number, number>();
  for (const { entries, prev, term } of appends) {
    ends.set(term, Math.max(prev.index + entries.length, ends.get(term) ?? -1));
  }
  return appends.some(({ commit, term }) => commit > 0 && commit === (ends.get(term) ?? 0) + 1);
}

/**
 * Scores how well the last entries in vote requests fit the appends, with these offsets for both fields. A candidate
 * must have received its last entry, unless it wrote it. If it wins, its own entries start right after it.
 */
function lastEntriesFit(runs: readonly Requests[], prevOffset: number, lastOffset: number): number {
  let score = 0;
  for (const run of runs) {
    const { leaders, received, takeovers } = surveyAppends(run);
    const requests = [...run.filter((one) => one?.type === "RequestVote")];
    const initial = requests.reduce((min, { last }) => Math.min(min, last.index), Infinity);
    for (const { from, last, term } of requests) {
      if (last.term === 0) continue;
      const index = last.index + lastOffset - prevOffset;
      // An entry of the term that a candidate seeks is one that all nodes start with, and not the first that it writes.
      if (last.term < term && takeovers.has(`${from} ${term} ${index}`)) score++;
      // The nodes may start with entries that no append carries.
      if (last.index === initial) continue;
      if (!leaders.has(`${from} ${last.term}`) && !received.has(from, { index, term: last.term })) score--;
    }
  }
  return score;
}

interface AppendSurvey {
  /** `node term` for each leader. */
  readonly leaders: Set<string>;
  /** `node term index` for each leader, with the index before the first entry of its own term. */
  readonly takeovers: Set<string>;
  readonly received: HeldEntries;
}

function surveyAppends(run: Requests): AppendSurvey {
  const survey: AppendSurvey = { leaders: new Set(), takeovers: new Set(), received: new HeldEntries() };
  for (const { entries, from, prev, term, to } of run.filter((one) => one?.type === "Append")) {
    survey.leaders.add(`${from} ${term}`);
    entries.forEach((entry, i) => {
      survey.received.add(to, entry);
      const isFirstOfTerm = entry.term === term && (entries[i - 1] ?? prev).term < term;
      if (isFirstOfTerm) survey.takeovers.add(`${from} ${term} ${entry.index - 1}`);
    });
  }
  return survey;
}

/** The request with its indexes counted from 1. */
export function renumbered(request: RpcRequest, base: IndexBase): RpcRequest {
  // Index 0 without a term is an empty log, or a placeholder.
  const shift = ({ index, term }: EntryId, offset: number): EntryId => ({
    index: term === 0 && index <= 0 ? 0 : Math.max(0, index + offset),
    term,
  });
  switch (request.type) {
    case "Append": {
      const prev = shift(request.prev, base.prev);
      if (prev.index === request.prev.index && base.commit === 0 && request.commit >= 0) return request;
      const entries = request.entries.map((entry, i) => ({ ...entry, index: prev.index + 1 + i }));
      return { ...request, prev, entries, commit: Math.max(0, request.commit + base.commit) };
    }
    case "Heartbeat":
      return { ...request, commit: Math.max(0, request.commit) };
    case "InstallSnapshot":
      return { ...request, snapshot: { ...request.snapshot, ...shift(request.snapshot, base.prev) } };
    default:
      return { ...request, last: shift(request.last, base.last) };
  }
}
