// Searches a whole fuzz run for what a correct host of the reducer never does. Such a mistake may show long before the failure,
// and at another node.
//
// A "promise" is what a message commits its sender to remember: its term, its vote, or the entries that it acknowledges. The
// host must store a promise before sending it, which this file checks, and restore it after a crash (`broken_promises.ts`).
import { acknowledgedBy, hasArrived, highest, isReplication, type NodeEvent, type Transit } from "../../checks/mod.ts";
import { lineOf, type ObservedRun } from "./observed_run.ts";
import { findBrokenPromise, type FoundMistake } from "./broken_promises.ts";

/** A message that leaves too early comes before a broken promise, because it explains why the promise was not stored. */
export function findHostMistake(run: ObservedRun): FoundMistake | null {
  const misdelivery = findMisdelivery(run);
  if (misdelivery !== null || run.unknown.length > 0) return misdelivery;
  return findEarlyPromise(run) ?? findBrokenPromise(run);
}

/** A message that went to the wrong node instead of its receiver, or that the wrong node answered. A broadcast is allowed. */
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

/** A response that left before its promise was written. That does harm only if a crash follows it. */
function findEarlyPromise(run: ObservedRun): FoundMistake | null {
  if (!run.cluster.usesStore) return null;
  const lastCrash = highest(run.ids.map((node) => run.lastCrashOf(node)));
  const writes = new Map(run.ids.map((node) => [node, run.eventsOf("write", node)]));
  const isEarly = (response: Transit): boolean => {
    const request = firstRequestFor(run, response);
    if (request === null) return false;
    // A write at the same instant counts, because no crash can come between the two.
    return !writes.get(response.from)?.some(({ ms = 0 }) => ms >= request.arrivedMs && ms <= response.sentMs);
  };
  const early = run.responses.filter((response) => response.sentBy < lastCrash && isEarly(response));
  // Prefer a promise that has arrived and was then really lost.
  const first = early.find((other) => hasArrived(other) && crashBeforeWrite(run, other) !== undefined) ?? early.at(0);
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
    quotes: [
      [lineOf(firstRequestFor(run, first)), "the request"],
      [lineOf(first), "the response"],
      [crashBeforeWrite(run, first)?.line ?? 0, "it crashes before its next write"],
    ],
  };
}

/** The sender's crash after this message, if it came before the sender's next write. */
function crashBeforeWrite(run: ObservedRun, { from, sentBy }: Transit): NodeEvent | undefined {
  const next = run.eventsOf(["crash", "write"], from).find(({ at }) => at > sentBy);
  return next?.kind === "crash" ? next : undefined;
}

/** The first request that can have made the node write what the response promises. Null if it promises nothing new. */
function firstRequestFor({ requests }: ObservedRun, response: Transit): Transit | null {
  const { from, isPositive, request, term, to } = response;
  const index = acknowledgedBy(response);
  if (!isPositive || request === null) return null;
  // A node may have had an older entry before this leader sent it.
  const isOwnEntry = isReplication(request) && request.end.index === index && request.end.term === term;
  if (request.type !== "RequestVote" && !isOwnEntry) return null;
  const onLink = requests.filter((other) =>
    other.from === to && other.to === from && other.term === term && hasArrived(other)
  );
  const asksForSame = (other: Transit): boolean =>
    request.type === "RequestVote" ? other.type === "RequestVote" : isReplication(other) && other.end.index >= index;
  return onLink.filter(asksForSame).reduce((a, b) => b.at < a.at ? b : a, request);
}
