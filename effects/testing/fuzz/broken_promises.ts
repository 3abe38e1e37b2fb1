// Finds a node that contradicts its own earlier messages: it returns to a lower term, votes twice in one term, or lacks entries
// that it has acknowledged. With the reducer, that shows a host that has lost data. `host_evidence.ts` defines a promise.
import { isCampaign, isResponse, type Transit } from "../../checks/mod.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { lineOf, type ObservedRun } from "./observed_run.ts";
import type { Observation, Quote } from "../../logs/mod.ts";
import { type Breach, hintIn, PromiseTracker } from "./promise_tracker.ts";

/** A mistake of a host, and the log lines that show it. */
export interface FoundMistake {
  readonly mistake: Observation;
  readonly quotes: readonly Quote[];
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
