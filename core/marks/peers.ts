// Compares the hashes that several nodes have for the same log entry, and decides whether one of them may serve.
import type { NodeId } from "../entry.ts";
import { isDigested, isSameState, type Mark } from "./mark.ts";

/** A node's hashes by log index. */
export type Hashes = ReadonlyMap<number, string>;

/** The hashes of several nodes for one entry. */
export type Votes = ReadonlyMap<NodeId, string>;

/** The votes for an entry at which the node itself has a hash. */
export type Comparison = readonly [index: number, votes: Votes];

/** Why a node must not serve its state. */
export type Verdict =
  /**
   * A majority of the voters has the state of `mark`, and this node has another. For a node that was killed, the voters
   * that kept running count as that majority.
   */
  | { readonly type: "Outvoted"; readonly mark: Mark; readonly majority: readonly NodeId[] }
  /** No state can reach a majority, even with the voters that have no hash at `index`. A stored verdict has the `sides`. */
  | { readonly type: "Split"; readonly index: number; readonly sides?: readonly Mark[] };

/** What the votes for one entry mean for a node that has one of them. */
export type Tally =
  /** Its state has a majority. */
  | { readonly type: "Confirmed" }
  /** Silent voters could still decide. */
  | { readonly type: "Open" }
  | { readonly type: "Outvoted"; readonly majority: readonly NodeId[] }
  | { readonly type: "Split" };

export interface PeerDifference {
  readonly index: number;
  /** The nodes that have the same state at `index`, the largest group first. There are at least two groups. */
  readonly groups: readonly (readonly NodeId[])[];
}

/** A difference between digests, with what a repair needs to know about it. */
export interface Divergence {
  readonly index: number;
  /** The digest of each node that has one at `index`. */
  readonly digests: Votes;
  /** The nodes that agree and include a majority of the voters, not counting copies. Empty if there is no such group. */
  readonly majority: readonly NodeId[];
  /** All other nodes that have a digest at `index`. */
  readonly differing: readonly NodeId[];
  readonly copies: readonly NodeId[];
}

/** `own` is the node's hash. Learners have no vote, but they can be outvoted. */
export function tallyVotes(own: string, votes: Votes, voters: readonly NodeId[]): Tally {
  const cast = [...votes].filter(([id]) => voters.includes(id));
  const isMajority = (count: number): boolean => 2 * count > voters.length;
  const votersWith = (hash: string): readonly NodeId[] =>
    cast.filter(([, other]) => isSameState(hash, other)).map(([id]) => id);
  const agreeing = votersWith(own);
  if (isMajority(agreeing.length)) return { type: "Confirmed" };

  // One equal part of a hash suffices, so equality is not transitive. Each voter therefore leads a group of its own.
  const groups = cast.map(([id, hash]) => [id, ...votersWith(hash).filter((other) => other !== id)]);
  const majority = groups.find((group) => isMajority(group.length) && !group.some((id) => agreeing.includes(id)));
  if (majority !== undefined) return { type: "Outvoted", majority };

  const silentCount = voters.length - cast.length;
  const isOpen = cast.length === 0 || groups.some((group) => isMajority(group.length + silentCount));
  return { type: isOpen ? "Open" : "Split" };
}

/**
 * Checks each of the node's marks, the latest first. A later match settles nothing, because clients may have seen the
 * difference. Returns null if the node may keep running.
 */
export function verdictOf(
  id: NodeId,
  marks: ReadonlyMap<NodeId, readonly Mark[]>,
  voters: readonly NodeId[],
): Verdict | null {
  const verdicts = (marks.get(id) ?? []).toReversed().flatMap((own): readonly Verdict[] => {
    const comparable = comparableWith(own, marks);
    const tally = tallyVotes(own.hash, votesOf(comparable), voters);
    if (tally.type === "Split") return [{ type: "Split", index: own.index }];
    if (tally.type !== "Outvoted") return [];
    const { hash } = comparable.get(tally.majority[0]) ?? own;
    return [{ type: "Outvoted", mark: { ...own, hash }, majority: tally.majority.toSorted((a, b) => a - b) }];
  });
  return verdicts.find(({ type }) => type === "Outvoted") ?? verdicts.at(-1) ?? null;
}

/**
 * Whether a voter has had another state than this node, and no majority has had this node's state then or since. The `awaited`
 * nodes count for this node's state at that entry until they report otherwise.
 */
export function isInDoubt(
  id: NodeId,
  marks: ReadonlyMap<NodeId, readonly Mark[]>,
  voters: readonly NodeId[],
  awaited: readonly NodeId[] = [],
): boolean {
  for (const own of (marks.get(id) ?? []).toReversed()) {
    const votes = votesOf(comparableWith(own, marks));
    if (tallyVotes(own.hash, votes, voters).type === "Confirmed") return false;
    if (![...votes].some(([peer, hash]) => voters.includes(peer) && !isSameState(hash, own.hash))) continue;
    const hoped = new Map([...awaited.map((peer): readonly [NodeId, string] => [peer, own.hash]), ...votes]);
    return tallyVotes(own.hash, hoped, voters).type !== "Confirmed";
  }
  return false;
}

/**
 * Whether two voters have had different states, and no majority has had one state then or since. Unlike `isInDoubt`, this also
 * holds for a voter that has no mark at that entry.
 */
export function isUndecidedAmong(marks: ReadonlyMap<NodeId, readonly Mark[]>, voters: readonly NodeId[]): boolean {
  const ofVoters = new Map([...marks].filter(([id]) => voters.includes(id)));
  for (const mark of [...ofVoters.values()].flat().toSorted((a, b) => b.index - a.index)) {
    const votes = votesOf(comparableWith(mark, ofVoters));
    const { type } = tallyVotes(mark.hash, votes, voters);
    if (type !== "Open") return false;
    if (groupsOf(votes).length > 1) return true;
  }
  return false;
}

/** The first of the node's marks for which any peer has another state, even if that decides nothing. */
export function differenceAmong(id: NodeId, marks: ReadonlyMap<NodeId, readonly Mark[]>): PeerDifference | null {
  for (const own of marks.get(id) ?? []) {
    const votes = votesOf(comparableWith(own, marks));
    if ([...votes.values()].every((hash) => isSameState(hash, own.hash))) continue;
    return { index: own.index, groups: groupsOf(votes).toSorted((a, b) => b.length - a.length) };
  }
  return null;
}

/** The votes for each of the node's marks, the latest first. */
export function comparisonsAmong(id: NodeId, marks: ReadonlyMap<NodeId, readonly Mark[]>): readonly Comparison[] {
  return (marks.get(id) ?? []).toReversed().map((own) => [own.index, votesOf(comparableWith(own, marks))]);
}

/** The nodes' hashes at each index, the latest index first. */
export function byIndex(nodes: ReadonlyMap<NodeId, Hashes>): readonly (readonly [number, Votes])[] {
  const all = new Map<number, Map<NodeId, string>>();
  for (const [id, hashes] of [...nodes].sort(([a], [b]) => a - b)) {
    for (const [index, hash] of hashes) all.set(index, (all.get(index) ?? new Map()).set(id, hash));
  }
  return [...all].sort(([a], [b]) => b - a);
}

/** Groups the nodes that have the same state. */
export function groupsOf(votes: Votes): readonly (readonly NodeId[])[] {
  const hashes = [...votes.values()];
  const firsts = hashes.map((hash) => hashes.findIndex((first) => isSameState(first, hash)));
  return [...new Set(firsts)].map((first) => [...votes.keys()].filter((_, i) => firsts[i] === first));
}

/** Each node's mark for the same entry, if it was computed in the same way. A `digest` may change with `appVersion`. */
export function comparableWith(own: Mark, marks: ReadonlyMap<NodeId, readonly Mark[]>): ReadonlyMap<NodeId, Mark> {
  const isComparable = ({ appVersion, index, kind, term }: Mark): boolean =>
    index === own.index && term === own.term && kind === own.kind &&
    (!isDigested(kind) || appVersion === own.appVersion);
  const ordered = [...marks].sort(([a], [b]) => a - b);
  return new Map(ordered.flatMap(([id, ofNode]) => ofNode.filter(isComparable).map((mark) => [id, mark])));
}

function votesOf(marks: ReadonlyMap<NodeId, Mark>): Votes {
  return new Map([...marks].map(([id, { hash }]) => [id, hash]));
}
