// Finds the nodes that never campaign although they hear from no leader, as when an election timer is not restarted. It is one
// of the finders of `elections.ts`.
import { hasArrived, isCampaign, isFromLeader, type Transit } from "../../../checks/mod.ts";
import type { FoundHint, HintFacts } from "../../../logs/mod.ts";
import { lineOf, type ObservedRun } from "../observed_run.ts";
import { firstTimeoutOf, type HealthyPeriod, MIN_REPEATS } from "./healthy_period.ts";
import { campaignsIn, highestTermHeard, intervalsOf, isRegular } from "./campaigns.ts";

/** A node that does not campaign within this many election timeouts never will. */
const MIN_PASSIVE_TIMEOUTS = 10;
/** The nodes whose timers nothing resets, and that still do not campaign. */
function passiveNodesIn({ endMs, nodes, requests, run, startMs }: HealthyPeriod): readonly number[] {
  if (endMs - startMs < MIN_PASSIVE_TIMEOUTS * Math.max(run.cluster.settings.electionMs, firstTimeoutOf(run))) {
    return [];
  }
  return nodes.filter((node) =>
    !requests.some(({ from, response, to, type }) =>
      from === node || (to === node && type === "RequestVote" && response?.isPositive)
    )
  );
}

export function findPassiveNodes(period: HealthyPeriod): FoundHint | null {
  const { endMs, requests, run, startMs } = period;
  const nodes = passiveNodesIn(period);
  if (nodes.length === 0) return null;
  const received = requests.filter(({ to }) => nodes.includes(to));
  const lastRequests = nodes.map((node) =>
    run.requests.findLast(({ from, sentBy }) => from === node && sentBy > run.lastCrashOf(node))
  );
  const roles = nodes.map((node, i) => roleOf(run, node, lastRequests[i]));
  const isUnresponsive = received.length >= MIN_REPEATS && received.every(({ response }) => response === null);
  const refusesVotes = received.length >= MIN_REPEATS && !isUnresponsive;
  // Where timeouts vary, some wait for the next request is longer than the timeout that the previous one has started.
  const hasLongGaps =
    !intervalsOf(campaignsIn(period)).every((ofNode) => isRegular(ofNode, run.cluster.settings.tickMs)) &&
    nodes.some((node) => {
      const times = received.filter(({ to }) => to === node).map(({ sentMs }) => sentMs);
      return times.filter((at, i) => at - times[i - 1] > firstTimeoutOf(run)).length >= MIN_REPEATS;
    });
  return {
    facts: {
      kind: "no-campaign",
      nodes,
      ms: Math.round(endMs - startMs),
      roles,
      refusesVotes,
      isUnresponsive,
      hasLongGaps,
    },
    quotes: [
      [lineOf(received.at(-1)?.response), "a refusal"],
      ...lastRequests.map((last, i) => [lineOf(last), `one of the last requests of node ${nodes[i]}`] as const),
    ],
  };
}

/** What a silent node was last, given its `last` request since its latest crash. */
function roleOf(run: ObservedRun, node: number, last: Transit | undefined): HintFacts<"no-campaign">["roles"][number] {
  if (last === undefined) return run.lastCrashOf(node) < 0 ? "follower" : "restarted";
  const hasHeardLeader = run.requests.some((request) =>
    request.to === node && isFromLeader(request) && request.term >= last.term && hasArrived(request) &&
    request.at > last.sentBy
  );
  if (hasHeardLeader || highestTermHeard(run, node, Infinity) > last.term) return "deposed";
  return isCampaign(last) ? "candidate" : "leader";
}
