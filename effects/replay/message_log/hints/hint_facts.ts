// What the finders of hints report. `hint_text.ts` words these facts, and `hint_causes.ts` selects their causes.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { RefusalReason } from "../log_event.ts";

/** A line to quote and what it shows. Line 0 stands for a line that the log does not have. */
export type Quote = readonly [line: number, note: string];

export interface FoundHint<Facts = HintFacts> {
  readonly facts: Facts;
  readonly quotes: readonly Quote[];
}

export type HintFacts = SelfReport | ElectionFacts | LeaderChangeFacts | ReplicationFacts | HandlerFacts;

export type FactsOf<Kind extends HintFacts["kind"]> = HintFacts & { readonly kind: Kind };

/** What a node says about itself. */
type SelfReport = {
  readonly kind: "not-a-voter" | "other-cluster" | "bad-certificate" | "removed" | "lost-data";
  readonly node: NodeId;
};

export interface Refusal {
  readonly voter: NodeId;
  /** `refused` means that the log gives no reason, and `unexplained` that it also shows no ground for one. */
  readonly reason: RefusalReason | "refused" | "unexplained";
}

/** A candidate keeps losing. The kind says what prevents its election. */
export interface LostCampaigns {
  readonly kind: "no-new-election" | "votes-unanswered" | "votes-refused" | "voters-unreachable" | "lost-elections";
  readonly node: NodeId;
  readonly campaigns: number;
  readonly hasSteppedDown: boolean;
  /** The voters that its requests are not known to reach, and those that get them but do not answer. */
  readonly silent: readonly NodeId[];
  readonly deaf: readonly NodeId[];
  readonly refusals: readonly Refusal[];
  /** Whether the nodes that refuse have let several of its campaigns pass without starting one. */
  readonly isUnrivalled: boolean;
}

type ElectionFacts =
  | LostCampaigns
  | { readonly kind: "quorum-lost"; readonly leader: NodeId }
  | { readonly kind: "split-votes"; readonly terms: number }
  | {
    readonly kind: "votes-without-leader";
    readonly node: NodeId;
    readonly term: number;
    /** Whether its peers have ever made a majority without its own vote. */
    readonly hasSpareVote: boolean;
  };

type LeaderChangeFacts =
  | { readonly kind: "campaigns-despite-heartbeats"; readonly terms: number }
  | { readonly kind: "no-heartbeats"; readonly leaders: number }
  | { readonly kind: "frequent-elections"; readonly leaders: number; readonly hasSlowNode: boolean }
  | {
    readonly kind: "stale-leader";
    readonly node: NodeId;
    readonly term: number;
    /** Whether a later leader has reached it, and not only a response of a later term. */
    readonly hasSeenRequest: boolean;
  };

interface Link {
  readonly leader: NodeId;
  readonly node: NodeId;
}

type ReplicationFacts =
  | Link & {
    readonly kind: "acknowledged-index-rejected";
    readonly prev: number;
    readonly mayHaveRestarted: boolean;
    /** What has reached the follower since that entry, and ends before it. */
    readonly hasShorterSnapshot: boolean;
    readonly hasShorterAppend: boolean;
  }
  | Link & { readonly kind: "appends-rejected"; readonly prev: number; readonly count: number }
  | Link & { readonly kind: "snapshot-repeated"; readonly count: number; readonly isAcknowledged: boolean }
  | Link & { readonly kind: "entries-not-sent"; readonly lastIndex: number }
  | Link & { readonly kind: "append-not-retried" | "appends-unanswered" }
  | Link & { readonly kind: "leader-unanswered" | "unreachable-follower"; readonly count: number }
  | {
    readonly kind: "no-entry-of-term";
    readonly leader: NodeId;
    readonly term: number;
    /** The end of the leader's log, unless it is committed. */
    readonly uncommitted: number | null;
  }
  | {
    readonly kind: "commit-stalled";
    readonly leader: NodeId;
    readonly replicated: number;
    readonly commit: number;
    /** Whether every voter has acknowledged an entry of the leader's term that is not committed. */
    readonly isOnAllNodes: boolean;
  }
  | {
    readonly kind: "followers-unreachable";
    readonly leader: NodeId;
    readonly lastIndex: number;
    readonly silent: readonly NodeId[];
  }
  | { readonly kind: "proposal-not-sent"; readonly leader: NodeId }
  | {
    readonly kind: "commit-not-adopted";
    readonly node: NodeId;
    readonly accepted: number;
    readonly announced: number;
    readonly mayHaveRestarted: boolean;
  };

/** A follower rejects an append that it should accept. The kind says what it had accepted before. */
export interface WrongRejection {
  readonly kind: "conflict-kept" | "entries-duplicated" | "entries-truncated" | "match-rejected";
  readonly node: NodeId;
  readonly prev: number;
  /** Whether it may have restarted since it acknowledged that index, and whether it has compacted its log. */
  readonly mayHaveRestarted: boolean;
  readonly hasCompacted: boolean;
}

/** A handler's answer or request contradicts what the node has shown before. */
export type HandlerFacts =
  | WrongRejection
  | {
    readonly kind: "term-decreases";
    readonly node: NodeId;
    readonly known: number;
    readonly term: number;
    /** Whether it accepts a request of the lower term, and does not only answer in it. */
    readonly isObeyed: boolean;
    readonly mayHaveRestarted: boolean;
  }
  | { readonly kind: "term-not-adopted"; readonly node: NodeId; readonly term: number; readonly leaderTerm: number }
  | { readonly kind: "wrong-ack"; readonly node: NodeId; readonly match: number; readonly end: number }
  | {
    readonly kind: "term-not-raised" | "vote-not-cleared" | "vote-refused";
    readonly candidate: NodeId;
    readonly voter: NodeId;
    readonly term: number;
    /** Whether the candidate's log ends where the voter's does. */
    readonly isEqual: boolean;
  }
  | {
    readonly kind: "index-repeated";
    /** Whether the leader has received entries as a follower. */
    readonly hasFollowed: boolean;
    /** Whether exactly those appends have a repeated index that have several entries. */
    readonly dependsOnLength: boolean;
  }
  | { readonly kind: "misplaced-entries"; readonly misplaced: number; readonly appends: number }
  | { readonly kind: "wrong-last-entry"; readonly node: NodeId; readonly term: number; readonly last: EntryId }
  | {
    readonly kind: "wrong-prev-term";
    readonly node: NodeId;
    readonly term: number;
    readonly prev: EntryId;
    readonly entryTerm: number;
    /** Whether only its vote request shows that term. */
    readonly isFromCampaign: boolean;
  };
