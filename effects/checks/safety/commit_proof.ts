// Proves from messages and stated logs alone that a committed entry is replaced (§5.4.3), or that a leader commits an
// entry of an earlier term by counting its replicas (§5.4.2). A "stated" log is one that a line of the message log
// gives in full, as at a restart. `term_starts.ts` infers the others from the positions in messages.
//
// The proof needs no reducer, so it still applies after a log has differed from one. It relies on the meaning that the
// fields have in the native format, which other implementations need not share.
import * as O from "fp-ts/lib/Option.js";
import { type EntryId, isConfChange, type NodeId } from "../../../core/entry.ts";
import type { Append, AppendResponse, Heartbeat, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { changesMembership } from "./check_message.ts";
import type { Evidence, Observed } from "./evidence.ts";
import { describePosition } from "./leader_logs.ts";
import type { ProofLine } from "./rules.ts";
import { type FoundViolation, violation, type ViolationFacts } from "./violation.ts";
import { TermStarts } from "./term_starts.ts";
import { StatedLogs } from "./stated_logs.ts";
import { findCommitOfOlderTerm, type Leader } from "./older_commit.ts";

/** Only the latest terms are compared. Later commits imply the earlier ones, so this hides only very late messages. */
const MAX_TERMS_KEPT = 16;

/** An entry that `node` knows to be committed, together with all entries before it. */
interface Commit extends Observed<EntryId> {
  readonly node: NodeId;
}

/**
 * Collects what is committed and what each leader holds, and reports the first conflict between the two. A rival is a
 * second leader of one term. Another rule reports it, so its messages are only kept for `review`.
 */
export class CommitProof {
  /** Whether to look for violations. The facts are collected either way. */
  isActive = false;
  readonly #report: (violation: FoundViolation) => void;
  readonly #leaders = new Map<number, Leader>();
  /** By the term in which the commit is known. */
  readonly #commits = new Map<number, Commit>();
  readonly #starts = new TermStarts();
  /** By term, the lowest entry of that term that a second leader has sent. */
  readonly #rivalEntries = new Map<number, Observed<EntryId> & { readonly node: NodeId }>();
  /** By term, the highest entry that a second leader has shown as committed. */
  readonly #rivalCommits = new Map<number, Commit>();
  readonly #statedLogs: StatedLogs;
  /** The highest commit index in any state or message. */
  #highestCommit = 0;
  /** The voters in the first state. */
  #voters: readonly NodeId[] | null = null;
  #mayChangeVoters = false;
  /** Whether a conflict has been reported. The later ones follow from the first. */
  #hasConflict = false;

  constructor(report: (violation: FoundViolation) => void) {
    this.#report = report;
    this.#statedLogs = new StatedLogs(report);
  }

  /** Whether nothing so far suggests other voters than those of the first state. */
  get hasFixedVoters(): boolean {
    return !this.#mayChangeVoters;
  }

  /** Call for each state that the log gives. */
  stated({ applied, commit, configuration, id, log, role, term }: Node, line: number): void {
    const { voters, votersOutgoing } = configuration;
    this.#voters ??= voters;
    const entries = log.slice(log.first, log.lastIndex);
    const hasPendingChange = entries.some((entry) => entry.index > applied && isConfChange(entry));
    const hasOtherVoters = voters.join() !== this.#voters.join() || votersOutgoing.length > 0;
    if (hasOtherVoters || hasPendingChange) this.#mayChangeVoters = true;
    this.#starts.add(log.snapshot, entries);
    if (this.isActive) this.#statedLogs.compare(id, entries, line);
    this.#statedLogs.set(id, log, line);
    this.#highestCommit = Math.max(this.#highestCommit, commit);
    if (log.knows(commit)) this.#addCommit(term, id, log.idAt(commit), line);
    const leader = role === "leader" ? this.#leaderOf(id, term) : null;
    if (leader === null) return;
    leader.firstCommit ??= { index: commit, line };
    this.#addShown(leader, log.snapshot, entries, line);
  }

  /** `isUnsent` means that the sender's reducer has not produced the message. */
  delivered(message: PeerMessage, line: number, isUnsent: boolean): void {
    const { from, term } = message;
    if (this.#suggestsOtherVoters(message)) this.#mayChangeVoters = true;
    switch (message.type) {
      case "InstallSnapshot":
        this.#highestCommit = Math.max(this.#highestCommit, message.snapshot.index);
        return this.#addCommit(term, from, message.snapshot, line);
      case "AppendResponse":
        return this.#addAck(message, line);
      case "Append":
      case "Heartbeat": {
        const leader = this.#leaderOf(from, term);
        if (leader !== null) this.#addRequest(leader, message, line, isUnsent);
        else if (message.type === "Append") this.#addRivalAppend(message, line);
      }
    }
  }

  #suggestsOtherVoters(message: PeerMessage): boolean {
    if (message.type === "InstallSnapshot") {
      return message.snapshot.configuration.voters.join() !== this.#voters?.join();
    }
    return !this.#voters?.includes(message.from) || (message.type === "Append" && changesMembership(message));
  }

  #addAck({ from, hint, index, term, to }: AppendResponse, line: number): void {
    const leader = this.#leaders.get(term);
    if (O.isSome(hint) || leader?.node !== to) return;
    if (index > (leader.acks.get(from)?.index ?? 0)) leader.acks.set(from, { index, line });
  }

  /**
   * Call when a leader's reducer commits by counting acknowledgements. Those are logged, but the reducer's log may be
   * wrong, so the entry is taken from the messages.
   */
  counted({ commit, id, term }: Node, line: number): void {
    const leader = this.#leaders.get(term);
    if (leader?.node !== id || leader.last === null || this.#mayChangeVoters) return;
    const entry = this.#starts.entryAt(leader.last, commit);
    if (entry?.term === term) this.#addCommit(term, id, entry, line);
  }

  /**
   * Makes the comparisons that another order of concurrent events would have made: those of a term's second leader, and
   * those of a stated log with the appends before it.
   */
  review(evidence: Evidence): void {
    if (!this.isActive) return;
    this.#reviewRivals();
    this.#statedLogs.compareWithSent(evidence);
  }

  #reviewRivals(): void {
    for (const [term, commit] of this.#rivalCommits) this.#addCommit(term, commit.node, commit, commit.line);
    for (const { index, line, node, term } of this.#rivalEntries.values()) {
      const [, commit] = [...this.#commits].find(([knownIn, commit]) => knownIn < term && commit.index >= index) ?? [];
      if (commit === undefined) continue;
      this.#reportConflict(line, { kind: "leader-lacks-commit", node, term, index, other: commit.node }, [
        commitLine(commit),
      ]);
    }
  }

  /** The starts of the terms describe the first leader's log, so only the entries that the append shows are used. */
  #addRivalAppend({ commit, entries, from, prev, term }: Append, line: number): void {
    const committed = [prev, ...entries].findLast(({ index }) => index <= commit);
    if (committed !== undefined && committed.index > (this.#rivalCommits.get(term)?.index ?? 0)) {
      setBounded(this.#rivalCommits, term, { index: committed.index, term: committed.term, line, node: from });
    }
    const index = entries.find((entry) => entry.term === term)?.index ?? Infinity;
    if (index >= (this.#rivalEntries.get(term)?.index ?? Infinity)) return;
    setBounded(this.#rivalEntries, term, { index, term, line, node: from });
  }

  /** Null for the second leader of a term, which another rule reports. */
  #leaderOf(node: NodeId, term: number): Leader | null {
    const known = this.#leaders.get(term);
    if (known !== undefined) return known.node === node ? known : null;
    const leader: Leader = { node, term, last: null, inherited: null, firstCommit: null, commit: 0, acks: new Map() };
    setBounded(this.#leaders, term, leader);
    return leader;
  }

  #addRequest(leader: Leader, message: Append | Heartbeat, line: number, isUnsent: boolean): void {
    const { commit } = message;
    if (message.type === "Append") {
      const { entries, prev } = message;
      this.#starts.add(prev, entries);
      if (this.isActive) this.#statedLogs.compare(leader.node, entries, line);
      this.#addShown(leader, prev, entries, line);
      if (commit < (leader.firstCommit?.index ?? Infinity)) leader.firstCommit = { index: commit, line };
      this.#addAnnounced(leader, entries.at(-1) ?? prev, commit, line);
    }
    // The reducer never breaks this rule, and an index that some node has already committed may have been learned.
    if (isUnsent && commit > this.#highestCommit) this.#checkOlderCommit(leader, commit, line);
    this.#highestCommit = Math.max(this.#highestCommit, commit);
    leader.commit = Math.max(leader.commit, commit);
    if (leader.last !== null) this.#addAnnounced(leader, leader.last, leader.commit, line);
  }

  /** Records the committed entry of a leader whose log has `last`, and which announces the index `commit`. */
  #addAnnounced({ node, term }: Leader, last: EntryId, commit: number, line: number): void {
    if (Math.min(commit, last.index) <= (this.#commits.get(term)?.index ?? 0)) return;
    const entry = this.#starts.entryAt(last, commit);
    if (entry !== null) this.#addCommit(term, node, entry, line);
  }

  #checkOlderCommit(leader: Leader, commit: number, line: number): void {
    if (this.#voters === null || this.#mayChangeVoters) return;
    const found = findCommitOfOlderTerm(leader, commit, this.#voters, line);
    if (found !== null) this.#report(found);
  }

  /** Records entries that the leader holds, and compares them with the known commits. */
  #addShown(leader: Leader, prev: EntryId, entries: readonly EntryId[], line: number): void {
    const old = entries.findLast(({ term }) => term < leader.term) ?? prev;
    if (old.term > 0 && old.term < leader.term && old.index > (leader.inherited?.index ?? 0)) {
      leader.inherited = { index: old.index, term: old.term, line };
    }
    const { index, term } = entries.at(-1) ?? prev;
    // Term 0 stands for a position whose term was left out.
    if (term === 0) return;
    if (index > (leader.last?.index ?? 0)) leader.last = { index, term, line };
    if (!this.isActive) return;
    for (const [knownIn, commit] of this.#commits) {
      if (knownIn <= leader.term) this.#compareWithLeader(commit, leader, { index, term, line }, line);
    }
  }

  /** Records that `node` knows in the term `knownIn` that an entry is committed. Leaders from that term on must hold it. */
  #addCommit(knownIn: number, node: NodeId, { index, term }: EntryId, line: number): void {
    if (term === 0) return;
    const commit = { index, term, line, node };
    if (this.isActive) {
      for (const other of this.#commits.values()) this.#compareCommits(other, commit);
      for (const leader of this.#leaders.values()) {
        if (leader.term >= knownIn && leader.last !== null) this.#compareWithLeader(commit, leader, leader.last, line);
      }
    }
    if (index > (this.#commits.get(knownIn)?.index ?? 0)) setBounded(this.#commits, knownIn, commit);
  }

  #compareCommits(first: Commit, second: Commit): void {
    const index = this.#starts.conflictOf(first, second);
    if (index === null) return;
    this.#reportConflict(second.line, { kind: "commits-differ", node: second.node, index, other: first.node }, [
      commitLine(first),
    ]);
  }

  #compareWithLeader(commit: Commit, { node, term }: Leader, shown: Observed<EntryId>, line: number): void {
    const index = this.#starts.conflictOf(commit, shown);
    if (index === null) return;
    this.#reportConflict(line, { kind: "leader-lacks-commit", node, term, index, other: commit.node }, [
      commitLine(commit),
      { line: shown.line, note: `the log of node ${node} has ${describePosition(shown)}` },
    ]);
  }

  #reportConflict(line: number, facts: ViolationFacts, proof: readonly ProofLine[]): void {
    if (this.#hasConflict) return;
    this.#hasConflict = true;
    this.#report(violation(line, facts, proof));
  }
}

function commitLine(commit: Commit): ProofLine {
  return { line: commit.line, note: `node ${commit.node} has committed up to ${describePosition(commit)}` };
}

/** Sets the value of a term, and forgets the oldest term if there are too many. */
function setBounded<A>(byTerm: Map<number, A>, term: number, value: A): void {
  byTerm.set(term, value);
  if (byTerm.size > MAX_TERMS_KEPT) byTerm.delete(Math.min(...byTerm.keys()));
}
