// What one leader has sent during a stall, and what its followers have acknowledged. `replication.ts` searches it.
//
// Implementations count the commit index and the applied index from other bases than `prevLogIndex`. So the finders take an
// index for behind only if it differs by more than one, which the proposals of a whole period ensure.
import { acknowledgedBy, hasArrived, highest, isFromLeader, type Transit } from "../../../checks/mod.ts";
import type { HealthyPeriod } from "./healthy_period.ts";

/** One leader's term. */
export interface Leadership {
  readonly period: HealthyPeriod;
  readonly leader: number;
  readonly term: number;
  /** Its requests in the period, and in the whole run. */
  readonly requests: readonly Transit[];
  readonly allRequests: readonly Transit[];
  /** The end of its log, as it was early enough for every follower to catch up. */
  readonly lastIndex: number;
}

/** `term` must have a leader in the period. */
export function leadershipOf(period: HealthyPeriod, term: number): Leadership {
  const isOwn = (request: Transit): boolean => isFromLeader(request) && request.term === term;
  const requests = period.requests.filter(isOwn);
  const allRequests = period.run.requests.filter(isOwn);
  // Entries from the last quarter of the period may still be on their way.
  const settledMs = (requests[0].sentMs + 3 * requests[requests.length - 1].sentMs) / 4;
  const lastIndex = highest(allRequests.map((transit) => transit.sentMs <= settledMs ? transit.end.index : 0));
  return { period, leader: requests[0].from, term, requests, allRequests, lastIndex };
}

/** The highest index that the follower has acknowledged to this leader. */
export function matchOf({ allRequests }: Leadership, node: number): number {
  return highest(
    allRequests.map(({ response, to }) => to === node && hasArrived(response) ? acknowledgedBy(response) : 0),
  );
}

export function commitIn({ message }: Transit): number {
  return "commit" in message ? message.commit : 0;
}
