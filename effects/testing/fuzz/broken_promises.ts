// Finds a node that contradicts its own earlier messages: it returns to a lower term, votes twice in one term, or lacks entries
// that it has acknowledged. With the reducer, that shows a host that has lost data. `host_evidence.ts` defines a promise.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId } from "../../../core/entry.ts";
import { acknowledgedBy, isCampaign, isNewer, isReplication, isResponse, type Transit } from "../../checks/mod.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { lineOf, type ObservedRun } from "./observed_run.ts";
import type { Observation, Quote } from "../../logs/mod.ts";

/** A mistake of a host, and the log lines that show it. */
export interface FoundMistake {
  readonly mistake: Observation;
  readonly quotes: readonly Quote[];
}

/** A promise that a node has broken, and the message that breaks it. */
interface Breach {
  readonly promise: "term" | "vote" | "entries";
  readonly made: Transit;
  readonly broken: Transit;
}

export function findBrokenPromise(run: ObservedRun): FoundMistake | null {
  const breaches = run.ids.flatMap((node) => breachesOf(run, node));
  const [first] = breaches.sort((a, b) => a.broken.sentBy - b.broken.sentBy);
  if (first === undefined) return null;
  const { broken, made, promise } = first;
  const node = broken.from;
  const crash = run.eventsOf("crash", node).find(({ at }) => at > made.sentBy && at < broken.sentBy);
  const hasLost = (...promises: readonly Breach["promise"][]): boolean =>
    breaches.some((other) => promises.includes(other.promise));
  return {
    mistake: {
      kind: "promise-broken",
      node,
      promise,
      hasRestarted: crash !== undefined,
      losesHardState: hasLost("term", "vote"),
      losesEntries: hasLost("entries"),
      isEmpty: (isResponse(broken) ? hintIn(broken) : broken.position.index) === 0,
      hasOverwrite: hasOverwrite(run, node),
    },
    quotes: [
      [lineOf(made), "the promise"],
      [crash?.line ?? 0, "it crashes"],
      [lineOf(broken), "it breaks the promise"],
    ],
  };
}

/** Follows what the node has promised in its messages, in the order of sending. */
function breachesOf(run: ObservedRun, node: number): readonly Breach[] {
  const messages = [...run.requests.filter(isCampaign), ...run.responses].filter(({ from }) => from === node)
    .sort((a, b) => a.sentBy - b.sentBy);
  const crashes = run.eventsOf("crash", node);
  const promises = new PromiseTracker(run);
  for (const message of messages) {
    // A host may send a stored message again after a restart.
    const mayBeResent = message.isRepeat && crashes.some(({ at }) => at < message.sentBy);
    if (!mayBeResent) promises.observe(message);
  }
  return promises.breaches;
}

/** The strongest promises that one node has made so far, and the messages that break them. */
class PromiseTracker {
  readonly breaches: Breach[] = [];
  /** The message that has promised the highest term. */
  #term: Transit | null = null;
  readonly #votesByTerm = new Map<number, { readonly candidate: number; readonly made: Transit }>();
  #entries: { readonly last: EntryId; readonly made: Transit } | null = null;

  constructor(readonly run: ObservedRun) {}

  observe(message: Transit): void {
    this.#checkTerm(message);
    if (this.#entries !== null && showsLoss(this.run, message, this.#entries.last, this.#entries.made)) {
      this.breaches.push({ promise: "entries", made: this.#entries.made, broken: message });
    }

    const isVote = isResponse(message)
      ? message.request?.type === "RequestVote" && message.isPositive
      : message.type === "RequestVote";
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
    const isLater = (message.request?.at ?? 0) > made.sentBy;
    return isLater && message.term === made.term && message.request?.term === made.term &&
      hintIn(message) < last.index;
  }
  return isNewer(last, message.position) &&
    !requests.some((other) =>
      other.to === message.from && isReplication(other) && other.term > made.term &&
      other.at < message.sentBy
    );
}

/** The index at which a rejection says that the leader should retry, or infinity. */
function hintIn({ message }: Transit): number {
  return message.type === "AppendResponse" && O.isSome(message.hint) ? message.hint.value.index : Infinity;
}

/** By index, the terms of the entries in these appends. */
export function entryTermsIn(requests: readonly Transit[]): ReadonlyMap<number, ReadonlySet<number>> {
  const terms = new Map<number, Set<number>>();
  for (const { entries } of requests) {
    for (const { index, term } of entries) entryOf(terms, index, () => new Set()).add(term);
  }
  return terms;
}

/** Whether the node has sent or received two different entries for one index. */
export function hasOverwrite({ requests }: ObservedRun, node: number): boolean {
  const ofNode = requests.filter(({ at, from, to }) => from === node || (to === node && at < Infinity));
  return [...entryTermsIn(ofNode).values()].some(({ size }) => size > 1);
}
