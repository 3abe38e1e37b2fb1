// Tests a guess about how another Raft numbers its entries, for `index_base.ts`. With the right offsets, the last entry
// in each vote request is one that the appends have given to that candidate. A higher score is a better fit.
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import { HeldEntries } from "../../events/held_entries.ts";
import type { RpcRequest } from "../../events/logged_rpc.ts";

export type Requests = LazyList<RpcRequest | null>;

/**
 * Scores how well the last entries in vote requests fit the appends, with these offsets for both fields. A candidate
 * must have received its last entry, unless it wrote it. If it wins, its own entries start right after it.
 */
export function lastEntriesFit(runs: readonly Requests[], prevOffset: number, lastOffset: number): number {
  return runs.reduce((score, run) => score + scoreRun(run, lastOffset - prevOffset), 0);
}

/** `shift` converts the last index of a vote request to the numbering of the appends. */
function scoreRun(run: Requests, shift: number): number {
  const { leaders, received, takeovers } = surveyAppends(run);
  const requests = [...run.filter((request) => request?.type === "RequestVote")];
  const initialIndex = requests.reduce((min, { last }) => Math.min(min, last.index), Infinity);
  let score = 0;
  for (const { from, last, term } of requests) {
    if (last.term === 0) continue;
    const entry = { index: last.index + shift, term: last.term };
    // An entry of the term that a candidate seeks is one that all nodes start with, and not the first that it writes.
    const precedesOwnEntries = last.term < term && takeovers.has(`${from} ${term} ${entry.index}`);
    // The nodes may start with entries that no append carries.
    const mayHold = last.index === initialIndex || leaders.has(`${from} ${last.term}`) || received.has(from, entry);
    if (precedesOwnEntries) score++;
    if (!mayHold) score--;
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
