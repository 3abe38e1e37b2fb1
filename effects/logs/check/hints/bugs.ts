// The bugs that keep a Raft from making progress. `kinds.ts` has the conditions under which a hint cites them.
import { BUGS as SAFETY_BUGS, type Cause, possibleIf } from "../../../checks/mod.ts";

const BUGS = {
  // Many of these can also stall a cluster. A later text replaces one whose symptom then differs.
  ...SAFETY_BUGS,

  // Timers.
  "timer-not-reset":
    "Some messages of the leader do not reset the election timer. Each heartbeat and each append of the current leader must cancel the running timer and start a new one.",
  "timer-not-reset-by-rejected-append":
    "An append resets the election timer only if its entries fit. It must do so whenever it comes from the current leader.",
  "timer-not-reset-by-campaign":
    "A campaign does not reset the election timer. Each one must start a whole new timeout.",
  "timer-reset-by-refusal":
    "A vote request resets the election timer even if it is refused. A refused vote request must not reset the election timer, even if it raises the term.",
  "candidate-timer-stopped":
    "The election timer is not restarted for a candidate. One that neither wins nor hears from a leader must campaign again after its next timeout.",
  "timer-stopped-by-step-down":
    "The election timer is not restarted when a leader or a candidate steps down. Every follower needs a running one.",
  "timer-stopped-by-restart": "A restart does not start the election timer. Every follower needs a running one.",
  "follower-timer-stopped":
    "A follower's election timer does not fire. It must keep running after each reset, also while the node knows a leader.",
  "leader-timer-runs": "A leader's election timer keeps running. Only followers and candidates may start an election.",
  "leader-steps-down":
    "A leader steps down although its followers answer. A check of its quorum must count their responses and itself.",
  "fixed-timeout":
    "A candidate waits equally long before each campaign. Draw a new random timeout for every election, from a range that is well above the network latency.",
  "timeouts-too-close":
    "The nodes' election timeouts are equal or too close. Each node needs its own random numbers, from a range that is well above the network latency.",
  "no-heartbeats":
    "The leader does not send its heartbeats in time. It must send them as soon as it is elected, and then at an interval well below the election timeout.",
  "heartbeats-too-rare":
    "The election timeout is too short for the leader's heartbeats. Even the shortest timeout must be well above their interval.",

  // Terms and roles.
  "response-term-ignored":
    "The higher term of a response is ignored. A node must adopt it and become a follower, as it does for a request.",
  "candidate-ignores-leader":
    "A candidate does not step down when the leader of its own term reaches it. It must become a follower and reset its election timer.",
  "peers-not-restored":
    "A restart does not restore the peers. In TinyKV, read them from the storage's ConfState if Config.peers is empty.",

  // Votes.
  "vote-not-cleared": "votedFor is not cleared in a new term. It must be cleared whenever the term rises.",
  "equal-log-refused":
    "The up-to-date check refuses an equal log. A candidate qualifies if its last term is equal and its last index is at least as high.",
  "newer-log-refused":
    "The up-to-date check refuses a newer log. A candidate qualifies if its last term is higher, whatever its index, or equal with at least the same index.",
  "leader-not-forgotten":
    "A voter refuses because it still believes in a leader. That belief must expire after one election timeout without a heartbeat.",
  "vote-quorum-too-large":
    "A candidate needs too many votes from its peers. It must count its own vote, and wins with more than half of all nodes.",
  "answers-not-forgotten":
    "A repeated campaign does not start with a fresh tally. It must forget which nodes have answered, and count its own vote again.",
  "votes-not-counted":
    "A candidate does not count the votes that it gets, or does not become leader when they make a majority.",
  "wrong-response-term":
    "A response does not carry the term of its request, so its receiver ignores it. Adopt a higher term before filling in the response.",

  // Answers.
  "no-response": "The handler sends no response, or addresses it wrongly.",
  "rejection-not-sent":
    "A follower does not answer an append that it rejects. The leader needs that answer to go back.",
  "node-blocked": "The node is blocked, as by a lock that is never released, or a loop of it has ended.",

  // Replication.
  "proposal-not-sent":
    "A proposal does not get from the leader to its followers. The leader must accept it, append it to its log and send it.",
  "next-index-not-lowered":
    "The leader does not lower nextIndex far enough after a rejection. It must go back and retry until the logs match.",
  "match-index-not-reset":
    "An outdated matchIndex keeps nextIndex from going back. A new leader must set every follower's matchIndex to 0.",
  "wrong-conflict-hint":
    "The conflict hint of a rejection is computed or used wrongly. nextIndex must end up at or below the rejected prevLogIndex.",
  "next-index-not-advanced":
    "The leader does not advance nextIndex after an accepted append. It must continue after that append's last entry.",
  "prev-index-off-by-one": "The leader sends nextIndex as prevLogIndex, instead of nextIndex - 1.",
  "wrong-prev-term":
    "prevLogTerm is not the term of the leader's entry at prevLogIndex. Read it from that entry, and not from currentTerm or the last entry.",
  "append-not-retried":
    "The leader does not retry after a lost or rejected append. Each heartbeat, or the response to it, must trigger an append for a follower that is behind.",
  "entries-not-sent":
    "The leader does not send a follower the entries that it lacks. Each heartbeat, or the response to it, must trigger an append for a follower that is behind.",
  "match-rejected":
    "The follower's check of prevLogIndex and prevLogTerm rejects an entry that matches. It may be off by one, or fail for an empty log.",
  "entries-not-stored": "A follower does not store all the entries that it accepts.",
  "entries-misplaced":
    "A follower stores entries twice or at the wrong index. Each belongs at prevLogIndex plus its position, and those that it already has must be skipped.",
  "truncation-without-conflict":
    "A follower deletes entries that do not conflict. A delayed append or a heartbeat must not shorten its log.",
  "ack-too-low":
    "A follower acknowledges too low an index. Its response must carry the last index of the append or snapshot that it has accepted.",

  // Commits.
  "no-entry-of-term":
    "A leader commits older entries only with one of its own term (§5.4.2). Append an empty entry after each election, and send it.",
  "commit-quorum-too-large":
    "The leader needs too many copies to commit. More than half of all nodes suffice, including the leader's own log.",
  "commit-not-advanced":
    "The leader does not advance its commit index. After each acknowledgement it must update matchIndex, and commit the highest entry of its term that a majority has.",
  "older-entry-blocks-commit":
    "The search for the commit index stops at an entry of an older term. It must skip such entries, which are committed with the first one of the leader's term.",
  "commit-not-sent":
    "The leader does not tell a follower its commit index. Every append must carry it as leaderCommit.",
  "commit-not-adopted":
    "A follower ignores leaderCommit. It must raise its commit index to that, or to the append's last entry if that is lower.",

  // Applying.
  "apply-not-reported":
    "Committed entries do not reach apply. The node must apply them, and the adapter must report each one.",
  "wrong-command-reported":
    "Applied entries are reported without the text of the proposed command. The log and the adapter must pass it on unchanged.",
  "apply-loop": "The apply loop stops, or is not woken when the commit index rises.",
  "leader-does-not-apply":
    "The leader does not apply the entries that it commits itself, as by not waking the apply loop.",
  "applied-index-after-restart":
    "After a restart, the node does not resume applying. Start the apply loop, with lastApplied at the index of the restored state.",
  "applied-index-after-snapshot":
    "After a snapshot, the node does not resume applying. Installing one must set lastApplied and the commit index to its index.",

  // Snapshots.
  "snapshot-not-sent":
    "The leader does not switch to a snapshot for this follower. If the entries that a follower needs are compacted, it must send a snapshot instead.",
  "snapshot-not-retried": "The leader does not send a snapshot again after it, or the response to it, was lost.",
  "snapshot-unanswered":
    "A follower does not answer a snapshot. It must answer even a stale one, so that nextIndex advances.",
  "snapshot-not-installed": "A follower does not install a snapshot that is ahead of its state.",
  "next-index-after-snapshot":
    "The leader does not resume after a snapshot. It must advance nextIndex and matchIndex past the snapshot's index, and send the later entries.",
  "snapshot-position-lost":
    "A follower does not take its snapshot's index and term as the start of its log. An append that follows the snapshot must match them.",
  "compacted-append-refused":
    "An append that starts within the follower's snapshot gets no answer that advances nextIndex. Skip the compacted entries, or report the index of the snapshot.",
  "compaction-drops-entries": "Compaction loses or shifts entries. It must keep the later entries at their indexes.",
  "snapshot-drops-entries":
    "A snapshot removes acknowledged entries. A follower must ignore a stale one, and keep the entries that follow one whose last entry it has.",
} as const;

export type Bug = keyof typeof BUGS;

/** The bug may be the cause if `holds`. */
export function possible<Facts>(bug: Bug, holds: (facts: Facts) => boolean | undefined = () => true): Cause<Facts> {
  return { id: bug, when: (facts) => possibleIf(holds(facts) === true), text: BUGS[bug] };
}
