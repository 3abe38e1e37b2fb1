// Decides, in a first pass over a log, what the safety checker may assume about it.
//
// Only a log of `fuzz` says that it is complete. Any other counts as complete if it starts with an election and every
// response has a request. Entries older than that election may be on any node, and may be committed. Unless the log
// states its start, the first lines may be missing even then. Before a violation is reported, the nodes are therefore
// credited with every vote and acknowledgement that those lines could have held.
import * as O from "fp-ts/lib/Option.js";
import { type EntryId, isConfChange, type NodeId } from "../../../core/entry.ts";
import type {
  Append,
  AppendResponse,
  Heartbeat,
  InstallSnapshot,
  Message,
  PeerMessage,
  RequestVote,
} from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { changesMembership } from "./check_message.ts";
import { creditVote } from "./elections.ts";
import { digestOf, type Evidence, initialEvidence, type Overwrites, updateNode, updateTerm } from "./evidence.ts";
import type { Gap, GapKind } from "./gaps.ts";
import { creditEntries } from "./replication.ts";
import { creditAck } from "./acknowledgements.ts";

/** Proposals only date the entries near the start of a log, so later ones need not be kept. */
const MAX_PROPOSALS = 1_000;

/** TinyKV's store starts every region with a snapshot at this index and term. */
export const TINYKV_BOOTSTRAP = 5;

/** The traffic from one node to another. */
interface LinkTraffic {
  maxVoteTerm: number;
  maxIndexSent: number;
  /** The number of leader messages, minus the acknowledgements that reported progress. */
  unanswered: number;
  lastAck: EntryId;
}

interface TermSurvey {
  /** For each candidate, the nodes that its vote request reached. */
  readonly requests: Map<NodeId, Set<NodeId>>;
  leader: NodeId | null;
  /** For each node, what the leader's messages may have overwritten. */
  readonly overwrites: Map<NodeId, Overwrites>;
  /** The highest index that any message associates with this term. */
  lastIndex: number;
  /** The first entry whose proposal is in the log, and which is therefore younger than the log's first line. */
  firstProposed: number;
}

interface OrderedTerm extends Pick<TermSurvey, "leader"> {
  readonly term: number;
  /** The highest index of this term and all earlier ones. */
  readonly index: number;
}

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
  #hasAcks = false;
  #hasCommits = false;
  #highestCommit = 0;
  /** Whether the log gives states, and whether the lines before each state account for it. */
  #hasStates = false;
  #areStatesExplained = true;

  readonly #links = new Map<NodeId, Map<NodeId, LinkTraffic>>();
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
    this.#areStatesExplained &&= role === "follower" && hasGotEntries && commit <= this.#highestCommit &&
      (term === 0 || this.#terms.size > 0);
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
    if ((message.type === "Propose" || message.type === "ForwardedPropose") && this.#proposals.size < MAX_PROPOSALS) {
      for (const { data } of message.entries) if (data.length > 0) this.#proposals.add(digestOf(data));
      this.#proposals.delete(null);
    }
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
      if (!(author === "recorder" ? this.receivers : this.#links).has(leader)) {
        return { kind: "noMessageToLeader", nodes: [leader] };
      }
      if (author === "person" && !requests.has(leader) && term !== this.appointedTerm) {
        return { kind: "omittedElection", term };
      }
    }
    return this.#hasCommits && !this.#hasAcks && author !== "recorder" ? { kind: "noAcks" } : null;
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

  /**
   * Credits the nodes with whatever lost messages of the terms after `after`, up to `upTo`, could have held. If only one
   * `receiver` has lost messages, the logs of the others are still known.
   */
  creditLostMessages(evidence: Evidence, after: number, upTo: number, receiver?: NodeId): Evidence {
    const terms = this.#orderedTerms ??= this.#orderTerms();
    const countTo = (limit: number): number => countUpTo(terms.length, (i) => terms[i].term, limit);
    for (const { index, leader, term } of terms.slice(countTo(after - 1), countTo(upTo))) {
      evidence = updateTerm(evidence, term, { commit: index });
      for (const node of this.nodes) {
        if (leader !== null && node !== leader) evidence = creditVote(evidence, { from: node, to: leader, term });
        if (receiver !== undefined && node !== receiver) continue;
        // Only a later leader can have replaced the entries of a term.
        evidence = updateNode(evidence, node, term, { minPrevIndex: 0, ...term < upTo && { gotSnapshot: true } });
        evidence = creditEntries(evidence, node, index);
      }
    }
    return evidence;
  }

  #orderTerms(): readonly OrderedTerm[] {
    let index = 0;
    return [...this.#terms].sort(([a], [b]) => a - b)
      .map(([term, { lastIndex, leader }]) => {
        index = Math.max(index, lastIndex);
        return { term, leader, index };
      });
  }

  /** The configuration entries that a cluster starts with change nothing. */
  #changesMembership(message: Message): boolean {
    if (message.type !== "Append") return changesMembership(message);
    return message.entries.some((entry) => isConfChange(entry) && entry.index > this.#inherited.index);
  }

  /** Credits the nodes with whatever the lines before the first could have held. */
  creditMissingStart(before: Evidence): Evidence {
    // No line shows these facts.
    let evidence = { ...before, line: 0 };
    const initialTerms = new Map(this.#initialTerms);
    // Old entries may have changed the membership, so any number of votes may have won an earlier election.
    const voterCount = this.isBootstrapped ? evidence.assumptions.voters.length : 0;
    for (const [term, { firstProposed, lastIndex, leader, requests }] of [...this.#terms].sort(([a], [b]) => a - b)) {
      // The nodes that may already have been in this term at the first line.
      const early = [...this.nodes].filter((id) => (initialTerms.get(id) ?? Infinity) >= term);
      const candidates = early.filter((id) => leader === null ? requests.has(id) : id === leader);
      for (const candidate of candidates) {
        const peers = early.filter((id) => id !== candidate);
        // A peer that gets the request within the log has not voted before it, unless requests are duplicated.
        const voters = peers.filter((id) => this.#hasDuplicates || !requests.get(candidate)?.has(id));
        for (const from of voters) evidence = creditVote(evidence, { from, to: candidate, term });

        const mayHaveWon = 2 * (voters.length + 1) > voterCount;
        if (mayHaveWon) evidence = creditReplication(evidence, peers, term, Math.min(lastIndex, firstProposed - 1));
        // Otherwise the election was still open at the first line, so no entries of this term existed yet.
        else if (leader !== null) initialTerms.set(leader, term);
      }
    }
    return { ...evidence, line: before.line };
  }

  #addPeerMessage(message: PeerMessage, line: number): void {
    const link = this.#link(message);
    switch (message.type) {
      case "RequestVote":
        link.maxVoteTerm = Math.max(link.maxVoteTerm, message.term);
        return this.#addVoteRequest(message, line);
      case "Append":
      case "Heartbeat":
      case "InstallSnapshot":
        return this.#addLeaderMessage(message, link, line);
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

  #addLeaderMessage(message: Append | Heartbeat | InstallSnapshot, link: LinkTraffic, line: number): void {
    if (this.#terms.size === 0) {
      return this.#markPartialAt(line, this.hasStart ? "firstMessagesMissing" : "leaderBeforeElection");
    }
    const term = this.#term(message.term);
    term.leader ??= message.from;
    link.unanswered++;
    if (message.type !== "InstallSnapshot") {
      this.#hasCommits ||= message.commit > (this.appointedTerm > 0 ? this.#inherited.index : 0);
      this.#highestCommit = Math.max(this.#highestCommit, message.commit);
      term.lastIndex = Math.max(term.lastIndex, message.commit);
    }
    if (message.type !== "Heartbeat") this.#addEntries(message, term, link, line);
  }

  #addEntries(message: Append | InstallSnapshot, term: TermSurvey, link: LinkTraffic, line: number): void {
    if (message.type === "Append" && !hasWholeEntries(message)) {
      this.#markPartialAt(line, "brokenEntries");
    }
    const known = term.overwrites.get(message.to) ?? { minPrevIndex: Infinity, gotSnapshot: false };
    term.overwrites.set(
      message.to,
      message.type === "Append"
        ? { ...known, minPrevIndex: Math.min(known.minPrevIndex, message.prev.index) }
        : { ...known, gotSnapshot: true },
    );
    for (const position of message.type === "Append" ? [message.prev, ...message.entries] : [message.snapshot]) {
      if (position.term > 0) this.#addPosition(position, line);
      link.maxIndexSent = Math.max(link.maxIndexSent, position.index);
    }
    for (const entry of message.type === "Append" ? message.entries : []) {
      const isEarlier = entry.term === message.term && entry.index < term.firstProposed;
      if (isEarlier && this.#proposals.has(digestOf(entry.data))) term.firstProposed = entry.index;
    }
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
    const { from, term, to } = message;
    if (!this.#matchRequest(message, this.#links.get(from)?.get(to)) || this.#precedesLog(message)) {
      this.#markPartialAt(line, "missingRequest");
    }
    if (term > 0) this.#initialTerms.set(from, Math.min(term, this.#initialTerms.get(from) ?? term));
  }

  /** Returns whether one of the logged `requests` can account for the response. */
  #matchRequest(response: PeerMessage, requests: LinkTraffic | undefined): boolean {
    if (requests === undefined) return false;
    if (response.type === "AppendResponse") return this.#matchAck(response, requests);
    const isVote = response.type === "RequestVoteResponse" && response.granted;
    return !isVote || this.isKnownComplete || requests.maxVoteTerm >= Math.max(1, response.term);
  }

  /** In a log that starts with old entries, a response from an old term belongs to a request before the first line. */
  #precedesLog({ term, type }: PeerMessage): boolean {
    const { index } = this.#inherited;
    const isBootstrap = term === TINYKV_BOOTSTRAP && index === TINYKV_BOOTSTRAP;
    if (index === 0 || isBootstrap || type.includes("PreVote")) return false;
    return term > 0 && term < this.#firstTerm;
  }

  /** Returns whether a logged request can account for an append response. */
  #matchAck({ hint, index, term }: AppendResponse, link: LinkTraffic): boolean {
    // A response that reports no progress may be a duplicate.
    if (O.isSome(hint) || index === 0 || (term <= link.lastAck.term && index <= link.lastAck.index)) return true;
    // If the very first one is too high, lines are missing or the implementation means something else by the index.
    if (!this.#hasAcks && index > link.maxIndexSent) return false;
    this.#hasAcks = true;
    link.lastAck = { index: Math.max(index, link.lastAck.index), term: Math.max(term, link.lastAck.term) };
    return --link.unanswered >= 0 || this.hasEarlyResponses || this.isKnownComplete;
  }

  #suspectMissingLines(gap: Gap): void {
    if (!this.isKnownComplete && this.#gap === null) this.markPartial(gap, gap.line);
  }

  #markPartialAt(line: number, kind: GapKind): void {
    if (this.#gap === null) this.markPartial({ kind, line }, line);
  }

  /** Links are stored by receiver, then by sender. */
  #link({ from, to }: PeerMessage): LinkTraffic {
    const senders = this.#links.get(to) ?? new Map<NodeId, LinkTraffic>();
    const link = senders.get(from) ??
      { maxVoteTerm: 0, maxIndexSent: 0, unanswered: 0, lastAck: { index: 0, term: 0 } };
    this.#links.set(to, senders.set(from, link));
    return link;
  }

  #term(term: number): TermSurvey {
    const known = this.#terms.get(term) ??
      { requests: new Map(), overwrites: new Map(), leader: null, lastIndex: 0, firstProposed: Infinity };
    this.#terms.set(term, known);
    return known;
  }
}

/** Credits the followers with holding and acknowledging the entries up to `index` in `term`. */
function creditReplication(before: Evidence, followers: readonly NodeId[], term: number, index: number): Evidence {
  if (index === 0) return before;
  let evidence = before;
  for (const follower of followers) {
    evidence = creditEntries(creditAck(evidence, follower, term, index), follower, index);
    evidence = updateNode(evidence, follower, term, { minPrevIndex: 0 });
  }
  return evidence;
}

/** Whether an append's entries are consecutive. Some implementations repeat the previous entry, or index 0. */
function hasWholeEntries({ entries, prev }: Append): boolean {
  return entries.every(({ index, term }, i) =>
    (index === 0) === (term === 0) && (i === 0 ? index <= prev.index + 1 : index === entries[i - 1].index + 1)
  );
}
