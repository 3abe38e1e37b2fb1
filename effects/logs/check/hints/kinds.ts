// The table of hints, for `replay` and for `fuzz`: the name, the sentence and the causes of each kind.
//
// An optional fact may be unknown. A condition that needs evidence tests it for being true, and a condition that the
// fact could only refute tests it for not being false.
import type { NodeId } from "../../../../core/entry.ts";
import { listInWords } from "../../../base/words.ts";
import {
  type BugId,
  type Cause,
  describeDiagnosis,
  describePosition,
  diagnose,
  type Diagnosis,
  possibleIf,
  provenIf,
} from "../../../checks/mod.ts";
import type { Hint, LogGroup } from "../../events/log_event.ts";
import { type Bug, possible } from "./bugs.ts";
import { evidenceOf } from "../../events/notes.ts";
import type {
  FoundHint,
  HintFacts,
  HintKind,
  Loss,
  LostCampaigns,
  Refusal,
  WrongRefusal,
  WrongRejection,
} from "./hint_facts.ts";

/** Where the facts come from. The advice for operators applies only to real networks and disks. */
export interface Setting {
  /** Whether the nodes ran in a test or under `fuzz`. */
  readonly isSimulated: boolean;
  /** Whether the log has every message that arrived, and every crash. */
  readonly isDriven: boolean;
  /** Whether the lost messages are known too, as they are only while `fuzz` runs. */
  readonly hasAllSends: boolean;
}

type Names = Pick<LogGroup, "nameOf">;

/** The facts, with a phrase such as `node a` or `leader a` in place of each node's id. */
type Named<Facts> = { readonly [Field in keyof Facts]: Field extends typeof ROLES[number] ? string : Facts[Field] };

const ROLES = ["node", "leader", "voter", "candidate"] as const;

type Causes<Facts> = readonly Cause<Facts & Setting>[];

interface Row<Facts> {
  /** The released name, if it is not the kind. In one case `replay` and `fuzz` have released different names. */
  readonly name?: string | ((facts: Facts & Setting) => string);
  /** Present if the hint shows one wrong answer or request. That may be the cause of other findings. */
  readonly handler?: Handler;
  /** What the log shows, as a clause without line numbers. */
  readonly says: (facts: Named<Facts>, names: Names) => string;
  readonly causes: Causes<Facts>;
}

interface Handler {
  /** Whether the mistake may be long past when the cluster stalls, so that it overrules the stall's own causes. */
  readonly isRoot?: true;
  /** The causes of a violation that describe the same bug. A hint with the name of another row uses that row's. */
  readonly explains?: readonly BugId[];
}

/** A cause outside the code of a Raft, which the log itself states. */
function stated<Facts>(id: string, text: string, holds: (facts: Facts) => boolean = () => true): Cause<Facts> {
  return { id, text, when: (facts) => provenIf(holds(facts)) };
}

/** A cause outside the code of a Raft, which the log allows. */
function allowed<Facts>(id: string, text: string, holds: (facts: Facts) => boolean = () => true): Cause<Facts> {
  return { id, text, when: (facts) => possibleIf(holds(facts)) };
}

/** Only `fuzz` proves a cause, because a log may lack the message that would refute it. */
function proven<Facts extends Setting>(
  bug: Bug,
  holds: (facts: Facts) => boolean | undefined = () => true,
): Cause<Facts> {
  return { ...possible(bug), when: (facts) => holds(facts) ? facts.hasAllSends ? "proven" : "possible" : "refuted" };
}

function onlyIf<Facts>(holds: (facts: Facts) => boolean, cause: NoInfer<Cause<Facts>>): Cause<Facts> {
  return { ...cause, when: (facts) => holds(facts) ? cause.when(facts) : "refuted" };
}

const isReal = ({ isSimulated }: Setting): boolean => !isSimulated;
const isSimulated = ({ isSimulated }: Setting): boolean => isSimulated;

const NO_QUORUM: Causes<unknown> = [
  allowed(
    "peers-unreachable",
    "The other nodes are down, or this node is cut off from them. Check their processes, peer addresses, firewalls and certificates.",
    isReal,
  ),
  allowed("peers-disconnected", "The test has disconnected or stopped a majority of the voters.", isSimulated),
  allowed(
    "calls-block-each-other",
    "If the test has connected them, one RPC delays the others: a lock is held during it, or requests are sent one after the other.",
    isSimulated,
  ),
];

const ONE_WAY_LINK = allowed<unknown>("one-way-link", "The link drops the messages in one direction.");

const DISK_LOST: Cause<Setting> = allowed(
  "disk-lost",
  "The data directory was wiped or replaced, or writes were not fsynced. Raft cannot repair such a member under its " +
    "old id: it must be removed from the cluster and added again as a new member.",
  isReal,
);

function refusedFor(reason: Refusal["reason"]): (facts: LostCampaigns) => boolean {
  return ({ refusals }) => refusals.some((one) => one.reason === reason);
}

const mayHaveRestarted = ({ mayHaveRestarted }: { readonly mayHaveRestarted: boolean }): boolean => mayHaveRestarted;
const LOST_BY_COMPACTION = possible<WrongRejection>("compaction-drops-entries", ({ hasCompacted }) => hasCompacted);

const KINDS: { readonly [Kind in HintKind]: Row<HintFacts<Kind>> } = {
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

  // One follower of a stable leader.
  "lagging-follower": {
    says: ({ answersHeartbeats, hasRejected, lastIndex, latest, leader, node }) =>
      hasRejected && latest?.kind !== "snapshot"
        ? `${node} rejects an append, and ${leader} sends it no other`
        : `${node} ${latest?.isAcknowledged === false ? "has not acknowledged" : "lacks entries up to"} ` +
          `index ${lastIndex}${answersHeartbeats ? " and answers heartbeats" : ""}, but ${leader} sends it no append`,
    causes: [
      possible("snapshot-not-retried", ({ latest }) => latest?.kind === "snapshot" && !latest.isAcknowledged),
      possible("next-index-after-snapshot", ({ latest }) => latest?.kind === "snapshot" && latest.isAcknowledged),
      possible("snapshot-not-sent", (facts) => facts.needsSnapshot && facts.latest?.kind !== "snapshot"),
      possible(
        "append-not-retried",
        ({ hasRejected, latest, needsSnapshot }) =>
          latest?.kind === "append" && !latest.isAcknowledged && !(needsSnapshot && hasRejected),
      ),
      possible(
        "entries-not-sent",
        ({ latest, needsSnapshot }) =>
          !needsSnapshot && (latest === undefined || (latest.kind === "append" && latest.isAcknowledged)),
      ),
    ],
  },
  "snapshot-repeated": {
    says: ({ count, leader, node }) => `${leader} sends ${node} ${count} snapshots that bring it no further`,
    causes: [
      proven("wrong-prev-term", (facts) => facts.hasWrongPrevTerm),
      possible("snapshot-not-installed", (facts) => facts.isInstalled === false),
      possible("snapshot-unanswered", (facts) => !facts.isAnswered),
      possible("ack-too-low", (facts) => facts.isAckTooLow !== false && facts.isInstalled !== false),
      possible("snapshot-keeps-conflict", (facts) => rejectsAfterInstall(facts) && facts.hadConflict),
      possible("snapshot-position-lost", rejectsAfterInstall),
      possible("snapshot-not-installed", (facts) => facts.isInstalled === undefined && facts.rejectsNextAppend),
      possible(
        "next-index-after-snapshot",
        (facts) => facts.isAnswered && !facts.isAckTooLow && !facts.rejectsNextAppend,
      ),
    ],
  },
  "unanswered-requests": {
    says: ({ answersHeartbeats, count, leader, node }) =>
      answersHeartbeats
        ? `${node} answers the heartbeats of ${leader}, but not its appends`
        : `${node} receives ${count} messages in a row from ${leader}, but no answer arrives`,
    causes: [
      possible("compacted-append-refused", (facts) => facts.startsInSnapshot),
      possible(
        "rejection-not-sent",
        (facts) => (facts.hasEverAccepted ?? facts.answersHeartbeats) && !facts.hasEverRejected && !facts.isMatch,
      ),
      possible("node-blocked", (facts) => !facts.isAlive && facts.hasEverAccepted),
      possible("no-response", (facts) => !facts.hasEverAccepted),
      onlyIf((facts) => !facts.hasAllSends && !facts.answersHeartbeats, ONE_WAY_LINK),
    ],
  },
  "appends-rejected": {
    name: ({ hasAllSends, sinceAccepted }) => sinceAccepted === null || hasAllSends ? "appends-rejected" : "lost-data",
    says: ({ count, goesBack, leader, node, prev, sinceAccepted }) =>
      prev <= 0
        ? `${node} rejects appends that start at the beginning of the log`
        : sinceAccepted !== null
        ? `${node} keeps rejecting appends after index ${prev}, which it had acknowledged`
        : goesBack
        ? `${node} rejects ${count} appends of ${leader}, some of which start after index ${prev}`
        : `${node} rejects ${count} appends in a row, and ${leader} does not go back from index ${prev}`,
    causes: [
      proven("wrong-prev-term", (facts) => facts.hasWrongPrevTerm),
      possible("compacted-append-refused", (facts) => facts.inSnapshot === "within"),
      possible("snapshot-position-lost", (facts) => facts.inSnapshot === "atEnd"),
      onlyIf((facts) => facts.sinceAccepted !== null, DISK_LOST),
      possible("log-not-persisted", isLostBy("crash")),
      possible("compaction-drops-entries", isLostBy("compaction")),
      possible("snapshot-drops-entries", isLostBy("snapshot")),
      possible("truncation-without-conflict", isLostBy("shorterAppend")),
      possible("log-not-persisted", (facts) => isUnexplained(facts) && !facts.isDriven),
      possible("match-rejected", (facts) => facts.prev <= 0 || isUnexplained(facts)),
      possible("entries-not-stored", isUnexplained),
      possible("prev-index-off-by-one", (facts) => facts.prev === 1 && !facts.hasAnyAccepted),
      possible("snapshot-not-sent", (facts) => isMismatch(facts) && facts.needsSnapshot && !facts.sendsSnapshots),
      // A leader that goes back, but not far enough, is held up by something.
      possible("match-index-not-reset", (facts) => isMismatch(facts) && facts.goesBack && facts.hasLedBefore),
      possible("snapshot-not-sent", (facts) => isMismatch(facts) && facts.needsSnapshot),
      possible("wrong-conflict-hint", (facts) => isMismatch(facts) && facts.hasHint && facts.goesBack),
      possible("next-index-not-lowered", isMismatch),
      possible("wrong-conflict-hint", (facts) => isMismatch(facts) && facts.hasHint),
      // A log cannot rule these out.
      possible("match-rejected", (facts) => isMismatch(facts) && !facts.hasAllSends),
      possible(
        "snapshot-not-sent",
        (facts) => isMismatch(facts) && facts.needsSnapshot === undefined && facts.prev > 1,
      ),
      possible("match-index-not-reset", (facts) => isMismatch(facts) && facts.hasLedBefore === undefined),
    ],
  },
  "append-repeated": {
    says: ({ count, leader, node, prev }) =>
      `${node} accepts at least ${count} appends, but ${leader} keeps sending the entries after index ${prev}`,
    causes: [
      possible("ack-too-low", (facts) => facts.isAckTooLow),
      possible("wrong-response-term", (facts) => facts.hasOtherTerm),
      possible("next-index-not-advanced", (facts) => !facts.isAckTooLow),
    ],
  },
  "rejections-reported": {
    name: "appends-rejected",
    says: ({ count, leader, node }) => `${node} rejects ${count} appends in a row, as ${leader} reports`,
    causes: [
      allowed(
        "long-conflict",
        "The node has many entries that conflict with the leader's, which goes back by only one for each rejection. " +
          "That ends by itself if the index in these lines keeps falling.",
      ),
      allowed("log-unreadable", "The node cannot read or store its log. Its own output has the error."),
      DISK_LOST,
    ],
  },
  "snapshots-failed": {
    name: "snapshot-repeated",
    says: ({ count, leader, node }) => `${leader} fails to send ${node} a snapshot ${count} times in a row`,
    causes: [
      allowed(
        "snapshot-transfer-fails",
        "The quoted lines have the error. Check that the node is up and has disk space, and that the transfer fits " +
          "into the transport's timeout.",
      ),
    ],
  },
  "unreachable-follower": {
    says: ({ count, leader, node }) => `${leader} fails to reach ${node} ${count} times in a row`,
    causes: [
      allowed(
        "peers-unreachable",
        "That node is down or cut off, or its address changed. The cluster works as long as a majority is reachable.",
      ),
    ],
  },

  // Commits.
  "proposal-not-sent": {
    says: ({ leader }) => `${leader} receives a proposal, but sends no new entry`,
    causes: [
      possible("proposal-not-sent"),
      allowed(
        "transfer-in-progress",
        "The leader drops the proposal because of a leadership transfer.",
        (facts) => !facts.hasAllSends,
      ),
    ],
  },
  "no-entry-of-term": {
    says: ({ leader, term, uncommitted }) =>
      `${leader} sends no entry of its term ${term}` +
      (uncommitted === null ? "" : `, so it cannot commit index ${uncommitted}`),
    causes: [possible("no-entry-of-term")],
  },
  "followers-unreachable": {
    name: "no-quorum",
    says: ({ lastIndex, leader, silent }, names) =>
      `${leader} cannot commit index ${lastIndex}, because it hears nothing from ${nodesIn(names, ...silent)}`,
    causes: NO_QUORUM,
  },
  "commit-stalled": {
    says: ({ commit, leader, replicated }) =>
      `a majority has acknowledged index ${replicated}, but ${leader} announces only commit index ${commit}`,
    causes: [
      possible("wrong-response-term", (facts) => facts.hasOtherTerm),
      possible("commit-quorum-too-large", (facts) => !facts.isOnAllNodes && facts.hasEverCommitted !== false),
      possible("older-entry-blocks-commit", (facts) => facts.hasOlderEntry && !facts.hasCommittedInTerm),
      possible("commit-not-advanced", (facts) => facts.isOnAllNodes || !facts.hasEverCommitted),
      possible("commit-quorum-too-large", (facts) => !facts.isOnAllNodes),
      possible("commit-not-sent", (facts) => facts.hasEverCommitted === undefined),
    ],
  },
  "commit-not-sent": {
    says: ({ applied, commit, leader, node }) =>
      `${leader} has applied index ${applied}, but now tells ${node} only commit index ${commit}`,
    causes: [proven("commit-not-sent")],
  },
  "commit-not-adopted": {
    says: ({ accepted, announced, node }) =>
      `${node} accepts commit index ${accepted} as a follower, but starts to lead with commit index ` +
      `${announced}, and no leader starts with one that it learned as a follower`,
    causes: [
      possible("commit-not-adopted"),
      allowed("commit-is-volatile", "These nodes had restarted, which resets the commit index.", mayHaveRestarted),
    ],
  },
  "not-applied": {
    says: ({ commit, isLeader, node }) =>
      `${node} ${isLeader ? "announces" : "accepts"} commit index ${commit}, but applies no new command`,
    causes: [
      proven("wrong-command-reported", (facts) => facts.reportsEntries),
      possible("apply-not-reported", (facts) => !facts.hasAnyApplied),
      possible("applied-index-after-restart", (facts) => facts.hasAnyApplied && facts.latest === "crash"),
      possible("applied-index-after-snapshot", (facts) => facts.latest === "restore"),
      possible("leader-does-not-apply", (facts) => facts.isLeader && facts.hasWorkingFollower),
      possible("commit-not-adopted", (facts) => !facts.isLeader && !facts.isLeaderBehind && !facts.hasWorkingFollower),
      possible("apply-loop", (facts) => facts.hasAnyApplied && !(facts.isLeader && facts.latest === "nothing")),
    ],
  },

  // Handlers, the most likely root cause first.
  "term-decreases": {
    handler: { isRoot: true, explains: ["lower-term-adopted"] },
    says: ({ isCampaign, isObeyed, known, node, term }) =>
      isCampaign
        ? `${node} campaigns in term ${term} after it has led term ${known}`
        : `${node} ${isObeyed ? "accepts a request of" : "answers in"} term ${term} after it was in term ${known}`,
    causes: [
      possible("term-not-persisted", (facts) => (facts.isDriven || facts.isCampaign) && facts.mayHaveRestarted),
      possible("old-request-accepted", ({ isObeyed }) => isObeyed),
      possible("lower-term-adopted"),
      possible("term-not-persisted", mayHaveRestarted),
    ],
  },
  "misplaced-entries": {
    handler: { isRoot: true, explains: ["wrong-entries-sent", "entries-aliased"] },
    says: ({ appends, misplaced }) =>
      `in ${misplaced} of ${appends} appends, the entries do not start after the previous index`,
    causes: [
      possible("wrong-entries-sent"),
      allowed("other-index-base", "The entries' own indexes count from another base than prevLogIndex."),
    ],
  },
  "wrong-last-entry": {
    handler: { isRoot: true, explains: ["wrong-last-term", "wrong-last-entry"] },
    says: ({ last, node, term }) =>
      `${node} campaigns in term ${term} with a log that ends at ${describePosition(last)}, ` +
      "but it never got that entry",
    causes: [possible("wrong-last-entry"), possible("entries-misplaced")],
  },
  "wrong-prev-term": {
    handler: { isRoot: true, explains: ["wrong-entries-sent"] },
    says: ({ entryTerm, node, prev, term }) =>
      `${node} leads term ${term} and says that its entry at index ${prev.index} ` +
      `has term ${prev.term}, but that entry has term ${entryTerm}`,
    causes: [
      possible("wrong-prev-term"),
      possible("wrong-last-entry", ({ isFromCampaign }) => isFromCampaign),
    ],
  },
  "conflict-kept": {
    handler: { isRoot: true, explains: ["conflict-kept"] },
    says: describeWrongRejection,
    causes: [possible("conflict-kept"), LOST_BY_COMPACTION, possible("log-not-persisted", mayHaveRestarted)],
  },
  "index-repeated": {
    name: "entries-duplicated",
    handler: {},
    says: () => "a leader sends two entries with the same index",
    causes: [
      possible("entries-misplaced", (facts) => facts.hasFollowed),
      possible("entries-aliased", (facts) => facts.dependsOnLength),
      possible("entry-sent-twice"),
    ],
  },
  "entries-duplicated": {
    handler: { isRoot: true, explains: ["entries-stored-twice"] },
    says: describeWrongRejection,
    causes: [
      LOST_BY_COMPACTION,
      possible("entries-misplaced"),
      possible("match-rejected"),
      possible("log-not-persisted", mayHaveRestarted),
    ],
  },
  "entries-truncated": {
    handler: { isRoot: true, explains: ["truncation-without-conflict"] },
    says: describeWrongRejection,
    causes: [
      possible("truncation-without-conflict"),
      LOST_BY_COMPACTION,
      possible("entries-misplaced"),
      possible("log-not-persisted", mayHaveRestarted),
    ],
  },
  "match-rejected": {
    handler: {},
    says: describeWrongRejection,
    causes: [
      LOST_BY_COMPACTION,
      possible("log-not-persisted", (facts) => facts.isDriven && facts.mayHaveRestarted),
      possible("match-rejected"),
      possible("entries-not-stored", ({ prev }) => prev > 0),
      possible("log-not-persisted", mayHaveRestarted),
    ],
  },
  "wrong-ack": {
    handler: { isRoot: true, explains: ["ack-of-own-length"] },
    says: ({ end, match, node }) =>
      `${node} reports a match up to index ${match} for an append that ends at index ${end}`,
    causes: [possible("ack-of-own-length")],
  },
  "term-not-adopted": {
    handler: { explains: ["vote-request-term-ignored", "append-term-ignored"] },
    says: ({ leaderTerm, node, term }) =>
      `${node} stays in term ${term} after a leader of term ${leaderTerm} has reached it`,
    causes: [possible("append-term-ignored")],
  },
  "vote-not-cleared": {
    handler: {},
    says: describeWrongRefusal,
    causes: [possible("vote-not-cleared"), possible("newer-log-refused", ({ isEqual }) => !isEqual)],
  },
  "vote-refused": {
    handler: {},
    says: describeWrongRefusal,
    causes: [
      possible("equal-log-refused", ({ isEqual }) => isEqual),
      possible("newer-log-refused", ({ isEqual }) => !isEqual),
      possible("vote-not-cleared"),
    ],
  },
  "term-not-raised": {
    handler: { explains: ["term-not-incremented"] },
    says: ({ node, term, voter }) =>
      `${node} asks ${voter} for its vote in term ${term} again and again, and never starts a later term`,
    causes: [proven("term-not-incremented")],
  },
};

/** The hints about one wrong answer or request, the most likely root cause first. */
export const HANDLER_HINTS: ReadonlyMap<string, Handler> = new Map(
  Object.entries(KINDS).flatMap(([kind, { handler }]) => handler === undefined ? [] : [[kind, handler]]),
);

export function isHandlerHint({ kind }: Pick<Hint, "kind">): boolean {
  return HANDLER_HINTS.has(kind);
}

/** Gives the facts their name, their sentence and their causes. */
export function hintOf<Kind extends HintKind>(
  { facts, quotes }: FoundHint<HintFacts<Kind>>,
  setting: Setting,
  names: Names,
): Hint & { readonly diagnosis: Diagnosis } {
  const { causes, name = facts.kind, says } = KINDS[facts.kind];
  const known = { ...facts, ...setting };
  const diagnosis = diagnose(causes, known);
  const named = Object.entries(facts).map((
    [field, value],
  ) => [
    field,
    ROLES.some((role) => role === field)
      ? `${field === "leader" ? field : "node"} ${names.nameOf(Number(value))}`
      : value,
  ]);
  return {
    kind: typeof name === "string" ? name : name(known),
    message: says(Object.fromEntries(named), names),
    evidence: evidenceOf(quotes),
    cause: describeDiagnosis(diagnosis),
    diagnosis,
  };
}

// ---- Conditions ----

/** A node that ignores the request's term keeps its vote as a consequence. */
function mayKeepVote({ isPreVote, keepsTerm, refusesFirstVote }: HintFacts<"vote-withheld">): boolean {
  return !isPreVote && !keepsTerm && !refusesFirstVote;
}

function rejectsAfterInstall({ isInstalled, rejectsNextAppend }: HintFacts<"snapshot-repeated">): boolean {
  return rejectsNextAppend === true && isInstalled !== false;
}

type Rejections = HintFacts<"appends-rejected">;

function isLostBy(event: Loss): (facts: Rejections) => boolean {
  return ({ inSnapshot, prev, sinceAccepted }) => prev > 0 && !inSnapshot && !!sinceAccepted?.includes(event);
}

/** The follower rejects an entry that it has accepted, and nothing has happened to it since. */
function isUnexplained({ inSnapshot, isSimulated, prev, sinceAccepted }: Rejections & Setting): boolean {
  return isSimulated && prev > 0 && !inSnapshot && sinceAccepted?.length === 0;
}

/** The follower is right to reject, as far as the run shows. */
function isMismatch({ inSnapshot, prev, sinceAccepted }: Rejections): boolean {
  return prev > 0 && !inSnapshot && sinceAccepted === null;
}

// ---- Sentences ----

const REASONS: Readonly<Record<Refusal["reason"], string>> = {
  log: " because its log is newer",
  voted: " because it has already voted in that term",
  leader: " because it still has a leader",
  membership: " because the candidate is not a voter in its configuration",
  refused: "",
  unexplained: ", although the log shows no other candidate in that term and no newer entry",
};

const MAX_REFUSALS_SHOWN = 4;

/** `node a`, `nodes a and b`, with the names that the log uses. */
export function nodesIn({ nameOf }: Names, ...ids: readonly NodeId[]): string {
  return `${ids.length === 1 ? "node" : "nodes"} ${listInWords(ids.map(nameOf))}`;
}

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

function describeWrongRejection({ node, prev }: Named<WrongRejection>): string {
  return prev === 0
    ? `${node} rejects an append that starts at the beginning of the log`
    : `${node} rejects an append after index ${prev}, although it has acknowledged that index in the same term`;
}

function describeWrongRefusal({ candidate, term, voter }: Named<WrongRefusal>): string {
  return `${voter} refuses ${candidate} in term ${term}, ` +
    "although it has not voted in that term and its log is not newer, as in the terms before";
}
