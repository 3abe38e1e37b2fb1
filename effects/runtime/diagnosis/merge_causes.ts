// Combines the causes of several facts of one type into the cause of their incident. Optional fields such as `times`
// are left out where they have their default, because they appear in reports.
import type { Cause, CauseOf } from "../findings/finding.ts";
import { groupBy } from "../../base/group_by.ts";
import type { TimedCause } from "./evidence.ts";
import { mergeLinks, sorted } from "./links.ts";
import { groupNearby, lengthOf, maxOf } from "./span.ts";
import { MIN_WORKING_MS, outagesOf } from "./outages.ts";

/** Combines the causes of facts of one type: it adds up their counts, and keeps the worst of their measurements. */
export function mergeCauses(parts: readonly TimedCause[], end: number): Cause {
  const [{ cause }] = parts;
  const all = <C extends Cause>(like: C): readonly C[] =>
    parts.map((part) => part.cause).filter((other): other is C => other.type === like.type);
  const sum = <C extends Cause>(like: C, value: (cause: C) => number): number =>
    all(like).reduce((total, item) => total + value(item), 0);
  switch (cause.type) {
    case "StoodStill": {
      const times = sum(cause, ({ times = 1 }) => times);
      return times === 1 ? cause : { ...cause, times };
    }
    case "Unheard":
      return mergeUnheard(all(cause), parts);
    case "Crashed":
      return mergeCrashes(all(cause));
    case "Alert": // The latest report of a difference names the nodes that differ now.
      return parts.reduce((latest, part) => part.to > latest.to ? part : latest).cause;
    case "Empty":
      return all(cause).find(({ isInSecondCluster }) => isInSecondCluster) ?? cause;
    case "Restarted":
      return mergeRestarts(all(cause), parts);
    case "SlowApply": {
      const others = sorted(all(cause).map(({ node }) => node)).filter((id) => id !== cause.node);
      return others.length === 0 ? cause : { ...cause, others };
    }
    case "SlowDisk":
      return { ...cause, slowestMs: maxOf(all(cause), ({ slowestMs }) => slowestMs) };
    case "WritesWaited":
      return { ...cause, slowestMs: maxOf(parts, longestDelayMs) };
    case "Behind":
      return { ...cause, entries: maxOf(all(cause), ({ entries }) => entries) };
    case "Overload":
      return { ...cause, refused: sum(cause, ({ refused }) => refused) };
    case "FailedRequests":
      return { ...cause, refused: sum(cause, (item) => item.refused), undecided: sum(cause, (item) => item.undecided) };
    case "Cut":
      return mergeCuts(all(cause), parts, end);
    case "LockedOut":
      return { ...cause, ...mergeLinks(all(cause)) };
    case "SlowMessages":
      return { ...cause, ...mergeLinks(all(cause)), slowestMs: maxOf(all(cause), ({ slowestMs }) => slowestMs) };
    case "LostMessages":
      return {
        ...cause,
        ...mergeLinks(all(cause)),
        lost: sum(cause, (item) => item.lost),
        of: sum(cause, (item) => item.of),
      };
    default:
      return cause;
  }
}

function mergeUnheard(causes: readonly CauseOf<"Unheard">[], parts: readonly TimedCause[]): Cause {
  const times = groupNearby(parts, MIN_WORKING_MS).length;
  const removal = causes.some(({ isRemoved }) => isRemoved) && { isRemoved: true };
  return { ...causes[0], ...removal, by: sorted(causes.flatMap(({ by }) => by)), ...times > 1 && { times } };
}

/** The result is about a node whose first crash was that of a leader, if there is one. It counts the crashes per node. */
function mergeCrashes(causes: readonly CauseOf<"Crashed">[]): Cause {
  const byNode = groupBy(causes, ({ node }) => node);
  const main = [...byNode.values()].find(([{ leader }]) => leader)?.[0] ?? causes[0];
  const others = sorted(byNode.keys()).filter((id) => id !== main.node);
  const times = maxOf([...byNode.values()], ({ length }) => length);
  return { ...main, times, ...others.length > 0 && { others } };
}

function mergeRestarts(causes: readonly CauseOf<"Restarted">[], parts: readonly TimedCause[]): Cause {
  const byNode = groupBy(causes.flatMap(({ nodes }) => nodes), (id) => id);
  const times = maxOf([...byNode.values()], ({ length }) => length);
  const isRolling = byNode.size > 1 && !parts.some(({ isStartUnknown }) => isStartUnknown) &&
    groupNearby(parts, 0).length === parts.length;
  return { ...causes[0], nodes: sorted(byNode.keys()), ...times > 1 && { times }, ...isRolling && { isRolling } };
}

/**
 * One long outage of a rarely used link can cover several outages of a busy one. The outages are therefore counted for
 * all links together and for each recorded link alone, and the highest count is reported.
 */
function mergeCuts(causes: readonly CauseOf<"Cut">[], parts: readonly TimedCause[], end: number): Cause {
  const byLink = groupBy(parts, ({ cause }) => "senders" in cause ? `${cause.senders} ${cause.receivers}` : "");
  const recorded = [...byLink.values()].filter(([first]) => first.betweenArrivals !== undefined);
  const [outages] = [parts, ...recorded].map(outagesOf).sort((a, b) => b.length - a.length);
  const longestMs = maxOf(outages, ({ from, to }) => Math.min(to, end) - from);
  return { ...causes[0], ...mergeLinks(causes), ...outages.length > 1 && { times: outages.length, longestMs } };
}

/** The longest single delay that a fact stands for. */
export function longestDelayMs({ cause, activeMs, ...span }: TimedCause): number {
  if ("slowestMs" in cause && typeof cause.slowestMs === "number") return cause.slowestMs;
  return (activeMs ?? lengthOf(span)) / ("times" in cause ? cause.times ?? 1 : 1);
}
