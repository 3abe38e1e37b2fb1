// Checks those of the Raft paper's rules for terms (Figure 2) that need the exact order of deliveries and crashes. Only
// a run that `raftfold fuzz` has driven shows that order, so `check_driven.ts` is the caller.
//
// The checks compare each message with the highest term that its sender is known to have stored. Only the response to a
// vote request or an append shows that. A request, or the response to a heartbeat, may leave before the write. A
// refusal may echo the term of its request instead of the sender's own.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../../core/entry.ts";
import type { Append, AppendResponse, InstallSnapshot, PeerMessage, RequestVote } from "../../../../../core/message.ts";
import {
  type FoundViolation,
  type Observed,
  type ProofLine,
  requestOfOldTerm,
  violation,
} from "../../../../checks/mod.ts";
import { entryOf } from "../../../../base/collections/entry_of.ts";
import { endOf } from "../../formats/request_index.ts";
import { handlerReplyOf, type LogEvent, peerMessageOf } from "../../../events/log_event.ts";
import type { Fact } from "../../test_output/driven_run.ts";

/** A term that a node has stored, with the line of the response that shows it. */
type StoredTerm = Observed<{
  readonly term: number;
  /** Whether the node accepted a request of this term, but wrote an earlier term in its answer. */
  readonly isImplied: boolean;
}>;

/** The requests that one node has received from another. */
interface Link {
  /** The vote request of the highest term. */
  vote?: Observed<RequestVote>;
  /** The highest term of any request. */
  highestTerm: number;
  /** The terms of the requests of each type, which a response may repeat. */
  readonly asked: Set<`${PeerMessage["type"]} ${number}`>;
  /** The terms of the requests that the receiver has answered with an earlier term. */
  readonly answeredEarlier: Set<number>;
  /** By term, the highest index that the receiver was free to accept. */
  readonly acceptable: Map<number, number>;
  /** The appends with new entries that arrived after the receiver had shown a higher term. */
  readonly stale: Observed<{ readonly append: Append; readonly stored: StoredTerm }>[];
}

/** Takes the driver's facts and the delivered messages in order, and returns the violation that each one shows. */
export class TermOrder {
  readonly #stored = new Map<NodeId, StoredTerm>();
  /** What each node had stored at its latest crash. */
  readonly #crashes = new Map<NodeId, Observed<{ readonly stored: StoredTerm | undefined }>>();
  readonly #links = new Map<string, Link>();
  /** By index, the terms of the entries that were delivered. */
  readonly #entryTerms = new Map<number, Set<number>>();
  /** The line of the latest message that was sent before its sender's crash, but delivered after it. */
  #lineFromBeforeCrash = 0;
  #hasCompaction = false;

  /**
   * `hasExactAcks` is false if the index of some acknowledgement had to be guessed. See `refusal_terms.ts` for the
   * other flag.
   */
  constructor(readonly hasExactAcks: boolean, readonly refusesInOwnTerm: boolean) {}

  /** A fact alone never shows a violation. */
  takeFact({ kind, line, node }: Fact): null {
    if (kind === "crash") this.#crashes.set(node, { line, stored: this.#stored.get(node) });
    if (kind === "sentBeforeCrash") this.#lineFromBeforeCrash = line + 1; // the message follows the fact
    if (kind === "compaction") this.#hasCompaction = true;
    return null;
  }

  takeEvent(event: LogEvent): FoundViolation | null {
    const { line } = event;
    const message = peerMessageOf(event);
    if (message === null || message.term === 0) return null;
    const link = this.#link(message.from, message.to);
    if (!message.type.endsWith("Response")) recordRequest(link, message, event);

    switch (message.type) {
      case "RequestVote":
        if (message.term >= (link.vote?.term ?? 0)) link.vote = { ...message, line };
        return this.#checkRestart(message, line) ?? this.#checkLastTerm(message, line);
      case "RequestVoteResponse":
        if (!message.granted) return this.#takeRefusal(message, line);
        this.#store(message, line);
        return this.#checkGrant(message, line) ?? this.#checkRestart(message, line);
      case "AppendResponse":
        return O.isSome(message.hint) ? this.#takeRefusal(message, line) : this.#takeAck(message, line);
      case "Append":
        for (const { index, term } of message.entries) entryOf(this.#entryTerms, index, () => new Set()).add(term);
        this.#receive(message, link, line);
        return null;
      case "InstallSnapshot":
        this.#receive(message, link, line);
        return this.#checkSnapshot(message, line);
      default:
        return null;
    }
  }

  #takeAck(ack: AppendResponse, line: number): FoundViolation | null {
    this.#store(ack, line);
    if (!this.hasExactAcks) return null;
    // The response to an outdated snapshot, or one without an index, may look positive although it is a refusal.
    const mayBeRefusal = ack.index === 0 || this.#mayEcho(ack, "InstallSnapshot");
    return this.#checkAck(ack, line) ?? (mayBeRefusal ? null : this.#checkRestart(ack, line));
  }

  /** Records that the sender of a response has stored its term. */
  #store({ from, term, to }: PeerMessage, line: number): void {
    const stored = { term, line, isImplied: this.#link(to, from).answeredEarlier.has(term) };
    if (term > (this.#stored.get(from)?.term ?? 0)) this.#stored.set(from, stored);

    // A response from before the crash also shows what the node had stored when it crashed.
    const crash = this.#crashes.get(from);
    if (crash === undefined || line !== this.#lineFromBeforeCrash) return;
    if (term > (crash.stored?.term ?? 0)) this.#crashes.set(from, { line: crash.line, stored });
  }

  /** Whether the response may only echo the term of a request of one of these types. */
  #mayEcho({ from, term, to }: PeerMessage, ...types: readonly PeerMessage["type"][]): boolean {
    return types.some((type) => this.#link(to, from).asked.has(`${type} ${term}`));
  }

  /** Whatever term the rejection of an append has, its sender has reached it. */
  #takeRefusal(refusal: PeerMessage, line: number): FoundViolation | null {
    const isVote = refusal.type === "RequestVoteResponse";
    const isOwnTerm = isVote
      ? !this.#mayEcho(refusal, "RequestVote", "RequestPreVote")
      : !this.#mayEcho(refusal, "Append", "Heartbeat", "InstallSnapshot");
    if (isOwnTerm || !isVote || this.refusesInOwnTerm) this.#store(refusal, line);
    return isOwnTerm ? this.#checkRestart(refusal, line) : null;
  }

  /** Records whether the receiver is free to accept the request, or must refuse it as stale. */
  #receive(request: Append | InstallSnapshot, { acceptable, stale }: Link, line: number): void {
    const { term, to } = request;
    const stored = this.#stored.get(to);
    // The response to a snapshot has no verdict, so it may look positive in any case.
    if (stored === undefined || stored.term <= term || request.type === "InstallSnapshot") {
      acceptable.set(term, Math.max(endOf(request), acceptable.get(term) ?? 0));
    } else if (request.entries.at(-1)?.term === term) {
      stale.push({ append: request, stored, line });
    }
  }

  /** After a crash, a node must not be in a lower term than it had stored. */
  #checkRestart({ from, term, type }: PeerMessage, line: number): FoundViolation | null {
    const crash = this.#crashes.get(from);
    if (crash?.stored === undefined || line === this.#lineFromBeforeCrash) return null;
    const isCampaign = type === "RequestVote";
    // A candidate has just incremented its term.
    const termBefore = isCampaign ? term - 1 : term;
    if (termBefore >= crash.stored.term) return null;

    const { isImplied, term: stored } = crash.stored;
    const facts = { kind: "term-forgotten", node: from, term, stored, isImplied, isCampaign } as const;
    return violation(line, facts, [proofOf(crash.stored), { line: crash.line, note: "it crashes" }]);
  }

  /** A candidate must report the term of its last entry, not its current term. */
  #checkLastTerm({ from, last, term }: RequestVote, line: number): FoundViolation | null {
    // All nodes may start with an entry of the first term.
    if (last.term < term || term === 1) return null;
    const entryTerms = this.#entryTerms.get(last.index);
    if (entryTerms === undefined || entryTerms.has(last.term)) return null;
    return violation(line, { kind: "last-term-too-high", node: from, term, last });
  }

  /** A vote must not have a higher term than every request of its candidate. */
  #checkGrant({ from, term, to }: PeerMessage, line: number): FoundViolation | null {
    const { highestTerm: highest, vote } = this.#link(to, from);
    if (vote === undefined || highest >= term) return null;
    return { ...requestOfOldTerm(vote, term, line), evidence: [{ line: vote.line, note: "the request" }] };
  }

  /** A node must not acknowledge an append of a lower term than it has stored. */
  #checkAck({ from, index, term, to }: AppendResponse, line: number): FoundViolation | null {
    const link = this.#link(to, from);
    const mayBeAnswered = (append: Append): boolean =>
      endOf(append) === index && (append.term === term || link.highestTerm < term);
    const hasNoOtherSource = (append: Append): boolean => index > (link.acceptable.get(append.term) ?? 0);
    const accepted = link.stale.findLast(({ append }) => mayBeAnswered(append) && hasNoOtherSource(append));
    if (accepted === undefined) return null;
    const { append, stored } = accepted;
    const facts = {
      kind: "old-append-accepted",
      node: from,
      term: append.term,
      stored: stored.term,
      isImplied: stored.isImplied,
    } as const;
    return violation(line, facts, [proofOf(stored), { line: accepted.line, note: "the append" }]);
  }

  /** A snapshot must have the term of the entry at its index. */
  #checkSnapshot({ from, snapshot: { index, term } }: InstallSnapshot, line: number): FoundViolation | null {
    const terms = this.#entryTerms.get(index);
    if (!this.#hasCompaction || terms === undefined) return null;
    // The term 0 stands for an entry whose term the log does not show.
    if (terms.has(term) || terms.has(0)) return null;
    return violation(line, { kind: "wrong-snapshot-term", node: from, snapshot: { index, term }, terms: [...terms] });
  }

  #link(from: NodeId, to: NodeId): Link {
    return entryOf(
      this.#links,
      `${from} ${to}`,
      (): Link => ({ highestTerm: 0, asked: new Set(), answeredEarlier: new Set(), acceptable: new Map(), stale: [] }),
    );
  }
}

function recordRequest(link: Link, { term, type }: PeerMessage, event: LogEvent): void {
  link.highestTerm = Math.max(link.highestTerm, term);
  link.asked.add(`${type} ${term}`);
  const reply = handlerReplyOf(event);
  if (reply !== undefined && reply.term < term) link.answeredEarlier.add(term);
}

function proofOf({ isImplied, line, term }: StoredTerm): ProofLine {
  return { line, note: isImplied ? `it accepts a request of term ${term}` : `it answers in term ${term}` };
}
