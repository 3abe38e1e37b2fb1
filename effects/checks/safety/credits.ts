// Credits the nodes with every vote, acknowledgement and entry that missing lines of a log could have held. The lines
// may be missing at the start, or be unreadable. A violation that remains after these credits is real, whatever the
// lines were. `survey.ts` collects the facts and is the caller.
import type { NodeId } from "../../../core/entry.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import { creditVote } from "./elections.ts";
import { type Evidence, type Overwrites, updateNode, updateTerm } from "./evidence.ts";
import { creditEntries } from "./replication.ts";
import { creditAck } from "./acknowledgements.ts";

/** What a whole log shows about one term. */
export interface TermSurvey {
  /** For each candidate, the nodes that its vote request reached. */
  readonly requests: Map<NodeId, Set<NodeId>>;
  leader: NodeId | null;
  /** For each node, what the leader's messages may have overwritten. */
  readonly overwrites: Map<NodeId, Overwrites>;
  /** The highest index that any message associates with this term. */
  lastIndex: number;
  /** The first entry whose proposal is in the log, and which is therefore younger than the log's first line. */
  firstProposed: number;
}

export interface OrderedTerm extends Pick<TermSurvey, "leader"> {
  readonly term: number;
  /** The highest index of this term and all earlier ones. */
  readonly index: number;
}

/** Sorts the terms, and gives each the highest index so far. */
export function orderTerms(terms: ReadonlyMap<number, TermSurvey>): readonly OrderedTerm[] {
  const ordered: OrderedTerm[] = [];
  for (const [term, { lastIndex, leader }] of inTermOrder(terms)) {
    ordered.push({ term, leader, index: Math.max(lastIndex, ordered.at(-1)?.index ?? 0) });
  }
  return ordered;
}

function inTermOrder(terms: ReadonlyMap<number, TermSurvey>): readonly (readonly [number, TermSurvey])[] {
  return [...terms].sort(([a], [b]) => a - b);
}

/** The messages of the terms from `after` up to `upTo` may be lost. With a `receiver`, only those to that node. */
interface Loss {
  readonly after: number;
  readonly upTo: number;
  readonly receiver: NodeId | undefined;
}

/** Credits the nodes with whatever the lost messages could have held. */
export function creditLostMessages(
  before: Evidence,
  terms: readonly OrderedTerm[],
  nodes: ReadonlySet<NodeId>,
  { after, receiver, upTo }: Loss,
): Evidence {
  const countTo = (limit: number): number => countUpTo(terms.length, (i) => terms[i].term, limit);
  let evidence = before;
  for (const { index, leader, term } of terms.slice(countTo(after - 1), countTo(upTo))) {
    evidence = updateTerm(evidence, term, { commit: index });
    // Only a later leader can have replaced the entries of a term.
    const overwrites = term < upTo ? { minPrevIndex: 0, gotSnapshot: true } : { minPrevIndex: 0 };
    for (const node of nodes) {
      if (leader !== null && node !== leader) evidence = creditVote(evidence, { from: node, to: leader, term });
      // The logs of the other nodes are still known.
      if (receiver !== undefined && node !== receiver) continue;
      evidence = creditEntries(updateNode(evidence, node, term, overwrites), node, index);
    }
  }
  return evidence;
}

/** What a whole log shows about the time before its first line. */
interface LogStart {
  readonly nodes: ReadonlySet<NodeId>;
  readonly terms: ReadonlyMap<number, TermSurvey>;
  /** An upper bound on each node's term at the first line. */
  readonly initialTerms: ReadonlyMap<NodeId, number>;
  /** Whether some vote request has arrived twice. */
  readonly hasDuplicates: boolean;
  /** 0 if any number of votes may have won an election. */
  readonly voterCount: number;
}

/** Credits the nodes with whatever the lines before the first could have held. */
export function creditMissingStart(before: Evidence, start: LogStart): Evidence {
  let evidence = { ...before, line: 0 }; // no line shows these facts
  const initialTerms = new Map(start.initialTerms);
  for (const [term, survey] of inTermOrder(start.terms)) {
    const { firstProposed, lastIndex, leader, requests } = survey;
    // The nodes that may already have been in this term at the first line.
    const early = [...start.nodes].filter((id) => (initialTerms.get(id) ?? Infinity) >= term);
    for (const candidate of early.filter((id) => isCandidateIn(survey, id))) {
      const peers = early.filter((id) => id !== candidate);
      // A peer that gets the request within the log has not voted before it, unless requests are duplicated.
      const voters = peers.filter((id) => start.hasDuplicates || !requests.get(candidate)?.has(id));
      for (const from of voters) evidence = creditVote(evidence, { from, to: candidate, term });

      const mayHaveWon = 2 * (voters.length + 1) > start.voterCount;
      const lastUnlogged = Math.min(lastIndex, firstProposed - 1);
      if (mayHaveWon) evidence = creditReplication(evidence, peers, term, lastUnlogged);
      // Otherwise the election was still open at the first line, so the leader cannot have been in a later term.
      else if (leader !== null) initialTerms.set(leader, term);
    }
  }
  return { ...evidence, line: before.line };
}

/** If a term has a leader, the other candidates do not matter. */
function isCandidateIn({ leader, requests }: TermSurvey, id: NodeId): boolean {
  return leader === null ? requests.has(id) : id === leader;
}

/** Credits the followers with holding and acknowledging the entries up to `index` in `term`. */
function creditReplication(before: Evidence, followers: readonly NodeId[], term: number, index: number): Evidence {
  if (index === 0) return before;
  let evidence = before;
  for (const follower of followers) {
    evidence = creditEntries(creditAck(evidence, follower, term, index), follower, index);
    evidence = updateNode(evidence, follower, term, { minPrevIndex: 0 });
  }
  return evidence;
}
