// Finds out which term an implementation writes into the refusal of a vote, in a run that `raftfold fuzz` has driven.
//
// A node that has a leader may refuse a vote without adopting the term, and echo the term of the request. Such a
// refusal does not show the term that its sender has stored, which `term_order.ts` needs to know. The terms count as
// the senders' own only if some refusal cannot be an echo, and no node later behaves as if it were in a lower term.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../../core/entry.ts";
import type { PeerMessage } from "../../../../../core/message.ts";
import { entryOf } from "../../../../base/collections/entry_of.ts";
import { type LogEvent, peerMessageOf } from "../../../events/log_event.ts";
import type { Fact } from "../../test_output/driven_run.ts";

/** Whether the terms in this run's refusals of votes are their senders' own. */
export function refusesInOwnTerm(steps: readonly (LogEvent | Fact)[]): boolean {
  const refusals = new VoteRefusals();
  for (const step of steps) {
    if ("kind" in step) refusals.takeFact(step);
    else refusals.takeEvent(step);
    if (refusals.isContradicted) return false;
  }
  return refusals.hasUnrequestedTerm;
}

class VoteRefusals {
  /** Whether some refusal has a term that no request on its link had, and so cannot be an echo. */
  hasUnrequestedTerm = false;
  /** Whether some node has accepted an append of a lower term than its refusal had, without a crash in between. */
  isContradicted = false;
  /** The vote requests, as `from to term`. */
  readonly #requests = new Set<string>();
  /** For each node, the highest term in which it has refused a vote since its latest crash. */
  readonly #refusedTerms = new Map<NodeId, number>();
  /** For each node, the terms of the appends that it has received since its refusal in a later term. */
  readonly #outdatedTerms = new Map<NodeId, Set<number>>();
  /** The line of the latest message that was sent before its sender's crash, but delivered after it. */
  #lineFromBeforeCrash = 0;

  takeFact({ kind, line, node }: Fact): void {
    if (kind === "sentBeforeCrash") this.#lineFromBeforeCrash = line + 1; // the message follows the fact
    if (kind !== "crash") return;
    this.#refusedTerms.delete(node);
    this.#outdatedTerms.delete(node);
  }

  takeEvent(event: LogEvent): void {
    const message = peerMessageOf(event);
    if (message === null) return;
    const { from, term, to } = message;
    switch (message.type) {
      case "RequestVote":
        this.#requests.add(`${from} ${to} ${term}`);
        break;
      case "RequestVoteResponse":
        if (!message.granted && term > 0) this.#takeRefusal(message, event.line);
        break;
      case "Append":
        if (term < (this.#refusedTerms.get(to) ?? 0)) entryOf(this.#outdatedTerms, to, () => new Set()).add(term);
        break;
      case "AppendResponse":
        if (O.isNone(message.hint) && this.#outdatedTerms.get(from)?.has(term)) this.isContradicted = true;
        break;
      default: // other messages say nothing about refusals
    }
  }

  #takeRefusal({ from, term, to }: PeerMessage, line: number): void {
    if (!this.#requests.has(`${to} ${from} ${term}`)) this.hasUnrequestedTerm = true;
    if (line === this.#lineFromBeforeCrash) return;
    this.#refusedTerms.set(from, Math.max(term, this.#refusedTerms.get(from) ?? 0));
  }
}
