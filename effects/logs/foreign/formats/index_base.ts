// Infers how another Raft's log numbers its entries, and renumbers them from 1, as the paper and the checker do.
//
// An implementation whose log is an array starts at 0, and often mixes indexes with lengths. Another keeps a
// placeholder of term 0 at index 0. So the previous index of an append, the last index of a vote request and the commit
// index each get their own offset. Where the lines allow two readings, the one that blames nobody is chosen.
import type { EntryId } from "../../../../core/entry.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import type { RpcRequest } from "../../events/logged_rpc.ts";
import { lastEntriesFit, type Requests } from "./last_entry_fit.ts";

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
    if (request !== null && "last" in request) addSample(samples.lasts, request.last);
    if (request?.type !== "Append") continue;
    addSample(samples.prevs, request.prev);
    if (request.entries.length > 0) addSample(samples.prevsWithEntries, request.prev);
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
 * Adds `position` unless an equivalent one is listed. Indexes are clamped to -1 to 2, and terms to at most 1, because
 * higher values say nothing about the numbering.
 */
function addSample(samples: EntryId[], position: EntryId): void {
  const index = Math.max(-1, Math.min(position.index, 2));
  const term = Math.min(position.term, 1);
  if (!samples.some((known) => known.index === index && known.term === term)) samples.push({ index, term });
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
