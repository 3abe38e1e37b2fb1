// Merges single facts into incidents, so that the diagnosis reports one problem once. For example, ten slow fsyncs of a
// node become one slow disk, and the silent links of a partition become one cut.
import { nodesOf } from "../findings/affected_nodes.ts";
import type { Cause } from "../findings/finding.ts";
import { groupBy } from "../../base/group_by.ts";
import type { Evidence, TimedCause } from "./evidence.ts";
import { mergeLinks, sorted, splitLinks } from "./links.ts";
import { coveredMs, enclosingSpan, groupNearby, lengthOf, maxOf, overlaps, type Span } from "./span.ts";
import { THRESHOLDS } from "../findings/thresholds.ts";

/** Nodes notice one outage on different ticks, so a shorter gap does not show that the links worked. */
export const MIN_WORKING_MS = 300;
/** Fewer short faults are a coincidence, not a series. */
export const MIN_SERIES = 3;

/** Merged facts. The fault was present during `parts`, but not necessarily between them. */
export interface Incident extends TimedCause {
  readonly activeMs: number;
  readonly parts: readonly TimedCause[];
  /** The periods in which the fault can explain other problems. */
  readonly episodes: readonly TimedCause[];
}

/** The facts about one node or one pair of nodes that lie close together. */
type Group = TimedCause & Pick<Incident, "parts">;

/** Merges the facts that have the same subject and lie close together, and then the faults of links that coincide. */
export function mergeFacts(facts: readonly TimedCause[], evidence: Evidence): readonly Incident[] {
  const { timeoutMs } = evidence;
  const crashSubjects = subjectsOfCrashes(facts, evidence);
  const bySubject = groupBy(facts, (fact) => crashSubjects.get(fact) ?? subjectOf(fact.cause));
  const nearby = [...bySubject.values()].flatMap((same) => {
    const groups = groupNearby(same, maxGapMs(same[0].cause, timeoutMs));
    return joinSeries(groups, timeoutMs);
  });
  return joinCoincidingLinks(joinInterleavedCrashes(nearby), timeoutMs).map((parts) => toIncident(parts, evidence));
}

/** Nodes that crash together, as in a power failure, are one subject. A crash of one of them alone is another. */
function subjectsOfCrashes(facts: readonly TimedCause[], evidence: Evidence): ReadonlyMap<TimedCause, string> {
  const withinMs = evidence.crashPrecisionMs ?? THRESHOLDS.recoveryTimeouts * evidence.timeoutMs;
  const crashes = facts.filter(({ cause }) => cause.type === "Crashed");
  const together = groupBy(
    crashes,
    (a) => crashes.find((b) => isNear(a.from, b.from, withinMs) && isNear(a.to, b.to, withinMs)),
  );
  return new Map([...together.values()].flatMap((parts) => {
    const nodes = sorted(parts.flatMap(({ cause }) => nodesOf(cause)));
    return parts.map((part) => [part, `Crashed ${nodes}`] as const);
  }));
}

/** Either time may be `Infinity`. */
function isNear(a: number, b: number, withinMs: number): boolean {
  return a === b || Math.abs(a - b) <= withinMs;
}

/** Faults of several links are one incident only if they coincide, as in a partition. */
function joinCoincidingLinks(
  groups: readonly (readonly TimedCause[])[],
  timeoutMs: number,
): readonly (readonly TimedCause[])[] {
  const spans: readonly Group[] = groups.map((parts) => ({ ...extentOf(parts), cause: parts[0].cause, parts }));
  const simultaneous = groupBy(spans, (group) => {
    if (!("senders" in group.cause)) return group;
    return spans.find((other) => other.cause.type === group.cause.type && coincide(other, group, timeoutMs));
  });
  return [...simultaneous.values()].flatMap((joined) => byLinks(joined.flatMap(({ parts }) => parts)));
}

function coincide(a: Group, b: Group, timeoutMs: number): boolean {
  if (!isNear(a.from, b.from, THRESHOLDS.recoveryTimeouts * timeoutMs)) return false;
  if (worksDuring(a, b, timeoutMs) || worksDuring(b, a, timeoutMs)) return false;
  const endsFirst = a.to < b.to ? a : b;
  return Number.isFinite(a.to) === Number.isFinite(b.to) || endsFirst.isEndUnknown === true;
}

/** Whether the link of `a` failed after that of `b`, or recovered long before it. It then had an outage of its own. */
function worksDuring(a: Group, b: Group, timeoutMs: number): boolean {
  return hasWorked(a.parts, { from: b.from + MIN_WORKING_MS, to: a.from + MIN_WORKING_MS }) ||
    hasWorked(a.parts, { from: a.to, to: b.to - timeoutMs });
}

function toIncident(parts: readonly TimedCause[], { end, timeoutMs }: Evidence): Incident {
  const active = parts.map(({ from, to, activeMs }) => ({ from, to: activeMs === undefined ? to : from + activeMs }));
  const span = extentOf(parts);
  const cause = mergeCauses(parts, end);
  const episodes = episodesOf({ ...span, cause }, parts, timeoutMs);
  return { ...span, cause, activeMs: coveredMs({ ...span, to: end }, active), episodes, parts };
}

/** A series of crashes includes every other crash of its nodes within its time, or its count would be too low. */
function joinInterleavedCrashes(groups: readonly (readonly TimedCause[])[]): readonly (readonly TimedCause[])[] {
  const includes = (series: readonly TimedCause[], others: readonly TimedCause[]): boolean => {
    const { from, to } = enclosingSpan(series);
    const nodes = series.flatMap(({ cause }) => nodesOf(cause));
    return others.some((item) =>
      item.to > from && item.from < to && nodesOf(item.cause).some((id) => nodes.includes(id))
    );
  };
  const joined: (readonly TimedCause[])[] = [];
  const add = (group: readonly TimedCause[]): void => {
    const isInterleaved = (other: readonly TimedCause[]): boolean =>
      other[0].cause.type === "Crashed" && (includes(group, other) || includes(other, group));
    const i = group[0].cause.type === "Crashed" ? joined.findIndex(isInterleaved) : -1;
    if (i < 0) joined.push(group);
    else add([...joined.splice(i, 1)[0], ...group].sort((a, b) => a.from - b.from));
  };
  groups.forEach(add);
  return joined;
}

/** Joins short outages of one link or process that keep recurring. On their own, most would be too small to report. */
function joinSeries(groups: readonly (readonly TimedCause[])[], timeoutMs: number): readonly (readonly TimedCause[])[] {
  const isShort = (parts: readonly TimedCause[]): boolean =>
    parts.every((part) => mayRecur(part.cause) && !part.isEndUnknown && lengthOf(part) < timeoutMs) &&
    parts.some((part) => part.cause.type === "Cut" || longestDelayMs(part) >= THRESHOLDS.longDelayMs);
  const short = groups.filter(isShort).map((parts) => ({ ...enclosingSpan(parts), parts }));
  const series = groupNearby(short, THRESHOLDS.restartGapMs).filter(({ length }) => length >= MIN_SERIES).map(
    enclosingSpan,
  );
  // A series includes the longer outages within its time, or its count would be too low.
  const joined = groupBy(groups, (parts) => series.find((span) => overlaps(span, parts[0])) ?? parts);
  return Array.from(joined.values(), (near) => near.flat());
}

function mayRecur({ type }: Cause): boolean {
  return type === "Cut" || type === "StoodStill";
}

/** Restarts, silences and the faults of a series can be far apart. Other incidents are continuous. */
function episodesOf(whole: TimedCause, parts: readonly TimedCause[], timeoutMs: number): readonly TimedCause[] {
  const { cause } = whole;
  if (["Crashed", "Restarted", "Unheard"].includes(cause.type)) return parts;
  if (!mayRecur(cause)) return [whole];
  // The journals merge the symptoms of faults that are this close.
  return groupNearby(parts, Math.max(THRESHOLDS.lagMs, maxGapMs(cause, timeoutMs))).map((near) => ({
    ...extentOf(near),
    cause,
  }));
}

/** The outages of some links, between which all of them are known to have worked. */
export function outagesOf(parts: readonly TimedCause[]): readonly Span[] {
  const outages: Omit<TimedCause, "cause">[] = [];
  for (const next of groupNearby(parts, MIN_WORKING_MS).map(extentOf)) {
    const last = outages.at(-1);
    const unfinished = last?.isEndUnknown && !hasWorked(parts, { from: last.to, to: next.from })
      ? outages.pop()
      : undefined;
    outages.push({ ...next, from: (unfinished ?? next).from });
  }
  return outages;
}

/** Whether a link of these cuts is known to have carried a message during `span`. */
function hasWorked(cuts: readonly TimedCause[], span: Span): boolean {
  return cuts.some(({ betweenArrivals: gap }) =>
    gap !== undefined && [gap.from, gap.to].some((at) => at >= span.from && at < span.to)
  );
}

function byLinks(parts: readonly TimedCause[]): readonly (readonly TimedCause[])[] {
  const links = parts.flatMap((part) => "senders" in part.cause ? [{ ...part, cause: part.cause }] : []);
  return links.length === 0 ? [parts] : splitLinks(links, ({ cause }) => cause);
}

/** The span of all parts. Its end is known if the end of the last part is. */
function extentOf(parts: readonly TimedCause[]): Omit<TimedCause, "cause"> {
  const isTimeUnknown = parts.every((part) => part.isTimeUnknown);
  const span = { ...enclosingSpan(parts), ...isTimeUnknown && { isTimeUnknown } };
  return parts.some(({ isEndUnknown, to }) => to === span.to && !isEndUnknown) ? span : { ...span, isEndUnknown: true };
}

function subjectOf(cause: Cause): string {
  if (cause.type === "Restarted") return cause.type;
  // Every node reports the same difference, each at the index at which it has noticed it.
  if (cause.type === "Alert" && cause.code === "ReplicasDiffer") return cause.code;
  const nodes = "node" in cause ? [cause.node] : sorted(nodesOf(cause));
  return `${cause.type} ${nodes} ${"what" in cause ? cause.what : ""}`;
}

function maxGapMs({ type }: Cause, timeoutMs: number): number {
  if (type === "Crashed" || type === "Restarted") return THRESHOLDS.restartGapMs;
  if (type === "WritesWaited" || type === "Unheard") return THRESHOLDS.lagMs;
  if (type === "HandedOver" || type === "Down" || type === "NoLeader") return 0;
  return type === "StoodStill" ? timeoutMs : THRESHOLDS.recoveryTimeouts * timeoutMs;
}

/** Combines the causes of facts of one type: it adds up their counts, and keeps the worst of their measurements. */
function mergeCauses(parts: readonly TimedCause[], end: number): Cause {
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
    case "Unheard": {
      const times = groupNearby(parts, MIN_WORKING_MS).length;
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
    case "Alert": // The latest report of a difference names the nodes that differ now.
      return parts.reduce((latest, part) => part.to > latest.to ? part : latest).cause;
    case "Empty":
      return all(cause).find(({ isInSecondCluster }) => isInSecondCluster) ?? cause;
    case "Restarted": {
      const byNode = groupBy(all(cause).flatMap(({ nodes }) => nodes), (id) => id);
      const times = maxOf([...byNode.values()], ({ length }) => length);
      return { ...cause, nodes: sorted(byNode.keys()), ...times > 1 && { times } };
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
    case "Cut": {
      // An outage of a rarely used link can cover a time in which another link of the same incident worked.
      const byLink = groupBy(parts, ({ cause }) => "senders" in cause ? `${cause.senders} ${cause.receivers}` : "");
      const recorded = [...byLink.values()].filter(([first]) => first.betweenArrivals !== undefined);
      const [outages] = [parts, ...recorded].map(outagesOf).sort((a, b) => b.length - a.length);
      const longestMs = maxOf(outages, ({ from, to }) => Math.min(to, end) - from);
      return { ...cause, ...mergeLinks(all(cause)), ...outages.length > 1 && { times: outages.length, longestMs } };
    }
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

/** The longest single delay that a fact stands for. */
export function longestDelayMs({ cause, activeMs, ...span }: TimedCause): number {
  if ("slowestMs" in cause && typeof cause.slowestMs === "number") return cause.slowestMs;
  return (activeMs ?? lengthOf(span)) / ("times" in cause ? cause.times ?? 1 : 1);
}
