// The safety rules for votes and leaders (§5.2, §5.4.1): one vote per term, one leader per term, a majority for each
// leader, and no vote for a stale log.
//
// Each `check…` function takes the `Evidence` so far and one delivered message. It returns the updated evidence, and
// the violations that the message proves. `check_message.ts` calls them.
import type { NodeId } from "../../../core/entry.ts";
import type { Header, RequestVote } from "../../../core/message.ts";
import { describeCandidate } from "./describe_violation.ts";
import {
  answeredRequest,
  type CheckResult,
  countsIn,
  creditedTerms,
  type Evidence,
  isMajority,
  linkFacts,
  nodeFacts,
  type Observed,
  quorumSize,
  termFacts,
  updateLink,
  updateNode,
  updateTerm,
  voterSets,
  votersLine,
  withRequest,
} from "./evidence.ts";
import { isNewer, newerEntryHeld } from "./leader_logs.ts";
import { type FoundViolation, violation } from "./violation.ts";

export function checkVoteRequest(before: Evidence, message: RequestVote): CheckResult {
  const { from, last, term, to } = message;
  const { assumptions, line } = before;
  const { voteRequests } = linkFacts(before, from, to);
  // After a crash, a node can campaign twice in one term. The voter may have answered the request with the newer log.
  const isSuperseded = voteRequests.some((other) => other.term === term && !isNewer(last, other.last));
  const evidence = isSuperseded
    ? before
    : updateLink(before, from, to, { voteRequests: withRequest(voteRequests, { term, last, line }) });
  if (nodeFacts(evidence, from, term).campaign !== null) return [evidence, []];
  const lost = findLostEntry(evidence, message);

  // A node that restarts may have sent its request before it stored its own vote, so the request is not a vote.
  if (assumptions.restarted.includes(from)) {
    const isShorter = last.index < (nodeFacts(evidence, from, term).shortestLog?.index ?? Infinity);
    if (!isShorter) return [evidence, lost];
    return [updateNode(evidence, from, term, { shortestLog: { index: last.index, line } }), lost];
  }
  const campaigning = updateNode(evidence, from, term, { campaign: { index: last.index, term: last.term, line } });
  const [after, twice] = castVote(campaigning, from, from, term);
  return [after, [...twice, ...lost]];
}

/** Checks that a candidate still has the entries that it has shown. */
export function findLostEntry(evidence: Evidence, { from, last, term }: RequestVote): readonly FoundViolation[] {
  const held = newerEntryHeld(evidence, from, term, last);
  return held === null ? [] : [
    violation(
      evidence.line,
      { kind: "entry-lost", node: from, term, held, last },
      [{ line: held.line, note: `node ${from} shows that it holds the entry` }],
    ),
  ];
}

/**
 * A grant helps the candidate in every term that it could answer. It binds the voter only if its request is certain.
 */
export function checkGrantedVote(before: Evidence, { from, term, to }: Header): CheckResult {
  const { voteRequests } = linkFacts(before, to, from);
  const evidence = creditedTerms(before, voteRequests, term).reduce(
    (evidence, term) => creditVote(evidence, { from, to, term }),
    before,
  );
  const request = answeredRequest(evidence, voteRequests, term);
  if (request === undefined) {
    return evidence.assumptions.exactTerms ? castVote(evidence, from, to, term) : [evidence, []];
  }
  const [after, twice] = castVote(evidence, from, to, request.term);
  const isRepeat = after === evidence;
  return [after, isRepeat ? twice : [...twice, ...findStaleVote(evidence, from, to, request)]];
}

/** Checks that the log in a granted `request` is at least as up to date as the voter's. */
export function findStaleVote(
  evidence: Evidence,
  voter: NodeId,
  candidate: NodeId,
  request: Observed<Pick<RequestVote, "last" | "term">>,
): readonly FoundViolation[] {
  const { last, term } = request;
  const held = newerEntryHeld(evidence, voter, term, last);
  return held === null ? [] : [
    violation(evidence.line, { kind: "stale-vote", node: voter, term, candidate, held, last }, [
      { line: held.line, note: `node ${voter} shows that it holds the entry` },
      { line: request.line, note: `node ${candidate} requests the vote` },
    ]),
  ];
}

/** Records that candidate `to` may count the vote of `from`. Unlike a spread, `concat` reserves no spare room. */
export function creditVote(evidence: Evidence, { from, term, to }: Header): Evidence {
  const { votesFrom } = nodeFacts(evidence, to, term);
  if (votesFrom.some(({ node }) => node === from)) return evidence;
  return updateNode(evidence, to, term, { votesFrom: votesFrom.concat({ node: from, line: evidence.line }) });
}

/** Records the vote of `voter`, and checks that it has not voted for another candidate in this term. */
export function castVote(evidence: Evidence, voter: NodeId, candidate: NodeId, term: number): CheckResult {
  const { line } = evidence;
  const { votedFor } = nodeFacts(evidence, voter, term);
  if (votedFor.some(({ node }) => node === candidate)) return [evidence, []];
  return [
    updateNode(evidence, voter, term, { votedFor: votedFor.concat({ node: candidate, line }) }),
    votedFor.slice(0, 1).map((first) =>
      violation(
        line,
        { kind: "two-votes", node: voter, term, first: first.node, second: candidate },
        [{ line: first.line, note: `node ${voter} votes for ${describeCandidate(voter, first.node)}` }],
      )
    ),
  ];
}

/** Checks the sender of a message that only a leader may send. */
export function checkLeader(before: Evidence, { from, term }: Pick<Header, "from" | "term">): CheckResult {
  const { campaign, hasLed } = nodeFacts(before, from, term);
  if (hasLed) return [before, []];
  const { line } = before;
  const { base, leader: rival } = termFacts(before, term);
  const evidence = updateNode(before, from, term, { hasLed: true });
  const withoutMajority = findMissingMajority(before, from, term);

  if (rival === null) {
    const facts = { leader: { node: from, line }, base: base ?? campaign, lastIndex: campaign?.index ?? 0 };
    return [updateTerm(evidence, term, facts), withoutMajority];
  }
  const twoLeaders = violation(line, { kind: "two-leaders", node: from, term, rival: rival.node }, [
    { line: rival.line, note: `node ${rival.node} acts as leader` },
  ]);
  return [updateTerm(evidence, term, { hasTwoLeaders: true }), [twoLeaders, ...withoutMajority]];
}

/** Checks that the votes of a majority have reached a new leader. */
function findMissingMajority(evidence: Evidence, leader: NodeId, term: number): readonly FoundViolation[] {
  const { campaign, votesFrom } = nodeFacts(evidence, leader, term);
  const sets = voterSets(evidence, { kind: "election", leader, term, lastIndex: campaign?.index ?? Infinity });
  const supporters = [leader, ...votesFrom.map(({ node }) => node)].sort((a, b) => a - b);
  if (sets.length === 0 || sets.some((set) => isMajority(set, supporters))) return [];

  const [set] = sets;
  const facts = {
    kind: "leader-without-majority",
    node: leader,
    term,
    supporters,
    showsCampaign: campaign !== null,
    quorum: quorumSize(set),
    voters: supporters.every((node) => countsIn(set, node)) ? null : set.voters,
  } as const;
  return [violation(evidence.line, facts, [
    votersLine(set),
    { line: campaign?.line ?? 0, note: `node ${leader} campaigns` },
    ...votesFrom.map(({ line, node }) => ({ line, note: `node ${node} grants its vote` })),
  ])];
}
