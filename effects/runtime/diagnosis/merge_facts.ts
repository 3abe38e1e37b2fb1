// Merges facts about the same thing into one: repeated stalls, a crash loop, all the links of a partition.
import type { NodeId } from "../../../core/entry.ts";
import { nodesOf } from "../findings/affected_nodes.ts";
import type { Cause, Ways } from "../findings/finding.ts";
import { groupBy } from "../group_by.ts";
import type { Evidence, TimedCause } from "./evidence.ts";
import { coveredMs, enclosingSpan, groupNearby, lengthOf, maxOf } from "./span.ts";
import { THRESHOLDS } from "./thresholds.ts";

/** Merged facts. The fault was present during `parts`, but not necessarily between them. */
export interface Incident extends TimedCause {
  readonly activeMs: number;
  readonly parts: readonly TimedCause[];
}

export function mergeFacts(facts: readonly TimedCause[], { timeoutMs, end }: Evidence): readonly Incident[] {
  const groups = [...groupBy(facts, ({ cause }) => subjectOf(cause)).values()]
    .flatMap((same) => groupNearby(same, maxGapMs(same[0].cause, timeoutMs)));
  // Faults of several nodes or links are one incident only if they coincide, as in a power failure or a partition.
  const spans = groups.map((parts) => ({ ...enclosingSpan(parts), cause: parts[0].cause }));
  const isNear = (a: number, b: number): boolean =>
    a === b || Math.abs(a - b) <= THRESHOLDS.recoveryTimeouts * timeoutMs;
  const simultaneous = groupBy(groups.keys(), (i) => {
    const { cause, from, to } = spans[i];
    if (!("senders" in cause) && cause.type !== "Crashed") return i;
    return spans.findIndex((other) =>
      other.cause.type === cause.type && isNear(other.from, from) &&
      (cause.type === "Crashed" ? isNear(other.to, to) : Number.isFinite(other.to) === Number.isFinite(to))
    );
  });
  return Array.from(simultaneous.values(), (indexes) => {
    const parts = indexes.flatMap((i) => groups[i]);
    const active = parts.map(({ from, to, activeMs }) => ({ from, to: activeMs === undefined ? to : from + activeMs }));
    const span = enclosingSpan(parts);
    return { ...span, cause: mergeCauses(parts), activeMs: coveredMs({ ...span, to: end }, active), parts };
  });
}

function subjectOf(cause: Cause): string {
  if (cause.type === "Restarted") return cause.type;
  const nodes = "node" in cause ? [cause.node] : sorted(nodesOf(cause));
  return `${cause.type} ${nodes} ${"what" in cause ? cause.what : ""}`;
}

function maxGapMs({ type }: Cause, timeoutMs: number): number {
  if (type === "Crashed" || type === "Restarted") return THRESHOLDS.restartGapMs;
  if (type === "WritesWaited" || type === "Unheard") return THRESHOLDS.lagMs;
  if (type === "HandedOver" || type === "Down" || type === "NoLeader") return 0;
  return type === "StoodStill" ? timeoutMs : THRESHOLDS.recoveryTimeouts * timeoutMs;
}

function mergeCauses(parts: readonly TimedCause[]): Cause {
  const [{ cause }] = parts;
  const all = <C extends Cause>(like: C): readonly C[] =>
    parts.map((part) => part.cause).filter((other): other is C => other.type === like.type);
  const sum = <C extends Cause>(like: C, value: (cause: C) => number): number =>
    all(like).reduce((total, one) => total + value(one), 0);
  switch (cause.type) {
    case "StoodStill": {
      const times = sum(cause, ({ times = 1 }) => times);
      return times === 1 ? cause : { ...cause, times };
    }
    case "Unheard": {
      const times = groupNearby(parts, 0).length;
      const removal = all(cause).some(({ isRemoved }) => isRemoved) && { isRemoved: true };
      return { ...cause, ...removal, by: sorted(all(cause).flatMap(({ by }) => by)), ...times > 1 && { times } };
    }
    case "Crashed": {
      const byNode = groupBy(all(cause), ({ node }) => node);
      const main = [...byNode.values()].find(([{ leader }]) => leader)?.[0] ?? cause;
      const others = sorted(byNode.keys()).filter((id) => id !== main.node);
      return {
        ...main,
        times: maxOf([...byNode.values()], ({ length }) => length),
        ...others.length > 0 && { others },
      };
    }
    case "Empty":
      return all(cause).find(({ isInSecondCluster }) => isInSecondCluster) ?? cause;
    case "Restarted":
      return { ...cause, nodes: sorted(all(cause).flatMap(({ nodes }) => nodes)) };
    case "SlowDisk":
      return { ...cause, slowestMs: maxOf(all(cause), ({ slowestMs }) => slowestMs) };
    case "WritesWaited":
      return { ...cause, slowestMs: maxOf(parts, longestDelayMs) };
    case "Behind":
      return { ...cause, entries: maxOf(all(cause), ({ entries }) => entries) };
    case "Overload":
      return { ...cause, refused: sum(cause, ({ refused }) => refused) };
    case "FailedRequests":
      return { ...cause, refused: sum(cause, (one) => one.refused), undecided: sum(cause, (one) => one.undecided) };
    case "Cut":
    case "LockedOut":
      return { ...cause, ...mergeLinks(all(cause)) };
    case "SlowMessages":
      return { ...cause, ...mergeLinks(all(cause)), slowestMs: maxOf(all(cause), ({ slowestMs }) => slowestMs) };
    case "LostMessages":
      return {
        ...cause,
        ...mergeLinks(all(cause)),
        lost: sum(cause, (one) => one.lost),
        of: sum(cause, (one) => one.of),
      };
    default:
      return cause;
  }
}

/** The longest single delay that a fact stands for. */
export function longestDelayMs({ cause, activeMs, ...span }: TimedCause): number {
  if ("slowestMs" in cause && typeof cause.slowestMs === "number") return cause.slowestMs;
  return (activeMs ?? lengthOf(span)) / ("times" in cause ? cause.times ?? 1 : 1);
}

/** Describes single links as two sides, the smaller first, or as one set of nodes if the links do not form two sides. */
function mergeLinks(links: readonly Ways[]): Ways {
  const senders = sorted(links.flatMap((link) => link.senders));
  const receivers = sorted(links.flatMap((link) => link.receivers));
  if (!links.some((link) => link.bothWays) && !senders.some((id) => receivers.includes(id))) {
    return { senders, receivers, bothWays: false };
  }
  const nodes = sorted([...senders, ...receivers]);
  const pairs = links.map((link) => [link.senders[0], link.receivers[0]]);
  const neighbors = (ids: readonly NodeId[]): readonly NodeId[] =>
    sorted(pairs.flatMap(([a, b]) => [...ids.includes(a) ? [b] : [], ...ids.includes(b) ? [a] : []]));
  const side = nodes.reduce<readonly NodeId[]>((ids) => neighbors(neighbors(ids)), [nodes[0]]);
  const [smaller, larger] = [side, neighbors(side)].sort((a, b) => a.length - b.length);
  return nodes.every((id) => smaller.includes(id) !== larger.includes(id))
    ? { senders: smaller, receivers: larger, bothWays: true }
    : { senders: nodes, receivers: [], bothWays: true };
}

function sorted(ids: Iterable<NodeId>): readonly NodeId[] {
  return [...new Set(ids)].sort((a, b) => a - b);
}
