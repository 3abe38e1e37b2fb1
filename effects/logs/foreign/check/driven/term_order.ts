// Figure 2's rules for terms, where they need the exact order of deliveries and crashes.
//
// Only the response to a vote request or an append shows that its sender has stored a term. A request or the response
// to a heartbeat may leave before the write. A refusal may repeat the term of its request instead of the sender's own.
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

/** `isImplied` means that the term is that of a request, and that the answer as it is written has an earlier one. */
type StoredTerm = Observed<{ readonly term: number; readonly isImplied: boolean }>;

/** The requests that one node has received from another. */
interface Link {
  /** The vote request of the highest term. */
  vote?: Observed<RequestVote>;
  /** The highest term of any request. */
  term: number;
  /** The terms of the requests of each type, which a response may repeat. */
  readonly asked: Set<`${PeerMessage["type"]} ${number}`>;
  /** The terms of the requests that the receiver has answered with an earlier term. */
  readonly answeredEarlier: Set<number>;
  /** By term, the highest index that the receiver was free to accept. */
  readonly acceptable: Map<number, number>;
  /** The appends with new entries that arrived after the receiver had shown a higher term. */
  readonly stale: Observed<{ readonly append: Append; readonly stored: StoredTerm }>[];
}

/**
 * Whether the term in the refusal of a vote is the sender's own. A node that has a leader may refuse a vote without
 * adopting the term, and repeat that of the request. So some refusal must have a term that no request had, and no node
 * may accept entries of an earlier term after a refusal, except after a crash.
 */
export function refusesInOwnTerm(steps: readonly (LogEvent | Fact)[]): boolean {
  const asked = new Set<string>();
  const refused = new Map<NodeId, number>();
  /** For each node, the terms of the appends that it has received since its refusal in a later term. */
  const outdated = new Map<NodeId, Set<number>>();
  let hasOwnTerm = false;
  let lineFromBeforeCrash = 0;
  for (const step of steps) {
    if ("kind" in step && step.kind === "sentBeforeCrash") lineFromBeforeCrash = step.line + 1;
    if ("kind" in step && step.kind === "crash") [refused, outdated].forEach((map) => map.delete(step.node));
    const message = "happened" in step ? peerMessageOf(step) : null;
    if (message === null) continue;
    const { from, term, to, type } = message;
    if (type === "RequestVote") asked.add(`${from} ${to} ${term}`);
    if (type === "RequestVoteResponse" && !message.granted && term > 0) {
      hasOwnTerm ||= !asked.has(`${to} ${from} ${term}`);
      if (step.line !== lineFromBeforeCrash) refused.set(from, Math.max(term, refused.get(from) ?? 0));
    }
    if (type === "Append" && term < (refused.get(to) ?? 0)) entryOf(outdated, to, () => new Set()).add(term);
    if (type === "AppendResponse" && O.isNone(message.hint) && outdated.get(from)?.has(term)) return false;
  }
  return hasOwnTerm;
}

export class TermOrder {
  readonly #stored = new Map<NodeId, StoredTerm>();
  /** What each node had stored at its latest crash. */
  readonly #crashes = new Map<NodeId, Observed<{ readonly stored: StoredTerm | undefined }>>();
  readonly #links = new Map<string, Link>();
  /** By index, the terms of the entries that were delivered. */
  readonly #entryTerms = new Map<number, Set<number>>();
  #lineFromBeforeCrash = 0;
  #hasCompaction = false;

  /** `hasExactAcks` is false if the index of some acknowledgement had to be guessed. */
  constructor(readonly hasExactAcks: boolean, readonly refusesInOwnTerm: boolean) {}

  takeFact({ kind, line, node }: Fact): null {
    if (kind === "crash") this.#crashes.set(node, { line, stored: this.#stored.get(node) });
    if (kind === "sentBeforeCrash") this.#lineFromBeforeCrash = line + 1;
    this.#hasCompaction ||= kind === "compaction";
    return null;
  }

  takeEvent(event: LogEvent): FoundViolation | null {
    const { line } = event;
    const message = peerMessageOf(event);
    if (message === null || message.term === 0) return null;
    const link = this.#link(message.from, message.to);
    if (!message.type.endsWith("Response")) {
      link.term = Math.max(link.term, message.term);
      link.asked.add(`${message.type} ${message.term}`);
      const reply = handlerReplyOf(event);
      if (reply !== undefined && reply.term < message.term) link.answeredEarlier.add(message.term);
    }
    switch (message.type) {
      case "RequestVote":
        if (message.term >= (link.vote?.term ?? 0)) link.vote = { ...message, line };
        return this.#checkRestart(message, line) ?? this.#checkLastTerm(message, line);
      case "RequestVoteResponse":
        if (!message.granted) return this.#takeRefusal(message, line);
        this.#store(message, line);
        return this.#checkGrant(message, line) ?? this.#checkRestart(message, line);
      case "AppendResponse":
        if (O.isSome(message.hint)) return this.#takeRefusal(message, line);
        this.#store(message, line);
        if (!this.hasExactAcks) return null;
        // The response to an outdated snapshot, or one without an index, may look positive although it is a refusal.
        return this.#checkAck(message, line) ??
          (message.index === 0 || this.#mayRepeat(message, "InstallSnapshot")
            ? null
            : this.#checkRestart(message, line));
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

  #store({ from, term, to }: PeerMessage, line: number): void {
    const stored = { term, line, isImplied: this.#link(to, from).answeredEarlier.has(term) };
    if (term > (this.#stored.get(from)?.term ?? 0)) this.#stored.set(from, stored);
    const crash = this.#crashes.get(from);
    if (crash === undefined || line !== this.#lineFromBeforeCrash || term <= (crash.stored?.term ?? 0)) return;
    this.#crashes.set(from, { line: crash.line, stored });
  }

  #mayRepeat({ from, term, to }: PeerMessage, ...types: readonly PeerMessage["type"][]): boolean {
    return types.some((type) => this.#link(to, from).asked.has(`${type} ${term}`));
  }

  /** Whatever term the rejection of an append has, its sender has reached it. */
  #takeRefusal(refusal: PeerMessage, line: number): FoundViolation | null {
    const isVote = refusal.type === "RequestVoteResponse";
    const isOwnTerm = isVote
      ? !this.#mayRepeat(refusal, "RequestVote", "RequestPreVote")
      : !this.#mayRepeat(refusal, "Append", "Heartbeat", "InstallSnapshot");
    if (isOwnTerm || !isVote || this.refusesInOwnTerm) this.#store(refusal, line);
    return isOwnTerm ? this.#checkRestart(refusal, line) : null;
  }

  #receive(request: Append | InstallSnapshot, { acceptable, stale }: Link, line: number): void {
    const { term, to } = request;
    const stored = this.#stored.get(to);
    // The response to a snapshot has no verdict, so it may look positive in any case.
    if (stored === undefined || stored.term <= term || request.type === "InstallSnapshot") {
      acceptable.set(term, Math.max(endOf(request), acceptable.get(term) ?? 0));
    } else if (request.entries.at(-1)?.term === term) stale.push({ append: request, stored, line });
  }

  #checkRestart({ from, term, type }: PeerMessage, line: number): FoundViolation | null {
    const crash = this.#crashes.get(from);
    const isCampaign = type === "RequestVote";
    const termBefore = isCampaign ? term - 1 : term;
    if (crash?.stored === undefined || line === this.#lineFromBeforeCrash || termBefore >= crash.stored.term) {
      return null;
    }
    const { isImplied, term: stored } = crash.stored;
    const facts = { kind: "term-forgotten", node: from, term, stored, isImplied, isCampaign } as const;
    const proof = [
      proofOf(crash.stored),
      { line: crash.line, note: "it crashes" },
    ];
    return violation(line, facts, proof);
  }

  #checkLastTerm({ from, last, term }: RequestVote, line: number): FoundViolation | null {
    const known = this.#entryTerms.get(last.index);
    // All nodes may start with an entry of the first term.
    if (last.term < term || known === undefined || known.has(last.term) || term === 1) return null;
    const facts = { kind: "last-term-too-high", node: from, term, last } as const;
    return violation(line, facts);
  }

  #checkGrant({ from, term, to }: PeerMessage, line: number): FoundViolation | null {
    const { term: highest, vote } = this.#link(to, from);
    if (vote === undefined || highest >= term) return null;
    return { ...requestOfOldTerm(vote, term, line), evidence: [{ line: vote.line, note: "the request" }] };
  }

  #checkAck({ from, index, term, to }: AppendResponse, line: number): FoundViolation | null {
    const link = this.#link(to, from);
    const accepted = link.stale.findLast(({ append }) =>
      (append.term === term || link.term < term) && endOf(append) === index &&
      index > (link.acceptable.get(append.term) ?? 0)
    );
    if (accepted === undefined) return null;
    const { append, stored } = accepted;
    const facts = {
      kind: "old-append-accepted",
      node: from,
      term: append.term,
      stored: stored.term,
      isImplied: stored.isImplied,
    } as const;
    const proof = [
      proofOf(stored),
      { line: accepted.line, note: "the append" },
    ];
    return violation(line, facts, proof);
  }

  #checkSnapshot({ from, snapshot }: InstallSnapshot, line: number): FoundViolation | null {
    const known = this.#entryTerms.get(snapshot.index);
    if (!this.#hasCompaction || known === undefined || known.has(snapshot.term) || known.has(0)) return null;
    const { index, term } = snapshot;
    const facts = { kind: "wrong-snapshot-term", node: from, snapshot: { index, term }, terms: [...known] } as const;
    return violation(line, facts);
  }

  #link(from: NodeId, to: NodeId): Link {
    return entryOf(
      this.#links,
      `${from} ${to}`,
      (): Link => ({ term: 0, asked: new Set(), answeredEarlier: new Set(), acceptable: new Map(), stale: [] }),
    );
  }
}

function proofOf({ isImplied, line, term }: StoredTerm): ProofLine {
  return { line, note: isImplied ? `it accepts a request of term ${term}` : `it answers in term ${term}` };
}
