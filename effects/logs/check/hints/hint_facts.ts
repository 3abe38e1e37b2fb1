// What the finders report about a cluster that has no leader or makes no progress. `kinds.ts` words these facts and
// selects their causes.
//
// A log lacks the lost messages, and usually the times, crashes and snapshots. A fact that needs them is optional, and
// is known only while `fuzz` explains a failure.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { RefusalReason } from "../../events/log_event.ts";
import type { Quote } from "../../events/notes.ts";

export interface FoundHint<Facts = HintFacts> {
  readonly facts: Facts;
  readonly quotes: readonly Quote[];
}

export type HintKind = keyof FactsByKind;

export type HintFacts<Kind extends HintKind = HintKind> = {
  readonly [K in Kind]: { readonly kind: K } & Readonly<FactsByKind[K]>;
}[Kind];

export interface Refusal {
  readonly voter: NodeId;
  /** `refused` means that the log gives no reason, and `unexplained` that it also shows no ground for one. */
  readonly reason: RefusalReason | "refused" | "unexplained";
}

/** A candidate keeps losing. The kind says what prevents its election. */
export interface LostCampaigns {
  node: NodeId;
  /** The number of its campaigns. */
  campaigns: number;
  /** Whether the candidate has first stepped down as leader, for lack of a quorum. */
  hasSteppedDown: boolean;
  /** The voters that the requests are not known to reach. */
  silent: readonly NodeId[];
  /** The voters that receive the requests, but whose answers never arrive. */
  deaf: readonly NodeId[];
  refusals: readonly Refusal[];
  /** Whether the nodes that refuse have let several of its campaigns pass without starting one. */
  isUnrivalled: boolean;
  /** If it loses because answers arrive after it has begun its next campaign, their number. */
  lateAnswers?: number;
}

/** A follower rejects an append that it should accept. The kind says what it had accepted before. */
export interface WrongRejection {
  node: NodeId;
  /** The index before the rejected entries. */
  prev: number;
  /** Whether the follower may have restarted since it acknowledged that index. */
  mayHaveRestarted: boolean;
  /** Whether the follower has compacted its log. */
  hasCompacted: boolean;
}

export type WrongRejectionKind = "conflict-kept" | "entries-duplicated" | "entries-truncated" | "match-rejected";

export interface WrongRefusal {
  candidate: NodeId;
  voter: NodeId;
  term: number;
  /** Whether the candidate's log ends where the voter's does. */
  isEqual: boolean;
}

interface Link {
  leader: NodeId;
  node: NodeId;
}

/** The longest time before a campaign in which a follower got nothing from its leader. */
export interface Silence extends Link {
  ms: number;
}

/** What may remove an entry from a follower's log. The snapshot and the append end before that entry. */
export const LOSSES = ["crash", "compaction", "snapshot", "shorterAppend"] as const;

export type Loss = typeof LOSSES[number];

interface FactsByKind
  extends
    Record<"not-a-voter" | "other-cluster" | "bad-certificate" | "removed" | "lost-data", { node: NodeId }>,
    Record<
      "no-new-election" | "votes-unanswered" | "votes-refused" | "voters-unreachable" | "lost-elections",
      LostCampaigns
    >,
    Record<WrongRejectionKind, WrongRejection>,
    Record<"vote-not-cleared" | "vote-refused", WrongRefusal> {
  // No leader.
  /** A leader steps down for lack of a quorum, and no other is elected. */
  "quorum-lost": { leader: NodeId };
  /** A node campaigns in `term` after a response has reported `higherTerm`. */
  "stale-candidate": { node: NodeId; term: number; higherTerm: number };
  /** A candidate gets a majority of the votes, but does not act as leader. */
  "votes-without-leader": {
    node: NodeId;
    term: number;
    isPreVote: boolean;
    /** Whether the peers' votes are a majority even without the candidate's own. */
    hasSpareVote: boolean;
    /** Whether all peers have voted for the candidate. */
    hasAllVotes?: boolean;
    /** Whether the votes carry another term than the request. */
    hasOtherTerm?: boolean;
    /** Whether the node times out again without having seen a higher term, which a leader would not do. */
    staysCandidate?: boolean;
    /** Whether any node has acted as leader in the run. */
    hasHadLeader?: boolean;
  };
  /** A voter does not grant a vote to a qualified candidate. */
  "vote-withheld": {
    voter: NodeId;
    candidate: NodeId;
    term: number;
    isPreVote: boolean;
    /** Whether the voter sends no response. */
    isSilent: boolean;
    /** Whether the voter has answered any vote request in the run. */
    hasEverAnswered: boolean;
    /** Whether the voter shows that it has not adopted the term of such a request. */
    keepsTerm: boolean;
    /** Whether the voter refuses some candidate whose log equals its own. */
    refusesEqualLog: boolean;
    /** Whether the voter refuses some candidate whose log is newer. */
    refusesNewerLog: boolean;
    /** Whether the candidate reports an older last entry than it has accepted. */
    understatesLog: boolean;
    /** Whether any vote in the run was granted while all logs were equal. */
    grantsEqualLog: boolean;
    /** Whether any node that had never voted has refused a qualified candidate. */
    refusesFirstVote: boolean;
    /** Whether any node has voted for another candidate than before. */
    changesVote: boolean;
    hasHadLeader: boolean;
  };
  /** Nodes without a leader start no election for `ms`. */
  "no-campaign": {
    nodes: readonly NodeId[];
    ms: number;
    /** What these nodes have last been since their starts. A node that has stepped down is `deposed`. */
    roles: readonly ("follower" | "restarted" | "candidate" | "leader" | "deposed")[];
    /** Whether these nodes refuse vote requests meanwhile. */
    refusesVotes: boolean;
    /** Whether these nodes leave all requests unanswered. */
    isUnresponsive: boolean;
    /** Whether a timer that each refused request resets would still have expired between two of them. */
    hasLongGaps: boolean;
  };
  /** The votes are split in this number of `terms`. */
  "split-votes": {
    terms: number;
    /** Whether each node campaigns at a constant interval. */
    isRegular?: boolean;
    /** Whether the interval between campaigns is far below the run's first election timeout. */
    isHasty?: boolean;
  };

  // Leaders that are replaced.
  /** Followers campaign although they get their leader's heartbeats, in this number of `terms`. */
  "campaigns-despite-heartbeats": {
    terms: number;
    silence?: Silence;
    /** Whether each campaigning node had also campaigned in the leader's term. */
    wasCandidate?: boolean;
    /** Whether each campaigning node had rejected the last append. */
    hadRejected?: boolean;
    /** Whether some election timeout in the run is not much longer than that silence. */
    hasShortTimeout?: boolean;
  };
  /** Leaders send no heartbeats, or too few if `sendsSome`, in this number of `terms`. */
  "no-heartbeats": { terms: number; silence?: Silence; sendsSome: boolean };
  /** This number of `leaders` follow each other quickly. */
  "frequent-elections": { leaders: number; hasSlowNode: boolean };
  /** A leader starts an election itself, in this number of `terms`. */
  "leader-campaigns": { leader: NodeId; terms: number };
  /** A node keeps leading `term` after it has seen a higher one. */
  "stale-leader": {
    node: NodeId;
    term: number;
    /** The kinds of message in which the higher term has reached it. */
    seenIn: readonly ("append" | "vote" | "response")[];
  };

  // One follower of a stable leader.
  /** A follower does not reach the leader's `lastIndex`. */
  "lagging-follower": Link & {
    lastIndex: number;
    answersHeartbeats: boolean;
    /** Whether the follower has rejected an append in this term, and has been sent no entries since. */
    hasRejected: boolean;
    /** The latest request with entries or a snapshot in this term, and whether its acknowledgement has arrived. */
    latest?: { readonly kind: "append" | "snapshot"; readonly isAcknowledged: boolean } | undefined;
    /** Whether the leader has compacted entries that the follower has not acknowledged. */
    needsSnapshot?: boolean;
  };
  /** The leader sends a snapshot `count` times. */
  "snapshot-repeated": Link & {
    count: number;
    /** Whether the follower responds to the snapshot. */
    isAnswered?: boolean;
    /** Whether that response acknowledges less than the snapshot covers. */
    isAckTooLow?: boolean;
    /** Whether the follower installs the snapshot. It is also unknown if the adapter does not report snapshots. */
    isInstalled?: boolean | undefined;
    /** Whether the follower rejects an append that follows the snapshot. */
    rejectsNextAppend?: boolean;
    /** Whether that append gives the wrong term for the end of the snapshot. */
    hasWrongPrevTerm?: boolean;
    /** Whether the follower had held an entry of another term at the index of a snapshot. */
    hadConflict?: boolean;
  };
  /** A follower leaves `count` requests unanswered. */
  "unanswered-requests": Link & {
    count: number;
    answersHeartbeats: boolean;
    /** Whether the follower sends anything else meanwhile. */
    isAlive?: boolean;
    hasEverAccepted?: boolean;
    hasEverRejected?: boolean;
    /** Whether the append's previous index is below the follower's snapshot. */
    startsInSnapshot?: boolean;
    /** Whether the follower has acknowledged the entry before the append. */
    isMatch?: boolean;
  };
  /** A follower rejects `count` appends. */
  "appends-rejected": Link & {
    count: number;
    /** The lowest previous index that the follower rejects. */
    prev: number;
    /** Null unless the follower has acknowledged that index in this term. Otherwise what has happened to it since. */
    sinceAccepted: readonly Loss[] | null;
    hasAnyAccepted: boolean;
    /** Whether the leader's own appends give that entry another term. */
    hasWrongPrevTerm?: boolean;
    /** Where that index lies relative to the follower's snapshot, or null if it is after it. */
    inSnapshot?: "within" | "atEnd" | null;
    /** Whether the leader has compacted the entries before that index. */
    needsSnapshot?: boolean;
    /** Whether any snapshot is sent in the run. */
    sendsSnapshots?: boolean;
    /** Whether any leader has retried from an earlier index after a rejection. */
    goesBack?: boolean;
    /** Whether this leader has led an earlier term. */
    hasLedBefore?: boolean;
    /** Whether a rejection tells the leader where the logs conflict. */
    hasHint?: boolean;
  };
  /** The leader sends the same entries `count` times, although the follower accepts them. */
  "append-repeated": Link & { count: number; prev: number; isAckTooLow: boolean; hasOtherTerm: boolean };
  "unreachable-follower": Link & { count: number };
  "rejections-reported": Link & { count: number };
  "snapshots-failed": Link & { count: number };

  // Commits.
  "proposal-not-sent": { leader: NodeId };
  /** `uncommitted` is the end of the leader's log, unless it is committed. */
  "no-entry-of-term": { leader: NodeId; term: number; uncommitted: number | null };
  "followers-unreachable": { leader: NodeId; lastIndex: number; silent: readonly NodeId[] };
  /** A majority has entries that the leader does not commit. */
  "commit-stalled": {
    leader: NodeId;
    /** The highest index that a majority has acknowledged. */
    replicated: number;
    commit: number;
    /** Whether every voter has acknowledged an entry of the leader's term that is not committed. */
    isOnAllNodes: boolean;
    /** Whether the first uncommitted entry is from an older term. */
    hasOlderEntry?: boolean;
    /** Whether the commit index has risen in this term. */
    hasCommittedInTerm?: boolean;
    /** Whether the commit index has risen anywhere in the run. */
    hasEverCommitted?: boolean;
    /** Whether the acknowledgements carry another term than their appends. */
    hasOtherTerm?: boolean;
  };
  "commit-not-sent": Link & { applied: number; commit: number };
  /** A node had `accepted` a commit index, but has `announced` a lower one as leader. */
  "commit-not-adopted": { node: NodeId; accepted: number; announced: number; mayHaveRestarted: boolean };
  /** A node does not apply the entries up to `commit`. */
  "not-applied": {
    node: NodeId;
    commit: number;
    isLeader: boolean;
    /** Whether the node reports applied entries meanwhile, none of which has a new command. */
    reportsEntries: boolean;
    /** Whether any node has applied a command in the run. */
    hasAnyApplied: boolean;
    /** Whether some other follower makes progress. */
    hasWorkingFollower: boolean;
    isLeaderBehind: boolean;
    /** What has last happened to its state machine. */
    latest: "nothing" | "apply" | "crash" | "restore";
  };

  // A handler's answer or request contradicts what the node has shown before.
  /** A node acts in `term` after it was in a higher one. */
  "term-decreases": {
    node: NodeId;
    /** The higher term that the node had before. */
    known: number;
    term: number;
    /** Whether the node accepts a request of the lower term, and does not only answer in that term. */
    isObeyed: boolean;
    /** Whether it campaigns in `term`, although it has led the term `known`. The two may be equal. */
    isCampaign?: boolean;
    mayHaveRestarted: boolean;
  };
  "term-not-adopted": { node: NodeId; term: number; leaderTerm: number };
  "term-not-raised": { node: NodeId; voter: NodeId; term: number };
  /** A node acknowledges the index `match` for an append whose last index is `end`. */
  "wrong-ack": { node: NodeId; match: number; end: number };
  "index-repeated": {
    /** Whether the leader has received entries as a follower. */
    hasFollowed: boolean;
    /** Whether every append with several entries repeats an index, and some append has only one. */
    dependsOnLength: boolean;
  };
  "misplaced-entries": { misplaced: number; appends: number };
  "wrong-last-entry": { node: NodeId; term: number; last: EntryId };
  /** `isFromCampaign` means that only its vote request shows the entry's term. */
  "wrong-prev-term": { node: NodeId; term: number; prev: EntryId; entryTerm: number; isFromCampaign: boolean };
}
