// The bugs that can cause a violation. Each text states one bug, and then the rule to follow.
import type { Cause, Support } from "../diagnosis.ts";
import type { ProofLine } from "../safety/rules.ts";

export const BUGS = {
  // Counting votes.
  "old-vote-counted":
    "The candidate counts votes from an earlier term. It must ignore a response unless it is still a candidate in the term of the request.",
  "duplicate-vote-counted": "The candidate counts duplicates of a vote. It must count each voter once.",
  "refusal-counted": "Refusals are counted as votes. Only a granted vote may count.",
  "pre-vote-counted": "A pre-vote is counted as a vote. Each round must count only the responses to its own requests.",
  "tally-not-reset": "The tally is not reset for a new campaign, so the node keeps the votes of its earlier election.",
  "vote-quorum-too-small":
    "The quorum size for elections is too small. A candidate needs more than half of all voters, itself included.",
  "deposed-leader-continues":
    "A leader adopts a higher term without becoming a follower. It must stop sending appends and heartbeats at once.",
  "candidate-keeps-role": "A candidate adopts a higher term without becoming a follower, and continues its election.",

  // Granting votes.
  "vote-not-persisted":
    "The vote is not persisted across a restart. votedFor and currentTerm must be saved before the node sends or answers, and read at its start.",
  "vote-cleared-in-term":
    "The vote is cleared although the term is unchanged, often in becomeFollower. Only a higher term may clear votedFor.",
  "vote-not-checked":
    "The earlier vote is not checked before another is granted. votedFor must record every vote, including a candidate's own, and must be empty or name the same candidate.",
  "own-vote-not-recorded": "A candidate does not record its vote for itself in votedFor.",
  "up-to-date-check-missing":
    "The up-to-date check is missing or has no effect. A voter must refuse a candidate whose log is older than its own.",
  "up-to-date-index-first":
    "The up-to-date check accepts a log for its length, although that log ends in an earlier term. Indexes count only if the last terms are equal.",
  "up-to-date-index-ignored":
    "The up-to-date check does not refuse a shorter log with the same last term. It must compare the last indexes when the terms are equal.",
  "up-to-date-wrong-entry":
    "The up-to-date check compares the wrong values. It must use the term and index of the voter's last entry, whether or not that is committed.",

  // Terms.
  "term-not-incremented": "The candidate does not increment its term for a new election.",
  "term-not-persisted":
    "currentTerm is not persisted across a restart. It must be saved whenever it changes, also on a message with a higher term, and read at the start.",
  "vote-request-term-ignored":
    "The higher term of a vote request is ignored. A node must adopt it, clear its vote and become a follower before it decides.",
  "append-term-ignored":
    "The higher term of an append is ignored. A node must adopt it and become a follower, whatever its role.",
  "lower-term-adopted": "A handler adopts a lower term. currentTerm must never fall, so it must refuse such a message.",
  "old-request-accepted":
    "A handler accepts a request with a lower term than its own. It must refuse such a request before it does anything else.",
  "wrong-last-term":
    "A vote request gives the current term as lastLogTerm. It must give the term of the candidate's last entry.",
  "wrong-last-entry":
    "A vote request does not describe the end of the log. lastLogIndex and lastLogTerm must be those of the last entry, whether or not it is committed.",

  // A follower's log.
  "truncation-without-conflict":
    "An append has truncated entries that did not conflict with it. Appends may be late, so a follower may delete entries only from the first one whose term differs.",
  "conflict-kept":
    "The follower has kept a conflicting entry. It must delete an entry whose term differs from the leader's, with all that follow, and store the new one.",
  "consistency-check-missing":
    "The follower accepts an append without having its previous entry. It must reject an append unless its entry at prevLogIndex has prevLogTerm, even if the append is a heartbeat.",
  "ack-of-own-length":
    "The follower acknowledges more than the append has matched, such as its own last index. It must report prevLogIndex plus the number of entries.",
  "entries-stored-twice":
    "The follower appends entries that it already has. It must store each entry at its own index, and skip those that match.",
  "log-not-persisted":
    "The log is not persisted across a restart. Every append and truncation must be saved before the node answers, and read at its start.",
  "wrong-entries-sent":
    "The leader takes the entries or the previous entry of an append from the wrong place in its log. The entries must start at prevLogIndex + 1.",
  "entry-sent-twice":
    "The leader puts one entry into an append twice, as by joining two ranges of its log that overlap. Each index after prevLogIndex must appear once.",
  "entries-aliased":
    "The entries of a message share memory with a loop variable or with the log. Each message needs its own copies.",

  // Commits.
  "old-ack-counted":
    "The leader counts a response from an earlier term. It must ignore one unless it still leads the term of the request.",
  "match-index-not-reset": "The match indexes survive an election. A new leader must reset them to 0.",
  "match-index-from-own-log":
    "A response advances the match index beyond its request, as to the leader's own last index. It must become prevLogIndex plus the number of entries of that request.",
  "match-index-without-ack":
    "A follower counts as a replica before it has answered. The match index must start at 0, and only a successful response may raise it.",
  "rejection-counted":
    "A rejected append is counted as replicated. Only a successful response may raise a match index.",
  "duplicate-ack-counted":
    "The leader counts acknowledgements instead of followers, so that one follower counts twice. It must keep one match index for each.",
  "commit-quorum-too-small":
    "The quorum size for commits is too small. An index is committed once more than half of all voters hold it, the leader included.",
  "leader-counts-itself": "The leader counts itself although it is no longer a voter.",
  "match-sorted-as-strings": "The match indexes are sorted as strings, so that 9 comes after 10. Sort them as numbers.",
  "older-term-committed":
    "The leader commits an entry of an earlier term by counting its replicas (Figure 8). It may count them only for an entry of its own term.",
  "committed-without-majority": "The earlier leader has committed its entry before a majority held it.",
  "elected-without-entry": "The later leader was elected although it lacked a committed entry.",
  "commit-beyond-verified":
    "The follower commits entries that no append has verified. It may raise its commit index only after it has accepted and stored an append, and only to min(leaderCommit, index of last new entry).",
  "heartbeat-commit-beyond-match":
    "A heartbeat has no consistency check, but carries a commit index beyond what its receiver has matched. The leader must send min(Match, committed).",

  // Snapshots.
  "snapshot-drops-entries":
    "Installing a snapshot discards later entries. A node that has the snapshot's last entry must keep the entries that follow it.",
  "snapshot-keeps-conflict":
    "A node keeps entries that conflict with a snapshot it has received. It must discard its log unless it has the snapshot's last entry, with the same term.",
  "stale-snapshot-installed":
    "A late or duplicated snapshot is installed. A node must ignore one whose index is not above its commit index.",
  "snapshot-applied-late":
    "A snapshot reaches the state machine after later entries. Snapshots and entries must be delivered in one order.",
  "compaction-drops-entries": "Compaction discards too much. It must keep the later entries.",
  "wrong-offset-after-compaction":
    "After a compaction or a snapshot, log indexes are mapped to the wrong entries. Subtract the snapshot's index, and use its index and term as the last ones if no entry remains.",
  "wrong-snapshot-term":
    "The snapshot has the wrong term. It must be that of its last entry, not the current term, so read it before compacting.",
  "wrong-snapshot-data": "The snapshot's data and its index are not updated together.",
  "snapshot-data-not-kept":
    "The data is lost when a snapshot is installed. A node must keep it, to send it later and to restore it after a restart.",
  "snapshot-not-persisted":
    "The snapshot or its data is lost in a restart. It must be saved with the log, survive later saves, and be restored at the start.",
  "snapshot-not-applied":
    "The node installs a snapshot in its log, but does not pass it to the state machine before the entries that follow it.",

  // Applying.
  "applied-index-after-restart":
    "After a restart, lastApplied is wrong. It must start at the index of the state that the node has restored, not at its commit index.",
  "applied-index-after-snapshot":
    "After a snapshot, the node continues from the wrong index. Installing one must set lastApplied and the commit index to its index, and drop the entries that were waiting to be applied.",
  "applied-index-after-compaction": "Compaction changes lastApplied, which it must leave alone.",
  "commit-index-falls":
    "An append lowers the commit index, and entries are applied again. The commit index and lastApplied must never fall.",
  "apply-loop":
    "The apply loop skips or repeats entries. It must deliver every entry from lastApplied + 1 to the commit index, once, in order and from one thread.",
  "wrong-apply-index": "An entry is stored or applied at the wrong index.",
  "uncommitted-entry-applied": "A node applies an entry before it is committed.",
  "applied-entry-replaced": "The node has overwritten an entry that it had applied.",
  "machine-differs":
    "The nodes apply the same entries, but their state machines differ. apply must use only the state and the command, and a snapshot must restore the whole state. Test the machine with checkMachine from /log. Under startNode, pass it the result of readHistory.",
  "command-text-differs": "The printed text of a command depends on the node that applies it.",

  // The log and its surroundings.
  "earlier-violation": "It probably follows from an earlier violation in the same run. Fix that one first.",
  "earlier-hint": "It probably follows from the mistake that the hint describes. Fix that one first.",
  "killed-instance":
    "An instance that the test has killed still sends. In a test with restarts, check rf.killed() after each wait.",
  "input-missing": "An earlier input of the sender is missing from the log.",
  "message-changed": "The message was changed after the reducer had produced it.",
  "other-cluster":
    "The message comes from an unrecorded process with the same node id, such as one of a second cluster. Give each cluster its own addresses or channel.",
  "origin-unknown":
    "It may follow from a message that no logged step has sent. The log cannot tell whether that message was altered, or came from elsewhere, such as a second cluster with the same ids.",
  "impossible-input": "An earlier message or state could not come from a correct node.",

  // The fields of TinyKV, whose steps can be traced.
  "vote-not-stored": "The vote is granted, but r.Vote does not have it after the step.",
  "entries-not-stored": "The new entries are not appended (§5.3).",
} as const;

export type BugId = keyof typeof BUGS;

/** A cause whose condition has been evaluated on the facts of one violation. */
export type Suspect = Cause<null> & { readonly id: BugId };

/** `true` stands for "possible", and `false` for "refuted". */
export function suspect(id: BugId, support: Support | boolean, proof: readonly ProofLine[] = []): Suspect {
  const when = (): Support => {
    if (support === true) return "possible";
    return support === false ? "refuted" : support;
  };
  return { id, when, text: BUGS[id], proof: () => proof };
}

/** A bug that is possible if the run has the event that would trigger it. The proof quotes that event. */
export function suspectAt(id: BugId, event: { readonly line: number } | undefined, note: string): Suspect {
  return suspect(id, event !== undefined, event === undefined ? [] : [{ line: event.line, note }]);
}

export function isSupported({ when }: Suspect): boolean {
  return when(null) !== "refuted";
}

/** Bugs that no message points at. They are named only if the run supports none of the `better` ones. */
export function unless(better: readonly Suspect[], ...others: readonly Suspect[]): readonly Suspect[] {
  return better.some(isSupported) ? [] : others;
}

/** The `suspects`, or the `others` if the run supports none of them. */
export function orElse(suspects: readonly Suspect[], ...others: readonly Suspect[]): readonly Suspect[] {
  return [...suspects, ...unless(suspects, ...others)];
}
