// Follows what one node promises in its messages, for `broken_promises.ts`. By voting or acknowledging, a node promises to keep
// its term, its vote and the acknowledged entries, even across a crash. A `Transit` is a message with the times of its send
// (`sentBy`) and its arrival (`at`).
import * as O from "fp-ts/lib/Option.js";
import type { EntryId } from "../../../core/entry.ts";
import { acknowledgedBy, isNewer, isReplication, isResponse, type Transit } from "../../checks/mod.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import type { ObservedRun } from "./observed_run.ts";

/** A promise that a node has broken, and the message that breaks it. */
export interface Breach {
  readonly promise: "term" | "vote" | "entries";
  readonly made: Transit;
  readonly broken: Transit;
}

/** The strongest promises that one node has made so far, and the messages that break them. */
export class PromiseTracker {
  readonly breaches: Breach[] = [];
  /** The message that has promised the highest term. */
  #term: Transit | null = null;
  readonly #votesByTerm = new Map<number, { readonly candidate: number; readonly made: Transit }>();
  /** The last entry that the node has acknowledged, in the latest term in which it has acknowledged any. */
  #entries: { readonly last: EntryId; readonly made: Transit } | null = null;

  constructor(readonly run: ObservedRun) {}

  observe(message: Transit): void {
    this.#checkTerm(message);
    this.#checkEntries(message);

    const isVote = castsVote(message);
    const isAcknowledgement = message.type === "AppendResponse" && message.isPositive;
    if (!isVote && !isAcknowledgement) return;
    if (isVote) this.#addVote(message);
    if (message.term > (this.#term?.term ?? 0)) this.#term = message;
    this.#addEntries(message);
  }

  #checkTerm(message: Transit): void {
    // The response to a pre-vote need not carry its sender's term, and the request carries the next one.
    if (this.#term === null || (isResponse(message) && message.request?.type === "RequestPreVote")) return;
    const term = message.type === "RequestPreVote" ? message.term - 1 : message.term;
    if (term < this.#term.term) this.breaches.push({ promise: "term", made: this.#term, broken: message });
  }

  #checkEntries(message: Transit): void {
    if (this.#entries === null) return;
    const { last, made } = this.#entries;
    if (showsLoss(this.run, message, last, made)) this.breaches.push({ promise: "entries", made, broken: message });
  }

  #addVote(message: Transit): void {
    const isCampaigning = !isResponse(message);
    const candidate = isCampaigning ? message.from : message.to;
    const vote = entryOf(this.#votesByTerm, message.term, () => ({ candidate, made: message }));
    if (vote.candidate === candidate) return;
    // A campaign begins a new term, so it shows that the node has lost the term and not only its vote.
    this.breaches.push({ promise: isCampaigning ? "term" : "vote", made: vote.made, broken: message });
  }

  #addEntries(message: Transit): void {
    const { request, term } = message;
    const index = acknowledgedBy(message);
    if (request?.type !== "Append" || request.end.index !== index) return;
    const known = this.#entries;
    const isLater = known === null || term > known.made.term || (term === known.made.term && index > known.last.index);
    if (isLater) this.#entries = { last: request.end, made: message };
  }
}

/** Whether the message shows that its sender lacks `last`, although no later leader can have replaced it. */
function showsLoss({ requests }: ObservedRun, message: Transit, last: EntryId, made: Transit): boolean {
  if (isResponse(message)) {
    const { request } = message;
    const answersLaterRequest = (request?.at ?? 0) > made.sentBy;
    const isInSameTerm = message.term === made.term && request?.term === made.term;
    return answersLaterRequest && isInSameTerm && hintIn(message) < last.index;
  }
  const mayHaveReplaced = (other: Transit): boolean =>
    other.to === message.from && isReplication(other) && other.term > made.term && other.at < message.sentBy;
  return isNewer(last, message.position) && !requests.some(mayHaveReplaced);
}

/** Whether the message grants a vote, or asks for votes, which is a vote for its sender. */
function castsVote(message: Transit): boolean {
  return isResponse(message)
    ? message.request?.type === "RequestVote" && message.isPositive
    : message.type === "RequestVote";
}

/** The index at which a rejection says that the leader should retry, or infinity. */
export function hintIn({ message }: Transit): number {
  return message.type === "AppendResponse" && O.isSome(message.hint) ? message.hint.value.index : Infinity;
}
