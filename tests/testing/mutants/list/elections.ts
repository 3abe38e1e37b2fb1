// Mutants of elections: terms, votes, campaigns (§5.1, §5.2, §5.4.1, thesis §9.6).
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

export const ELECTIONS: readonly Mutant[] = [
  {
    name: "obeys-stale-leaders",
    area: "protocol",
    file: "core/step.ts",
    find: "  if (message.term < node.term) return stepStaleTerm(node, message);",
    replace: `  const obeyed = message.type === "Append" || message.type === "Heartbeat";
  if (message.term < node.term && !obeyed) return stepStaleTerm(node, message);`,
    description: "A node follows a leader of an earlier term and lowers its own term, so it can vote twice in a " +
      "term. A popular TinyKV solution has this bug and passes all 75 tests of the course.",
    detector: TWO_TERMS,
    caughtAt: 70,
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
    description: "A vote from an earlier term counts in the current term, so a leader can be elected without a " +
      "majority. A popular TinyKV solution has this bug, and the course's tests miss it.",
    detector: TWO_TERMS,
    caughtAt: 1_073,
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
    description: "Votes from non-voters are counted. A popular TinyKV solution even counts votes from non-members, " +
      "and the course's tests miss it.",
    detector: MEMBERS,
    caughtAt: 6,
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
    description: "A candidate of an earlier term receives a vote for the current term, which allows two leaders in " +
      "one term. Seen in a popular TinyKV solution.",
    detector: ELECTIONS_OF_FIVE,
    caughtAt: 9,
    expected: ["A node votes once in a term"],
  },
  {
    name: "forgets-its-leader",
    area: "protocol",
    file: "core/append.ts",
    find: "if (O.isNone(follower.lead) || follower.lead.value !== leader) after.lead = idOrNone(leader);",
    replace: "after.lead = O.none; void leader;",
    description:
      "A follower does not record its leader, so it cannot forward requests. Seen in a popular TinyKV solution.",
    detector: NETWORK_OF_THREE,
    caughtAt: 1,
    expected: ["Recovery"],
  },
  {
    name: "takes-candidates-for-leaders",
    area: "protocol",
    file: "core/term.ts",
    find: "const lead = isFromLeader(message) ? idOrNone(message.from) : O.none;",
    replace: "const lead = idOrNone(message.from);",
    description: "A node treats the sender of any message with a higher term as the leader, so no candidate gets a " +
      "vote. Seen in a TinyKV solution, where another bug hides it.",
    detector: NETWORK_OF_THREE,
    caughtAt: 1,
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
    caughtAt: 1,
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
    description: "Learners and removed nodes campaign, and learners can become leader. Seen in a TinyKV solution, " +
      "where a node with an empty configuration elects itself.",
    detector: MEMBERS,
    caughtAt: 2,
    expected: ["Only voters campaign"],
  },
  {
    name: "voters-do-not-wait",
    area: "protocol",
    file: "core/vote.ts",
    find: ", electionElapsed: 0",
    replace: "",
    description: "Granting a vote does not reset the election timer (Figure 2, Rules for Followers), which causes " +
      "needless elections. Seen in a TinyKV solution.",
    detector: NETWORK,
    caughtAt: 1,
    expected: ["A vote restarts the election timer"],
  },
  {
    name: "votes-against-a-known-leader",
    area: "protocol",
    file: "core/vote.ts",
    find: "leaderKnown(node.lead)",
    replace: "O.none",
    description: "A follower that has not voted in this term grants a vote although it knows the term's leader. " +
      "This is disruptive but safe, since the leader already has a majority. Seen in a TinyKV solution whose " +
      "followers forget their leader.",
    detector: LATE_CANDIDATE,
    caughtAt: 327,
    expected: ["No vote against a known leader"],
  },
  {
    name: "vote-erased-on-step-down",
    area: "protocol",
    file: "core/roles.ts",
    find: "term === node.term ? node.vote : O.none",
    replace: "O.none",
    description: "A candidate that steps down forgets its vote and votes again in the same term, which allows two " +
      "leaders in one term.",
    detector: NETWORK_OF_THREE,
    caughtAt: 1,
    expected: ["A node votes once in a term", "Promises are kept"],
  },
  {
    name: "term-and-vote-apart",
    area: "protocol",
    file: "core/changes.ts",
    find: "hardStateOf(after)",
    replace: "hardStateOf(after.term === before.term ? after : { ...after, vote: O.none })",
    description:
      "The term and the vote are persisted in separate writes. After a crash between them, the node votes twice.",
    detector: NETWORK_OF_THREE,
    caughtAt: 8,
    expected: ["Promises are kept"],
  },
  {
    name: "asks-before-its-own-vote-is-durable",
    area: "protocol",
    file: "core/campaign.ts",
    find: "...requests, ...persist.then] }]",
    replace: `...persist.then] }, ...requests.map((message) => ({ type: "Send", message }))]`,
    description: "A candidate requests votes before its own vote is durable. After a crash it can vote for another " +
      "node and still be elected (thesis §3.8).",
    detector: SLOWER_DISKS,
    caughtAt: 21,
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
    caughtAt: 2,
    expected: ["Leader Completeness", "What is committed stays"],
  },
  {
    name: "compares-logs-by-length",
    area: "protocol",
    file: "core/log.ts",
    find:
      "    return theirs.term > this.last.term || (theirs.term === this.last.term && theirs.index >= this.last.index);",
    replace: "    return theirs.index >= this.last.index;",
    description:
      "Voters prefer the longer log regardless of its last term, so a leader can lack committed entries (§5.4.1).",
    detector: THREE_TERMS,
    caughtAt: 28_215,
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
      file: "effects/runtime/start_node.ts",
      find: "= start({ id, options }, {",
      replace: "= start({ id, options: { ...options, preVote: O.isSome(hardState) } }, {",
    }],
    description: "A pre-candidate of an earlier term gets no response, so it never learns the current term. If " +
      "nodes enable pre-vote one at a time, no leader is elected. etcd had this bug.",
    detector: TWO_NODES,
    caughtAt: 2,
    expected: ["The cluster recovers"],
  },
  {
    name: "global-randomness",
    area: "protocol",
    file: "core/timeout.ts",
    find: "  return minTimeout(options) + Math.floor(random * options.electionTick);",
    replace: "  return minTimeout(options) + Math.floor(Math.random() * options.electionTick) + 0 * random;",
    description:
      "Election timeouts come from a global random source, so runs are not reproducible. Seen in a TinyKV solution.",
    detector: EACH_RUN_TWICE,
    caughtAt: 1,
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
    description:
      "A follower resets its leader and its vote on each heartbeat. A TinyKV solution has such a reset function.",
    detector: NETWORK,
    caughtAt: 1,
    expected: ["A node votes once in a term"],
  },
];
