/**
 * Mutants of elections: terms, votes, campaigns (§5.1, §5.2, §5.4.1, thesis §9.6).
 *
 * @module
 */
import type { Mutant } from "../mutant.ts";
import {
  EACH_RUN_TWICE,
  ELECTIONS_OF_FIVE,
  LATE_CANDIDATE,
  MEMBERS,
  NETWORK,
  NETWORK_OF_THREE,
  SLOWER_DISKS,
  THREE_TERMS,
  TWO_NODES,
  TWO_TERMS,
} from "../detectors.ts";

/** Mutants of elections. */
export const ELECTIONS: readonly Mutant[] = [
  {
    name: "obeys-stale-leaders",
    area: "protocol",
    file: "core/step.ts",
    find: "  if (message.term < node.term) return stepStaleTerm(node, message);",
    replace: `  const obeyed = message.type === "Append" || message.type === "Heartbeat";
  if (message.term < node.term && !obeyed) return stepStaleTerm(node, message);`,
    description:
      "A node follows a leader of an earlier term, and goes back to that term: it can vote twice in a term. " +
      "A popular solution of the TinyKV course does it, and passes all 75 of its tests.",
    detector: TWO_TERMS,
    expected: ["Term, commit and applied never go back"],
  },
  {
    name: "counts-stale-votes",
    area: "protocol",
    file: "core/step.ts",
    find: "  if (message.term < node.term) return stepStaleTerm(node, message);",
    replace: `  if (message.term < node.term) {
    return message.type === "RequestVoteResponse" ? stepRole(node, message) : stepStaleTerm(node, message);
  }`,
    description: "A vote from an earlier term counts in the current one: a leader without a majority. The same " +
      "solution of the TinyKV course does it; no test of the course notices.",
    detector: TWO_TERMS,
    expected: ["Election Safety"],
  },
  {
    name: "learners-elect",
    area: "protocol",
    file: "core/vote.ts",
    find: "voteResult(configuration, byMember)",
    replace: "voteResult({ ...configuration, incoming: byMember.map((_, i) => i) }, byMember)",
    also: [{
      file: "core/campaign.ts",
      find: " && isVoter(configuration, member)",
      replace: "",
    }],
    description: "Votes of nodes that are not voters are counted. A popular solution of the TinyKV course counts " +
      "even those of strangers; no test of the course notices.",
    detector: MEMBERS,
    expected: ["An election has a majority of votes"],
  },
  {
    name: "votes-in-the-past",
    area: "protocol",
    file: "core/step.ts",
    find: "  if (message.term < node.term) return stepStaleTerm(node, message);",
    replace: `  if (message.term < node.term) {
    return message.type === "RequestVote" ? stepRequestVote(node, message) : stepStaleTerm(node, message);
  }`,
    description: "A candidate of an earlier term gets a vote for the current term: two leaders in one term. From the " +
      "same solution of the TinyKV course.",
    detector: ELECTIONS_OF_FIVE,
    expected: ["A node votes once in a term"],
  },
  {
    name: "forgets-its-leader",
    area: "protocol",
    file: "core/append.ts",
    find: "if (O.isNone(follower.lead) || follower.lead.value !== leader) after.lead = idOrNone(leader);",
    replace: "after.lead = O.none; void leader;",
    description: "A follower does not remember who its leader is, so it cannot forward requests. From the same " +
      "solution of the TinyKV course.",
    detector: NETWORK_OF_THREE,
    expected: ["Recovery"],
  },
  {
    name: "takes-candidates-for-leaders",
    area: "protocol",
    file: "core/term.ts",
    find: "const lead = isFromLeader(message) ? idOrNone(message.from) : O.none;",
    replace: "const lead = idOrNone(message.from);",
    description:
      "A node takes the sender of any message with a higher term for the leader: no candidate gets a vote. " +
      "Seen in a solution of the TinyKV course, where another fault hides it.",
    detector: NETWORK_OF_THREE,
    expected: ["The cluster recovers"],
  },
  {
    name: "counts-votes-twice",
    area: "protocol",
    file: "core/vote.ts",
    find: "votes.some((vote) => vote.from === from) ? votes : ",
    replace: "",
    also: [{
      file: "core/vote.ts",
      find: "(id) => votes.find(({ from }) => from === id)?.granted",
      replace: "(_, i) => votes[i]?.granted",
    }],
    description: "Responses are counted instead of voters: a duplicated vote counts twice.",
    detector: NETWORK,
    expected: ["An election has a majority of votes", "Election Safety", "Leader Completeness"],
  },
  {
    name: "campaigns-without-being-a-voter",
    area: "protocol",
    file: "core/campaign.ts",
    find: '  if (!isVoter(node.configuration, node.id)) return E.left({ type: "NotAVoter" });\n',
    replace: "",
    also: [{
      file: "core/campaign.ts",
      find: "  return O.isNone(node.pendingSnapshot) && isVoter(node.configuration, node.id);",
      replace: "  return O.isNone(node.pendingSnapshot);",
    }],
    description: "Learners and removed nodes campaign, and learners can lead. Seen in a solution of the TinyKV " +
      "course, where a node that knows of no members elects itself.",
    detector: MEMBERS,
    expected: ["Only voters campaign"],
  },
  {
    name: "voters-do-not-wait",
    area: "protocol",
    file: "core/vote.ts",
    find: ", electionElapsed: 0",
    replace: "",
    description: "Granting a vote does not restart the election timer (Figure 2, Rules for Followers): needless " +
      "elections. Seen in a solution of the TinyKV course.",
    detector: NETWORK,
    expected: ["A vote restarts the election timer"],
  },
  {
    name: "votes-against-a-known-leader",
    area: "protocol",
    file: "core/vote.ts",
    find: "leaderKnown(node.lead)",
    replace: "O.none",
    description: "A follower that has not voted in this term grants a vote although it knows the leader of the term. " +
      "Not unsafe by itself, since the leader has a majority already; it disturbs. Seen in a solution " +
      "of the TinyKV course, where leaders are forgotten.",
    detector: LATE_CANDIDATE,
    expected: ["No vote against a known leader"],
  },
  {
    name: "vote-erased-on-step-down",
    area: "protocol",
    file: "core/roles.ts",
    find: "term === node.term ? node.vote : O.none",
    replace: "O.none",
    description: "A candidate that steps down forgets its vote and votes again in the same term: two leaders in one " +
      "term.",
    detector: NETWORK_OF_THREE,
    expected: ["A node votes once in a term", "Promises are kept"],
  },
  {
    name: "term-and-vote-apart",
    area: "protocol",
    file: "core/changes.ts",
    find: "  if (moved) persist.hardState = hardState(after);",
    replace:
      "  if (moved) persist.hardState = hardState(after.term === before.term ? after : { ...after, vote: O.none });",
    description: "The new term is written first and the vote with the next write: after a crash in between, the node " +
      "votes twice.",
    detector: NETWORK_OF_THREE,
    expected: ["Promises are kept"],
  },
  {
    name: "asks-before-its-own-vote-is-durable",
    area: "protocol",
    file: "core/campaign.ts",
    find: "...requests, ...persist.then] }]",
    replace: "...persist.then] }, ...requests.map((request) => send(candidate, request))]",
    description: "A candidate asks for votes before its own vote is durable: after a crash it can vote for another, " +
      "and still be elected (thesis §3.8).",
    detector: SLOWER_DISKS,
    expected: ["Promises are kept"],
  },
  {
    name: "elects-the-log-behind",
    area: "protocol",
    file: "core/vote.ts",
    find: `  return node.log.isUpToDate(request.last) ? E.right(null) : E.left({ type: "LogBehind" });`,
    replace: "  return E.right(null);",
    description: "Voters do not compare logs: a leader can lack committed entries (§5.4.1).",
    detector: NETWORK_OF_THREE,
    expected: ["Leader Completeness", "What is committed stays"],
  },
  {
    name: "compares-logs-by-length",
    area: "protocol",
    file: "core/log.ts",
    find:
      "    return theirs.term > this.last.term || (theirs.term === this.last.term && theirs.index >= this.last.index);",
    replace: "    return theirs.index >= this.last.index;",
    description: "The longer log wins, whatever the term of its last entry: a leader can lack committed entries " +
      "(§5.4.1).",
    detector: THREE_TERMS,
    expected: ["Leader Completeness"],
  },
  {
    name: "pre-vote-deadlock",
    area: "protocol",
    file: "core/term.ts",
    find:
      `return ackWhenDurable(node, { type: "RequestPreVoteResponse", from: id, to: message.from, term, granted: false });`,
    replace: "return noEffects(node);",
    preconditions: [{
      file: "effects/runtime/node/start_node.ts",
      find: "    start({ id, options }, {",
      replace: "    start({ id, options: { ...options, preVote: O.isSome(hardState) } }, {",
    }],
    description: "A pre-candidate of an earlier term gets no response, so it never learns the current term: if nodes " +
      "enable pre-vote one by one, no leader is elected. etcd had it.",
    detector: TWO_NODES,
    expected: ["The cluster recovers"],
  },
  {
    name: "global-randomness",
    area: "protocol",
    file: "core/timeout.ts",
    find: "  return electionTick + Math.floor(random * electionTick);",
    replace: "  return electionTick + Math.floor(Math.random() * electionTick) + 0 * random;",
    description: "Election timeouts come from a global random source: a run cannot be repeated. Seen in a solution " +
      "of the TinyKV course.",
    detector: EACH_RUN_TWICE,
    expected: ["One seed is one run"],
  },
  {
    name: "heartbeats-reset-everything",
    area: "protocol",
    file: "core/heartbeat.ts",
    find: `  const after = heardFromLeader(follower, from);
  after.commit`,
    replace: `  const after = heardFromLeader(follower, from);
  after.lead = O.none;
  after.vote = O.none;
  after.commit`,
    description: "A follower resets its leader and its vote with each heartbeat. A solution of the TinyKV " +
      "course has such a routine.",
    detector: NETWORK,
    expected: ["A node votes once in a term"],
  },
];
