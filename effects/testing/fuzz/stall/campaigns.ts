// Groups the vote requests of a stalled run into campaigns, for the finders of `elections.ts`.
//
// A `Transit` is one message. `sentBy` is the latest time at which it can have been sent, and `at` is the time of its arrival,
// or infinity. These times are positions among the run's events, and not milliseconds.
import { hasArrived, highest, isCampaign, type Transit } from "../../../checks/mod.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import type { ObservedRun } from "../observed_run.ts";
import { type HealthyPeriod, MIN_REPEATS } from "./healthy_period.ts";

/** Only the latest campaigns are searched, because each needs a pass over the run. */
const MAX_CAMPAIGNS = 40;

/** The requests of one candidate in one round. */
export type Campaign = readonly Transit[];

/** The latest campaigns. A round ends when the candidate changes its term, or asks a voter again. */
export function campaignsIn({ requests }: HealthyPeriod): readonly Campaign[] {
  const campaigns: Transit[][] = [];
  const latest = new Map<number, Transit[]>();
  for (const request of requests.filter(isCampaign)) {
    const round = latest.get(request.from) ?? [];
    const continues = round.length > 0 &&
      round.every(({ term, to, type }) => type === request.type && term === request.term && to !== request.to);
    if (continues) round.push(request);
    else {
      const newRound = [request];
      campaigns.push(newRound);
      latest.set(request.from, newRound);
    }
  }
  // The run may have ended before the responses to each node's last campaign.
  return campaigns.filter((round) => latest.get(round[0].from) !== round).slice(-MAX_CAMPAIGNS);
}

export function grantsOf(campaign: Campaign): readonly Transit[] {
  return campaign.filter(({ response }) => response?.isPositive && hasArrived(response));
}

/** The highest term of the messages that have reached the node before a position. Pre-votes carry a future one. */
export function highestTermHeard({ requests, responses }: ObservedRun, node: number, before: number): number {
  const real = [
    ...requests.filter(({ to, type }) => to === node && type !== "RequestPreVote"),
    ...responses.filter(({ isPositive, request, to }) =>
      to === node && !(isPositive && request?.type === "RequestPreVote")
    ),
  ];
  return highest(real.map(({ at, term }) => at < before ? term : 0));
}

/** For each node, the times between its campaigns for real votes. */
export function intervalsOf(campaigns: readonly Campaign[]): readonly (readonly number[])[] {
  const times = new Map<number, number[]>();
  for (const [{ from, sentMs, type }] of campaigns) if (type === "RequestVote") pushTo(times, from, sentMs);
  return [...times.values()].map((ofNode) => ofNode.slice(1).map((at, i) => at - ofNode[i]));
}

/** Whether the intervals differ by no more than the rounding of a timer. */
export function isRegular(intervals: readonly number[], tickMs: number): boolean {
  return intervals.length >= MIN_REPEATS && Math.max(...intervals) - Math.min(...intervals) <= tickMs;
}
