// Searches a whole run for what a correct host of the reducer never does. Such a mistake may show long before the
// failure, and at another node.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId } from "../../../core/entry.ts";
import {
  acknowledgedBy,
  hasArrived,
  highest,
  isCampaign,
  isNewer,
  isReplication,
  isResponse,
  type NodeEvent,
  type Transit,
} from "../../checks/mod.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import type { Observation, Quote } from "../../logs/mod.ts";
import { lineOf, type ObservedRun } from "./observed_run.ts";

export interface FoundMistake {
  readonly mistake: Observation;
  readonly quotes: readonly Quote[];
}

/** A message that leaves too early comes before a broken promise, because it explains why the promise was not stored. */
export function findHostMistake(run: ObservedRun): FoundMistake | null {
  const misdelivery = findMisdelivery(run);
  if (misdelivery !== null || run.unknown.length > 0) return misdelivery;
  return findEarlyPromise(run) ?? findBrokenPromise(run);
}

/** A host may broadcast, if the other nodes drop the message. */
function findMisdelivery({ requests, responses, strayAnswers, strays }: ObservedRun): FoundMistake | null {
  const sent = new Set([...requests, ...responses].map(({ from, term, to }) => `${from} ${to} ${term}`));
  for (const { message: { from, term, to, type }, sentTo } of strays) {
    if (type !== "RequestVote" && type !== "RequestPreVote" && type !== "Heartbeat") continue;
    if (!sent.has(`${from} ${to} ${term}`)) {
      return { mistake: { kind: "sent-to-wrong-node", node: from, receiver: to, sentTo }, quotes: [] };
    }
  }
  const answer = strayAnswers.at(0);
  if (answer === undefined) return null;
  return { mistake: { kind: "stray-answered", node: answer.message.from }, quotes: [[lineOf(answer), "its response"]] };
}

/** An early message does harm only if a crash follows it. */
function findEarlyPromise(run: ObservedRun): FoundMistake | null {
  if (!run.cluster.usesStore) return null;
  const lastCrash = highest(run.ids.map((node) => run.lastCrashOf(node)));
  const writes = new Map(run.ids.map((node) => [node, run.eventsOf("write", node)]));
  const early = run.responses.filter((response) => {
    const asked = response.sentBy < lastCrash ? firstOccasionOf(run, response) : null;
    // A write at the same instant counts, because no crash can come between the two.
    return asked && !writes.get(response.from)?.some(({ ms = 0 }) => ms >= asked.arrivedMs && ms <= response.sentMs);
  });
  const crashAfter = ({ from, sentBy }: Transit): NodeEvent | undefined => {
    const next = run.eventsOf(["crash", "write"], from).find(({ at }) => at > sentBy);
    return next?.kind === "crash" ? next : undefined;
  };
  const first = early.find((one) => hasArrived(one) && crashAfter(one) !== undefined) ?? early.at(0);
  if (first === undefined) return null;
  const isVote = ({ request }: Transit): boolean => request?.type === "RequestVote";
  return {
    mistake: {
      kind: "sent-before-write",
      node: first.from,
      promise: isVote(first) ? { term: first.term } : { index: acknowledgedBy(first) },
      hasEarlyVote: early.some(isVote),
      hasEarlyAcknowledgement: !early.every(isVote),
    },
    quotes: [[lineOf(firstOccasionOf(run, first)), "the request"], [lineOf(first), "the response"], [
      crashAfter(first)?.line ?? 0,
      "it crashes before its next write",
    ]],
  };
}

/** The first request that can have made the node write what the response promises. Null if it promises nothing new. */
function firstOccasionOf({ requests }: ObservedRun, response: Transit): Transit | null {
  const { from, isPositive, request, term, to } = response;
  const index = acknowledgedBy(response);
  if (!isPositive || request === null) return null;
  // A node may have had an older entry before this leader sent it.
  const isOwnEntry = isReplication(request) && request.end.index === index && request.end.term === term;
  if (request.type !== "RequestVote" && !isOwnEntry) return null;
  const occasions = requests.filter((one) =>
    one.from === to && one.to === from && one.term === term && hasArrived(one) &&
    (request.type === "RequestVote" ? one.type === "RequestVote" : isReplication(one) && one.end.index >= index)
  );
  return occasions.reduce((a, b) => b.at < a.at ? b : a, request);
}

/** A promise that a node has broken, and the message that breaks it. */
interface Breach {
  readonly promise: "term" | "vote" | "entries";
  readonly made: Transit;
  readonly broken: Transit;
}

function findBrokenPromise(run: ObservedRun): FoundMistake | null {
  const breaches = run.ids.flatMap((node) => breachesOf(run, node));
  const [first] = breaches.sort((a, b) => a.broken.sentBy - b.broken.sentBy);
  if (first === undefined) return null;
  const { broken, made, promise } = first;
  const node = broken.from;
  const crash = run.eventsOf("crash", node).find(({ at }) => at > made.sentBy && at < broken.sentBy);
  const hasLost = (...promises: readonly Breach["promise"][]): boolean =>
    breaches.some((one) => promises.includes(one.promise));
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
    quotes: [[lineOf(made), "the promise"], [crash?.line ?? 0, "it crashes"], [
      lineOf(broken),
      "it breaks the promise",
    ]],
  };
}

/** Follows what the node has promised in its messages, in the order of sending. */
function breachesOf(run: ObservedRun, node: number): readonly Breach[] {
  const messages = [...run.requests.filter(isCampaign), ...run.responses].filter(({ from }) => from === node)
    .sort((a, b) => a.sentBy - b.sentBy);
  const crashes = run.eventsOf("crash", node);
  const breaches: Breach[] = [];
  const votes = new Map<number, { readonly candidate: number; readonly made: Transit }>();
  let term: Transit | undefined;
  let entries: { readonly last: EntryId; readonly made: Transit } | undefined;
  for (const message of messages) {
    // A host may send a stored message again after a restart.
    if (message.isRepeat && crashes.some(({ at }) => at < message.sentBy)) continue;
    const isRequest = !isResponse(message);
    const type = isRequest ? message.type : message.request?.type;
    const ownTerm = message.term - Number(isRequest && type === "RequestPreVote");
    if (term !== undefined && ownTerm < term.term && (isRequest || type !== "RequestPreVote")) {
      breaches.push({ promise: "term", made: term, broken: message });
    }
    if (entries !== undefined && showsLoss(run, message, entries.last, entries.made)) {
      breaches.push({ promise: "entries", made: entries.made, broken: message });
    }
    if (type === "RequestVote" && (isRequest || message.isPositive)) {
      const candidate = isRequest ? node : message.to;
      const vote = entryOf(votes, message.term, () => ({ candidate, made: message }));
      // A campaign begins a new term, so it shows that the node has lost the term and not only its vote.
      if (vote.candidate !== candidate) {
        breaches.push({ promise: isRequest ? "term" : "vote", made: vote.made, broken: message });
      }
    } else if (message.type !== "AppendResponse" || !message.isPositive) continue;
    if (message.term > (term?.term ?? 0)) term = message;
    const index = acknowledgedBy(message);
    if (message.request?.type !== "Append" || message.request.end.index !== index) continue;
    const isLater = entries === undefined || message.term > entries.made.term || index > entries.last.index;
    if (isLater && message.term >= (entries?.made.term ?? 0)) entries = { last: message.request.end, made: message };
  }
  return breaches;
}

/** Whether the message shows that its sender lacks `last`, although no later leader can have replaced it. */
function showsLoss({ requests }: ObservedRun, message: Transit, last: EntryId, made: Transit): boolean {
  if (isResponse(message)) {
    const isLater = (message.request?.at ?? 0) > made.sentBy;
    return isLater && message.term === made.term && message.request?.term === made.term &&
      hintIn(message) < last.index;
  }
  return isNewer(last, message.position) &&
    !requests.some((one) =>
      one.to === message.from && isReplication(one) && one.term > made.term &&
      one.at < message.sentBy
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
  const own = requests.filter(({ at, from, to }) => from === node || (to === node && at < Infinity));
  return [...entryTermsIn(own).values()].some(({ size }) => size > 1);
}
