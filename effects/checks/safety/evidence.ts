// `Evidence` is the immutable state of the safety checker: what the messages so far prove about each term, node and
// link (a sender and a receiver). Each fact keeps the line that shows it, so that a violation can quote its proof.
//
// This file has that state and its accessors. The rules that read and update it are in `elections.ts`, `replication.ts`
// and `commits.ts`.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, EntryId, NodeId } from "../../../core/entry.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { arrayOf, BOOLEAN, NON_NEGATIVE_INTEGER } from "../../base/options/types.ts";
import { Hasher } from "../../wire/hash.ts";
import { LeftOut } from "../../wire/left_out.ts";
import { type EntryTable, NO_ENTRY_FACTS } from "./entry_table.ts";
import { descending, EMPTY_MAP, insert, type IntMap, lookup } from "./int_map.ts";
import type { ProofLine } from "./rules.ts";
import type { FoundViolation } from "./violation.ts";

/** What the checker may assume about a sequence of messages. The defaults assume the least. */
export interface SafetyAssumptions {
  /** Every delivered message is included, in delivery order, starting from empty logs. Default: false. */
  readonly complete?: boolean;
  /** The initial voters. The majority rules need them, and stop at the first membership change. Default: unknown. */
  readonly voters?: readonly NodeId[];
  /** A positive response always carries its request's term. Some correct implementations differ. Default: false. */
  readonly exactTerms?: boolean;
  /**
   * The nodes that restart. Their vote requests and appends may have been sent before an fsync that never finished, so
   * only their responses count as promises. Default: none.
   */
  readonly restarted?: readonly NodeId[];
}

const NODE_IDS = arrayOf(NON_NEGATIVE_INTEGER, "an array of node ids");

const ASSUMPTIONS: OptionTable<SafetyAssumptions> = {
  complete: BOOLEAN,
  voters: NODE_IDS,
  exactTerms: BOOLEAN,
  restarted: NODE_IDS,
};

/** The immutable state of the safety checker. Its fields are internal. */
export interface Evidence {
  /** `voters` becomes empty at the first membership change. */
  readonly assumptions: Required<SafetyAssumptions>;
  /** Whether a leader's appends prove that it holds their entries. They do not if it may restart unnoticed. */
  readonly trustsAppends: boolean;
  /** Whether a snapshot may replace only the entries that it covers or that conflict with it (§7). */
  readonly checksSnapshots?: boolean;
  /** Replaces `assumptions.voters` where the voters change. A majority of any one of the returned sets is enough. */
  readonly votersFor?: (claim: Claim) => readonly VoterSet[];
  /** The line of the latest message. */
  readonly line: number;
  /** By term. */
  readonly terms: IntMap<TermFacts>;
  /** By node, then by term. */
  readonly nodes: IntMap<IntMap<NodeFacts>>;
  /** By sender, then by receiver. */
  readonly links: IntMap<IntMap<LinkFacts>>;
  /** By node: the index up to which it may hold entries without a logged append, as after a snapshot. */
  readonly snapshots: IntMap<number>;
}

/**
 * A leader's act that needs a majority.
 *
 * @ignore
 */
export interface Claim {
  readonly kind: "election" | "commit";
  readonly leader: NodeId;
  readonly term: number;
  /** The highest index that the leader is known to hold. */
  readonly lastIndex: number;
}

/** @ignore */
export interface VoterSet {
  readonly voters: readonly NodeId[];
  /** The line that states them. Without it they are only assumed, so every node's answer counts. */
  readonly line?: number;
}

/** The updated evidence and the violations that one message proves. */
export type CheckResult = readonly [Evidence, readonly FoundViolation[]];

/** A fact and the line that shows it. */
export type Observed<A> = A & { readonly line: number };

/** @ignore */
export interface TermFacts {
  /** The first node that acted as leader. */
  readonly leader: Observed<{ readonly node: NodeId }> | null;
  /** Whether another node did too. The facts below then mix two logs, and show neither of them. */
  readonly hasTwoLeaders?: boolean;
  /** The entry that precedes the first entry of this term. */
  readonly base: Observed<EntryId> | null;
  /** The highest index that the leader is known to hold. */
  readonly lastIndex: number;
  /** The entries created in this term, by index. */
  readonly entries: EntryTable;
  /** The highest acknowledgement that the leader may have received from each follower. */
  readonly acks: IntMap<Observed<{ readonly index: number }>>;
  /** The highest commit index of this term's leader that was already checked. */
  readonly commit: number;
}

/**
 * What one node did in one term.
 *
 * @ignore
 */
export interface NodeFacts {
  readonly votedFor: readonly Observed<{ readonly node: NodeId }>[];
  /** The voters whose vote may have reached the node. */
  readonly votesFrom: readonly Observed<{ readonly node: NodeId }>[];
  /** The last entry according to the node's vote request. */
  readonly campaign: Observed<EntryId> | null;
  /** Replaces `campaign` for a node that restarts, and so may campaign twice: the lowest last index in its requests. */
  readonly shortestLog: Observed<{ readonly index: number }> | null;
  readonly hasLed: boolean;
  /** The highest entry that the node acknowledged or sent. */
  readonly held: Observed<EntryId> | null;
  /** The lowest previous index of any append that reached the node. */
  readonly minPrevIndex: number;
  readonly gotSnapshot: boolean;
  /** What reaches the node in this term anywhere in the log, also on lines that the checker has not read yet. */
  readonly overall: Overwrites;
  /** The index up to which the node's receipt of this term's entries was already checked. */
  readonly verified: number;
}

/**
 * The requests of the two highest terms on a link, highest first. Two suffice to tell if a response is ambiguous.
 *
 * @ignore
 */
export interface LinkFacts {
  readonly voteRequests: readonly Observed<{ readonly term: number; readonly last: EntryId }>[];
  readonly appends: readonly Observed<{ readonly term: number }>[];
}

const NO_TERM: TermFacts = {
  leader: null,
  hasTwoLeaders: false,
  base: null,
  lastIndex: 0,
  entries: NO_ENTRY_FACTS,
  acks: EMPTY_MAP,
  commit: 0,
};
const NO_NODE: NodeFacts = {
  votedFor: [],
  votesFrom: [],
  campaign: null,
  shortestLog: null,
  hasLed: false,
  held: null,
  minPrevIndex: Infinity,
  gotSnapshot: false,
  overall: { minPrevIndex: Infinity, gotSnapshot: false },
  verified: 0,
};
const NO_LINK: LinkFacts = { voteRequests: [], appends: [] };

/** Returns the checker's state before the first message. */
export function initialEvidence(given: SafetyAssumptions = {}): Evidence {
  const { complete = false, exactTerms = false, restarted = [], voters = [] } = decodeOrThrow(given, ASSUMPTIONS);
  const assumptions = { complete, exactTerms, restarted, voters };
  return {
    assumptions,
    trustsAppends: true,
    line: 0,
    terms: EMPTY_MAP,
    nodes: EMPTY_MAP,
    links: EMPTY_MAP,
    snapshots: EMPTY_MAP,
  };
}

export function termFacts({ terms }: Evidence, term: number): TermFacts {
  return lookup(terms, term) ?? NO_TERM;
}

export function nodeFacts({ nodes }: Evidence, node: NodeId, term: number): NodeFacts {
  return lookup(lookup(nodes, node), term) ?? NO_NODE;
}

/** The latest term in which the node has campaigned or led, or 0. */
export function lastOwnTerm({ nodes }: Evidence, node: NodeId): number {
  for (const [term, { campaign, hasLed }] of descending(lookup(nodes, node))) {
    if (hasLed || campaign !== null) return term;
  }
  return 0;
}

export function linkFacts({ links }: Evidence, from: NodeId, to: NodeId): LinkFacts {
  return lookup(lookup(links, from), to) ?? NO_LINK;
}

export function updateTerm(evidence: Evidence, term: number, change: Partial<TermFacts>): Evidence {
  return { ...evidence, terms: insert(evidence.terms, term, { ...termFacts(evidence, term), ...change }) };
}

export function updateNode(evidence: Evidence, node: NodeId, term: number, change: Partial<NodeFacts>): Evidence {
  const terms = insert(lookup(evidence.nodes, node), term, { ...nodeFacts(evidence, node, term), ...change });
  return { ...evidence, nodes: insert(evidence.nodes, node, terms) };
}

export function updateLink(evidence: Evidence, from: NodeId, to: NodeId, change: Partial<LinkFacts>): Evidence {
  const receivers = insert(lookup(evidence.links, from), to, { ...linkFacts(evidence, from, to), ...change });
  return { ...evidence, links: insert(evidence.links, from, receivers) };
}

/** Adds `request` to a list of {@linkcode LinkFacts}, replacing any request of the same term. */
export function withRequest<A extends { readonly term: number }>(requests: readonly A[], request: A): readonly A[] {
  const higher = requests.filter(({ term }) => term > request.term);
  const lower = requests.filter(({ term }) => term < request.term);
  return [...higher, request, ...lower].slice(0, 2);
}

/**
 * The request that a positive response with `term` certainly answers. Some implementations respond with the term that
 * they had before the request, or with none, so every request of that or a later term could be meant.
 */
export function answeredRequest<A extends { readonly term: number }>(
  { assumptions }: Evidence,
  requests: readonly A[],
  term: number,
): A | undefined {
  if (assumptions.exactTerms) return requests.find((request) => request.term === term);
  const [only, other] = requests.filter((request) => request.term >= term);
  return other === undefined && (assumptions.complete || only?.term === term) ? only : undefined;
}

/**
 * The terms in which the receiver may count a positive response with `term`. Requests between that term and the latest
 * one do not matter, because their sender has already left those terms.
 */
export function creditedTerms(
  { assumptions }: Evidence,
  [latest]: readonly { readonly term: number }[],
  term: number,
): readonly number[] {
  return assumptions.exactTerms || latest === undefined || latest.term <= term ? [term] : [term, latest.term];
}

/** The sets of voters that a leader may be using, the most likely one first. Empty if the majority rules do not apply. */
export function voterSets(
  { assumptions: { complete, voters }, votersFor }: Evidence,
  claim: Claim,
): readonly VoterSet[] {
  if (!complete) return [];
  return votersFor?.(claim) ?? (voters.length > 1 ? [{ voters }] : []);
}

export function quorumSize({ voters }: VoterSet): number {
  return Math.floor(voters.length / 2) + 1;
}

/** Whether the node's vote or acknowledgement counts. If the voters are only assumed, every node's does. */
export function countsIn({ line, voters }: VoterSet, node: NodeId): boolean {
  return line === undefined || voters.includes(node);
}

/** The highest index that a majority holds, given each node's. */
export function majorityIndex(set: VoterSet, held: readonly (readonly [NodeId, number])[]): number {
  const indexes = held.filter(([node]) => countsIn(set, node)).map(([, index]) => index);
  return indexes.sort((a, b) => b - a)[quorumSize(set) - 1] ?? 0;
}

export function isMajority(set: VoterSet, nodes: readonly NodeId[]): boolean {
  return nodes.filter((node) => countsIn(set, node)).length >= quorumSize(set);
}

export function votersLine({ line = 0 }: VoterSet): ProofLine {
  return { line, note: "the voters" };
}

/** A 32-bit hash of a payload, or null if the log has neither. A collision can hide a violation but not invent one. */
export function digestOf(data: Bytes): number | null {
  if (data instanceof LeftOut) return O.isSome(data.of) ? data.of.value.low | 0 : null;
  const hasher = new Hasher();
  hasher.bytes(data);
  return hasher.low();
}

/** How much of a node's log the leader of one term may have overwritten. */
export interface Overwrites {
  readonly minPrevIndex: number;
  readonly gotSnapshot: boolean;
}
