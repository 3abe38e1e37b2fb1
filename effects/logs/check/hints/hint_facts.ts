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
  campaigns: number;
  hasSteppedDown: boolean;
  /** The voters that its requests are not known to reach, and those that get them but do not answer. */
  silent: readonly NodeId[];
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
  prev: number;
  /** Whether it may have restarted since it acknowledged that index, and whether it has compacted its log. */
  mayHaveRestarted: boolean;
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
  "quorum-lost": { leader: NodeId };
  "stale-candidate": { node: NodeId; term: number; higherTerm: number };
  "votes-without-leader": {
    node: NodeId;
    term: number;
    isPreVote: boolean;
    /** Whether its peers alone have made a majority, and whether all of them have voted for it. */
    hasSpareVote: boolean;
    hasAllVotes?: boolean;
    /** Whether the votes carry another term than the request. */
    hasOtherTerm?: boolean;
    /** Whether it times out again without having seen a higher term, which a leader would not do. */
    staysCandidate?: boolean;
    /** Whether any node has acted as leader in the run. */
    hasHadLeader?: boolean;
  };
  "vote-withheld": {
    voter: NodeId;
    candidate: NodeId;
    term: number;
    isPreVote: boolean;
    /** Whether the voter sends no response, and whether it has ever answered a vote request. */
    isSilent: boolean;
    hasEverAnswered: boolean;
    /** Whether the voter shows that it has not adopted the term of such a request. */
    keepsTerm: boolean;
    /** Whether the voter refuses some log that equals its own, and some log that is newer. */
    refusesEqualLog: boolean;
    refusesNewerLog: boolean;
    /** Whether the candidate reports an older last entry than it has accepted. */
    understatesLog: boolean;
    /** In the whole run: whether a vote was granted while all logs were equal, */
    grantsEqualLog: boolean;
    /** whether a node that had never voted refused a qualified candidate, */
    refusesFirstVote: boolean;
    /** and whether a node has voted for another candidate than before. */
    changesVote: boolean;
    hasHadLeader: boolean;
  };
  "no-campaign": {
    nodes: readonly NodeId[];
    ms: number;
    /** What these nodes have last been since their starts. A node that has stepped down is `deposed`. */
    roles: readonly ("follower" | "restarted" | "candidate" | "leader" | "deposed")[];
    /** Whether they refuse vote requests meanwhile, and whether they leave all requests unanswered. */
    refusesVotes: boolean;
    isUnresponsive: boolean;
    /** Whether a timer that each refused request resets would still have expired between two of them. */
    hasLongGaps: boolean;
  };
  "split-votes": {
    terms: number;
    /** Whether each node campaigns at a constant interval, and whether that is far below its first timeout. */
    isRegular?: boolean;
    isHasty?: boolean;
  };

  // Leaders that are replaced.
  "campaigns-despite-heartbeats": {
    terms: number;
    silence?: Silence;
    /** Whether each such node had campaigned in the leader's term, and whether each had rejected the last append. */
    wasCandidate?: boolean;
    hadRejected?: boolean;
    /** Whether some election timeout in the run is not much longer than that silence. */
    hasShortTimeout?: boolean;
  };
  "no-heartbeats": { terms: number; silence?: Silence; sendsSome: boolean };
  "frequent-elections": { leaders: number; hasSlowNode: boolean };
  "leader-campaigns": { leader: NodeId; terms: number };
  "stale-leader": {
    node: NodeId;
    term: number;
    /** The kinds of message in which the higher term has reached it. */
    seenIn: readonly ("append" | "vote" | "response")[];
  };

  // One follower of a stable leader.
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
  "snapshot-repeated": Link & {
    count: number;
    isAnswered?: boolean;
    isAckTooLow?: boolean;
    /** Also unknown if the adapter does not report snapshots. */
    isInstalled?: boolean | undefined;
    /** Whether the follower rejects an append that follows the snapshot, and whether that has the wrong term. */
    rejectsNextAppend?: boolean;
    hasWrongPrevTerm?: boolean;
    /** Whether the follower had held an entry of another term at the index of a snapshot. */
    hadConflict?: boolean;
  };
  "unanswered-requests": Link & {
    count: number;
    answersHeartbeats: boolean;
    /** Whether the follower sends anything else meanwhile. */
    isAlive?: boolean;
    hasEverAccepted?: boolean;
    hasEverRejected?: boolean;
    startsInSnapshot?: boolean;
    /** Whether the follower has acknowledged the entry before the append. */
    isMatch?: boolean;
  };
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
    /** Whether the leader has compacted the entries before it, and whether any snapshot is sent in the run. */
    needsSnapshot?: boolean;
    sendsSnapshots?: boolean;
    /** Whether any leader has gone back after a rejection, and whether this one has led an earlier term. */
    goesBack?: boolean;
    hasLedBefore?: boolean;
    hasHint?: boolean;
  };
  "append-repeated": Link & { count: number; prev: number; isAckTooLow: boolean; hasOtherTerm: boolean };
  "unreachable-follower": Link & { count: number };
  "rejections-reported": Link & { count: number };
  "snapshots-failed": Link & { count: number };

  // Commits.
  "proposal-not-sent": { leader: NodeId };
  /** `uncommitted` is the end of the leader's log, unless it is committed. */
  "no-entry-of-term": { leader: NodeId; term: number; uncommitted: number | null };
  "followers-unreachable": { leader: NodeId; lastIndex: number; silent: readonly NodeId[] };
  "commit-stalled": {
    leader: NodeId;
    replicated: number;
    commit: number;
    /** Whether every voter has acknowledged an entry of the leader's term that is not committed. */
    isOnAllNodes: boolean;
    /** Whether the first uncommitted entry is from an older term. */
    hasOlderEntry?: boolean;
    /** Whether the commit index has risen in this term, and in the whole run. */
    hasCommittedInTerm?: boolean;
    hasEverCommitted?: boolean;
    /** Whether the acknowledgements carry another term than their appends. */
    hasOtherTerm?: boolean;
  };
  "commit-not-sent": Link & { applied: number; commit: number };
  "commit-not-adopted": { node: NodeId; accepted: number; announced: number; mayHaveRestarted: boolean };
  "not-applied": {
    node: NodeId;
    commit: number;
    isLeader: boolean;
    /** Whether it reports entries meanwhile, none of which has a new command. */
    reportsEntries: boolean;
    /** Whether any node has applied a command in the run, and whether some other follower makes progress. */
    hasAnyApplied: boolean;
    hasWorkingFollower: boolean;
    isLeaderBehind: boolean;
    /** What has last happened to its state machine. */
    latest: "nothing" | "apply" | "crash" | "restore";
  };

  // A handler's answer or request contradicts what the node has shown before.
  "term-decreases": {
    node: NodeId;
    known: number;
    term: number;
    /** Whether it accepts a request of the lower term, and does not only answer in it. */
    isObeyed: boolean;
    /** Whether it campaigns in `term`, although it has led the term `known`. The two may be equal. */
    isCampaign?: boolean;
    mayHaveRestarted: boolean;
  };
  "term-not-adopted": { node: NodeId; term: number; leaderTerm: number };
  "term-not-raised": { node: NodeId; voter: NodeId; term: number };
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
