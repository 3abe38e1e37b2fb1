// Merges single facts into incidents, so that the diagnosis reports one problem once. A fact is a cause with the time
// span in which it was observed. For example, ten slow fsyncs of a node become one slow disk, and the silent links of a
// partition become one `Cut`. `timeoutMs` is the election timeout.
import { nodesOf } from "../findings/affected_nodes.ts";
import type { Cause } from "../findings/finding.ts";
import { groupBy } from "../../base/group_by.ts";
import type { Evidence, TimedCause } from "./evidence.ts";
import { sorted, splitLinks } from "./links.ts";
import { coveredMs, enclosingSpan, groupNearby, lengthOf, overlaps } from "./span.ts";
import { THRESHOLDS } from "../findings/thresholds.ts";
import { extentOf, hasWorked, MIN_WORKING_MS } from "./outages.ts";
import { longestDelayMs, mergeCauses } from "./merge_causes.ts";

/** Fewer short faults are a coincidence, not a series. */
export const MIN_SERIES = 3;

/** Merged facts. The fault was present during `parts`, but not necessarily between them. */
export interface Incident extends TimedCause {
  readonly activeMs: number;
  readonly parts: readonly TimedCause[];
  /** The periods in which the fault can explain other problems. */
  readonly episodes: readonly TimedCause[];
}

type Facts = readonly TimedCause[];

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
  groups: readonly Facts[],
  timeoutMs: number,
): readonly Facts[] {
  const spans: readonly Group[] = groups.map((parts) => ({ ...extentOf(parts), cause: parts[0].cause, parts }));
  const simultaneous = groupBy(spans, (group) => {
    if (!("senders" in group.cause)) return group;
    return spans.find((other) => other.cause.type === group.cause.type && coincide(other, group, timeoutMs));
  });
  return [...simultaneous.values()].flatMap((joined) => byLinks(joined.flatMap(({ parts }) => parts)));
}

/** Whether two faults of links began at about the same time, and either both or neither of them ended. */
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
function joinInterleavedCrashes(groups: readonly Facts[]): readonly Facts[] {
  return groups.reduce(addGroup, []);
}

/** Appends `group`, after merging it with every group of crashes that it is interleaved with. */
function addGroup(groups: readonly Facts[], group: Facts): readonly Facts[] {
  const i = groups.findIndex((other) => areInterleavedCrashes(group, other));
  if (i < 0) return [...groups, group];
  return addGroup(groups.toSpliced(i, 1), [...groups[i], ...group].sort((a, b) => a.from - b.from));
}

function areInterleavedCrashes(a: Facts, b: Facts): boolean {
  const areCrashes = a[0].cause.type === "Crashed" && b[0].cause.type === "Crashed";
  return areCrashes && (interrupts(b, a) || interrupts(a, b));
}

/** Whether one of `facts` concerns a node of `series`, and falls into the time of that series. */
function interrupts(facts: Facts, series: Facts): boolean {
  const { from, to } = enclosingSpan(series);
  const nodes = series.flatMap(({ cause }) => nodesOf(cause));
  return facts.some((fact) => fact.to > from && fact.from < to && nodesOf(fact.cause).some((id) => nodes.includes(id)));
}

/** Joins short outages of one link or process that keep recurring. On their own, most would be too small to report. */
function joinSeries(groups: readonly Facts[], timeoutMs: number): readonly Facts[] {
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

/** Splits the faults of links into groups that one finding can describe. Other facts stay together. */
function byLinks(parts: readonly TimedCause[]): readonly Facts[] {
  const links = parts.flatMap((part) => "senders" in part.cause ? [{ ...part, cause: part.cause }] : []);
  return links.length === 0 ? [parts] : splitLinks(links, ({ cause }) => cause);
}

/** Only facts with the same subject can be merged. */
function subjectOf(cause: Cause): string {
  if (cause.type === "Restarted") return cause.type;
  // Every node reports the same difference, each at the index at which it has noticed it.
  if (cause.type === "Alert" && cause.code === "ReplicasDiffer") return cause.code;
  if (cause.type === "SlowApply" && cause.migrating !== undefined) {
    // All nodes switch together, but each has its own trial.
    const { phase, version } = cause.migrating;
    return `${phase} ${version} ${phase === "trial" ? cause.node : ""}`;
  }
  const nodes = "node" in cause ? [cause.node] : sorted(nodesOf(cause));
  return `${cause.type} ${nodes} ${"what" in cause ? cause.what : ""}`;
}

/** Facts with this cause that are further apart belong to different incidents. */
function maxGapMs({ type }: Cause, timeoutMs: number): number {
  if (type === "Crashed" || type === "Restarted") return THRESHOLDS.restartGapMs;
  if (type === "WritesWaited" || type === "Unheard") return THRESHOLDS.lagMs;
  if (type === "HandedOver" || type === "Down" || type === "NoLeader") return 0;
  return type === "StoodStill" ? timeoutMs : THRESHOLDS.recoveryTimeouts * timeoutMs;
}
