// The stalls in which the followers keep up with the leader's log, but commands still are not applied: they are not sent, not
// committed, or not passed to the state machine. `leadership.ts` explains the `+ 1` in comparisons of indexes.
import { highest, type Transit } from "../../../checks/mod.ts";
import type { FoundHint, HintFacts } from "../../../logs/mod.ts";
import { lineOf } from "../observed_run.ts";
import { MIN_REPEATS } from "./healthy_period.ts";
import { commitIn, type Leadership, matchOf } from "./leadership.ts";
import { findRepeatedAppend, hasOtherTerm } from "./repeated_requests.ts";

/** The highest index that a majority has acknowledged, up to the settled end of the leader's log. */
function replicatedOf(leadership: Leadership): number {
  const { lastIndex, leader, period: { run } } = leadership;
  const matches = run.ids.map((node) => node === leader ? Infinity : matchOf(leadership, node)).sort((a, b) => b - a);
  return Math.min(matches[run.majority - 1], lastIndex);
}

export function factsOfCommit(
  leadership: Leadership,
  { commit, replicated }: HintFacts<"commit-stalled">,
): Partial<HintFacts<"commit-stalled">> | null {
  const { allRequests, leader, period: { run }, requests, term } = leadership;
  if (!allRequests.some((transit) => transit.showsCommit) || replicated <= commit + 1) return null;
  // The leader has committed more than it announces.
  if (run.reachedBy(leader) > commit + 1) return null;
  // Formats that omit the terms of entries give them as 0.
  const firstIndexOfTerm = allRequests.flatMap(({ entries, position }) =>
    entries.flatMap((entry, i) => entry.term === term || entry.term === 0 ? [position.index + i + 1] : [])
  ).reduce((a, b) => Math.min(a, b), Infinity);
  return {
    hasOlderEntry: commit + 1 < firstIndexOfTerm &&
      allRequests.some(({ position }) => position.term > 0 && position.term < term),
    hasCommittedInTerm: commit >= firstIndexOfTerm,
    hasEverCommitted: run.ids.some((id) => run.eventsOf("apply", id).length > 0),
    hasOtherTerm: requests.filter(({ response }) => response?.isPositive).every(hasOtherTerm),
  };
}

/** A leader whose appends carry nothing new, although it is offered commands. */
export function findMissingEntries(leadership: Leadership): FoundHint | null {
  const { allRequests, leader, period, requests } = leadership;
  const earlier = allRequests.filter(({ sentMs }) => sentMs < period.startMs);
  const grows = (measure: (request: Transit) => number): boolean =>
    highest(requests.map(measure)) > highest(earlier.map(measure));
  if (earlier.length === 0 || grows((transit) => transit.end.index) || grows(({ command = 0 }) => command)) return null;
  // A leader that limits the size of its appends shows no later entry while it repeats one.
  return findRepeatedAppend(leadership, period.nodes) ?? {
    facts: { kind: "proposal-not-sent", leader },
    quotes: [[lineOf(requests.at(-1)), "one of its last messages"]],
  };
}

/** A node that is not told of a commit, or that does not apply what it knows to be committed. */
export function findUnappliedCommit(leadership: Leadership, behind: readonly number[]): FoundHint | null {
  const { leader, period: { nodes, run, startMs }, requests } = leadership;
  const node = behind.find((id) => id !== leader) ?? leader;
  const announcements = requests.filter((transit) =>
    node === leader || (transit.to === node && transit.response?.isPositive)
  );
  if (!announcements.some((transit) => transit.showsCommit)) return null;
  const commit = highest(announcements.map(commitIn));
  const quotes = [[
    lineOf(announcements.findLast((transit) => transit.showsCommit && commitIn(transit) === commit)),
    "the commit index",
  ]] as const;
  const applied = run.reachedBy(leader);
  if (commit + 1 < replicatedOf(leadership)) {
    const isKnown = node !== leader && commit + 1 < applied;
    return isKnown ? { facts: { kind: "commit-not-sent", leader, node, applied, commit }, quotes } : null;
  }
  const events = run.eventsOf(["apply", "crash", "restore"], node);
  return {
    facts: {
      kind: "not-applied",
      node,
      commit,
      isLeader: node === leader,
      reportsEntries: events.filter(({ ms = 0 }) => ms >= startMs).length >= MIN_REPEATS &&
        run.reachedBy(node) + 1 >= commit,
      hasAnyApplied: run.ids.some((id) => run.eventsOf("apply", id).length > 0),
      hasWorkingFollower: nodes.some((id) => id !== leader && !behind.includes(id)),
      isLeaderBehind: behind.includes(leader),
      latest: latestEventOf(events),
    },
    quotes,
  };
}

/** What last happened to a node's state machine. A snapshot that is restored after a crash belongs to the restart. */
function latestEventOf(events: readonly { readonly kind: string }[]): HintFacts<"not-applied">["latest"] {
  const last = events.at(-1)?.kind;
  if (last === "restore" && events.at(-2)?.kind === "crash") return "crash";
  return last === "apply" || last === "crash" || last === "restore" ? last : "nothing";
}
