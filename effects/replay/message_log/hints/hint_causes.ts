// The causes of each kind of hint, with the conditions under which a log supports them.
import { type Cause, diagnose, type Diagnosis, possibleIf, provenIf } from "../../checks/diagnosis.ts";
import { possible } from "./bugs.ts";
import type { FactsOf, HintFacts, LostCampaigns, Refusal, WrongRejection } from "./hint_facts.ts";

/** Where the log comes from. The advice for operators applies only to real networks and disks. */
export interface Setting {
  /** Whether the nodes ran in a test or under `fuzz`. */
  readonly isSimulated: boolean;
  /** Whether the log has every message that arrived, and every crash. */
  readonly isDriven: boolean;
}

type Causes<Facts> = readonly Cause<Facts & Setting>[];

/** A cause outside the code of a Raft, which the log itself states. */
function stated<Facts>(id: string, text: string, holds: (facts: Facts) => boolean = () => true): Cause<Facts> {
  return { id, text, when: (facts) => provenIf(holds(facts)) };
}

/** A cause outside the code of a Raft, which the log allows. */
function allowed<Facts>(id: string, text: string, holds: (facts: Facts) => boolean = () => true): Cause<Facts> {
  return { id, text, when: (facts) => possibleIf(holds(facts)) };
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

const NO_ANSWER: Causes<unknown> = [
  possible("no-response"),
  allowed("one-way-link", "The link drops the messages in one direction."),
];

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
const isAfterEntry = ({ prev }: WrongRejection): boolean => prev > 0;

const isShortened = (facts: FactsOf<"acknowledged-index-rejected">): boolean =>
  facts.hasShorterSnapshot || facts.hasShorterAppend;

const CAUSES: { readonly [Kind in HintFacts["kind"]]: Causes<FactsOf<Kind>> } = {
  // What nodes report about themselves.
  "not-a-voter": [
    allowed("joining", "The node is a non-voter, or is still joining, which is normal."),
    allowed("node-removed", "The node was removed."),
    allowed(
      "identity-changed",
      "Its id or address differs from the one in its stored configuration, as when a container gets a new host name.",
    ),
  ],
  "other-cluster": [
    stated(
      "other-cluster",
      "They were bootstrapped as different clusters. Remove the odd member, wipe its data directory and add it again.",
    ),
  ],
  "bad-certificate": [stated("bad-certificate", "Check the expiry, the names and the CA of both peer certificates.")],
  "removed": [stated("node-removed", "Stop it, or wipe its data directory and add it again as a new member.")],
  "lost-data": [DISK_LOST, possible("log-not-persisted", isSimulated)],

  // Elections.
  "no-new-election": [possible("candidate-timer-stopped")],
  "votes-unanswered": [
    ...NO_ANSWER,
    allowed("voter-has-leader", "The voter still has a leader, and ignores vote requests because of CheckQuorum."),
  ],
  "votes-refused": [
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
  "voters-unreachable": NO_QUORUM,
  "quorum-lost": NO_QUORUM,
  "lost-elections": [
    stated(
      "answers-not-logged",
      "This log does not show the answers. Replay it together with the logs of the other nodes.",
    ),
  ],
  "split-votes": [possible("timeouts-too-close")],
  "votes-without-leader": [
    possible("vote-quorum-too-large", ({ hasSpareVote }) => !hasSpareVote),
    possible("votes-not-counted"),
    possible("no-heartbeats"),
  ],

  // Leader changes.
  "campaigns-despite-heartbeats": [possible("timer-not-reset"), possible("heartbeats-too-rare")],
  "no-heartbeats": [possible("no-heartbeats")],
  "frequent-elections": [
    allowed(
      "slow-node",
      "A node is too slow for the election timeout. Check the leaders' fsync latency and CPU load, or raise the timeout.",
    ),
    allowed("lossy-network", "The network loses or delays heartbeats.", ({ hasSlowNode }) => !hasSlowNode),
  ],
  "stale-leader": [
    possible("append-term-ignored", ({ hasSeenRequest }) => hasSeenRequest),
    possible("response-term-ignored", ({ hasSeenRequest }) => !hasSeenRequest),
  ],

  // Replication.
  "acknowledged-index-rejected": [
    possible("snapshot-drops-entries", (facts) => facts.isSimulated && facts.hasShorterSnapshot),
    possible("truncation-without-conflict", (facts) => facts.isSimulated && facts.hasShorterAppend),
    DISK_LOST,
    possible("snapshot-drops-entries", (facts) => facts.hasShorterSnapshot),
    possible(
      "log-not-persisted",
      (facts) => facts.isSimulated && facts.mayHaveRestarted && (facts.isDriven || !isShortened(facts)),
    ),
    possible("match-rejected", (facts) => facts.isSimulated && !isShortened(facts)),
  ],
  "appends-rejected": [
    possible("next-index-not-lowered", ({ prev }) => prev > 0),
    possible("prev-index-off-by-one", ({ prev }) => prev === 1),
    possible("match-rejected"),
    possible("snapshot-not-sent", ({ prev }) => prev > 1),
    possible("match-index-not-reset", ({ prev }) => prev > 0),
  ],
  "snapshot-repeated": [
    possible("snapshot-unanswered", ({ isAcknowledged }) => !isAcknowledged),
    possible("ack-too-low", ({ isAcknowledged }) => !isAcknowledged),
    possible("next-index-after-snapshot", ({ isAcknowledged }) => isAcknowledged),
  ],
  "entries-not-sent": [possible("entries-not-sent")],
  "append-not-retried": [possible("append-not-retried")],
  "appends-unanswered": [possible("rejection-not-sent"), possible("no-response")],
  "leader-unanswered": NO_ANSWER,
  "unreachable-follower": [
    allowed(
      "peers-unreachable",
      "That node is down or cut off, or its address changed. The cluster works as long as a majority is reachable.",
    ),
  ],
  "no-entry-of-term": [possible("no-entry-of-term")],
  "commit-stalled": [
    possible("commit-quorum-too-large", ({ isOnAllNodes }) => !isOnAllNodes),
    possible("commit-not-advanced"),
    possible("commit-not-sent"),
  ],
  "followers-unreachable": NO_QUORUM,
  "proposal-not-sent": [
    possible("proposal-not-sent"),
    allowed("transfer-in-progress", "The leader drops the proposal because of a leadership transfer."),
  ],
  "commit-not-adopted": [
    possible("commit-not-adopted"),
    allowed("commit-is-volatile", "These nodes had restarted, which resets the commit index.", mayHaveRestarted),
  ],

  // Handlers.
  "term-decreases": [
    possible("term-not-persisted", (facts) => facts.isDriven && facts.mayHaveRestarted),
    possible("old-request-accepted", ({ isObeyed }) => isObeyed),
    possible("lower-term-adopted"),
    possible("term-not-persisted", mayHaveRestarted),
  ],
  "misplaced-entries": [
    possible("wrong-entries-sent"),
    allowed("other-index-base", "The entries' own indexes count from another base than prevLogIndex."),
  ],
  "index-repeated": [
    possible("entries-misplaced", (facts) => facts.hasFollowed),
    possible("entries-aliased", (facts) => facts.dependsOnLength),
    possible("entry-sent-twice"),
  ],
  "wrong-last-entry": [possible("wrong-last-entry"), possible("entries-misplaced")],
  "wrong-prev-term": [
    possible("wrong-prev-term"),
    possible("wrong-last-entry", ({ isFromCampaign }) => isFromCampaign),
  ],
  "conflict-kept": [possible("conflict-kept"), LOST_BY_COMPACTION, possible("log-not-persisted", mayHaveRestarted)],
  "entries-duplicated": [
    LOST_BY_COMPACTION,
    possible("entries-misplaced"),
    possible("match-rejected"),
    possible("log-not-persisted", mayHaveRestarted),
  ],
  "entries-truncated": [
    possible("truncation-without-conflict"),
    LOST_BY_COMPACTION,
    possible("entries-misplaced"),
    possible("log-not-persisted", mayHaveRestarted),
  ],
  "match-rejected": [
    LOST_BY_COMPACTION,
    possible("log-not-persisted", (facts) => facts.isDriven && facts.mayHaveRestarted),
    possible("match-rejected"),
    possible<WrongRejection>("entries-not-stored", isAfterEntry),
    possible("log-not-persisted", mayHaveRestarted),
  ],
  "wrong-ack": [possible("ack-of-own-length")],
  "term-not-adopted": [possible("append-term-ignored")],
  "vote-not-cleared": [possible("vote-not-cleared"), possible("newer-log-refused", ({ isEqual }) => !isEqual)],
  "vote-refused": [
    possible("equal-log-refused", ({ isEqual }) => isEqual),
    possible("newer-log-refused", ({ isEqual }) => !isEqual),
    possible("vote-not-cleared"),
  ],
  "term-not-raised": [possible("term-not-incremented")],
};

export function diagnoseHint<Kind extends HintFacts["kind"]>(facts: FactsOf<Kind>, setting: Setting): Diagnosis {
  const causes: Causes<FactsOf<Kind>> = CAUSES[facts.kind as Kind];
  return diagnose(causes, { ...facts, ...setting });
}
