// What the moves of a directed schedule have in common. A move is a generator that yields what it waits for, and
// `director.ts` resumes it. A star is a node, its center, with the peers that it is connected to.
import { nodesInWords } from "../../../base/words.ts";
import type { Cluster } from "../cluster.ts";
import type { Star } from "./router.ts";

export const MAX_CAMPAIGN_WAIT = 3;

/** In election timeouts: the time for a message and its answer. */
export const ROUND_TRIP = 0.1;

/** A move continues once `until` holds, or after this many election timeouts. */
export interface Wait {
  readonly timeouts: number;
  readonly until?: () => boolean;
}

export type Script = Generator<Wait, void, void>;

export function describeReach({ isAnswered, peers }: Star): string {
  if (peers.length === 0) return "reaches no node";
  return `reaches ${nodesInWords(peers.toSorted())}${isAnswered ? "" : " but gets no answers"}`;
}

export function peersOf({ ids }: Cluster, id: number): readonly number[] {
  return ids.filter((other) => other !== id);
}
