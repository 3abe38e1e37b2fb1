// Decides, in a first pass over a log, what the safety checker may assume about it.
//
// Only a log of `fuzz` says that it is complete. Any other counts as complete if it starts with an election and every
// response has a request. Entries older than that election may be on any node, and may be committed. Unless the log
// states its start, the first lines may be missing even then. Before a violation is reported, `credits.ts` therefore
// credits the nodes with every vote and acknowledgement that those lines could have held.
import { type Bytes, type EntryId, isConfChange, type NodeId } from "../../../core/entry.ts";
import type { Append, Heartbeat, InstallSnapshot, Message, PeerMessage, RequestVote } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { changesMembership } from "./check_message.ts";
import { digestOf, type Evidence, initialEvidence, type Overwrites, updateNode, updateTerm } from "./evidence.ts";
import type { Gap, GapKind } from "./gaps.ts";
import { creditEntries } from "./replication.ts";
import { LoggedRequests } from "./logged_requests.ts";
import { creditLostMessages, creditMissingStart, type OrderedTerm, orderTerms, type TermSurvey } from "./credits.ts";

/** Proposals only date the entries near the start of a log, so later ones need not be kept. */
const MAX_PROPOSALS = 1_000;

const NO_OVERWRITES: Overwrites = { minPrevIndex: Infinity, gotSnapshot: false };

/** TinyKV's store starts every region with a snapshot at this index and term. */
export const TINYKV_BOOTSTRAP = 5;

/** Collects the properties of one cluster's log. */
export class Survey {
  readonly nodes = new Set<NodeId>();
  readonly receivers = new Set<NodeId>();
  readonly restarted = new Set<NodeId>();
  /** The first message that shows a position in its sender's log. */
  opening: RequestVote | Append | null = null;
  membershipChangeLine: number | null = null;
  usesPreVote = false;
  /** The term of a first leader that took office without an election, or 0. */
  appointedTerm = 0;
  /** Whether the log is known to have its first lines. */
  hasStart = false;
  /** Whether the log is known to have every delivery. A message without a cause is then its sender's fault. */
  isKnownComplete = false;
  /** Whether a response may precede its request, because merging placed it after another that explains it too. */
  hasEarlyResponses = false;
  /** The highest index and term among the entries that are older than the first election. */
  readonly #inherited = { index: 0, term: 0 };
  /** The lowest term of any campaign. */
  #firstTerm = Infinity;
  /** The first reason to think that lines are missing, and its line. */
  #gap: Gap | null = null;
  #gapLine = 0;
  /** Whether some vote request has arrived twice. */
  #hasDuplicates = false;
  #hasCommits = false;
  #highestCommit = 0;
  /** Whether the log gives states, and whether the lines before each state account for it. */
  #hasStates = false;
  #areStatesExplained = true;

  readonly #requests = new LoggedRequests();
  readonly #terms = new Map<number, TermSurvey>();
  /** Set on first use, when the survey has ended. */
  #orderedTerms: readonly OrderedTerm[] | undefined;
  /** The digests of the first proposed commands. */
  readonly #proposals = new Set<number | null>();
  /** An upper bound on each node's term at the first line: the lowest term in which it answered a logged request. */
  readonly #initialTerms = new Map<NodeId, number>();

  /** Whether the nodes start with nothing but bootstrap entries. Any other old entry might change the membership. */
  get isBootstrapped(): boolean {
    const { index, term } = this.#inherited;
    return term <= 1 || index <= 1 || (term === TINYKV_BOOTSTRAP && index === TINYKV_BOOTSTRAP);
  }

  /** Whether the log may lack its first lines. `trustsStates` is false if its initial states are known to be wrong. */
  mayLackStart({ trustsStates }: { readonly trustsStates: boolean }): boolean {
    const startsEmpty = trustsStates && this.#hasStates && this.#areStatesExplained && this.#inherited.index === 0;
    return this.appointedTerm === 0 && !startsEmpty && !(this.hasStart && this.isBootstrapped);
  }

  /** Notes a state in which a node starts or restarts. An empty node has no past that the log could lack. */
  addState({ commit, id, log: { last }, role, term }: Node): void {
    const known = this.#terms.get(last.term);
    const hasGotEntries = last.index <= (known?.lastIndex ?? 0) || known?.requests.has(id) === true;
    this.#hasStates = true;
    const isTermExplained = term === 0 || this.#terms.size > 0;
    const isExplained = role === "follower" && hasGotEntries && commit <= this.#highestCommit && isTermExplained;
    if (!isExplained) this.#areStatesExplained = false;
  }

  /** Notes that any node may start with the entries up to `last`. */
  inherit({ index, term }: EntryId): void {
    this.#inherited.index = Math.max(index, this.#inherited.index);
    this.#inherited.term = Math.max(term, this.#inherited.term);
  }

  /** Notes a leader that needed no election, and the entries that it starts with. */
  appoint(term: number, index: number): void {
    this.appointedTerm = term;
    this.#firstTerm = term;
    this.#term(term);
    this.inherit({ index, term: 0 });
  }

  /**
   * Marks the log as partial. The last reason for the first such line is kept, because a reader's own remark is more
   * exact.
   */
  markPartial(gap: Gap, line?: number): void {
    if (this.#gap === null || line === this.#gapLine) {
      this.#gap = gap;
      this.#gapLine = line ?? 0;
    }
  }

  /** Notes that `node` receives a message. */
  add(node: NodeId, message: Message, line: number): void {
    this.nodes.add(node);
    this.receivers.add(node);
    if (this.#changesMembership(message)) this.membershipChangeLine ??= line;
    if (message.type === "Propose" || message.type === "ForwardedPropose") this.#addProposals(message.entries);
    if (!isFromPeer(message)) return;
    this.nodes.add(message.from);
    if (message.type === "RequestVote" || message.type === "Append") this.opening ??= message;
    this.usesPreVote ||= message.type === "RequestPreVote";
    if (this.#gap === null) this.#addPeerMessage(message, line);
  }

  /** Why the log is partial, or null if it looks complete. People who write a log by hand may omit whole elections. */
  whyPartial(author: "person" | "recorder" | "other"): Gap | null {
    // A person tends to write the step that sends a request, and then the response.
    if (this.#gap?.kind === "missingRequest" && author === "person") {
      return { ...this.#gap, kind: "undeliveredRequest" };
    }
    if (this.#gap !== null) return this.#gap;
    for (const [term, { leader, requests }] of this.#terms) {
      if (leader === null || this.isKnownComplete) continue;
      // A recorder logs the local inputs of a sole voter, which gets no message from a peer.
      const hasInputs = author === "recorder" ? this.receivers.has(leader) : this.#requests.hasReceived(leader);
      if (!hasInputs) return { kind: "noMessageToLeader", nodes: [leader] };
      if (author === "person" && !requests.has(leader) && term !== this.appointedTerm) {
        return { kind: "omittedElection", term };
      }
    }
    const commitsWithoutAcks = this.#hasCommits && !this.#requests.hasAcks;
    return commitsWithoutAcks && author !== "recorder" ? { kind: "noAcks" } : null;
  }

  /** The checker's initial state for this log. */
  evidence(
    { complete, exactTerms, voters }: Pick<Evidence["assumptions"], "complete" | "exactTerms" | "voters">,
  ): Evidence {
    const restarted = [...this.restarted];
    const evidence = initialEvidence({ complete, exactTerms, voters, restarted });
    if (!complete) return evidence;
    const { index } = this.#inherited;
    let held = [...this.nodes].reduce((evidence, node) => creditEntries(evidence, node, index), evidence);
    for (const [term, { overwrites }] of this.#terms) {
      for (const [node, overall] of overwrites) held = updateNode(held, node, term, { overall });
    }
    return updateTerm(held, 0, { commit: index });
  }

  /** See {@linkcode creditLostMessages}. Call it only after the last message. */
  creditLostMessages(evidence: Evidence, after: number, upTo: number, receiver?: NodeId): Evidence {
    this.#orderedTerms ??= orderTerms(this.#terms);
    return creditLostMessages(evidence, this.#orderedTerms, this.nodes, { after, upTo, receiver });
  }

  /** The configuration entries that a cluster starts with change nothing. */
  #changesMembership(message: Message): boolean {
    if (message.type !== "Append") return changesMembership(message);
    return message.entries.some((entry) => isConfChange(entry) && entry.index > this.#inherited.index);
  }

  /** Credits the nodes with whatever the lines before the first could have held. */
  creditMissingStart(evidence: Evidence): Evidence {
    return creditMissingStart(evidence, {
      nodes: this.nodes,
      terms: this.#terms,
      initialTerms: this.#initialTerms,
      hasDuplicates: this.#hasDuplicates,
      // Old entries may have changed the membership, so any number of votes may have won an earlier election.
      voterCount: this.isBootstrapped ? evidence.assumptions.voters.length : 0,
    });
  }

  #addProposals(entries: readonly { readonly data: Bytes }[]): void {
    if (this.#proposals.size >= MAX_PROPOSALS) return;
    for (const { data } of entries) {
      const digest = data.length > 0 ? digestOf(data) : null;
      if (digest !== null) this.#proposals.add(digest);
    }
  }

  #addPeerMessage(message: PeerMessage, line: number): void {
    this.#requests.add(message);
    switch (message.type) {
      case "RequestVote":
        return this.#addVoteRequest(message, line);
      case "Append":
      case "Heartbeat":
      case "InstallSnapshot":
        return this.#addLeaderMessage(message, line);
      case "RequestVoteResponse":
      case "RequestPreVoteResponse":
      case "AppendResponse":
      case "HeartbeatResponse":
        return this.#addResponse(message, line);
    }
  }

  #addVoteRequest({ from, last, term, to }: RequestVote, line: number): void {
    const isOfUnseenTerm = last.index > 0 && last.term >= this.#firstTerm && !this.#terms.has(last.term);
    if (isOfUnseenTerm && last.term >= term) {
      this.#suspectMissingLines({ kind: "leaderlessLastTerm", line });
    }
    this.#addPosition(last, line);
    this.#firstTerm = Math.min(term, this.#firstTerm);
    const { requests } = this.#term(term);
    const reached = requests.get(from) ?? new Set();
    this.#hasDuplicates ||= reached.has(to);
    requests.set(from, reached.add(to));
  }

  #addLeaderMessage(message: Append | Heartbeat | InstallSnapshot, line: number): void {
    if (this.#terms.size === 0) {
      return this.#markPartialAt(line, this.hasStart ? "firstMessagesMissing" : "leaderBeforeElection");
    }
    const term = this.#term(message.term);
    term.leader ??= message.from;
    if (message.type === "InstallSnapshot") return this.#addSnapshot(message, term, line);
    // An appointed leader starts with entries that count as committed.
    const initialCommit = this.appointedTerm > 0 ? this.#inherited.index : 0;
    if (message.commit > initialCommit) this.#hasCommits = true;
    this.#highestCommit = Math.max(this.#highestCommit, message.commit);
    term.lastIndex = Math.max(term.lastIndex, message.commit);
    if (message.type === "Append") this.#addAppend(message, term, line);
  }

  #addAppend(append: Append, term: TermSurvey, line: number): void {
    const { entries, prev, to } = append;
    if (!hasWholeEntries(append)) this.#markPartialAt(line, "brokenEntries");
    const known = term.overwrites.get(to) ?? NO_OVERWRITES;
    term.overwrites.set(to, { ...known, minPrevIndex: Math.min(known.minPrevIndex, prev.index) });
    for (const position of [prev, ...entries]) {
      if (position.term > 0) this.#addPosition(position, line);
    }
    for (const entry of entries) {
      const isEarlier = entry.term === append.term && entry.index < term.firstProposed;
      if (isEarlier && this.#proposals.has(digestOf(entry.data))) term.firstProposed = entry.index;
    }
  }

  #addSnapshot({ snapshot, to }: InstallSnapshot, term: TermSurvey, line: number): void {
    term.overwrites.set(to, { ...term.overwrites.get(to) ?? NO_OVERWRITES, gotSnapshot: true });
    if (snapshot.term > 0) this.#addPosition(snapshot, line);
  }

  /** An entry of a term without an election in the log is either older than the log, or shows that lines are missing. */
  #addPosition({ index, term }: EntryId, line: number): void {
    const known = this.#terms.get(term);
    if (known !== undefined) known.lastIndex = Math.max(known.lastIndex, index);
    else if (index > 0 && term < this.#firstTerm) this.inherit({ index, term });
    else if (index > this.#inherited.index || (index > 0 && term > this.#inherited.term)) {
      this.#suspectMissingLines({ kind: "missingElection", line, term });
    }
  }

  #addResponse(message: PeerMessage, line: number): void {
    const { from, term } = message;
    if (!this.#requests.accountFor(message, this) || this.#precedesLog(message)) {
      this.#markPartialAt(line, "missingRequest");
    }
    if (term > 0) this.#initialTerms.set(from, Math.min(term, this.#initialTerms.get(from) ?? term));
  }

  /** In a log that starts with old entries, a response from an old term belongs to a request before the first line. */
  #precedesLog({ term, type }: PeerMessage): boolean {
    const { index } = this.#inherited;
    const isBootstrap = term === TINYKV_BOOTSTRAP && index === TINYKV_BOOTSTRAP;
    if (index === 0 || isBootstrap || type.includes("PreVote")) return false;
    return term > 0 && term < this.#firstTerm;
  }

  #suspectMissingLines(gap: Gap): void {
    if (!this.isKnownComplete && this.#gap === null) this.markPartial(gap, gap.line);
  }

  #markPartialAt(line: number, kind: GapKind): void {
    if (this.#gap === null) this.markPartial({ kind, line }, line);
  }

  #term(term: number): TermSurvey {
    const known = this.#terms.get(term) ??
      { requests: new Map(), overwrites: new Map(), leader: null, lastIndex: 0, firstProposed: Infinity };
    this.#terms.set(term, known);
    return known;
  }
}

/** Whether an append's entries are consecutive. Some implementations repeat the previous entry, or index 0. */
function hasWholeEntries({ entries, prev }: Append): boolean {
  return entries.every(({ index, term }, i) =>
    (index === 0) === (term === 0) && (i === 0 ? index <= prev.index + 1 : index === entries[i - 1].index + 1)
  );
}
