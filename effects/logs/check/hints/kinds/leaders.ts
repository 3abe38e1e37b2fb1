// The rows of the table in `../kinds.ts` for the hints about a group that has no leader, or whose leaders do not last.
// Each row words the facts of one kind of hint, and lists the bugs that may cause it. `../elections.ts` and
// `../leader_changes.ts` find those facts in a log.
import type { NodeId } from "../../../../../core/entry.ts";
import { possible } from "../bugs.ts";
import type { HintFacts, HintKind, LostCampaigns, Refusal } from "../hint_facts.ts";
import {
  allowed,
  DISK_LOST,
  isSimulated,
  type Named,
  type Names,
  NO_QUORUM,
  nodesIn,
  ONE_WAY_LINK,
  proven,
  type Rows,
  stated,
} from "./row.ts";

function refusedFor(reason: Refusal["reason"]): (facts: LostCampaigns) => boolean {
  return ({ refusals }) => refusals.some((one) => one.reason === reason);
}

export const LEADER_KINDS = {
  // What nodes report about themselves.
  "not-a-voter": {
    says: ({ node }) => `${node} hears from no leader, and does not campaign because it is not a voter`,
    causes: [
      allowed("joining", "The node is a non-voter, or is still joining, which is normal."),
      allowed("node-removed", "The node was removed."),
      allowed(
        "identity-changed",
        "Its id or address differs from the one in its stored configuration, as when a container gets a new host name.",
      ),
    ],
  },
  "other-cluster": {
    name: "peer-refused",
    says: ({ node }) => `${node} and a peer ignore each other's messages because of a cluster ID mismatch`,
    causes: [
      stated(
        "other-cluster",
        "They were bootstrapped as different clusters. Remove the odd member, wipe its data directory and add it again.",
      ),
    ],
  },
  "bad-certificate": {
    name: "peer-refused",
    says: ({ node }) => `${node} and a peer fail their TLS handshake`,
    causes: [stated("bad-certificate", "Check the expiry, the names and the CA of both peer certificates.")],
  },
  "removed": {
    name: "peer-refused",
    says: ({ node }) => `${node} learns from a peer that it was removed from the cluster`,
    causes: [stated("node-removed", "Stop it, or wipe its data directory and add it again as a new member.")],
  },
  "lost-data": {
    says: ({ node }) => `${node} lost its data`,
    causes: [DISK_LOST, possible("log-not-persisted", isSimulated)],
  },

  // No leader.
  "no-new-election": {
    says: describeLostCampaigns,
    causes: [possible("candidate-timer-stopped")],
  },
  "votes-unanswered": {
    name: "unanswered-requests",
    says: describeLostCampaigns,
    causes: [
      possible("no-response"),
      ONE_WAY_LINK,
      allowed("voter-has-leader", "The voter still has a leader, and ignores vote requests because of CheckQuorum."),
    ],
  },
  "votes-refused": {
    says: describeLostCampaigns,
    causes: [
      stated(
        "voter-has-leader",
        "The leader's heartbeats do not reach the candidate. Check that link in both directions, the candidate's load, and that it is still a member.",
        refusedFor("leader"),
      ),
      stated(
        "node-removed",
        "The candidate was removed, or its id or address changed. Add it to the cluster again, or stop it.",
        refusedFor("membership"),
      ),
      possible("timer-reset-by-refusal", ({ isUnrivalled }) => isUnrivalled),
      possible("vote-not-cleared", refusedFor("unexplained")),
      possible("equal-log-refused", refusedFor("unexplained")),
      possible("newer-log-refused", refusedFor("unexplained")),
      allowed(
        "outdated-candidate",
        "A candidate with an outdated log cannot win, which is correct. A node with the newest log must campaign and reach a majority.",
        refusedFor("log"),
      ),
      possible("timeouts-too-close", refusedFor("voted")),
      stated(
        "reason-not-logged",
        "A voter refuses if it has voted in that term, if its log is newer, or if it has a leader. Its own log says which.",
        ({ isUnrivalled, refusals }) => !isUnrivalled && refusals.every(({ reason }) => reason === "refused"),
      ),
    ],
  },
  "voters-unreachable": { name: "no-quorum", says: describeLostCampaigns, causes: NO_QUORUM },
  "lost-elections": {
    says: describeLostCampaigns,
    causes: [
      stated(
        "timeout-below-latency",
        "The election timeout is shorter than a round trip with its writes. Check that the timer does not tick too often, or raise the timeout.",
        ({ lateAnswers }) => lateAnswers !== undefined,
      ),
      stated(
        "answers-not-logged",
        "This log does not show the answers. Replay it together with the logs of the other nodes.",
      ),
    ],
  },
  "quorum-lost": {
    name: "no-quorum",
    says: ({ leader }) => `${leader} steps down for lack of a quorum, and the log shows no later leader`,
    causes: NO_QUORUM,
  },
  "stale-candidate": {
    says: ({ higherTerm, node, term }) =>
      `${node} campaigns in term ${term} after a response has told it of term ${higherTerm}`,
    causes: [proven("response-term-ignored")],
  },
  "votes-without-leader": {
    says: ({ isPreVote, node, term }) =>
      isPreVote
        ? `${node} has a majority of pre-votes, counting its own, but asks for no votes`
        : `${node} receives a majority of votes in term ${term}, but no append or heartbeat of it follows`,
    causes: [
      possible("wrong-response-term", (facts) => facts.hasOtherTerm),
      possible(
        "vote-quorum-too-large",
        (facts) => facts.staysCandidate !== false && !(facts.hasAllVotes ?? facts.hasSpareVote),
      ),
      possible(
        "votes-not-counted",
        (facts) => facts.staysCandidate !== false && (facts.hasSpareVote || !facts.hasHadLeader),
      ),
      possible("no-heartbeats", (facts) => !facts.isPreVote && !facts.staysCandidate && !facts.hasHadLeader),
    ],
  },
  "vote-withheld": {
    says: ({ candidate, isPreVote, isSilent, term, voter }) =>
      `${voter} ${isSilent ? "does not answer" : "refuses"} ${candidate} in term ${term}, ` +
      `although ${isPreVote ? "it has no leader" : "it has not voted in that term"} and shows no newer log, ` +
      "and does so repeatedly",
    causes: [
      possible("no-response", (facts) => facts.isSilent && !facts.hasEverAnswered),
      possible("vote-request-term-ignored", (facts) => facts.keepsTerm && !facts.isPreVote),
      possible("wrong-last-entry", (facts) => facts.understatesLog),
      possible("equal-log-refused", (facts) => facts.refusesEqualLog && !facts.grantsEqualLog && !facts.keepsTerm),
      possible("vote-not-cleared", (facts) => mayKeepVote(facts) && !facts.changesVote),
      possible("newer-log-refused", (facts) => facts.refusesNewerLog && !facts.refusesEqualLog && !facts.keepsTerm),
      // A vote that is cleared only in some roles leaves the other causes without a sign.
      possible(
        "vote-not-cleared",
        (facts) => mayKeepVote(facts) && facts.refusesEqualLog && facts.grantsEqualLog && !facts.understatesLog,
      ),
      possible(
        "leader-not-forgotten",
        (facts) => facts.hasHadLeader && (facts.isPreVote || (facts.isSilent && !facts.keepsTerm)),
      ),
    ],
  },
  "no-campaign": {
    says: ({ ms, nodes }, names) =>
      `for at least ${ms} ms, ${nodesIn(names, ...nodes)} ${nodes.length === 1 ? "hears" : "hear"} from no leader, ` +
      `but ${nodes.length === 1 ? "does" : "do"} not campaign`,
    causes: [
      possible("node-blocked", (facts) => facts.isUnresponsive),
      possible("timer-reset-by-refusal", (facts) => facts.refusesVotes && !facts.hasLongGaps),
      possible("timer-stopped-by-restart", ({ roles }) => roles.every((role) => role === "restarted")),
      possible("peers-not-restored", ({ roles }) => roles.every((role) => role === "restarted")),
      possible("follower-timer-stopped", ({ roles }) => roles.includes("follower")),
      possible("candidate-timer-stopped", ({ roles }) => roles.includes("candidate")),
      possible("timer-stopped-by-step-down", ({ roles }) => roles.includes("deposed") && !roles.includes("follower")),
      possible("no-heartbeats", ({ roles }) => roles.every((role) => role === "leader")),
      // Each node may draw its timeouts from a range of its own.
      possible("timer-reset-by-refusal", (facts) => facts.refusesVotes),
    ],
  },
  "split-votes": {
    says: ({ terms }) => `${terms} terms have several candidates and no winner`,
    causes: [
      possible("timer-not-reset-by-campaign", (facts) => facts.isHasty),
      proven("fixed-timeout", (facts) => facts.isRegular && !facts.isHasty),
      possible("timeouts-too-close", (facts) => !facts.isHasty),
    ],
  },

  // Leaders that are replaced.
  "campaigns-despite-heartbeats": {
    says: ({ silence, terms }) =>
      `followers campaign although heartbeats reach them: this ends ${terms} terms whose leader is still reachable` +
      (silence ? `; node ${silence.node} campaigns ${silence.ms} ms after it has heard from its leader` : ""),
    causes: [
      possible("heartbeats-too-rare", (facts) => facts.hasShortTimeout),
      possible("candidate-ignores-leader", (facts) => facts.wasCandidate),
      possible("timer-not-reset-by-rejected-append", (facts) => facts.hadRejected),
      proven("timer-not-reset", (facts) => !facts.wasCandidate && !facts.hadRejected && !facts.hasShortTimeout),
      possible("timer-not-reset"),
      possible("heartbeats-too-rare", (facts) => facts.hasShortTimeout === undefined),
    ],
  },
  "no-heartbeats": {
    says: ({ sendsSome, silence, terms }) =>
      `${terms} leaders send ${sendsSome ? "too few" : "no"} heartbeats, ` +
      "and are replaced while they are still reachable" +
      (silence
        ? `; leader ${silence.leader} sends node ${silence.node} nothing for ${silence.ms} ms, until that node campaigns`
        : ""),
    causes: [
      possible("heartbeats-too-rare", (facts) => facts.sendsSome),
      possible("no-heartbeats", (facts) => !facts.sendsSome),
    ],
  },
  "frequent-elections": {
    says: ({ leaders }) => `leaders are elected ${leaders} times in a row, with no restart or transfer in the log`,
    causes: [
      allowed(
        "slow-node",
        "A node is too slow for the election timeout. Check the leaders' fsync latency and CPU load, or raise the timeout.",
      ),
      allowed("lossy-network", "The network loses or delays heartbeats.", ({ hasSlowNode }) => !hasSlowNode),
    ],
  },
  "leader-campaigns": {
    says: ({ leader, terms }) => `${leader} starts an election itself, and at least ${terms} terms end like that`,
    causes: [possible("leader-timer-runs"), possible("leader-steps-down")],
  },
  "stale-leader": {
    says: ({ node, term }) => `${node} keeps leading term ${term} after it has seen a higher term`,
    causes: [
      possible("append-term-ignored", ({ seenIn }) => seenIn.includes("append")),
      possible("response-term-ignored", ({ seenIn }) => seenIn.includes("response")),
      possible("vote-request-term-ignored", ({ seenIn }) => seenIn.includes("vote")),
    ],
  },
} satisfies Partial<Rows>;

/** A node that ignores the request's term keeps its vote as a consequence. */
function mayKeepVote({ isPreVote, keepsTerm, refusesFirstVote }: HintFacts<"vote-withheld">): boolean {
  return !isPreVote && !keepsTerm && !refusesFirstVote;
}

const REASONS: Readonly<Record<Refusal["reason"], string>> = {
  log: " because its log is newer",
  voted: " because it has already voted in that term",
  leader: " because it still has a leader",
  membership: " because the candidate is not a voter in its configuration",
  refused: "",
  unexplained: ", although the log shows no other candidate in that term and no newer entry",
};

const MAX_REFUSALS_SHOWN = 4;

function describeLostCampaigns(facts: Named<LostCampaigns & { kind: HintKind }>, names: Names): string {
  const { campaigns, deaf, hasSteppedDown, kind, lateAnswers, node, refusals, silent } = facts;
  const clause = (ids: readonly NodeId[], one: string, several: string): readonly string[] =>
    ids.length === 0 ? [] : [`${nodesIn(names, ...ids)} ${ids.length === 1 ? one : several}`];
  const clauses = [
    ...lateAnswers === undefined ? [] : [`${lateAnswers} answers arrive only after it has begun another campaign`],
    ...clause(silent, "does not answer", "do not answer"),
    ...clause(deaf, "receives its requests, but no answer arrives", "receive its requests, but no answer arrives"),
    ...refusals.slice(0, MAX_REFUSALS_SHOWN).map(({ reason, voter }) =>
      `${nodesIn(names, voter)} refuses${REASONS[reason]}`
    ),
  ];
  return `${node} ${hasSteppedDown ? "steps down for lack of a quorum, then " : ""}` +
    `campaigns ${campaigns === 1 ? "once" : `${campaigns} times`} without winning` +
    (kind === "no-new-election" ? ", and never again" : "") +
    (clauses.length > 0 ? `: ${clauses.join("; ")}` : "");
}
