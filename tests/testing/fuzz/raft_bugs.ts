// Every bug of the small Raft, with a seed that shows it and the cause that its report must name.
import { type Bug, withCalls, withMessages, withTinyKvMessages } from "./paper_raft.ts";
import type { PlantedRow } from "./planted.ts";

type Row = Omit<PlantedRow, "create" | "name" | "options"> & {
  readonly shape: typeof withCalls;
  readonly nodes?: number;
};

const IN_ELECTIONS = {
  // A handler that steps down on an equal term would clear the vote just before it checks it.
  "votes twice": { shape: withCalls, seed: 1, cause: "vote-not-checked", consistent: ["vote-cleared-in-term"] },
  // No node refuses a second vote in this run, so the cause is the one that covers every unrecorded vote.
  "does not record its own vote": {
    shape: withCalls,
    seed: 1,
    cause: "vote-not-checked",
    consistent: ["vote-cleared-in-term"],
  },
  "does not persist its vote": { shape: withCalls, seed: 6, cause: "vote-not-persisted" },
  "saves a vote only with a new term": { shape: withMessages, seed: 5_000_000_004, cause: "vote-not-persisted" },
  // No node refuses a second vote in this run.
  "clears its vote on an append": {
    shape: withCalls,
    seed: 2,
    cause: "vote-cleared-in-term",
    consistent: ["vote-not-checked"],
  },
  // In a default run, the cleared vote is a candidate's own, and no rival asks for it before it is cleared.
  "clears its vote as it steps down": {
    shape: withMessages,
    seed: 5_000_000_004,
    cause: "vote-cleared-in-term",
    consistent: ["own-vote-not-recorded"],
  },
  "keeps its vote": { shape: withCalls, seed: 1, cause: "vote-not-cleared" },
  "skips the up-to-date check": { shape: withCalls, seed: 1, cause: "up-to-date-check-missing" },
  // No node refuses an older log in this run, or in the next.
  "compares only lengths": {
    shape: withCalls,
    seed: 23,
    cause: "up-to-date-index-first",
    consistent: ["up-to-date-check-missing"],
  },
  "compares only last terms": {
    shape: withTinyKvMessages,
    seed: 1,
    cause: "up-to-date-index-ignored",
    consistent: ["up-to-date-check-missing"],
  },
  "refuses an equal log": { shape: withCalls, seed: 1, cause: "equal-log-refused" },
  "refuses any shorter log": { shape: withCalls, seed: 6_000_000_010, cause: "newer-log-refused", isWarning: true },
  "remembers who has answered": {
    shape: withTinyKvMessages,
    seed: 6_000_000_009,
    cause: "answers-not-forgotten",
    isWarning: true,
  },
  "gives its current term as its last": { shape: withTinyKvMessages, seed: 1, cause: "wrong-last-term" },
  "counts stale votes": { shape: withCalls, seed: 9, cause: "old-vote-counted" },
  "counts votes as a follower": { shape: withMessages, seed: 6, cause: "old-vote-counted" },
  "counts a vote twice": { shape: withMessages, seed: 30, cause: "duplicate-vote-counted" },
  // With a quorum of one, the first response would also prompt the win.
  "counts refusals": { shape: withCalls, seed: 2, cause: "refusal-counted", consistent: ["vote-quorum-too-small"] },
  "keeps its tally": { shape: withMessages, seed: 9, cause: "tally-not-reset" },
  "wins with any one vote": { shape: withCalls, seed: 6, cause: "vote-quorum-too-small" },
  "wins with half of the votes": { shape: withMessages, seed: 6_000_000_001, cause: "vote-quorum-too-small" },
  "needs every vote": { shape: withMessages, seed: 1, cause: "vote-quorum-too-large" },
  "saves a term only with a vote": { shape: withMessages, seed: 2, cause: "term-not-persisted" },
  "campaigns again in the same term": { shape: withTinyKvMessages, seed: 23, cause: "term-not-incremented" },
  "grants requests of old terms": { shape: withTinyKvMessages, seed: 42, cause: "old-request-accepted" },
  "obeys old terms": { shape: withCalls, seed: 1, cause: "old-request-accepted" },
  // A correct handler may answer with the term that it had before the request.
  "ignores the term of a vote request": {
    shape: withTinyKvMessages,
    seed: 2,
    cause: "vote-request-term-ignored",
    consistent: ["vote-cleared-in-term", "vote-not-checked"],
  },
  "ignores the term of an append": {
    shape: withMessages,
    seed: 6_000_000_007,
    cause: "append-term-ignored",
    isWarning: true,
    isUnsafe: true,
  },
  "ignores the term of a response": {
    shape: withCalls,
    seed: 6_000_000_002,
    cause: "response-term-ignored",
    isWarning: true,
  },
  "ignores the term of a vote response": {
    shape: withTinyKvMessages,
    seed: 6_000_000_005,
    cause: "response-term-ignored",
    isWarning: true,
  },
  "ignores the leader of its term": {
    shape: withTinyKvMessages,
    seed: 6_000_000_004,
    cause: "candidate-ignores-leader",
    isWarning: true,
  },
  "keeps leading in a later term": { shape: withTinyKvMessages, seed: 1, cause: "deposed-leader-continues" },
  // The node does both: it stays a candidate, and so counts a vote of its earlier term.
  "keeps campaigning in a later term": {
    shape: withTinyKvMessages,
    seed: 42,
    cause: "old-vote-counted",
    consistent: ["candidate-keeps-role"],
  },
  "has a fixed timeout": { shape: withCalls, seed: 1, cause: "fixed-timeout" },
  "campaigns only once": { shape: withCalls, seed: 1, cause: "candidate-timer-stopped" },
  "ignores heartbeats": { shape: withCalls, seed: 1, cause: "timer-not-reset" },
  "sends no heartbeats": { shape: withMessages, seed: 1, cause: "no-heartbeats" },
} as const;

const IN_REPLICATION = {
  "does not persist appended entries": { shape: withCalls, seed: 11, cause: "log-not-persisted" },
  "skips the term check": { shape: withCalls, seed: 1, cause: "consistency-check-missing" },
  "always truncates": { shape: withCalls, seed: 6, cause: "truncation-without-conflict" },
  "never truncates": { shape: withCalls, seed: 1, cause: "conflict-kept" },
  "repeats the last entry of an append": { shape: withTinyKvMessages, seed: 1, cause: "entries-aliased" },
  "sends the first entry of an append twice": { shape: withTinyKvMessages, seed: 1, cause: "entry-sent-twice" },
  "never goes back": { shape: withCalls, seed: 1, cause: "next-index-not-lowered" },
  "sends entries only with a new command": {
    shape: withMessages,
    seed: 6_000_000_003,
    cause: "entries-not-sent",
    isWarning: true,
  },
  "believes every commit index": { shape: withCalls, seed: 1, cause: "commit-beyond-verified" },
  "commits older terms": { shape: withCalls, seed: 1, cause: "older-term-committed" },
  // A match index that is set on sending, or from the leader's own log, would commit at the same response.
  "commits with a minority": {
    shape: withCalls,
    seed: 1,
    cause: "commit-quorum-too-small",
    consistent: ["match-index-without-ack", "match-index-from-own-log"],
  },
  // With three nodes, a quorum of one would commit at the same response.
  "matches its own length": {
    shape: withCalls,
    seed: 1,
    cause: "match-index-from-own-log",
    consistent: ["commit-quorum-too-small"],
  },
  // With three nodes, this bug sends the same messages as a quorum of one.
  "matches its own length, but keeps nextIndex right": {
    shape: withMessages,
    nodes: 5,
    seed: 3,
    cause: "match-index-from-own-log",
    consistent: ["commit-quorum-too-small"],
  },
  "sorts match indexes as strings": { shape: withCalls, seed: 102, cause: "match-sorted-as-strings" },
  "keeps its match indexes": { shape: withMessages, seed: 12, cause: "match-index-not-reset" },
  // The follower has acknowledged that index before the election too.
  "counts stale acknowledgements": {
    shape: withMessages,
    seed: 12,
    cause: "old-ack-counted",
    consistent: ["match-index-not-reset"],
  },
  "never commits": { shape: withMessages, seed: 1, cause: "commit-not-advanced" },
  "never announces a commit": { shape: withMessages, seed: 1, cause: "commit-not-sent" },
  // A follower shows its commit index only by applying.
  "ignores the commit index of its leader": {
    shape: withMessages,
    seed: 1,
    cause: "commit-not-adopted",
    consistent: ["apply-loop"],
  },
} as const;

const IN_SNAPSHOTS = {
  "installs stale snapshots": { shape: withMessages, seed: 1, cause: "stale-snapshot-installed" },
  "compares a snapshot with its own": { shape: withMessages, seed: 5_000_000_003, cause: "stale-snapshot-installed" },
  "drops a matching suffix": { shape: withMessages, seed: 5_000_000_019, cause: "snapshot-drops-entries" },
  "drops entries for a late snapshot, and never gets them again": {
    shape: withMessages,
    seed: 43,
    isHinted: true,
    cause: "snapshot-drops-entries",
  },
  "truncates applied entries, and fails later": {
    shape: withMessages,
    seed: 3,
    cause: "truncation-without-conflict",
  },
  "keeps a conflicting suffix": { shape: withMessages, seed: 5_000_000_029, cause: "snapshot-keeps-conflict" },
  "does not apply a snapshot": { shape: withMessages, seed: 1, cause: "snapshot-not-applied" },
  "keeps its applied index after a snapshot": { shape: withMessages, seed: 1, cause: "applied-index-after-snapshot" },
  "does not save the data of a snapshot": { shape: withMessages, seed: 1, cause: "snapshot-not-persisted" },
  "sends its current term as the snapshot's": { shape: withMessages, seed: 3, cause: "wrong-snapshot-term" },
  "compacts its whole log": { shape: withMessages, seed: 1, cause: "compaction-drops-entries" },
  // No node refuses a shorter log in this run.
  "forgets its last term in a compaction": {
    shape: withMessages,
    seed: 41,
    cause: "wrong-offset-after-compaction",
    consistent: ["up-to-date-index-ignored", "up-to-date-check-missing"],
  },
  "keeps nextIndex after a snapshot": { shape: withMessages, seed: 1, cause: "next-index-after-snapshot" },
  "sends no snapshots": { shape: withMessages, seed: 1, cause: "snapshot-not-sent" },
} as const;

/** The compiler rejects a bug without a row. */
const ROWS: Readonly<Record<Bug, Row>> = { ...IN_ELECTIONS, ...IN_REPLICATION, ...IN_SNAPSHOTS };

export const RAFT_BUGS: readonly PlantedRow[] = Object.entries(ROWS).map(([bug, { nodes, shape, ...row }]) => ({
  ...row,
  name: `a Raft ${bug}`,
  create: shape({ bug: bug as Bug }),
  options: { exerciseSnapshots: bug in IN_SNAPSHOTS, ...nodes && { nodes } },
}));
